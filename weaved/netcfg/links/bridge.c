#include "weaved/netcfg/links/bridge.h"

#include <netinet/in.h>

#include <linux/ipv6_route.h>
#include <linux/rtnetlink.h>

#include "common/net/netlink_message.h"

/* Sets an option of the bridge that has one byte. */
static int
set_option(struct netlink *netlink, int bridge, int option, uint8_t value)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, bridge);
	struct nlattr *info = netlink_nest(msg, IFLA_LINKINFO), *data;

	netlink_put_string(msg, IFLA_INFO_KIND, "bridge");
	data = netlink_nest(msg, IFLA_INFO_DATA);
	NETLINK_PUT(msg, option, uint8_t, value);
	netlink_end(msg, data);
	netlink_end(msg, info);
	return netlink_request(netlink, msg);
}

int
bridge_stop_snooping(struct netlink *netlink, int bridge)
{
	return set_option(netlink, bridge, IFLA_BR_MCAST_SNOOPING, 0);
}

int
bridge_call_firewall(struct netlink *netlink, int bridge)
{
	if (set_option(netlink, bridge, IFLA_BR_NF_CALL_IPTABLES, 1) == -1)
		return -1;
	return set_option(netlink, bridge, IFLA_BR_NF_CALL_IP6TABLES, 1);
}

/*
 * Returns a request for the route to the subnet of an address. It looks like
 * the kernel's, so it goes away with the address.
 */
static struct nl_msg *
route_message(int flags, int bridge, const struct ipnet *address)
{
	const struct rtmsg head = {.rtm_family = address->family,
	    .rtm_dst_len = address->len,
	    .rtm_table = RT_TABLE_MAIN,
	    .rtm_protocol = RTPROT_KERNEL,
	    .rtm_scope = RT_SCOPE_LINK,
	    .rtm_type = RTN_UNICAST};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_NEWROUTE, flags, head);
	struct ipnet subnet = *address;

	ipnet_clear_host_bits(&subnet);
	netlink_put(msg, RTA_DST, subnet.bytes, ipnet_size(address));
	netlink_put(msg, RTA_PREFSRC, address->bytes, ipnet_size(address));
	NETLINK_PUT(msg, RTA_OIF, uint32_t, bridge);
	if (address->family == AF_INET6)
		NETLINK_PUT(msg, RTA_PRIORITY, uint32_t, IP6_RT_PRIO_ADDRCONF);
	return msg;
}

int
bridge_add_route(
    struct netlink *netlink, int bridge, const struct ipnet *address)
{
	return netlink_request(
	    netlink, route_message(NLM_F_CREATE | NLM_F_EXCL, bridge, address));
}

int
bridge_set_route_mtu(struct netlink *netlink, int bridge,
    const struct ctl_expose *address, uint32_t mtu)
{
	const struct ipnet net = ipnet_from_ipv4(address->addr, address->len);
	struct nlattr *metrics;
	struct nl_msg *msg;

	if (address->len == 0 || address->len == 32)
		return 0;
	msg = route_message(NLM_F_REPLACE, bridge, &net);
	if (mtu != 0) {
		metrics = netlink_nest(msg, RTA_METRICS);
		NETLINK_PUT(msg, RTAX_MTU, uint32_t, mtu);
		netlink_end(msg, metrics);
	}
	return netlink_request(netlink, msg);
}

int
bridge_delete_route(struct netlink *netlink, const struct netlink_route *route)
{
	const struct rtmsg head = {.rtm_family = route->dst.family,
	    .rtm_dst_len = route->dst.len,
	    .rtm_table = RT_TABLE_MAIN,
	    .rtm_scope = RT_SCOPE_NOWHERE};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_DELROUTE, 0, head);

	netlink_put(msg, RTA_DST, route->dst.bytes, ipnet_size(&route->dst));
	NETLINK_PUT(msg, RTA_OIF, uint32_t, route->index);
	NETLINK_PUT(msg, RTA_PRIORITY, uint32_t, route->priority);
	return netlink_request(netlink, msg);
}

int
bridge_delete_neighbour(struct netlink *netlink, int bridge, struct ipnet addr)
{
	const struct ndmsg head = {
	    .ndm_family = addr.family, .ndm_ifindex = bridge};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_DELNEIGH, 0, head);

	netlink_put(msg, NDA_DST, addr.bytes, ipnet_size(&addr));
	return netlink_request(netlink, msg);
}

int
bridge_stop_flooding(struct netlink *netlink, int port)
{
	struct nl_msg *msg = netlink_link_message(RTM_SETLINK, AF_BRIDGE, port);
	struct nlattr *info = netlink_nest(msg, IFLA_PROTINFO | NLA_F_NESTED);

	NETLINK_PUT(msg, IFLA_BRPORT_UNICAST_FLOOD, uint8_t, 0);
	NETLINK_PUT(msg, IFLA_BRPORT_MCAST_FLOOD, uint8_t, 0);
	NETLINK_PUT(msg, IFLA_BRPORT_BCAST_FLOOD, uint8_t, 0);
	netlink_end(msg, info);
	return netlink_request(netlink, msg);
}
