/* Encrypts and decrypts two packets at a time, each in a vector of its own. */
#ifdef __aarch64__

#include <sys/auxv.h>

#include <arm_neon.h>

#define SLOTS 1
#define TARGET __attribute__((target("+crypto")))
/*
 * An AES round as AES-NI has it, with the round key b added last. ARM's
 * instruction adds the key first, so it gets zeros as its key.
 */
#define ROUND(a, b) \
	((vector)vaesmcq_u8(vaeseq_u8((uint8x16_t)(a), vdupq_n_u8(0))) ^ (b))
#define IN_REGISTER(v) __asm__("" : "+w"(v))

#include "weaved/engine/cipher/aegis_slots.h"

static bool
supported(void)
{
	return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ &&
	    (getauxval(AT_HWCAP) & HWCAP_AES) != 0;
}

const struct aegis_code aegis_armv8 = {
    .name = "armv8",
    .supported = supported,
    .width = WIDTH,
    .stack = 1024,
    .seal = seal,
    .open = open,
};

#endif
