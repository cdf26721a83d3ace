#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <linux/tc_act/tc_mirred.h>

#include "common/net/netlink_message.h"
#include "weaved/netcfg/links/tc_filter.h"

/* The qdisc "ingress" takes this for its own, too. */
#define PARENT TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS)
#define HANDLE 6783 /* tells our filters from those of other programs */
#define FIRST_ACTION 1 /* attribute type; tc numbers a filter's actions */

static int
add_qdisc(struct netlink *netlink, int index)
{
	const struct tcmsg head = {.tcm_ifindex = index,
	    .tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0),
	    .tcm_parent = TC_H_CLSACT};
	struct nl_msg *msg =
	    NETLINK_MESSAGE(RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL, head);

	netlink_put_string(msg, TCA_KIND, "clsact");
	return netlink_request(netlink, msg) == 0 || errno == EEXIST ? 0 : -1;
}

static struct nl_msg *
filter_message(int type, int flags, int index, const struct tc_filter *filter)
{
	const struct tcmsg head = {.tcm_ifindex = index,
	    .tcm_handle = HANDLE,
	    .tcm_parent = PARENT,
	    .tcm_info =
		TC_H_MAKE((uint32_t)filter->priority << 16, htons(ETH_P_ALL))};
	struct nl_msg *msg = NETLINK_MESSAGE(type, flags, head);

	netlink_put_string(msg, TCA_KIND, "bpf");
	return msg;
}

static void
put_redirect(struct nl_msg *msg, int to)
{
	const struct tc_mirred redirect = {.action = TC_ACT_STOLEN,
	    .eaction = TCA_INGRESS_REDIR,
	    .ifindex = (uint32_t)to};
	struct nlattr *actions = netlink_nest(msg, TCA_BPF_ACT);
	struct nlattr *action = netlink_nest(msg, FIRST_ACTION);
	struct nlattr *options;

	netlink_put_string(msg, TCA_ACT_KIND, "mirred");
	options = netlink_nest(msg, TCA_ACT_OPTIONS);
	netlink_put(msg, TCA_MIRRED_PARMS, &redirect, sizeof(redirect));
	netlink_end(msg, options);
	netlink_end(msg, action);
	netlink_end(msg, actions);
}

int
tc_filter_set(
    struct netlink *netlink, int index, const struct tc_filter *filter)
{
	struct nlattr *options;
	struct nl_msg *msg;

	if (add_qdisc(netlink, index) == -1)
		return -1;
	msg = filter_message(RTM_NEWTFILTER, NLM_F_CREATE, index, filter);
	options = netlink_nest(msg, TCA_OPTIONS);
	NETLINK_PUT(msg, TCA_BPF_OPS_LEN, uint16_t, filter->len);
	netlink_put(msg, TCA_BPF_OPS, filter->program,
	    filter->len * sizeof(*filter->program));
	if (filter->redirect != 0)
		put_redirect(msg, filter->redirect);
	netlink_end(msg, options);
	return netlink_request(netlink, msg);
}

int
tc_filter_remove(
    struct netlink *netlink, int index, const struct tc_filter *filter)
{
	return netlink_request(
	    netlink, filter_message(RTM_DELTFILTER, 0, index, filter));
}

int
tc_filter_remove_all(struct netlink *netlink, int index)
{
	const struct tcmsg head = {.tcm_ifindex = index, .tcm_parent = PARENT};

	return netlink_request(
	    netlink, NETLINK_MESSAGE(RTM_DELTFILTER, 0, head));
}
