/*
 * Shared by the files that work on struct topology:
 *
 *   topology.c        keeps the peers, their records and their short ids
 *   topology_merge.c  merges the records that a neighbour sent
 *   topology_reach.c  finds out which peers can be reached, and removes others
 */
#ifndef ENGINE_TOPOLOGY_TOPOLOGY_INTERNAL_H
#define ENGINE_TOPOLOGY_TOPOLOGY_INTERNAL_H

#include <sodium.h>

#include "weaved/engine/topology/topology.h"

RB_HEAD(peer_tree, topology_peer);

struct topology {
	struct peer_tree peers;
	size_t npeers;
	size_t nedges;
	uint64_t changes;
	uint64_t searches; /* number of searches; see topology_reach.c */
	uint64_t now;
	struct topology_peer *self;
	topology_random random;
	void *arg;
	uint64_t owners[SHORT_IDS];
	uint8_t noop_key[crypto_shorthash_KEYBYTES];
	/* hash of the last topology message, if it changed nothing */
	uint8_t noop_hash[crypto_shorthash_BYTES];
	bool has_noop;
};

int peer_compare(const struct topology_peer *a, const struct topology_peer *b);
RB_PROTOTYPE(peer_tree, topology_peer, entry, peer_compare)

/* Like topology_find(), but the caller can change the peer. */
struct topology_peer *topology_peer_find(
    const struct topology *topo, uint64_t peer_id);
/* Adds a placeholder for a name that is not known yet. */
struct topology_peer *topology_peer_new(
    struct topology *topo, uint64_t peer_id);
void topology_peer_remove(struct topology *topo, struct topology_peer *peer);
/* Like topology_conn_find(), but the caller can change the connection. */
struct topology_conn *topology_peer_conn(
    const struct topology_peer *peer, uint64_t peer_id);

/* Call this before the peer's record changes. */
void topology_begin_change(struct topology *topo, struct topology_peer *peer);
/* Records a change of our own record and raises its version. */
void topology_raise_version(struct topology *topo);
/*
 * Remembers that the peer's record no longer has a connection to "name".
 * "version" is the first version of the record without that connection.
 */
void topology_gone_add(
    struct topology_peer *peer, uint64_t peer_id, uint64_t version);

/*
 * Updates the owner of a short id that the peer has now, if it had none before.
 * In all other cases, call topology_short_ids_update().
 */
void topology_short_id_claim(
    struct topology *topo, const struct topology_peer *peer);
void topology_short_ids_update(struct topology *topo);

#endif
