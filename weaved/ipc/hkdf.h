/* HKDF-SHA-256 (RFC 5869) over libsodium's HMAC. */
#ifndef IPC_HKDF_H
#define IPC_HKDF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HKDF_KEY_LEN 32
#define HKDF_LEN_MAX (255 * HKDF_KEY_LEN)

/* salt may be NULL if it is empty. */
void hkdf_extract(uint8_t key[HKDF_KEY_LEN], const uint8_t *secret,
    size_t secret_len, const uint8_t *salt, size_t salt_len);
/*
 * Derives len bytes, 1 to HKDF_LEN_MAX, from an extracted key. Returns false if
 * len is out of range. info may be NULL if it is empty.
 */
bool hkdf_expand(uint8_t *out, size_t len, const uint8_t key[HKDF_KEY_LEN],
    const uint8_t *info, size_t info_len);
/* Calls hkdf_extract(), and then hkdf_expand() with the extracted key. */
bool hkdf_sha256(uint8_t *out, size_t len, const uint8_t *secret,
    size_t secret_len, const uint8_t *salt, size_t salt_len,
    const uint8_t *info, size_t info_len);

#endif
