/*
 * Tracks the preferred source address towards each peer: the local address that
 * this host used before any fault. If that was the address of the default
 * route, the preference follows the default route.
 */
#include "weaved/engine/mesh/paths/paths.h"

/*
 * Returns the default route's source address in the family of "like", or "like"
 * itself if there is none.
 */
static struct ipaddr
default_route_src(const struct paths *paths, struct ipaddr like)
{
	const struct ipaddr *addrs = paths->offer.uplinks.addrs;

	for (size_t i = 0; i < UPLINKS_MAX; i++)
		if (ipaddr_is_set(addrs[i]) &&
		    ipaddr_is_ipv4(addrs[i]) == ipaddr_is_ipv4(like))
			return addrs[i];
	return like;
}

/* Returns the source address that is preferred now. */
static struct ipaddr
preferred_address(
    const struct paths *paths, const struct preferred_src *preferred_src)
{
	return preferred_src->follows_default
	    ? default_route_src(paths, preferred_src->addr)
	    : preferred_src->addr;
}

/*
 * Restores the preferred source of an earlier connection to the peer. If the
 * first path is found during a fault, copies the preference of another peer
 * that the fault has moved from the default route to "local". Returns false if
 * neither exists.
 */
static bool
restore_preference(
    struct paths *paths, struct connection *conn, struct ipaddr local)
{
	struct preferred_src *preferred_src = &path_of(conn)->preferred_src;
	const struct preferred_src *theirs;
	struct connection *other;

	for (size_t i = 0; i < SAVED_SRCS_MAX; i++)
		if (paths->saved_srcs.list[i].peer == conn->features.peer_id) {
			*preferred_src = paths->saved_srcs.list[i];
			paths->saved_srcs.list[i].peer = PEER_ID_UNKNOWN;
			return true;
		}
	RB_FOREACH(other, neighbour_tree, paths->neighbours) {
		theirs = &path_of(other)->preferred_src;
		if (theirs->follows_default &&
		    ipaddr_equal(theirs->used, local) &&
		    ipaddr_is_ipv4(theirs->addr) == ipaddr_is_ipv4(local) &&
		    preferred_src_is_backup(paths, other, local)) {
			*preferred_src = *theirs;
			preferred_src->remote = path_dial_address(paths, conn);
			return true;
		}
	}
	return false;
}

/*
 * Ranks the connection's remote address. That depends on whether the connection
 * has left the configured network, which is the network of an earlier
 * connection to a target. It has if our local address differs from that
 * connection's. In Kubernetes the targets follow each change of a node's
 * address, so there the local address is not compared.
 */
enum address_rank
preferred_src_rank(const struct paths *paths, const struct connection *conn)
{
	struct ipaddr local =
	    dialer_local_address(paths->dialer, conn->features.peer_id);
	bool given =
	    dialer_is_target(paths->dialer, path_dial_address(paths, conn));
	bool has_left = ipaddr_is_set(local) &&
	    (paths->conf->kubernetes || !ipaddr_equal(local, conn->local.addr));

	return address_rank(
	    given ? ADDRESS_GIVEN : ADDRESS_FOUND, conn->encrypted, has_left);
}

/*
 * Records that frames to the peer now leave from "local". If the peer has no
 * preference yet, it gets the source address with which the connection began.
 * A connection at a configured target's address also replaces a preference that
 * came from discovery.
 */
void
preferred_src_record(
    struct paths *paths, struct connection *conn, struct ipaddr local)
{
	struct preferred_src *preferred_src = &path_of(conn)->preferred_src;
	struct ipaddr first = conn->shortcut ? local : conn->local.addr;
	struct endpoint remote = path_dial_address(paths, conn);

	if ((preferred_src->peer == PEER_ID_UNKNOWN &&
		!restore_preference(paths, conn, first)) ||
	    (dialer_is_target(paths->dialer, remote) &&
		!dialer_is_target(paths->dialer, preferred_src->remote))) {
		preferred_src->remote = remote;
		preferred_src->addr = first;
		preferred_src->follows_default =
		    ipaddr_equal(first, default_route_src(paths, first));
	}
	preferred_src->peer = conn->features.peer_id;
	preferred_src->used = local;
}

/*
 * Returns true if "local" stands in for a preferred address that we still have.
 */
bool
preferred_src_is_backup(
    const struct paths *paths, struct connection *conn, struct ipaddr local)
{
	const struct preferred_src *preferred_src =
	    &path_of(conn)->preferred_src;
	struct ipaddr addr = preferred_address(paths, preferred_src);

	return preferred_src->peer != PEER_ID_UNKNOWN &&
	    !ipaddr_equal(local, addr) && offer_has(&paths->offer.own, addr);
}

static bool
ends_by_fault(const struct connection *conn)
{
	return conn->probe_deadline != 0 || conn->suspicion != CAUSE_NONE ||
	    conn->lost || conn->reason.cause == CAUSE_ADDRESS_LOST;
}

/*
 * If a connection ends without a fault, its preferred source is not saved, so
 * the next connection chooses a new one. A connection that replaces a shortcut
 * inherits the shortcut's preference. So does the survivor of a connection
 * collision, because chance decides which one survives.
 */
void
preferred_src_save(struct paths *paths, struct connection *conn)
{
	const struct preferred_src *preferred_src =
	    &path_of(conn)->preferred_src;
	const struct connection *next =
	    connection_to(paths->neighbours, preferred_src->peer);
	const bool has_successor = (conn->shortcut && next != NULL) ||
	    conn->reason.cause == CAUSE_DUPLICATE;
	const bool on_backup = !ipaddr_equal(
	    preferred_src->used, preferred_address(paths, preferred_src));

	if (preferred_src->peer != PEER_ID_UNKNOWN &&
	    (ends_by_fault(conn) || on_backup || has_successor))
		paths->saved_srcs
		    .list[paths->saved_srcs.next++ % SAVED_SRCS_MAX] =
		    *preferred_src;
}
