/* Reads, makes and changes links (netlink.h). */
#include <sys/socket.h>

#include <errno.h>
#include <linux/if_bridge.h>
#include <linux/if_link.h>
#include <linux/ip.h>
#include <linux/net_namespace.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>
#include <string.h>

#include "common/net/netlink_message.h"

/* The function to call for each link of a dump. */
struct list {
	void (*found)(void *, const struct netlink_link *);
	void *arg;
};

static void
copy_string(char *to, size_t size, const struct nlattr *from)
{
	if (from != NULL)
		nla_strlcpy(to, from, size);
}

static bool
is_zero(const struct nlattr *option)
{
	return option != NULL && nla_get_u8(option) == 0;
}

/* A kernel that was built without br_netfilter lacks these options. */
static bool
bridge_skips_firewall(struct nlattr *data)
{
	struct nlattr *in[IFLA_BR_MAX + 1];

	return nla_parse_nested(in, IFLA_BR_MAX, data, NULL) == 0 &&
	    (is_zero(in[IFLA_BR_NF_CALL_IPTABLES]) ||
		is_zero(in[IFLA_BR_NF_CALL_IP6TABLES]));
}

static void
parse_linkinfo(struct nlattr *info, struct netlink_link *link)
{
	struct nlattr *in[IFLA_INFO_MAX + 1], *port[IFLA_BRPORT_MAX + 1];

	if (nla_parse_nested(in, IFLA_INFO_MAX, info, NULL) != 0)
		return;
	copy_string(link->kind, sizeof(link->kind), in[IFLA_INFO_KIND]);
	if (strcmp(link->kind, "bridge") == 0 && in[IFLA_INFO_DATA] != NULL)
		link->skips_firewall =
		    bridge_skips_firewall(in[IFLA_INFO_DATA]);
	if (in[IFLA_INFO_SLAVE_DATA] == NULL ||
	    in[IFLA_INFO_SLAVE_KIND] == NULL ||
	    strcmp(nla_get_string(in[IFLA_INFO_SLAVE_KIND]), "bridge") != 0)
		return;
	/* The link is a port of a bridge. */
	if (nla_parse_nested(
		port, IFLA_BRPORT_MAX, in[IFLA_INFO_SLAVE_DATA], NULL) != 0 ||
	    port[IFLA_BRPORT_MODE] == NULL)
		return;
	link->hairpin = nla_get_u8(port[IFLA_BRPORT_MODE]) != 0;
	link->forwards = port[IFLA_BRPORT_STATE] != NULL &&
	    nla_get_u8(port[IFLA_BRPORT_STATE]) == BR_STATE_FORWARDING;
}

static void
parse_link(struct nlmsghdr *hdr, void *arg)
{
	struct netlink_link *link = arg;
	const struct ifinfomsg *head = nlmsg_data(hdr);
	struct nlattr *in[IFLA_MAX + 1];
	struct rtnl_link_stats stats = {0};

	memset(link, 0, sizeof(*link));
	link->nsid = NETLINK_NSID_NONE;
	if (hdr->nlmsg_type != RTM_NEWLINK ||
	    nlmsg_parse(hdr, sizeof(*head), in, IFLA_MAX, NULL) != 0)
		return;
	link->index = head->ifi_index;
	link->flags = head->ifi_flags;
	copy_string(link->name, sizeof(link->name), in[IFLA_IFNAME]);
	copy_string(link->alias, sizeof(link->alias), in[IFLA_IFALIAS]);
	if (in[IFLA_MTU] != NULL)
		link->mtu = nla_get_u32(in[IFLA_MTU]);
	if (in[IFLA_MASTER] != NULL)
		link->master = (int)nla_get_u32(in[IFLA_MASTER]);
	if (in[IFLA_CARRIER_UP_COUNT] != NULL)
		link->carrier_ups = nla_get_u32(in[IFLA_CARRIER_UP_COUNT]);
	nla_memcpy(&stats, in[IFLA_STATS], sizeof(stats));
	link->tx_dropped = stats.tx_dropped;
	if (in[IFLA_LINK] != NULL)
		link->peer = (int)nla_get_u32(in[IFLA_LINK]);
	if (in[IFLA_LINK_NETNSID] != NULL)
		link->nsid = nla_get_s32(in[IFLA_LINK_NETNSID]);
	if (in[IFLA_ADDRESS] != NULL &&
	    nla_len(in[IFLA_ADDRESS]) == sizeof(link->mac))
		memcpy(
		    link->mac, nla_data(in[IFLA_ADDRESS]), sizeof(link->mac));
	if (in[IFLA_LINKINFO] != NULL)
		parse_linkinfo(in[IFLA_LINKINFO], link);
}

static void
parse_listed_link(struct nlmsghdr *hdr, void *arg)
{
	const struct list *list = arg;
	struct netlink_link link;

	parse_link(hdr, &link);
	if (link.index != 0)
		list->found(list->arg, &link);
}

static int
request_link(
    struct netlink *netlink, struct nl_msg *msg, struct netlink_link *link)
{
	link->index = 0;
	if (netlink_query(netlink, msg, parse_link, link) == -1)
		return -1;
	if (link->index != 0)
		return 0;
	errno = ENODEV;
	return -1;
}

int
netlink_get_link(
    struct netlink *netlink, const char *name, struct netlink_link *link)
{
	struct nl_msg *msg = netlink_link_message(RTM_GETLINK, AF_UNSPEC, 0);

	netlink_put_string(msg, IFLA_IFNAME, name);
	return request_link(netlink, msg, link);
}

int
netlink_get_link_by_index(
    struct netlink *netlink, int nsid, int index, struct netlink_link *link)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_GETLINK, AF_UNSPEC, index);

	if (nsid != NETLINK_NSID_NONE)
		NETLINK_PUT(msg, IFLA_TARGET_NETNSID, int32_t, nsid);
	return request_link(netlink, msg, link);
}

static void
parse_nsid(struct nlmsghdr *hdr, void *arg)
{
	struct nlattr *in[NETNSA_MAX + 1];
	int *nsid = arg;

	if (hdr->nlmsg_type == RTM_NEWNSID &&
	    nlmsg_parse(hdr, sizeof(struct rtgenmsg), in, NETNSA_MAX, NULL) ==
		0 &&
	    in[NETNSA_NSID] != NULL)
		*nsid = nla_get_s32(in[NETNSA_NSID]);
}

int
netlink_get_nsid(struct netlink *netlink, int ns, int *nsid)
{
	const struct rtgenmsg head = {.rtgen_family = AF_UNSPEC};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_GETNSID, 0, head);

	*nsid = NETLINK_NSID_NONE;
	NETLINK_PUT(msg, NETNSA_FD, uint32_t, ns);
	return netlink_query(netlink, msg, parse_nsid, nsid);
}

int
netlink_list_links_in(struct netlink *netlink, int nsid,
    void (*found)(void *, const struct netlink_link *), void *arg)
{
	const struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
	struct nl_msg *msg = NETLINK_MESSAGE(RTM_GETLINK, NLM_F_DUMP, head);
	struct list list = {.found = found, .arg = arg};

	if (nsid != NETLINK_NSID_NONE)
		NETLINK_PUT(msg, IFLA_TARGET_NETNSID, int32_t, nsid);
	return netlink_dump(netlink, msg, parse_listed_link, &list);
}

int
netlink_list_links(struct netlink *netlink,
    void (*found)(void *, const struct netlink_link *), void *arg)
{
	return netlink_list_links_in(netlink, NETLINK_NSID_NONE, found, arg);
}

struct nl_msg *
netlink_new_link_message(const char *name, unsigned flags)
{
	const struct ifinfomsg head = {.ifi_flags = flags, .ifi_change = flags};
	struct nl_msg *msg =
	    NETLINK_MESSAGE(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, head);

	netlink_put_string(msg, IFLA_IFNAME, name);
	return msg;
}

int
netlink_make_bridge(
    struct netlink *netlink, const char *name, const uint8_t mac[6])
{
	struct nl_msg *msg = netlink_new_link_message(name, 0);
	struct nlattr *info;

	netlink_put(msg, IFLA_ADDRESS, mac, 6);
	info = netlink_nest(msg, IFLA_LINKINFO);
	netlink_put_string(msg, IFLA_INFO_KIND, "bridge");
	netlink_end(msg, info);
	return netlink_request(netlink, msg);
}

int
netlink_make_veth(struct netlink *netlink, const struct netlink_veth *veth)
{
	struct ifinfomsg head = {.ifi_family = AF_UNSPEC};
	struct nl_msg *msg = netlink_new_link_message(veth->name, 0);
	struct nlattr *info, *data, *peer;

	NETLINK_PUT(msg, IFLA_MTU, uint32_t, veth->mtu);
	info = netlink_nest(msg, IFLA_LINKINFO);
	netlink_put_string(msg, IFLA_INFO_KIND, "veth");
	data = netlink_nest(msg, IFLA_INFO_DATA);
	peer = netlink_nest(msg, VETH_INFO_PEER);
	if (msg != NULL &&
	    nlmsg_append(msg, &head, sizeof(head), NLMSG_ALIGNTO) != 0)
		nlmsg_hdr(msg)->nlmsg_type = NETLINK_INCOMPLETE;
	netlink_put_string(msg, IFLA_IFNAME, veth->peer);
	NETLINK_PUT(msg, IFLA_MTU, uint32_t, veth->mtu);
	if (veth->mac != NULL)
		netlink_put(msg, IFLA_ADDRESS, veth->mac, 6);
	if (veth->ns != -1)
		NETLINK_PUT(msg, IFLA_NET_NS_FD, uint32_t, veth->ns);
	netlink_end(msg, peer);
	netlink_end(msg, data);
	netlink_end(msg, info);
	return netlink_request(netlink, msg);
}

struct nl_msg *
netlink_link_message(int type, uint8_t family, int index)
{
	const struct ifinfomsg head = {
	    .ifi_family = family, .ifi_index = index};

	return NETLINK_MESSAGE(type, 0, head);
}

int
netlink_set_port(
    struct netlink *netlink, int index, int master, const char *alias)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, index);

	if (alias != NULL)
		netlink_put_string(msg, IFLA_IFALIAS, alias);
	NETLINK_PUT(msg, IFLA_MASTER, uint32_t, master);
	return netlink_request(netlink, msg);
}

int
netlink_set_hairpin(struct netlink *netlink, int index, bool on)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_SETLINK, AF_BRIDGE, index);
	struct nlattr *port = netlink_nest(msg, IFLA_PROTINFO | NLA_F_NESTED);

	NETLINK_PUT(msg, IFLA_BRPORT_MODE, uint8_t, on);
	netlink_end(msg, port);
	return netlink_request(netlink, msg);
}

int
netlink_set_up(struct netlink *netlink, int index)
{
	const struct ifinfomsg head = {.ifi_family = AF_UNSPEC,
	    .ifi_index = index,
	    .ifi_flags = IFF_UP,
	    .ifi_change = IFF_UP};

	return netlink_query(
	    netlink, NETLINK_MESSAGE(RTM_NEWLINK, 0, head), NULL, NULL);
}

int
netlink_set_mtu(struct netlink *netlink, int index, uint32_t mtu)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, index);

	NETLINK_PUT(msg, IFLA_MTU, uint32_t, mtu);
	return netlink_request(netlink, msg);
}

int
netlink_set_mac(struct netlink *netlink, int index, const uint8_t mac[6])
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, index);

	netlink_put(msg, IFLA_ADDRESS, mac, 6);
	return netlink_request(netlink, msg);
}

int
netlink_announce(struct netlink *netlink, const struct netlink_link *link)
{
	struct nl_msg *msg =
	    netlink_link_message(RTM_NEWLINK, AF_UNSPEC, link->index);
	struct nlattr *families = netlink_nest(msg, IFLA_AF_SPEC);
	struct nlattr *family = netlink_nest(msg, AF_INET);
	struct nlattr *conf = netlink_nest(msg, IFLA_INET_CONF);

	NETLINK_PUT(msg, IPV4_DEVCONF_ARP_NOTIFY, uint32_t, 1);
	netlink_end(msg, conf);
	netlink_end(msg, family);
	netlink_end(msg, families);
	if (netlink_request(netlink, msg) == -1)
		return -1;
	return netlink_set_mac(netlink, link->index, link->mac);
}

int
netlink_delete_link(struct netlink *netlink, int index)
{
	return netlink_query(netlink,
	    netlink_link_message(RTM_DELLINK, AF_UNSPEC, index), NULL, NULL);
}
