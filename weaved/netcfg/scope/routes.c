/* The routing rule for marked packets, and the routes of its table. */
#include <sys/socket.h>

#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/net/netlink_message.h"
#include "weaved/netcfg/scope/scope_internal.h"

#define PRIORITY 83 /* before the rules of multihomed hosts and of VPNs */

struct sweep {
	const struct scope_list *list;
	struct ipaddr *stale;
	size_t n;
};

static int change_rule(struct netlink *, int, int, bool);
static struct nl_msg *route_message(int, int, struct ipaddr);
static int compare(const void *, const void *);
static void find_stale(void *, const struct netlink_route *);

/* systemd-networkd deletes others' rules unless their protocol is "kernel". */
static int
change_rule(struct netlink *netlink, int type, int flags, bool ipv6)
{
	const struct fib_rule_hdr head = {
	    .family = ipv6 ? AF_INET6 : AF_INET, .action = FR_ACT_TO_TBL};
	struct nl_msg *msg = NETLINK_MESSAGE(type, flags, head);

	NETLINK_PUT(msg, FRA_PRIORITY, uint32_t, PRIORITY);
	NETLINK_PUT(msg, FRA_FWMARK, uint32_t, SCOPE_MARK);
	NETLINK_PUT(msg, FRA_FWMASK, uint32_t, SCOPE_MARK);
	NETLINK_PUT(msg, FRA_TABLE, uint32_t, SCOPE_TABLE);
	NETLINK_PUT(msg, FRA_PROTOCOL, uint8_t, RTPROT_KERNEL);
	return netlink_request(netlink, msg);
}

int
scope_rule_add(struct netlink *netlink, bool ipv6)
{
	return change_rule(
	    netlink, RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, ipv6);
}

int
scope_rule_delete(struct netlink *netlink, bool ipv6)
{
	return change_rule(netlink, RTM_DELRULE, 0, ipv6);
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
compare(const void *addr, const void *node)
{
	return ipaddr_compare(*(const struct ipaddr *)addr,
	    ((const struct policy_node *)node)->addr);
}

static void
find_stale(void *arg, const struct netlink_route *route)
{
	struct sweep *sweep = arg;
	const struct scope_list *list = sweep->list;
	struct ipaddr addr, *stale;

	if (route->table != SCOPE_TABLE)
		return;
	if (route->dst.family == AF_INET)
		addr = ipaddr_from_ipv4(ipnet_ipv4(&route->dst));
	else
		memcpy(addr.bytes, route->dst.bytes, sizeof(addr.bytes));
	if (list->n > 0 &&
	    bsearch(&addr, list->nodes, list->n, sizeof(*list->nodes),
		compare) != NULL)
		return;
	stale = ARRAY_APPEND(sweep->stale, sweep->n, POLICY_TOTAL_NODES_MAX);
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
