/* Messages from this parent to the parent of a peer. */
#ifndef PARENT_KEYS_SESSION_SEND_H
#define PARENT_KEYS_SESSION_SEND_H

#include "weaved/parent/exchange/session.h"

/* Encrypts a message for the peer's parent, and sends it through the engine. */
void session_send(struct session *session, const struct session_body *body);

#endif
