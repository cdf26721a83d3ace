/*
 * Asks for scans of the bridge's ports, and answers questions about the last
 * one. reconcile.c explains scans, and applies their results.
 */
#include "common/docker.h"
#include "common/podid.h"
#include "weaved/engine/ipam/allocator_internal.h"

#define SCAN_MS 10000 /* interval between periodic scans, ms */
#define SCAN_SOON_MS 1000 /* delay of the scan for a new container's port, ms */
/* how long a request waits for a rescan of the bridge ports, ms */
#define SCAN_WAIT_MS 2000
/*
 * A container gets its bridge port after its address. So an address that never
 * had a port may be freed only this many ms after it was assigned: Kubernetes
 * gives up attaching a pod after 4 minutes.
 */
#define ATTACH_MS 300000

bool
ports_have_seen(const struct owner *owner)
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
		if (!ipam->conf.rebooted || ports_have_seen(owner))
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

bool
ports_is_namesake(const struct ipam *ipam, const struct request *request,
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
		if (ports_is_namesake(ipam, request, owner))
			return true;
	return false;
}
