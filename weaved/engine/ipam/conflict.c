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
 * in another peer's range, is "contested", and is reclaimed in these steps:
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
#include <sys/param.h>

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "weaved/engine/ipam/allocator_internal.h"

#define RANGE_TEXT (2 * IPV4_STRLEN)
/* After a change of the ring, we ask for at most this many addresses. */
#define RECLAIMS_NEW 256
/*
 * Each address that we get from a peer adds permanent entries to the ring, and
 * a pod can give itself any number of new addresses. So we ask for addresses
 * that no client has requested only while the ring has fewer entries than this.
 */
#define RECLAIM_ENTRIES (RING_ENTRIES_MAX / 4)

static bool drop_bridge_address(struct ipam *, struct owner *);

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
	const uint64_t sender = theirs->peer & PEERNAME_MAX;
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
		    source == PEERNAME_UNKNOWN ? sender : source, theirs, error,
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
		ipam_announce(ipam, ipam->conf.name, true);
	return merged;
}

bool
conflict_contested(const struct ipam *ipam, const struct owner *owner)
{
	uint64_t peer = ring_owner(&ipam->ring, owner->addr);

	return peer != PEERNAME_UNKNOWN && peer != ipam->conf.name;
}

/*
 * Requests a contested address from the peer whose range contains it. Returns
 * false if there is no route to that peer. Sends nothing, but returns true, if
 * we have left the ring or RECLAIM_ENTRIES forbids the request.
 */
static bool
request_back(struct ipam *ipam, struct owner *owner)
{
	owner->asked = ring_owner(&ipam->ring, owner->addr);
	if (ipam->left ||
	    (owner->port == OWNER_PORT_FOUND &&
		ipam->ring.nentries >= RECLAIM_ENTRIES))
		return true;
	return ipam_request_space(ipam, owner->asked,
	    (struct ip_range){owner->addr, owner->addr + 1});
}

/* Continues at reclaim_index, so that every contested address gets its turn. */
void
conflict_reclaim(struct ipam *ipam)
{
	uint32_t index = 0, asked = 0;
	struct owner *owner;

	for (owner = owners_first(&ipam->owners, NULL); owner != NULL;
	    owner = owners_next(owner, NULL), index++) {
		if (index < ipam->reclaim_index ||
		    !conflict_contested(ipam, owner))
			continue;
		if (asked++ == RECLAIMS_AT_ONCE) {
			ipam->reclaim_index = index;
			return;
		}
		request_back(ipam, owner);
	}
	ipam->reclaim_index = 0;
}

/* Returns true if the last scan missed the owner, and a scan may free it. */
static bool
seems_gone(const struct ipam *ipam, const struct owner *owner, uint64_t now)
{
	return owner->attached_scan != ipam->ports.answered &&
	    !ports_has(ipam, owner) && ports_may_free(owner, true, now);
}

/*
 * Requests contested addresses immediately, because their new owner may assign
 * them until our request arrives. Retries soon, because the owner's ring often
 * arrives a moment before the route to the owner.
 */
void
conflict_reclaim_new(struct ipam *ipam, uint64_t now)
{
	struct owner *owner = owners_first(&ipam->owners, CTL_EXPOSE_ID);
	size_t asked = 0;

	if (owner != NULL && host_ranges_is_outside(ipam, owner->addr))
		drop_bridge_address(ipam, owner);
	for (owner = owners_first(&ipam->owners, NULL);
	    owner != NULL && asked < RECLAIMS_NEW;
	    owner = owners_next(owner, NULL)) {
		if (!conflict_contested(ipam, owner)) {
			owner->asked = PEERNAME_UNKNOWN;
			continue;
		}
		if (owner->asked == ring_owner(&ipam->ring, owner->addr))
			continue;
		/*
		 * Do not reclaim the address of a container that seems to be
		 * gone; rescan instead.
		 */
		if (seems_gone(ipam, owner, now)) {
			ipam->ports.next =
			    MIN(ipam->ports.next, now + RETRY_MS);
			continue;
		}
		asked++;
		if (request_back(ipam, owner))
			continue;
		owner->asked = PEERNAME_UNKNOWN;
		if (now < ipam->changed_at + IPAM_TICK_MS)
			ipam->reclaim_at = now + RETRY_MS;
	}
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
 * Gives up the bridge's own address if it is no longer ours, as when a host
 * returns after rmpeer. Keeps it while it is the gateway of running pods,
 * except with host-ranges, where no other host accepts that source address from
 * us. Returns true if the address was given up.
 */
static bool
drop_bridge_address(struct ipam *ipam, struct owner *owner)
{
	if (strcmp(owner->id, CTL_EXPOSE_ID) != 0 ||
	    (ipam->ports.any && !ipam->conf.host_ranges) ||
	    !ipam->ops->hide(ipam->arg, owner->addr))
		return false;
	/* A scan in progress must not record the address again. */
	ipam->ports.released = ipam->ports.asked;
	ipam_forget(ipam, owner);
	return true;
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
		if (drop_bridge_address(ipam, owner))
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
