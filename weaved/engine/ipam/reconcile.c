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

#include "common/docker.h"
#include "common/podid.h"
#include "weaved/engine/ipam/allocator_internal.h"

#define SCAN_MS 10000 /* interval between periodic scans, ms */
#define SCAN_SOON_MS 1000 /* delay of the scan for a new container's port, ms */
/* how long a request waits for a rescan of the bridge ports, ms */
#define SCAN_WAIT_MS 2000
/*
 * Unless a request needs it sooner, an address is freed this long after its
 * port has gone, ms.
 */
#define GONE_MS 30000
/*
 * A container gets its bridge port after its address. So an address that never
 * had a port may be freed only this many ms after it was assigned: Kubernetes
 * gives up attaching a pod after 4 minutes.
 */
#define ATTACH_MS 300000

static bool
port_was_seen(const struct owner *owner)
{
	return owner->port == OWNER_PORT_SEEN ||
	    owner->port == OWNER_PORT_FOUND;
}

/*
 * If the daemon has restarted, but the host has not, containers may still be in
 * the middle of being attached. The CNI plugin needs only a moment for that.
 * Other clients get more time, because we do not know how long they need.
 */
void
ports_start(struct ipam *ipam, uint64_t now)
{
	struct owner *owner;

	ipam->ports.next = now + SCAN_MS;
	for (owner = owners_first(&ipam->owners, NULL); owner != NULL;
	    owner = owners_next(owner, NULL)) {
		owner->until = now + GONE_MS;
		if (owner->port == OWNER_PORT_UNKNOWN)
			owner->until = now + ATTACH_MS;
		if (!ipam->conf.rebooted || port_was_seen(owner))
			continue;
		/*
		 * The host has rebooted, so no container is still being
		 * attached.
		 */
		if (owner->port == OWNER_PORT_COMING) {
			owner->port = OWNER_PORT_SEEN;
		} else {
			owner->port = OWNER_PORT_UNKNOWN;
			owner->until = 0;
		}
	}
}

void
ports_expect(
    struct ipam *ipam, struct owner *owner, enum owner_port port, uint64_t now)
{
	if (owner->port != port)
		ipam_changed(ipam);
	owner->port = port;
	ipam->ports.any |= port == OWNER_PORT_COMING;
	owner->assigned_scan = ipam->ports.asked;
	owner->until = now + ATTACH_MS;
	if (ipam->ports.next > now + SCAN_SOON_MS)
		ipam->ports.next = now + SCAN_SOON_MS;
}

bool
ports_may_free(const struct owner *owner, bool wanted, uint64_t now)
{
	if (owner->kept ||
	    (owner->port != OWNER_PORT_FOUND && !podid_is_pod(owner->id)))
		return false;
	switch (owner->port) {
	case OWNER_PORT_NEVER:
		return false;
	case OWNER_PORT_UNKNOWN:
		return wanted && now >= owner->until;
	case OWNER_PORT_COMING:
		return now >= owner->until;
	default:
		return wanted || now >= owner->until;
	}
}

bool
ports_has(const struct ipam *ipam, const struct owner *owner)
{
	return owner->listed_scan == ipam->ports.answered && owner->holders > 0;
}

static void
start_scan(struct ipam *ipam, uint64_t now)
{
	ipam->ports.again = false;
	ipam->ports.next = now + SCAN_MS;
	ipam->ops->scan(ipam->arg, ++ipam->ports.asked);
}

void
ipam_scan_ports(struct ipam *ipam, uint64_t now)
{
	if (ipam->ports.asked == ipam->ports.answered)
		start_scan(ipam, now);
	else
		ipam->ports.again = true;
}

void
ipam_foreign_ports_changed(struct ipam *ipam, uint64_t now)
{
	ipam->ports.foreign = true;
	ipam_scan_ports(ipam, now);
}

uint64_t
ports_tick(struct ipam *ipam, uint64_t now)
{
	if (now >= ipam->ports.next)
		start_scan(ipam, now);
	return ipam->ports.next;
}

/*
 * Returns true while the request must wait for a scan. The first call for a
 * request asks for that scan. The wait ends with its result, or after
 * SCAN_WAIT_MS; the request never waits for a second scan.
 */
bool
ports_await(struct ipam *ipam, struct request *request, uint64_t now)
{
	if (request->scan == 0) {
		request->scan = ipam->ports.asked + 1;
		request->scan_until = now + SCAN_WAIT_MS;
		ipam_scan_ports(ipam, now);
	}
	if (ipam->ports.answered >= request->scan || now >= request->scan_until)
		return false;
	reason_set(&request->reason, CAUSE_IPAM_RECLAIM);
	return true;
}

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

/* Returns true if the record is of an earlier run of the asking container. */
static bool
is_namesake(const struct ipam *ipam, const struct request *request,
    const struct owner *owner)
{
	const struct released_address *entry;

	if (request->kind != REQUEST_ALLOCATE ||
	    docker_owner_name(request->owner) == NULL ||
	    !subnet_contains(request->subnet, owner->addr))
		return false;
	entry = released_find(&ipam->space.released, owner->addr);
	if (entry != NULL && entry->held)
		return released_is_for(entry, request->owner);
	return released_hash(owner->id) == released_hash(request->owner);
}

bool
ports_have_namesake(const struct ipam *ipam, const struct request *request)
{
	if (!docker_is_owner(request->owner))
		return false;
	for (struct owner *owner = owners_first(&ipam->owners, NULL);
	    owner != NULL; owner = owners_next(owner, NULL))
		if (is_namesake(ipam, request, owner))
			return true;
	return false;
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
		if (is_namesake(ipam, request, owner) ||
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
			if (port_was_seen(owner))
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
