#include "weaved/netcfg/bridge.h"

#include <arpa/inet.h>
#include <linux/rtnetlink.h>

#include "common/net/netlink_message.h"

int
bridge_stop_snooping(struct netlink *netlink, int bridge)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, bridge);
	struct nlattr *info, *data;

	if (msg != NULL &&
	    (info = nla_nest_start(msg, IFLA_LINKINFO)) != NULL &&
	    nla_put_string(msg, IFLA_INFO_KIND, "bridge") == 0 &&
	    (data = nla_nest_start(msg, IFLA_INFO_DATA)) != NULL) {
		nla_put_u8(msg, IFLA_BR_MCAST_SNOOPING, 0);
		nla_nest_end(msg, data);
		nla_nest_end(msg, info);
	}
	return netlink_ask(netlink, msg, NULL, NULL);
}

/* The new route looks like the kernel's, so it goes away with the address. */
int
bridge_set_route_mtu(struct netlink *netlink, int bridge,
    const struct ctl_expose *address, uint32_t mtu)
{
	const struct rtmsg head = {.rtm_family = AF_INET,
	    .rtm_dst_len = address->len,
	    .rtm_table = RT_TABLE_MAIN,
	    .rtm_protocol = RTPROT_KERNEL,
	    .rtm_scope = RT_SCOPE_LINK,
	    .rtm_type = RTN_UNICAST};
	struct nlattr *metrics;
	struct nl_msg *msg;

	if (address->len == 0 || address->len == 32)
		return 0;
	if ((msg = NETLINK_MESSAGE(RTM_NEWROUTE, NLM_F_REPLACE, head)) == NULL)
		return -1;
	nla_put_u32(
	    msg, RTA_DST, htonl(address->addr & ~(UINT32_MAX >> address->len)));
	nla_put_u32(msg, RTA_PREFSRC, htonl(address->addr));
	nla_put_u32(msg, RTA_OIF, (uint32_t)bridge);
	if (mtu != 0 && (metrics = nla_nest_start(msg, RTA_METRICS)) != NULL) {
		nla_put_u32(msg, RTAX_MTU, mtu);
		nla_nest_end(msg, metrics);
	}
	return netlink_ask(netlink, msg, NULL, NULL);
}
