/*
 * Handles the loss of a local address, and mesh traffic that the host has
 * routed into the overlay.
 */
#include "weaved/engine/mesh/mesh_internal.h"

/*
 * Ends the connections from this local address, and begins a failover for each
 * neighbour among them.
 */
void
mesh_address_lost(struct mesh *mesh, struct ipaddr addr, uint64_t now)
{
	char text[IPADDR_STRLEN];
	struct connection *conn;
	struct reason reason;

	reason_set(&reason, CAUSE_ADDRESS_LOST, ipaddr_format(addr, text));
	RB_FOREACH(conn, connection_tree, &mesh->connections) {
		if (!connection_live(conn) ||
		    !ipaddr_equal(conn->local.addr, addr))
			continue;
		if (conn->added)
			failover_begin(&mesh->paths, conn, now);
		connection_end_reason(conn, &reason, now);
		mesh_wake(mesh);
	}
}

/*
 * Returns true if a packet that has looped into the overlay is our own. A TCP
 * packet is ours if it has a connection's remote address and both its ports. A
 * UDP packet is ours if it goes to a connection's remote address, or comes from
 * one of our addresses. A connection whose peer is the destination is marked as
 * looped.
 *
 * An unguarded pod can forge such packets. So they end only a connection that
 * is still in the handshake, and only if they match its ports.
 */
bool
mesh_own_packet(struct mesh *mesh, bool tcp, struct endpoint from,
    struct endpoint to, uint64_t now)
{
	struct connection *conn;
	bool own = !tcp && offer_has(&mesh->paths.offer.own, from.addr);

	RB_FOREACH(conn, connection_tree, &mesh->connections) {
		own |= !tcp && ipaddr_equal(conn->local.addr, from.addr);
		if (!ipaddr_equal(conn->remote.addr, to.addr) ||
		    (tcp &&
			(conn->remote.port != to.port ||
			    conn->local.port != from.port)))
			continue;
		own = true;
		conn->looped_until = now + CONNECTION_LOOPED;
		if (tcp && !conn->added)
			connection_close_later(conn, CAUSE_THROUGH_OVERLAY);
	}
	return own;
}
