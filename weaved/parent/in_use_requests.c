/*
 * Sends the engine the addresses in use on this host: once for each new engine,
 * and whenever the engine requests them. IPAM starts only after netcfg has
 * listed the addresses in use behind the bridge, because they must not be
 * allocated again. Our saved state may lack them if pods were started under
 * Weave Net, or if the state is lost or old. If the netcfg process exits before
 * it has answered, its successor is asked.
 */
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/parent/parent_internal.h"

static struct {
	/* a new engine is waiting for netcfg's list of addresses */
	bool wanted;
	/*
	 * netcfg has already made one list of the addresses in use. It has
	 * logged any problems with that list, and must not log them again.
	 */
	bool quiet;
	/*
	 * number of requests that netcfg has not answered; only the last answer
	 * is used
	 */
	unsigned pending;
	/* the engine's ids of the current and the next request, or 0 */
	uint32_t id, next_id;
	struct imsg_in_use *list;
	size_t n;
} request;

static void ask(void);
static void clear(void);
static bool keep(const struct imsg_in_use *);

static void
clear(void)
{
	free(request.list);
	request.list = NULL;
	request.n = 0;
}

static void
ask(void)
{
	struct spawn *netcfg = parent.procs[PROC_NETCFG];
	const struct imsg_scan scan = {parent.conf->set.ipalloc_range.addr,
	    parent.conf->set.ipalloc_range.len, request.quiet};

	if (spawn_pipe(netcfg) == NULL)
		return;
	request.pending++;
	request.id = request.next_id;
	request.next_id = 0;
	spawn_send(netcfg, IMSG_NETCFG_SCAN, 0, -1, &scan, sizeof(scan));
}

void
in_use_query(void)
{
	request.wanted = true;
	request.next_id = 0;
	ask();
}

/*
 * Asks netcfg which addresses are in use, but only when it has answered earlier
 * requests. If netcfg ends before it has answered, we do not ask again, because
 * the engine will.
 */
void
parent_handle_ipam_scan(void *arg, struct imsg *imsg)
{
	if (imsg->hdr.id != 0)
		request.next_id = imsg->hdr.id;
	if (request.pending == 0)
		ask();
}

/* Passes an empty message of netcfg on to the engine. */
void
parent_handle_for_engine(void *arg, struct imsg *imsg)
{
	if (parent.engine_started)
		spawn_send(
		    parent.procs[PROC_ENGINE], imsg->hdr.type, 0, -1, NULL, 0);
}

void
in_use_netcfg_gone(void)
{
	request.pending = 0;
	clear();
}

void
in_use_netcfg_ready(void)
{
	if (request.wanted && request.pending == 0)
		in_use_query();
	else if (request.next_id != 0 && request.pending == 0)
		ask();
}

static bool
keep(const struct imsg_in_use *address)
{
	struct imsg_in_use *kept =
	    ARRAY_APPEND(request.list, request.n, IN_USE_MAX);

	if (kept != NULL)
		*kept = *address;
	return kept != NULL;
}

void
parent_handle_in_use(void *arg, struct imsg *imsg)
{
	const struct imsg_in_use *address = imsg->data;

	if (request.pending == 0 || request.n == IN_USE_MAX ||
	    address->len > 32 ||
	    memchr(address->id, '\0', sizeof(address->id)) == NULL)
		spawn_protocol_error(arg);
	else if (!keep(address))
		fatalx("no memory for addresses in use");
}

void
parent_handle_netcfg_scanned(void *arg, struct imsg *imsg)
{
	struct spawn *engine = parent.procs[PROC_ENGINE];
	const struct imsg_scanned *message = imsg->data;

	if (request.pending == 0) {
		spawn_protocol_error(arg);
		return;
	}
	request.quiet = true;
	request.pending--;
	if (request.pending > 0) {
		clear(); /* A later answer will replace this one. */
		return;
	}
	if (request.wanted) {
		request.wanted = false;
		parent_activate_engine();
	} else if (message->complete && parent.engine_started) {
		in_use_send(engine);
		spawn_send(engine, IMSG_IN_USE_END, request.id, -1, NULL, 0);
	}
	clear();
	if (request.pending == 0 && request.next_id != 0)
		ask();
}

void
in_use_send(struct spawn *engine)
{
	for (size_t i = 0; i < request.n; i++)
		spawn_send(engine, IMSG_IN_USE, 0, -1, &request.list[i],
		    sizeof(request.list[i]));
}
