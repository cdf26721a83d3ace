/*
 * PBKDF2-HMAC-SHA-256 (RFC 8018), computed in slices so that an event loop can
 * run between them. A derivation is kept in locked memory and wiped when freed.
 */
#ifndef PARENT_PASSWORD_KDF_H
#define PARENT_PASSWORD_KDF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* rounds computed at a time; they take some milliseconds on a slow machine */
#define KDF_SLICE 4096
#define KDF_LEN_MAX 1024

struct kdf;

/*
 * Tests set this to have all rounds computed by libsodium, even if the CPU has
 * instructions for SHA-256.
 */
extern bool kdf_by_library;

/* The pointers are not needed after kdf_new() has returned. */
struct kdf_input {
	const uint8_t *password;
	size_t password_len;
	const uint8_t *salt;
	size_t salt_len;
	uint32_t rounds; /* number of rounds of PBKDF2, at least 1 */
	size_t len; /* length of the result, bytes, 1 to KDF_LEN_MAX */
};

/* Returns NULL if a number in *input is out of range, or memory is short. */
struct kdf *kdf_new(const struct kdf_input *input);
/* kdf may be NULL. */
void kdf_free(struct kdf *kdf);
/*
 * Computes at most the given number of rounds. Returns true if the result is
 * ready.
 */
bool kdf_run(struct kdf *kdf, uint32_t rounds);
/* Sets a result that was computed before, so that no rounds are left. */
void kdf_set_result(struct kdf *kdf, const uint8_t *result);
/* Returns the result, or NULL until kdf_run() has returned true. */
const uint8_t *kdf_result(const struct kdf *kdf);

#endif
