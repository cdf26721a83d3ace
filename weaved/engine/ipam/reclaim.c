/*
 * Reclaims the addresses of containers that are gone but were never detached,
 * for example because the host crashed. Looks for such addresses when this host
 * has no free address left, or when another peer disputes an address.
 */
#include <string.h>

#include "common/podid.h"
#include "weaved/engine/ipam/allocator_internal.h"

/*
 * Time between two searches for removed containers, and the longest wait for
 * the result of a search, ms.
 */
#define LOOK_MS 10000
/*
 * A container gets its bridge port after its address. So an address without a
 * port may be reclaimed only this many ms after it was assigned: Kubernetes
 * gives up attaching a pod after 4 minutes.
 */
#define ATTACH_MS 300000

static bool may_be_gone(const struct owner *, uint64_t);
static bool look(struct ipam *, uint64_t);
static bool has_port(const struct owner *, const struct ipam_in_use *, size_t);

/*
 * If an address was found on a port, that port has existed already. So a
 * dispute about the address need not wait for ATTACH_MS.
 */
static bool
may_be_gone(const struct owner *owner, uint64_t now)
{
	return !owner->kept && podid_is_container(owner->id) &&
	    (owner->since == 0 || now - owner->since >= ATTACH_MS ||
		(owner->disputed &&
		    strncmp(owner->id, CTL_PORT_ID, strlen(CTL_PORT_ID)) == 0));
}

/*
 * Starts a search, at most once in LOOK_MS. Returns true if a search is in
 * progress.
 */
static bool
look(struct ipam *ipam, uint64_t now)
{
	struct owner *owner = owners_first(&ipam->owners, NULL);

	if (now < ipam->look_next)
		return ipam->looking;
	ipam->look_next = now + LOOK_MS;
	while (owner != NULL && !may_be_gone(owner, now))
		owner = owners_next(owner, NULL);
	/*
	 * If the last search for removed containers still has no result, do not
	 * start another one now. Return false, so that requests for addresses
	 * no longer wait for the result. Another search can start after
	 * LOOK_MS.
	 */
	ipam->looking = owner != NULL && !ipam->looking;
	if (ipam->looking)
		ipam->ops->look(ipam->arg);
	return ipam->looking;
}

bool
reclaim_look(struct ipam *ipam, uint64_t now)
{
	/* A search for disputed addresses only must not delay this one. */
	if (!ipam->look_all && !ipam->looking)
		ipam->look_next = 0;
	ipam->look_all = true;
	return look(ipam, now);
}

void
reclaim_disputed(struct ipam *ipam, uint32_t addr, uint64_t now)
{
	struct owner *owner = owners_find_addr(&ipam->owners, addr);

	if (owner == NULL)
		return;
	owner->disputed = true;
	if (!may_be_gone(owner, now) || now < ipam->look_next)
		return;
	ipam->look_all = false;
	look(ipam, now);
}

static bool
has_port(const struct owner *owner, const struct ipam_in_use *list, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (list[i].addr == owner->addr ||
		    strcmp(list[i].id, owner->id) == 0)
			return true;
	return false;
}

void
ipam_set_ports(
    struct ipam *ipam, const struct ipam_in_use *list, size_t n, uint64_t now)
{
	struct owner *owner, *next;
	uint32_t addr, count = 0;

	for (owner = owners_first(&ipam->owners, NULL); owner != NULL;
	     owner = next) {
		next = owners_next(owner, NULL);
		if (!(ipam->look_all || owner->disputed) ||
		    !may_be_gone(owner, now) || has_port(owner, list, n)) {
			owner->disputed = false;
			continue;
		}
		addr = owner->addr;
		owners_remove(&ipam->owners, owner);
		if (owners_find_addr(&ipam->owners, addr) == NULL)
			space_release(&ipam->space, addr, "");
		count++;
	}
	ipam->looking = false;
	if (count > 0) {
		log_info(
		    "IPAM: released %u addresses of containers that are gone",
		    count);
		ipam->counters.reclaimed += count;
		ipam_changed(ipam);
	}
	requests_try(ipam, now);
	ipam_settle(ipam, now);
}
