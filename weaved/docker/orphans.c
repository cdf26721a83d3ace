/*
 * Runs once at the start: orphans_remove() asks for the list of orphans, and
 * release_next() then releases one after another. A failed release is skipped.
 */
#include <stdlib.h>

#include "common/array.h"
#include "common/ctl_policy.h"
#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/docker/orphans.h"
#include "weaved/docker/queue.h"

#define REQUEST_MS 30000

static struct {
	struct request request;
	struct ctl_port *list; /* the pairs that are yet to be removed */
	size_t n, size;
	size_t released;
} orphans;

static request_done list_done, release_done;
static void release_next(void);

static void
collect_port(uint32_t type, const void *row)
{
	const struct ctl_port *port = row;

	if (type == CTL_PORT &&
	    ARRAY_RESERVE(orphans.list, orphans.size, orphans.n + 1, SIZE_MAX))
		orphans.list[orphans.n++] = *port;
}

/* A CTL_ENDPOINT request without an owner lists the orphans. */
void
orphans_remove(void)
{
	orphans.n = 0;
	orphans.request = (struct request){.deadline = proc_now() + REQUEST_MS,
	    .row = collect_port,
	    .data.endpoint = {.owner = ""}};
	queue_send(&orphans.request, CTL_ENDPOINT, sizeof(struct ctl_endpoint),
	    list_done);
}

/* Retries if the request timed out because weaved was slow to start. */
static void
list_done(struct request *request, const char *error)
{
	if (error != NULL && proc_now() >= request->deadline)
		orphans_remove();
	else
		release_next();
}

static void
release_done(struct request *request, const char *error)
{
	if (error == NULL)
		orphans.released++;
	release_next();
}

static void
release_next(void)
{
	if (orphans.n > 0) {
		orphans.request.deadline = proc_now() + REQUEST_MS;
		queue_release(&orphans.request, orphans.list[--orphans.n].id,
		    release_done);
		return;
	}
	if (orphans.released > 0)
		log_info(
		    "released the addresses of %zu containers that ended while the driver was stopped",
		    orphans.released);
	free(orphans.list);
}
