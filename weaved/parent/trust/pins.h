/* Changes the pin of a known host, and tells the disk, engine and status. */
#ifndef PARENT_TRUST_PINS_H
#define PARENT_TRUST_PINS_H

#include "weaved/parent/trust/hosts_table.h"

extern const uint8_t pins_no_key[KX3_KEY_LEN];

/* Pins the key, with a new serial and date. */
void pins_set(struct ctl_host *host, const uint8_t *key);
/*
 * If the host is listed as evicted, notifies the engine that the eviction
 * begins or ends.
 */
void pins_announce_eviction(const struct ctl_host *host, bool begins);
/*
 * Updates the warning about a changed or missing host key. The warning names
 * "host" if that host is affected, otherwise any other affected host.
 */
void pins_update_warning(const struct ctl_host *host);
/* Sends a new engine the evicted peers. */
void pins_announce_evicted(void);
/*
 * Records a peer that we know only from other hosts' reports, so that an
 * eviction lists it as cut off. Returns false if that peer is evicted.
 */
bool pins_record(uint64_t peer_id);
/* Forgets a peer that has announced that it leaves the mesh permanently. */
void pins_left(const struct session *session);

#endif
