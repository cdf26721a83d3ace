/* Takes the requests of this host's clients (allocator.h) into the queue. */
#include "weaved/engine/ipam/allocator_internal.h"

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
	ipam_commit(ipam, now);
}

void
ipam_release(struct ipam *ipam, uint32_t id, enum ipam_asker asker,
    const char *name, uint32_t addr, uint64_t now)
{
	/* The request expires after a minute. */
	struct request *request =
	    request_new(ipam, REQUEST_RELEASE, id, name, now + 60000);

	if (request == NULL)
		return;
	request->asker = asker;
	request->addr = addr;
	requests_try(ipam, now);
	ipam_commit(ipam, now);
}

void
ipam_cancel(struct ipam *ipam, uint32_t id, uint64_t now)
{
	struct request *request, *next;

	TAILQ_FOREACH_SAFE(request, &ipam->waiting, entry, next)
		if (request->id == id) {
			requests_record_failure(
			    ipam, request, &request->reason);
			request_free(ipam, &ipam->waiting, request);
		}
	TAILQ_FOREACH_SAFE(request, &ipam->decided, entry, next) {
		if (request->id != id)
			continue;
		request_settle_undelivered(ipam, request);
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
		request_settle_undelivered(ipam, request);
		request_free(ipam, &ipam->decided, request);
	}
	ipam_commit(ipam, now);
}
