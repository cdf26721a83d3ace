#include <stdlib.h>
#include <string.h>

#include "common/sort.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/networks.h"

/* The new contents of cluster->bridges, while they are being collected. */
struct node_table {
	struct cluster *cluster;
	struct bridge *list;
	size_t n;
	struct builder taken_ipv4, taken_ipv6; /* the nodes' addresses */
	bool failed;
};

static void add_node(const struct node_info *, const char *, void *);
static int compare_bridges(const void *, const void *);
static void free_list(struct cluster *, struct bridge *, size_t);
static bool set_for_pods(struct cluster *, struct builder *, bool, bool);
static bool is_missing(const struct bridge *, const struct intern *);
static void add_taken(struct builder *, const struct bridge *);
static void add_entry(struct node_table *, struct bridge *, const char *);

static void
add_taken(struct builder *taken, const struct bridge *entry)
{
	networks_add(taken, entry->addr, entry->addr);
	networks_add(taken, entry->bridge, entry->bridge);
}

static void
add_entry(struct node_table *node_table, struct bridge *entry, const char *name)
{
	entry->node = intern_text(node_table->cluster->interns, name);
	node_table->failed |= entry->node == NULL;
	node_table->list[node_table->n++] = *entry;
}

/* Adds an entry for each family in which the node has an address. */
static void
add_node(const struct node_info *info, const char *detail, void *arg)
{
	struct node_table *node_table = arg;
	struct cluster *cluster = node_table->cluster;
	const struct ipnet addr6 =
	    ip6_embed(&cluster->ip6map, info->bridge, 32);
	struct bridge ipv4 = {info->addr, ipaddr_from_ipv4(info->bridge)};
	struct bridge ipv6 = {info->addr6};

	memcpy(ipv6.bridge.bytes, addr6.bytes, sizeof(addr6.bytes));
	add_taken(&node_table->taken_ipv4, &ipv4);
	if (ipaddr_is_ipv4(ipv4.addr))
		add_entry(node_table, &ipv4, info->name);
	add_taken(&node_table->taken_ipv6, &ipv6);
	if (ipaddr_is_set(ipv6.addr))
		add_entry(node_table, &ipv6, info->name);
}

static int
compare_bridges(const void *left, const void *right)
{
	const struct bridge *a = left, *b = right;

	return ipaddr_compare(a->addr, b->addr);
}

static void
free_list(struct cluster *cluster, struct bridge *list, size_t n)
{
	for (size_t i = 0; i < n; i++)
		intern_unref(cluster->interns, list[i].node);
	free(list);
}

/* Sets cluster->for_pods for one family, and empties "taken". */
static bool
set_for_pods(
    struct cluster *cluster, struct builder *taken, bool ipv6, bool wanted)
{
	const struct ipnet net = ipv6
	    ? ip6map_subnet(&cluster->ip6map)
	    : ipnet_from_ipv4(cluster->range.addr, cluster->range.len);
	struct builder rest = {cluster->interns};
	struct intern *intern = NULL;

	wanted &= cluster->range.len != 0 &&
	    (ipv6 ? net.family != 0 : !cluster->ip6map.only);
	if (wanted) {
		networks_add_except(&rest, &net, taken);
		intern = networks_finish(
		    &rest, ipv6 ? INTERN_NETWORKS6 : INTERN_NETWORKS);
	}
	builder_discard(taken);
	if (intern != cluster->for_pods[ipv6])
		cluster_mark_ours_dirty(cluster);
	intern_unref(cluster->interns, cluster->for_pods[ipv6]);
	cluster->for_pods[ipv6] = intern;
	return !wanted || intern != NULL;
}

bool
node_addresses_set(struct cluster *cluster, const struct nodes *nodes)
{
	struct node_table new = {cluster, .taken_ipv4 = {cluster->interns},
	    .taken_ipv6 = {cluster->interns}};
	struct bridge *old = cluster->bridges;
	const size_t nold = cluster->nbridges;

	if (nodes != NULL && nodes_count(nodes) > 0) {
		new.list = calloc(2 * nodes_count(nodes), sizeof(*new.list));
		if (new.list == NULL)
			return false;
		nodes_each(nodes, add_node, &new);
		sort_array(new.list, new.n, sizeof(*new.list), compare_bridges);
	}
	if (new.n != cluster->nbridges ||
	    (new.n > 0 &&
		memcmp(new.list, cluster->bridges, new.n * sizeof(*new.list)) !=
		    0)) {
		cluster->node_addresses_version++;
		cluster_mark_ours_dirty(cluster);
	}
	cluster->bridges = new.list;
	cluster->nbridges = new.n;
	for (size_t i = 0; cluster->on_node_gone != NULL && i < nold; i++)
		if (node_addresses_find(cluster, old[i].addr) == NULL)
			cluster->on_node_gone(&old[i]);
	free_list(cluster, old, nold);
	new.failed |=
	    !set_for_pods(cluster, &new.taken_ipv4, false, nodes != NULL);
	new.failed |=
	    !set_for_pods(cluster, &new.taken_ipv6, true, nodes != NULL);
	return !new.failed;
}

const struct bridge *
node_addresses_find(const struct cluster *cluster, struct ipaddr addr)
{
	const struct bridge key = {addr};

	return cluster->nbridges == 0
	    ? NULL
	    : bsearch(&key, cluster->bridges, cluster->nbridges, sizeof(key),
		  compare_bridges);
}

const struct bridge *
node_addresses_find_node(
    const struct cluster *cluster, const struct intern *node, bool ipv6)
{
	for (size_t i = 0; i < cluster->nbridges; i++)
		if (cluster->bridges[i].node == node &&
		    ipaddr_is_ipv6(cluster->bridges[i].addr) == ipv6)
			return &cluster->bridges[i];
	return NULL;
}

static bool
is_missing(const struct bridge *entry, const struct intern *networks)
{
	return networks_have(networks, entry->addr) &&
	    ipaddr_is_set(entry->bridge) &&
	    !networks_have(networks, entry->bridge);
}

bool
node_addresses_lack_bridge(
    const struct cluster *cluster, const struct intern *networks)
{
	size_t n, low = 0, high = cluster->nbridges;
	const struct policy_range *ranges = networks_ranges(networks, &n);

	/* Skip the nodes before the first network and after the last. */
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (ipaddr_compare(
			cluster->bridges[middle].addr, ranges[0].first) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < cluster->nbridges &&
	    ipaddr_compare(cluster->bridges[low].addr, ranges[n - 1].last) <= 0;
	    low++)
		if (is_missing(&cluster->bridges[low], networks))
			return true;
	return false;
}

struct intern *
node_addresses_missing_bridges(
    const struct cluster *cluster, const struct intern *networks)
{
	struct builder builder = {cluster->interns};

	for (size_t i = 0; i < cluster->nbridges; i++) {
		const struct bridge *entry = &cluster->bridges[i];

		if (is_missing(entry, networks))
			networks_add(&builder, entry->bridge, entry->bridge);
	}
	return networks_finish(&builder, networks->kind);
}
