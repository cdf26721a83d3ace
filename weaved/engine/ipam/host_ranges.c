/*
 * With the setting host-ranges, the peers do not share a ring. Each host builds
 * its own ring from the configured ranges, and neither saves it nor sends it to
 * others. Unassigned addresses belong to PEER_ID_UNKNOWN.
 */
#include <sys/param.h>

#include "weaved/engine/ipam/allocator_internal.h"

static bool
append(struct ring *ring, uint32_t token, uint64_t peer)
{
	return ring_append(
	    ring, &(struct ring_entry){.peer = peer, .token = token});
}

/*
 * Replaces the ring by one made from the list, which must be in ascending
 * order. Each gap gets an entry of PEER_ID_UNKNOWN. Returns false, and changes
 * nothing, if the ring cannot be built.
 */
bool
ipam_assign(
    struct ipam *ipam, const struct ipam_share *list, size_t n, uint64_t now)
{
	uint32_t next = ipam->universe.start;
	struct ring ring;
	bool ok = true;

	ring_init(&ring, ipam->universe, ipam->conf.peer_id);
	for (size_t i = 0; i < n && ok; i++) {
		uint32_t start = MAX(list[i].range.start, ring.start);
		uint32_t end = MIN(list[i].range.end, ring.end);

		if (start >= end)
			continue;
		ok = (start == next || append(&ring, next, PEER_ID_UNKNOWN)) &&
		    append(&ring, start, list[i].peer);
		next = end;
	}
	if (!ok || (next < ring.end && !append(&ring, next, PEER_ID_UNKNOWN))) {
		ring_free(&ring);
		return false;
	}
	ring_free(&ipam->ring);
	ipam->ring = ring;
	ipam_ring_changed(ipam, now);
	return true;
}

size_t
host_ranges_warnings(const struct ipam *ipam, struct reason list[2])
{
	char addr[IPV4_STRLEN];
	struct owner *owner;
	size_t n = 0;

	for (owner = owners_first(&ipam->owners, NULL); owner != NULL && n == 0;
	    owner = owners_next(owner, NULL))
		if (host_ranges_is_outside(ipam, owner->addr))
			reason_set(&list[n++], CAUSE_RANGES_OUTSIDE,
			    ipv4_format(owner->addr, addr));
	if (ipam->conf.host_ranges && ipam->space.owned.n > 0 &&
	    space_count_free(
		&ipam->space, ipam_host_addresses(ipam->conf.subnet)) == 0)
		reason_set(&list[n++], CAUSE_RANGES_FULL);
	return n;
}
