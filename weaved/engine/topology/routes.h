/*
 * Unicast and broadcast routes over the topology (protocol-weave.md 4.6),
 * and the choice of random neighbours for gossip (4.3).
 */
#ifndef ENGINE_TOPOLOGY_ROUTES_H
#define ENGINE_TOPOLOGY_ROUTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/engine/topology/topology.h"

enum routes_graph {
	/* for frames: connections that both ends call established */
	ROUTES_ESTABLISHED,
	ROUTES_ALL, /* for gossip: connections in any state */
	ROUTES_GRAPHS
};

struct routes;

/*
 * Makes a routing table, which has no route to any peer until routes_compute()
 * is called. Returns NULL if there is no memory.
 */
struct routes *routes_new(void);
void routes_free(struct routes *routes);
/*
 * Copies the connections from "topo" and computes the routes over them. If
 * there is no memory, returns false, and the old routes stay.
 */
bool routes_compute(struct routes *routes, const struct topology *topo);
/*
 * Call this after routes_compute(). Of several neighbours that can relay frames
 * to a peer, chooses the one with the least distance, not the lowest peer ID.
 * Only changes routes of two hops, which cannot form a loop.
 */
void routes_prefer_near(struct routes *routes,
    uint8_t (*distance)(void *arg, uint64_t neighbour), void *arg);

/*
 * Sets the current time, ms. routes_broadcast() needs it, because it computes
 * only a limited number of routes per second.
 */
void routes_tick(struct routes *routes, uint64_t now);

/*
 * Returns true if the peer "name" can be reached in this graph or is this host.
 */
bool routes_reaches(
    const struct routes *routes, enum routes_graph graph, uint64_t peer_id);
/*
 * Returns the next hop towards the peer "name", or 0 if there is no route or if
 * the peer is this host. Takes O(log n).
 */
uint64_t routes_unicast(
    const struct routes *routes, enum routes_graph graph, uint64_t peer_id);
/*
 * Returns true if frames can reach the peer "name" by way of another neighbour.
 * Tries only the neighbours for which usable() returns true.
 */
bool routes_detour(const struct routes *routes, uint64_t peer_id,
    bool (*usable)(void *arg, uint64_t neighbour), void *arg);
/*
 * Finds the neighbours to which we must pass on a broadcast. "source" is the
 * peer that first sent it. *hops lists the neighbours in ascending order and is
 * valid until the next routes_compute(). The result is computed at the first
 * call for each source. If there were too many computations lately, finds no
 * neighbours.
 */
size_t routes_broadcast(struct routes *routes, enum routes_graph graph,
    uint64_t source, const uint64_t **hops);
/*
 * Returns true if test() is true for "hop", which is one of our next hops for
 * the frames that "source" broadcasts, or for a peer that gets these frames
 * through that hop. Also returns true if there were too many computations
 * lately.
 */
bool routes_any_behind(struct routes *routes, uint64_t source, uint64_t hop,
    bool (*test)(void *arg, uint64_t peer), void *arg);
/*
 * Chooses random neighbours to send gossip to, and writes their names to
 * "hops", at most "max". Also considers neighbours whose connections are not
 * established (ROUTES_ALL). "except" is the name of a neighbour that must not
 * be chosen, or 0 if all are allowed. Returns how many it has chosen.
 */
size_t routes_random_neighbours(const struct routes *routes, uint64_t except,
    topology_random random, void *arg, uint64_t *hops, size_t max);

#endif
