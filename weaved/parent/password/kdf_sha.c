/*
 * One round of PBKDF2 is one HMAC, which here is two blocks of SHA-256
 * (hash_last_block()). x86-64 and arm64 each define the same four primitives:
 * arrange(), restore(), four_rounds() and schedule(). The code after them is
 * shared. Other CPUs get stubs.
 */
#include <string.h>

#include "common/vector.h"
#include "weaved/parent/password/kdf_sha.h"

#if defined(__x86_64__)
#include <cpuid.h>
#include <immintrin.h>
#define TARGET __attribute__((target("sha,sse4.1")))
#elif defined(__aarch64__) && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
#include <sys/auxv.h>

#include <arm_neon.h>
#define TARGET __attribute__((target("+crypto")))
#endif

#ifdef TARGET
#define INLINE static TARGET inline __attribute__((always_inline))
#define STACK 1024 /* bytes of stack to wipe; the functions here use less */

typedef uint32_t words __attribute__((vector_size(16)));

/* The eight words of a hash, in the order that the SHA instructions want. */
struct state {
	words half[2];
};

static const words constants[16] = {
    {0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5},
    {0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5},
    {0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3},
    {0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174},
    {0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc},
    {0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da},
    {0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7},
    {0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967},
    {0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13},
    {0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85},
    {0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3},
    {0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070},
    {0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5},
    {0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3},
    {0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208},
    {0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2},
};

#if defined(__x86_64__)

bool
kdf_sha_supported(void)
{
	unsigned a, b, c, d;

	/* GCC 12's __builtin_cpu_supports() does not know "sha". */
	return __builtin_cpu_supports("sse4.1") &&
	    __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & bit_SHA) != 0;
}

/* The instructions want the words in the order F E B A, H G D C. */
INLINE struct state
arrange(words abcd, words efgh)
{
	return (struct state){{VECTOR_SHUFFLE(abcd, efgh, 5, 4, 1, 0),
	    VECTOR_SHUFFLE(abcd, efgh, 7, 6, 3, 2)}};
}

INLINE void
restore(struct state state, words hash[2])
{
	words feba = state.half[0], hgdc = state.half[1];

	hash[0] = VECTOR_SHUFFLE(feba, hgdc, 3, 2, 7, 6);
	hash[1] = VECTOR_SHUFFLE(feba, hgdc, 1, 0, 5, 4);
}

/*
 * Does four rounds of SHA-256. "sum" has one word for each round: the round's
 * word of the message schedule plus the round's constant.
 */
INLINE void
four_rounds(struct state *state, words sum)
{
	__m128i feba = (__m128i)state->half[0], hgdc = (__m128i)state->half[1];
	words rest = VECTOR_SHUFFLE(sum, sum, 2, 3, 2, 3);

	hgdc = _mm_sha256rnds2_epu32(hgdc, feba, (__m128i)sum);
	feba = _mm_sha256rnds2_epu32(feba, hgdc, (__m128i)rest);
	*state = (struct state){{(words)feba, (words)hgdc}};
}

/* Returns the next four words of the message schedule after these 16. */
INLINE words
schedule(words a, words b, words c, words d)
{
	words sum = (words)_mm_sha256msg1_epu32((__m128i)a, (__m128i)b) +
	    VECTOR_SHUFFLE(c, d, 1, 2, 3, 4);

	return (words)_mm_sha256msg2_epu32((__m128i)sum, (__m128i)d);
}

#else

bool
kdf_sha_supported(void)
{
	return (getauxval(AT_HWCAP) & HWCAP_SHA2) != 0;
}

INLINE struct state
arrange(words abcd, words efgh)
{
	return (struct state){{abcd, efgh}};
}

INLINE void
restore(struct state state, words hash[2])
{
	hash[0] = state.half[0];
	hash[1] = state.half[1];
}

/*
 * Does four rounds of SHA-256. "sum" has one word for each round: the round's
 * word of the message schedule plus the round's constant.
 */
INLINE void
four_rounds(struct state *state, words sum)
{
	uint32x4_t abcd = (uint32x4_t)state->half[0];
	uint32x4_t efgh = (uint32x4_t)state->half[1];

	state->half[0] = (words)vsha256hq_u32(abcd, efgh, (uint32x4_t)sum);
	state->half[1] = (words)vsha256h2q_u32(efgh, abcd, (uint32x4_t)sum);
}

/* Returns the next four words of the message schedule after these 16. */
INLINE words
schedule(words a, words b, words c, words d)
{
	return (words)vsha256su1q_u32(
	    vsha256su0q_u32((uint32x4_t)a, (uint32x4_t)b), (uint32x4_t)c,
	    (uint32x4_t)d);
}

#endif

/*
 * Hashes a message that consists of one block with the HMAC's key and of the 32
 * bytes in "hash", and stores the result in "hash". "state" is the state of
 * SHA-256 after the block with the key.
 */
INLINE void
hash_last_block(struct state state, words hash[2])
{
	/*
	 * The padding: one bit, and the length of both blocks' 96 bytes in
	 * bits.
	 */
	words text[4] = {hash[0], hash[1], {0x80000000}, {0, 0, 0, 8 * 96}};
	struct state begun = state;

#pragma GCC unroll 16
	for (int i = 0; i < 16; i++) {
		four_rounds(&state, text[i % 4] + constants[i]);
		if (i < 12)
			text[i % 4] = schedule(text[i % 4], text[(i + 1) % 4],
			    text[(i + 2) % 4], text[(i + 3) % 4]);
	}
	state.half[0] += begun.half[0];
	state.half[1] += begun.half[1];
	restore(state, hash);
}

INLINE struct state
state_load(const crypto_hash_sha256_state *from)
{
	words hash[2];

	memcpy(hash, from->state, sizeof(hash));
	return arrange(hash[0], hash[1]);
}

/* Converts bytes to words or back. */
static void
swap_bytes(words hash[2])
{
	for (int i = 0; i < 8; i++)
		hash[i / 4][i % 4] = __builtin_bswap32(hash[i / 4][i % 4]);
}

static TARGET void
run(const crypto_auth_hmacsha256_state *keyed, words last[2], words sum[2],
    uint32_t rounds)
{
	struct state inner = state_load(&keyed->ictx);
	struct state outer = state_load(&keyed->octx);

	while (rounds-- > 0) {
		hash_last_block(inner, last);
		hash_last_block(outer, last);
		sum[0] ^= last[0];
		sum[1] ^= last[1];
	}
}

void
kdf_sha_run(const crypto_auth_hmacsha256_state *keyed, uint8_t last[32],
    uint8_t sum[32], uint32_t rounds)
{
	words last_words[2], sum_words[2];

	memcpy(last_words, last, sizeof(last_words));
	memcpy(sum_words, sum, sizeof(sum_words));
	swap_bytes(last_words);
	swap_bytes(sum_words);
	run(keyed, last_words, sum_words, rounds);
	swap_bytes(last_words);
	swap_bytes(sum_words);
	memcpy(last, last_words, sizeof(last_words));
	memcpy(sum, sum_words, sizeof(sum_words));
	sodium_memzero(last_words, sizeof(last_words));
	sodium_memzero(sum_words, sizeof(sum_words));
	sodium_stackzero(STACK);
}

#else

bool
kdf_sha_supported(void)
{
	return false;
}

void
kdf_sha_run(const crypto_auth_hmacsha256_state *keyed, uint8_t last[32],
    uint8_t sum[32], uint32_t rounds)
{
}

#endif
