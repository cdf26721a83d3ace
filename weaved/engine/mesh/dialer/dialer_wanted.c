/*
 * Decides which addresses the dialer should dial. The result is in the flags of
 * each struct attempt, above all "wanted". dialer.c decides when to dial.
 *
 * The input is the view, a snapshot of the mesh: view->held lists our
 * connections, and view->found the addresses from discovery.c.
 * dialer_mark_wanted() starts afresh each time, and a later step overrides an
 * earlier one:
 *
 * 1. Invited addresses are wanted (dialer_invite()).
 * 2. The addresses of targets are wanted; see want_target().
 * 3. Discovered addresses are wanted, or unwanted if they have DIALER_IDLE.
 * 4. An address that has a connection is unwanted.
 * 5. So is an address whose last peer is connected, except for the rare dials
 *    of attempt_plan_identify().
 */
#include "weaved/engine/mesh/dialer/dialer_internal.h"

const struct dialer_held *
dialer_connection_of_peer(const struct dialer_view *view, uint64_t peer)
{
	if (peer == PEER_ID_UNKNOWN)
		return NULL;
	for (size_t i = 0; i < view->nheld; i++) {
		if (view->held[i].peer == peer)
			return &view->held[i];
	}
	return NULL;
}

/* Returns true if a peer is connected at this address. */
static bool
is_connected_at(
    const struct dialer_view *view, struct ipaddr addr, bool inbound_only)
{
	for (size_t i = 0; i < view->nheld; i++)
		if (!(inbound_only && view->held[i].outbound) &&
		    view->held[i].peer != PEER_ID_UNKNOWN &&
		    ipaddr_equal(view->held[i].remote.addr, addr))
			return true;
	return false;
}

/*
 * Marks the target's addresses as wanted. Skips an address from which a peer
 * has connected to us, unless the target names a port. Skips IPv6 addresses
 * while one of the target's IPv4 addresses is connected.
 */
static void
want_target(struct dialer *dialer, struct dialer_target *target,
    const struct dialer_view *view, uint64_t now)
{
	struct attempt *attempt;
	struct endpoint at;
	bool by_ipv4 = false;

	for (size_t i = 0; i < target->naddrs && target->has_ipv4; i++)
		by_ipv4 |= ipaddr_is_ipv4(target->addrs[i]) &&
		    is_connected_at(view, target->addrs[i], false);
	for (size_t i = 0; i < target->naddrs; i++) {
		bool ipv6 = ipaddr_is_ipv6(target->addrs[i]);

		at.addr = target->addrs[i];
		at.port = target->port != 0 ? target->port : dialer->port;
		attempt = attempt_find_or_add(dialer, at, now);
		if (attempt == NULL)
			continue;
		attempt->targeted = true;
		if (target->host[0] == '\0') {
			attempt->not_from_dns = true;
			attempt->added |= target->added;
		} else {
			attempt->owner = target;
		}
		if ((target->port != 0 ||
			!is_connected_at(view, at.addr, true)) &&
		    !(ipv6 && by_ipv4))
			attempt->wanted = true;
		if (target->restart && attempt->state != ATTEMPT_DIALLING &&
		    attempt->state != ATTEMPT_CONNECTED)
			attempt_restart(attempt, now);
		/* Give IPv4 a head start. */
		if (ipv6 && attempt->state == ATTEMPT_WAITING &&
		    attempt->try_at < target->ipv6_at)
			attempt->try_at = target->ipv6_at;
	}
	if (target->naddrs > 0)
		target->restart = false;
}

/*
 * Evicts an address in favour of a newly discovered one. Returns false if none
 * can be evicted. view->found begins with the most reliable address, so an
 * address whose "wanted" is still false is less reliable than the new one, or
 * not listed. The search begins at *cursor and advances it, so that all calls
 * together walk the attempts only once.
 */
static bool
evict_unwanted(struct dialer *dialer, struct attempt **cursor)
{
	struct attempt *attempt;

	while ((attempt = *cursor) != NULL) {
		*cursor = RB_NEXT(attempt_tree, &dialer->attempts, attempt);
		if (attempt->wanted || attempt->targeted ||
		    attempt->redial_pending ||
		    attempt->state != ATTEMPT_WAITING)
			continue;
		attempt_drop(dialer, attempt);
		return true;
	}
	return false;
}

/*
 * Adds an address from gossip to those that we dial. Ignores loopback,
 * multicast and broadcast addresses: other hosts choose what gossip contains,
 * and must not be able to make us dial such addresses.
 */
static void
want_found(struct dialer *dialer, const struct dialer_found *found,
    struct attempt **cursor, uint64_t now)
{
	struct attempt *attempt = dialer_attempt_at(dialer, found->at);

	if (!ipaddr_is_dialable(found->at.addr) || found->at.port == 0)
		return;
	if (found->wait == DIALER_IDLE) {
		if (attempt != NULL)
			attempt->wanted = false;
		return;
	}
	if (attempt == NULL) {
		if (dialer->nattempts >= DIALER_FOUND_MAX &&
		    !evict_unwanted(dialer, cursor))
			return;
		attempt = attempt_find_or_add(dialer, found->at, now);
		if (attempt == NULL)
			return;
		/* Round up, so that dials fall due together. */
		if (found->wait > 0)
			attempt->try_at =
			    (now + found->wait) / DIALER_GROUP * DIALER_GROUP +
			    DIALER_GROUP;
	}
	attempt->wanted = true;
	attempt->not_from_dns = true;
	attempt->discovered = true;
	attempt->expected = found->peer;
}

/*
 * Called while the peer that last answered at this address is connected. If it
 * is connected at another address, plans a dial that shows which peer has this
 * address now.
 */
static void
attempt_plan_identify(
    struct attempt *attempt, const struct dialer_held *held, uint64_t now)
{
	if (attempt->state == ATTEMPT_DIALLING)
		return;
	if (!attempt->wanted || !(attempt->targeted || attempt->discovered) ||
	    attempt_is_self(attempt) ||
	    ipaddr_equal(held->remote.addr, attempt->at.addr)) {
		attempt->wanted = false;
		attempt->identify_at = 0;
	} else if (attempt->identify_at == 0) {
		/* Gossip says that another peer has a discovered address. */
		attempt->identify_wait = attempt->targeted
		    ? DIALER_IDENTIFY_FIRST
		    : DIALER_BACKOFF_FIRST;
		attempt->identify_at = now + attempt->identify_wait;
	}
}

/* Clears the marks of the last run, and wants only the invited addresses. */
static void
reset_to_invited(struct dialer *dialer, uint64_t now)
{
	struct attempt *attempt;

	dialer->invitations = 0;
	RB_FOREACH(attempt, attempt_tree, &dialer->attempts) {
		attempt->invited = now < attempt->invited_until;
		if (attempt->invited)
			dialer->invitations++;
		attempt->wanted = attempt->not_from_dns = attempt->invited;
		attempt->targeted = attempt->added = attempt->discovered =
		    false;
		attempt->owner = NULL;
	}
}

/*
 * Cancels the dials of an address that has a connection, and records its peer.
 * An inbound connection has a random port, so its peer is recorded at the
 * default port.
 */
static void
skip_connected_address(struct dialer *dialer, const struct dialer_held *held)
{
	struct attempt *attempt = dialer_attempt_at(dialer, held->remote);

	if (attempt != NULL)
		attempt->wanted = attempt->redial_pending = false;
	else if (!held->outbound)
		attempt = dialer_attempt_at(
		    dialer, (struct endpoint){held->remote.addr, dialer->port});
	if (attempt != NULL && ipaddr_is_set(held->local)) {
		attempt->established_peer = held->peer;
		attempt->local = held->local;
	}
}

/*
 * Stops dialling a peer that is already connected, because each dial would
 * immediately end either the new connection or the old one.
 */
static void
skip_connected_peer(
    struct attempt *attempt, const struct dialer_view *view, uint64_t now)
{
	const struct dialer_held *held;

	if (attempt->redial_pending &&
	    dialer_connection_of_peer(view, attempt->redial_peer) != NULL)
		attempt->redial_pending = false;
	/* Forget a peer that has moved to another address. */
	held = dialer_connection_of_peer(view, attempt->established_peer);
	if (held != NULL && !ipaddr_equal(held->remote.addr, attempt->at.addr))
		attempt->established_peer = PEER_ID_UNKNOWN;
	held = dialer_connection_of_peer(view, attempt->peer);
	if (held != NULL)
		attempt_plan_identify(attempt, held, now);
	else if (attempt->identify_at != 0) {
		attempt->identify_at = 0;
		attempt_clear_failure(attempt, now);
	}
}

void
dialer_mark_wanted(
    struct dialer *dialer, const struct dialer_view *view, uint64_t now)
{
	struct attempt *attempt, *cursor;
	struct dialer_target *target;

	reset_to_invited(dialer, now);
	TAILQ_FOREACH(target, &dialer->targets, entry)
		want_target(dialer, target, view, now);
	cursor = RB_MIN(attempt_tree, &dialer->attempts);
	for (size_t i = 0; i < view->nfound; i++)
		want_found(dialer, &view->found[i], &cursor, now);
	for (size_t i = 0; i < view->nheld; i++)
		skip_connected_address(dialer, &view->held[i]);
	RB_FOREACH(attempt, attempt_tree, &dialer->attempts)
		skip_connected_peer(attempt, view, now);
}

void
dialer_drop_unwanted(struct dialer *dialer)
{
	struct attempt *attempt, *next;

	RB_FOREACH_SAFE(attempt, attempt_tree, &dialer->attempts, next) {
		if (attempt->wanted || attempt->redial_pending ||
		    attempt->state == ATTEMPT_DIALLING ||
		    attempt->state == ATTEMPT_CONNECTED)
			continue;
		if (attempt->targeted || attempt->discovered ||
		    attempt->invited)
			attempt->state = ATTEMPT_SUSPENDED;
		else
			attempt_drop(dialer, attempt);
	}
}
