/* Encrypts and decrypts four packets at a time, two in each vector. */
#ifdef __x86_64__

#include <cpuid.h>
#include <immintrin.h>

#define SLOTS 2
#define TARGET __attribute__((target("vaes,avx2")))
#define ROUND(a, b) ((vector)_mm256_aesenc_epi128((__m256i)(a), (__m256i)(b)))
#define IN_REGISTER(v) __asm__("" : "+x"(v))

#include "weaved/engine/cipher/aegis_slots.h"

bool
aegis_has_vaes(void)
{
	unsigned a, b, c, d;

	return __get_cpuid_count(7, 0, &a, &b, &c, &d) != 0 &&
	    (c & bit_VAES) != 0;
}

static bool
supported(void)
{
	return aegis_has_vaes() && __builtin_cpu_supports("avx2");
}

const struct aegis_code aegis_vaes256 = {
    .name = "vaes256",
    .supported = supported,
    .width = WIDTH,
    .stack = 2048,
    .seal = seal,
    .open = open,
};

#endif
