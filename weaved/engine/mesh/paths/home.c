/*
 * Keeps the "home" towards each peer: the local address that this host prefers,
 * because it used that address before any fault. If that was the address of the
 * default route, the home follows the default route.
 */
#include "weaved/engine/mesh/paths/paths.h"

static struct ipaddr usual_address(const struct paths *, struct ipaddr);
static struct ipaddr address_of(const struct paths *, const struct home *);
static bool recall(struct paths *, struct connection *, struct ipaddr);

/*
 * Returns the default route's source address in the family of "like", or "like"
 * itself if there is none.
 */
static struct ipaddr
usual_address(const struct paths *paths, struct ipaddr like)
{
	const struct ipaddr *addrs = paths->offer.uplinks.addrs;

	for (size_t i = 0; i < UPLINKS_MAX; i++)
		if (ipaddr_is_set(addrs[i]) &&
		    ipaddr_is_ipv4(addrs[i]) == ipaddr_is_ipv4(like))
			return addrs[i];
	return like;
}

static struct ipaddr
address_of(const struct paths *paths, const struct home *home)
{
	return home->usual ? usual_address(paths, home->addr) : home->addr;
}

/*
 * Restores the home that an earlier connection to the peer had. If the first
 * path is found during a fault, copies the home of another peer that the fault
 * has moved from the default route to "local". Returns false if neither exists.
 */
static bool
recall(struct paths *paths, struct connection *conn, struct ipaddr local)
{
	struct home *home = &path_of(conn)->home;
	const struct home *theirs;
	struct connection *other;

	for (size_t i = 0; i < HOMES_MAX; i++)
		if (paths->homes.saved[i].peer == conn->features.name) {
			*home = paths->homes.saved[i];
			paths->homes.saved[i].peer = PEERNAME_UNKNOWN;
			return true;
		}
	RB_FOREACH(other, neighbour_tree, paths->neighbours) {
		theirs = &path_of(other)->home;
		if (theirs->usual && ipaddr_equal(theirs->used, local) &&
		    ipaddr_is_ipv4(theirs->addr) == ipaddr_is_ipv4(local) &&
		    home_is_away(paths, other, local)) {
			*home = *theirs;
			return true;
		}
	}
	return false;
}

void
home_note(struct paths *paths, struct connection *conn, struct ipaddr local)
{
	struct home *home = &path_of(conn)->home;
	struct ipaddr first = conn->shortcut ? local : conn->local.addr;

	if (home->peer == PEERNAME_UNKNOWN && !recall(paths, conn, first)) {
		home->addr = first;
		home->usual = ipaddr_equal(first, usual_address(paths, first));
	}
	home->peer = conn->features.name;
	home->used = local;
}

bool
home_is_away(
    const struct paths *paths, struct connection *conn, struct ipaddr local)
{
	const struct home *home = &path_of(conn)->home;
	struct ipaddr addr = address_of(paths, home);

	return home->peer != PEERNAME_UNKNOWN && !ipaddr_equal(local, addr) &&
	    offer_has(&paths->offer.own, addr);
}

/*
 * If a connection ends without a fault, its home is not saved, so the next
 * connection chooses a new one. If a connection replaces a shortcut, it keeps
 * the shortcut's home, unless the operator gave the connection's address. Of
 * two connections between the same hosts, chance decides which one stays, so
 * that one keeps the other's home.
 */
void
home_save(struct paths *paths, struct connection *conn)
{
	const struct home *home = &path_of(conn)->home;
	const struct connection *next =
	    connection_to(paths->neighbours, home->peer);

	if (conn->shortcut && next != NULL && next->outbound &&
	    dialer_is_target(paths->dialer, next->remote))
		return;
	if (home->peer != PEERNAME_UNKNOWN &&
	    ((conn->shortcut && next != NULL) || conn->probed != 0 ||
		conn->suspicion != CAUSE_NONE || conn->lost ||
		conn->reason.cause == CAUSE_ADDRESS_LOST ||
		conn->reason.cause == CAUSE_DUPLICATE ||
		!ipaddr_equal(home->used, address_of(paths, home))))
		paths->homes.saved[paths->homes.next++ % HOMES_MAX] = *home;
}
