/*
 * Handles claims: requests for one particular address. They wait in the queue
 * of request.c, and obey rule 1 of allocate.c.
 *
 * A claim succeeds if the id has the address already, if the address is free in
 * our ranges, or if it is outside the IP allocation range. It fails if another
 * id has the address, unless that is recorded only under the name of a bridge
 * port. If a peer owns the address, we ask that peer for it. The claim then
 * fails if the peer denies it, or after CLAIM_ROUTE_MS without a route.
 */
#include <string.h>

#include "common/podid.h"
#include "weaved/engine/ipam/allocator_internal.h"

static void claim_from_peer(
    struct ipam *, struct request *, uint64_t, uint64_t);

/*
 * If the address is recorded for a bridge port, records it for request->owner
 * instead, and returns true. This need not be undone if the request fails,
 * because the address stays in use.
 */
static bool
take_over_port_address(
    struct ipam *ipam, struct request *request, struct owner *owner)
{
	if ((request->asker != IPAM_RUNNING &&
		request->asker != IPAM_BY_HAND) ||
	    strncmp(owner->id, CTL_PORT_ID, strlen(CTL_PORT_ID)) != 0)
		return false;
	owners_remove(&ipam->owners, owner);
	owners_add(&ipam->owners, request->owner, request->addr, request->len);
	ipam_changed(ipam);
	return true;
}

/* Returns true if the client is a pod that does not use the address yet. */
static bool
is_starting(enum ipam_asker asker)
{
	return asker == IPAM_POD || asker == IPAM_BRIDGED ||
	    asker == IPAM_UNBRIDGED;
}

/*
 * Records the address for the request, and decides the request. "in_space" is
 * true if the caller has taken the address from our free addresses.
 */
static void
record_claim(
    struct ipam *ipam, struct request *request, bool in_space, uint64_t now)
{
	if (!owners_add(
		&ipam->owners, request->owner, request->addr, request->len)) {
		if (in_space)
			space_release(&ipam->space, request->addr, NULL);
		request_fail(ipam, request, REASON(IPAM_ADDRESSES));
		return;
	}
	/* A container that asks for a fixed address will want it again. */
	if (in_space && is_starting(request->asker) &&
	    podid_is_pod(request->owner))
		space_mark_fixed(&ipam->space, request->addr);
	ipam->counters.claims++;
	request_decide(ipam, request, request->addr, request->len, true, now);
}

/*
 * Returns true if the claim has to wait for a trusted ring or for a scan, or
 * has been refused and freed. "owner" is the record of the address, or NULL.
 */
static bool
block_claim(struct ipam *ipam, struct request *request,
    const struct owner *owner, uint64_t now)
{
	bool needs_scan;

	if (request_block_on_ring(ipam, request, owner, now))
		return true;
	/*
	 * Rescan first: the recorded owner may be gone, or a foreign port may
	 * have taken the address since the last scan.
	 */
	if (owner != NULL)
		needs_scan = ports_may_free(owner, true, now);
	else
		needs_scan = ipam->ports.foreign;
	return needs_scan && ports_await(ipam, request, now);
}

/* Decides the claim of an address that has a record on this host. */
static void
claim_recorded(struct ipam *ipam, struct request *request, struct owner *owner,
    uint64_t now)
{
	struct reason why;

	if (strcmp(owner->id, request->owner) == 0 ||
	    take_over_port_address(ipam, request, owner)) {
		request_decide(
		    ipam, request, request->addr, request->len, false, now);
		return;
	}
	reason_set(&why, CAUSE_ADDRESS_OWNED, owner->id);
	request_fail(ipam, request, &why);
}

/* Claims an address of the allocation range that has no record here. */
static void
claim_unrecorded(struct ipam *ipam, struct request *request, uint64_t now)
{
	const uint64_t peer = ring_owner(&ipam->ring, request->addr);

	if (!ipam_has_ring(ipam))
		request_await_ring(ipam, request);
	else if (peer != ipam->conf.peer_id)
		claim_from_peer(ipam, request, peer, now);
	else if (space_claim(&ipam->space, request->addr))
		record_claim(ipam, request, true, now);
	else
		request_fail(ipam, request, REASON(ADDRESS_USED));
}

void
claim_try(struct ipam *ipam, struct request *request, uint64_t now)
{
	uint32_t addr = request->addr;
	bool inside = addr >= ipam->universe.start && addr < ipam->universe.end;
	struct owner *owner;

	owner = inside ? owners_find_addr(&ipam->owners, addr)
		       : owners_find(&ipam->owners, request->owner, addr);
	if (inside && block_claim(ipam, request, owner, now))
		return;
	if (owner != NULL)
		claim_recorded(ipam, request, owner, now);
	else if (inside)
		claim_unrecorded(ipam, request, now);
	else
		record_claim(ipam, request, false, now);
}

/*
 * Asks the peer that owns the address for it. The request stays in the queue,
 * unless it fails because of host-ranges or a lasting lack of a route.
 */
static void
claim_from_peer(
    struct ipam *ipam, struct request *request, uint64_t peer, uint64_t now)
{
	struct ip_range range = {request->addr, request->addr + 1};
	char text[IPAM_PEER_TEXT];

	if (ipam->conf.host_ranges) {
		request_fail(ipam, request, REASON(ADDRESS_NOT_ASSIGNED));
		return;
	}
	ipam_peer_text(ipam, peer, text, sizeof(text));
	if (ipam_request_space(ipam, peer, range)) {
		request->unreachable_since = 0;
		reason_set(&request->reason, CAUSE_ADDRESS_ASKED, text);
		return;
	}
	reason_set(&request->reason, CAUSE_ADDRESS_UNREACHABLE, text);
	if (request->unreachable_since == 0)
		request->unreachable_since = now;
	else if (now - request->unreachable_since >= CLAIM_ROUTE_MS)
		request_fail(ipam, request, &request->reason);
}
