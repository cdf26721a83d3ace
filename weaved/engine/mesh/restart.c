/*
 * Graceful restart; see restart.h.
 *
 * A stopping daemon sends DELTA_STOP. Its neighbours then wait GRACE ms for it,
 * and answer the new daemon's connection with DELTA_RESTART_ACK. If that says
 * that they have kept the old connection in their records, the new daemon stays
 * quiet: it announces its record only when all neighbours are back, or after
 * QUIET ms.
 *
 * A neighbour of the restarting host goes through these steps:
 *
 *   restart_recv()      DELTA_STOP sets the connection's grace_until
 *   restart_left()      the connection ends; adds a struct awaited, which is
 *                       "kept" if may_keep() allows. While it is kept, we
 *                       hold the peer's topology record.
 *   restart_joins()     the new daemon connects; withdraw() ends "kept" if
 *                       it has another address or knows no deltas
 *   restart_send_ack()  reports whether we have kept the connection
 *   restart_tick()      removes the entry when the new record has come, the
 *                       time is up, or the peer is evicted
 *
 * On the restarted host, restart_recv() sets restarts.quiet. end_quiet() clears
 * it for good, also as soon as a neighbour that has not kept us is established.
 * mesh->redials is the number of previous neighbours that we have dialled.
 */
#include <sys/param.h>

#include "weaved/engine/mesh/mesh_internal.h"

/* Times in ms. discovery_spread() is added to the first two. */
#define GRACE 5000 /* how long we wait for a neighbour that has stopped */
#define QUIET 3000 /* longest time that we hold back our own record */
#define REJOIN 2000 /* longest time for which mesh_is_rejoining() is true */

/* flags in DELTA_RESTART_ACK */
#define RESTART_ACK_KEPT 0x01
#define RESTART_ACK_TCP 0x02

/* Returns restarts.count if we do not wait for this peer. */
static size_t
index_of(const struct mesh *mesh, uint64_t peer)
{
	size_t i = 0;

	while (
	    i < mesh->restarts.count && mesh->restarts.awaited[i].peer != peer)
		i++;
	return i;
}

static struct awaited *
find(struct mesh *mesh, uint64_t peer)
{
	return mesh_awaits(mesh, peer)
	    ? &mesh->restarts.awaited[index_of(mesh, peer)]
	    : NULL;
}

bool
mesh_awaits(const struct mesh *mesh, uint64_t peer)
{
	return index_of(mesh, peer) < mesh->restarts.count;
}

bool
restart_keeps(const struct mesh *mesh, uint64_t peer)
{
	return mesh_awaits(mesh, peer) &&
	    mesh->restarts.awaited[index_of(mesh, peer)].kept;
}

bool
mesh_peer_runs(struct mesh *mesh, uint64_t peer)
{
	return mesh_peer_known(mesh, peer) &&
	    (!restart_keeps(mesh, peer) ||
		mesh_connection_to(mesh, peer) != NULL);
}

bool
mesh_is_rejoining(const struct mesh *mesh, uint64_t now)
{
	return mesh->redials > 0 && !mesh->restarts.joined &&
	    now < mesh->restarts.begun + REJOIN;
}

void
mesh_announce_stop(struct mesh *mesh, uint64_t now)
{
	struct connection *conn;

	mesh->ticking = true;
	RB_FOREACH(conn, neighbour_tree, &mesh->neighbours)
		if (conn->has_delta)
			connection_send(
			    conn, WIRE_DELTA, &(uint8_t){DELTA_STOP}, 1);
	mesh_write_output(mesh, now);
	mesh->ticking = false;
}

void
restart_recv(struct mesh *mesh, struct connection *conn, const uint8_t *body,
    size_t len, uint64_t now)
{
	if (body[0] == DELTA_STOP) {
		neighbour_of(conn)->grace_until =
		    now + GRACE + discovery_spread(mesh);
		return;
	}
	if (len < 2)
		return;
	path_of(conn)->was_tcp = (body[1] & RESTART_ACK_TCP) != 0;
	neighbour_of(conn)->kept_us = (body[1] & RESTART_ACK_KEPT) != 0;
	if (neighbour_of(conn)->kept_us && mesh->redials > 0 &&
	    !mesh->restarts.over)
		mesh->restarts.quiet = true;
	mesh_connection_changed(mesh, conn);
}

/*
 * Returns true if our record may keep the connection while its peer restarts.
 * That is unsafe for a relay, because routes must avoid it immediately. No
 * shortest route passes from us through this peer if we reach all its
 * neighbours directly. In a small mesh gossip is cheap, so there we announce
 * every change.
 */
static bool
may_keep(const struct mesh *mesh, const struct connection *conn)
{
	const struct topology_peer *peer = conn->peer_record;

	if (discovery_spread(mesh) == 0 || conn->by_tcp ||
	    conn->announced_suspicion != CAUSE_NONE ||
	    mesh_next_hop(mesh, peer->peer_id) != peer->peer_id)
		return false;
	for (size_t i = 0; i < peer->nconns; i++) {
		uint64_t far = peer->conns[i].peer;

		if (far != mesh->conf.peer_id &&
		    mesh_next_hop(mesh, far) != far)
			return false;
	}
	return true;
}

bool
restart_left(struct mesh *mesh, struct connection *conn, uint64_t now)
{
	const uint64_t peer = conn->features.peer_id;
	const uint64_t until = neighbour_of(conn)->grace_until;
	struct awaited *awaited = find(mesh, peer);
	bool kept = restart_keeps(mesh, peer);

	if (now >= until || !conn->established ||
	    (awaited == NULL && mesh->restarts.count == RESTARTS_MAX))
		return kept;
	if (awaited == NULL)
		awaited = &mesh->restarts.awaited[mesh->restarts.count++];
	if (kept)
		topology_release(mesh->topology, peer);
	*awaited = (struct awaited){peer, conn->features.uid, until,
	    path_dial_address(&mesh->paths, conn), may_keep(mesh, conn),
	    conn->by_tcp};
	if (awaited->kept)
		topology_hold(mesh->topology, peer);
	return awaited->kept;
}

/* Stops keeping the old connection, so that our record shows the real state. */
static void
withdraw(struct mesh *mesh, struct awaited *awaited, uint64_t now)
{
	struct connection *conn = mesh_connection_to(mesh, awaited->peer);

	if (!awaited->kept)
		return;
	awaited->kept = false;
	topology_release(mesh->topology, awaited->peer);
	if (conn == NULL) {
		topology_disconnect(mesh->topology, awaited->peer);
		mesh->gc_due = now;
	} else {
		/*
		 * The peer may have missed topology updates while it was
		 * connecting.
		 */
		gossip_delta_digest(mesh, conn);
		if (conn->established)
			return;
		topology_set_established(mesh->topology, awaited->peer, false);
	}
	mesh_routes_changed(mesh, now);
	mesh_announce(mesh, PEER_ID_UNKNOWN, now);
	mesh_wake(mesh);
}

/*
 * Ends the wait for a peer at this address, because another peer ID has
 * connected from there. The awaited host has probably come back under that ID,
 * and its pods' MAC addresses with it.
 */
static void
stop_waiting_at(struct mesh *mesh, struct endpoint at, uint64_t now)
{
	for (size_t i = 0; i < mesh->restarts.count; i++)
		if (endpoint_equal(mesh->restarts.awaited[i].at, at))
			mesh->restarts.awaited[i].until = now;
}

bool
restart_joins(struct mesh *mesh, struct connection *conn, uint64_t now)
{
	struct awaited *awaited = find(mesh, conn->features.peer_id);

	if (awaited == NULL) {
		stop_waiting_at(
		    mesh, path_dial_address(&mesh->paths, conn), now);
		return false;
	}
	if (!conn->has_delta ||
	    !endpoint_equal(awaited->at, path_dial_address(&mesh->paths, conn)))
		withdraw(mesh, awaited, now);
	return awaited->kept;
}

void
restart_send_ack(struct mesh *mesh, struct connection *conn)
{
	const struct awaited *awaited = find(mesh, conn->features.peer_id);
	uint8_t body[2] = {DELTA_RESTART_ACK};

	if (awaited == NULL || !conn->has_delta)
		return;
	path_of(conn)->was_tcp = awaited->by_tcp;
	body[1] = (awaited->kept ? RESTART_ACK_KEPT : 0) |
	    (awaited->by_tcp ? RESTART_ACK_TCP : 0);
	connection_send(conn, WIRE_DELTA, body, sizeof(body));
}

/*
 * Stops holding back our record. Sends it to each neighbour directly, so that
 * none has to request it.
 */
static void
end_quiet(struct mesh *mesh, uint64_t now)
{
	struct connection *conn;

	mesh->restarts.over = true;
	if (!mesh->restarts.quiet)
		return;
	mesh->restarts.quiet = false;
	RB_FOREACH(conn, neighbour_tree, &mesh->neighbours)
		gossip_send_self(mesh, conn);
	mesh_announce(mesh, PEER_ID_UNKNOWN, now);
}

bool
restart_established(struct mesh *mesh, struct connection *conn, uint64_t now)
{
	mesh->restarts.joined = true;
	/*
	 * A neighbour that has not kept the old connection has no route to us
	 * without our new record.
	 */
	if (!neighbour_of(conn)->kept_us)
		end_quiet(mesh, now);
	return restart_keeps(mesh, conn->features.peer_id);
}

static bool
all_peers_are_back(struct mesh *mesh)
{
	struct connection *conn;
	size_t count = 0;

	RB_FOREACH(conn, neighbour_tree, &mesh->neighbours)
		count += conn->established;
	return count >= mesh->redials;
}

uint64_t
restart_tick(struct mesh *mesh, uint64_t now)
{
	struct restarts *restarts = &mesh->restarts;
	uint64_t next = restarts->begun + QUIET + discovery_spread(mesh);

	if (restarts->quiet && (now >= next || all_peers_are_back(mesh)))
		end_quiet(mesh, now);
	if (!restarts->quiet)
		next = UINT64_MAX;
	for (size_t i = restarts->count; i-- > 0;) {
		struct awaited *awaited = &restarts->awaited[i];
		const struct connection *conn =
		    mesh_connection_to(mesh, awaited->peer);

		/* The wait ends, too, once the new daemon's record is here. */
		if (now >= awaited->until ||
		    nameset_has(&mesh->evicted_peers, awaited->peer) ||
		    (conn != NULL && conn->established &&
			conn->peer_record->uid != awaited->uid)) {
			withdraw(mesh, awaited, now);
			*awaited = restarts->awaited[--restarts->count];
		} else
			next = MIN(next, awaited->until);
	}
	return next;
}
