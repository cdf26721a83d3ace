/* Asks other peers for addresses that they own, but that are in use here. */
#include <sys/param.h>

#include <string.h>

#include "weaved/engine/ipam/allocator_internal.h"

/* After a change of the ring, we ask for at most this many addresses. */
#define RECLAIMS_NEW 256
/*
 * Each address that we get from a peer adds permanent entries to the ring, and
 * a pod can give itself any number of new addresses. So we ask for addresses
 * that no client has requested only while the ring has fewer entries than this.
 */
#define RECLAIM_ENTRIES (RING_ENTRIES_MAX / 4)

bool
conflict_drop_bridge_address(struct ipam *ipam, struct owner *owner)
{
	if (strcmp(owner->id, CTL_EXPOSE_ID) != 0 ||
	    (ipam->ports.any && !ipam->conf.host_ranges) ||
	    !ipam->ops->hide(ipam->arg, owner->addr))
		return false;
	/* A scan in progress must not record the address again. */
	ipam->ports.released = ipam->ports.asked;
	ipam_forget(ipam, owner);
	return true;
}

/*
 * Requests a contested address from the peer whose range contains it. Returns
 * false if there is no route to that peer. Sends nothing, but returns true, if
 * we have left the ring or RECLAIM_ENTRIES forbids the request.
 */
static bool
request_back(struct ipam *ipam, struct owner *owner)
{
	owner->asked = ring_owner(&ipam->ring, owner->addr);
	if (ipam->left ||
	    (owner->port == OWNER_PORT_FOUND &&
		ipam->ring.nentries >= RECLAIM_ENTRIES))
		return true;
	return ipam_request_space(ipam, owner->asked,
	    (struct ip_range){owner->addr, owner->addr + 1});
}

/* Continues at reclaim_index, so that every contested address gets its turn. */
void
conflict_reclaim(struct ipam *ipam)
{
	uint32_t index = 0, asked = 0;
	struct owner *owner;

	for (owner = owners_first(&ipam->owners, NULL); owner != NULL;
	    owner = owners_next(owner, NULL), index++) {
		if (index < ipam->reclaim_index ||
		    !conflict_contested(ipam, owner))
			continue;
		if (asked++ == RECLAIMS_AT_ONCE) {
			ipam->reclaim_index = index;
			return;
		}
		request_back(ipam, owner);
	}
	ipam->reclaim_index = 0;
}

/* Returns true if the last scan missed the owner, and a scan may free it. */
static bool
seems_gone(const struct ipam *ipam, const struct owner *owner, uint64_t now)
{
	return owner->attached_scan != ipam->ports.answered &&
	    !ports_has(ipam, owner) && ports_may_free(owner, true, now);
}

/*
 * Requests contested addresses immediately, because their new owner may assign
 * them until our request arrives. Retries soon, because the owner's ring often
 * arrives a moment before the route to the owner.
 */
void
conflict_reclaim_new(struct ipam *ipam, uint64_t now)
{
	struct owner *owner = owners_first(&ipam->owners, CTL_EXPOSE_ID);
	size_t asked = 0;

	if (owner != NULL && host_ranges_is_outside(ipam, owner->addr))
		conflict_drop_bridge_address(ipam, owner);
	for (owner = owners_first(&ipam->owners, NULL);
	    owner != NULL && asked < RECLAIMS_NEW;
	    owner = owners_next(owner, NULL)) {
		if (!conflict_contested(ipam, owner)) {
			owner->asked = PEER_ID_UNKNOWN;
			continue;
		}
		if (owner->asked == ring_owner(&ipam->ring, owner->addr))
			continue;
		/*
		 * Do not reclaim the address of a container that seems to be
		 * gone; rescan instead.
		 */
		if (seems_gone(ipam, owner, now)) {
			ipam->ports.next =
			    MIN(ipam->ports.next, now + RETRY_MS);
			continue;
		}
		asked++;
		if (request_back(ipam, owner))
			continue;
		owner->asked = PEER_ID_UNKNOWN;
		if (now < ipam->changed_at + IPAM_TICK_MS)
			ipam->reclaim_at = now + RETRY_MS;
	}
}
