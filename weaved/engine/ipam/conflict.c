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
 * shows a conflict. If nobody ever used our ring, we replace it with the other
 * peer's ring.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "weaved/engine/ipam/allocator_internal.h"

#define RANGE_TEXT (2 * IPV4_STRLEN)

static struct conflict *conflict_slot(struct ipam *, const char *, uint64_t);
static bool merge_giving_way(struct ipam *, const struct ring *, bool *);
static bool raise_tied_ranges(
    struct ipam *, struct ring *, const struct ring *);
static bool restore_last_range(struct ring *, const struct ring *);
static void drop_last_range(const struct ring *, struct ring *);
static bool is_unused(const struct ipam *);
static bool is_used(const struct ring *);
static bool seeds_before(const struct ring *, const struct ring *);
static bool adopt_other(struct ipam *, const struct ring *);
static const char *range_text(const struct ring *, char[RANGE_TEXT]);
static bool contested(const struct ipam *, const struct owner *);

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
conflict_note(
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
 * Returns true if we own the whole ring and use no address, so that nobody
 * depends on this ring.
 */
static bool
is_unused(const struct ipam *ipam)
{
	for (size_t i = 0; i < ipam->ring.nentries; i++)
		if (ipam->ring.entries[i].peer != ipam->conf.name)
			return false;
	return !space_in_use(&ipam->space, ipam->universe);
}

static bool
is_used(const struct ring *ring)
{
	for (size_t i = 0; i < ring->nentries; i++)
		if (ring->entries[i].peer != ring->entries[0].peer ||
		    ring->entries[i].free != ring_entry_size(ring, i))
			return true;
	return false;
}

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

/*
 * Replaces our ring by the other one if ours is unused. If both are unused,
 * seeds_before() decides which one stays, so that both peers keep the same.
 */
static bool
adopt_other(struct ipam *ipam, const struct ring *theirs)
{
	struct ring ring;

	if (theirs->start != ipam->ring.start ||
	    theirs->end != ipam->ring.end || !is_unused(ipam) ||
	    (!is_used(theirs) && !seeds_before(theirs, &ipam->ring)) ||
	    !ring_copy(&ring, theirs))
		return false;
	ring.peer = ipam->conf.name;
	ring_free(&ipam->ring);
	ipam->ring = ring;
	return true;
}

/*
 * The two rings may name different owners for a range although its version is
 * the same in both. Then the owner with the higher name keeps the range. If we
 * are that owner, raises the version in our ring, so that all peers learn that
 * the range is ours.
 */
static bool
raise_tied_ranges(
    struct ipam *ipam, struct ring *ours, const struct ring *theirs)
{
	bool raised = false;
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
		if (entry->peer == ipam->conf.name &&
		    other->token == entry->token &&
		    other->version == entry->version &&
		    other->peer < entry->peer) {
			entry->version++;
			raised = true;
		}
	}
	return raised;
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
drop_last_range(const struct ring *ours, struct ring *theirs)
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
 * use on this host.
 */
static bool
merge_giving_way(struct ipam *ipam, const struct ring *theirs, bool *changed)
{
	static const struct space unused;
	struct ring ours, other;
	bool raised, done;
	size_t n;

	if (!ring_copy(&ours, &ipam->ring))
		return false;
	if (!ring_copy(&other, theirs)) {
		ring_free(&ours);
		return false;
	}
	raised = raise_tied_ranges(ipam, &ours, &other);
	n = ours.nentries;
	done = restore_last_range(&ours, &other);
	raised |= ours.nentries != n;
	drop_last_range(&ours, &other);
	done = done && ring_merge(&ours, &other, &unused, changed) == NULL;
	*changed |= raised;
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

bool
conflict_repair(struct ipam *ipam, uint64_t source, const struct ring *theirs,
    const char *why, uint64_t now)
{
	char peer[IPAM_PEER_TEXT], received[RANGE_TEXT], own[RANGE_TEXT];
	uint64_t who = source;
	bool changed = false;

	if (who == PEERNAME_UNKNOWN)
		who = theirs->peer & PEERNAME_MAX;
	ipam_peer_text(ipam, who, peer, sizeof(peer));
	if (theirs->start != ipam->ring.start || theirs->end != ipam->ring.end)
		conflict_note(ipam, who, now,
		    "Incompatible IP allocation ranges (received: %s, ours: "
		    "%s) from %s",
		    range_text(theirs, received), range_text(&ipam->ring, own),
		    peer);
	else
		conflict_note(ipam, who, now, "%s, says %s", why, peer);
	if (ring_check(theirs) != NULL || !ipam_has_ring(ipam))
		return false;
	if (!merge_giving_way(ipam, theirs, &changed))
		changed = adopt_other(ipam, theirs);
	if (changed)
		ipam->counters.repairs++;
	return changed;
}

/* Returns true if an address in use here is in the range of another peer. */
static bool
contested(const struct ipam *ipam, const struct owner *owner)
{
	uint64_t peer = ring_owner(&ipam->ring, owner->addr);

	return peer != PEERNAME_UNKNOWN && peer != ipam->conf.name;
}

void
conflict_reclaim(struct ipam *ipam)
{
	uint32_t index = 0, asked = 0;
	struct owner *owner;

	for (owner = owners_first(&ipam->owners, NULL); owner != NULL;
	     owner = owners_next(owner, NULL), index++) {
		if (index < ipam->reclaim || !contested(ipam, owner))
			continue;
		if (asked++ == RECLAIMS_AT_ONCE) {
			ipam->reclaim = index;
			return;
		}
		ipam_ask_space(ipam, ring_owner(&ipam->ring, owner->addr),
		    (struct ip_range){owner->addr, owner->addr + 1});
	}
	ipam->reclaim = 0;
}

void
conflict_denied(
    struct ipam *ipam, uint64_t from, struct ip_range range, uint64_t now)
{
	char addr[IPV4_STRLEN], peer[IPAM_PEER_TEXT];
	const struct owner *owner;

	if (range.end - range.start != 1)
		return;
	owner = owners_find_addr(&ipam->owners, range.start);
	if (owner == NULL || !contested(ipam, owner))
		return;
	conflict_note(ipam, from, now,
	    "%s is in use here by %s and belongs to %s",
	    ipv4_format(owner->addr, addr), owner->id,
	    ipam_peer_text(ipam, from, peer, sizeof(peer)));
	reclaim_disputed(ipam, range.start, now);
}
