/*
 * Collisions that need a liveness check: a new connection competes with an old
 * one for a peer's ID (rules 6 to 8 in neighbours.c), or for a slot below the
 * connection limit. The new connection waits while the old one's peer is
 * probed. If that peer stays silent, the old connection ends.
 *
 * At the limit, we may also shed a connection: end one that works, but whose
 * peer stays reachable through others, in favour of a peer with few
 * connections.
 *
 * If two live hosts have one name, both get WIRE_COLLISION. This file also
 * handles that message. A host that peers keep refusing considers itself a
 * clone, and the other host the original. If the clone gets in while the
 * original is offline, it yields the name when the original returns.
 */

#include <endian.h>
#include <string.h>

#include "common/log.h"
#include "weaved/engine/mesh/mesh_internal.h"

/*
 * body of WIRE_COLLISION: one byte, which is 1 if the receiver may stay
 * connected, then the IPv4 or IPv6 address of the other host that uses the
 * receiver's name
 */
#define COLLISION_LEN 5
#define COLLISION6_LEN 17
#define LOG_PAUSE 60000 /* ms between two warnings about collisions */
/*
 * A host considers itself a clone if peers have refused its name for at least
 * CLONE_AFTER ms. It remembers that for CLONE_MEMORY ms, which is enough for
 * the original to reboot.
 */
#define CLONE_AFTER DIALER_NAME_WAIT
#define CLONE_MEMORY 600000
/*
 * How long a clone stays disconnected so that the original can connect, ms. A
 * pause of this length also ends a series of refusals, so that the two hosts do
 * not alternate.
 */
#define CLONE_YIELD 5000
#define SHED_TRIES 3 /* maximum number of candidates checked for shedding */

static size_t count_witnesses(const struct mesh *, const struct connection *);
static void send_collision(struct connection *, bool, struct ipaddr);
static void set_collision(
    struct mesh *, struct ipaddr, struct ipaddr, struct reason *, uint64_t);

/*
 * Returns true if the new connection, conn, should wait, because the peers of
 * the old connections still have time to show that they are alive.
 */
static bool
must_wait(const struct connection *conn, uint64_t now)
{
	return conn->state != CONNECTION_HELD || now < conn->deadline;
}

/* Makes each waiting connection try to join again at the next tick. */
void
collision_changed(void *arg)
{
	struct mesh *mesh = arg;
	struct connection *conn;

	RB_FOREACH(conn, connection_tree, &mesh->connections)
		if (conn->state == CONNECTION_HELD)
			mesh_connection_changed(mesh, conn);
}

/*
 * Applies rules 6 to 8. Returns true if conn wins; "old" has then been ended.
 * Returns false if conn loses, or if it must wait, which *reason shows by
 * CAUSE_NONE.
 *
 * Is called again while conn waits in CONNECTION_HELD; only the first call
 * sends a probe. Equal features.uid means the same process at the other end.
 */
bool
collision_replace(struct mesh *mesh, struct connection *conn,
    struct connection *old, struct reason *reason, uint64_t now)
{
	if (conn->state != CONNECTION_HELD)
		connection_probe(old, now);
	conn->moved = conn->features.uid == old->features.uid &&
	    (!ipaddr_equal(conn->remote.addr, old->remote.addr) ||
		!ipaddr_equal(conn->local.addr, old->local.addr));
	if (conn->moved && old->probe_deadline > now + CONNECTION_PROBE_MOVED)
		old->probe_deadline = now + CONNECTION_PROBE_MOVED;
	/* Rule 6: the old connection is dead. */
	if (connection_silent(old, now) ||
	    (conn->features.uid == old->features.uid &&
		path_of(old)->stalled != 0)) {
		connection_end(old, CAUSE_NO_ANSWER, now);
		return true;
	}
	/* The probe is still unanswered, so the new connection waits. */
	if (old->probe_deadline != 0 && must_wait(conn, now)) {
		reason_set(reason, CAUSE_NONE);
		return false;
	}
	/* Rule 7: the same process has answered. */
	if (conn->features.uid == old->features.uid)
		return false;
	/* Rule 8: two hosts share one name. */
	if (count_witnesses(mesh, conn) > count_witnesses(mesh, old)) {
		set_collision(
		    mesh, conn->remote.addr, old->remote.addr, reason, now);
		send_collision(conn, true, old->remote.addr);
		send_collision(old, false, conn->remote.addr);
		connection_writable(old, now);
		connection_end_reason(old, reason, now);
		return true;
	}
	set_collision(mesh, old->remote.addr, conn->remote.addr, reason, now);
	send_collision(old, true, conn->remote.addr);
	send_collision(conn, false, old->remote.addr);
	return false;
}

/*
 * Returns how many other peers are connected to the host at the other end of
 * conn. Counts only those that know that host by the same name and address as
 * we do. If a host and its clone have the same name, we treat the one with more
 * such peers as the original. The order in which the two connected to us does
 * not show which is the original, because we may have restarted.
 */
static size_t
count_witnesses(const struct mesh *mesh, const struct connection *conn)
{
	const struct topology_peer *peer;
	struct endpoint at;
	size_t n = 0;

	for (peer = topology_first(mesh->topology); peer != NULL;
	    peer = topology_next(peer)) {
		const struct topology_conn *link =
		    topology_conn_find(peer, conn->features.peer_id);

		if (peer != topology_self(mesh->topology) && link != NULL &&
		    link->established && endpoint_parse(link->addr, &at) &&
		    ipaddr_equal(at.addr, conn->remote.addr))
			n++;
	}
	return n;
}

/*
 * Sends WIRE_COLLISION, if the peer understands it. An IPv4 address is the last
 * four bytes of a struct ipaddr.
 */
static void
send_collision(struct connection *to, bool stays, struct ipaddr other)
{
	size_t len = ipaddr_is_ipv4(other) ? COLLISION_LEN : COLLISION6_LEN;
	uint8_t body[COLLISION6_LEN] = {stays};

	if (!features_weaved(&to->features))
		return;
	memcpy(body + 1, other.bytes + COLLISION6_LEN - len, len - 1);
	connection_send(to, WIRE_COLLISION, body, len);
}

/*
 * Sets *reason to say that two hosts have the same name, and logs this at most
 * once in LOG_PAUSE. "winner" is the address of the host that keeps the name.
 */
static void
set_collision(struct mesh *mesh, struct ipaddr winner, struct ipaddr loser,
    struct reason *reason, uint64_t now)
{
	char a[IPADDR_STRLEN], b[IPADDR_STRLEN], text[CAUSE_TEXT_MAX],
	    advice[CAUSE_TEXT_MAX];

	reason_set(reason, CAUSE_NAME_TWICE,
	    DETAIL("%s and %s", ipaddr_format(winner, a),
		ipaddr_format(loser, b)));
	if (now < mesh->collision_log_due)
		return;
	mesh->collision_log_due = now + LOG_PAUSE;
	log_rarely(LOGLEVEL_WARNING, "%s; %s", reason_text(reason, text),
	    cause_format_advice(CAUSE_NAME_TWICE, "", advice));
}

/*
 * Records that a peer refused our name in favour of the host at addr. A series
 * of refusals counts only while no peer accepts us, because a single peer may
 * be wrong.
 */
static void
record_original(struct mesh *mesh, struct ipaddr addr, uint64_t now)
{
	struct connection *conn;

	if (mesh->original.last == 0 ||
	    now - mesh->original.last >= CLONE_YIELD)
		mesh->original.first = now;
	RB_FOREACH(conn, neighbour_tree, &mesh->neighbours)
		if (conn->established)
			mesh->original.first = now;
	mesh->original.last = now;
	mesh->original.addr = addr;
}

/*
 * Returns true if we are a clone of the host at addr, and hold the name only
 * because that host was offline. A single refusal does not count, because the
 * original gets one, too, before its clone yields.
 */
static bool
we_are_clone_of(const struct mesh *mesh, struct ipaddr addr, uint64_t now)
{
	return ipaddr_equal(addr, mesh->original.addr) &&
	    mesh->original.last - mesh->original.first >= CLONE_AFTER &&
	    now - mesh->original.last < CLONE_MEMORY;
}

/*
 * Disconnects from all neighbours for CLONE_YIELD ms, so that the original can
 * take its name back. The caller must end conn.
 */
static void
yield_name(struct mesh *mesh, struct connection *conn,
    const struct reason *reason, uint64_t now)
{
	struct connection *other, *next;

	mesh->original.yield_until = now + CLONE_YIELD;
	mesh->original.reason = *reason;
	RB_FOREACH_SAFE(other, neighbour_tree, &mesh->neighbours, next)
		if (other != conn)
			connection_end_reason(other, reason, now);
}

/*
 * Handles WIRE_COLLISION: the peer has met two hosts with our name. If it has
 * refused us, we note that. If it has kept us, but we know that we are the
 * clone, we yield. In both cases, returns false to end the connection.
 */
bool
collision_recv_name_twice(struct mesh *mesh, struct connection *conn,
    const uint8_t *body, size_t len, struct reason *reason, uint64_t now)
{
	struct ipaddr other = IPADDR4(0);
	bool refused;

	if (len != COLLISION_LEN && len != COLLISION6_LEN)
		return true;
	memcpy(other.bytes + COLLISION6_LEN - len, body + 1, len - 1);
	refused = body[0] == 0;
	if (refused || we_are_clone_of(mesh, other, now)) {
		set_collision(mesh, other, conn->local.addr, reason, now);
		if (refused)
			record_original(mesh, other, now);
		else
			yield_name(mesh, conn, reason, now);
		return false;
	}
	set_collision(mesh, conn->local.addr, other, reason, now);
	neighbour_record_failure(mesh, other, PEER_ID_UNKNOWN, reason, now);
	return true;
}

/*
 * Returns the connection whose peer has been silent for longest, or NULL if all
 * answer.
 */
static struct connection *
find_silent(const struct mesh *mesh, uint64_t now)
{
	struct neighbour_tree tree = mesh->neighbours;
	struct connection *conn, *found = NULL;

	RB_FOREACH(conn, neighbour_tree, &tree)
		if (connection_silent(conn, now) &&
		    (found == NULL || conn->deadline < found->deadline))
			found = conn;
	return found;
}

/*
 * Returns true if no slot is free, and ending a silent connection would not
 * free one either.
 */
bool
collision_at_limit(const struct mesh *mesh, uint64_t now)
{
	size_t nneighbours = mesh->nneighbours, limit = discovery_limit(mesh);

	return nneighbours >= limit &&
	    (nneighbours > limit || find_silent(mesh, now) == NULL);
}

/*
 * Returns a connection whose peer stays reachable without it, or NULL. "count"
 * is the number of connections that the new peer has.
 *
 * Tries the best-connected neighbour first. If that one needs our connection,
 * searches again among those with fewer connections. Only SHED_TRIES are tried,
 * because each check searches the topology. A candidate needs two connections
 * more than "count", so that it is no worse off afterwards than the new peer.
 */
struct connection *
collision_find_sheddable(const struct mesh *mesh, size_t count)
{
	struct neighbour_tree tree = mesh->neighbours;
	struct connection *conn, *best;
	size_t nconns, most_conns, below = SIZE_MAX;

	for (unsigned i = 0; i < SHED_TRIES; i++) {
		best = NULL;
		most_conns = count + 2;
		RB_FOREACH(conn, neighbour_tree, &tree) {
			if (!conn->established || !connection_live(conn))
				continue;
			nconns = conn->peer_record->nconns;
			if (nconns >= most_conns && nconns < below) {
				best = conn;
				most_conns = nconns;
			}
		}
		if (best == NULL ||
		    topology_is_redundant(
			mesh->topology, best->features.peer_id))
			return best;
		below = most_conns;
	}
	return NULL;
}

/*
 * Sheds a redundant connection in favour of "conn", but only if the peer of
 * "conn" is not in the mesh yet or has few connections. Returns false if no
 * connection was ended.
 */
static bool
shed_for(struct mesh *mesh, const struct connection *conn, uint64_t now)
{
	uint32_t wire_limit = htobe32((uint32_t)discovery_limit(mesh));
	const struct topology_peer *peer =
	    topology_find(mesh->topology, conn->features.peer_id);
	size_t count = peer == NULL ? 0 : peer->nconns;
	struct connection *sheddable;

	if (mesh->nneighbours > discovery_limit(mesh))
		return false;
	if (!topology_reaches(mesh->topology, conn->features.peer_id))
		count = 0;
	if (count >= discovery_goal(mesh) ||
	    (sheddable = collision_find_sheddable(mesh, count)) == NULL)
		return false;
	if (features_weaved(&sheddable->features))
		connection_send(sheddable, WIRE_FULL,
		    (const uint8_t *)&wire_limit, sizeof(wire_limit));
	connection_writable(sheddable, now);
	connection_end(sheddable, CAUSE_ROOM, now);
	return true;
}

void
mesh_probe(struct mesh *mesh, uint64_t now)
{
	struct connection *conn;

	RB_FOREACH(conn, neighbour_tree, &mesh->neighbours)
		connection_probe(conn, now);
}

static bool
any_probe_unanswered(const struct mesh *mesh)
{
	struct neighbour_tree tree = mesh->neighbours;
	struct connection *conn;

	RB_FOREACH(conn, neighbour_tree, &tree)
		if (conn->probe_deadline != 0)
			return true;
	return false;
}

/*
 * Returns true if there is room for conn. Otherwise *reason is CAUSE_NONE if
 * conn must wait, or says why it is refused. At the limit, tries in this order:
 *
 * 1. End a connection whose peer has already missed a probe.
 * 2. Shed a connection.
 * 3. Probe all neighbours, and let conn wait. Each later call repeats step 1.
 * 4. After the wait, try step 2 again.
 * 5. Refuse conn with WIRE_FULL.
 */
bool
collision_make_room(struct mesh *mesh, struct connection *conn,
    struct reason *reason, uint64_t now)
{
	size_t nneighbours = mesh->nneighbours, limit = discovery_limit(mesh);
	uint32_t wire_limit = htobe32((uint32_t)limit);
	bool waited = conn->state == CONNECTION_HELD;
	struct connection *silent;

	if (nneighbours < limit)
		return true;
	if (nneighbours == limit && (silent = find_silent(mesh, now)) != NULL) {
		connection_end(silent, CAUSE_NO_ANSWER, now);
		return true;
	}
	/*
	 * Searching for a connection to shed is expensive. So search only
	 * before and after the new connection waits, not each time that a peer
	 * answers a probe.
	 */
	if (!waited) {
		if (shed_for(mesh, conn, now))
			return true;
		mesh_probe(mesh, now);
	}
	if (any_probe_unanswered(mesh) && must_wait(conn, now)) {
		reason_set(reason, CAUSE_NONE);
		return false;
	}
	if (waited && shed_for(mesh, conn, now))
		return true;
	reason_set(reason, CAUSE_LIMIT, DETAIL("%u", (uint32_t)limit));
	if (features_weaved(&conn->features))
		connection_send(conn, WIRE_FULL, (const uint8_t *)&wire_limit,
		    sizeof(wire_limit));
	return false;
}

/* Handles WIRE_FULL. Returns false, to end the connection, unless malformed. */
bool
collision_recv_full(const struct connection *conn, const uint8_t *body,
    size_t len, struct reason *reason)
{
	uint32_t limit;

	if (len != sizeof(limit))
		return true;
	/* The peer sheds an established connection, and refuses a new one. */
	if (conn->established) {
		reason_set(reason, CAUSE_ROOM);
		return false;
	}
	memcpy(&limit, body, sizeof(limit));
	reason_set(
	    reason, CAUSE_LIMIT, DETAIL("%u at the peer", be32toh(limit)));
	return false;
}
