/* Encrypts and decrypts eight packets at a time, four in each vector. */
#ifdef __x86_64__

#include <immintrin.h>

#define SLOTS 4
#define TARGET __attribute__((target("vaes,avx512f")))
#define ROUND(a, b) ((vector)_mm512_aesenc_epi128((__m512i)(a), (__m512i)(b)))
#define IN_REGISTER(v) __asm__("" : "+v"(v))

#include "weaved/engine/cipher/aegis_slots.h"

static bool
supported(void)
{
	return aegis_has_vaes() && __builtin_cpu_supports("avx512f");
}

const struct aegis_code aegis_vaes512 = {
    .name = "vaes512",
    .supported = supported,
    .width = WIDTH,
    .stack = 3072,
    .seal = seal,
    .open = open,
};

#endif
