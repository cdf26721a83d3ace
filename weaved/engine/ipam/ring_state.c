/* Tells whether this host has a ring, and whether it may rely on it. */
#include "weaved/engine/ipam/allocator_internal.h"

bool
ipam_has_ring(const struct ipam *ipam)
{
	return ipam->ring.nentries > 0;
}

uint64_t
ipam_owner(const struct ipam *ipam, uint32_t addr)
{
	return ring_owner(&ipam->ring, addr);
}

bool
ipam_is_shared(const struct ring *ring)
{
	for (size_t i = 0; i < ring->nentries; i++)
		if (ring->entries[i].peer != ring->peer)
			return true;
	return false;
}

bool
ipam_knows_of_peers(const struct ipam *ipam)
{
	return ipam->conf.had_peers || ipam->nnicknames > 1 ||
	    ipam_is_shared(&ipam->ring) || ipam->ops->targets(ipam->arg) > 0;
}

/*
 * Returns true if peers may have a newer ring than ours. A host with a damaged
 * state file must assume so, because it may not know whether it had peers.
 */
static bool
may_share_ring(const struct ipam *ipam)
{
	if (ipam->conf.damaged)
		return true;
	return ipam_has_ring(ipam) ? ipam_knows_of_peers(ipam)
				   : ipam->conf.had_peers;
}

/*
 * Returns why we still wait for a peer's ring after the start, or CAUSE_NONE.
 * There is no wait once such a ring has come, or if no peer can have a newer
 * one. Otherwise the first of these applies:
 *
 *   CAUSE_IPAM_SHUT_OUT   a peer runs, but refuses our password
 *   CAUSE_IPAM_LISTENING  the time conf.listen has not passed yet
 *   CAUSE_IPAM_RESTORED   our ring is from a backup, and we know of other hosts
 */
enum cause
ipam_wait_cause(const struct ipam *ipam, uint64_t now)
{
	if (ipam->synced || !may_share_ring(ipam))
		return CAUSE_NONE;
	if (ipam->refused)
		return CAUSE_IPAM_SHUT_OUT;
	if (now < ipam->started + ipam->conf.listen)
		return CAUSE_IPAM_LISTENING;
	if (ipam->conf.restored &&
	    (ipam_is_shared(&ipam->ring) || ipam->remembers))
		return CAUSE_IPAM_RESTORED;
	return CAUSE_NONE;
}

bool
ipam_awaits_ring(const struct ipam *ipam, uint64_t now)
{
	return ipam_wait_cause(ipam, now) != CAUSE_NONE;
}

void
ipam_set_remembers(struct ipam *ipam, bool remembers)
{
	ipam->remembers = remembers;
}

bool
ipam_is_synced(const struct ipam *ipam)
{
	return ipam->synced;
}

void
ipam_set_refused(struct ipam *ipam, bool refused)
{
	ipam->refused = refused;
}

bool
transfer_is_committing(const struct ipam *ipam)
{
	return ipam->transfer.step != TRANSFER_IDLE &&
	    ipam->transfer.step != TRANSFER_ASKING;
}

bool
conflict_contested(const struct ipam *ipam, const struct owner *owner)
{
	uint64_t peer = ring_owner(&ipam->ring, owner->addr);

	return peer != PEER_ID_UNKNOWN && peer != ipam->conf.peer_id;
}

bool
host_ranges_is_outside(const struct ipam *ipam, uint32_t addr)
{
	return ipam->conf.host_ranges && ipam->space.owned.n > 0 &&
	    addr >= ipam->universe.start && addr < ipam->universe.end &&
	    ring_owner(&ipam->ring, addr) != ipam->conf.peer_id;
}
