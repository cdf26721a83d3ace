/*
 * The test cases of Wycheproof for HKDF, HMAC and X25519, run on the functions
 * that weaved calls.
 */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"
#include "weaved/ipc/hkdf.h"
#include "weaved/parent/exchange/kx2.h"

typedef void (*standards_case)(const json_t *, const json_t *);

static void each_case(const char *, standards_case);
static bool valid(const json_t *);
static void case_hkdf(const json_t *, const json_t *);
static void case_hmac(const json_t *, const json_t *);
static void case_x25519(const json_t *, const json_t *);

static void
each_case(const char *file, standards_case check)
{
	json_t *root = vectors_load_standard(file);
	const json_t *group, *test;
	size_t i, j, count = 0;

	ATF_REQUIRE(sodium_init() != -1);
	json_array_foreach(vectors_get(root, "testGroups"), i, group) {
		json_array_foreach(vectors_get(group, "tests"), j, test) {
			check(group, test);
			count++;
		}
	}
	ATF_CHECK_EQ(vectors_u64(root, "numberOfTests"), count);
	json_decref(root);
}

static bool
valid(const json_t *test)
{
	return strcmp(vectors_text(test, "result"), "invalid") != 0;
}

static void
case_hkdf(const json_t *group, const json_t *test)
{
	size_t ikm_len, salt_len, info_len, len = vectors_u64(test, "size");
	uint8_t *ikm = vectors_bytes(test, "ikm", &ikm_len);
	uint8_t *salt = vectors_bytes(test, "salt", &salt_len);
	uint8_t *info = vectors_bytes(test, "info", &info_len);
	uint8_t *okm = vectors_bytes(test, "okm", NULL);
	uint8_t *out = malloc(len);

	ATF_REQUIRE(out != NULL);
	ATF_CHECK_EQ(valid(test),
	    hkdf_sha256(
		out, len, ikm, ikm_len, salt, salt_len, info, info_len));
	if (valid(test))
		ATF_CHECK(memcmp(okm, out, len) == 0);
	free(ikm);
	free(salt);
	free(info);
	free(okm);
	free(out);
}

TEST(hkdf_matches_vectors)
{
	each_case("wycheproof_hkdf_sha256_test.json", case_hkdf);
}

static void
case_hmac(const json_t *group, const json_t *test)
{
	crypto_auth_hmacsha256_state state;
	uint8_t out[crypto_auth_hmacsha256_BYTES];
	size_t key_len, len, tag_len = vectors_u64(group, "tagSize") / 8;
	uint8_t *key = vectors_bytes(test, "key", &key_len);
	uint8_t *msg = vectors_bytes(test, "msg", &len);
	uint8_t *tag = vectors_bytes(test, "tag", NULL);

	crypto_auth_hmacsha256_init(&state, key, key_len);
	crypto_auth_hmacsha256_update(&state, msg, len);
	crypto_auth_hmacsha256_final(&state, out);
	ATF_CHECK_EQ(valid(test), sodium_memcmp(tag, out, tag_len) == 0);
	free(key);
	free(msg);
	free(tag);
}

TEST(hmac_matches_vectors)
{
	each_case("wycheproof_hmac_sha256_test.json", case_hmac);
}

/* A shared secret of zeros is refused, whatever the keys were. */
static void
case_x25519(const json_t *group, const json_t *test)
{
	static const uint8_t zeros[crypto_scalarmult_BYTES];
	const struct password password = {6, "s3cr3t"};
	uint8_t out[crypto_scalarmult_BYTES], session[KX2_LEN];
	uint8_t *private_key = vectors_bytes(test, "private", NULL);
	uint8_t *public_key = vectors_bytes(test, "public", NULL);
	uint8_t *shared = vectors_bytes(test, "shared", NULL);
	bool good = memcmp(shared, zeros, sizeof(zeros)) != 0;

	ATF_CHECK_EQ(
	    good, crypto_scalarmult(out, private_key, public_key) == 0);
	if (good)
		ATF_CHECK(memcmp(shared, out, sizeof(out)) == 0);
	ATF_CHECK_EQ(good,
	    kx2_derive_session(
		private_key, public_key, &password, password.newline, session));
	free(private_key);
	free(public_key);
	free(shared);
}

TEST(x25519_matches_vectors)
{
	each_case("wycheproof_x25519_test.json", case_x25519);
}
