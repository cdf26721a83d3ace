/*
 * What the parent does when the operator has removed a dead peer, here or on
 * another host (protocol.md 20).
 *
 * The engines gossip the removal (weaved/engine/engine_removal.c), but a
 * compromised engine could forge that. So the parents flood a notice of their
 * own, the sealed message REMOVED. A parent forgets a peer's key and stops
 * dialling it only after that notice or its own operator's request, and only
 * once for each.
 */
#ifndef PARENT_KEYS_REMOVAL_H
#define PARENT_KEYS_REMOVAL_H

#include "weaved/parent/exchange/session.h"
#include "weaved/privsep/dispatch.h"

/* For IMSG_REMOVAL from control. The engine answers that request. */
dispatch_handler removal_handle_request;
/* Handles REMOVED from a session whose password is still accepted. */
void removal_receive(
    const struct session *from, const struct session_body *body);
/*
 * For IMSG_PEER_REMOVED from the engine: drops what the parent remembers of the
 * peer, and answers with what it has kept.
 */
dispatch_handler removal_handle;

#endif
