/* Computes the rounds of PBKDF2 with the CPU's instructions for SHA-256. */
#ifndef PARENT_PASSWORD_KDF_SHA_H
#define PARENT_PASSWORD_KDF_SHA_H

#include <stdbool.h>
#include <stdint.h>

#include <sodium.h>

/* Returns true if this CPU has instructions for SHA-256. */
bool kdf_sha_supported(void);
/*
 * Computes more rounds of PBKDF2-HMAC-SHA-256 (RFC 8018). "keyed" is the HMAC
 * state after the password was hashed, "last" the value U of the last round,
 * and "sum" the XOR of all values U so far. Updates "last" and "sum".
 */
void kdf_sha_run(const crypto_auth_hmacsha256_state *keyed,
    uint8_t last[crypto_auth_hmacsha256_BYTES],
    uint8_t sum[crypto_auth_hmacsha256_BYTES], uint32_t rounds);

#endif
