#include <sys/endian.h>

#include <string.h>

#include <sodium.h>

#include "weaved/engine/connection/wire.h"

_Static_assert(WIRE_KEY_LEN == crypto_secretbox_KEYBYTES, "key");
_Static_assert(WIRE_NONCE_LEN == crypto_secretbox_NONCEBYTES, "nonce");
_Static_assert(WIRE_TAG_LEN == crypto_secretbox_MACBYTES, "tag");

#define MAGIC_LEN 5

/*
 * Flags in byte 0 of the nonce: NONCE_OUTBOUND is set if the sender opened the
 * connection, NONCE_TCP if the message is sent by TCP.
 */
#define NONCE_OUTBOUND 0x80
#define NONCE_TCP 0x40

static const uint8_t magic[MAGIC_LEN] = {'w', 'e', 'a', 'v', 'e'};

void
wire_header_put(
    uint8_t header[WIRE_HEADER_LEN], uint8_t lowest, uint8_t highest)
{
	memcpy(header, magic, MAGIC_LEN);
	header[MAGIC_LEN] = lowest;
	header[MAGIC_LEN + 1] = highest;
}

bool
wire_header_get(
    const uint8_t header[WIRE_HEADER_LEN], uint8_t *lowest, uint8_t *highest)
{
	*lowest = header[MAGIC_LEN];
	*highest = header[MAGIC_LEN + 1];
	return memcmp(header, magic, MAGIC_LEN) == 0 && *lowest <= *highest;
}

void
wire_length_put(size_t len, uint8_t bytes[WIRE_LENGTH_LEN])
{
	be32enc(bytes, (uint32_t)len);
}

size_t
wire_length_get(const uint8_t bytes[WIRE_LENGTH_LEN])
{
	return be32dec(bytes);
}

void
wire_nonce_put(bool outbound, uint64_t counter, uint8_t nonce[WIRE_NONCE_LEN])
{
	memset(nonce, 0, WIRE_NONCE_LEN);
	nonce[0] = (uint8_t)(NONCE_TCP | (outbound ? NONCE_OUTBOUND : 0));
	be64enc(nonce + WIRE_NONCE_LEN - sizeof(counter), counter);
}

void
wire_seal(const uint8_t key[WIRE_KEY_LEN], bool outbound, uint64_t counter,
    uint8_t *box, const uint8_t *text, size_t len)
{
	uint8_t nonce[WIRE_NONCE_LEN];

	wire_nonce_put(outbound, counter, nonce);
	crypto_secretbox_detached(
	    box + WIRE_TAG_LEN, box, text, len, nonce, key);
}

bool
wire_open(const uint8_t key[WIRE_KEY_LEN], bool outbound, uint64_t counter,
    uint8_t *text, const uint8_t *box, size_t len)
{
	uint8_t nonce[WIRE_NONCE_LEN];

	if (len < WIRE_TAG_LEN)
		return false;
	wire_nonce_put(outbound, counter, nonce);
	return crypto_secretbox_open_detached(text, box + WIRE_TAG_LEN, box,
		   len - WIRE_TAG_LEN, nonce, key) == 0;
}
