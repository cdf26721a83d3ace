/* The signed message EVICT (protocol.md 7); eviction.c has its rules. */
#ifndef PARENT_KEYS_EVICTION_MESSAGE_H
#define PARENT_KEYS_EVICTION_MESSAGE_H

#include "weaved/parent/exchange/session.h"
#include "weaved/parent/rotation/rotation.h"
#include "weaved/parent/trust/stolen.h"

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

/* Writes and signs an EVICT that marks all our passwords as stolen. */
void eviction_make(const struct ctl_evict *request, struct session_body *body);
/* Writes the hash that the signature of an EVICT covers. */
void eviction_hash(const struct session_body *body, uint8_t hash[KX3_KEY_LEN]);
/* Returns true if the length and the signature are valid. */
bool eviction_is_signed(const struct session_body *body);
const uint8_t *eviction_signer(const struct session_body *body);
const struct marks *eviction_marks(const struct session_body *body);
void eviction_send(
    struct session *to, const struct session_body *body, enum evict_step step);

#endif
