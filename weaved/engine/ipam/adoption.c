/*
 * Notes and ends a split brain. A host of the losing ring adopts the winner if
 * may_adopt() allows that; reclaim.c then claims the addresses of its pods.
 */
#include "weaved/engine/ipam/allocator_internal.h"

/*
 * Returns true if no other host depends on our ring, or if this is a node of
 * Kubernetes without pods. Such nodes return from an outage in which new nodes
 * have divided the range again. Plain hosts keep their ring, because two meshes
 * that were joined by mistake can then be separated.
 */
static bool
may_adopt(const struct ipam *ipam)
{
	const uint32_t owned =
	    ring_count_owned(&ipam->ring, ipam->conf.peer_id);
	const bool is_node = ipam->conf.nodes != 0;

	if (owned == 0 || owned == ipam->universe.end - ipam->universe.start)
		return true;
	return is_node && !ipam->ports.any;
}

void
split_brain_evaluate(struct ipam *ipam, uint64_t now)
{
	struct reason why;

	if (ipam->transfer.step != TRANSFER_IDLE || ipam->left ||
	    !split_brain_lost(ipam, &why, now) || !may_adopt(ipam))
		return;
	log_warn("IPAM: this host had divided the addresses apart from the "
		 "mesh, and now uses the mesh's division");
	ring_free(&ipam->ring);
	ipam->ring = ipam->split_brain.ring;
	ipam->ring.peer = ipam->conf.peer_id;
	ipam->split_brain.ring = (struct ring){0};
	ipam->counters.repairs++;
	ipam_ring_changed(ipam, now);
	ipam_announce(ipam, ipam->conf.peer_id, true);
}

void
split_brain_record(
    struct ipam *ipam, uint64_t peer, const struct ring *theirs, uint64_t now)
{
	const bool first = !split_brain_is_known(ipam, now);

	ring_free(&ipam->split_brain.ring);
	ring_copy(&ipam->split_brain.ring, theirs);
	ipam->split_brain.peer = peer;
	ipam->split_brain.last_rx = now;
	if (first)
		duplicates_suspect_all(ipam);
	split_brain_evaluate(ipam, now);
}
