/*
 * The routing rules for marked packets, and the routes of their table:
 *
 *	82:	fwmark 0x1800/0x1800 iif weave lookup main
 *	83:	fwmark 0x1000/0x1000 lookup 6783
 *
 * The first rule is for a packet that has come by the overlay, and goes on in
 * clear to another node. It needs SCOPE_MARK so that rp_filter finds the route
 * back by the second rule, but must not follow that rule itself. A packet in
 * the opposite direction has the same marks: it follows the second rule, and
 * rp_filter takes the first.
 *
 * The kernel puts a rule that has no priority, like those of wg-quick(8),
 * before all others. Ours then move in front again; they affect only our marks.
 */
#include <sys/param.h>
#include <sys/socket.h>

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/net/netlink_message.h"
#include "weaved/netcfg/scope/scope_internal.h"

#define PRIORITY_USUAL 83
/*
 * We never move before a rule at or below this priority. That leaves the
 * priorities 1 and 0 to the next two rules of another program.
 */
#define PRIORITY_RESERVED_MAX 3
#define RULES_MAX 8 /* our rules that one pass finds; normally there are two */
#define MARK_BOTH (SCOPE_MARK | SCOPE_MARK_ONWARD)

struct rule {
	uint32_t priority, mark, table;
};

struct rules {
	struct rule ours[RULES_MAX];
	size_t n;
	uint32_t priority; /* where the rule for SCOPE_MARK belongs */
};

struct sweep {
	const struct scope_list *list;
	struct ipaddr *stale;
	size_t n;
};

static bool
is_ours(const struct rule *rule, uint32_t mask)
{
	if (rule->table == SCOPE_TABLE)
		return true;
	return rule->table == RT_TABLE_MAIN && rule->mark == MARK_BOTH &&
	    mask == MARK_BOTH;
}

/*
 * Collects one of our rules. Another program's rule instead lowers
 * rules->priority, so that ours come before it.
 */
static void
note_rule(struct nlmsghdr *hdr, void *arg)
{
	struct nlattr *attrs[FRA_MAX + 1];
	struct rules *rules = arg;
	struct rule rule = {0};
	uint32_t mask = 0;

	if (nlmsg_parse(
		hdr, sizeof(struct fib_rule_hdr), attrs, FRA_MAX, NULL) != 0)
		return;
	nla_memcpy(&rule.priority, attrs[FRA_PRIORITY], sizeof(rule.priority));
	nla_memcpy(&rule.mark, attrs[FRA_FWMARK], sizeof(rule.mark));
	nla_memcpy(&mask, attrs[FRA_FWMASK], sizeof(mask));
	nla_memcpy(&rule.table, attrs[FRA_TABLE], sizeof(rule.table));
	if (is_ours(&rule, mask)) {
		if (rules->n < RULES_MAX)
			rules->ours[rules->n++] = rule;
	} else if (rule.priority > PRIORITY_RESERVED_MAX)
		rules->priority = MIN(rules->priority, rule.priority - 1);
}

static struct rules
list_rules(struct netlink *netlink, bool ipv6)
{
	const struct fib_rule_hdr head = {.family = ipv6 ? AF_INET6 : AF_INET};
	struct rules rules = {.priority = PRIORITY_USUAL};

	netlink_dump(netlink, NETLINK_MESSAGE(RTM_GETRULE, NLM_F_DUMP, head),
	    note_rule, &rules);
	return rules;
}

/* systemd-networkd deletes others' rules unless their protocol is "kernel". */
static struct nl_msg *
rule_message(int type, int flags, bool ipv6, const struct rule *rule)
{
	const struct fib_rule_hdr head = {
	    .family = ipv6 ? AF_INET6 : AF_INET, .action = FR_ACT_TO_TBL};
	struct nl_msg *msg = NETLINK_MESSAGE(type, flags, head);

	NETLINK_PUT(msg, FRA_PRIORITY, uint32_t, rule->priority);
	NETLINK_PUT(msg, FRA_FWMARK, uint32_t, rule->mark);
	NETLINK_PUT(msg, FRA_FWMASK, uint32_t, rule->mark);
	NETLINK_PUT(msg, FRA_TABLE, uint32_t, rule->table);
	NETLINK_PUT(msg, FRA_PROTOCOL, uint8_t, RTPROT_KERNEL);
	return msg;
}

static bool
has_rule(const struct rule *list, size_t n, const struct rule *rule)
{
	for (size_t i = 0; i < n; i++)
		if (memcmp(&list[i], rule, sizeof(*rule)) == 0)
			return true;
	return false;
}

/* Adds the new rules before it deletes the old ones. */
int
scope_rules_place(struct netlink *netlink, bool ipv6, const char *bridge)
{
	const struct rules found = list_rules(netlink, ipv6);
	const struct rule wanted[2] = {
	    {found.priority - 1, MARK_BOTH, RT_TABLE_MAIN},
	    {found.priority, SCOPE_MARK, SCOPE_TABLE}};
	struct nl_msg *msg;

	for (size_t i = 0; i < 2; i++) {
		if (has_rule(found.ours, found.n, &wanted[i]))
			continue;
		msg = rule_message(
		    RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, ipv6, &wanted[i]);
		if (wanted[i].mark == MARK_BOTH)
			netlink_put_string(msg, FRA_IIFNAME, bridge);
		if (netlink_request(netlink, msg) == -1 && errno != EEXIST)
			return -1;
	}
	for (size_t i = 0; i < found.n; i++)
		if (!has_rule(wanted, 2, &found.ours[i]))
			netlink_request(netlink,
			    rule_message(RTM_DELRULE, 0, ipv6, &found.ours[i]));
	return 0;
}

bool
scope_rules_exist(struct netlink *netlink)
{
	return list_rules(netlink, false).n + list_rules(netlink, true).n > 0;
}

bool
scope_rules_delete(struct netlink *netlink, bool ipv6)
{
	const struct rules found = list_rules(netlink, ipv6);

	for (size_t i = 0; i < found.n; i++)
		netlink_request(netlink,
		    rule_message(RTM_DELRULE, 0, ipv6, &found.ours[i]));
	return found.n > 0;
}

static struct nl_msg *
route_message(int type, int flags, struct ipaddr to)
{
	const size_t len = ipaddr_is_ipv4(to) ? 4 : 16;
	const struct rtmsg head = {.rtm_family = len == 4 ? AF_INET : AF_INET6,
	    .rtm_dst_len = (uint8_t)(8 * len),
	    .rtm_protocol = RTPROT_KERNEL,
	    .rtm_type = RTN_UNICAST,
	    .rtm_flags = type == RTM_NEWROUTE ? RTNH_F_ONLINK : 0};
	struct nl_msg *msg = NETLINK_MESSAGE(type, flags, head);

	netlink_put(msg, RTA_DST, to.bytes + sizeof(to.bytes) - len, len);
	NETLINK_PUT(msg, RTA_TABLE, uint32_t, SCOPE_TABLE);
	return msg;
}

int
scope_route_add(struct netlink *netlink, int bridge,
    const struct ip6map *ip6map, const struct policy_node *node, bool replace)
{
	const struct ipnet via = ipaddr_is_ipv4(node->addr)
	    ? ipnet_from_ipv4(node->bridge, 32)
	    : ip6_embed(ip6map, node->bridge, 32);
	struct nl_msg *msg = route_message(RTM_NEWROUTE,
	    NLM_F_CREATE | (replace ? NLM_F_REPLACE : NLM_F_EXCL), node->addr);

	netlink_put(msg, RTA_GATEWAY, via.bytes, ipnet_size(&via));
	NETLINK_PUT(msg, RTA_OIF, uint32_t, bridge);
	return netlink_request(netlink, msg);
}

void
scope_route_delete(struct netlink *netlink, struct ipaddr addr)
{
	netlink_request(netlink, route_message(RTM_DELROUTE, 0, addr));
}

static int
compare_with_node(const void *addr, const void *node)
{
	return ipaddr_compare(*(const struct ipaddr *)addr,
	    ((const struct policy_node *)node)->addr);
}

/* Collects a route of our table whose address is no longer listed. */
static void
find_stale(void *arg, const struct netlink_route *route)
{
	struct sweep *sweep = arg;
	const struct scope_list *list = sweep->list;
	struct ipaddr addr = ipnet_address(&route->dst), *stale;

	if (route->table != SCOPE_TABLE)
		return;
	if (list->n > 0 &&
	    bsearch(&addr, list->nodes, list->n, sizeof(*list->nodes),
		compare_with_node) != NULL)
		return;
	stale = ARRAY_APPEND(sweep->stale, sweep->n, POLICY_NODES_MAX);
	if (stale != NULL)
		*stale = addr;
}

void
scope_routes_sweep(struct netlink *netlink, const struct scope_list *list)
{
	struct sweep sweep = {list};

	netlink_list_routes(netlink, find_stale, &sweep);
	for (size_t i = 0; i < sweep.n; i++)
		scope_route_delete(netlink, sweep.stale[i]);
	free(sweep.stale);
}
