/*
 * Computes 8 blocks of Salsa20, or Poly1305 for 4 packets, at a time. PRODUCT()
 * needs an intrinsic, because compilers do not turn its multiplication into a
 * single instruction if it is written in plain C.
 *
 * This file fills in two template headers:
 *
 *   cipher_salsa.h  needs SLOTS and TARGET. It defines salsa_stream(), INLINE
 *                   and "pairs", here a vector of four 64-bit numbers, one for
 *                   each packet in Poly1305.
 *   cipher_poly.h   needs LIMBS, and poly_key(), poly_block() and poly_limbs()
 *                   below. It defines poly_auth(), PACKETS, BITS(), struct poly
 *                   and struct poly_words.
 */
#ifdef __x86_64__

#include <immintrin.h>

#define SLOTS 8
#define LIMBS 5 /* number of limbs of a 130-bit number, 26 bits each */
#define TARGET __attribute__((target("avx2")))

#include "weaved/engine/cipher/cipher_salsa.h"
#include "weaved/engine/cipher/cipher_poly.h"

/* Multiplies the lower 32 bits of each 64-bit number in a by those in b. */
#define PRODUCT(a, b) ((pairs)_mm256_mul_epu32((__m256i)(a), (__m256i)(b)))

static bool
supported(void)
{
	return __builtin_cpu_supports("avx2");
}

INLINE void
split(struct poly_words words, pairs limbs[LIMBS])
{
	limbs[0] = words.low & BITS(26);
	limbs[1] = words.low >> 26 & BITS(26);
	limbs[2] = (words.low >> 52 | words.high << 12) & BITS(26);
	limbs[3] = words.high >> 14 & BITS(26);
	limbs[4] = words.high >> 40;
}

INLINE void
poly_key(struct poly *poly, struct poly_words key)
{
	split(key, poly->r);
#pragma GCC unroll 5
	for (int i = 0; i < LIMBS; i++) {
		poly->s[i] = (poly->r[i] << 2) + poly->r[i];
		poly->h[i] = (pairs){0};
	}
}

/*
 * Adds a block to h, then multiplies h by r. The limbs of h are below 2^28, and
 * those of r are below 2^26. s is 5 times r, so its limbs are below 2^29. The
 * sums of five products therefore stay below 2^60.
 *
 * "whole" has one number for each packet: POLY_WHOLE (1 << 40) if the packet's
 * block has all 16 bytes, otherwise 0.
 */
INLINE void
poly_block(struct poly *poly, struct poly_words block, pairs whole)
{
	const pairs *r = poly->r, *s = poly->s;
	pairs *h = poly->h, m[LIMBS], d[LIMBS], carry;

	split(block, m);
	/*
	 * Poly1305 sets bit 128 of each whole block. This is bit 24 of the limb
	 * that starts at bit 104, so move bit 40 of "whole" down by 16.
	 */
	m[4] |= whole >> 16;
#pragma GCC unroll 5
	for (int i = 0; i < LIMBS; i++)
		h[i] += m[i];
	d[0] = PRODUCT(h[0], r[0]) + PRODUCT(h[1], s[4]) + PRODUCT(h[2], s[3]) +
	    PRODUCT(h[3], s[2]) + PRODUCT(h[4], s[1]);
	d[1] = PRODUCT(h[0], r[1]) + PRODUCT(h[1], r[0]) + PRODUCT(h[2], s[4]) +
	    PRODUCT(h[3], s[3]) + PRODUCT(h[4], s[2]);
	d[2] = PRODUCT(h[0], r[2]) + PRODUCT(h[1], r[1]) + PRODUCT(h[2], r[0]) +
	    PRODUCT(h[3], s[4]) + PRODUCT(h[4], s[3]);
	d[3] = PRODUCT(h[0], r[3]) + PRODUCT(h[1], r[2]) + PRODUCT(h[2], r[1]) +
	    PRODUCT(h[3], r[0]) + PRODUCT(h[4], s[4]);
	d[4] = PRODUCT(h[0], r[4]) + PRODUCT(h[1], r[3]) + PRODUCT(h[2], r[2]) +
	    PRODUCT(h[3], r[1]) + PRODUCT(h[4], r[0]);
	/* Two carry chains at a time, which start at limbs 0 and 3. */
	d[1] += d[0] >> 26;
	d[4] += d[3] >> 26;
	h[0] = d[0] & BITS(26);
	h[3] = d[3] & BITS(26);
	d[2] += d[1] >> 26;
	carry = d[4] >> 26;
	h[1] = d[1] & BITS(26);
	h[4] = d[4] & BITS(26);
	h[3] += d[2] >> 26;
	h[2] = d[2] & BITS(26);
	h[0] += carry + (carry << 2);
	h[1] += h[0] >> 26;
	h[0] &= BITS(26);
	h[4] += h[3] >> 26;
	h[3] &= BITS(26);
}

/*
 * Converts h from five limbs of 26 bits, which suit the 32-bit factors of
 * PRODUCT(), to three limbs that start at bits 0, 44 and 88. poly_finish() is
 * shared with other implementations and needs that form. It does the carries.
 */
INLINE void
poly_limbs(const struct poly *poly, pairs limbs[3])
{
	const pairs *h = poly->h;

	limbs[0] = h[0] + ((h[1] & BITS(18)) << 26);
	limbs[1] = (h[1] >> 18) + (h[2] << 8) + ((h[3] & BITS(10)) << 34);
	limbs[2] = (h[3] >> 10) + (h[4] << 16);
}

const struct cipher_code cipher_avx2 = {
    .name = "avx2",
    .supported = supported,
    .slots = SLOTS,
    .stream = salsa_stream,
    .auth_min = 2,
    .auth_slots = PACKETS,
    .auth = poly_auth,
};

#endif
