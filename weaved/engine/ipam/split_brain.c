/*
 * Handles a split brain: two rings of the same range with different seeds. It
 * arises if a host assigns an address before its first contact with the mesh.
 * Two such rings cannot be merged, so all hosts choose the same winner. A host
 * of the losing ring adopts the winner (adoption.c), or else stops assigning
 * addresses.
 */
#include <stdlib.h>

#include "weaved/engine/ipam/allocator_internal.h"

/* The other ring is forgotten if no peer has sent it for this long, ms. */
#define SPLIT_BRAIN_AGE_MS 300000

/* Rings are compared by these scores, in this order. The higher score wins. */
enum {
	SCORE_USED, /* 1 if is_shared_or_used(), otherwise 0 */
	SCORE_REACHABLE, /* number of owners in the topology */
	SCORE_OWNERS,
	SCORES
};

/* Returns true if the ring has several owners, or any address is not free. */
static bool
is_shared_or_used(const struct ring *ring)
{
	for (size_t i = 0; i < ring->nentries; i++)
		if (ring->entries[i].peer != ring->entries[0].peer ||
		    ring->entries[i].free != ring_entry_size(ring, i))
			return true;
	return false;
}

static void
score(const struct ipam *ipam, const struct ring *ring, size_t scores[SCORES])
{
	uint64_t *owners = ring_owners(ring, &scores[SCORE_OWNERS]);

	scores[SCORE_USED] = is_shared_or_used(ring);
	scores[SCORE_REACHABLE] = 0;
	for (size_t i = 0; i < scores[SCORE_OWNERS]; i++)
		scores[SCORE_REACHABLE] += owners[i] == ipam->conf.peer_id ||
		    ipam->ops->known(ipam->arg, owners[i]);
	free(owners);
}

/* Breaks a tie of the scores: fewer seeds win, then lower peer IDs. */
static bool
seeds_before(const struct ring *a, const struct ring *b)
{
	if (a->nseeds != b->nseeds)
		return a->nseeds < b->nseeds;
	for (size_t i = 0; i < a->nseeds; i++)
		if (a->seeds[i] != b->seeds[i])
			return a->seeds[i] < b->seeds[i];
	return false;
}

static bool
split_brain_other_wins(const struct ipam *ipam)
{
	size_t ours[SCORES], theirs[SCORES];

	score(ipam, &ipam->ring, ours);
	score(ipam, &ipam->split_brain.ring, theirs);
	for (size_t i = 0; i < SCORES; i++)
		if (ours[i] != theirs[i])
			return theirs[i] > ours[i];
	return seeds_before(&ipam->split_brain.ring, &ipam->ring);
}

bool
split_brain_is_known(const struct ipam *ipam, uint64_t now)
{
	return ipam->split_brain.ring.nentries > 0 &&
	    now - ipam->split_brain.last_rx < SPLIT_BRAIN_AGE_MS;
}

bool
split_brain_lost(const struct ipam *ipam, struct reason *why, uint64_t now)
{
	char peer[IPAM_PEER_TEXT];

	if (!split_brain_is_known(ipam, now) || !split_brain_other_wins(ipam))
		return false;
	reason_set(why, CAUSE_IPAM_SPLIT_BRAIN,
	    DETAIL("%.96s",
		ipam_peer_text(
		    ipam, ipam->split_brain.peer, peer, sizeof(peer))));
	return true;
}
