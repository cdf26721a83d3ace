/* Limits a pod's bandwidth with TBF qdiscs; see shaper.h. */
#include <sys/param.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_link.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <linux/tc_act/tc_mirred.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/net/netlink_message.h"
#include "common/net/shaper.h"

#define PREFIX "ifbwe" /* followed by the port's index */
#define BURSTS_A_SECOND 10 /* default burst: 100 ms of traffic */
#define QUEUES_A_SECOND 20 /* queue limit: 50 ms of traffic, ... */
#define QUEUE_FRAMES 32 /* ... but at least this many frames */
#define FRAME_EXTRA 18 /* Ethernet header and a VLAN tag */
/* The qdiscs "ingress" and "clsact" both take this for their own. */
#define FILTERS TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS)

struct list {
	struct netlink *netlink;
	void (*found)(void *, int, uint64_t);
	void *arg;
};

static struct nl_msg *
tc_message(int type, struct tcmsg head, const char *kind)
{
	struct nl_msg *msg =
	    NETLINK_MESSAGE(type, NLM_F_CREATE | NLM_F_EXCL, head);

	netlink_put_string(msg, TCA_KIND, kind);
	return msg;
}

/*
 * Adds a TBF qdisc. Its bucket must hold a whole frame, or the kernel drops all
 * frames of that size.
 */
static int
add_tbf(
    struct netlink *netlink, int index, uint32_t mtu, struct shaper_limit limit)
{
	const uint64_t rate = MAX(limit.rate / 8, 1), frame = mtu + FRAME_EXTRA;
	const uint64_t burst =
	    limit.burst != 0 ? limit.burst / 8 : rate / BURSTS_A_SECOND;
	const uint64_t queue =
	    MAX(rate / QUEUES_A_SECOND, QUEUE_FRAMES * frame);
	const struct tc_tbf_qopt bucket = {
	    .rate = {.linklayer = TC_LINKLAYER_ETHERNET,
		.rate = (uint32_t)MIN(rate, UINT32_MAX)},
	    .limit = (uint32_t)MIN(queue, INT32_MAX)};
	struct nl_msg *msg = tc_message(RTM_NEWQDISC,
	    (struct tcmsg){.tcm_ifindex = index, .tcm_parent = TC_H_ROOT},
	    "tbf");
	struct nlattr *options = netlink_nest(msg, TCA_OPTIONS);

	netlink_put(msg, TCA_TBF_PARMS, &bucket, sizeof(bucket));
	NETLINK_PUT(msg, TCA_TBF_RATE64, uint64_t, rate);
	NETLINK_PUT(msg, TCA_TBF_BURST, uint32_t,
	    MIN(MAX(burst, 2 * frame), INT32_MAX));
	netlink_end(msg, options);
	return netlink_request(netlink, msg);
}

int
shaper_limit_ingress(struct netlink *netlink, const struct netlink_link *port,
    struct shaper_limit limit)
{
	return limit.rate == 0
	    ? 0
	    : add_tbf(netlink, port->index, port->mtu, limit);
}

static int
make_ifb(struct netlink *netlink, const char *name)
{
	struct nl_msg *msg = netlink_new_link_message(name, 0);
	struct nlattr *info = netlink_nest(msg, IFLA_LINKINFO);

	netlink_put_string(msg, IFLA_INFO_KIND, "ifb");
	netlink_end(msg, info);
	return netlink_request(netlink, msg);
}

/* Redirects all ingress traffic of the port to the device "ifb". */
static int
add_redirect(struct netlink *netlink, int port, int ifb)
{
	const struct tc_u32_sel all = {.flags = TC_U32_TERMINAL};
	const struct tc_mirred redirect = {.action = TC_ACT_STOLEN,
	    .eaction = TCA_EGRESS_REDIR,
	    .ifindex = (uint32_t)ifb};
	struct nlattr *options, *actions, *action, *action_options;
	struct nl_msg *msg = tc_message(RTM_NEWQDISC,
	    (struct tcmsg){.tcm_ifindex = port,
		.tcm_handle = TC_H_MAKE(TC_H_INGRESS, 0),
		.tcm_parent = TC_H_INGRESS},
	    "ingress");

	if (netlink_request(netlink, msg) == -1 && errno != EEXIST)
		return -1;
	msg = tc_message(RTM_NEWTFILTER,
	    (struct tcmsg){.tcm_ifindex = port,
		.tcm_parent = FILTERS,
		.tcm_info = htons(ETH_P_ALL)},
	    "u32");
	options = netlink_nest(msg, TCA_OPTIONS);
	netlink_put(msg, TCA_U32_SEL, &all, sizeof(all));
	actions = netlink_nest(msg, TCA_U32_ACT);
	action = netlink_nest(msg, 1); /* actions are numbered from 1 */
	netlink_put_string(msg, TCA_ACT_KIND, "mirred");
	action_options = netlink_nest(msg, TCA_ACT_OPTIONS);
	netlink_put(msg, TCA_MIRRED_PARMS, &redirect, sizeof(redirect));
	netlink_end(msg, action_options);
	netlink_end(msg, action);
	netlink_end(msg, actions);
	netlink_end(msg, options);
	return netlink_request(netlink, msg);
}

/* The device goes up last, because netcfg reads the limit at that event. */
int
shaper_limit_egress(struct netlink *netlink, const struct netlink_link *port,
    struct shaper_limit limit)
{
	struct netlink_link ifb;
	char name[IF_NAMESIZE];

	if (limit.rate == 0)
		return 0;
	snprintf(name, sizeof(name), PREFIX "%u", (unsigned)port->index);
	if (make_ifb(netlink, name) == -1 ||
	    netlink_get_link(netlink, name, &ifb) == -1 ||
	    add_tbf(netlink, ifb.index, port->mtu, limit) == -1 ||
	    netlink_set_up(netlink, ifb.index) == -1)
		return -1;
	return add_redirect(netlink, port->index, ifb.index);
}

/* Returns the index of the port that an ifb device of ours is for, or 0. */
static int
port_of(const struct netlink_link *link)
{
	if (strcmp(link->kind, "ifb") != 0 ||
	    strncmp(link->name, PREFIX, strlen(PREFIX)) != 0)
		return 0;
	return (int)strtonum(link->name + strlen(PREFIX), 1, INT32_MAX, NULL);
}

/* Returns the rate of a TBF qdisc in bytes per second, or 0 for other kinds. */
static uint64_t
rate_of(struct nlmsghdr *hdr)
{
	struct nlattr *in[TCA_MAX + 1], *options[TCA_TBF_MAX + 1];
	struct tc_tbf_qopt bucket = {0};

	if (nlmsg_parse(hdr, sizeof(struct tcmsg), in, TCA_MAX, NULL) != 0 ||
	    in[TCA_KIND] == NULL || nla_strcmp(in[TCA_KIND], "tbf") != 0 ||
	    in[TCA_OPTIONS] == NULL ||
	    nla_parse_nested(options, TCA_TBF_MAX, in[TCA_OPTIONS], NULL) != 0)
		return 0;
	if (options[TCA_TBF_RATE64] != NULL)
		return nla_get_u64(options[TCA_TBF_RATE64]);
	nla_memcpy(&bucket, options[TCA_TBF_PARMS], sizeof(bucket));
	return bucket.rate.rate;
}

static void
list_qdisc(struct nlmsghdr *hdr, void *arg)
{
	const struct list *list = arg;
	const struct tcmsg *head = nlmsg_data(hdr);
	const uint64_t rate = rate_of(hdr);
	struct netlink_link link;

	if (rate != 0 &&
	    netlink_get_link_by_index(list->netlink, NETLINK_NSID_NONE,
		head->tcm_ifindex, &link) == 0 &&
	    port_of(&link) != 0)
		list->found(list->arg, port_of(&link), rate);
}

int
shaper_list_egress(
    struct netlink *netlink, void (*found)(void *, int, uint64_t), void *arg)
{
	const struct tcmsg head = {0};

	return netlink_dump(netlink,
	    NETLINK_MESSAGE(RTM_GETQDISC, NLM_F_DUMP, head), list_qdisc,
	    &(struct list){netlink, found, arg});
}

void
shaper_remove(struct netlink *netlink, int port)
{
	struct netlink_link ifb;
	char name[IF_NAMESIZE];

	snprintf(name, sizeof(name), PREFIX "%u", (unsigned)port);
	if (netlink_get_link(netlink, name, &ifb) == 0 &&
	    strcmp(ifb.kind, "ifb") == 0)
		netlink_delete_link(netlink, ifb.index);
}

static void
sweep_link(void *netlink, const struct netlink_link *link)
{
	const int index = port_of(link);
	struct netlink_link port;

	if (index != 0 &&
	    netlink_get_link_by_index(
		netlink, NETLINK_NSID_NONE, index, &port) == -1 &&
	    errno == ENODEV)
		netlink_delete_link(netlink, link->index);
}

void
shaper_sweep(struct netlink *netlink)
{
	netlink_list_links(netlink, sweep_link, netlink);
}
