/*
 * The mesh's functions for the overlay: queries, and reports about connections.
 */
#include "weaved/engine/mesh/mesh_internal.h"

/*
 * ms without an answer over TCP after which the overlay learns that the peer is
 * silent
 */
#define SILENT_AFTER 1000
/*
 * Datagrams are dropped while more bytes wait in a connection, so that gossip
 * and probes do not wait long behind them.
 */
#define DATAGRAMS_WAITING (256u << 10)
#define DATAGRAMS_PROBE 1000 /* ms between probes while frames go by TCP */
#define ROUTES_SPREAD 300 /* ms in which most peers learn of a change */

/*
 * Sends a message of the overlay. A WIRE_DATAGRAM with data carries frames over
 * TCP: it also marks a path as wanted, probes the connection at intervals, and
 * is dropped if too much output waits.
 */
void
mesh_overlay_send(struct mesh *mesh, uint32_t conn, uint8_t tag,
    const uint8_t *body, size_t len, uint64_t now)
{
	struct connection *found = mesh_connection_mark_dirty(mesh, conn);
	bool datagram = tag == WIRE_DATAGRAM && len > 0;

	if (found == NULL)
		return;
	if (datagram && now >= path_of(found)->probe_due) {
		path_of(found)->probe_due = now + DATAGRAMS_PROBE;
		path_of(found)->punch.wanted = now;
		connection_probe(found, now);
	}
	if (datagram && connection_pending(found) > DATAGRAMS_WAITING)
		mesh->datagrams_dropped++;
	else
		connection_send(found, tag, body, len);
}

void
mesh_overlay_established(struct mesh *mesh, uint32_t conn, uint64_t now)
{
	struct connection *found = mesh_connection_mark_dirty(mesh, conn);

	if (found == NULL)
		return;
	found->overlay_up = true;
	found->suspicion = CAUSE_NONE;
}

void
mesh_overlay_set_suspicion(
    struct mesh *mesh, uint32_t conn, enum cause cause, uint64_t now)
{
	struct connection *found;

	found = mesh_connection_mark_dirty(mesh, conn);
	if (found == NULL)
		return;
	found->suspicion = cause != CAUSE_NONE && now < found->looped_until
	    ? CAUSE_THROUGH_OVERLAY
	    : cause;
}

bool
mesh_overlay_probe(
    struct mesh *mesh, uint32_t conn, uint64_t *reached, uint64_t now)
{
	struct connection *found = mesh_connection_mark_dirty(mesh, conn);

	if (found == NULL)
		return false;
	*reached = found->peer_rx_count;
	/* Clear the count, or the next answer would look like progress. */
	found->peer_rx_count = 0;
	connection_probe(found, now);
	if (found->shortcut)
		path_probe(&mesh->paths, found->features.peer_id, now);
	return connection_silent(found, now + CONNECTION_PROBE - SILENT_AFTER);
}

bool
mesh_overlay_paused(const struct mesh *mesh, uint32_t conn)
{
	struct connection *found = connection_find(&mesh->connections, conn);

	return found != NULL && found->probe_deadline != 0 &&
	    found->suspicion != CAUSE_UDP_SENT &&
	    !connection_retransmits(found);
}

void
mesh_overlay_failed(
    struct mesh *mesh, uint32_t conn, enum cause cause, uint64_t now)
{
	struct connection *found = mesh_connection_mark_dirty(mesh, conn);

	if (found != NULL)
		connection_close_later(found, cause);
}

bool
mesh_peer_known(const struct mesh *mesh, uint64_t peer)
{
	return topology_find(mesh->topology, peer) != NULL;
}

bool
mesh_peer_is_member(const struct mesh *mesh, uint64_t peer)
{
	return mesh_peer_known(mesh, peer) &&
	    !nameset_has(&mesh->evicted_peers, peer);
}

uint64_t
mesh_next_hop(const struct mesh *mesh, uint64_t peer)
{
	if (nameset_has(&mesh->evicted_peers, peer))
		return PEER_ID_UNKNOWN;
	return routes_unicast(mesh->routes, ROUTES_ESTABLISHED, peer);
}

size_t
mesh_broadcast_hops(
    const struct mesh *mesh, uint64_t source, const uint64_t **hops)
{
	return routes_broadcast(mesh->routes, ROUTES_ESTABLISHED, source, hops);
}

static bool
announces_established(const struct topology_peer *peer, uint64_t other)
{
	const struct topology_conn *conn = topology_conn_find(peer, other);

	return conn != NULL && conn->established;
}

bool
mesh_any_relayed(const struct mesh *mesh, uint64_t source,
    bool (*test)(void *, uint64_t), void *arg)
{
	const struct topology_peer *from =
	    topology_find(mesh->topology, source);
	const struct topology_peer *peer = topology_first(mesh->topology);

	for (; from != NULL && peer != NULL; peer = topology_next(peer))
		if (peer != from &&
		    !(announces_established(from, peer->peer_id) &&
			announces_established(peer, source)) &&
		    test(arg, peer->peer_id))
			return true;
	return false;
}

uint64_t
mesh_routes_settled_at(const struct mesh *mesh)
{
	return (mesh->routes_due != 0 ? mesh->routes_due : mesh->routes_last) +
	    ROUTES_SPREAD;
}

bool
mesh_any_behind(const struct mesh *mesh, uint64_t source, uint64_t hop,
    bool (*test)(void *, uint64_t), void *arg)
{
	return routes_any_behind(mesh->routes, source, hop, test, arg);
}

uint64_t
mesh_peer_uid(const struct mesh *mesh, uint64_t peer)
{
	const struct topology_peer *found = topology_find(mesh->topology, peer);

	return found != NULL && routes_reaches(mesh->routes, ROUTES_ALL, peer)
	    ? found->uid
	    : 0;
}

bool
mesh_trusts(const struct mesh *mesh, struct ipaddr addr)
{
	return ipnet_any_contains(
	    mesh->conf.trusted, mesh->conf.ntrusted, addr);
}

uint32_t
mesh_short_id(const struct mesh *mesh, uint64_t peer)
{
	const struct topology_peer *found = topology_find(mesh->topology, peer);

	if (found == NULL || !found->has_short_id ||
	    topology_short_id_owner(mesh->topology, found->short_id) != peer)
		return SHORT_ID_MAX + 1;
	return found->short_id;
}

uint64_t
mesh_short_id_owner(const struct mesh *mesh, uint16_t short_id)
{
	return topology_short_id_owner(mesh->topology, short_id);
}

uint64_t
mesh_routes_version(const struct mesh *mesh)
{
	return mesh->routes_version;
}

void
mesh_forget_peers(struct mesh *mesh, const uint64_t *peers, size_t n)
{
	if (n > 0)
		mesh->ops->overlay_peers_gone(mesh->overlay, peers, n);
	for (size_t i = 0; i < n; i++)
		shortcut_forget(&mesh->paths, peers[i]);
	for (size_t i = 0; i < n && mesh->gossip.local.local; i++)
		mesh->gossip.ops->peer_gone(mesh->gossip.arg, peers[i]);
}
