#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/kube/core/netcfgpipe.h"
#include "weaved/kube/metrics_clients.h"
#include "weaved/privsep/child.h"

#define ADDRESSES (NODE_ADDRS_MAX + 1) /* of one node */

_Static_assert(
    POLICY_TOTAL_NODES_MAX >= ADDRESSES * NODES_MAX, "room for all nodes");

struct addresses {
	struct ipaddr *list;
	size_t n;
};

static struct {
	bool changed; /* the nodes have changed since "last" was made */
	bool has_sent; /* the present netcfg process has received "last" */
	struct addresses last;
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
	clients.has_sent = clients.has_sent && all.n == clients.last.n &&
	    memcmp(all.list, clients.last.list, all.n * sizeof(*all.list)) == 0;
	free(clients.last.list);
	clients.last = all;
}

static void
send_list(const struct addresses *all)
{
	size_t at = 0;

	do {
		struct policy_clients part = {.first = at == 0,
		    .n = (uint32_t)MIN(all->n - at, POLICY_NODES_MAX)};

		memcpy(part.addrs, all->list + at, part.n * sizeof(*all->list));
		at += part.n;
		part.last = at == all->n;
		netcfgpipe_send(POLICY_CLIENTS, &part, sizeof(part));
	} while (at < all->n);
}

void
metrics_clients_nodes_changed(void)
{
	clients.changed = true;
}

void
metrics_clients_send(const struct nodes *nodes)
{
	if (!clients.changed || !nodes_listed(nodes) ||
	    child_settings()->metrics.port == 0)
		return;
	update_list(nodes);
	if (!clients.has_sent)
		send_list(&clients.last);
	clients.changed = false;
	clients.has_sent = true;
}

void
metrics_clients_repeat(void)
{
	clients.changed = true;
	clients.has_sent = false;
}
