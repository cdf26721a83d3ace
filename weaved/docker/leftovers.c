#include <stdlib.h>

#include "common/array.h"
#include "common/ctl_policy.h"
#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/docker/leftovers.h"
#include "weaved/docker/queue.h"

#define REQUEST_MS 30000

static struct {
	struct request request;
	struct ctl_port *list; /* the pairs that are yet to be removed */
	size_t n, size;
	size_t released;
} leftovers;

static void keep(uint32_t, const void *);
static request_done listed, tried;
static void try_next(void);

static void
keep(uint32_t type, const void *row)
{
	const struct ctl_port *port = row;

	if (type == CTL_PORT &&
	    ARRAY_RESERVE(
		leftovers.list, leftovers.size, leftovers.n + 1, SIZE_MAX))
		leftovers.list[leftovers.n++] = *port;
}

void
leftovers_remove(void)
{
	leftovers.n = 0;
	leftovers.request =
	    (struct request){.deadline = proc_now() + REQUEST_MS,
		.row = keep,
		.data.endpoint = {.owner = ""}};
	queue_send(&leftovers.request, CTL_ENDPOINT,
	    sizeof(struct ctl_endpoint), listed);
}

/* Retries if the request timed out because weaved was slow to start. */
static void
listed(struct request *request, const char *error)
{
	if (error != NULL && proc_now() >= request->deadline)
		leftovers_remove();
	else
		try_next();
}

static void
tried(struct request *request, const char *error)
{
	leftovers.released += error == NULL;
	try_next();
}

static void
try_next(void)
{
	if (leftovers.n > 0) {
		leftovers.request.deadline = proc_now() + REQUEST_MS;
		queue_release(&leftovers.request,
		    leftovers.list[--leftovers.n].id, tried);
		return;
	}
	if (leftovers.released > 0)
		log_info(
		    "released the addresses of %zu containers that ended while the driver was stopped",
		    leftovers.released);
	free(leftovers.list);
}
