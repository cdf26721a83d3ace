/*
 * Finds addresses to dial in the topology: an address at which one peer reaches
 * another may work for us too.
 *
 * Any two hosts learn of each other at about the same time. So that they do
 * not dial each other at the same moment, a hash of their names decides which
 * of them dials first. The other one waits, and dials only if the first did not
 * succeed. All members learn of a newcomer at the same time, too, so each waits
 * for a random time, which grows with the size of the mesh.
 *
 * A host tries to connect to all others. If there are more of them than
 * connection-limit allows, the mesh is "crowded". The host then only looks for
 * half as many connections as the limit allows, its "goal". The other half is
 * for hosts that join later, and for links to "far" peers, which are many hops
 * away, as after two meshes have become one.
 *
 * The result is mesh->found: addresses, each with the wait before its first
 * dial. In the topology, "held" is above 0 for our neighbours, also while we
 * keep the connection of one that restarts.
 */
#include <endian.h>
#include <limits.h>

#include <sodium.h>

#include "weaved/engine/mesh/mesh_internal.h"

/*
 * Each host waits for a random time before it dials a newcomer. This time is at
 * most SPREAD ms multiplied by the number of peers in the mesh beyond
 * SPREAD_FREE.
 */
#define SPREAD 15
/* if there are at most this many peers, we dial without a random wait */
#define SPREAD_FREE 4
/*
 * Of two hosts that know each other, the one that dials first has at least this
 * many ms to connect before the other one dials. A key exchange can take
 * seconds if many hosts start at the same time on busy machines.
 */
#define HEAD_START 3000
/*
 * If a peer has as many connections as our own limit allows, it is probably
 * full, so we dial it this many ms later than other peers.
 */
#define FULL_WAIT 2000
/*
 * Maximum number of a peer's connections that we examine to find its addresses.
 * Applies only if there are more peers than connection-limit allows.
 */
#define CONNS_SCANNED 4
/* lowest discovery_goal(), unless connection-limit is lower */
#define GOAL_MIN 4

static bool has_enough(const struct mesh *);
static bool is_far(const struct mesh *, const struct topology_peer *);

size_t
discovery_limit(const struct mesh *mesh)
{
	return mesh->conf.limit == 0 || mesh->conf.limit > TOPOLOGY_CONNS_MAX
	    ? TOPOLOGY_CONNS_MAX
	    : mesh->conf.limit;
}

size_t
discovery_goal(const struct mesh *mesh)
{
	size_t limit = discovery_limit(mesh);

	if (limit < GOAL_MIN)
		return limit;
	return limit / 2 < GOAL_MIN ? GOAL_MIN : limit / 2;
}

bool
discovery_is_crowded(const struct mesh *mesh)
{
	return topology_count(mesh->topology) - 1 > discovery_limit(mesh);
}

uint32_t
discovery_spread(const struct mesh *mesh)
{
	size_t peers = topology_count(mesh->topology) - 1;

	return peers <= SPREAD_FREE ? 0
				    : (uint32_t)(peers - SPREAD_FREE) * SPREAD;
}

/*
 * Decides which of two hosts dials the other one first. Returns true on that
 * host, and false on the other.
 */
static bool
dials_first(uint64_t self, uint64_t peer)
{
	static const uint8_t key[crypto_shorthash_KEYBYTES];
	uint64_t peer_ids[2] = {
	    self < peer ? self : peer, self < peer ? peer : self};
	uint8_t hash[crypto_shorthash_BYTES];

	peer_ids[0] = htole64(peer_ids[0]);
	peer_ids[1] = htole64(peer_ids[1]);
	crypto_shorthash(
	    hash, (const uint8_t *)peer_ids, sizeof(peer_ids), key);
	return (hash[0] & 1) == (self < peer);
}

/*
 * Returns how long to wait before we dial this peer for the first time, ms, or
 * DIALER_IDLE if we need no connection to it.
 */
static uint32_t
dial_delay(const struct mesh *mesh, const struct topology_peer *peer)
{
	uint32_t spread = discovery_spread(mesh);
	uint32_t wait = spread > 0 ? randombytes_uniform(spread) : 0;

	if (discovery_conns_wanted(mesh) == 0 ||
	    (has_enough(mesh) && !is_far(mesh, peer)))
		return DIALER_IDLE;
	if (discovery_is_crowded(mesh))
		return peer->nconns < discovery_limit(mesh) ? wait
							    : wait + FULL_WAIT;
	return dials_first(mesh->conf.peer_id, peer->peer_id)
	    ? wait
	    : spread + HEAD_START + wait;
}

/*
 * Adds the remote address of a gossiped connection to mesh->found. Skips one in
 * the pods' IPv6 range, one that a failover avoids, and a repetition of the
 * last entry.
 */
static void
add_address(struct mesh *mesh, const struct topology_conn *conn, uint32_t wait)
{
	struct dialer_found *found = &mesh->found[mesh->nfound];
	struct endpoint at;

	if (mesh->nfound == DIALER_ADDRS_MAX ||
	    !endpoint_parse(conn->addr, &at) ||
	    ipnet_any_contains(&mesh->paths.pods[1], 1, at.addr) ||
	    failover_avoids(&mesh->paths, conn->peer, at.addr))
		return;
	/* The source port of an inbound connection cannot be dialled. */
	if (!conn->outbound || at.port == 0)
		at.port = mesh->conf.port;
	if (mesh->nfound > 0 && ipaddr_equal(found[-1].at.addr, at.addr) &&
	    found[-1].at.port == at.port)
		return;
	found->at = at;
	found->peer = conn->peer;
	found->wait = wait;
	if (ipaddr_is_ipv6(at.addr) && wait != DIALER_IDLE)
		found->wait += discovery_spread(mesh) + DIALER_IPV6_WAIT;
	mesh->nfound++;
}

/*
 * Adds to mesh->found the addresses at which other hosts see this peer. With
 * "by_neighbours", looks only at the records of our neighbours (which are
 * "held"), otherwise only at those of the other hosts. In a crowded mesh,
 * ignores "by_neighbours" and looks at only a few records.
 */
static void
add_peer_addresses(
    struct mesh *mesh, const struct topology_peer *peer, bool by_neighbours)
{
	bool crowded = discovery_is_crowded(mesh);
	size_t most = crowded ? CONNS_SCANNED : peer->nconns;
	uint32_t wait = dial_delay(mesh, peer);

	for (size_t i = 0; i < peer->nconns && i < most; i++) {
		const struct topology_peer *other =
		    topology_find(mesh->topology, peer->conns[i].peer);
		const struct topology_conn *conn;

		if (other == NULL ||
		    (!crowded && (other->held > 0) != by_neighbours))
			continue;
		conn = topology_conn_find(other, peer->peer_id);
		if (conn != NULL)
			add_address(mesh, conn, wait);
	}
}

/*
 * Adds to mesh->found an address of a peer whose own record we do not have yet.
 * Takes it from the record of a neighbour that is connected to this peer.
 */
static void
add_placeholder_address(struct mesh *mesh, const struct topology_peer *peer)
{
	const struct topology_peer *self = topology_self(mesh->topology);

	for (size_t i = 0; i < self->nconns; i++) {
		const struct topology_peer *near =
		    topology_find(mesh->topology, self->conns[i].peer);
		const struct topology_conn *conn = near == NULL
		    ? NULL
		    : topology_conn_find(near, peer->peer_id);

		if (conn == NULL)
			continue;
		add_address(mesh, conn, dial_delay(mesh, peer));
		return;
	}
}

/*
 * If the neighbour is connected to peers that did not fit into the topology,
 * adds the addresses of these peers to mesh->found.
 */
static void
add_overflow_addresses(struct mesh *mesh, const struct topology_peer *neighbour)
{
	for (size_t i = 0; i < neighbour->nconns; i++)
		if (topology_find(mesh->topology, neighbour->conns[i].peer) ==
		    NULL)
			add_address(mesh, &neighbour->conns[i], 0);
}

/*
 * Returns true if the mesh has more peers than discovery_limit(), and this host
 * already has at least discovery_goal() connections.
 */
static bool
has_enough(const struct mesh *mesh)
{
	return discovery_is_crowded(mesh) &&
	    topology_self(mesh->topology)->nconns >= discovery_goal(mesh);
}

/*
 * Returns true if this peer is more hops away than any two hosts would be in a
 * mesh of this size with random connections.
 */
static bool
is_far(const struct mesh *mesh, const struct topology_peer *peer)
{
	size_t reached = 1, goal = discovery_goal(mesh);
	unsigned hops = 1;

	/*
	 * Assume that each hop reaches "goal" times as many peers, and allow
	 * one hop more than that needs.
	 */
	while (goal > 1 && reached < topology_count(mesh->topology)) {
		reached *= goal;
		hops++;
	}
	return goal > 1 && peer->hops > hops && peer->hops != UINT_MAX;
}

/* Updates the hop counts of all peers. Returns true if any peer is far. */
static bool
measure_any_far(struct mesh *mesh)
{
	const struct topology_peer *peer;

	topology_measure(mesh->topology);
	for (peer = topology_first(mesh->topology); peer != NULL;
	    peer = topology_next(peer))
		if (is_far(mesh, peer))
			return true;
	return false;
}

/*
 * Returns how many more connections we look for: SIZE_MAX unless the mesh is
 * crowded, else those that the goal lacks, or beyond it one if a peer is far.
 */
size_t
discovery_conns_wanted(const struct mesh *mesh)
{
	size_t nconns = topology_self(mesh->topology)->nconns;

	if (!discovery_is_crowded(mesh))
		return SIZE_MAX;
	if (!has_enough(mesh))
		return discovery_goal(mesh) - nconns;
	return mesh->far && nconns < discovery_limit(mesh) ? 1 : 0;
}

/*
 * Lists the addresses to dial. The list has a limited size, and gossip can also
 * contain records of peers that do not exist. Our neighbours do exist, so the
 * addresses in their records come first. The more peers the mesh has, the
 * longer it takes to make the list. So with n peers, makes a new list at most
 * every n ms. Returns when a postponed list is due, or else UINT64_MAX.
 */
uint64_t
discovery_list(struct mesh *mesh, uint64_t now)
{
	const struct topology_peer *self = topology_self(mesh->topology), *peer;
	uint64_t changes = topology_changes(mesh->topology);

	if (mesh->found_changes == changes)
		return UINT64_MAX;
	if (mesh->found_changes != 0 && now < mesh->found_due)
		return mesh->found_due;
	mesh->found_due = now + topology_count(mesh->topology);
	mesh->found_changes = changes;
	mesh->nfound = 0;
	mesh->far =
	    mesh->conf.discovery && has_enough(mesh) && measure_any_far(mesh);
	/*
	 * The list stays empty if all peers are neighbours, or if we have
	 * enough connections. With targets, the dialer still needs its
	 * DIALER_IDLE entries.
	 */
	if (!mesh->conf.discovery ||
	    topology_count(mesh->topology) == self->nconns + 1 ||
	    (discovery_conns_wanted(mesh) == 0 &&
		dialer_target_count(mesh->dialer) == 0))
		return UINT64_MAX;
	for (peer = topology_first(mesh->topology); peer != NULL;
	    peer = topology_next(peer)) {
		if (peer->held > 0 &&
		    topology_count(mesh->topology) == TOPOLOGY_PEERS_MAX)
			add_overflow_addresses(mesh, peer);
		if (peer == self || peer->held > 0)
			continue;
		if (peer->nconns == 0)
			add_placeholder_address(mesh, peer);
		else
			add_peer_addresses(mesh, peer, true);
	}
	for (peer = topology_first(mesh->topology);
	    peer != NULL && !discovery_is_crowded(mesh);
	    peer = topology_next(peer))
		if (peer != self && peer->held == 0)
			add_peer_addresses(mesh, peer, false);
	return UINT64_MAX;
}
