#include <sys/queue.h>

#include <stdlib.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/dns/reach.h"

#define PATIENCE_MS 1000 /* resolvers retry after 2 s at the earliest */
#define UNANSWERED_MAX 512 /* more pending requests mean that netcfg hangs */

struct reach {
	LIST_ENTRY(reach) entry;
	uint32_t id; /* request id, or 0 once done() has been called */
	bool strict;
	struct event *timer;
	reach_done *done;
	void *arg;
	struct dns_found found;
};

static struct {
	struct pipe *pipe;
	LIST_HEAD(, reach) all;
	uint32_t last_id;
	size_t unanswered;
} state;

static void finish(evutil_socket_t, short, void *);
static void keep_reachable(struct reach *, const struct imsg_dns_networks *);
static dispatch_handler handle_networks;
static void ended(void *, enum pipe_end);

static const struct dispatch_entry table[] = {
    DISPATCH(IMSG_DNS_NETWORKS, struct imsg_dns_networks, handle_networks),
};

static void
finish(evutil_socket_t fd, short what, void *arg)
{
	struct reach *reach = arg;

	reach->id = 0;
	event_del(reach->timer);
	reach->done(reach->arg, &reach->found);
}

static void
keep_reachable(struct reach *reach, const struct imsg_dns_networks *networks)
{
	struct dns_found *found = &reach->found;
	size_t kept = 0;

	for (size_t i = 0; i < found->naddrs; i++)
		for (size_t j = 0; j < networks->n && j < DNS_NETWORKS_MAX; j++)
			if (networks->list[j].len <= 32 &&
			    subnet_contains(
				networks->list[j], found->addrs[i])) {
				found->addrs[kept++] = found->addrs[i];
				break;
			}
	if (kept > 0 || (reach->strict && networks->n > 0))
		found->naddrs = kept;
}

static void
handle_networks(void *arg, struct imsg *imsg)
{
	struct reach *reach;

	state.unanswered -= state.unanswered > 0;
	LIST_FOREACH(reach, &state.all, entry)
		if (reach->id != 0 && reach->id == imsg->hdr.id) {
			keep_reachable(reach, imsg->data);
			finish(-1, 0, reach);
			return;
		}
}

/* Pending requests need no cleanup here, because their timers end them. */
static void
ended(void *arg, enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		child_distrust(PROC_NETCFG);
	pipe_free(state.pipe);
	state.pipe = NULL;
}

void
reach_connect(int fd)
{
	pipe_free(state.pipe);
	state.unanswered = 0;
	state.pipe = pipe_new(child_base(), fd, table,
	    sizeof(table) / sizeof(table[0]), ended, NULL);
	if (state.pipe == NULL)
		fatal("cannot use the pipe to the netcfg process");
}

struct reach *
reach_ask(uint32_t asker, bool strict, const struct dns_found *found,
    reach_done *done, void *arg)
{
	struct reach *reach;

	if (state.pipe == NULL || state.unanswered == UNANSWERED_MAX ||
	    (reach = malloc(sizeof(*reach))) == NULL)
		return NULL;
	if (++state.last_id == 0)
		state.last_id = 1;
	*reach = (struct reach){.id = state.last_id,
	    .strict = strict,
	    .timer = timer_new(child_base(), finish, reach),
	    .done = done,
	    .arg = arg,
	    .found = *found};
	LIST_INSERT_HEAD(&state.all, reach, entry);
	event_after(reach->timer, PATIENCE_MS);
	pipe_send(
	    state.pipe, IMSG_DNS_ASKER, reach->id, -1, &asker, sizeof(asker));
	state.unanswered++;
	return reach;
}

void
reach_free(struct reach *reach)
{
	if (reach == NULL)
		return;
	LIST_REMOVE(reach, entry);
	event_free(reach->timer);
	free(reach);
}
