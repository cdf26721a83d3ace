/*
 * Compares our Poly1305 with libsodium's at the edges of its arithmetic: long
 * carries, and sums next to the modulus 2^130 - 5. Random keys never get there.
 */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/cipher/cipher_code.h"

#define BLOCK 16
#define BLOCKS_MAX 6
#define ROUNDS 20000

/* Only these two implementations have a Poly1305 of their own. */
static const struct cipher_code *const codes[] = {
#ifdef __x86_64__
    &cipher_avx2, &cipher_avx512,
#endif
    NULL};

/* Writes a number next to 0, 2^128 or another power of two, little-endian. */
static void
put_edge(uint8_t number[BLOCK])
{
	const long ones =
	    random() % 3 == 0 ? random() % 128 : random() % 2 * 128;

	memset(number, 0, BLOCK);
	for (long bit = 0; bit < ones; bit++)
		number[bit / 8] |= (uint8_t)(1 << bit % 8);
	number[0] ^= (uint8_t)(random() % 8);
	if (random() % 2 == 0)
		for (size_t i = 0; i < BLOCK; i++)
			number[i] ^= 0xff;
}

/* The packets of a batch must come in the order of falling length. */
static void
check_batch(const struct cipher_code *code)
{
	uint8_t inputs[CIPHER_SLOTS_MAX][(2 + BLOCKS_MAX) * BLOCK];
	struct cipher_auth packets[CIPHER_SLOTS_MAX], *batch[CIPHER_SLOTS_MAX];
	const size_t n = 1 + (size_t)random() % code->auth_slots;
	size_t len = BLOCK * (1 + (size_t)random() % BLOCKS_MAX);

	for (size_t i = 0; i < n; i++) {
		for (size_t at = 0; at < sizeof(inputs[i]); at += BLOCK)
			put_edge(inputs[i] + at);
		if (random() % 8 == 0)
			len = (size_t)random() % (len + 1);
		packets[i] = (struct cipher_auth){
		    inputs[i], inputs[i] + crypto_onetimeauth_KEYBYTES, len};
		batch[i] = &packets[i];
	}
	code->auth(batch, n);
	for (size_t i = 0; i < n; i++)
		ATF_REQUIRE_MSG(
		    crypto_onetimeauth_verify(packets[i].tag, packets[i].text,
			packets[i].len, packets[i].key) == 0,
		    "%s: packet %zu of %zu, %zu bytes", code->name, i, n,
		    packets[i].len);
}

TEST(edge_cases_give_the_tags_of_libsodium)
{
	ATF_REQUIRE(sodium_init() != -1);
	if (codes[0] == NULL || !codes[0]->supported())
		atf_tc_skip("this CPU has no AVX2");
	srandom(1);
	for (size_t i = 0; codes[i] != NULL && codes[i]->supported(); i++)
		for (int round = 0; round < ROUNDS; round++)
			check_batch(codes[i]);
}
