/*
 * Compares the implementations of AEGIS-256 with a simple one, which is tested
 * with published test cases.
 */
#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/vectors/emulated_aegis.h"
#include "regress/lib/vectors/plain_aegis.h"
#include "regress/lib/vectors/vectors.h"

#define LENGTH_MAX 9000
#define STRIDE (LENGTH_MAX + 64)
#define BATCH_MAX 150
#define DF (UINT64_C(1) << 63)

/* Runs the statement after the macro once for each implementation. */
#define EACH_CODE(name) \
	for (size_t code_ = 0; ((name) = use_code(code_)) != NULL; code_++)

struct slot {
	uint8_t tag[CIPHER_TAG_LEN + 1];
	uint8_t text[STRIDE];
};

/*
 * Packets: their plain text, their expected encrypted text, and the copies that
 * the tested code works on.
 */
struct bench {
	uint8_t nonce[PLAIN_AEGIS_NONCE];
	struct cipher_key key;
	size_t n;
	struct cipher_packet packets[BATCH_MAX];
	size_t off[BATCH_MAX];
	struct slot plain[BATCH_MAX];
	struct slot sealed[BATCH_MAX];
	struct slot work[BATCH_MAX];
};

static const char *use_code(size_t);
static struct bench *bench_new(void);
static void bench_add(struct bench *, size_t, size_t, uint64_t);
static void bench_expect(struct bench *);
static void bench_split(struct bench *, const char *);
static void bench_check(struct bench *);
static void check_case(const json_t *);
static void check_codes(const uint8_t *, const uint8_t *, const uint8_t *,
    const uint8_t *, size_t, const uint8_t *, bool);
static void forge(struct bench *, size_t, size_t);

/*
 * Selects the i-th implementation: first those that the CPU supports, then the
 * emulated ones. Returns its name, or NULL after the last.
 */
static const char *
use_code(size_t i)
{
	static const struct aegis_code *const emulated[] = {
	    &emulated_aegis256, &emulated_aegis512};
	size_t n = 0;

	while (aegis_name(n) != NULL)
		n++;
	if (i < n)
		return aegis_use(aegis_name(i)) ? aegis_name(i) : NULL;
	if (i - n >= sizeof(emulated) / sizeof(emulated[0]))
		return NULL;
	aegis_use_code(emulated[i - n]);
	return emulated[i - n]->name;
}

static struct bench *
bench_new(void)
{
	struct bench *bench = calloc(1, sizeof(*bench));
	uint8_t raw[CIPHER_KEY_LEN];

	ATF_REQUIRE(bench != NULL);
	ATF_REQUIRE(sodium_init() != -1);
	randombytes_buf(raw, sizeof(raw));
	randombytes_buf(bench->nonce, sizeof(bench->nonce));
	randombytes_buf(bench->plain, sizeof(bench->plain));
	cipher_key_aegis(&bench->key, raw, bench->nonce);
	return bench;
}

static void
bench_add(struct bench *bench, size_t len, size_t off, uint64_t seqdf)
{
	size_t i = bench->n++;

	bench->off[i] = off;
	bench->packets[i] = (struct cipher_packet){
	    .seqdf = seqdf,
	    .tag = bench->work[i].tag + off % 2,
	    .text = bench->work[i].text + off,
	    .len = len,
	};
}

/* Encrypts the packets with the plain implementation. */
static void
bench_expect(struct bench *bench)
{
	for (size_t i = 0; i < bench->n; i++) {
		const struct cipher_packet *packet = &bench->packets[i];
		struct slot *slot = &bench->sealed[i];

		*slot = bench->plain[i];
		for (int k = 0; k < 8; k++)
			bench->nonce[24 + k] =
			    (uint8_t)(packet->seqdf >> (56 - 8 * k));
		plain_aegis_encrypt(bench->key.key, bench->nonce,
		    (struct plain_aegis_bytes){0}, slot->text + bench->off[i],
		    packet->len, slot->tag + bench->off[i] % 2);
	}
}

/*
 * Encrypts the packets again, but leaves a part of each plain text where it is,
 * outside the packet. In most batches, this part begins at the same place in
 * all packets.
 */
static void
bench_split(struct bench *bench, const char *name)
{
	size_t size = bench->n * sizeof(struct slot), head = 0;

	memcpy(bench->work, bench->plain, size);
	for (size_t i = 0; i < bench->n; i++) {
		struct cipher_packet *packet = &bench->packets[i];

		if (i == 0 || head > packet->len || bench->n % 7 == 0)
			head = randombytes_uniform((uint32_t)packet->len + 1);
		packet->head = head;
		packet->rest = bench->plain[i].text + bench->off[i] + head;
		memset(packet->text + head, 0xaa, packet->len - head);
	}
	aegis_seal_batch(&bench->key, bench->packets, bench->n);
	ATF_REQUIRE_MSG(memcmp(bench->work, bench->sealed, size) == 0,
	    "%s encrypts %zu texts in two places, first %zu bytes", name,
	    bench->n, bench->packets[0].len);
}

/* Compares whole slots, because nothing outside the packets may change. */
static void
bench_check(struct bench *bench)
{
	size_t size = bench->n * sizeof(struct slot);
	const char *name;

	bench_expect(bench);
	EACH_CODE(name) {
		bench_split(bench, name);
		for (size_t i = 0; i < bench->n; i++)
			bench->packets[i].rest = NULL;
		memcpy(bench->work, bench->plain, size);
		aegis_seal_batch(&bench->key, bench->packets, bench->n);
		ATF_REQUIRE_MSG(memcmp(bench->work, bench->sealed, size) == 0,
		    "%s encrypts %zu packets, first %zu bytes", name, bench->n,
		    bench->packets[0].len);
		aegis_open_batch(&bench->key, bench->packets, bench->n);
		for (size_t i = 0; i < bench->n; i++)
			ATF_REQUIRE_MSG(bench->packets[i].ok &&
				memcmp(bench->work[i].text,
				    bench->plain[i].text, STRIDE) == 0,
			    "%s decrypts packet %zu of %zu, %zu bytes", name, i,
			    bench->n, bench->packets[i].len);
	}
	bench->n = 0;
}

/* Runs a case without associated data on all implementations. */
static void
check_codes(const uint8_t *key, const uint8_t *nonce, const uint8_t *text,
    const uint8_t *box, size_t len, const uint8_t *tag, bool valid)
{
	struct cipher_packet packet = {.len = len};
	uint8_t work[STRIDE], made[CIPHER_TAG_LEN];
	struct cipher_key ready;
	const char *name;

	cipher_key_aegis(&ready, key, nonce);
	for (int i = 0; i < 8; i++)
		packet.seqdf = packet.seqdf << 8 | nonce[24 + i];
	packet.text = work;
	packet.tag = made;
	EACH_CODE(name) {
		memcpy(work, text, len);
		aegis_seal_batch(&ready, &packet, 1);
		ATF_CHECK_EQ_MSG(valid,
		    memcmp(work, box, len) == 0 &&
			memcmp(made, tag, sizeof(made)) == 0,
		    "%s", name);
		memcpy(work, box, len);
		memcpy(made, tag, sizeof(made));
		aegis_open_batch(&ready, &packet, 1);
		ATF_CHECK_EQ_MSG(valid, packet.ok, "%s", name);
		ATF_CHECK_MSG(valid ? memcmp(work, text, len) == 0
				    : sodium_is_zero(work, len),
		    "%s", name);
	}
}

/* Checks AEGIS-256 with one test case in the format of Wycheproof. */
static void
check_case(const json_t *test)
{
	bool valid = strcmp(vectors_text(test, "result"), "valid") == 0;
	uint8_t *key = vectors_bytes(test, "key", NULL);
	uint8_t *nonce = vectors_bytes(test, "iv", NULL);
	uint8_t *tag = vectors_bytes(test, "tag", NULL);
	uint8_t work[STRIDE], made[CIPHER_TAG_LEN];
	struct plain_aegis_bytes ad;
	size_t len;
	uint8_t *text = vectors_bytes(test, "msg", &len);
	uint8_t *box = vectors_bytes(test, "ct", NULL);
	uint8_t *aad = vectors_bytes(test, "aad", &ad.len);

	ad.at = aad;
	ATF_REQUIRE(len <= sizeof(work));
	memcpy(work, box, len);
	plain_aegis_decrypt(key, nonce, ad, work, len, made);
	ATF_CHECK_EQ(valid, memcmp(made, tag, sizeof(made)) == 0);
	if (valid) {
		ATF_CHECK(memcmp(work, text, len) == 0);
		plain_aegis_encrypt(key, nonce, ad, work, len, made);
		ATF_CHECK(memcmp(work, box, len) == 0);
		ATF_CHECK(memcmp(made, tag, sizeof(made)) == 0);
	}
	if (ad.len == 0)
		check_codes(key, nonce, text, box, len, tag, valid);
	free(key);
	free(nonce);
	free(tag);
	free(text);
	free(box);
	free(aad);
}

/* RFC 10032, appendix A.3: test vectors 1 to 5 are valid. */
TEST(matches_rfc_vectors)
{
#define CASE(result, key, iv, aad, msg, ct, tag)                        \
	"{\"result\":\"" result "\",\"key\":\"" key                     \
	"0000000000000000000000000000000000000000000000000000000000\"," \
	"\"iv\":\"" iv                                                  \
	"0000000000000000000000000000000000000000000000000000000000\"," \
	"\"aad\":\"" aad "\",\"msg\":\"" msg "\",\"ct\":\"" ct          \
	"\",\"tag\":\"" tag "\"}"
	static const char cases[] = "[" CASE("valid", "100100", "100002", "",
	    "00000000000000000000000000000000",
	    "754fc3d8c973246dcc6d741412a4b236",
	    "3fe91994768b332ed7f570a19ec5896e") "," CASE("valid", "100100",
	    "100002", "", "", "",
	    "e3def978a0f054afd1e761d7553afba3") "," CASE("valid", "100100",
	    "100002", "0001020304050607",
	    "000102030405060708090a0b0c0d0e0f"
	    "101112131415161718191a1b1c1d1e1f",
	    "f373079ed84b2709faee373584585d60"
	    "accd191db310ef5d8b11833df9dec711",
	    "8d86f91ee606e9ff26a01b64ccbdd91d") "," CASE("valid", "100100",
	    "100002", "0001020304050607", "000102030405060708090a0b0c0d",
	    "f373079ed84b2709faee37358458",
	    "c60b9c2d33ceb058f96e6dd03c215652") "," CASE("valid", "100100",
	    "100002",
	    "000102030405060708090a0b0c0d0e0f1011121314151617"
	    "18191a1b1c1d1e1f20212223242526272829",
	    "101112131415161718191a1b1c1d1e1f2021222324252627"
	    "28292a2b2c2d2e2f3031323334353637",
	    "57754a7d09963e7c787583a2e7b859bb24fa1e04d49fd550"
	    "b2511a358e3bca252a9b1b8b30cc4a67",
	    "ab8a7d53fd0e98d727accca94925e128") "," CASE("invalid", "100002",
	    "100100", "0001020304050607", "000102030405060708090a0b0c0d",
	    "f373079ed84b2709faee37358458",
	    "c60b9c2d33ceb058f96e6dd03c215652") "," CASE("invalid", "100100",
	    "100002", "0001020304050607", "000102030405060708090a0b0c0d",
	    "f373079ed84b2709faee37358459",
	    "c60b9c2d33ceb058f96e6dd03c215652") "]";
	json_t *root = json_loads(cases, 0, NULL);
	const json_t *test;
	size_t i;

	ATF_REQUIRE(root != NULL);
	json_array_foreach(root, i, test)
		check_case(test);
	json_decref(root);
}

TEST(matches_wycheproof_vectors)
{
	json_t *root = vectors_load_standard("wycheproof_aegis256_test.json");
	const json_t *group, *test;
	size_t i, j, count = 0;

	json_array_foreach(vectors_get(root, "testGroups"), i, group) {
		json_array_foreach(vectors_get(group, "tests"), j, test) {
			check_case(test);
			count++;
		}
	}
	ATF_CHECK_EQ(vectors_u64(root, "numberOfTests"), count);
	json_decref(root);
}

/*
 * Returns the next length to test. Skips most of the large ones, because long
 * packets differ from shorter ones only in the number of blocks. The steps are
 * odd, so that the last block still gets every possible length.
 */
static size_t
next_length(size_t len)
{
	if (len < 400)
		return len + 1;
	return len + (len < 1500 ? 7 : 97);
}

/*
 * Batches of up to five packets. In every third batch, all packets have the
 * same length.
 */
TEST(all_lengths_match_reference)
{
	struct bench *bench = bench_new();

	for (size_t len = 0; len <= LENGTH_MAX; len = next_length(len)) {
		size_t n = 1 + len % 5;

		for (size_t i = 0; i < n; i++)
			bench_add(bench,
			    len >= i && i % 2 && len % 3 ? len - i : len,
			    i + len % 32, len * 8 + i);
		bench_check(bench);
	}
	free(bench);
}

/*
 * Encrypts and decrypts batches of packets. In the first kind of batch, all
 * packets have the same length. In the others, each has a random length, which
 * is below 100 bytes in the last kind.
 */
TEST(batches_match_reference)
{
	struct bench *bench = bench_new();

	for (size_t n = 0; n <= BATCH_MAX; n += n < 40 ? 1 : 11)
		for (int mixed = 0; mixed < 3; mixed++) {
			uint32_t most = mixed == 2 ? 100 : 1500;
			uint32_t len = randombytes_uniform(most);

			for (size_t i = 0; i < n; i++) {
				if (mixed)
					len = randombytes_uniform(most);
				bench_add(bench, len, randombytes_uniform(64),
				    (i % 2 ? DF : 0) | i << 40 | i);
			}
			bench_check(bench);
		}
	free(bench);
}

/*
 * Forges packet i in one of six ways. Its decryption must fail and overwrite
 * its text with zeros. All other packets must be decrypted.
 */
static void
forge(struct bench *bench, size_t i, size_t how)
{
	struct cipher_packet *packet = &bench->packets[i];
	struct slot *want = &bench->sealed[i];

	bench->n = 0;
	for (size_t k = 0; k < 19; k++)
		bench_add(bench, 40 + 70 * k, k, DF | k);
	memcpy(bench->work, bench->plain, 19 * sizeof(struct slot));
	aegis_seal_batch(&bench->key, bench->packets, 19);
	switch (how) {
	case 0:
		packet->tag[0] ^= 1;
		break;
	case 1:
		packet->tag[CIPHER_TAG_LEN - 1] ^= 0x80;
		break;
	case 2:
		packet->text[packet->len - 1] ^= 1;
		break;
	case 3:
		packet->seqdf ^= DF;
		break;
	case 4:
		packet->len--;
		break;
	default:
		packet->len = 0;
		break;
	}
	*want = bench->work[i];
	memset(want->text + bench->off[i], 0, packet->len);
	aegis_open_batch(&bench->key, bench->packets, 19);
	for (size_t k = 0; k < 19; k++) {
		if (k != i)
			want = &bench->plain[k];
		else
			want = &bench->sealed[k];
		ATF_REQUIRE_EQ(k != i, bench->packets[k].ok);
		ATF_REQUIRE(
		    memcmp(bench->work[k].text, want->text, STRIDE) == 0);
	}
}

TEST(forged_packets_are_refused)
{
	struct bench *bench = bench_new();
	const char *name;

	EACH_CODE(name)
		for (size_t how = 0; how < 6; how++)
			for (size_t i = 0; i < 19; i++)
				forge(bench, i, how);
	free(bench);
}

#define SCRUB_PACKETS 9
#define SCRUB_LEN 90
#define SCRUB_STACK (256 * 1024)

static const uint8_t *scrub_stack;
static size_t scrub_found;

static void *
scrub_thread(void *arg)
{
	struct bench *bench = arg;

	aegis_seal_batch(&bench->key, bench->packets, bench->n);
	bench->work[3].tag[0] ^= 1;
	aegis_open_batch(&bench->key, bench->packets, bench->n);
	return NULL;
}

static void
scrub_scan(const struct plain_aegis *state)
{
	for (int i = 0; i < 6; i++)
		scrub_found += memmem(scrub_stack, SCRUB_STACK, state->s[i],
				   PLAIN_AEGIS_BLOCK) != NULL;
}

/*
 * Sealing and opening packets must leave no secrets on the stack: neither the
 * key, nor a cipher state, from which the key can be computed, nor the correct
 * tag of a forged packet.
 */
TEST(no_secret_stays_on_stack)
{
	struct bench *bench = bench_new();
	pthread_attr_t attr;
	pthread_t thread;
	const char *name;
	uint8_t *stack;

#ifdef WEAVED_SANITIZE
	atf_tc_skip("sanitizers use more stack than is wiped");
#endif
	for (size_t i = 0; i < SCRUB_PACKETS; i++)
		bench_add(bench, SCRUB_LEN - i, 0, i);
	for (size_t k = 0; (name = aegis_name(k)) != NULL; k++) {
		ATF_REQUIRE(aegis_use(name));
		stack = aligned_alloc(4096, SCRUB_STACK);
		ATF_REQUIRE(stack != NULL);
		memset(stack, 0, SCRUB_STACK);
		pthread_attr_init(&attr);
		ATF_REQUIRE_EQ(
		    0, pthread_attr_setstack(&attr, stack, SCRUB_STACK));
		ATF_REQUIRE_EQ(
		    0, pthread_create(&thread, &attr, scrub_thread, bench));
		ATF_REQUIRE_EQ(0, pthread_join(thread, NULL));
		scrub_found = 0;
		scrub_stack = stack;
		plain_aegis_watch = scrub_scan;
		bench_expect(bench);
		plain_aegis_watch = NULL;
		for (int i = 0; i < 2; i++)
			scrub_found += memmem(stack, SCRUB_STACK,
					   bench->key.key + 16 * i, 16) != NULL;
		scrub_found += memmem(stack, SCRUB_STACK, bench->sealed[3].tag,
				   CIPHER_TAG_LEN) != NULL;
		ATF_CHECK_EQ_MSG(0, scrub_found, "%s: %zu", name, scrub_found);
		pthread_attr_destroy(&attr);
		free(stack);
	}
	free(bench);
}

TEST(every_implementation_passes_self_test)
{
	const char *name;

	ATF_REQUIRE(sodium_init() != -1);
	EACH_CODE(name)
		ATF_CHECK_MSG(aegis_self_test(), "%s", name);
	ATF_CHECK(!aegis_use("rot13"));
}
