/*
 * Stores the latest messages EVICT, for hosts that return after an eviction.
 */
#ifndef PARENT_KEYS_EVICTION_STORE_H
#define PARENT_KEYS_EVICTION_STORE_H

#include "weaved/parent/exchange/session.h"

/*
 * A host stores more evictions than it sends to peers. Otherwise it could
 * forget one that a peer still sends, and treat it as new.
 */
#define EVICTIONS_KEPT 16
#define EVICTIONS_SENT 4

/* Reads the evictions that an earlier daemon has stored. */
void eviction_store_load(void);
bool eviction_store_has(const struct session_body *body);
void eviction_store_add(const struct session_body *body);
/* Sends the latest evictions to a peer that has just proved a password. */
void eviction_store_send(struct session *session);

#endif
