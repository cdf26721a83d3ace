/* Allocates, claims and frees addresses for the clients of this host. */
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

struct round {
	uint64_t now;
	struct asked asked[ASKED_MAX];
	size_t n;
};

static struct request *request_new(
    struct ipam *, enum request_kind, uint32_t, const char *, uint64_t);
static void request_free(struct ipam *, struct requests *, struct request *);
static void refuse(struct ipam *, uint32_t, const struct reason *);
static void fail_waiting(
    struct ipam *, struct request *, const struct reason *);
static void decide(
    struct ipam *, struct request *, uint32_t, uint8_t, bool, uint64_t);
static struct ip_range subnet_range(struct subnet);
static const struct owner *owned_in(
    const struct ipam *, const char *, struct ip_range);
static void waiting_for_ring(struct ipam *, struct request *);
static bool find_address(
    struct ipam *, struct request *, struct round *, uint32_t *);
static void try_allocate(struct ipam *, struct request *, struct round *);
static void find_space(struct ipam *, struct request *, struct round *);
static void ask_owners(struct ipam *, struct subnet, struct reason *);
static bool covers(const struct ring *, size_t, struct ip_range);
static bool has_denied(const struct ipam *, uint64_t, struct ip_range);
static size_t list_candidates(
    struct ipam *, struct ip_range, struct candidate *);
static int candidate_compare(const void *, const void *);
static void try_claim(struct ipam *, struct request *, uint64_t);
static bool rename_port(struct ipam *, struct request *, struct owner *);
static void claim_elsewhere(
    struct ipam *, struct request *, uint64_t, uint64_t);
static void record_claim(struct ipam *, struct request *, bool, uint64_t);
static bool pass_on_address(struct ipam *, const struct request *);
static void take_back_address(struct ipam *, const struct request *);
static void fail_promised(
    struct ipam *, const struct owner *, const struct reason *);
static enum cause find_peer(const struct ipam *, const char *, uint64_t *);
static uint64_t choose_heir(const struct ipam *);

static struct ip_range
subnet_range(struct subnet subnet)
{
	uint32_t size = UINT32_C(1) << (32 - subnet.len);

	return (struct ip_range){subnet.addr, subnet.addr + size};
}

struct ip_range
ipam_host_addresses(struct subnet subnet)
{
	struct ip_range range = subnet_range(subnet);

	return (struct ip_range){range.start + 1, range.end - 1};
}

/* Returns NULL if the request was refused; then it has been answered. */
static struct request *
request_new(struct ipam *ipam, enum request_kind kind, uint32_t id,
    const char *owner, uint64_t deadline)
{
	struct request *request = NULL;

	if (ipam->left)
		refuse(ipam, id, REASON(IPAM_LEFT));
	else if (!owners_valid_id(owner))
		refuse(ipam, id, REASON(IPAM_ID));
	else if (ipam->nrequests >= IPAM_REQUESTS_MAX)
		refuse(ipam, id, REASON(IPAM_REQUESTS));
	else if ((request = calloc(1, sizeof(*request))) == NULL)
		refuse(ipam, id, REASON(NO_MEMORY));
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

static void
refuse(struct ipam *ipam, uint32_t id, const struct reason *why)
{
	const struct ipam_answer answer = {.refusal = why};

	ipam->counters.failures++;
	ipam->ops->answer(ipam->arg, id, &answer);
}

static void
fail_waiting(
    struct ipam *ipam, struct request *request, const struct reason *why)
{
	refuse(ipam, request->id, why);
	request_free(ipam, &ipam->waiting, request);
}

/* Marks a request as decided. Its answer is sent when the state is on disk. */
static void
decide(struct ipam *ipam, struct request *request, uint32_t addr, uint8_t len,
    bool fresh, uint64_t now)
{
	struct owner *owner = owners_find(&ipam->owners, request->owner, addr);

	if (owner != NULL) {
		owner->since = now;
		if (request->asker == IPAM_BY_HAND && !owner->kept &&
		    podid_is_container(owner->id)) {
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

void
requests_saved(struct ipam *ipam)
{
	struct request *request, *next;

	TAILQ_FOREACH_SAFE(request, &ipam->decided, entry, next) {
		const struct ipam_answer answer = {.addr = request->addr,
		    .len = request->len,
		    .peer = request->peer,
		    .count = request->count};

		if (request->generation > ipam->saved)
			continue;
		ipam->ops->answer(ipam->arg, request->id, &answer);
		request_free(ipam, &ipam->decided, request);
	}
}

/*
 * The address promised to this request is about to be taken back. If the same
 * address is also promised to another request, leaves it to that request and
 * returns true.
 */
static bool
pass_on_address(struct ipam *ipam, const struct request *request)
{
	struct request *other;

	TAILQ_FOREACH(other, &ipam->decided, entry) {
		if (other == request || other->kind == REQUEST_OTHER ||
		    other->addr != request->addr ||
		    strcmp(other->owner, request->owner) != 0)
			continue;
		other->fresh = true;
		return true;
	}
	return false;
}

/*
 * Frees the address again if it was assigned only for this request, because the
 * client will not be told about it.
 */
static void
take_back_address(struct ipam *ipam, const struct request *request)
{
	struct owner *owner;

	owner = owners_find(&ipam->owners, request->owner, request->addr);
	if (!request->fresh || request->kind == REQUEST_OTHER ||
	    owner == NULL || pass_on_address(ipam, request))
		return;
	owners_remove(&ipam->owners, owner);
	if (owners_find_addr(&ipam->owners, request->addr) == NULL)
		space_release(&ipam->space, request->addr, NULL);
	ipam_changed(ipam);
}

/*
 * Fails all requests that are about to be answered with this owner's address,
 * or with any address if owner is NULL. Called when these addresses are
 * released.
 */
static void
fail_promised(
    struct ipam *ipam, const struct owner *owner, const struct reason *why)
{
	struct request *request, *next;

	TAILQ_FOREACH_SAFE(request, &ipam->decided, entry, next) {
		if (request->kind == REQUEST_OTHER ||
		    (owner != NULL &&
			(request->addr != owner->addr ||
			    strcmp(request->owner, owner->id) != 0)))
			continue;
		refuse(ipam, request->id, why);
		request_free(ipam, &ipam->decided, request);
	}
}

void
requests_unsaved(struct ipam *ipam)
{
	struct request *request;
	struct reason why;

	reason_set_detail(&why, CAUSE_IPAM_DISK, "%s", ipam->save_error);
	while ((request = TAILQ_FIRST(&ipam->decided)) != NULL) {
		take_back_address(ipam, request);
		refuse(ipam, request->id, &why);
		request_free(ipam, &ipam->decided, request);
	}
}

void
ipam_cancel(struct ipam *ipam, uint32_t id, uint64_t now)
{
	struct request *request, *next;

	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next)
		if (request->id == id)
			request_free(ipam, &ipam->waiting, request);
	TAILQ_FOREACH_SAFE(request, &ipam->decided, entry, next) {
		if (request->id != id)
			continue;
		take_back_address(ipam, request);
		request_free(ipam, &ipam->decided, request);
	}
	ipam_settle(ipam, now);
}

void
ipam_cancel_all(struct ipam *ipam, uint64_t now)
{
	struct request *request;

	while ((request = TAILQ_FIRST(&ipam->waiting)) != NULL)
		request_free(ipam, &ipam->waiting, request);
	while ((request = TAILQ_FIRST(&ipam->decided)) != NULL) {
		take_back_address(ipam, request);
		request_free(ipam, &ipam->decided, request);
	}
	ipam_settle(ipam, now);
}

uint64_t
requests_tick(struct ipam *ipam, uint64_t now)
{
	struct request *request, *next;
	struct reason why;
	uint64_t first = UINT64_MAX;

	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next) {
		if (request->deadline <= now)
			fail_waiting(ipam, request, &request->reason);
		else if (request->deadline < first)
			first = request->deadline;
	}
	TAILQ_FOREACH_SAFE(request, &ipam->decided, entry, next) {
		if (request->deadline <= now) {
			reason_set_detail(&why, CAUSE_IPAM_DISK_SLOW, "%s%s",
			    ipam->save_error[0] == '\0' ? "" : ": ",
			    ipam->save_error);
			take_back_address(ipam, request);
			refuse(ipam, request->id, &why);
			request_free(ipam, &ipam->decided, request);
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

	if (TAILQ_EMPTY(&ipam->waiting))
		return;
	if (ipam->conf.await) {
		TAILQ_FOREACH(request, &ipam->waiting, entry)
			reason_set(&request->reason, CAUSE_IPAM_MEMBERS);
		return;
	}
	ipam_establish(ipam, now);
	round.n = 0;
	round.now = now;
	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next)
		if (request->kind == REQUEST_CLAIM)
			try_claim(ipam, request, now);
	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next)
		if (request->kind == REQUEST_ALLOCATE)
			try_allocate(ipam, request, &round);
}

uint64_t
requests_retry(struct ipam *ipam, uint64_t now)
{
	struct request *request, *next;
	struct round round = {.now = now};
	bool due = now >= ipam->retry_at;

	if (due)
		ipam->retry_at = UINT64_MAX;
	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next) {
		if (request->reason.cause != CAUSE_ADDRESS_UNREACHABLE &&
		    request->reason.cause != CAUSE_IPAM_UNREACHABLE)
			continue;
		if (ipam->retry_at == UINT64_MAX)
			ipam->retry_at = now + RETRY_MS;
		if (due && request->kind == REQUEST_CLAIM)
			try_claim(ipam, request, now);
		else if (due)
			try_allocate(ipam, request, &round);
	}
	return ipam->retry_at;
}

static void
waiting_for_ring(struct ipam *ipam, struct request *request)
{
	if (ipam->conf.init == IPAM_INIT_OBSERVER)
		reason_set(&request->reason, CAUSE_IPAM_OBSERVER);
	else
		reason_set_detail(&request->reason, CAUSE_IPAM_CONSENSUS,
		    "%zu\t%zu", ipam->paxos.quorum, ipam->paxos.known.n);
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
		reason_set_detail(&why, CAUSE_IPAM_SUBNET, "%s\t%s\t%d",
		    subnet_format(subnet, wanted),
		    subnet_format(ipam->conf.range, all), IPAM_PREFIX_MAX);
		refuse(ipam, id, &why);
		return;
	}
	request = request_new(ipam, REQUEST_ALLOCATE, id, owner, deadline);
	if (request == NULL)
		return;
	request->subnet = subnet;
	request->asker = asker;
	ipam->ndenials = 0;
	requests_try(ipam, now);
	ipam_settle(ipam, now);
}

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
 * Marks an address as used, or returns false if the request must wait. Takes
 * the fixed address of a stopped container only if no peer has another one.
 */
static bool
find_address(struct ipam *ipam, struct request *request, struct round *round,
    uint32_t *addr)
{
	struct ip_range range = ipam_host_addresses(request->subnet);

	if (space_allocate(&ipam->space, range, request->owner, addr))
		return true;
	if (reclaim_look(ipam, round->now)) {
		reason_set(&request->reason, CAUSE_IPAM_RECLAIM);
		return false;
	}
	find_space(ipam, request, round);
	return request->reason.cause == CAUSE_IPAM_FULL &&
	    space_allocate_fixed(&ipam->space, range, addr);
}

static void
try_allocate(struct ipam *ipam, struct request *request, struct round *round)
{
	struct ip_range range = ipam_host_addresses(request->subnet);
	const struct owner *owner = owned_in(ipam, request->owner, range);
	uint32_t addr;

	if (owner != NULL)
		decide(ipam, request, owner->addr, request->subnet.len, false,
		    round->now);
	else if (!ipam_has_ring(ipam) || round->now < ipam->settled_at)
		waiting_for_ring(ipam, request);
	else if (!find_address(ipam, request, round, &addr))
		return;
	else if (!owners_add(&ipam->owners, request->owner, addr,
		     request->subnet.len)) {
		space_release(&ipam->space, addr, NULL);
		fail_waiting(ipam, request, REASON(IPAM_ADDRESSES));
	} else {
		ipam->counters.allocations++;
		decide(
		    ipam, request, addr, request->subnet.len, true, round->now);
	}
}

/*
 * Asks another peer for addresses in the request's subnet, unless this has
 * already been done in this round for another request with the same subnet.
 */
static void
find_space(struct ipam *ipam, struct request *request, struct round *round)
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
		ask_owners(ipam, request->subnet, &asked->reason);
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
covers(const struct ring *ring, size_t i, struct ip_range range)
{
	uint64_t from = ring->entries[i].token;
	uint64_t to = from + ring_entry_size(ring, i);

	return (from < range.end && to > range.start) ||
	    (to > ring->end && range.start < ring->start + (to - ring->end));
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
		    !covers(&ipam->ring, i, range) ||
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
 * Asks for addresses of the subnet, from the first owner that can be reached.
 * Writes to *reason what the clients' requests wait for.
 */
static void
ask_owners(struct ipam *ipam, struct subnet subnet, struct reason *reason)
{
	char text[SUBNET_STRLEN], peer[IPAM_PEER_TEXT];
	struct candidate *list;
	size_t n;

	subnet_format(subnet, text);
	if ((list = calloc(ipam->ring.nentries, sizeof(*list))) == NULL) {
		reason_set(reason, CAUSE_NO_MEMORY);
		return;
	}
	n = list_candidates(ipam, subnet_range(subnet), list);
	if (n == 0)
		reason_set_detail(reason, CAUSE_IPAM_FULL, "%s", text);
	else
		reason_set_detail(reason, CAUSE_IPAM_UNREACHABLE, "%s\t%s",
		    text,
		    ipam_peer_text(ipam, list[0].peer, peer, sizeof(peer)));
	for (size_t i = 0; i < n; i++) {
		if (i > 0 && list[i].peer == list[i - 1].peer)
			continue;
		if (!ipam_ask_space(ipam, list[i].peer, subnet_range(subnet)))
			continue;
		reason_set_detail(reason, CAUSE_IPAM_ASKED, "%s\t%s", text,
		    ipam_peer_text(ipam, list[i].peer, peer, sizeof(peer)));
		break;
	}
	free(list);
}

void
ipam_claim(struct ipam *ipam, uint32_t id, enum ipam_asker asker,
    const char *owner, uint32_t addr, uint8_t len, uint64_t deadline,
    uint64_t now)
{
	struct request *request =
	    request_new(ipam, REQUEST_CLAIM, id, owner, deadline);

	if (request == NULL)
		return;
	request->asker = asker;
	request->addr = addr;
	request->len = len;
	requests_try(ipam, now);
	ipam_settle(ipam, now);
}

/*
 * If the address is recorded for a bridge port, records it for request->owner
 * instead, and returns true. This need not be undone if the request fails,
 * because the address stays in use.
 */
static bool
rename_port(struct ipam *ipam, struct request *request, struct owner *owner)
{
	if (request->asker != IPAM_RUNNING ||
	    strncmp(owner->id, CTL_PORT_ID, strlen(CTL_PORT_ID)) != 0)
		return false;
	owners_remove(&ipam->owners, owner);
	owners_add(&ipam->owners, request->owner, request->addr, request->len);
	ipam_changed(ipam);
	return true;
}

static void
record_claim(
    struct ipam *ipam, struct request *request, bool in_space, uint64_t now)
{
	if (!owners_add(
		&ipam->owners, request->owner, request->addr, request->len)) {
		if (in_space)
			space_release(&ipam->space, request->addr, NULL);
		fail_waiting(ipam, request, REASON(IPAM_ADDRESSES));
		return;
	}
	if (in_space && request->asker == IPAM_POD &&
	    podid_is_container(request->owner))
		space_fix(&ipam->space, request->addr);
	ipam->counters.claims++;
	decide(ipam, request, request->addr, request->len, true, now);
}

static void
try_claim(struct ipam *ipam, struct request *request, uint64_t now)
{
	uint32_t addr = request->addr;
	bool inside = addr >= ipam->universe.start && addr < ipam->universe.end;
	struct owner *owner;
	struct reason why;
	uint64_t peer;

	owner = inside ? owners_find_addr(&ipam->owners, addr)
		       : owners_find(&ipam->owners, request->owner, addr);
	if (owner != NULL &&
	    (strcmp(owner->id, request->owner) == 0 ||
		rename_port(ipam, request, owner)))
		decide(ipam, request, addr, request->len, false, now);
	else if (owner != NULL) {
		reason_set_detail(&why, CAUSE_ADDRESS_OWNED, "%s", owner->id);
		fail_waiting(ipam, request, &why);
	} else if (!inside)
		record_claim(ipam, request, false, now);
	else if (!ipam_has_ring(ipam))
		waiting_for_ring(ipam, request);
	else if ((peer = ring_owner(&ipam->ring, addr)) != ipam->conf.name)
		claim_elsewhere(ipam, request, peer, now);
	else if (space_claim(&ipam->space, addr))
		record_claim(ipam, request, true, now);
	else
		fail_waiting(ipam, request, REASON(ADDRESS_USED));
}

static void
claim_elsewhere(
    struct ipam *ipam, struct request *request, uint64_t peer, uint64_t now)
{
	struct ip_range range = {request->addr, request->addr + 1};
	char text[IPAM_PEER_TEXT];

	ipam_peer_text(ipam, peer, text, sizeof(text));
	if (ipam_ask_space(ipam, peer, range)) {
		request->lost = 0;
		reason_set_detail(
		    &request->reason, CAUSE_ADDRESS_ASKED, "%s", text);
		return;
	}
	reason_set_detail(
	    &request->reason, CAUSE_ADDRESS_UNREACHABLE, "%s", text);
	if (request->lost == 0)
		request->lost = now;
	else if (now - request->lost >= CLAIM_ROUTE_MS)
		fail_waiting(ipam, request, &request->reason);
}

/*
 * Called when the peer "from" has told us that it has no free address in this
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
		reason_set_detail(&why, CAUSE_ADDRESS_USED_THERE, "%s",
		    ipam_peer_text(ipam, from, text, sizeof(text)));
		fail_waiting(ipam, request, &why);
	}
	if (range.end - range.start == 1 || ipam->ndenials == DENIALS_MAX ||
	    has_denied(ipam, from, range))
		return;
	ipam->denials[ipam->ndenials++] = (struct denial){from, range};
	requests_try(ipam, now);
}

void
ipam_release(struct ipam *ipam, uint32_t id, const char *name, uint32_t addr,
    uint64_t now)
{
	struct owner *owner, *next;
	struct request *request;
	uint32_t count = 0, freed;

	request = request_new(ipam, REQUEST_OTHER, id, name, now + 60000);
	if (request == NULL)
		return;
	for (owner = owners_first(&ipam->owners, name); owner != NULL;
	     owner = next) {
		next = owners_next(owner, name);
		if (addr != 0 && owner->addr != addr)
			continue;
		freed = owner->addr;
		fail_promised(ipam, owner, REASON(ADDRESS_RELEASED));
		owners_remove(&ipam->owners, owner);
		if (owners_find_addr(&ipam->owners, freed) == NULL) {
			space_release(&ipam->space, freed, name);
			ipam->ops->released(ipam->arg, freed);
		}
		count++;
	}
	request->count = count;
	ipam->counters.releases += count;
	if (count == 0)
		fail_waiting(ipam, request, REASON(ADDRESS_NONE));
	else
		decide(ipam, request, 0, 0, true, now);
	requests_try(ipam, now);
	ipam_settle(ipam, now);
}

/*
 * Finds a peer by name, or by nickname if only one peer has it. Returns
 * CAUSE_NONE, or why no peer was found.
 */
static enum cause
find_peer(const struct ipam *ipam, const char *text, uint64_t *peer)
{
	bool found = peername_parse(text, peer);

	for (size_t i = 0; !found && i < ipam->nnicknames; i++) {
		if (strcmp(ipam->nicknames[i].text, text) != 0)
			continue;
		for (size_t j = i + 1; j < ipam->nnicknames; j++)
			if (strcmp(ipam->nicknames[j].text, text) == 0)
				return CAUSE_IPAM_NICKNAME;
		*peer = ipam->nicknames[i].peer;
		found = true;
	}
	return found ? CAUSE_NONE : CAUSE_IPAM_NO_PEER;
}

void
ipam_rmpeer(struct ipam *ipam, uint32_t id, const char *text, uint64_t now)
{
	struct request *request;
	struct reason why;
	char name[IPAM_PEER_TEXT];
	uint64_t peer;

	reason_set(&why, find_peer(ipam, text, &peer));
	if (why.cause != CAUSE_NONE)
		;
	else if (peer == ipam->conf.name)
		why.cause = CAUSE_IPAM_SELF;
	else if (ipam->ops->known(ipam->arg, peer))
		why.cause = CAUSE_IPAM_ALIVE;
	else if (ring_count_owned(&ipam->ring, peer) == 0)
		why.cause = CAUSE_IPAM_NOTHING;
	if (why.cause != CAUSE_NONE) {
		refuse(ipam, id, &why);
		return;
	}
	request = request_new(ipam, REQUEST_OTHER, id, "-", now + 60000);
	if (request == NULL)
		return;
	request->peer = peer;
	request->count = ring_count_owned(&ipam->ring, peer);
	log_info("IPAM: taking over %u addresses of %s", request->count,
	    ipam_peer_text(ipam, peer, name, sizeof(name)));
	ring_transfer(&ipam->ring, peer, ipam->conf.name);
	ipam_ring_changed(ipam, now);
	ring_count_free(&ipam->ring, &ipam->space);
	decide(ipam, request, 0, 0, true, now);
	ipam_announce(ipam, ipam->conf.name, true);
	ipam_settle(ipam, now);
}

/*
 * Returns the peer that gets all our ranges when this host leaves the mesh for
 * good (docs/protocol-weave.md 10.7).
 */
static uint64_t
choose_heir(const struct ipam *ipam)
{
	uint64_t best = PEERNAME_UNKNOWN, peer;
	unsigned rank, best_rank = 0;

	for (size_t i = 0; i < ipam->ring.nentries; i++) {
		peer = ipam->ring.entries[i].peer;
		if (peer == ipam->conf.name)
			continue;
		rank = ipam->ops->known(ipam->arg, peer) ? 4 : 2;
		if (rank > best_rank) {
			best_rank = rank;
			best = peer;
		}
	}
	for (size_t i = 0; i < ipam->nnicknames; i++) {
		peer = ipam->nicknames[i].peer;
		if (peer == ipam->conf.name)
			continue;
		rank = ipam->ops->known(ipam->arg, peer) ? 3 : 1;
		if (rank > best_rank) {
			best_rank = rank;
			best = peer;
		}
	}
	return best;
}

void
ipam_reset(struct ipam *ipam, uint32_t id, uint64_t now)
{
	struct request *request, *next;
	uint64_t heir = choose_heir(ipam);

	request = request_new(ipam, REQUEST_OTHER, id, "-", now + 60000);
	if (request == NULL)
		return;
	request->count = ring_count_owned(&ipam->ring, ipam->conf.name);
	if (heir != PEERNAME_UNKNOWN && request->count > 0) {
		request->peer = heir;
		ring_transfer(&ipam->ring, ipam->conf.name, heir);
	} else
		request->count = 0;
	fail_promised(ipam, NULL, REASON(ADDRESS_RESET));
	owners_free(&ipam->owners);
	owners_init(&ipam->owners);
	ipam->left = true;
	ipam_adopt(ipam);
	decide(ipam, request, 0, 0, true, now);
	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next)
		fail_waiting(ipam, request, REASON(ADDRESS_RESET));
	ipam_announce(ipam, ipam->conf.name, true);
	ipam_settle(ipam, now);
}
