/*
 * Reconciles the recorded addresses with the ports of the bridge. The ports are
 * authoritative: an address that a port has is recorded, whatever the state
 * file said, and the address of a container that is gone is freed. One reading
 * of the ports is called a scan. Scans are numbered, because the result of a
 * scan says nothing about addresses that were assigned after it began.
 *
 * A record (struct owner) gives an address to an id. A scan has one row for
 * each address of each port. If a scan finds neither a record's port nor its
 * address, owner->port decides when the address is freed:
 *
 *   OWNER_PORT_COMING   ATTACH_MS after it was assigned
 *   OWNER_PORT_UNKNOWN  likewise, but only if it is wanted
 *   OWNER_PORT_SEEN,    GONE_MS after a scan last found it, or immediately
 *   OWNER_PORT_FOUND    if it is wanted
 *   OWNER_PORT_NEVER    never
 *
 * An address is wanted if is_wanted() or is_exhausted() is true. Scans never
 * free an address that was allocated by hand, or to an id that is not a pod's.
 *
 * ipam->ports.asked is the number of the last scan that was requested, and
 * ipam->ports.answered that of the last result. ipam_set_ports() handles a
 * result: it confirms records, records unknown addresses, frees those that are
 * gone, and resumes the requests that have waited for the scan.
 */
#include <string.h>

#include "common/podid.h"
#include "weaved/engine/ipam/allocator_internal.h"

/*
 * Returns true if the record is outdated, for example because the state file
 * was restored from a backup. "port_id" names the port that has the owner's
 * address, and the owner's own port does not have it.
 *
 * A port that weaved has not made has no container's id. It may still belong to
 * the owner: Weave Net names a port "vethwepl" plus a prefix of the container's
 * id.
 */
static bool
record_is_outdated(const struct owner *owner, const char *port_id)
{
	static const char prefix[] = CTL_PORT_ID "vethwepl";
	const size_t len = sizeof(prefix) - 1;

	if (owner->port == OWNER_PORT_FOUND)
		return true;
	if (owner->kept || !podid_is_pod(owner->id))
		return false;
	/* The address is at another container's port, not a foreign one. */
	if (strncmp(port_id, CTL_PORT_ID, strlen(CTL_PORT_ID)) != 0)
		return true;
	/*
	 * A port of unknown origin may be the owner's, unless we have seen the
	 * owner with a port of its own.
	 */
	if (strncmp(port_id, prefix, len) != 0 || port_id[len] == '\0')
		return owner->port == OWNER_PORT_SEEN;
	/* Weave Net's port: outdated if it names another container. */
	return strchr(owner->id, '/') == NULL &&
	    podid_is_of(owner->id, "weave") &&
	    strncmp(owner->id, port_id + len, strlen(port_id + len)) != 0;
}

/*
 * Marks the records that this row of a scan confirms. An assigned address lasts
 * as long as the container's port, even if the container removes the address
 * for a while. An address that was only found, such as that of a virtual
 * router, lasts as long as the port has it.
 */
static void
confirm_records(struct ipam *ipam, const struct ipam_in_use *row, uint32_t scan)
{
	struct owner *owner;

	for (owner = owners_first(&ipam->owners, row->id); owner != NULL;
	    owner = owners_next(owner, row->id)) {
		if (owner->port == OWNER_PORT_FOUND && !row->hidden &&
		    owner->addr != row->addr)
			continue;
		owner->attached_scan = scan;
		if (owner->assigned_scan >= scan || !podid_is_pod(owner->id))
			continue;
		/* A change from OWNER_PORT_COMING can be saved later. */
		if (owner->port == OWNER_PORT_UNKNOWN)
			ipam_changed(ipam);
		if (owner->port != OWNER_PORT_FOUND)
			owner->port = OWNER_PORT_SEEN;
	}
}

/*
 * Records the address in this row, if it has no valid record. Returns true if a
 * record was added.
 */
static bool
record_address(struct ipam *ipam, const struct ipam_in_use *row, uint32_t scan,
    uint64_t now)
{
	struct owner *owner = owners_find_addr(&ipam->owners, row->addr);

	/*
	 * Keep a record that the scan confirms, or that is newer than the scan.
	 */
	if (owner != NULL &&
	    (owner->attached_scan == scan || owner->assigned_scan >= scan ||
		!record_is_outdated(owner, row->id)))
		return false;
	/* The container may have been detached while the scan was running. */
	if (owner == NULL && ipam->ports.released >= scan && !row->foreign)
		return false;
	if (owner != NULL)
		owners_remove(&ipam->owners, owner);
	if (!owners_add(&ipam->owners, row->id, row->addr, row->len)) {
		log_problem(&ipam->ports.log_full,
		    "IPAM: too many addresses are in use on this host, so some "
		    "of them may be assigned a second time");
		return false;
	}
	owner = owners_find(&ipam->owners, row->id, row->addr);
	owner->port = OWNER_PORT_FOUND;
	owner->until = now + GONE_MS;
	owner->attached_scan = scan;
	space_claim(&ipam->space, row->addr);
	return true;
}

/* Counts the row's port, number "port", as a holder of the row's address. */
static void
count_holder(struct ipam *ipam, const struct ipam_in_use *row, uint32_t port,
    uint32_t scan)
{
	struct owner *owner = owners_find_addr(&ipam->owners, row->addr);

	if (owner == NULL)
		return;
	/*
	 * The row of a hidden port does not count as a second holder: it comes
	 * from the ARP table, which may list an address that has moved.
	 */
	if (owner->listed_scan != scan)
		owner->holders = 1;
	else if (!row->hidden && owner->holder != port)
		owner->holders++;
	owner->listed_scan = scan;
	owner->holder = port;
}

/*
 * Updates the records from the result of a scan, and counts on how many ports
 * each address was found.
 */
static void
apply_scan(struct ipam *ipam, const struct ipam_in_use *list, size_t n,
    uint32_t scan, uint64_t now)
{
	size_t recorded = 0;
	uint32_t port = 0;

	ipam->ports.answered = scan;
	ipam->ports.foreign = ipam->ports.any = false;
	for (size_t i = 0; i < n; i++)
		confirm_records(ipam, &list[i], scan);
	for (const struct ipam_in_use *row = list; row < list + n; row++) {
		/* The rows of one port follow each other; number the ports. */
		if (row > list && strcmp(row->id, row[-1].id) != 0)
			port++;
		ipam->ports.foreign |= row->foreign;
		ipam->ports.any |= strcmp(row->id, CTL_EXPOSE_ID) != 0;
		if (row->addr < ipam->universe.start ||
		    row->addr >= ipam->universe.end)
			continue;
		if (record_address(ipam, row, scan, now))
			recorded++;
		count_holder(ipam, row, port, scan);
	}
	if (recorded == 0)
		return;
	log_info("IPAM: claimed %zu addresses that were in use on this host",
	    recorded);
	ipam_changed(ipam);
}

void
ipam_set_in_use(
    struct ipam *ipam, const struct ipam_in_use *list, size_t n, uint64_t now)
{
	apply_scan(ipam, list, n, ++ipam->ports.asked, now);
}

/*
 * Returns true if we have no free address for a waiting request, or in the
 * default subnet. The latter counts even if no local client waits: other peers
 * may need addresses, but do not ask us while our ranges are full.
 */
static bool
is_exhausted(const struct ipam *ipam)
{
	const struct request *request;

	if (!ipam_has_ring(ipam))
		return false;
	TAILQ_FOREACH(request, &ipam->waiting, entry)
		if (request->kind == REQUEST_ALLOCATE &&
		    space_count_free(&ipam->space,
			ipam_host_addresses(request->subnet)) == 0)
			return true;
	return space_count_free(
		   &ipam->space, ipam_host_addresses(ipam->conf.subnet)) == 0;
}

/*
 * Returns true if a client or a peer asks for this very address, if its
 * container starts again, or if it lies in the range of another peer.
 */
static bool
is_wanted(const struct ipam *ipam, const struct owner *owner)
{
	const struct request *request;

	TAILQ_FOREACH(request, &ipam->waiting, entry)
		if (ports_is_namesake(ipam, request, owner) ||
		    (request->kind == REQUEST_CLAIM &&
			request->addr == owner->addr))
			return true;
	return donor_has_request(ipam, owner->addr) ||
	    conflict_contested(ipam, owner);
}

/* Frees the addresses of containers that the last scan has not found. */
static void
free_gone(struct ipam *ipam, uint64_t now)
{
	const uint32_t scan = ipam->ports.answered;
	const bool exhausted = is_exhausted(ipam);
	struct owner *owner, *next;
	uint32_t count = 0;

	for (owner = owners_first(&ipam->owners, NULL); owner != NULL;
	    owner = next) {
		next = owners_next(owner, NULL);
		if (owner->attached_scan == scan ||
		    owner->listed_scan == scan) {
			if (ports_have_seen(owner))
				owner->until = now + GONE_MS;
		} else if (owner->assigned_scan < scan &&
		    ports_may_free(
			owner, exhausted || is_wanted(ipam, owner), now)) {
			ipam_forget(ipam, owner);
			count++;
		}
	}
	if (count > 0)
		log_info(
		    "IPAM: released %u addresses of containers that are gone",
		    count);
	ipam->counters.reclaimed += count;
}

void
ipam_set_ports(struct ipam *ipam, uint32_t number,
    const struct ipam_in_use *list, size_t n, uint64_t now)
{
	/* Ignore a scan that is outdated, or that we have not requested. */
	if (number <= ipam->ports.answered || number > ipam->ports.asked)
		return;
	apply_scan(ipam, list, n, number, now);
	free_gone(ipam, now);
	donor_scanned(ipam, now);
	duplicates_scanned(ipam);
	conflict_reclaim_new(ipam, now);
	if (ipam->ports.again)
		ipam_scan_ports(ipam, now);
	requests_try(ipam, now);
	ipam_commit(ipam, now);
}
