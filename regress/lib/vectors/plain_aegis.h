/*
 * AEGIS-256 written as RFC 10032 states it, one block after the other, to judge
 * the fast implementations. The names are those of the RFC.
 */
#ifndef LIB_VECTORS_PLAIN_AEGIS_H
#define LIB_VECTORS_PLAIN_AEGIS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PLAIN_AEGIS_KEY 32
#define PLAIN_AEGIS_NONCE 32
#define PLAIN_AEGIS_TAG 16
#define PLAIN_AEGIS_BLOCK 16

struct plain_aegis {
	uint8_t s[6][PLAIN_AEGIS_BLOCK];
};

struct plain_aegis_bytes {
	const uint8_t *at;
	size_t len;
};

/* Encrypt or decrypt text in place, and return the tag. */
void plain_aegis_encrypt(const uint8_t key[PLAIN_AEGIS_KEY],
    const uint8_t nonce[PLAIN_AEGIS_NONCE], struct plain_aegis_bytes ad,
    uint8_t *text, size_t len, uint8_t tag[PLAIN_AEGIS_TAG]);
void plain_aegis_decrypt(const uint8_t key[PLAIN_AEGIS_KEY],
    const uint8_t nonce[PLAIN_AEGIS_NONCE], struct plain_aegis_bytes ad,
    uint8_t *text, size_t len, uint8_t tag[PLAIN_AEGIS_TAG]);

/* Computes AESRound(in, key). "out" and "in" may be the same array. */
void plain_aegis_round(const uint8_t in[PLAIN_AEGIS_BLOCK],
    const uint8_t key[PLAIN_AEGIS_BLOCK], uint8_t out[PLAIN_AEGIS_BLOCK]);

/*
 * If a test sets this pointer, the function is called with each new cipher
 * state, so that the test can search memory for it.
 */
extern void (*plain_aegis_watch)(const struct plain_aegis *state);

#endif
