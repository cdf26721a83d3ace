#include <sys/queue.h>

#include <stdlib.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/dns/addr_filter.h"

#define TIMEOUT_MS 4000 /* glibc and musl wait 5 s for an answer */
#define UNANSWERED_MAX 512 /* more pending requests mean that netcfg hangs */

struct addr_filter {
	LIST_ENTRY(addr_filter) entry;
	uint32_t id; /* request id, or 0 once done() has been called */
	struct imsg_dns_client asker;
	bool strict;
	struct event *timer;
	addr_filter_done *done;
	void *arg;
	struct dns_found found;
};

static struct {
	struct pipe *pipe;
	LIST_HEAD(, addr_filter) all;
	uint32_t last_id;
	size_t unanswered;
} state;

static dispatch_handler handle_networks;

static const struct dispatch_entry table[] = {
    DISPATCH(IMSG_DNS_NETWORKS, struct imsg_dns_networks, handle_networks),
};

static void
ask(const struct addr_filter *addr_filter)
{
	pipe_send(state.pipe, IMSG_DNS_CLIENT, addr_filter->id, -1,
	    &addr_filter->asker, sizeof(addr_filter->asker));
	state.unanswered++;
}

static void
finish(struct addr_filter *addr_filter, const struct dns_found *found)
{
	addr_filter->id = 0;
	event_del(addr_filter->timer);
	addr_filter->done(addr_filter->arg, found);
}

static void
time_out(evutil_socket_t fd, short what, void *addr_filter)
{
	finish(addr_filter, NULL);
}

static bool
is_in_networks(const struct imsg_dns_networks *networks, uint32_t addr)
{
	for (size_t i = 0; i < networks->n && i < DNS_NETWORKS_MAX; i++)
		if (networks->list[i].len <= 32 &&
		    subnet_contains(networks->list[i], addr))
			return true;
	return false;
}

/*
 * Keeps the addresses in the client's networks. If there are none and the
 * filter is not strict, keeps the addresses outside the allocation range.
 */
static void
keep_reachable(
    struct addr_filter *addr_filter, const struct imsg_dns_networks *networks)
{
	struct dns_found *found = &addr_filter->found;
	const struct subnet range = child_settings()->ipalloc_range;
	size_t kept = 0;

	if (networks->n == 0)
		return;
	for (size_t i = 0; i < found->naddrs; i++)
		if (is_in_networks(networks, found->addrs[i]))
			found->addrs[kept++] = found->addrs[i];
	if (kept == 0 && !addr_filter->strict)
		for (size_t i = 0; i < found->naddrs; i++)
			if (range.len == 0 ||
			    !subnet_contains(range, found->addrs[i]))
				found->addrs[kept++] = found->addrs[i];
	found->naddrs = kept;
}

static void
handle_networks(void *arg, struct imsg *imsg)
{
	const struct imsg_dns_networks *networks = imsg->data;
	struct addr_filter *addr_filter;

	if (state.unanswered > 0)
		state.unanswered--;
	LIST_FOREACH(addr_filter, &state.all, entry)
		if (addr_filter->id != 0 && addr_filter->id == imsg->hdr.id) {
			const bool is_outsider =
			    addr_filter->asker.link != 0 && networks->n == 0;

			keep_reachable(addr_filter, networks);
			finish(addr_filter,
			    is_outsider ? NULL : &addr_filter->found);
			return;
		}
}

/* Pending requests wait for the next netcfg, until their timers end them. */
static void
ended(void *arg, enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		child_protocol_error(PROC_NETCFG);
	pipe_free(state.pipe);
	state.pipe = NULL;
	state.unanswered = 0;
}

void
addr_filter_connect(int fd)
{
	const struct addr_filter *addr_filter;

	pipe_free(state.pipe);
	state.unanswered = 0;
	state.pipe = pipe_new(child_base(), fd, table,
	    sizeof(table) / sizeof(table[0]), ended, NULL);
	if (state.pipe == NULL)
		fatal("cannot use the pipe to the netcfg process");
	LIST_FOREACH(addr_filter, &state.all, entry)
		if (addr_filter->id != 0)
			ask(addr_filter);
}

struct pipe *
addr_filter_pipe(void)
{
	return state.pipe;
}

static struct addr_filter *
begin(struct imsg_dns_client asker, bool strict, const struct dns_found *found,
    addr_filter_done *done, void *arg)
{
	struct addr_filter *addr_filter;

	if (state.unanswered >= UNANSWERED_MAX ||
	    (addr_filter = malloc(sizeof(*addr_filter))) == NULL)
		return NULL;
	if (++state.last_id == 0)
		state.last_id = 1;
	*addr_filter = (struct addr_filter){.id = state.last_id,
	    .asker = asker,
	    .strict = strict,
	    .timer = timer_new(child_base(), time_out, addr_filter),
	    .done = done,
	    .arg = arg,
	    .found = *found};
	LIST_INSERT_HEAD(&state.all, addr_filter, entry);
	event_after(addr_filter->timer, TIMEOUT_MS);
	if (state.pipe != NULL)
		ask(addr_filter);
	return addr_filter;
}

struct addr_filter *
addr_filter_query(uint32_t asker, bool strict, const struct dns_found *found,
    addr_filter_done *done, void *arg)
{
	return begin((struct imsg_dns_client){asker}, strict, found, done, arg);
}

struct addr_filter *
addr_filter_identify(
    uint32_t asker, int link, addr_filter_done *done, void *arg)
{
	static const struct dns_found nothing;

	return begin(
	    (struct imsg_dns_client){asker, link}, false, &nothing, done, arg);
}

void
addr_filter_free(struct addr_filter *addr_filter)
{
	if (addr_filter == NULL)
		return;
	LIST_REMOVE(addr_filter, entry);
	event_free(addr_filter->timer);
	free(addr_filter);
}
