#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/kube/core/netcfgpipe.h"
#include "weaved/kube/metrics_clients.h"
#include "weaved/privsep/child_files.h"

#define ADDRESSES (NODE_ADDRS_MAX + 1) /* of one node */
#define SAVE_PAUSE_MS 1000 /* between two saves */

_Static_assert(POLICY_NODES_MAX >= ADDRESSES * NODES_MAX, "room for all nodes");

struct addresses {
	struct ipaddr *list;
	size_t n;
};

static struct {
	bool changed; /* the nodes have changed since "last" was made */
	bool is_loaded; /* the file has come from the parent */
	bool is_saving; /* a save, or the pause after it, goes on */
	bool needs_save; /* "last" differs from the file */
	struct addresses last; /* "list" is NULL while no node is known */
	struct event *pause;
} clients;

static void
add_node(const struct node_info *node, const char *detail, void *arg)
{
	struct addresses *all = arg;

	for (size_t i = 0; i < ADDRESSES; i++) {
		const struct ipaddr addr =
		    i < NODE_ADDRS_MAX ? node_addr(node, i) : node->addr6;

		if (ipaddr_is_set(addr))
			all->list[all->n++] = addr;
	}
}

static void
update_list(const struct nodes *nodes)
{
	struct addresses all = {
	    calloc(ADDRESSES * nodes_count(nodes) + 1, sizeof(*all.list))};

	if (all.list == NULL)
		fatalx("no memory for the nodes' addresses");
	nodes_each(nodes, add_node, &all);
	if (all.n != clients.last.n ||
	    (all.n > 0 &&
		memcmp(all.list, clients.last.list,
		    all.n * sizeof(*all.list)) != 0))
		clients.needs_save = true;
	free(clients.last.list);
	clients.last = all;
}

static void
save_if_needed(void)
{
	char *text = NULL, addr[IPADDR_STRLEN];
	size_t len;
	FILE *out;

	if (!clients.needs_save || clients.is_saving)
		return;
	out = open_memstream(&text, &len);
	for (size_t i = 0; out != NULL && i < clients.last.n; i++)
		fprintf(out, "%s\n", ipaddr_format(clients.last.list[i], addr));
	if (out == NULL || fclose(out) == EOF)
		fatalx("no memory for the nodes' addresses");
	child_save(STATE_FILE_NODES, (const uint8_t *)text, len);
	free(text);
	clients.needs_save = false;
	clients.is_saving = true;
}

static void
save_next(evutil_socket_t fd, short what, void *arg)
{
	clients.is_saving = false;
	save_if_needed();
}

static void
on_file_saved(const char *error)
{
	if (error != NULL) {
		log_rarely(LOGLEVEL_WARNING,
		    "cannot save the nodes' addresses: %s", error);
		clients.needs_save = true;
	}
	event_after(clients.pause, SAVE_PAUSE_MS);
}

/* Skips malformed lines. */
static void
on_file_loaded(struct evbuffer *file)
{
	struct addresses *all = &clients.last;
	struct ipaddr addr, *kept;
	char *line;

	while ((line = evbuffer_readln(file, NULL, EVBUFFER_EOL_LF)) != NULL) {
		if (ipaddr_parse(line, &addr) &&
		    (kept = ARRAY_APPEND(
			 all->list, all->n, POLICY_NODES_MAX)) != NULL)
			*kept = addr;
		free(line);
	}
	clients.is_loaded = true;
}

void
metrics_clients_init(void)
{
	clients.pause = timer_new(child_base(), save_next, NULL);
	child_on_file(STATE_FILE_NODES, on_file_loaded, on_file_saved);
}

void
metrics_clients_nodes_changed(void)
{
	clients.changed = true;
}

void
metrics_clients_send(const struct nodes *nodes)
{
	if (!clients.is_loaded)
		return;
	if (clients.changed && nodes_listed(nodes)) {
		update_list(nodes);
		clients.changed = false;
		save_if_needed();
	}
	if (clients.last.list != NULL && child_settings()->metrics.port != 0)
		netcfgpipe_publish(POLICY_CLIENTS, clients.last.list,
		    clients.last.n * sizeof(*clients.last.list));
}
