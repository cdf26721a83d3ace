/*
 * Decides who may connect, by the first host key that each peer has proved
 * (protocol.md 4). While a password is marked as stolen, only peers with a
 * pinned key may connect, and no new key is pinned.
 */
#ifndef PARENT_TRUST_ADMISSION_H
#define PARENT_TRUST_ADMISSION_H

#include "weaved/parent/exchange/session.h"

/*
 * Decides on a session after its handshake, and again when it comes up. May pin
 * its key. Returns false if the session must end. nickname may be NULL.
 */
bool admission_check(const struct session *session, const char *nickname);
/* Returns false if the setting rotation-leaders excludes this key. */
bool admission_may_lead(const uint8_t key[KX3_KEY_LEN]);

#endif
