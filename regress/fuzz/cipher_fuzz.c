/*
 * Encrypts and decrypts batches of packets with every implementation of both
 * ciphers, and compares the results with crypto_secretbox() and with a plain
 * AEGIS-256. The input begins with the number of packets. Then 4 bytes for each
 * packet follow: two for its length (network order), one for its alignment and
 * for whether to forge it, and one for its sequence number. The rest of the
 * input is the plain text.
 */
#include <sodium.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/vectors/plain_aegis.h"
#include "weaved/engine/cipher/aegis.h"

#define PACKETS 80
#define LENGTH_MAX 2047
#define STRIDE (LENGTH_MAX + 16)
#define RECORD 4
#define FORGED 0x80

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static uint8_t plain[PACKETS][STRIDE], sealed[PACKETS][STRIDE];
static uint8_t work[PACKETS][STRIDE];
static uint8_t tags[PACKETS][CIPHER_TAG_LEN], expected[PACKETS][CIPHER_TAG_LEN];
static struct cipher_packet packets[PACKETS];
static bool forged[PACKETS];

static size_t
prepare(const uint8_t *data, size_t size)
{
	size_t n = size < 1 ? 0 : data[0] % (PACKETS + 1);
	const uint8_t *rest;

	if (n * RECORD + 1 > size)
		n = size < 1 ? 0 : (size - 1) / RECORD;
	rest = data + (size < 1 ? 0 : 1) + n * RECORD;
	size -= (size < 1 ? 0 : 1) + n * RECORD;
	for (size_t i = 0; i < n; i++) {
		const uint8_t *record = data + 1 + i * RECORD;
		size_t len = (record[0] << 8 | record[1]) & LENGTH_MAX;
		size_t off = record[2] & 15;

		memset(plain[i], record[3], STRIDE);
		memcpy(plain[i] + off, rest, size < len ? size : len);
		forged[i] = (record[2] & FORGED) != 0;
		packets[i] = (struct cipher_packet){
		    .seqdf = (uint64_t)record[3] << 56 | i,
		    .tag = tags[i],
		    .text = work[i] + off,
		    .len = len,
		};
	}
	return n;
}

/* Encrypts the packets in plain[] and writes them to sealed[]. */
static void
expect(const uint8_t *session, bool outbound, bool aegis, size_t n)
{
	uint8_t nonce[PLAIN_AEGIS_NONCE] = {outbound ? 0x80 : 0};
	uint8_t *end = nonce + (aegis ? 24 : 16), *text;

	for (size_t i = 0; i < n; i++) {
		text = sealed[i] + (packets[i].text - work[i]);
		memcpy(sealed[i], plain[i], STRIDE);
		end[0] = (uint8_t)(packets[i].seqdf >> 56);
		end[7] = (uint8_t)i;
		if (aegis)
			plain_aegis_encrypt(session, nonce,
			    (struct plain_aegis_bytes){0}, text, packets[i].len,
			    expected[i]);
		else
			crypto_secretbox_detached(text, expected[i], text,
			    packets[i].len, nonce, session);
	}
}

static void
compare(const struct cipher_key *key, size_t n)
{
	memcpy(work, plain, n * STRIDE);
	cipher_seal_batch(key, packets, n);
	if (memcmp(work, sealed, n * STRIDE) != 0 ||
	    memcmp(tags, expected, n * CIPHER_TAG_LEN) != 0)
		abort();
	for (size_t i = 0; i < n; i++)
		if (forged[i])
			tags[i][i % CIPHER_TAG_LEN] ^= 1;
	cipher_open_batch(key, packets, n);
	for (size_t i = 0; i < n; i++)
		if (forged[i] && key->aegis)
			memset(sealed[i] + (packets[i].text - work[i]), 0,
			    packets[i].len);
	for (size_t i = 0; i < n; i++)
		if (packets[i].ok == forged[i] ||
		    memcmp(work[i], forged[i] ? sealed[i] : plain[i], STRIDE) !=
			0)
			abort();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t session[CIPHER_KEY_LEN];
	bool outbound = size > 0 && (data[0] & FORGED) != 0;
	uint8_t prefix[CIPHER_AEGIS_PREFIX_LEN] = {outbound ? 0x80 : 0};
	struct cipher_key key;
	const char *name;
	size_t n;

	if (sodium_init() == -1)
		abort();
	memset(session, size > 0 ? data[size - 1] : 0, sizeof(session));
	n = prepare(data, size);
	cipher_key_init(&key, session, outbound);
	expect(session, outbound, false, n);
	for (size_t k = 0; (name = cipher_name(k)) != NULL; k++) {
		if (!cipher_use(name))
			abort();
		compare(&key, n);
	}
	cipher_key_aegis(&key, session, prefix);
	for (size_t k = 0; (name = aegis_name(k)) != NULL; k++) {
		expect(session, outbound, true, n);
		if (!aegis_use(name))
			abort();
		compare(&key, n);
	}
	return 0;
}
