/*
 * Keeps two things that follow from the nodes' addresses. node_addresses_set()
 * rebuilds both:
 *
 *   cluster->node_addrs  an entry for each node and family, sorted by address
 *   cluster->for_pods    the pods' range without the "taken" addresses: those
 *                        of the nodes and of their bridges
 *
 * A bridge is "missing" from networks that contain its node's own address, but
 * not the address of the bridge.
 */
#include <stdlib.h>
#include <string.h>

#include "common/sort.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/ipc/settings.h"

/* The new contents of cluster->node_addrs, while they are being collected. */
struct node_table {
	struct cluster *cluster;
	struct node_addresses *list;
	size_t n;
	struct builder taken_ipv4, taken_ipv6; /* the nodes' addresses */
	bool failed;
};

/* With a scope, no-masq-subnets apply to packets for pods, too. */
static bool
is_exempt(const struct settings *set, struct ipnet range)
{
	if (set->scope == SCOPE_POD_TO_POD)
		return false;
	for (size_t i = 0; i < set->nno_masq; i++)
		if (ipnet_contains(&set->no_masq[i], &range))
			return true;
	return false;
}

void
node_addresses_configure(struct cluster *cluster, const struct settings *set)
{
	cluster->has_aliases[0] = is_exempt(set,
	    ipnet_from_ipv4(set->ipalloc_range.addr, set->ipalloc_range.len));
	cluster->has_aliases[1] = !set->masquerade_ipv6 ||
	    is_exempt(set, ip6map_subnet(&set->ip6map));
}

static void
add_taken(struct builder *taken, const struct node_addresses *entry)
{
	networks_add(taken, entry->addr, entry->addr);
	networks_add(taken, entry->bridge, entry->bridge);
}

static void
add_entry(struct node_table *node_table, struct node_addresses *entry,
    const struct node_info *info)
{
	const bool ipv6 = ipaddr_is_ipv6(entry->addr);

	for (size_t i = 0; i < NODE_ADDRS_MAX - 1; i++)
		if (node_table->cluster->has_aliases[ipv6] &&
		    ipaddr_is_ipv6(info->others[i]) == ipv6)
			entry->aliases[i] = info->others[i];
	entry->node = intern_text(node_table->cluster->interns, info->name);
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
	struct node_addresses ipv4 = {
	    info->addr, ipaddr_from_ipv4(info->bridge)};
	struct node_addresses ipv6 = {info->addr6};

	memcpy(ipv6.bridge.bytes, addr6.bytes, sizeof(addr6.bytes));
	add_taken(&node_table->taken_ipv4, &ipv4);
	if (ipaddr_is_ipv4(ipv4.addr))
		add_entry(node_table, &ipv4, info);
	add_taken(&node_table->taken_ipv6, &ipv6);
	if (ipaddr_is_set(ipv6.addr))
		add_entry(node_table, &ipv6, info);
}

static int
compare_by_addr(const void *left, const void *right)
{
	const struct node_addresses *a = left, *b = right;

	return ipaddr_compare(a->addr, b->addr);
}

/*
 * Sets cluster->for_pods for one family, and empties "taken". The value is NULL
 * if the nodes are unknown, or if pods have no range of this family. Returns
 * false if there is no memory.
 */
static bool
set_for_pods(
    struct cluster *cluster, struct builder *taken, bool ipv6, bool nodes_known)
{
	const struct ipnet net = ipv6
	    ? ip6map_subnet(&cluster->ip6map)
	    : ipnet_from_ipv4(cluster->range.addr, cluster->range.len);
	struct builder rest = {cluster->interns};
	const bool has_family = ipv6 ? net.family != 0 : !cluster->ip6map.only;
	const bool wanted =
	    nodes_known && cluster->range.len != 0 && has_family;
	struct intern *intern = NULL;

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
	struct node_addresses *old = cluster->node_addrs;
	const size_t nold = cluster->nnode_addrs;

	if (nodes != NULL && nodes_count(nodes) > 0) {
		new.list = calloc(2 * nodes_count(nodes), sizeof(*new.list));
		if (new.list == NULL)
			return false;
		nodes_each(nodes, add_node, &new);
		sort_array(new.list, new.n, sizeof(*new.list), compare_by_addr);
	}
	if (new.n != cluster->nnode_addrs ||
	    (new.n > 0 &&
		memcmp(new.list, cluster->node_addrs,
		    new.n * sizeof(*new.list)) != 0)) {
		cluster->node_addresses_version++;
		cluster_mark_ours_dirty(cluster);
	}
	cluster->node_addrs = new.list;
	cluster->nnode_addrs = new.n;
	for (size_t i = 0; cluster->on_node_gone != NULL && i < nold; i++)
		if (node_addresses_find(cluster, old[i].addr) == NULL)
			cluster->on_node_gone(&old[i]);
	for (size_t i = 0; i < nold; i++)
		intern_unref(cluster->interns, old[i].node);
	free(old);
	new.failed |=
	    !set_for_pods(cluster, &new.taken_ipv4, false, nodes != NULL);
	new.failed |=
	    !set_for_pods(cluster, &new.taken_ipv6, true, nodes != NULL);
	return !new.failed;
}

const struct node_addresses *
node_addresses_find(const struct cluster *cluster, struct ipaddr addr)
{
	const struct node_addresses key = {addr};

	return cluster->nnode_addrs == 0
	    ? NULL
	    : bsearch(&key, cluster->node_addrs, cluster->nnode_addrs,
		  sizeof(key), compare_by_addr);
}

const struct node_addresses *
node_addresses_find_node(
    const struct cluster *cluster, const struct intern *node, bool ipv6)
{
	for (size_t i = 0; i < cluster->nnode_addrs; i++)
		if (cluster->node_addrs[i].node == node &&
		    ipaddr_is_ipv6(cluster->node_addrs[i].addr) == ipv6)
			return &cluster->node_addrs[i];
	return NULL;
}

bool
node_addresses_has_alias_in(
    const struct node_addresses *entry, const struct intern *networks)
{
	for (size_t i = 0; i < NODE_ADDRS_MAX - 1; i++)
		if (ipaddr_is_set(entry->aliases[i]) &&
		    networks_have(networks, entry->aliases[i]))
			return true;
	return false;
}

static bool
is_missing(const struct node_addresses *entry, const struct intern *networks)
{
	return (networks_have(networks, entry->addr) ||
		   node_addresses_has_alias_in(entry, networks)) &&
	    ipaddr_is_set(entry->bridge) &&
	    !networks_have(networks, entry->bridge);
}

bool
node_addresses_lack_bridge(
    const struct cluster *cluster, const struct intern *networks)
{
	size_t n, low = 0, high = cluster->nnode_addrs;
	const struct policy_range *ranges = networks_ranges(networks, &n);

	/* The entries are not sorted by their aliases. */
	if (cluster->has_aliases[networks->kind == INTERN_NETWORKS6]) {
		for (size_t i = 0; i < cluster->nnode_addrs; i++)
			if (is_missing(&cluster->node_addrs[i], networks))
				return true;
		return false;
	}
	/* Skip the nodes before the first network and after the last. */
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (ipaddr_compare(
			cluster->node_addrs[middle].addr, ranges[0].first) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < cluster->nnode_addrs &&
	    ipaddr_compare(cluster->node_addrs[low].addr, ranges[n - 1].last) <=
		0;
	    low++)
		if (is_missing(&cluster->node_addrs[low], networks))
			return true;
	return false;
}

struct intern *
node_addresses_missing_bridges(
    const struct cluster *cluster, const struct intern *networks)
{
	struct builder builder = {cluster->interns};

	for (size_t i = 0; i < cluster->nnode_addrs; i++) {
		const struct node_addresses *entry = &cluster->node_addrs[i];

		if (is_missing(entry, networks))
			networks_add(&builder, entry->bridge, entry->bridge);
	}
	return networks_finish(&builder, networks->kind);
}
