/*
 * Allocates addresses for the clients of this host. claim.c, release.c and
 * transfer.c use the same queue. A request is in one of two lists:
 *
 *   waiting  Not possible yet; request->reason says why. At its deadline the
 *            request fails with that reason.
 *   decided  The change is made in memory. The client is answered when
 *            request->generation is on disk.
 *
 * requests_try() runs after each new request, ring change, scan or denial,
 * and every IPAM_TICK_MS. It handles releases, then claims, then allocations.
 * requests_retry() repeats every RETRY_MS those that wait for a route, a scan
 * of the bridge ports or a peer's first ring. For an allocation:
 *
 * 1. Wait while conf.await is set. Unless a port already has the id's address,
 *    also wait while our ring may be stale after a start or a transfer is
 *    being committed, and refuse a new address if we lose a split brain.
 * 2. If the id has an address in the subnet, return that again.
 * 3. Wait for the first ring, and for conf.hold_time to pass.
 * 4. Take a free address of ours. Scan the ports first if any is foreign.
 * 5. If ours are reserved for stopped containers (space.h), ask the peers for
 *    unreserved ones. If none come, take the oldest reserved one.
 * 6. Otherwise scan the ports, which frees addresses of dead containers.
 * 7. Otherwise ask a peer (donor.c), chosen at random and weighted by its free
 *    addresses. A donation changes the ring; after a denial we ask the next.
 * 8. If no peer has any, take the fixed address of a stopped container.
 *
 * Invariant: no client and no peer learns of a change that a crash could undo.
 * If the save fails or misses the deadline, a decided request is undone and
 * refused. The exception is the release for a container that is gone, which
 * succeeds anyway. If the client cancels, its new address is freed again.
 */

#include <stdlib.h>
#include <string.h>

#include "common/podid.h"
#include "common/sort.h"
#include "weaved/engine/ipam/allocator_internal.h"

/*
 * A peer that may have free addresses to give. The one with the highest weight
 * is asked first.
 */
struct candidate {
	uint64_t peer;
	uint64_t weight;
};

/*
 * The result of asking another peer for addresses in a subnet. Each time we try
 * the waiting requests, only the first request for a subnet makes us ask. The
 * other requests for the same subnet share the result.
 */
struct asked {
	struct subnet subnet;
	struct reason reason;
};
#define ASKED_MAX 64
/* how long a failure in another subnet than the default one counts, ms */
#define FAILED_MS 600000
/*
 * How long a failure counts that peers could have prevented, ms. It is longer
 * than the kubelet's pause between two attempts.
 */
#define UNANSWERED_MS 45000
/* how long a request that could take a reserved address waits for peers, ms */
#define UNRESERVED_MS 2000

/* State of one pass over the waiting requests. */
struct round {
	uint64_t now;
	struct asked asked[ASKED_MAX];
	size_t n;
};

static void try_allocate(struct ipam *, struct request *, struct round *);
static void ask_once_per_round(struct ipam *, struct request *, struct round *);
static void ask_peers(
    struct ipam *, struct subnet, struct ip_range, struct reason *);
static void record_failure(
    struct ipam *, const struct request *, const struct reason *);
static uint64_t count_offered(const struct ipam *);
static void settle_undelivered(struct ipam *, const struct request *);

static struct ip_range
subnet_range(struct subnet subnet)
{
	uint32_t size = UINT32_C(1) << (32 - subnet.len);

	return (struct ip_range){subnet.addr, subnet.addr + size};
}

static bool
is_default_subnet(const struct ipam *ipam, struct subnet subnet)
{
	return subnet.addr == ipam->conf.subnet.addr &&
	    subnet.len == ipam->conf.subnet.len;
}

struct ip_range
ipam_host_addresses(struct subnet subnet)
{
	struct ip_range range = subnet_range(subnet);

	return (struct ip_range){range.start + 1, range.end - 1};
}

struct request *
request_new(struct ipam *ipam, enum request_kind kind, uint32_t id,
    const char *owner, uint64_t deadline)
{
	struct request *request = NULL;

	if (ipam->left)
		request_refuse(ipam, id, REASON(IPAM_LEFT));
	else if (!owners_valid_id(owner))
		request_refuse(ipam, id, REASON(IPAM_ID));
	else if (ipam->nrequests >= IPAM_REQUESTS_MAX)
		request_refuse(ipam, id, REASON(IPAM_REQUESTS));
	else if ((request = calloc(1, sizeof(*request))) == NULL)
		request_refuse(ipam, id, REASON(NO_MEMORY));
	if (request == NULL)
		return NULL;
	request->kind = kind;
	request->id = id;
	request->deadline = deadline;
	strlcpy(request->owner, owner, sizeof(request->owner));
	reason_set(&request->reason, CAUSE_IPAM_TURN);
	TAILQ_INSERT_TAIL(&ipam->waiting, request, entry);
	ipam->nrequests++;
	return request;
}

static void
request_free(struct ipam *ipam, struct requests *queue, struct request *request)
{
	TAILQ_REMOVE(queue, request, entry);
	ipam->nrequests--;
	if (ipam->transfer.request == request)
		ipam->transfer.request = NULL;
	owners_free(&request->released);
	free(request);
}

void
requests_free(struct ipam *ipam)
{
	struct request *request;

	while ((request = TAILQ_FIRST(&ipam->waiting)) != NULL)
		request_free(ipam, &ipam->waiting, request);
	while ((request = TAILQ_FIRST(&ipam->decided)) != NULL)
		request_free(ipam, &ipam->decided, request);
}

void
request_refuse(struct ipam *ipam, uint32_t id, const struct reason *why)
{
	const struct ipam_answer answer = {.refusal = why};

	ipam->counters.failures++;
	ipam->ops->answer(ipam->arg, id, &answer);
}

void
request_fail(
    struct ipam *ipam, struct request *request, const struct reason *why)
{
	record_failure(ipam, request, why);
	request_refuse(ipam, request->id, why);
	request_free(ipam, &ipam->waiting, request);
}

void
request_answer(struct ipam *ipam, struct request *request,
    const struct ipam_answer *answer)
{
	ipam->ops->answer(ipam->arg, request->id, answer);
	request_free(ipam, &ipam->waiting, request);
}

void
requests_fail_others(struct ipam *ipam, const struct reason *why)
{
	struct request *request, *next;

	requests_fail_promised(ipam, NULL, why);
	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next)
		if (request != ipam->transfer.request)
			request_fail(ipam, request, why);
}

/* Returns what a client of this kind implies about its bridge port. */
static enum owner_port
expected_port(enum ipam_asker asker)
{
	if (asker == IPAM_BRIDGED)
		return OWNER_PORT_COMING;
	if (asker == IPAM_UNBRIDGED)
		return OWNER_PORT_NEVER;
	return OWNER_PORT_UNKNOWN;
}

void
request_decide(struct ipam *ipam, struct request *request, uint32_t addr,
    uint8_t len, bool fresh, uint64_t now)
{
	struct owner *owner = owners_find(&ipam->owners, request->owner, addr);

	if (owner != NULL) {
		ports_expect(ipam, owner, expected_port(request->asker), now);
		if (request->asker == IPAM_BY_HAND && !owner->kept &&
		    podid_is_pod(owner->id)) {
			owner->kept = true;
			ipam_changed(ipam);
		}
	}
	request->addr = addr;
	request->len = len;
	request->fresh = fresh;
	if (fresh)
		ipam_changed(ipam);
	request->generation = ipam->generation;
	TAILQ_REMOVE(&ipam->waiting, request, entry);
	TAILQ_INSERT_TAIL(&ipam->decided, request, entry);
}

/*
 * Answers a decided request. "why" is NULL if its change is on disk. Otherwise
 * undoes the change, unless it is the release of a container that is gone.
 */
static void
finish(struct ipam *ipam, struct request *request, const struct reason *why)
{
	const struct ipam_answer answer = {.addr = request->addr,
	    .len = request->len,
	    .count = request->count};
	const bool container_gone =
	    request->kind == REQUEST_RELEASE && request->asker != IPAM_BY_HAND;

	if (why != NULL && !container_gone) {
		release_undo(ipam, request);
		settle_undelivered(ipam, request);
		request_refuse(ipam, request->id, why);
	} else {
		release_done(ipam, request);
		ipam->ops->answer(ipam->arg, request->id, &answer);
	}
	request_free(ipam, &ipam->decided, request);
}

void
requests_saved(struct ipam *ipam)
{
	struct request *request, *next;

	TAILQ_FOREACH_SAFE(request, &ipam->decided, entry, next)
		if (request->generation <= ipam->saved)
			finish(ipam, request, NULL);
}

/* Returns true if the decided request gives this address to this id. */
static bool
promises(const struct request *request, const char *id, uint32_t addr)
{
	return request->kind != REQUEST_RELEASE && request->addr == addr &&
	    strcmp(request->owner, id) == 0;
}

/*
 * The address promised to this request is about to be taken back. If the same
 * address is also promised to another request, leaves it to that request and
 * returns true.
 */
static bool
hand_over_address(struct ipam *ipam, const struct request *request)
{
	struct request *other;

	TAILQ_FOREACH(other, &ipam->decided, entry) {
		if (other == request ||
		    !promises(other, request->owner, request->addr))
			continue;
		other->fresh = true;
		return true;
	}
	return false;
}

/*
 * Frees the address again if it was assigned only for this request, because the
 * client will never receive it. A release is not undone.
 */
static void
settle_undelivered(struct ipam *ipam, const struct request *request)
{
	struct owner *owner;

	release_done(ipam, request);
	owner = owners_find(&ipam->owners, request->owner, request->addr);
	if (!request->fresh || request->kind == REQUEST_RELEASE ||
	    owner == NULL)
		return;
	if (hand_over_address(ipam, request))
		return;
	owners_remove(&ipam->owners, owner);
	if (owners_find_addr(&ipam->owners, request->addr) == NULL)
		space_release(&ipam->space, request->addr, NULL);
	ipam_changed(ipam);
}

void
requests_fail_promised(
    struct ipam *ipam, const struct owner *owner, const struct reason *why)
{
	struct request *request, *next;

	TAILQ_FOREACH_SAFE(request, &ipam->decided, entry, next) {
		if (request->kind == REQUEST_RELEASE)
			continue;
		if (owner != NULL && !promises(request, owner->id, owner->addr))
			continue;
		request_refuse(ipam, request->id, why);
		request_free(ipam, &ipam->decided, request);
	}
}

void
requests_unsaved(struct ipam *ipam)
{
	struct request *request;
	struct reason why;

	reason_set(&why, CAUSE_IPAM_DISK, ipam->save_error);
	/*
	 * Undo the last request first, because it may have got an address that
	 * an earlier one has released.
	 */
	while ((request = TAILQ_LAST(&ipam->decided, requests)) != NULL)
		finish(ipam, request, &why);
}

void
ipam_cancel(struct ipam *ipam, uint32_t id, uint64_t now)
{
	struct request *request, *next;

	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next)
		if (request->id == id) {
			record_failure(ipam, request, &request->reason);
			request_free(ipam, &ipam->waiting, request);
		}
	TAILQ_FOREACH_SAFE(request, &ipam->decided, entry, next) {
		if (request->id != id)
			continue;
		settle_undelivered(ipam, request);
		request_free(ipam, &ipam->decided, request);
	}
	ipam_commit(ipam, now);
}

void
ipam_cancel_all(struct ipam *ipam, uint64_t now)
{
	struct request *request;

	while ((request = TAILQ_FIRST(&ipam->waiting)) != NULL)
		request_free(ipam, &ipam->waiting, request);
	while ((request = TAILQ_FIRST(&ipam->decided)) != NULL) {
		settle_undelivered(ipam, request);
		request_free(ipam, &ipam->decided, request);
	}
	ipam_commit(ipam, now);
}

/*
 * Ends the requests whose deadline has passed. Returns the next deadline, or
 * UINT64_MAX.
 */
uint64_t
requests_tick(struct ipam *ipam, uint64_t now)
{
	struct request *request, *next;
	struct reason why;
	uint64_t first = UINT64_MAX;

	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next) {
		if (request->deadline <= now)
			request_fail(ipam, request, &request->reason);
		else if (request->deadline < first)
			first = request->deadline;
	}
	TAILQ_FOREACH_SAFE(request, &ipam->decided, entry, next) {
		if (request->deadline <= now) {
			reason_set(&why, CAUSE_IPAM_DISK_SLOW,
			    DETAIL("%s%s",
				ipam->save_error[0] == '\0' ? "" : ": ",
				ipam->save_error));
			finish(ipam, request, &why);
		} else if (request->deadline < first)
			first = request->deadline;
	}
	return first;
}

/*
 * Tries to fulfil the waiting requests. Claims come first, because a claim
 * needs one particular address, which another request could get otherwise.
 */
void
requests_try(struct ipam *ipam, uint64_t now)
{
	struct request *request, *next;
	struct round round;
	bool address_wanted = false;

	if (TAILQ_EMPTY(&ipam->waiting))
		return;
	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next)
		if (request->kind == REQUEST_RELEASE)
			release_try(ipam, request, now);
	TAILQ_FOREACH(request, &ipam->waiting, entry) {
		if (request->kind != REQUEST_ALLOCATE &&
		    request->kind != REQUEST_CLAIM)
			continue;
		address_wanted = true;
		if (ipam->conf.await)
			reason_set(&request->reason, CAUSE_IPAM_MEMBERS);
	}
	if (!address_wanted || ipam->conf.await)
		return;
	ipam_establish(ipam, now);
	round.n = 0;
	round.now = now;
	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next)
		if (request->kind == REQUEST_CLAIM)
			claim_try(ipam, request, now);
	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next)
		if (request->kind == REQUEST_ALLOCATE)
			try_allocate(ipam, request, &round);
}

/* Returns true if the request waits for a route, a scan or a peer's ring. */
static bool
needs_retry(const struct request *request)
{
	switch (request->reason.cause) {
	case CAUSE_ADDRESS_UNREACHABLE:
	case CAUSE_IPAM_UNREACHABLE:
	case CAUSE_IPAM_RECLAIM:
	case CAUSE_IPAM_SHUT_OUT:
	case CAUSE_IPAM_RESTORED:
	case CAUSE_IPAM_LISTENING:
		return true;
	case CAUSE_IPAM_ASKED:
		return request->reserved_at != 0;
	default:
		return false;
	}
}

/*
 * Tries the requests again for which needs_retry() is true, every RETRY_MS.
 * Returns when to call again, or UINT64_MAX if there was no such request.
 */
uint64_t
requests_retry(struct ipam *ipam, uint64_t now)
{
	struct request *request, *next;
	struct round round = {.now = now};
	bool due = now >= ipam->retry_at;

	if (due)
		ipam->retry_at = UINT64_MAX;
	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next) {
		if (!needs_retry(request))
			continue;
		if (ipam->retry_at == UINT64_MAX)
			ipam->retry_at = now + RETRY_MS;
		if (!due || request->kind == REQUEST_TRANSFER)
			continue;
		if (request->kind == REQUEST_RELEASE)
			release_try(ipam, request, now);
		else if (request->kind == REQUEST_CLAIM)
			claim_try(ipam, request, now);
		else
			try_allocate(ipam, request, &round);
	}
	return ipam->retry_at;
}

/* Sets the reason for which the request waits for the first ring. */
void
request_await_ring(struct ipam *ipam, struct request *request)
{
	if (ipam->lost)
		reason_set(&request->reason, CAUSE_IPAM_LOST);
	else if (ipam->conf.init == IPAM_INIT_OBSERVER)
		reason_set(&request->reason, CAUSE_IPAM_OBSERVER);
	else
		reason_set(&request->reason, CAUSE_IPAM_CONSENSUS,
		    DETAIL("%zu", ipam->paxos.quorum),
		    DETAIL("%zu", ipam->paxos.known.n));
}

/*
 * Returns true if our ring cannot be trusted now. Then the request waits, or
 * has been refused and freed. "owner" is the record of the address, or NULL.
 */
bool
request_block_on_ring(struct ipam *ipam, struct request *request,
    const struct owner *owner, uint64_t now)
{
	struct reason why;

	if (owner != NULL && ports_has(ipam, owner))
		return false;
	if (owner == NULL && split_brain_lost(ipam, &why, now))
		request_fail(ipam, request, &why);
	else if (!ipam->lost && ipam_awaits_ring(ipam, now))
		reason_set_cause(&request->reason, ipam_wait_cause(ipam, now));
	else if (transfer_is_committing(ipam))
		reason_set(&request->reason, CAUSE_IPAM_TURN);
	else
		return false;
	return true;
}

void
ipam_allocate(struct ipam *ipam, uint32_t id, enum ipam_asker asker,
    const char *owner, struct subnet subnet, uint64_t deadline, uint64_t now)
{
	char wanted[SUBNET_STRLEN], all[SUBNET_STRLEN];
	struct reason why;
	struct request *request;

	if (subnet.len == 0)
		subnet = ipam->conf.subnet;
	if (subnet.len > IPAM_PREFIX_MAX || subnet.len < ipam->conf.range.len ||
	    !subnet_contains(ipam->conf.range, subnet.addr)) {
		reason_set(&why, CAUSE_IPAM_SUBNET,
		    subnet_format(subnet, wanted),
		    subnet_format(ipam->conf.range, all),
		    DETAIL("%d", IPAM_PREFIX_MAX));
		request_refuse(ipam, id, &why);
		return;
	}
	request = request_new(ipam, REQUEST_ALLOCATE, id, owner, deadline);
	if (request == NULL)
		return;
	request->subnet = subnet;
	request->asker = asker;
	ipam->ndenials = 0;
	requests_try(ipam, now);
	ipam_commit(ipam, now);
}

/* Returns the record of an address that this id has in the range, or NULL. */
static const struct owner *
owned_in(const struct ipam *ipam, const char *id, struct ip_range range)
{
	struct owner *owner;

	for (owner = owners_first(&ipam->owners, id); owner != NULL;
	    owner = owners_next(owner, id))
		if (owner->addr >= range.start && owner->addr < range.end)
			return owner;
	return NULL;
}

/*
 * Asks a peer for unreserved addresses; donor.c tells that from the range.
 * Returns false if no peer is left to ask, or if the time is up.
 */
static bool
await_unreserved(struct ipam *ipam, struct request *request, uint64_t now)
{
	if (request->reserved_at == 0)
		request->reserved_at = now + UNRESERVED_MS;
	if (now >= request->reserved_at)
		return false;
	ask_peers(ipam, request->subnet, ipam_host_addresses(request->subnet),
	    &request->reason);
	return request->reason.cause == CAUSE_IPAM_ASKED;
}

/*
 * Marks an address as used, or returns false if the request must wait. Takes
 * the fixed address of a stopped container only if no peer has a free address.
 */
static bool
take_address(struct ipam *ipam, struct request *request, struct round *round,
    uint32_t *addr)
{
	struct ip_range range = ipam_host_addresses(request->subnet);

	/*
	 * A port that weaved did not create can take an address at any time, so
	 * rescan first. A scan also frees what this container had before a
	 * power cut.
	 */
	if ((ipam->ports.foreign || ports_have_namesake(ipam, request)) &&
	    ports_await(ipam, request, round->now))
		return false;
	if (space_allocate(&ipam->space, range, request->owner, addr))
		return true;
	if (space_has_reserved(&ipam->space, range))
		return !await_unreserved(ipam, request, round->now) &&
		    space_allocate_reserved(
			&ipam->space, range, request->owner, addr);
	if (ipam->owners.n > 0 && ports_await(ipam, request, round->now))
		return false;
	ask_once_per_round(ipam, request, round);
	if (request->reason.cause != CAUSE_IPAM_FULL)
		return false;
	if (is_default_subnet(ipam, request->subnet))
		ipam->offered_when_full = count_offered(ipam);
	return space_allocate_fixed(&ipam->space, range, addr);
}

/* Gives the request a new address, unless the request must wait or fails. */
static void
allocate_new(struct ipam *ipam, struct request *request, struct round *round)
{
	const uint8_t len = request->subnet.len;
	uint32_t addr;

	if (!take_address(ipam, request, round, &addr))
		return;
	if (!owners_add(&ipam->owners, request->owner, addr, len)) {
		space_release(&ipam->space, addr, NULL);
		request_fail(ipam, request, REASON(IPAM_ADDRESSES));
		return;
	}
	ipam->counters.allocations++;
	if (subnet_contains(ipam->failed.subnet, addr))
		ipam->failed.why.cause = CAUSE_NONE;
	request_decide(ipam, request, addr, len, true, round->now);
}

/* Takes an allocation through the steps at the top of this file. */
static void
try_allocate(struct ipam *ipam, struct request *request, struct round *round)
{
	struct ip_range range = ipam_host_addresses(request->subnet);
	const struct owner *owner = owned_in(ipam, request->owner, range);

	if (request_block_on_ring(ipam, request, owner, round->now))
		return;
	/*
	 * Our record may be stale, and the address is now in a peer's range.
	 * Rescan before reusing it.
	 */
	if (owner != NULL && conflict_contested(ipam, owner) &&
	    ports_await(ipam, request, round->now))
		return;
	if (owner != NULL)
		request_decide(ipam, request, owner->addr, request->subnet.len,
		    false, round->now);
	else if (!ipam_has_ring(ipam) || round->now < ipam->hold_until)
		request_await_ring(ipam, request);
	else
		allocate_new(ipam, request, round);
}

/*
 * Asks another peer for addresses in the request's subnet, unless this has
 * already been done in this round for another request with the same subnet.
 */
static void
ask_once_per_round(
    struct ipam *ipam, struct request *request, struct round *round)
{
	struct asked *asked = NULL;

	for (size_t i = 0; i < round->n; i++)
		if (round->asked[i].subnet.addr == request->subnet.addr &&
		    round->asked[i].subnet.len == request->subnet.len)
			asked = &round->asked[i];
	if (asked == NULL && round->n == ASKED_MAX)
		return;
	if (asked == NULL) {
		asked = &round->asked[round->n++];
		asked->subnet = request->subnet;
		ask_peers(ipam, request->subnet, subnet_range(request->subnet),
		    &asked->reason);
	}
	request->reason = asked->reason;
}

static int
candidate_compare(const void *a, const void *b)
{
	const struct candidate *x = a, *y = b;

	return (x->weight < y->weight) - (x->weight > y->weight);
}

/*
 * Returns true if any address in "range" belongs to entry i of the ring. The
 * addresses of the last entry may continue at the start of the ring.
 */
static bool
entry_overlaps(const struct ring *ring, size_t i, struct ip_range range)
{
	uint64_t from = ring->entries[i].token;
	uint64_t to = from + ring_entry_size(ring, i);

	if (from < range.end && to > range.start)
		return true;
	/* Check the part that has wrapped around. */
	return to > ring->end && range.start < ring->start + (to - ring->end);
}

/* Adds up the free addresses of the peers' entries in the default subnet. */
static uint64_t
count_offered(const struct ipam *ipam)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < ipam->ring.nentries; i++)
		if (ipam->ring.entries[i].peer != ipam->conf.name &&
		    entry_overlaps(
			&ipam->ring, i, subnet_range(ipam->conf.subnet)))
			sum += ipam->ring.entries[i].free;
	return sum;
}

/*
 * The ring does not show whether a peer's free addresses are in the subnet. So
 * the peers' last denial is assumed to hold until their count of free addresses
 * changes, unless that many do not fit outside the subnet.
 */
bool
ipam_subnet_is_full(const struct ipam *ipam)
{
	const struct ip_range subnet = ipam_host_addresses(ipam->conf.subnet);
	const uint32_t outside = ipam->universe.end - ipam->universe.start -
	    (subnet.end - subnet.start);
	uint64_t offered = count_offered(ipam);

	return ipam_has_ring(ipam) && offered <= outside &&
	    (offered == 0 || offered == ipam->offered_when_full) &&
	    space_count_free(&ipam->space, subnet) == 0;
}

/* Adds up the free addresses of reachable peers' entries in the subnet. */
static uint64_t
count_reachable_free(const struct ipam *ipam, struct subnet subnet)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < ipam->ring.nentries; i++) {
		const struct ring_entry *entry = &ipam->ring.entries[i];

		if (entry->peer != ipam->conf.name &&
		    entry_overlaps(&ipam->ring, i, subnet_range(subnet)) &&
		    ipam->ops->known(ipam->arg, entry->peer))
			sum += entry->free;
	}
	return sum;
}

/* Remembers a failed allocation for requests_would_fail(). */
static void
record_failure(
    struct ipam *ipam, const struct request *request, const struct reason *why)
{
	if (request->kind != REQUEST_ALLOCATE)
		return;
	ipam->failed.why = *why;
	ipam->failed.subnet = request->subnet;
	ipam->failed.reachable = count_reachable_free(ipam, request->subnet);
	ipam->failed.deadline = request->deadline;
}

/*
 * Returns true if the last failed allocation would probably fail again: we have
 * no free address in its subnet, and reachable peers have no more than they had
 * at the time.
 */
bool
requests_would_fail(const struct ipam *ipam, uint64_t now)
{
	const struct subnet subnet = ipam->failed.subnet;
	const bool smaller_subnet_denied =
	    ipam->failed.why.cause == CAUSE_IPAM_FULL &&
	    subnet.len > ipam->conf.range.len;
	uint64_t reachable;

	if (ipam->failed.why.cause == CAUSE_NONE)
		return false;
	/* A subnet other than the default one may never be requested again. */
	if (!is_default_subnet(ipam, subnet) &&
	    now > ipam->failed.deadline + FAILED_MS)
		return false;
	if (ipam->conf.await || ipam_awaits_ring(ipam, now))
		return true;
	/*
	 * Reachable peers that have free addresses were only silent or busy.
	 * Nothing shows when that ends, so such a failure expires. The denial
	 * of a subnet smaller than the whole range stays valid, because the
	 * peers' free addresses may lie outside that subnet.
	 */
	reachable = count_reachable_free(ipam, subnet);
	if (reachable > 0 && !smaller_subnet_denied &&
	    now > ipam->failed.deadline + UNANSWERED_MS)
		return false;
	return reachable <= ipam->failed.reachable &&
	    space_count_free(&ipam->space, ipam_host_addresses(subnet)) == 0;
}

static bool
has_denied(const struct ipam *ipam, uint64_t peer, struct ip_range range)
{
	for (size_t i = 0; i < ipam->ndenials; i++)
		if (ipam->denials[i].peer == peer &&
		    ipam->denials[i].range.start == range.start &&
		    ipam->denials[i].range.end == range.end)
			return true;
	return false;
}

/*
 * Lists the other peers that we can ask for an address in the wanted range.
 * Each of these peers owns a range that overlaps the wanted one and has free
 * addresses. The order is random, but peers with more free addresses tend to
 * come first.
 */
static size_t
list_candidates(
    struct ipam *ipam, struct ip_range range, struct candidate *list)
{
	size_t n = 0;

	for (size_t i = 0; i < ipam->ring.nentries; i++) {
		const struct ring_entry *entry = &ipam->ring.entries[i];

		if (entry->free == 0 || entry->peer == ipam->conf.name ||
		    !entry_overlaps(&ipam->ring, i, range) ||
		    has_denied(ipam, entry->peer, range))
			continue;
		list[n].peer = entry->peer;
		list[n++].weight = (uint64_t)entry->free *
		    (ipam->ops->random(ipam->arg, UINT32_MAX - 1) + 1);
	}
	if (n > 1)
		sort_array(list, n, sizeof(*list), candidate_compare);
	return n;
}

/*
 * Asks the first peer that can be reached for addresses in this range of the
 * subnet. Writes to *reason what the clients' requests wait for.
 */
static void
ask_peers(struct ipam *ipam, struct subnet subnet, struct ip_range range,
    struct reason *reason)
{
	char text[SUBNET_STRLEN], peer[IPAM_PEER_TEXT];
	struct candidate *list;
	size_t n;

	subnet_format(subnet, text);
	if (ipam->conf.host_ranges) {
		reason_set(reason, CAUSE_IPAM_FULL,
		    DETAIL("the part of %s that host-ranges gives this host",
			text));
		return;
	}
	if ((list = calloc(ipam->ring.nentries, sizeof(*list))) == NULL) {
		reason_set(reason, CAUSE_NO_MEMORY);
		return;
	}
	n = list_candidates(ipam, range, list);
	if (n == 0)
		reason_set(reason, CAUSE_IPAM_FULL, text);
	else
		reason_set(reason, CAUSE_IPAM_UNREACHABLE, text,
		    ipam_peer_text(ipam, list[0].peer, peer, sizeof(peer)));
	for (size_t i = 0; i < n; i++) {
		if (i > 0 && list[i].peer == list[i - 1].peer)
			continue;
		if (!ipam_request_space(ipam, list[i].peer, range))
			continue;
		reason_set(reason, CAUSE_IPAM_ASKED, text,
		    ipam_peer_text(ipam, list[i].peer, peer, sizeof(peer)));
		break;
	}
	free(list);
}

/*
 * Called when the peer "from" has reported that it has no free address in this
 * range, which is a single address or a whole subnet. If a waiting request
 * claims an address in this range, and "from" owns that address, the address is
 * in use at that peer, so the request fails. Other requests ask the next peer.
 */
void
requests_denied(
    struct ipam *ipam, uint64_t from, struct ip_range range, uint64_t now)
{
	struct request *request, *next;
	char text[IPAM_PEER_TEXT];
	struct reason why;

	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next) {
		if (request->kind != REQUEST_CLAIM ||
		    request->addr < range.start || request->addr >= range.end ||
		    ring_owner(&ipam->ring, request->addr) != from)
			continue;
		reason_set(&why, CAUSE_ADDRESS_USED_THERE,
		    ipam_peer_text(ipam, from, text, sizeof(text)));
		request_fail(ipam, request, &why);
	}
	if (range.end - range.start == 1 || ipam->ndenials == DENIALS_MAX ||
	    has_denied(ipam, from, range))
		return;
	ipam->denials[ipam->ndenials++] = (struct denial){from, range};
	requests_try(ipam, now);
}
