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
#include "weaved/parent/exchange/session.h"

dispatch_handler eviction_handle; /* for IMSG_EVICT from control */
/* Handles an EVICT, which may be forged or repeated. */
void eviction_receive(struct session *from, const struct session_body *body);

#endif
