/*
 * Releases addresses for the clients of this host.
 *
 * release_try() removes the records in memory, and keeps copies of them in
 * request->released. The request then waits for the disk (request.c), and ends
 * in release_done(), which reports the addresses as released, or in
 * release_undo(), which restores the records.
 *
 * request->addr selects one address of the id, or all of them if it is 0.
 */
#include "weaved/engine/ipam/allocator_internal.h"

/*
 * Copies the fields that determine when the address is reclaimed automatically.
 */
static void
copy_lifetime(struct owner *to, const struct owner *from)
{
	to->kept = from->kept;
	to->port = from->port;
	to->until = from->until;
}

/*
 * Decides a release, fails it, or leaves it waiting for a scan. A release by
 * hand needs a new scan of the ports, and fails if a port still has one of the
 * addresses. Any release fails if the id has no such address.
 */
void
release_try(struct ipam *ipam, struct request *request, uint64_t now)
{
	const char *id = request->owner;
	struct owner *owner, *next, *copy;
	char text[IPV4_STRLEN];
	struct reason why;

	for (owner = owners_first(&ipam->owners, id);
	    owner != NULL && request->asker == IPAM_BY_HAND;
	    owner = owners_next(owner, id)) {
		if (request->addr != 0 && owner->addr != request->addr)
			continue;
		if (ports_await(ipam, request, now))
			return;
		if (!ports_has(ipam, owner))
			continue;
		reason_set(&why, CAUSE_ADDRESS_ATTACHED,
		    ipv4_format(owner->addr, text));
		request_fail(ipam, request, &why);
		return;
	}
	/* Remove the records, but keep copies for release_undo(). */
	for (owner = owners_first(&ipam->owners, id); owner != NULL;
	    owner = next) {
		next = owners_next(owner, id);
		if (request->addr != 0 && owner->addr != request->addr)
			continue;
		requests_fail_promised(ipam, owner, REASON(ADDRESS_RELEASED));
		if (owners_add(
			&request->released, id, owner->addr, owner->len)) {
			copy = owners_find(&request->released, id, owner->addr);
			copy_lifetime(copy, owner);
		}
		ipam_forget(ipam, owner);
		ipam->ports.released = ipam->ports.asked;
		request->count++;
	}
	ipam->counters.releases += request->count;
	if (request->count == 0)
		request_fail(ipam, request, REASON(ADDRESS_NONE));
	else
		request_decide(ipam, request, 0, 0, true, now);
}

/*
 * Restores the records that the request has removed, except those whose address
 * in our ranges is no longer free.
 */
void
release_undo(struct ipam *ipam, struct request *request)
{
	struct owner *owner, *restored;

	for (owner = owners_first(&request->released, NULL); owner != NULL;
	    owner = owners_next(owner, NULL)) {
		if (ring_owner(&ipam->ring, owner->addr) ==
			ipam->conf.peer_id &&
		    !space_claim(&ipam->space, owner->addr))
			continue;
		owners_add(&ipam->owners, owner->id, owner->addr, owner->len);
		restored = owners_find(&ipam->owners, owner->id, owner->addr);
		if (restored != NULL)
			copy_lifetime(restored, owner);
		ipam_changed(ipam);
	}
	owners_free(&request->released);
}

/*
 * Reports each released address. The last argument of ops->released() is true
 * if the ring gives the address to no peer, and it still has a record here.
 */
void
release_done(struct ipam *ipam, const struct request *request)
{
	struct owner *owner;

	for (owner = owners_first(&request->released, NULL); owner != NULL;
	    owner = owners_next(owner, NULL))
		ipam->ops->released(ipam->arg, owner->id, owner->addr,
		    ring_owner(&ipam->ring, owner->addr) == PEER_ID_UNKNOWN &&
			owners_find_addr(&ipam->owners, owner->addr) != NULL);
}
