/* tc filters for the frames that a link receives, in classic BPF. */
#ifndef NETCFG_LINKS_TC_FILTER_H
#define NETCFG_LINKS_TC_FILTER_H

#include <linux/filter.h>

#include "common/net/netlink.h"

/* What a program returns. It sees the frame from its Ethernet header on. */
#define TC_FILTER_MATCH UINT32_MAX
#define TC_FILTER_NO_MATCH 0

struct tc_filter {
	uint16_t priority;
	const struct sock_filter *program;
	uint16_t len; /* instructions */
	/*
	 * The link that receives a matching frame instead. With 0, the frame
	 * only skips all later filters.
	 */
	int redirect;
};

/* These return 0, or -1 with errno. The first replaces an earlier version. */
int tc_filter_set(
    struct netlink *netlink, int index, const struct tc_filter *filter);
int tc_filter_remove(
    struct netlink *netlink, int index, const struct tc_filter *filter);
int tc_filter_remove_all(struct netlink *netlink, int index);

#endif
