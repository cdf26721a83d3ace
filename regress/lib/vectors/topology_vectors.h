/*
 * Peers as described in the vector files topology_gossip.json,
 * topology_merge.json and routes.json: builds topologies from them and compares
 * topologies with them.
 */
#ifndef LIB_VECTORS_TOPOLOGY_VECTORS_H
#define LIB_VECTORS_TOPOLOGY_VECTORS_H

#include <jansson.h>

#include "weaved/engine/topology/topology.h"

/* A predictable "random" function that counts up from 0. arg may be NULL. */
uint32_t peers_random(void *arg, uint32_t bound);
uint64_t peers_name(const json_t *object, const char *key);
/*
 * Returns the gossip payload that describes all these peers. The caller frees
 * it.
 */
uint8_t *peers_payload(const json_t *peers, size_t *len);
/*
 * Returns the topology of these peers as seen by self. Ends the test if it
 * cannot be built.
 */
struct topology *peers_topology(const json_t *peers, uint64_t self);
/*
 * Returns an empty string if topo holds exactly these peers, else the
 * difference.
 */
const char *peers_compare(const struct topology *topo, const json_t *peers);

#endif
