/*
 * The cipher with vectors of 128 bits, which compilers support on every
 * machine.
 */
#define SLOTS 4
#define TARGET

#include "weaved/engine/cipher/cipher_salsa.h"

/*
 * Salsa20 reads little-endian words, and salsa_stream() does not convert them.
 */
static bool
supported(void)
{
	return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__;
}

const struct cipher_code cipher_portable = {
#ifdef __ARM_NEON
    .name = "neon",
#else
    .name = "portable",
#endif
    .supported = supported,
    .slots = SLOTS,
    .stream = salsa_stream,
};
