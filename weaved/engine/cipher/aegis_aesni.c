/* Encrypts and decrypts two packets at a time, each in a vector of its own. */
#ifdef __x86_64__

#include <immintrin.h>

#define SLOTS 1
#define TARGET __attribute__((target("aes,avx")))
#define ROUND(a, b) ((vector)_mm_aesenc_si128((__m128i)(a), (__m128i)(b)))
#define IN_REGISTER(v) __asm__("" : "+x"(v))

#include "weaved/engine/cipher/aegis_slots.h"

static bool
supported(void)
{
	return __builtin_cpu_supports("aes") && __builtin_cpu_supports("avx");
}

const struct aegis_code aegis_aesni = {
    .name = "aesni",
    .supported = supported,
    .width = WIDTH,
    .stack = 1024,
    .seal = seal,
    .open = open,
};

#endif
