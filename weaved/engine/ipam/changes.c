/*
 * Changes the state in memory, and notes who must hear of it. ipam_commit()
 * then saves it and sends the gossip.
 */
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/array.h"
#include "weaved/engine/ipam/allocator_internal.h"

void
ipam_changed(struct ipam *ipam)
{
	ipam->generation++;
}

/*
 * Queues a message about IPAM's present state, to be sent once that state is on
 * disk. If an earlier message with the same "peer" and "broadcast" still waits,
 * the new message replaces it.
 */
void
ipam_announce(struct ipam *ipam, uint64_t peer, bool broadcast)
{
	struct announcement *list = ipam->announcements;
	size_t i;

	for (i = 0; i < ipam->nannouncements; i++)
		if (list[i].peer == peer && list[i].broadcast == broadcast)
			break;
	if (i < ipam->nannouncements)
		list[i].generation = ipam->generation;
	else if (ARRAY_APPEND(ipam->announcements, ipam->nannouncements,
		     (size_t)2 * MESH_PEERS_MAX) != NULL)
		ipam->announcements[i] =
		    (struct announcement){peer, ipam->generation, broadcast};
}

void
ipam_forget(struct ipam *ipam, struct owner *owner)
{
	char id[OWNER_ID_MAX];
	uint32_t addr = owner->addr;

	strlcpy(id, owner->id, sizeof(id));
	owners_remove(&ipam->owners, owner);
	if (owners_find_addr(&ipam->owners, addr) == NULL)
		space_release(&ipam->space, addr, id);
	ipam_changed(ipam);
}

bool
ipam_sync_space(struct ipam *ipam)
{
	size_t max = ipam->ring.nentries + 1;
	struct ip_range *ranges = calloc(max, sizeof(*ranges));
	struct owner *owner;
	size_t n;
	bool ok;

	if (ranges == NULL)
		return false;
	n = ring_owned(&ipam->ring, ipam->conf.peer_id, ranges, max);
	ok = space_set_owned(&ipam->space, ranges, n);
	free(ranges);
	for (owner = owners_first(&ipam->owners, NULL); ok && owner != NULL;
	    owner = owners_next(owner, NULL))
		space_claim(&ipam->space, owner->addr);
	return ok;
}
