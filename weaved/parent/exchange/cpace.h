/*
 * CPace, suite CPACE-RISTR255-SHA512 of draft-irtf-cfrg-cpace, with fixed roles
 * of initiator and responder (protocol.md 3). Generators, scalars and
 * results are secret: the caller must keep them in locked memory and wipe them.
 */
#ifndef PARENT_EXCHANGE_CPACE_H
#define PARENT_EXCHANGE_CPACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CPACE_LEN 32 /* length of scalars and of encoded points, bytes */
#define CPACE_ISK_LEN 64

struct cpace_bytes {
	const uint8_t *data; /* may be NULL if len is 0 */
	size_t len;
};

/* What the initiator (a) and the responder (b) sent to each other. */
struct cpace_transcript {
	struct cpace_bytes sid;
	const uint8_t *share_a; /* share of the initiator, CPACE_LEN bytes */
	struct cpace_bytes data_a;
	const uint8_t *share_b;
	struct cpace_bytes data_b;
};

/*
 * Derives the generator from the password-related string (PRS), the channel
 * identifier and the session identifier.
 */
void cpace_generator(uint8_t generator[CPACE_LEN], struct cpace_bytes prs,
    struct cpace_bytes channel, struct cpace_bytes sid);
/*
 * Computes the public share of a scalar. Returns false if the scalar is zero.
 */
bool cpace_share(uint8_t share[CPACE_LEN], const uint8_t scalar[CPACE_LEN],
    const uint8_t generator[CPACE_LEN]);
/*
 * Computes the intermediate session key from our scalar and the peer's share.
 * Returns false if the share is not a canonical encoding, or if the result is
 * the identity.
 */
bool cpace_session(uint8_t isk[CPACE_ISK_LEN], const uint8_t scalar[CPACE_LEN],
    const uint8_t peer_share[CPACE_LEN],
    const struct cpace_transcript *transcript);

/* Hashes lv(data): the length of the data in LEB128, then the data. */
struct crypto_hash_sha512_state;
void cpace_hash(
    struct crypto_hash_sha512_state *state, const void *data, size_t len);
/*
 * Writes lv(data) to out: first the length of the data, then the data. Returns
 * the number of bytes written, or 0 if they do not fit.
 */
size_t cpace_put(uint8_t *out, size_t size, const void *data, size_t len);

#endif
