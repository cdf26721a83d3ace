/* Answers decided requests once their changes are on disk, or undoes them. */
#include "weaved/engine/ipam/allocator_internal.h"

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
		    !request_promises(other, request->owner, request->addr))
			continue;
		other->fresh = true;
		return true;
	}
	return false;
}

void
request_settle_undelivered(struct ipam *ipam, const struct request *request)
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
		request_settle_undelivered(ipam, request);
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
