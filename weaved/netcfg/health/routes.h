/*
 * The part of the health check that asks the kernel for routes instead of
 * sending probes. It finds routes and rules that divert some pods, but miss the
 * probes' two addresses.
 */
#ifndef NETCFG_HEALTH_ROUTES_H
#define NETCFG_HEALTH_ROUTES_H

#include "common/addr.h"
#include "common/cause.h"
#include "common/ip6map.h"

struct route_faults {
	struct reason pod; /* a pod of this host misses a route */
	struct reason part; /* a part of the subnet is routed elsewhere */
};

/*
 * Checks the routes for the pods' subnet. Only a host with an address of that
 * subnet on its bridge needs them. Call this once for each round.
 */
struct route_faults health_check_routes(
    int bridge, struct subnet subnet, const struct ip6map *ip6map);

#endif
