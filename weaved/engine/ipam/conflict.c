/*
 * Handles rings that contradict ours. Only the owner of a range may change its
 * entries, so contradictions are rare. They arise, for example, if an operator
 * removed a peer that is alive (rmpeer), restored an old disk, or started two
 * rings.
 *
 * Only safe repairs are made. If another peer claims one of our ranges with a
 * higher version, we lose the range, because all other peers believe that
 * claim. Pods here keep their addresses, and we ask the new owner of the range
 * to give us these addresses, one by one. If the new owner has already assigned
 * one of them to another pod, two pods use the same address, and the status
 * says so.
 *
 * conflict_merge() handles the rings. An address that is in use here, but lies
 * in another peer's range, is "contested", and is reclaimed in these steps,
 * of which reclaim.c has the first two:
 *
 *   conflict_reclaim_new()  asks that peer after a change of the ring
 *   conflict_reclaim()      asks again, for a few addresses in each tick
 *   conflict_denied()       notes a refusal
 *   conflict_evaluate()     reports the conflict if the peer's ring, which
 *                           follows the refusal, still has the address
 *
 * A struct owner is the record of an address in use here (owners.h), whereas
 * ring_owner() returns a peer. A token is the first address of a range
 * (ring.h).
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "weaved/engine/ipam/allocator_internal.h"

#define RANGE_TEXT (2 * IPV4_STRLEN)

/*
 * Returns the entry of a recent conflict with this text, or else reuses the
 * oldest entry.
 */
static struct conflict *
conflict_slot(struct ipam *ipam, const char *text, uint64_t now)
{
	struct conflict *oldest = ipam->conflicts;

	for (size_t i = 0; i < CONFLICTS_MAX; i++) {
		struct conflict *conflict = &ipam->conflicts[i];

		if (strcmp(conflict->text, text) == 0 &&
		    now - conflict->last < CONFLICT_AGE_MS)
			return conflict;
		if (conflict->last < oldest->last)
			oldest = conflict;
	}
	memset(oldest, 0, sizeof(*oldest));
	oldest->since = now;
	return oldest;
}

void
conflict_record(
    struct ipam *ipam, uint64_t peer, uint64_t now, const char *fmt, ...)
{
	struct conflict *conflict;
	char text[CTL_CAUSE_MAX];
	uint32_t suppressed;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	conflict = conflict_slot(ipam, text, now);
	strlcpy(conflict->text, text, sizeof(conflict->text));
	conflict->peer = peer;
	conflict->last = now;
	conflict->count++;
	ipam->counters.conflicts++;
	if (conflict->count == 1 &&
	    log_limit_pass(&ipam->log_conflict, now, &suppressed))
		log_warn(
		    "IPAM: peers disagree about who owns which addresses: %s "
		    "(%u similar lines left out)",
		    text, suppressed);
}

/*
 * The two rings may name different owners for a range although its version is
 * the same in both, for example if several hosts ran rmpeer at once. Then the
 * owner with the higher peer ID keeps the range. If we are that owner, raises
 * the version in our ring, so that all peers learn that the range is ours.
 * Other hosts leave a tie to ring_merge() if the numbers of free addresses
 * differ, because Weave Net decides by those numbers. Returns true if our ring
 * has changed.
 */
static bool
break_ties(struct ring *ours, const struct ring *theirs)
{
	bool changed = false;
	size_t j = 0;

	for (size_t i = 0; i < ours->nentries; i++) {
		struct ring_entry *entry = &ours->entries[i];
		const struct ring_entry *other;

		while (j < theirs->nentries &&
		    theirs->entries[j].token < entry->token)
			j++;
		if (j == theirs->nentries)
			break;
		other = &theirs->entries[j];
		if (other->token != entry->token ||
		    other->version != entry->version)
			continue;
		if (other->peer < entry->peer && entry->peer == ours->peer)
			entry->version++;
		else if (other->peer > entry->peer &&
		    other->free == entry->free)
			entry->peer = other->peer;
		else
			continue;
		changed = true;
	}
	return changed;
}

/*
 * Only the owner of the last range may divide it. Each division adds tokens at
 * the end of the ring. If we are the owner and have restarted with an older
 * state, our ring may lack such tokens. Copies them from the other peer's ring,
 * even if our version of the last range is higher than the other peer's.
 * Returns false if out of memory.
 */
static bool
restore_last_range(struct ring *ours, const struct ring *theirs)
{
	struct ring_entry *last = &ours->entries[ours->nentries - 1];
	size_t i = 0;

	while (i < theirs->nentries && theirs->entries[i].token != last->token)
		i++;
	if (i == theirs->nentries || last->peer != ours->peer ||
	    theirs->entries[i].peer != ours->peer)
		return true;
	if (theirs->entries[i].version > last->version)
		*last = theirs->entries[i];
	while (++i < theirs->nentries)
		if (!ring_append(ours, &theirs->entries[i]))
			return false;
	return true;
}

/*
 * Removes from the ring "theirs" the tokens that divide our last range, because
 * only we may divide it.
 */
static void
drop_last_range_splits(const struct ring *ours, struct ring *theirs)
{
	const struct ring_entry *last = &ours->entries[ours->nentries - 1];

	if (last->peer != ours->peer)
		return;
	while (theirs->nentries > 0 &&
	    theirs->entries[theirs->nentries - 1].token > last->token)
		theirs->nentries--;
}

/*
 * Merges another peer's ring into ours, even if we lose addresses that are in
 * use on this host. Returns false, and leaves our ring unchanged, if the rings
 * still do not merge or memory is short.
 */
static bool
merge_yielding(struct ipam *ipam, const struct ring *theirs, bool *changed)
{
	static const struct space unused;
	struct ring ours, other;
	bool restored, done;
	size_t n;

	if (!ring_copy(&ours, &ipam->ring))
		return false;
	if (!ring_copy(&other, theirs)) {
		ring_free(&ours);
		return false;
	}
	n = ours.nentries;
	done = restore_last_range(&ours, &other);
	restored = ours.nentries != n;
	drop_last_range_splits(&ours, &other);
	/*
	 * With an empty space, no address counts as in use, so the merge
	 * yields.
	 */
	done = done && ring_merge(&ours, &other, &unused, changed) == NULL;
	*changed |= restored;
	if (done && *changed) {
		ring_free(&ipam->ring);
		ipam->ring = ours;
	} else
		ring_free(&ours);
	ring_free(&other);
	return done;
}

static const char *
range_text(const struct ring *ring, char buf[RANGE_TEXT])
{
	char first[IPV4_STRLEN], last[IPV4_STRLEN];

	snprintf(buf, RANGE_TEXT, "%s-%s", ipv4_format(ring->start, first),
	    ipv4_format(ring->end - 1, last));
	return buf;
}

static void
record_ring_conflict(struct ipam *ipam, uint64_t sender,
    const struct ring *theirs, const char *why, uint64_t now)
{
	char peer[IPAM_PEER_TEXT], received[RANGE_TEXT], own[RANGE_TEXT];

	ipam_peer_text(ipam, sender, peer, sizeof(peer));
	if (theirs->start != ipam->ring.start || theirs->end != ipam->ring.end)
		conflict_record(ipam, sender, now,
		    "Incompatible IP allocation ranges (received: %s, ours: "
		    "%s) from %s",
		    range_text(theirs, received), range_text(&ipam->ring, own),
		    peer);
	else
		conflict_record(ipam, sender, now, "%s, says %s", why, peer);
}

/*
 * Returns true if the peer's ring was merged into ours. Breaks ties, and tries
 * the ordinary ring_merge(). If that fails, records the conflict, and then:
 *
 *   - ignores a ring that is invalid, or divides another range
 *   - leaves a ring with other seeds, which are the peers of its first
 *     division, to split_brain.c
 *   - merges any other ring with merge_yielding()
 */
bool
conflict_merge(
    struct ipam *ipam, uint64_t source, const struct ring *theirs, uint64_t now)
{
	/*
	 * The ring's own "peer" field names its sender. "source" may differ,
	 * because a relay sends its own ring under the original source.
	 */
	const uint64_t sender = theirs->peer & PEER_ID_MAX;
	const bool comparable = theirs->start == ipam->ring.start &&
	    theirs->end == ipam->ring.end && ring_check(theirs) == NULL;
	const bool split_brain =
	    comparable && ring_seeds_differ(&ipam->ring, theirs);
	bool tied = false, changed, merged;
	const char *error;

	if (comparable && !split_brain)
		tied = break_ties(&ipam->ring, theirs);
	error = ring_merge(&ipam->ring, theirs, &ipam->space, &changed);
	merged = error == NULL;
	if (!merged)
		record_ring_conflict(ipam,
		    source == PEER_ID_UNKNOWN ? sender : source, theirs, error,
		    now);
	if (split_brain)
		split_brain_record(ipam, sender, theirs, now);
	else if (!merged && comparable && ipam_has_ring(ipam)) {
		merged = merge_yielding(ipam, theirs, &changed);
		if (changed)
			ipam->counters.repairs++;
	}
	/* The peer that had the other ring of a split brain now has ours. */
	if (merged && sender == ipam->split_brain.peer)
		ring_free(&ipam->split_brain.ring);
	if (changed || tied)
		ipam_ring_changed(ipam, now);
	if (tied)
		ipam_announce(ipam, ipam->conf.peer_id, true);
	return merged;
}

void
conflict_denied(struct ipam *ipam, uint64_t from, struct ip_range range)
{
	struct owner *owner = owners_find_addr(&ipam->owners, range.start);

	if (range.end - range.start == 1 && owner != NULL &&
	    owner->asked == from)
		owner->denied = true;
}

/*
 * Reports a conflict for each address in use here that "from" has refused to
 * give us.
 */
void
conflict_evaluate(struct ipam *ipam, uint64_t from, uint64_t now)
{
	char addr[IPV4_STRLEN], peer[IPAM_PEER_TEXT];
	struct owner *owner, *next;

	for (owner = owners_first(&ipam->owners, NULL); owner != NULL;
	    owner = next) {
		next = owners_next(owner, NULL);
		if (!owner->denied || owner->asked != from)
			continue;
		owner->denied = false;
		if (ring_owner(&ipam->ring, owner->addr) != from)
			continue;
		if (conflict_drop_bridge_address(ipam, owner))
			continue;
		/*
		 * An address that was only found on a port may be that of a
		 * virtual router or machine, which the operator has reserved on
		 * the other host. That is a conflict only if ARP probes show a
		 * duplicate.
		 */
		if (owner->port == OWNER_PORT_FOUND && !ipam->conf.no_arp &&
		    !duplicates_has(ipam, owner->addr))
			continue;
		conflict_record(ipam, from, now,
		    "%s is in use here by %s and belongs to %s",
		    ipv4_format(owner->addr, addr), owner->id,
		    ipam_peer_text(ipam, from, peer, sizeof(peer)));
	}
}
