/*
 * Selects an implementation of AEGIS-256, feeds it batches of packets, and
 * tests it; see aegis.h.
 */
#include <sys/param.h>

#include <sodium.h>
#include <string.h>

#include "weaved/engine/cipher/aegis_code.h"
#include "weaved/engine/cipher/cipher_attribute.h"

#define GROUP 64 /* maximum number of packets sorted by length at a time */

/*
 * The self-test uses lengths on both sides of block boundaries, and more
 * packets than any implementation has slots.
 */
#define TEST_TEXT 100
#define TEST_PACKETS 21

struct test {
	struct cipher_packet packets[TEST_PACKETS];
	/* The self-test compares the hash of this array with a known hash. */
	struct {
		uint8_t tag[CIPHER_TAG_LEN];
		uint8_t text[TEST_TEXT];
	} data[TEST_PACKETS];
};

static const struct aegis_code *selected;

/* Returns the i-th implementation that this CPU supports, or NULL. */
static const struct aegis_code *
code_at(size_t i)
{
	static const struct aegis_code *const codes[] = {
#ifdef __x86_64__
	    &aegis_vaes512,
	    &aegis_vaes256,
	    &aegis_aesni,
#endif
#ifdef __aarch64__
	    &aegis_armv8,
#endif
	    NULL,
	};

	for (size_t at = 0; codes[at] != NULL; at++)
		if (codes[at]->supported() && i-- == 0)
			return codes[at];
	return NULL;
}

const char *
aegis_name(size_t i)
{
	const struct aegis_code *code = code_at(i);

	return code == NULL ? NULL : code->name;
}

bool
aegis_use(const char *name)
{
	const struct aegis_code *code;

	for (size_t i = 0; (code = code_at(i)) != NULL; i++)
		if (strcmp(code->name, name) == 0) {
			selected = code;
			return true;
		}
	return false;
}

void
aegis_use_code(const struct aegis_code *code)
{
	selected = code;
}

/*
 * Sorts the packets by length, the longest first, so that packets in
 * neighbouring slots have similar lengths. An insertion sort is fast here,
 * because packets of equal length usually follow each other.
 */
static void
sort(struct cipher_packet *packets, size_t n, struct cipher_packet **order)
{
	size_t at;

	for (size_t i = 0; i < n; i++) {
		for (at = i; at > 0 && order[at - 1]->len < packets[i].len;
		    at--)
			order[at] = order[at - 1];
		order[at] = &packets[i];
	}
}

/*
 * Prepares packets whose plaintext is split between two buffers. If all packets
 * have the same layout, as the frames of one super-frame do, copies only enough
 * to complete the last block of the head. Otherwise copies the whole text.
 */
static void
gather(struct cipher_packet *const *packets, size_t n)
{
	const struct cipher_packet *first = packets[0];
	/* bytes from the end of the head to the next block boundary */
	size_t part = -first->head % AEGIS_BLOCK;
	bool alike = first->len >= first->head + part + AEGIS_BLOCK;

	for (size_t i = 0; i < n; i++)
		alike &= packets[i]->rest != NULL &&
		    packets[i]->len == first->len &&
		    packets[i]->head == first->head;
	for (size_t i = 0; i < n; i++) {
		struct cipher_packet *packet = packets[i];

		if (!alike) {
			cipher_gather(packet);
			continue;
		}
		memcpy(packet->text + packet->head, packet->rest, part);
		packet->head += part;
		packet->rest += part;
	}
}

static void
run(aegis_function *function, const struct cipher_key *key,
    struct cipher_packet *const *order, size_t n,
    uint8_t (*tags)[CIPHER_TAG_LEN])
{
	size_t width = selected->width;

	for (; n > width; n -= width, order += width, tags += width)
		function(key, order, width, tags);
	function(key, order, n, tags);
}

void
aegis_seal_batch(
    const struct cipher_key *key, struct cipher_packet *packets, size_t n)
{
	struct cipher_packet *order[GROUP] UNINITIALIZED;
	uint8_t tags[GROUP][CIPHER_TAG_LEN] UNINITIALIZED;
	size_t count;

	for (; n > 0; n -= count, packets += count) {
		count = n < GROUP ? n : GROUP;
		sort(packets, count, order);
		for (size_t i = 0; i < count; i += selected->width)
			gather(order + i, MIN(count - i, selected->width));
		run(selected->seal, key, order, count, tags);
		for (size_t i = 0; i < count; i++)
			memcpy(order[i]->tag, tags[i], CIPHER_TAG_LEN);
	}
	/* Wipe what the vector code left on the stack below this function. */
	sodium_stackzero(selected->stack);
}

void
aegis_open_batch(
    const struct cipher_key *key, struct cipher_packet *packets, size_t n)
{
	struct cipher_packet *order[GROUP] UNINITIALIZED;
	uint8_t tags[GROUP][CIPHER_TAG_LEN] UNINITIALIZED;
	size_t count, used = n < GROUP ? n : GROUP;

	for (; n > 0; n -= count, packets += count) {
		count = n < GROUP ? n : GROUP;
		sort(packets, count, order);
		run(selected->open, key, order, count, tags);
		for (size_t i = 0; i < count; i++) {
			order[i]->ok =
			    crypto_verify_16(order[i]->tag, tags[i]) == 0;
			if (!order[i]->ok)
				memset(order[i]->text, 0, order[i]->len);
		}
	}
	/*
	 * Wipe the tags that we computed. An attacker who learns the right tag
	 * of a forged packet could send the packet again with this tag, and it
	 * would be accepted.
	 */
	sodium_memzero(tags, used * sizeof(tags[0]));
	sodium_stackzero(selected->stack);
}

static void
test_prepare(struct test *test, struct cipher_key *key)
{
	uint8_t raw[CIPHER_KEY_LEN], prefix[CIPHER_AEGIS_PREFIX_LEN];

	memset(test, 0, sizeof(*test));
	for (size_t i = 0; i < sizeof(raw); i++)
		raw[i] = (uint8_t)(0xc1 + 7 * i);
	for (size_t i = 0; i < sizeof(prefix); i++)
		prefix[i] = (uint8_t)(0x56 + 5 * i);
	cipher_key_aegis(key, raw, prefix);
	for (size_t i = 0; i < TEST_PACKETS; i++) {
		struct cipher_packet *packet = &test->packets[i];

		packet->seqdf = UINT64_C(0x8123456789abcdf0) + i;
		packet->tag = test->data[i].tag;
		packet->text = test->data[i].text;
		packet->len = i * 5;
		for (size_t at = 0; at < packet->len; at++)
			packet->text[at] = (uint8_t)(i + at);
	}
}

/*
 * Returns true if the packet with the index "forged" was refused and zeroed,
 * and all others were decrypted.
 */
static bool
test_opened(const struct test *test, const struct test *plain, size_t forged)
{
	bool right = true;

	for (size_t i = 0; i < TEST_PACKETS; i++) {
		const uint8_t *text = test->data[i].text;

		right &= test->packets[i].ok == (i != forged);
		right &= i == forged
		    ? sodium_is_zero(text, TEST_TEXT)
		    : memcmp(text, plain->data[i].text, TEST_TEXT) == 0;
	}
	return right;
}

bool
aegis_self_test(void)
{
	/*
	 * Another implementation computed the right result of this test. This
	 * is the BLAKE2b hash of that result.
	 */
	static const uint8_t known[16] = {0xfe, 0xce, 0x2a, 0x31, 0x2e, 0x88,
	    0xf2, 0xc7, 0x7c, 0x0b, 0xaf, 0x74, 0x7d, 0xf2, 0xc2, 0x8a};
	uint8_t digest[sizeof(known)];
	struct test test, plain;
	struct cipher_key key;
	size_t forged = TEST_PACKETS / 2;

	test_prepare(&plain, &key);
	test_prepare(&test, &key);
	aegis_seal_batch(&key, test.packets, TEST_PACKETS);
	crypto_generichash(digest, sizeof(digest), (const uint8_t *)test.data,
	    sizeof(test.data), NULL, 0);
	test.data[forged].tag[0] ^= 1;
	aegis_open_batch(&key, test.packets, TEST_PACKETS);
	return memcmp(digest, known, sizeof(digest)) == 0 &&
	    test_opened(&test, &plain, forged);
}
