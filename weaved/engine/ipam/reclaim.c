/*
 * Reclaims the addresses of containers that are gone but were never detached,
 * for example because the host crashed. Looks for such addresses when this peer
 * has no free address left.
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
static bool has_port(const struct owner *, const struct ipam_in_use *, size_t);

static bool
may_be_gone(const struct owner *owner, uint64_t now)
{
	return !owner->kept && podid_is_container(owner->id) &&
	    (owner->since == 0 || now - owner->since >= ATTACH_MS);
}

bool
reclaim_look(struct ipam *ipam, uint64_t now)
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
		if (!may_be_gone(owner, now) || has_port(owner, list, n))
			continue;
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
