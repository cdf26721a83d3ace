/*
 * Walks the chain twice with a packet of another node (foreign_walk.h): once
 * from the bridge, and once from the uplink. A warning must not rest on a
 * guess, so a test that cannot be evaluated passes in the first walk, and fails
 * in the second.
 */
#include "weaved/netcfg/foreign/foreign_nodes.h"

#include "common/net/route_lookup.h"
#include "weaved/netcfg/links.h"
#include "weaved/netcfg/nft/nft.h"

struct node_walk {
	const struct foreign_needs *needs;
	const struct foreign_chain *hook;
	struct ipaddr node;
	const struct netlink_link *uplink;
	/* from_bridge() or from_uplink() */
	void (*each_rule)(const struct nlmsghdr *, void *);
	struct foreign_walk *walk;
};

static bool has_other_source(const struct foreign_rule *, struct ipaddr);
static bool is_covered_port(const struct foreign_needs *, unsigned);
static bool opens_covered_traffic(
    const struct foreign_needs *, const struct foreign_rule *);
static void from_bridge(const struct nlmsghdr *, void *);
static void from_uplink(const struct nlmsghdr *, void *);
static foreign_lister list_chain;
static bool drops_node(struct node_walk *);
static bool find_uplink(struct ipaddr, struct netlink_link *);

static bool
has_other_source(const struct foreign_rule *rule, struct ipaddr node)
{
	return rule->source.family != 0 &&
	    !ipnet_any_contains(&rule->source, 1, node);
}

static bool
is_covered_port(const struct foreign_needs *needs, unsigned port)
{
	for (size_t i = 0; i < needs->exempt_ports->n; i++)
		if (port == needs->exempt_ports->list[i])
			return false;
	return port != needs->mesh_port && port != needs->mesh_port + 1;
}

/* Returns true if the rule certainly matches new connections of the scope. */
static bool
opens_covered_traffic(
    const struct foreign_needs *needs, const struct foreign_rule *rule)
{
	const bool unknown_origin =
	    rule->origin && rule->source.family == 0 && rule->in_index == 0;

	if (rule->replies || rule->destination || unknown_origin)
		return false;
	if (rule->port != 0)
		return is_covered_port(needs, rule->port);
	return !rule->more || rule->only_origin;
}

static void
from_bridge(const struct nlmsghdr *hdr, void *arg)
{
	const struct node_walk *state = arg;
	struct foreign_rule rule;

	if (!foreign_rule_parse(hdr, state->needs->bridge, &rule) ||
	    has_other_source(&rule, state->node) ||
	    rule.in_index == (uint32_t)state->uplink->index)
		return;
	/* An address may admit the node, unless the rule has ports, too. */
	if (rule.origin && rule.in == LINK_ANY && !rule.ports)
		rule.in = LINK_UNKNOWN;
	foreign_walk_rule(state->walk, &rule);
}

/* In this walk, the uplink takes the place of the bridge. */
static void
from_uplink(const struct nlmsghdr *hdr, void *arg)
{
	const struct node_walk *state = arg;
	struct foreign_rule rule;

	if (!foreign_rule_parse(hdr, state->uplink->name, &rule) ||
	    has_other_source(&rule, state->node))
		return;
	if (rule.verdict == VERDICT_ACCEPT &&
	    !opens_covered_traffic(state->needs, &rule))
		return;
	if (rule.in_index == (uint32_t)state->uplink->index)
		rule.in = LINK_BRIDGE;
	foreign_walk_rule(state->walk, &rule);
}

/* Implements foreign_lister; "table" is a struct node_walk. */
static void
list_chain(const void *table, const char *chain, struct foreign_walk *walk)
{
	struct node_walk state = *(const struct node_walk *)table;

	state.walk = walk;
	nft_dump(NFT_MSG_GETRULE, state.hook->family, state.hook->table, chain,
	    state.each_rule, &state);
}

static bool
drops_node(struct node_walk *state)
{
	const struct foreign_chain *hook = state->hook;
	unsigned passes;

	state->each_rule = from_bridge;
	passes = foreign_walk(list_chain, state, hook->name);
	if ((passes & PASSES_OUTWARD) ||
	    !(hook->drops || (passes & PASSES_DROPS_OTHERS)))
		return false;
	state->each_rule = from_uplink;
	return (foreign_walk(list_chain, state, hook->name) & PASSES_OUTWARD) !=
	    0;
}

static bool
find_uplink(struct ipaddr node, struct netlink_link *uplink)
{
	struct netlink *netlink = links_netlink();
	const int index =
	    route_lookup(netlink, (struct ipaddr){0}, node, 0, NULL);

	return index != ROUTE_NONE && index != ROUTE_LOCAL &&
	    netlink_get_link_by_index(
		netlink, NETLINK_NSID_NONE, index, uplink) == 0;
}

bool
foreign_nodes_are_dropped(const struct foreign_needs *needs,
    const struct foreign_chain *chain, struct netlink_link *uplink)
{
	static const uint8_t families[] = {NFPROTO_IPV4, NFPROTO_IPV6};

	for (size_t i = 0; i < sizeof(families); i++) {
		struct node_walk state = {
		    needs, chain, needs->nodes[i], uplink};
		const bool sees_family = chain->family == families[i] ||
		    chain->family == NFPROTO_INET;

		if (sees_family && ipaddr_is_set(state.node) &&
		    find_uplink(state.node, uplink) && drops_node(&state))
			return true;
	}
	return false;
}
