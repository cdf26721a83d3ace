/*
 * The queue of requests from the clients of this host. A request is in one of
 * two lists:
 *
 *   waiting  Not possible yet; request->reason says why. At its deadline the
 *            request fails with that reason.
 *   decided  The change is made in memory. The client is answered when
 *            request->generation is on disk.
 *
 * Invariant: no client and no peer learns of a change that a crash could undo.
 * If the save fails or misses the deadline, a decided request is undone and
 * refused. The exception is the release for a container that is gone, which
 * succeeds anyway. If the client cancels, its new address is freed again.
 */
#include <stdlib.h>
#include <string.h>

#include "common/podid.h"
#include "weaved/engine/ipam/allocator_internal.h"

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

void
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
	requests_record_failure(ipam, request, why);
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

bool
request_promises(const struct request *request, const char *id, uint32_t addr)
{
	return request->kind != REQUEST_RELEASE && request->addr == addr &&
	    strcmp(request->owner, id) == 0;
}

void
requests_fail_promised(
    struct ipam *ipam, const struct owner *owner, const struct reason *why)
{
	struct request *request, *next;

	TAILQ_FOREACH_SAFE(request, &ipam->decided, entry, next) {
		if (request->kind == REQUEST_RELEASE)
			continue;
		if (owner != NULL &&
		    !request_promises(request, owner->id, owner->addr))
			continue;
		request_refuse(ipam, request->id, why);
		request_free(ipam, &ipam->decided, request);
	}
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
