/*
 * Lets the host accept and route on what other nodes send to its own address
 * through the overlay.
 *
 * A NodePort may send such a packet back into the overlay. If the packet came
 * across the bridge, br_netfilter would bridge it after DNAT, and a bridge
 * sends nothing back by the same port. So a tc filter on the TAP redirects the
 * IP packets for the bridge's MAC address straight to the host, which routes
 * them.
 *
 * The bridge then learns other hosts' MAC addresses only from ARP and neighbour
 * discovery, which a busy TCP connection suppresses. scope_ingress_refresh()
 * causes some, so that the bridge need not flood that connection to all pods.
 */
#include <sys/endian.h>
#include <sys/socket.h>

#include <linux/if_ether.h>
#include <linux/ip.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/net/netlink_message.h"
#include "weaved/netcfg/links/tc_filter.h"
#include "weaved/netcfg/scope/scope_internal.h"

#define FILTER_PRIORITY 82
#define NEIGHBOURS_MAX 65536
#define ARP_ANNOUNCE_BEST 2 /* the sender is an address of the outgoing link */
#define DISCOVERY_HOP_LIMIT 255 /* required by RFC 4861 */
#define NEXT_HEADER_AND_HOP_LIMIT (ETH_HLEN + 6) /* offset in the frame */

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

/*
 * Matches IP without a VLAN tag for the bridge's MAC address, but not neighbour
 * discovery. A jump's numbers say how many instructions it skips if its test is
 * true, and if it is false.
 */
static int
add_filter(struct netlink *netlink, const struct netlink_link *bridge, int tap)
{
	const struct sock_filter program[] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
	    BPF_JUMP(BPF_JMP | BPF_JEQ, be32dec(bridge->mac), 0, 10),
	    BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 4),
	    BPF_JUMP(BPF_JMP | BPF_JEQ, be16dec(bridge->mac + 4), 0, 8),
	    BPF_STMT(BPF_LD | BPF_ABS, SKF_AD_OFF + SKF_AD_VLAN_TAG_PRESENT),
	    BPF_JUMP(BPF_JMP | BPF_JEQ, 0, 0, 6),
	    BPF_STMT(BPF_LD | BPF_ABS, SKF_AD_OFF + SKF_AD_PROTOCOL),
	    BPF_JUMP(BPF_JMP | BPF_JEQ, ETH_P_IP, 3, 0),
	    BPF_JUMP(BPF_JMP | BPF_JEQ, ETH_P_IPV6, 0, 3),
	    BPF_STMT(BPF_LD | BPF_H | BPF_ABS, NEXT_HEADER_AND_HOP_LIMIT),
	    BPF_JUMP(BPF_JMP | BPF_JEQ,
		IPPROTO_ICMPV6 << 8 | DISCOVERY_HOP_LIMIT, 1, 0),
	    BPF_STMT(BPF_RET, TC_FILTER_MATCH),
	    BPF_STMT(BPF_RET, TC_FILTER_NO_MATCH),
	};

	return tc_filter_set(netlink, tap,
	    &(struct tc_filter){FILTER_PRIORITY, program,
		sizeof(program) / sizeof(program[0]), bridge->index});
}

/*
 * The TAP gets the bridge's MAC address, because the host ignores a frame that
 * was not addressed to the link on which it arrived.
 */
int
scope_ingress_setup(struct netlink *netlink, const struct netlink_link *bridge,
    const struct netlink_link *tap)
{
	if (configure_bridge(netlink, bridge->index) == -1 ||
	    netlink_set_mac(netlink, tap->index, bridge->mac) == -1)
		return -1;
	return add_filter(netlink, bridge, tap->index);
}

void
scope_ingress_remove(struct netlink *netlink, int tap)
{
	tc_filter_remove_all(netlink, tap);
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
