/*
 * Lets the host accept and route on what other nodes send to its own address
 * through the overlay.
 *
 * A NodePort may send such a packet back into the overlay. If the packet came
 * across the bridge, br_netfilter would bridge it after DNAT, and a bridge
 * sends nothing back by the same port. So tc filters on the TAP redirect the IP
 * packets for the bridge's MAC address straight to the host, which routes them.
 *
 * The bridge then learns other hosts' MAC addresses only from ARP and neighbour
 * discovery, which a busy TCP connection suppresses. scope_ingress_refresh()
 * causes some, so that the bridge need not flood that connection to all pods.
 */
#include <sys/endian.h>
#include <sys/socket.h>

#include <errno.h>
#include <linux/if_ether.h>
#include <linux/ip.h>
#include <linux/neighbour.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <linux/tc_act/tc_mirred.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/net/netlink_message.h"
#include "weaved/netcfg/scope/scope_internal.h"

#define PARENT TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS)
#define KEYS 2 /* words that a filter compares */
#define NEIGHBOURS_MAX 65536
#define ARP_ANNOUNCE_BEST 2 /* the sender is an address of the outgoing link */
#define DISCOVERY_HOP_LIMIT 255 /* required by RFC 4861 */
/* The IPv6 header's word with payload length, next header and hop limit. */
#define IP6_SECOND_WORD 4
#define FIRST_ACTION 1 /* attribute type; tc numbers a filter's actions */

/* The filters' priorities. */
enum filter {
	FILTER_DISCOVERY = 83,
	FILTER_IPV6,
	FILTER_IPV4,
	FILTER_END
};

struct neighbours {
	int bridge;
	struct ipnet *list;
	size_t n;
};

/*
 * With src_valid_mark, rp_filter looks up the source of a marked packet in our
 * table. With arp_announce, ARP requests have the bridge's address as sender
 * instead of the node's, which the other node's rp_filter would refuse.
 */
static int
configure_bridge(struct netlink *netlink, int bridge)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, bridge);
	struct nlattr *families = netlink_nest(msg, IFLA_AF_SPEC);
	struct nlattr *family = netlink_nest(msg, AF_INET);
	struct nlattr *conf = netlink_nest(msg, IFLA_INET_CONF);

	NETLINK_PUT(msg, IPV4_DEVCONF_SRC_VMARK, uint32_t, 1);
	NETLINK_PUT(
	    msg, IPV4_DEVCONF_ARP_ANNOUNCE, uint32_t, ARP_ANNOUNCE_BEST);
	netlink_end(msg, conf);
	netlink_end(msg, family);
	netlink_end(msg, families);
	return netlink_request(netlink, msg);
}

static struct nl_msg *
filter_message(int type, int flags, int tap, enum filter filter)
{
	const struct tcmsg head = {.tcm_ifindex = tap,
	    .tcm_parent = PARENT,
	    .tcm_info = TC_H_MAKE((uint32_t)filter << 16,
		htons(filter == FILTER_IPV4 ? ETH_P_IP : ETH_P_IPV6))};
	struct nl_msg *msg = NETLINK_MESSAGE(type, flags, head);

	netlink_put_string(msg, TCA_KIND, "u32");
	return msg;
}

static void
put_redirect(struct nl_msg *msg, int to)
{
	const struct tc_mirred redirect = {.action = TC_ACT_STOLEN,
	    .eaction = TCA_INGRESS_REDIR,
	    .ifindex = (uint32_t)to};
	struct nlattr *actions = netlink_nest(msg, TCA_U32_ACT);
	struct nlattr *action = netlink_nest(msg, FIRST_ACTION);
	struct nlattr *options;

	netlink_put_string(msg, TCA_ACT_KIND, "mirred");
	options = netlink_nest(msg, TCA_ACT_OPTIONS);
	netlink_put(msg, TCA_MIRRED_PARMS, &redirect, sizeof(redirect));
	netlink_end(msg, options);
	netlink_end(msg, action);
	netlink_end(msg, actions);
}

/* Redirects matching frames to the link "to", or lets them pass if it is 0. */
static int
add_filter(struct netlink *netlink, int tap, enum filter filter,
    const struct tc_u32_key keys[KEYS], int to)
{
	const struct tc_u32_sel head = {
	    .flags = TC_U32_TERMINAL, .nkeys = KEYS};
	uint8_t selector[sizeof(head) + KEYS * sizeof(*keys)];
	struct nl_msg *msg = filter_message(
	    RTM_NEWTFILTER, NLM_F_CREATE | NLM_F_EXCL, tap, filter);
	struct nlattr *options;

	memcpy(selector, &head, sizeof(head));
	memcpy(selector + sizeof(head), keys, KEYS * sizeof(*keys));
	options = netlink_nest(msg, TCA_OPTIONS);
	netlink_put(msg, TCA_U32_SEL, selector, sizeof(selector));
	if (to != 0)
		put_redirect(msg, to);
	netlink_end(msg, options);
	return netlink_request(netlink, msg);
}

/*
 * The TAP gets the bridge's MAC address, because the host ignores a frame that
 * was not addressed to the link on which it arrived.
 */
int
scope_ingress_setup(struct netlink *netlink, const struct netlink_link *bridge,
    const struct netlink_link *tap)
{
	const struct tcmsg qdisc = {.tcm_ifindex = tap->index,
	    .tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0),
	    .tcm_parent = TC_H_CLSACT};
	/*
	 * Each key is mask, value and offset from the IP header. "discovery"
	 * matches ICMPv6 with hop limit 255; "ours" the bridge's MAC address as
	 * destination. Keys are aligned words, so the first key of "ours"
	 * begins two bytes before the frame.
	 */
	const struct tc_u32_key discovery[KEYS] = {{htonl(0xffff),
	    htonl(IPPROTO_ICMPV6 << 8 | DISCOVERY_HOP_LIMIT), IP6_SECOND_WORD}};
	const struct tc_u32_key ours[KEYS] = {
	    {htonl(0xffff), htonl(be16dec(bridge->mac)), -ETH_HLEN - 2},
	    {UINT32_MAX, htonl(be32dec(bridge->mac + 2)), -ETH_HLEN + 2}};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_NEWQDISC, NLM_F_CREATE, qdisc);

	netlink_put_string(msg, TCA_KIND, "clsact");
	if ((netlink_request(netlink, msg) == -1 && errno != EEXIST) ||
	    configure_bridge(netlink, bridge->index) == -1 ||
	    netlink_set_mac(netlink, tap->index, bridge->mac) == -1)
		return -1;
	scope_ingress_remove(netlink, tap->index);
	if (add_filter(netlink, tap->index, FILTER_DISCOVERY, discovery, 0) ==
		-1 ||
	    add_filter(netlink, tap->index, FILTER_IPV6, ours, bridge->index) ==
		-1)
		return -1;
	return add_filter(
	    netlink, tap->index, FILTER_IPV4, ours, bridge->index);
}

void
scope_ingress_remove(struct netlink *netlink, int tap)
{
	for (enum filter i = FILTER_DISCOVERY; i < FILTER_END; i++)
		netlink_request(
		    netlink, filter_message(RTM_DELTFILTER, 0, tap, i));
}

static void
find_reachable(struct nlmsghdr *hdr, void *arg)
{
	struct neighbours *found = arg;
	const struct ndmsg *head = nlmsg_data(hdr);
	struct nlattr *attrs[NDA_MAX + 1];
	struct ipnet *net;

	if (hdr->nlmsg_type != RTM_NEWNEIGH ||
	    nlmsg_parse(hdr, sizeof(*head), attrs, NDA_MAX, NULL) != 0 ||
	    head->ndm_ifindex != found->bridge ||
	    head->ndm_state != NUD_REACHABLE ||
	    (net = ARRAY_APPEND(found->list, found->n, NEIGHBOURS_MAX)) == NULL)
		return;
	*net = (struct ipnet){head->ndm_family};
	nla_memcpy(net->bytes, attrs[NDA_DST], sizeof(net->bytes));
}

/* Makes the kernel send a unicast probe to each neighbour that is in use. */
void
scope_ingress_refresh(struct netlink *netlink, int bridge)
{
	struct ndmsg head = {.ndm_family = AF_UNSPEC};
	struct neighbours found = {bridge};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_GETNEIGH, NLM_F_DUMP, head);

	NETLINK_PUT(msg, NDA_IFINDEX, uint32_t, bridge);
	netlink_dump(netlink, msg, find_reachable, &found);
	for (size_t i = 0; i < found.n; i++) {
		const struct ipnet *net = &found.list[i];

		head = (struct ndmsg){.ndm_family = net->family,
		    .ndm_ifindex = bridge,
		    .ndm_state = NUD_PROBE};
		msg = NETLINK_MESSAGE(RTM_NEWNEIGH, NLM_F_REPLACE, head);
		netlink_put(msg, NDA_DST, net->bytes, ipnet_size(net));
		netlink_request(netlink, msg);
	}
	free(found.list);
}
