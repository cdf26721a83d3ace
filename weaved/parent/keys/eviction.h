/*
 * Evicts hosts (protocol.md 7). The signed message EVICT makes each host
 * forget the evicted hosts' keys, and mark its own passwords as stolen. The
 * leader then ends any rotation that is under way, and runs a new one, only
 * with the keys that the operator has chosen. Hosts store the message, and send
 * it to those that return with the new password. eviction.c has the states and
 * rules.
 */
#ifndef PARENT_KEYS_EVICTION_H
#define PARENT_KEYS_EVICTION_H

#include "weaved/privsep/dispatch.h"
#include "weaved/parent/rotation/rotation.h"

/*
 * Offsets in EVICT's payload: the signer's key, its signature, the marks of the
 * stolen passwords, the evicted peer IDs.
 */
#define EVICT_SIGNATURE 32
#define EVICT_MARKS 96
#define EVICT_NAMES 128
/* Values of EVICT's field "step", which is not signed. */
enum evict_step {
	EVICT_PASSED, /* passed on by a host that has obeyed it */
	EVICT_LEADING, /* the signer leads now, and wants EVICT_DONE */
	EVICT_DONE, /* answers EVICT_LEADING: the sender has obeyed */
	EVICT_OVER /* the sender has given up the stolen passwords */
};

/* Loads the evictions that this host has stored. */
void eviction_start(void);
dispatch_handler eviction_handle; /* for IMSG_EVICT from control */
/* Writes the hash that the signature of an EVICT covers. */
void eviction_hash(const struct session_body *body, uint8_t hash[KX3_KEY_LEN]);
/* Handles an EVICT, which may be forged or repeated. */
void eviction_receive(struct session *from, const struct session_body *body);
/* Sends the latest evictions to a peer that has just proved a password. */
void eviction_send_latest(struct session *session);

/* Returns true while this host leads an eviction. */
bool eviction_leading(void);
/* Returns true while the eviction is still ending an earlier rotation. */
bool eviction_ends_old_rotation(void);
/* Lists the hosts that the eviction's rotations have to reach. */
size_t eviction_view(struct rotation_peer peers[ROTATION_PEERS_MAX]);
/* These two return false if an eviction forbids this message of a rotation. */
bool eviction_prepare_send(struct session *to, const struct session_body *body);
bool eviction_may_receive(
    const struct session *from, const struct session_body *body);
/* Call this when we stop leading. Returns true if the eviction goes on. */
bool eviction_advance(enum cause cause);

#endif
