/* The host's routes that lead to the pods' range, or to a part of it. */
#ifndef NETCFG_FIREWALL_RANGE_ROUTES_H
#define NETCFG_FIREWALL_RANGE_ROUTES_H

#include "common/net/netlink.h"
#include "weaved/ipc/settings.h"

/* routes to parts of the range by other interfaces than the bridge */
#define RANGE_EXCEPTIONS_MAX 4096
/* leaves room for those of the bridge, and for wider ones such as defaults */
#define RANGE_ROUTES_MAX (RANGE_EXCEPTIONS_MAX + 1024)
#define RANGE_ROUTE_BRIDGE (-1)

struct range_route {
	struct ipnet dst;
	/* the interface, RANGE_ROUTE_BRIDGE, or 0 if there are several */
	int index;
};

/* Lacks the bridge's routes to the subnets of the exposed addresses. */
struct range_routes {
	struct range_route list[RANGE_ROUTES_MAX];
	size_t n;
	int vrf; /* index of the bridge's VRF, or 0 */
	size_t nread; /* all routes of the host */
};

/* Returns true if the routes have changed. Keeps them if it cannot read. */
bool range_routes_read(struct range_routes *routes, struct netlink *netlink,
    const struct settings *set);
/*
 * Sorts as the kernel searches: the longest prefix first. The bridge wins ties.
 */
void range_routes_sort(struct range_route *list, size_t n);

#endif
