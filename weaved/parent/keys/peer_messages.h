/* The sealed messages between the parents of two hosts (protocol.md 7). */
#ifndef PARENT_KEYS_PEER_MESSAGES_H
#define PARENT_KEYS_PEER_MESSAGES_H

#include "weaved/parent/exchange/session.h"

/* Hands a peer's authenticated message to its module. */
void peer_messages_receive(struct session *from, struct session_body *body);
/*
 * Notifies the neighbours that this host leaves the mesh permanently, so that
 * later rotations do not wait for it. Call this before the engine is stopped.
 */
void peer_messages_leave(void);

#endif
