/* The cipher with the functions of libsodium, one packet at a time. */
#include <sodium.h>
#include <string.h>

#include "weaved/engine/cipher/cipher_code.h"

#define NONCE_LEN crypto_stream_salsa20_NONCEBYTES
/* Bytes of the Poly1305 key, which is the start of the key stream. */
#define AUTH_KEY_LEN crypto_onetimeauth_KEYBYTES
/*
 * Bytes of text that the key stream's first block encrypts. The block is
 * longer, but begins with the Poly1305 key.
 */
#define HEAD (CIPHER_BLOCK - AUTH_KEY_LEN)

_Static_assert(CIPHER_KEY_LEN == crypto_stream_salsa20_KEYBYTES, "subkey");
_Static_assert(NONCE_LEN == sizeof(uint64_t), "nonce is seqdf");

/* Writes the nonce of the packet, and the first block of its key stream. */
static void
start_stream(const struct cipher_key *key, const struct cipher_packet *packet,
    uint8_t nonce[NONCE_LEN], uint8_t first[CIPHER_BLOCK])
{
	for (size_t i = 0; i < NONCE_LEN; i++)
		nonce[i] = (uint8_t)(packet->seqdf >> (56 - 8 * i));
	crypto_stream_salsa20(first, CIPHER_BLOCK, nonce, key->key);
}

/* Encrypts or decrypts the text: XORs the key stream into it. */
static void
xor_stream(const struct cipher_key *key, const struct cipher_packet *packet,
    const uint8_t nonce[NONCE_LEN], const uint8_t first[CIPHER_BLOCK])
{
	size_t head = packet->len < HEAD ? packet->len : HEAD;

	for (size_t i = 0; i < head; i++)
		packet->text[i] ^= first[AUTH_KEY_LEN + i];
	if (packet->len > HEAD)
		crypto_stream_salsa20_xor_ic(packet->text + HEAD,
		    packet->text + HEAD, packet->len - HEAD, nonce, 1,
		    key->key);
}

void
cipher_library_seal(
    const struct cipher_key *key, struct cipher_packet *packets, size_t n)
{
	uint8_t nonce[NONCE_LEN], first[CIPHER_BLOCK];

	for (size_t i = 0; i < n; i++) {
		start_stream(key, &packets[i], nonce, first);
		xor_stream(key, &packets[i], nonce, first);
		crypto_onetimeauth(
		    packets[i].tag, packets[i].text, packets[i].len, first);
	}
	sodium_memzero(first, sizeof(first));
}

void
cipher_library_open(
    const struct cipher_key *key, struct cipher_packet *packets, size_t n)
{
	uint8_t nonce[NONCE_LEN], first[CIPHER_BLOCK];

	for (size_t i = 0; i < n; i++) {
		start_stream(key, &packets[i], nonce, first);
		packets[i].ok =
		    crypto_onetimeauth_verify(packets[i].tag, packets[i].text,
			packets[i].len, first) == 0;
		if (packets[i].ok)
			xor_stream(key, &packets[i], nonce, first);
	}
	sodium_memzero(first, sizeof(first));
}
