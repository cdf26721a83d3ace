#include <string.h>

#include "regress/lib/vectors/plain_aegis.h"

#define BLOCK PLAIN_AEGIS_BLOCK

void (*plain_aegis_watch)(const struct plain_aegis *);

static uint8_t twice(uint8_t);
static uint8_t product(uint8_t, uint8_t);
static uint8_t sub_byte(uint8_t);
static void mix(uint8_t[BLOCK], const uint8_t[BLOCK]);
static void update(struct plain_aegis *, const uint8_t[BLOCK]);
static void init(struct plain_aegis *, const uint8_t[PLAIN_AEGIS_KEY],
    const uint8_t[PLAIN_AEGIS_NONCE]);
static void absorb(struct plain_aegis *, struct plain_aegis_bytes);
static void finalize(struct plain_aegis *, size_t, size_t, uint8_t[BLOCK]);
static void run(const uint8_t *, const uint8_t *, struct plain_aegis_bytes,
    uint8_t *, size_t, uint8_t *, bool);

/* Multiplies by 2 in the field of AES (FIPS 197, 4.2). */
static uint8_t
twice(uint8_t a)
{
	return (uint8_t)(a << 1 ^ (a & 0x80 ? 0x1b : 0));
}

static uint8_t
product(uint8_t a, uint8_t b)
{
	uint8_t sum = 0;

	for (; b != 0; b >>= 1, a = twice(a))
		sum ^= b & 1 ? a : 0;
	return sum;
}

/* SubBytes() for one byte (FIPS 197, 5.1.1). */
static uint8_t
sub_byte(uint8_t a)
{
	static uint8_t table[256];
	uint8_t inverse, sum;

	if (table[0] == 0)
		for (unsigned i = 0; i < 256; i++) {
			inverse = 1; /* becomes i to the power of 254 */
			for (int n = 0; n < 254; n++)
				inverse = product(inverse, (uint8_t)i);
			sum = 0x63;
			for (int n = 0; n < 5; n++)
				sum ^= (uint8_t)(inverse << n |
				    inverse >> (8 - n));
			table[i] = sum;
		}
	return table[a];
}

/* One round of AES: SubBytes, ShiftRows, MixColumns, AddRoundKey. */
void
plain_aegis_round(
    const uint8_t in[BLOCK], const uint8_t key[BLOCK], uint8_t out[BLOCK])
{
	uint8_t column[4], result[BLOCK];

	for (int c = 0; c < 4; c++) {
		for (int r = 0; r < 4; r++)
			column[r] = sub_byte(in[(4 * (c + r) + r) % BLOCK]);
		for (int r = 0; r < 4; r++)
			result[4 * c + r] = (uint8_t)(twice(column[r]) ^
			    twice(column[(r + 1) % 4]) ^ column[(r + 1) % 4] ^
			    column[(r + 2) % 4] ^ column[(r + 3) % 4] ^
			    key[4 * c + r]);
	}
	memcpy(out, result, BLOCK);
}

static void
mix(uint8_t to[BLOCK], const uint8_t from[BLOCK])
{
	for (int i = 0; i < BLOCK; i++)
		to[i] ^= from[i];
}

static void
update(struct plain_aegis *state, const uint8_t m[BLOCK])
{
	struct plain_aegis old = *state;

	mix(old.s[0], m);
	for (int i = 0; i < 6; i++)
		plain_aegis_round(state->s[(i + 5) % 6], old.s[i], old.s[i]);
	*state = old;
	if (plain_aegis_watch != NULL)
		plain_aegis_watch(state);
}

static void
init(struct plain_aegis *state, const uint8_t key[PLAIN_AEGIS_KEY],
    const uint8_t nonce[PLAIN_AEGIS_NONCE])
{
	static const uint8_t c0[BLOCK] = {0x00, 0x01, 0x01, 0x02, 0x03, 0x05,
	    0x08, 0x0d, 0x15, 0x22, 0x37, 0x59, 0x90, 0xe9, 0x79, 0x62};
	static const uint8_t c1[BLOCK] = {0xdb, 0x3d, 0x18, 0x55, 0x6d, 0xc2,
	    0x2f, 0xf1, 0x20, 0x11, 0x31, 0x42, 0x73, 0xb5, 0x28, 0xdd};
	uint8_t mixed[2][BLOCK];

	for (int i = 0; i < 2; i++) {
		memcpy(mixed[i], key + i * BLOCK, BLOCK);
		mix(mixed[i], nonce + i * BLOCK);
		memcpy(state->s[i], mixed[i], BLOCK);
		memcpy(state->s[4 + i], key + i * BLOCK, BLOCK);
	}
	memcpy(state->s[2], c1, BLOCK);
	memcpy(state->s[3], c0, BLOCK);
	mix(state->s[4], c0);
	mix(state->s[5], c1);
	for (int i = 0; i < 4; i++) {
		update(state, key);
		update(state, key + BLOCK);
		update(state, mixed[0]);
		update(state, mixed[1]);
	}
}

static void
absorb(struct plain_aegis *state, struct plain_aegis_bytes ad)
{
	uint8_t block[BLOCK];

	for (size_t at = 0; at < ad.len; at += BLOCK) {
		size_t n = ad.len - at < BLOCK ? ad.len - at : BLOCK;

		memset(block, 0, BLOCK);
		memcpy(block, ad.at + at, n);
		update(state, block);
	}
}

static void
finalize(struct plain_aegis *state, size_t ad, size_t text, uint8_t tag[BLOCK])
{
	uint8_t t[BLOCK];

	for (int i = 0; i < 8; i++) {
		t[i] = (uint8_t)((uint64_t)ad * 8 >> 8 * i);
		t[8 + i] = (uint8_t)((uint64_t)text * 8 >> 8 * i);
	}
	mix(t, state->s[3]);
	for (int i = 0; i < 7; i++)
		update(state, t);
	memset(tag, 0, BLOCK);
	for (int i = 0; i < 6; i++)
		mix(tag, state->s[i]);
}

static void
run(const uint8_t *key, const uint8_t *nonce, struct plain_aegis_bytes ad,
    uint8_t *text, size_t len, uint8_t *tag, bool decrypt)
{
	struct plain_aegis state;
	uint8_t(*s)[BLOCK] = state.s, out[BLOCK], message[BLOCK];

	init(&state, key, nonce);
	absorb(&state, ad);
	for (size_t at = 0; at < len; at += BLOCK) {
		size_t n = len - at < BLOCK ? len - at : BLOCK;

		memset(message, 0, BLOCK);
		memcpy(message, text + at, n);
		for (int i = 0; i < BLOCK; i++)
			out[i] = (uint8_t)(message[i] ^ s[1][i] ^ s[4][i] ^
			    s[5][i] ^ (s[2][i] & s[3][i]));
		memcpy(text + at, out, n);
		if (decrypt)
			memcpy(message, out, n);
		update(&state, message);
	}
	finalize(&state, ad.len, len, tag);
}

void
plain_aegis_encrypt(const uint8_t key[PLAIN_AEGIS_KEY],
    const uint8_t nonce[PLAIN_AEGIS_NONCE], struct plain_aegis_bytes ad,
    uint8_t *text, size_t len, uint8_t tag[PLAIN_AEGIS_TAG])
{
	run(key, nonce, ad, text, len, tag, false);
}

void
plain_aegis_decrypt(const uint8_t key[PLAIN_AEGIS_KEY],
    const uint8_t nonce[PLAIN_AEGIS_NONCE], struct plain_aegis_bytes ad,
    uint8_t *text, size_t len, uint8_t tag[PLAIN_AEGIS_TAG])
{
	run(key, nonce, ad, text, len, tag, true);
}
