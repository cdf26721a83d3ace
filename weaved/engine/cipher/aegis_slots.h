/*
 * AEGIS-256 for several packets at once. Each slot of a vector holds an AES
 * block of a different packet, so the result for each packet is the same as if
 * it were handled alone. An implementation includes this file once, after it
 * has defined:
 *
 *	SLOTS		number of slots: 1, 2 or 4
 *	TARGET		attribute that permits the CPU's AES instructions
 *	ROUND(a, b)	does an AES round on a with the round key b
 *	IN_REGISTER(v)	does nothing, but requires the vector v in a register
 *
 * An AES round takes several cycles, but the CPU can begin other rounds
 * meanwhile, so the code works on up to WAYS vectors at a time. Loops over
 * these vectors have constant bounds and are unrolled, because only then the
 * states stay in registers.
 */
#include <string.h>

#include "common/vector.h"
#include "weaved/engine/cipher/aegis_code.h"
#include "weaved/engine/cipher/cipher_attribute.h"

#define BLOCK AEGIS_BLOCK
#define WORDS 6 /* number of AES blocks in a state of AEGIS-256 */
#define WAYS 2
#define WIDTH (SLOTS * WAYS)

#define INLINE static TARGET inline __attribute__((always_inline))

typedef uint64_t single __attribute__((vector_size(BLOCK)));
typedef uint64_t vector __attribute__((vector_size(BLOCK * SLOTS)));

struct state {
	vector word[WORDS];
};

/* 16 bytes with the value 0xff, then 16 with the value 0. */
static const uint8_t mask[2 * BLOCK] = {[0 ... BLOCK - 1] = 0xff};

/* Puts one block into each slot of a vector. */
INLINE vector
join(const single part[SLOTS])
{
#if SLOTS == 1
	return part[0];
#elif SLOTS == 2
	return VECTOR_JOIN(vector, part[0], part[1], 0, 1, 2, 3);
#else
	typedef uint64_t half __attribute__((vector_size(2 * BLOCK)));
	half low = VECTOR_JOIN(half, part[0], part[1], 0, 1, 2, 3);
	half high = VECTOR_JOIN(half, part[2], part[3], 0, 1, 2, 3);

	return VECTOR_JOIN(vector, low, high, 0, 1, 2, 3, 4, 5, 6, 7);
#endif
}

/* Loads a block for each slot. */
INLINE vector
load(const uint8_t *const at[SLOTS], size_t offset)
{
	single part[SLOTS];

#pragma GCC unroll 4
	for (int i = 0; i < SLOTS; i++)
		memcpy(&part[i], at[i] + offset, BLOCK);
	return join(part);
}

/* Loads the same block into all slots. */
INLINE vector
load_all(const uint8_t *at)
{
	const uint8_t *slots[SLOTS];

#pragma GCC unroll 4
	for (int i = 0; i < SLOTS; i++)
		slots[i] = at;
	return load(slots, 0);
}

INLINE void
store(vector v, uint8_t *const at[SLOTS], size_t offset)
{
#if SLOTS == 1
	single part[] = {v};
#elif SLOTS == 2
	single part[] = {
	    VECTOR_PART(single, v, 0, 1), VECTOR_PART(single, v, 2, 3)};
#else
	single part[] = {VECTOR_PART(single, v, 0, 1),
	    VECTOR_PART(single, v, 2, 3), VECTOR_PART(single, v, 4, 5),
	    VECTOR_PART(single, v, 6, 7)};
#endif

#pragma GCC unroll 4
	for (int i = 0; i < SLOTS; i++)
		memcpy(at[i] + offset, &part[i], BLOCK);
}

INLINE void
update(struct state *state, vector block)
{
	vector *s = state->word, last = s[WORDS - 1];

#pragma GCC unroll 6
	for (int i = WORDS - 1; i > 0; i--)
		s[i] = ROUND(s[i - 1], s[i]);
	s[0] = ROUND(last, s[0] ^ block);
}

/* Returns the key stream for the next block. */
INLINE vector
stream(const struct state *state)
{
	const vector *s = state->word;

	return s[1] ^ s[4] ^ s[5] ^ (s[2] & s[3]);
}

/*
 * "nonces" has the second half of each packet's nonce. The first half is the
 * same for all packets, and key->nonce begins with it.
 */
INLINE void
start(struct state state[WAYS], const struct cipher_key *key,
    const single nonces[WIDTH], int ways)
{
	static const uint8_t constants[2][BLOCK] = {
	    {0x00, 0x01, 0x01, 0x02, 0x03, 0x05, 0x08, 0x0d, 0x15, 0x22, 0x37,
		0x59, 0x90, 0xe9, 0x79, 0x62},
	    {0xdb, 0x3d, 0x18, 0x55, 0x6d, 0xc2, 0x2f, 0xf1, 0x20, 0x11, 0x31,
		0x42, 0x73, 0xb5, 0x28, 0xdd}};
	vector c0 = load_all(constants[0]), c1 = load_all(constants[1]);
	vector k0 = load_all(key->key), k1 = load_all(key->key + BLOCK);
	vector mix0 = k0 ^ load_all(key->nonce), mix1[WAYS];

#pragma GCC unroll 2
	for (int w = 0; w < ways; w++) {
		mix1[w] = k1 ^ join(nonces + w * SLOTS);
		state[w] =
		    (struct state){{mix0, mix1[w], c1, c0, k0 ^ c0, k1 ^ c1}};
	}
	for (int round = 0; round < 4; round++) {
#pragma GCC unroll 2
		for (int w = 0; w < ways; w++)
			update(&state[w], k0);
#pragma GCC unroll 2
		for (int w = 0; w < ways; w++)
			update(&state[w], k1);
#pragma GCC unroll 2
		for (int w = 0; w < ways; w++)
			update(&state[w], mix0);
#pragma GCC unroll 2
		for (int w = 0; w < ways; w++)
			update(&state[w], mix1[w]);
	}
}

/*
 * Encrypts or decrypts whole blocks of all packets. Unused slots repeat the
 * last packet, so several slots can work on the same block. Each of them needs
 * the block's old content, so all slots load their blocks before any slot
 * stores its result.
 */
INLINE void
whole_blocks(struct state state[WAYS], const uint8_t *const from[WIDTH],
    uint8_t *const texts[WIDTH], size_t count, int ways, bool open)
{
	vector text[WAYS], out[WAYS];

	for (size_t at = 0; at < count * BLOCK; at += BLOCK) {
#pragma GCC unroll 2
		for (int w = 0; w < ways; w++)
			text[w] = load(from + w * SLOTS, at);
#pragma GCC unroll 2
		for (int w = 0; w < ways; w++) {
			out[w] = text[w] ^ stream(&state[w]);
			update(&state[w], open ? out[w] : text[w]);
		}
#pragma GCC unroll 2
		for (int w = 0; w < ways; w++)
			store(out[w], texts + w * SLOTS, at);
	}
#ifndef __clang__
	/*
	 * Require the states in registers here. Otherwise, gcc may decide to
	 * keep them in memory from here on, and write them there in each round
	 * of the loop above.
	 */
#pragma GCC unroll 2
	for (int w = 0; w < ways; w++)
#pragma GCC unroll 6
		for (int i = 0; i < WORDS; i++)
			IN_REGISTER(state[w].word[i]);
#endif
}

/* Copies fewer than 16 bytes. */
INLINE void
copy_part(uint8_t *to, const uint8_t *from, size_t len)
{
#pragma GCC unroll 4
	for (size_t n = BLOCK / 2; n > 0; n /= 2)
		if (len & n) {
			memcpy(to, from, n);
			to += n;
			from += n;
		}
}

/*
 * Returns the last len % 16 bytes of a text, followed by zeros. The text must
 * have at least 16 bytes. Call this before whole_blocks(), because the CPU
 * would otherwise wait until the neighbouring block is written.
 */
INLINE single
load_end(const uint8_t *text, size_t len)
{
	unsigned __int128 end;

	memcpy(&end, text + len - BLOCK, BLOCK);
	end >>= 8 * (BLOCK - len % BLOCK);
	return (single){(uint64_t)end, (uint64_t)(end >> 64)};
}

/*
 * Encrypts or decrypts the last len % 16 bytes of each packet, which load_end()
 * has returned. All packets must have the same length "len", which must be
 * above 16 and no multiple of 16.
 */
INLINE void
last_block(struct state state[WAYS], uint8_t *const texts[WIDTH],
    const single ends[WIDTH], size_t len, int ways, bool open)
{
	uint8_t part[WIDTH][BLOCK] UNINITIALIZED, *at[WIDTH];
	vector keep = load_all(mask + BLOCK - len % BLOCK);

	for (int i = 0; i < ways * SLOTS; i++)
		at[i] = part[i];
#pragma GCC unroll 2
	for (int w = 0; w < ways; w++) {
		vector text = join(ends + w * SLOTS);
		vector out = (text ^ stream(&state[w])) & keep;

		update(&state[w], open ? out : text);
		store(out, at + w * SLOTS, 0);
	}
	for (int i = 0; i < ways * SLOTS; i++)
		copy_part(texts[i] + len / BLOCK * BLOCK, part[i], len % BLOCK);
}

/*
 * Encrypts or decrypts the block at offset when some packets have no whole
 * block there. Packets that have ended keep their state. Branches and memory
 * accesses depend only on the packets' lengths, never on their contents.
 */
INLINE void
partial_block(struct state state[WAYS], uint8_t *const texts[WIDTH],
    const size_t lens[WIDTH], size_t offset, int ways, bool open)
{
	uint8_t part[WIDTH][BLOCK] = {0}, *at[WIDTH];
	const uint8_t *keep[WIDTH], *runs[WIDTH];
	size_t left[WIDTH];
	vector text[WAYS];

	for (int i = 0; i < ways * SLOTS; i++) {
		left[i] = lens[i] > offset ? lens[i] - offset : 0;
		at[i] = part[i];
		if (left[i] >= BLOCK) {
			left[i] = BLOCK;
			at[i] = texts[i] + offset;
		}
		copy_part(part[i], texts[i] + offset, left[i] % BLOCK);
		keep[i] = mask + BLOCK - left[i];
		runs[i] = left[i] > 0 ? mask : mask + BLOCK;
	}
#pragma GCC unroll 2
	for (int w = 0; w < ways; w++)
		text[w] = load((const uint8_t *const *)at + w * SLOTS, 0);
#pragma GCC unroll 2
	for (int w = 0; w < ways; w++) {
		struct state next = state[w];
		vector out =
		    (text[w] ^ stream(&next)) & load(keep + w * SLOTS, 0);
		vector run = load(runs + w * SLOTS, 0);

		update(&next, open ? out : text[w]);
#pragma GCC unroll 6
		for (int i = 0; i < WORDS; i++)
			state[w].word[i] =
			    (next.word[i] & run) | (state[w].word[i] & ~run);
		store(out, at + w * SLOTS, 0);
	}
	for (int i = 0; i < ways * SLOTS; i++)
		copy_part(texts[i] + offset, part[i], left[i] % BLOCK);
}

/*
 * Computes the tags. Each entry of "bits" holds two lengths in bits: that of
 * the associated data, always 0, and that of the text.
 */
INLINE void
finish(struct state state[WAYS], const single bits[WIDTH],
    uint8_t *const tags[WIDTH], int ways)
{
	vector last[WAYS];

#pragma GCC unroll 2
	for (int w = 0; w < ways; w++)
		last[w] = state[w].word[3] ^ join(bits + w * SLOTS);
	for (int round = 0; round < 7; round++)
#pragma GCC unroll 2
		for (int w = 0; w < ways; w++)
			update(&state[w], last[w]);
#pragma GCC unroll 2
	for (int w = 0; w < ways; w++) {
		const vector *s = state[w].word;

		store(s[0] ^ s[1] ^ s[2] ^ s[3] ^ s[4] ^ s[5], tags + w * SLOTS,
		    0);
	}
}

/* Unused slots repeat the last packet. */
INLINE void
run(const struct cipher_key *key, struct cipher_packet *const *packets,
    size_t n, uint8_t (*tags)[CIPHER_TAG_LEN], int ways, bool open)
{
	size_t whole = packets[n - 1]->len / BLOCK;
	size_t len = packets[0]->len, end = (len + BLOCK - 1) / BLOCK;
	bool equal = packets[n - 1]->len == len && len > BLOCK && len % BLOCK;
	single nonces[WIDTH], bits[WIDTH], ends[WIDTH];
	bool split = !open && packets[0]->rest != NULL;
	size_t head = split ? packets[0]->head : 0;
	uint8_t *texts[WIDTH], *tails[WIDTH], *results[WIDTH];
	const uint8_t *rests[WIDTH];
	struct state state[WAYS] UNINITIALIZED;
	size_t lens[WIDTH];
	uint64_t prefix;

	memcpy(&prefix, key->nonce + BLOCK, sizeof(prefix));
	for (size_t i = 0; i < (size_t)ways * SLOTS; i++) {
		size_t at = i < n ? i : n - 1;

		nonces[i] =
		    (single){prefix, __builtin_bswap64(packets[at]->seqdf)};
		texts[i] = packets[at]->text;
		lens[i] = packets[at]->len;
		bits[i] = (single){0, lens[i] * 8};
		tails[i] = texts[i] + head;
		rests[i] = split ? packets[at]->rest : texts[i];
		ends[i] = equal ? load_end(rests[i], len - head) : (single){0};
		results[i] = tags[at];
	}
	start(state, key, nonces, ways);
	if (split)
		whole_blocks(state, (const uint8_t *const *)texts, texts,
		    head / BLOCK, ways, open);
	whole_blocks(state, rests, tails, whole - head / BLOCK, ways, open);
	if (equal)
		last_block(state, texts, ends, len, ways, open);
	else
		for (size_t i = whole; i < end; i++)
			partial_block(
			    state, texts, lens, i * BLOCK, ways, open);
	finish(state, bits, results, ways);
}

static CLEARS_USED_REGISTERS TARGET void
seal(const struct cipher_key *key, struct cipher_packet *const *packets,
    size_t n, uint8_t (*tags)[CIPHER_TAG_LEN])
{
	if (n <= SLOTS)
		run(key, packets, n, tags, 1, false);
	else
		run(key, packets, n, tags, WAYS, false);
}

static CLEARS_USED_REGISTERS TARGET void
open(const struct cipher_key *key, struct cipher_packet *const *packets,
    size_t n, uint8_t (*tags)[CIPHER_TAG_LEN])
{
	if (n <= SLOTS)
		run(key, packets, n, tags, 1, true);
	else
		run(key, packets, n, tags, WAYS, true);
}
