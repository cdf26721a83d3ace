/*
 * The ring (ring.h), as an array of entries sorted by token. The seeds are the
 * peers among which the range was first divided; rings with different seeds
 * cannot be merged.
 *
 * Most of this file is ring_merge(), which walks two rings in step. For each
 * token it keeps:
 *
 *   only in one ring                that entry
 *   different versions              the newer entry; see merge_theirs_newer()
 *   same version and owner          our entry
 *   same version, different owners  the entry with more free addresses
 *
 * The merge fails if the result would take away addresses that we use.
 */
#include <stdlib.h>
#include <string.h>

#include "common/sort.h"
#include "common/array.h"
#include "weaved/engine/ipam/ring.h"

/* added to the version of transferred ranges (protocol-weave.md 10.7) */
#define TRANSFER_VERSION_STEP 100
/* Versions from this one on may soon wrap around to 0. */
#define VERSION_NEAR_WRAP (UINT32_MAX - 65535)

/* State of merging two rings, token by token (protocol-weave.md 10.5) */
struct merge {
	const struct ring *ours;
	const struct ring *theirs;
	const struct space *space;
	struct ring_entry *result;
	/* next index in "result", "ours" and "theirs" */
	size_t n, our_index, their_index;
	/*
	 * true if the last entry in "result" was taken from "ours" and names us
	 * as the owner
	 */
	bool in_our_range;
	bool changed;
};

static const char *check_tokens(const struct ring *);
static uint32_t range_count_free(
    const struct ring *, const struct space *, size_t);
static const char *divide(
    struct ring *, struct ip_range, const uint64_t *, size_t);
static void keep_ours(struct merge *);
static const char *merge_walk(struct merge *);
static const char *merge_only_theirs(struct merge *);
static const char *merge_same_token(struct merge *);
static const char *merge_same_version(struct merge *);
static const char *merge_theirs_newer(struct merge *);
static const char *merge_finish(struct merge *, struct ring *);
static bool owns(const struct ring *, struct ip_range);
static void grant_start(struct ring *, struct ip_range, uint64_t);
static void grant_inside(struct ring *, struct ip_range, uint64_t);
static void grant_end(struct ring *, uint32_t);

/*
 * Returns true if version a is newer than b. The highest version is followed by
 * 0, as in Weave Net. Normal changes never get that far, but any peer can send
 * a version close to the highest one.
 */
static bool
version_newer(uint32_t a, uint32_t b)
{
	if ((a >= VERSION_NEAR_WRAP && b <= INT32_MAX) ||
	    (b >= VERSION_NEAR_WRAP && a <= INT32_MAX))
		return a < b;
	return a > b;
}

/*
 * Returns how many addresses there are from one token up to another. If both
 * tokens are the same, these are all addresses of the ring.
 */
static uint32_t
distance(const struct ring *ring, uint32_t from, uint32_t to)
{
	if (to > from)
		return to - from;
	return ring->end - from + (to - ring->start);
}

static uint32_t
next_token(const struct ring *ring, size_t i)
{
	return ring->entries[(i + 1) % ring->nentries].token;
}

void
ring_init(struct ring *ring, struct ip_range universe, uint64_t peer)
{
	memset(ring, 0, sizeof(*ring));
	ring->start = universe.start;
	ring->end = universe.end;
	ring->peer = peer;
}

void
ring_free(struct ring *ring)
{
	free(ring->entries);
	free(ring->seeds);
	memset(ring, 0, sizeof(*ring));
}

static bool
reserve(struct ring *ring, size_t want)
{
	return ARRAY_RESERVE(ring->entries, ring->size, want, RING_ENTRIES_MAX);
}

bool
ring_append(struct ring *ring, const struct ring_entry *entry)
{
	if (!reserve(ring, ring->nentries + 1))
		return false;
	ring->entries[ring->nentries++] = *entry;
	return true;
}

bool
ring_append_seed(struct ring *ring, uint64_t peer)
{
	if (!ARRAY_RESERVE(ring->seeds, ring->seeds_size, ring->nseeds + 1,
		RING_SEEDS_MAX))
		return false;
	ring->seeds[ring->nseeds++] = peer;
	return true;
}

const char *
ring_check(const struct ring *ring)
{
	const char *error = check_tokens(ring);

	for (size_t i = 0; error == NULL && i < ring->nentries; i++)
		if (ring->entries[i].free >
		    distance(ring, ring->entries[i].token, next_token(ring, i)))
			error = "more free addresses than there are";
	return error;
}

static const char *
check_tokens(const struct ring *ring)
{
	if (ring->start >= ring->end)
		return "empty address range";
	for (size_t i = 0; i < ring->nentries; i++) {
		const struct ring_entry *entry = &ring->entries[i];

		if (entry->token < ring->start || entry->token >= ring->end)
			return "token out of range";
		if (i > 0 && entry->token < entry[-1].token)
			return "ring not sorted";
		if (i > 0 && entry->token == entry[-1].token)
			return "token twice in ring";
	}
	return NULL;
}

/* Returns the index of the first entry at or after token. */
static size_t
find_entry(const struct ring *ring, uint32_t token)
{
	return ARRAY_LOWER_BOUND_BY(
	    ring->entries, ring->nentries, token, token);
}

/* Returns true if entry i exists and begins at this token. */
static bool
has_token_at(const struct ring *ring, size_t i, uint32_t token)
{
	return i < ring->nentries && ring->entries[i].token == token;
}

/* Returns the index before i. The last entry precedes the first one. */
static size_t
previous_index(const struct ring *ring, size_t i)
{
	return i == 0 ? ring->nentries - 1 : i - 1;
}

static int
peer_compare(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* Sorts peers and removes duplicates. Returns how many are left. */
static size_t
peers_unique(uint64_t *peers, size_t n)
{
	size_t kept = 0;

	sort_array(peers, n, sizeof(*peers), peer_compare);
	for (size_t i = 0; i < n; i++)
		if (i == 0 || peers[i] != peers[i - 1])
			peers[kept++] = peers[i];
	return kept;
}

const char *
ring_divide(struct ring *ring, const uint64_t *peers, size_t npeers)
{
	struct ip_range all = {ring->start, ring->end};
	const char *error = NULL;

	if (ring->nentries != 0 || ring->nseeds != 0)
		return "the addresses are divided already";
	if (npeers == 0)
		return "there are no peers";
	if (all.start >= all.end)
		return "empty address range";
	for (size_t i = 0; error == NULL && i < npeers; i++)
		if (!ring_append_seed(ring, peers[i]))
			error = "there are too many peers";
	if (error == NULL) {
		ring->nseeds = peers_unique(ring->seeds, ring->nseeds);
		error = divide(ring, all, ring->seeds, ring->nseeds);
	}
	if (error != NULL)
		ring->nentries = ring->nseeds = 0;
	return error;
}

/*
 * Gives each half of the peers one half of the range. Recurses at most 32
 * times, because each step halves the range.
 */
static const char *
divide(
    struct ring *ring, struct ip_range range, const uint64_t *peers, size_t n)
{
	uint32_t size = range.end - range.start;
	uint32_t middle = range.start + size / 2;
	const char *error;

	if (n == 1 || size == 1) {
		const struct ring_entry entry = {
		    .peer = peers[0], .token = range.start, .free = size};

		return ring_append(ring, &entry) ? NULL : "no memory";
	}
	error =
	    divide(ring, (struct ip_range){range.start, middle}, peers, n / 2);
	if (error != NULL)
		return error;
	return divide(ring, (struct ip_range){middle, range.end}, peers + n / 2,
	    n - n / 2);
}

const char *
ring_merge(struct ring *ours, const struct ring *theirs,
    const struct space *space, bool *changed)
{
	struct merge merge = {.ours = ours, .theirs = theirs, .space = space};
	const char *error;

	*changed = false;
	if ((error = ring_check(theirs)) != NULL)
		return error;
	if (ring_seeds_differ(ours, theirs))
		return "IP allocation was seeded by different peers";
	if (ours->start != theirs->start || ours->end != theirs->end)
		return "the peer divides another range of addresses";
	merge.result = calloc(
	    ours->nentries + theirs->nentries + 1, sizeof(*merge.result));
	if (merge.result == NULL)
		return "no memory";
	if ((error = merge_walk(&merge)) == NULL)
		error = merge_finish(&merge, ours);
	if (error != NULL)
		free(merge.result);
	else
		*changed = merge.changed;
	return error;
}

bool
ring_seeds_differ(const struct ring *a, const struct ring *b)
{
	return a->nseeds != 0 && b->nseeds != 0 &&
	    (a->nseeds != b->nseeds ||
		memcmp(a->seeds, b->seeds, a->nseeds * sizeof(*a->seeds)) != 0);
}

/*
 * Fills merge->result. Like the other merge_*() functions, returns NULL on
 * success, otherwise an error text.
 */
static const char *
merge_walk(struct merge *merge)
{
	const struct ring *ours = merge->ours, *theirs = merge->theirs;
	const char *error = NULL;

	while (error == NULL && merge->their_index < theirs->nentries) {
		const uint32_t token =
		    theirs->entries[merge->their_index].token;

		while (merge->our_index < ours->nentries &&
		    ours->entries[merge->our_index].token < token)
			keep_ours(merge);
		if (has_token_at(ours, merge->our_index, token))
			error = merge_same_token(merge);
		else
			error = merge_only_theirs(merge);
	}
	while (error == NULL && merge->our_index < ours->nentries)
		keep_ours(merge);
	return error;
}

/*
 * Returns true if we use any address from one token up to another. The range
 * may wrap around the end of the ring.
 */
static bool
tokens_in_use(const struct merge *merge, uint32_t from, uint32_t to)
{
	struct ip_range head = {merge->ours->start, to};
	struct ip_range tail = {from, merge->ours->end};

	if (to > from)
		return space_in_use(merge->space, (struct ip_range){from, to});
	return space_in_use(merge->space, tail) ||
	    (head.start < head.end && space_in_use(merge->space, head));
}

/* Returns true if we own our ring's next entry, and use addresses of it. */
static bool
our_entry_in_use(const struct merge *merge)
{
	const struct ring *ours = merge->ours;
	const size_t i = merge->our_index;

	return ours->entries[i].peer == ours->peer &&
	    tokens_in_use(merge, ours->entries[i].token, next_token(ours, i));
}

static void
keep_ours(struct merge *merge)
{
	const struct ring_entry *our =
	    &merge->ours->entries[merge->our_index++];

	merge->result[merge->n++] = *our;
	merge->in_our_range = our->peer == merge->ours->peer;
}

static void
take_theirs(struct merge *merge)
{
	merge->result[merge->n++] =
	    merge->theirs->entries[merge->their_index++];
	merge->in_our_range = false;
	merge->changed = true;
}

/*
 * Merges a token that only the peer's ring has. It must not take from a range
 * of ours any addresses that we use. If our last entry is a range of ours,
 * another owner's token after it is always refused.
 */
static const char *
merge_only_theirs(struct merge *merge)
{
	const struct ring *ours = merge->ours;
	const struct ring_entry *their =
	    &merge->theirs->entries[merge->their_index];

	if (merge->in_our_range && their->peer != ours->peer &&
	    (merge->our_index == ours->nentries ||
		tokens_in_use(merge, their->token,
		    ours->entries[merge->our_index].token)))
		return "another peer claims addresses inside a range of ours";
	take_theirs(merge);
	return NULL;
}

static const char *
merge_same_token(struct merge *merge)
{
	const struct ring_entry *our = &merge->ours->entries[merge->our_index];
	const struct ring_entry *their =
	    &merge->theirs->entries[merge->their_index];

	if (version_newer(their->version, our->version))
		return merge_theirs_newer(merge);
	if (their->version == our->version && their->peer != our->peer)
		return merge_same_version(merge);
	keep_ours(merge);
	merge->their_index++;
	return NULL;
}

/*
 * Merges two entries for the same token that have the same version number but
 * different owners. The one with more free addresses wins, and in a tie ours.
 */
static const char *
merge_same_version(struct merge *merge)
{
	const struct ring_entry *our = &merge->ours->entries[merge->our_index];
	const struct ring_entry *their =
	    &merge->theirs->entries[merge->their_index];

	if (our_entry_in_use(merge))
		return "another peer claims a range of ours in the same version";
	if (their->free > our->free) {
		take_theirs(merge);
		merge->our_index++;
	} else {
		keep_ours(merge);
		merge->their_index++;
	}
	return NULL;
}

/*
 * Merges our entry for a token (the first address of a range) with the peer's
 * entry, which has a higher version. If both entries name us as owner, keeps
 * ours and raises its version above the peer's. Only the owner should raise a
 * version, but some other peers do so, too.
 */
static const char *
merge_theirs_newer(struct merge *merge)
{
	const struct ring_entry *our = &merge->ours->entries[merge->our_index];
	const struct ring_entry *their =
	    &merge->theirs->entries[merge->their_index];

	if (our->peer == merge->ours->peer && their->peer == our->peer) {
		keep_ours(merge);
		merge->result[merge->n - 1].version = their->version + 1;
		merge->their_index++;
		return NULL;
	}
	if (our_entry_in_use(merge))
		return "another peer claims a range of ours";
	take_theirs(merge);
	merge->our_index++;
	return NULL;
}

/*
 * Corrects the free counts of ranges that a token of the other ring has
 * shortened, as when a host with an old ring has taken over a peer's ranges.
 */
static void
limit_free(struct ring *ring)
{
	for (size_t i = 0; i < ring->nentries; i++) {
		struct ring_entry *entry = &ring->entries[i];
		const uint32_t size = ring_entry_size(ring, i);

		if (entry->free > size)
			entry->free = size;
	}
}

/*
 * Puts the result into our ring. Returns NULL on success. Otherwise returns an
 * error text, and nothing has changed.
 */
static const char *
merge_finish(struct merge *merge, struct ring *ours)
{
	struct ring ring = *ours;
	const char *error;

	if (merge->n > RING_ENTRIES_MAX)
		return "too many entries in the ring";
	ring.entries = merge->result;
	ring.nentries = merge->n;
	ring.size = ours->nentries + merge->theirs->nentries + 1;
	limit_free(&ring);
	if ((error = ring_check(&ring)) != NULL)
		return error;
	if (ours->nseeds == 0)
		for (size_t i = 0; i < merge->theirs->nseeds; i++)
			if (!ring_append_seed(&ring, merge->theirs->seeds[i]))
				error = "no memory";
	/* Appending may have moved the array of seeds. */
	if (error != NULL) {
		ours->seeds = ring.seeds;
		ours->seeds_size = ring.seeds_size;
		return error;
	}
	free(ours->entries);
	*ours = ring;
	return NULL;
}

const char *
ring_grant(struct ring *ring, struct ip_range range, uint64_t to)
{
	if (!owns(ring, range))
		return "this host no longer owns all of these addresses";
	if (!reserve(ring, ring->nentries + 2))
		return "the addresses are split into too many ranges";
	grant_start(ring, range, to);
	grant_inside(ring, range, to);
	grant_end(ring, range.end == ring->end ? ring->start : range.end);
	return NULL;
}

/* Returns true if ring->peer owns all addresses of the range. */
static bool
owns(const struct ring *ring, struct ip_range range)
{
	size_t i;

	if (ring->nentries == 0 || range.start >= range.end ||
	    range.start < ring->start || range.end > ring->end)
		return false;
	i = find_entry(ring, range.start);
	if (!has_token_at(ring, i, range.start) &&
	    ring->entries[previous_index(ring, i)].peer != ring->peer)
		return false;
	for (; i < ring->nentries && ring->entries[i].token < range.end; i++)
		if (ring->entries[i].peer != ring->peer)
			return false;
	return true;
}

/* Inserts an entry at index i. The caller must have reserved the capacity. */
static void
insert(struct ring *ring, size_t i, uint32_t token, uint64_t peer)
{
	memmove(ring->entries + i + 1, ring->entries + i,
	    (ring->nentries - i) * sizeof(*ring->entries));
	ring->entries[i] = (struct ring_entry){.peer = peer, .token = token};
	ring->nentries++;
}

/* Gives "to" an entry at the start of the range, and creates it if needed. */
static void
grant_start(struct ring *ring, struct ip_range range, uint64_t to)
{
	struct ring_entry *entry, *before;
	size_t i = find_entry(ring, range.start);
	uint32_t room;

	if (has_token_at(ring, i, range.start)) {
		entry = &ring->entries[i];
		entry->peer = to;
		entry->version++;
	} else {
		insert(ring, i, range.start, to);
		entry = &ring->entries[i];
		before = &ring->entries[previous_index(ring, i)];
		before->version++;
		before->free = distance(ring, before->token, range.start);
	}
	room = distance(ring, range.start, next_token(ring, i));
	entry->free = range.end - range.start;
	if (entry->free > room)
		entry->free = room;
}

/* Gives "to" the further entries within the range. */
static void
grant_inside(struct ring *ring, struct ip_range range, uint64_t to)
{
	size_t i = find_entry(ring, range.start) + 1;

	for (; i < ring->nentries; i++) {
		struct ring_entry *entry = &ring->entries[i];

		if (entry->token >= range.end)
			break;
		entry->peer = to;
		entry->version++;
		if (entry->free > range.end - entry->token)
			entry->free = range.end - entry->token;
	}
}

/*
 * Adds an entry for the addresses after the granted range, because they stay
 * ours.
 */
static void
grant_end(struct ring *ring, uint32_t token)
{
	size_t i = find_entry(ring, token);

	if (has_token_at(ring, i, token))
		return;
	insert(ring, i, token, ring->peer);
	ring->entries[i].free = distance(ring, token, next_token(ring, i));
}

size_t
ring_transfer(struct ring *ring, uint64_t from, uint64_t to)
{
	size_t n = 0;

	for (size_t i = 0; i < ring->nentries; i++) {
		struct ring_entry *entry = &ring->entries[i];

		if (entry->peer != from)
			continue;
		entry->peer = to;
		entry->version += TRANSFER_VERSION_STEP;
		n++;
	}
	return n;
}

bool
ring_update_free(struct ring *ring, const struct space *space)
{
	uint32_t count;
	bool changed = false;

	for (size_t i = 0; i < ring->nentries; i++) {
		struct ring_entry *entry = &ring->entries[i];

		if (entry->peer != ring->peer)
			continue;
		count = range_count_free(ring, space, i);
		if (entry->free == count)
			continue;
		entry->free = count;
		entry->version++;
		changed = true;
	}
	return changed;
}

static uint32_t
range_count_free(const struct ring *ring, const struct space *space, size_t i)
{
	uint32_t from = ring->entries[i].token;
	uint32_t to = next_token(ring, i);

	if (to > from)
		return space_count_free(space, (struct ip_range){from, to});
	return space_count_free(space, (struct ip_range){from, ring->end}) +
	    space_count_free(space, (struct ip_range){ring->start, to});
}

size_t
ring_owned(
    const struct ring *ring, uint64_t peer, struct ip_range *ranges, size_t max)
{
	const struct ring_entry *entries = ring->entries;
	struct ip_range range;
	size_t n = 0, last;

	if (ring->nentries == 0)
		return 0;
	last = ring->nentries - 1;
	/* The last entry wraps around to the start of the ring. */
	if (entries[last].peer == peer && entries[0].token > ring->start) {
		if (n < max)
			ranges[n] =
			    (struct ip_range){ring->start, entries[0].token};
		n++;
	}
	for (size_t i = 0; i <= last; i++) {
		if (entries[i].peer != peer)
			continue;
		range.start = entries[i].token;
		range.end = i == last ? ring->end : entries[i + 1].token;
		if (n < max)
			ranges[n] = range;
		n++;
	}
	return n;
}

uint64_t
ring_owner(const struct ring *ring, uint32_t addr)
{
	size_t i;

	if (ring->nentries == 0 || addr < ring->start || addr >= ring->end)
		return PEER_ID_UNKNOWN;
	i = find_entry(ring, addr);
	if (!has_token_at(ring, i, addr))
		i = previous_index(ring, i);
	return ring->entries[i].peer;
}

uint32_t
ring_entry_size(const struct ring *ring, size_t i)
{
	return distance(ring, ring->entries[i].token, next_token(ring, i));
}

uint32_t
ring_count_owned(const struct ring *ring, uint64_t peer)
{
	uint32_t count = 0;

	for (size_t i = 0; i < ring->nentries; i++)
		if (ring->entries[i].peer == peer)
			count += ring_entry_size(ring, i);
	return count;
}

uint64_t *
ring_owners(const struct ring *ring, size_t *n)
{
	uint64_t *owners = calloc(ring->nentries + 1, sizeof(*owners));

	for (size_t i = 0; owners != NULL && i < ring->nentries; i++)
		owners[i] = ring->entries[i].peer;
	*n = owners == NULL ? 0 : peers_unique(owners, ring->nentries);
	return owners;
}

bool
ring_copy(struct ring *copy, const struct ring *ring)
{
	bool ok = true;

	ring_init(copy, (struct ip_range){ring->start, ring->end}, ring->peer);
	for (size_t i = 0; ok && i < ring->nentries; i++)
		ok = ring_append(copy, &ring->entries[i]);
	for (size_t i = 0; ok && i < ring->nseeds; i++)
		ok = ring_append_seed(copy, ring->seeds[i]);
	if (!ok)
		ring_free(copy);
	return ok;
}
