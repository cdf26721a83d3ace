#include <sodium.h>

#include <string.h>

#include "weaved/parent/password/kdf.h"
#include "weaved/parent/password/kdf_sha.h"

#define BLOCK_LEN crypto_auth_hmacsha256_BYTES

struct kdf {
	/* HMAC state after the password was hashed */
	crypto_auth_hmacsha256_state keyed;
	/* HMAC state after the password and the salt were hashed */
	crypto_auth_hmacsha256_state salted;
	uint8_t last[BLOCK_LEN]; /* the value U (RFC 8018) of the last round */
	/* XOR of the values U of all rounds of this block */
	uint8_t sum[BLOCK_LEN];
	uint32_t rounds; /* number of rounds for each block */
	uint32_t round; /* number of rounds done for this block */
	uint32_t block; /* number of this block, from 1 */
	size_t done; /* number of bytes of the result that are ready */
	size_t len;
	uint8_t result[KDF_LEN_MAX];
};

static void kdf_wipe_state(struct kdf *);

bool kdf_by_library;

struct kdf *
kdf_new(const struct kdf_input *input)
{
	struct kdf *kdf;

	if (input->len == 0 || input->len > KDF_LEN_MAX || input->rounds == 0)
		return NULL;
	if ((kdf = sodium_malloc(sizeof(*kdf))) == NULL)
		return NULL;
	sodium_memzero(kdf, sizeof(*kdf));
	crypto_auth_hmacsha256_init(
	    &kdf->keyed, input->password, input->password_len);
	kdf->salted = kdf->keyed;
	crypto_auth_hmacsha256_update(
	    &kdf->salted, input->salt, input->salt_len);
	kdf->rounds = input->rounds;
	kdf->len = input->len;
	return kdf;
}

void
kdf_free(struct kdf *kdf)
{
	sodium_free(kdf); /* also wipes it */
}

/* Computes the first value U (RFC 8018) of the next block. */
static void
kdf_begin_block(struct kdf *kdf)
{
	crypto_auth_hmacsha256_state state = kdf->salted;
	uint32_t block = ++kdf->block;
	uint8_t number[4] = {(uint8_t)(block >> 24), (uint8_t)(block >> 16),
	    (uint8_t)(block >> 8), (uint8_t)block};

	crypto_auth_hmacsha256_update(&state, number, sizeof(number));
	crypto_auth_hmacsha256_final(&state, kdf->last);
	sodium_memzero(&state, sizeof(state));
	memcpy(kdf->sum, kdf->last, sizeof(kdf->sum));
}

static void
kdf_end_block(struct kdf *kdf)
{
	size_t n = kdf->len - kdf->done;

	if (n > BLOCK_LEN)
		n = BLOCK_LEN;
	memcpy(kdf->result + kdf->done, kdf->sum, n);
	kdf->done += n;
	kdf->round = 0;
	if (kdf->done == kdf->len)
		kdf_wipe_state(kdf);
}

static void
kdf_wipe_state(struct kdf *kdf)
{
	sodium_memzero(&kdf->keyed, sizeof(kdf->keyed));
	sodium_memzero(&kdf->salted, sizeof(kdf->salted));
	sodium_memzero(kdf->last, sizeof(kdf->last));
	sodium_memzero(kdf->sum, sizeof(kdf->sum));
}

static void
kdf_round(struct kdf *kdf)
{
	crypto_auth_hmacsha256_state state = kdf->keyed;

	crypto_auth_hmacsha256_update(&state, kdf->last, sizeof(kdf->last));
	crypto_auth_hmacsha256_final(&state, kdf->last);
	for (size_t i = 0; i < BLOCK_LEN; i++)
		kdf->sum[i] ^= kdf->last[i];
	sodium_memzero(&state, sizeof(state));
}

static void
kdf_rounds(struct kdf *kdf, uint32_t rounds)
{
	if (kdf_sha_supported() && !kdf_by_library)
		kdf_sha_run(&kdf->keyed, kdf->last, kdf->sum, rounds);
	else
		while (rounds-- > 0)
			kdf_round(kdf);
}

bool
kdf_run(struct kdf *kdf, uint32_t rounds)
{
	uint32_t n;

	while (rounds > 0 && kdf->done < kdf->len) {
		if (kdf->round == 0) {
			kdf_begin_block(kdf);
			n = 1;
		} else {
			n = kdf->rounds - kdf->round;
			n = n < rounds ? n : rounds;
			kdf_rounds(kdf, n);
		}
		rounds -= n;
		kdf->round += n;
		if (kdf->round == kdf->rounds)
			kdf_end_block(kdf);
	}
	return kdf->done == kdf->len;
}

void
kdf_set_result(struct kdf *kdf, const uint8_t *result)
{
	memcpy(kdf->result, result, kdf->len);
	kdf->done = kdf->len;
	kdf_wipe_state(kdf);
}

const uint8_t *
kdf_result(const struct kdf *kdf)
{
	return kdf->done == kdf->len ? kdf->result : NULL;
}
