/*
 * Key exchange of protocol version 3 in the parent (protocol.md 3, 4 and
 * 8): one run of CPace for each handle (handles.h). The engine relays the
 * frames of the handshake between the peer and the parent, and gets its keys
 * once the parent has verified the peer's tag. Passwords, generators and
 * scalars never leave the parent. Nor do the keys that the engine does not
 * need. Times are milliseconds of CLOCK_MONOTONIC.
 */
#ifndef PARENT_EXCHANGE_KX3_H
#define PARENT_EXCHANGE_KX3_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/parent/exchange/session.h"
#include "weaved/weaved.h"

#define KX3_SIGNATURE_LEN 64
#define KX3_MARK_LEN 16

struct kx3;

/*
 * "name" is this host's peer ID; "mesh" is the name of the network, 1 to 63
 * bytes.
 */
struct kx3 *kx3_new(uint64_t peer_id, const char *mesh);
/* Wipes everything. kx3 may be NULL. */
void kx3_free(struct kx3 *kx3);
/*
 * Copies the keys stretched from the primary and the secondary password. Either
 * is NULL if there is no such password. Unfinished key exchanges continue with
 * the keys that they began with.
 */
void kx3_set_slots(
    struct kx3 *kx3, const uint8_t *primary, const uint8_t *secondary);
/*
 * Sets the serials of the primary and the secondary password, or 0 for a
 * password that is not set. The result of a successful key exchange contains
 * the serial of the password that it used.
 */
void kx3_set_serials(struct kx3 *kx3, uint32_t primary, uint32_t secondary);
/*
 * Sets the host key, an Ed25519 key that is made from this seed. A handshake
 * proves the keys of both hosts if both have one. kx3_host_key() returns the
 * public key, which is all zeros if there is none.
 */
void kx3_set_host_key(struct kx3 *kx3, const uint8_t seed[KX3_KEY_LEN]);
const uint8_t *kx3_host_key(const struct kx3 *kx3);
void kx3_sign(const struct kx3 *kx3, const uint8_t hash[KX3_KEY_LEN],
    uint8_t signature[KX3_SIGNATURE_LEN]);
/*
 * Writes a hash that identifies the password in this slot on all hosts. Returns
 * false if the slot is empty. The hash lets others check guesses, so use it
 * only for a password that is already stolen.
 */
bool kx3_mark(const struct kx3 *kx3, size_t slot, uint8_t mark[KX3_MARK_LEN]);

/*
 * Begins a key exchange. If we dialled, *started contains our share, to be sent
 * to the peer. If the peer dialled, *start must contain its share, and *started
 * contains our answer. "known" says whether the peer's address is one of our
 * targets.
 */
void kx3_start(struct kx3 *kx3, const struct imsg_kx3_start *start, bool known,
    uint64_t now, struct imsg_kx3_started *started);
/*
 * Ends a key exchange. *finish must contain the peer's answer if we dialled, or
 * else the peer's confirmation. The handle is freed in any case. The caller
 * must wipe *finished.
 */
void kx3_finish(struct kx3 *kx3, const struct imsg_kx3_finish *finish,
    uint64_t now, struct imsg_kx3_finished *finished);
/*
 * Cancels the key exchange that has this handle, if there is one, and frees the
 * handle. A key exchange that was counted as failed when it began stays
 * counted, because only a success refunds that (penalty.h).
 */
void kx3_cancel(struct kx3 *kx3, uint32_t handle);

/*
 * Re-authenticate an established session (protocol.md 6), in the same
 * steps as a handshake. Each re-authentication has a number, "count"; if we
 * dialled, kx3_reauth_start() chooses it. After success, the new keys replace
 * the old ones: in kx3_reauth_verdict() if we dialled, otherwise in
 * kx3_reauth_finish().
 */
void kx3_reauth_start(struct kx3 *kx3, const struct imsg_reauth_start *start,
    uint64_t now, struct imsg_reauth_started *started);
/*
 * These two return the session if its keys were replaced, otherwise NULL. The
 * caller must wipe *finished, because it contains keys.
 */
const struct session *kx3_reauth_finish(struct kx3 *kx3,
    const struct imsg_kx3_finish *finish, uint64_t now,
    struct imsg_reauth_finished *finished);
const struct session *kx3_reauth_verdict(
    struct kx3 *kx3, const struct imsg_reauth_verdict *verdict, uint64_t now);

/*
 * Returns the sessions that began with a successful key exchange. kx3_free()
 * frees them.
 */
struct sessions *kx3_sessions(struct kx3 *kx3);
size_t kx3_handle_count(const struct kx3 *kx3);
/*
 * Returns how many key exchanges were refused because too many began, failed or
 * were left unfinished.
 */
uint64_t kx3_throttled(const struct kx3 *kx3);

/*
 * Writes PBKDF2's salt for a mesh. Returns its length, or 0 if it does not fit.
 */
size_t kx3_salt(const char *mesh, uint8_t *salt, size_t size);
/* Ends the penalties of all addresses, at the operator's request. */
void kx3_forget_failures(struct kx3 *kx3);

#endif
