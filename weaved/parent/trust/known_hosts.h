/* Loads the table of known hosts, and adds hosts to it or evicts them. */
#ifndef PARENT_TRUST_KNOWN_HOSTS_H
#define PARENT_TRUST_KNOWN_HOSTS_H

#include "weaved/parent/trust/hosts_table.h"

/* Loads our key and the pins. Call this before passwords_start(). */
void known_hosts_start(void);
/* Returns NULL if the table is full and no entry can be replaced. */
struct ctl_host *known_hosts_add(uint64_t peer_id);
/*
 * Removes a peer's pin, and returns true if it had one. With "led_here", also
 * lists an unknown peer as evicted, so that the operator can repeat the
 * command. With strict-keys, only this host and rotation-leaders free the peer
 * ID for another key.
 */
bool known_hosts_evict(uint64_t peer_id, bool led_here);

#endif
