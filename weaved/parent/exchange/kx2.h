/*
 * Key exchange of protocol version 2 in the parent (protocol.md 8). It
 * keeps X25519 secrets by handle (see handles.h) and makes session keys with
 * the password. Times are milliseconds of CLOCK_MONOTONIC.
 */
#ifndef PARENT_EXCHANGE_KX2_H
#define PARENT_EXCHANGE_KX2_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/cause.h"
#include "weaved/parent/exchange/handles.h"
#include "weaved/parent/password/password.h"

#define KX2_LEN 32

struct kx2;

/* What kx2_finish() needs to know about the peer. */
struct kx2_peer {
	const uint8_t *key; /* the peer's public key, KX2_LEN bytes */
	bool outbound; /* we dialled the peer */
	const uint8_t *frame; /* the peer's first encrypted body, or NULL */
	size_t frame_len;
};

struct kx2 *kx2_new(void);
void kx2_free(struct kx2 *keys);
/*
 * Replaces the passwords in "keys" by copies of those in "slots". Returns false
 * if there is no memory.
 */
bool kx2_set_passwords(
    struct kx2 *keys, const struct password_slot slots[PASSWORD_SLOTS]);
/*
 * Sets whether the peer must send an encrypted frame, which proves the
 * password, before kx2_finish() returns the session key. If no frame is
 * required, an engine under an attacker's control can ask for a session key and
 * use it to guess the password offline.
 */
void kx2_require_frame(struct kx2 *keys, bool required);

/*
 * kx2_start() and kx2_finish() return CAUSE_NONE on success. After CAUSE_BUSY,
 * kx2_start() may be tried again soon.
 */
enum cause kx2_start(struct kx2 *keys, uint64_t now,
    const struct kx_remote *remote, uint32_t *handle,
    uint8_t public_key[KX2_LEN]);
/*
 * Makes the session key, and frees the handle in any case. If the peer has sent
 * a frame, succeeds only if one of the passwords decrypts the frame, and sets
 * *serial to the serial of that password. Without a frame, uses the first
 * password, or fails if a frame is required.
 */
enum cause kx2_finish(struct kx2 *keys, uint64_t now, uint32_t handle,
    const struct kx2_peer *peer, uint8_t session[KX2_LEN], uint32_t *serial);
/*
 * Frees the handle. If the exchange has already been counted as a failure
 * (penalty.h), it stays counted.
 */
void kx2_cancel(struct kx2 *keys, uint32_t handle);
size_t kx2_handle_count(const struct kx2 *keys);
/*
 * Returns how many exchanges were refused because too many began, failed or
 * were left unfinished.
 */
uint64_t kx2_throttled(const struct kx2 *keys);

/*
 * Computes the session key of protocol version 2: SHA-256(crypto_box_beforenm ‖
 * password), protocol-weave.md 1.2. If "newline" is true, a newline
 * is hashed after the password. Returns false if the peer's public key is of
 * low order.
 */
bool kx2_derive_session(const uint8_t private_key[KX2_LEN],
    const uint8_t peer_key[KX2_LEN], const struct password *password,
    bool newline, uint8_t session[KX2_LEN]);
/* Ends the penalties of all addresses, at the operator's request. */
void kx2_forget_failures(struct kx2 *keys);

#endif
