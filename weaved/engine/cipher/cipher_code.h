/*
 * The interface between cipher_batch.c and an implementation of the cipher. An
 * implementation computes as many blocks of the key stream at once as its
 * vectors have slots; the blocks may belong to different packets. It also
 * computes the tags of several packets at once.
 */
#ifndef ENGINE_CIPHER_CIPHER_CODE_H
#define ENGINE_CIPHER_CIPHER_CODE_H

#include "weaved/engine/cipher/cipher.h"

#define CIPHER_BLOCK 64 /* bytes in a block of Salsa20 */
#define CIPHER_SLOTS_MAX 16

/* Each slot holds one block of one packet. Unused slots have len 0. */
struct cipher_slots {
	/* The last 8 bytes of the nonce of each slot, as two words. */
	uint32_t low[CIPHER_SLOTS_MAX];
	uint32_t high[CIPHER_SLOTS_MAX];
	uint32_t block[CIPHER_SLOTS_MAX];
	/* bytes of text in each slot, up to CIPHER_BLOCK */
	size_t len[CIPHER_SLOTS_MAX];
	uint8_t *text[CIPHER_SLOTS_MAX];
};

struct cipher_auth {
	const uint8_t *key; /* one-time key of Poly1305, 32 bytes */
	const uint8_t *text;
	size_t len;
	uint8_t tag[CIPHER_TAG_LEN]; /* result */
};

struct cipher_code {
	const char *name;
	bool (*supported)(void);
	size_t slots;
	/* XORs the key stream into the text of each slot. */
	void (*stream)(
	    const struct cipher_key *key, const struct cipher_slots *slots);
	/*
	 * 0 if this implementation has no auth(). Otherwise, auth() is called
	 * only for at least this many packets. Where auth() is not called,
	 * libsodium computes the tags.
	 */
	size_t auth_min;
	size_t auth_slots;
	/*
	 * Computes the tags of up to auth_slots packets. The caller must have
	 * sorted them by length, the longest first.
	 */
	void (*auth)(struct cipher_auth *const *packets, size_t n);
};

extern const struct cipher_code cipher_portable;
#ifdef __x86_64__
extern const struct cipher_code cipher_avx2;
extern const struct cipher_code cipher_avx512;
#endif

/* cipher_batch.c: encrypt and decrypt with one of the implementations above. */
void cipher_code_seal(const struct cipher_code *code,
    const struct cipher_key *key, struct cipher_packet *packets, size_t n);
void cipher_code_open(const struct cipher_code *code,
    const struct cipher_key *key, struct cipher_packet *packets, size_t n);
/* cipher_library.c */
void cipher_library_seal(
    const struct cipher_key *key, struct cipher_packet *packets, size_t n);
void cipher_library_open(
    const struct cipher_key *key, struct cipher_packet *packets, size_t n);

#endif
