/* Messages from this parent to the parent of a peer. */
#ifndef PARENT_TRUST_SESSION_SEND_H
#define PARENT_TRUST_SESSION_SEND_H

#include "weaved/parent/exchange/session.h"

/* Encrypts a message for the peer's parent, and sends it through the engine. */
void session_send(struct session *session, const struct session_body *body);
/*
 * Returns true if the session's password was revoked. Such sessions live on for
 * a while, although an attacker may know the password. Until the side that
 * dialled has re-authenticated the session, the peer may ask for the state of
 * our rotation, but must neither change that state nor learn the next password.
 * So this function also asks the engine to re-authenticate.
 */
bool session_reauth_if_revoked(const struct session *session);

#endif
