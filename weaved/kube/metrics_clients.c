#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/log.h"
#include "weaved/kube/metrics_clients.h"
#include "weaved/kube/pipes/netcfgpipe.h"
#include "weaved/privsep/child_files.h"

#define ADDRESSES (NODE_ADDRS_MAX + 1) /* of one node */

_Static_assert(POLICY_NODES_MAX >= ADDRESSES * NODES_MAX, "room for all nodes");

struct addresses {
	struct ipaddr *list;
	size_t n;
};

static struct {
	bool changed; /* the nodes have changed since "last" was made */
	bool is_loaded; /* the file has come from the parent */
	struct addresses last; /* "list" is NULL while no node is known */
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
		child_file_changed(STATE_FILE_NODES);
	free(clients.last.list);
	clients.last = all;
}

static bool
print_file(FILE *out, uint64_t since)
{
	char addr[IPADDR_STRLEN];

	for (size_t i = 0; i < clients.last.n; i++)
		fprintf(out, "%s\n", ipaddr_format(clients.last.list[i], addr));
	return true;
}

/* Skips malformed lines. */
static void
parse_file(struct evbuffer *file)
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
	static const struct file_format format = {
	    parse_file, print_file, .interval = 1000};

	child_keep_file(STATE_FILE_NODES, &format);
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
	}
	if (clients.last.list != NULL && child_settings()->metrics.port != 0)
		netcfgpipe_publish(POLICY_CLIENTS, clients.last.list,
		    clients.last.n * sizeof(*clients.last.list));
}
