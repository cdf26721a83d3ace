#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "common/net/netcheck.h"

/*
 * Routes with a shorter prefix are parts of a default route, as 0.0.0.0/1 and
 * 128.0.0.0/1 of a VPN. No real network is that large.
 */
#define DEFAULT_LEN 8

struct search {
	struct ipnet range;
	int bridge; /* bridge's interface index, or 0 without a bridge */
	bool found;
	struct ipnet route;
};

static void look(void *, const struct netlink_route *);

static void
look(void *arg, const struct netlink_route *route)
{
	struct search *search = arg;

	if (search->found || route->table != RT_TABLE_MAIN ||
	    route->dst.len < DEFAULT_LEN ||
	    (search->bridge != 0 && route->index == search->bridge))
		return;
	if (!ipnet_contains(&search->range, &route->dst) &&
	    !ipnet_contains(&route->dst, &search->range))
		return;
	search->found = true;
	search->route = route->dst;
}

bool
netcheck(struct netlink *netlink, struct subnet range, const char *bridge,
    char *error, size_t size)
{
	struct search search = {
	    .range = ipnet_from_ipv4(range.addr, range.len)};
	char text[IPNET_STRLEN], ours[IPNET_STRLEN];
	struct netlink_link link;

	if (netlink_get_link(netlink, bridge, &link) == 0)
		search.bridge = link.index;
	if (netlink_list_routes(netlink, look, &search) == -1) {
		snprintf(error, size, "cannot read the routes of this host: %s",
		    strerror(errno));
		return false;
	}
	if (search.found)
		snprintf(error, size,
		    "Network %s overlaps with existing route %s on host",
		    ipnet_format(&search.range, ours),
		    ipnet_format(&search.route, text));
	return !search.found;
}

bool
netcheck_configured(struct netlink *netlink, struct subnet range,
    const char *bridge, char *error, size_t size)
{
	char why[256];

	if (netcheck(netlink, range, bridge, why, sizeof(why)))
		return true;
	snprintf(error, size,
	    "ipalloc-range: %s; use another range, the same on all hosts", why);
	return false;
}
