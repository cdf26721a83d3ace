/*
 * The part of the health check that asks the kernel for routes instead of
 * sending probes. It finds routes and rules that divert some pods, but miss the
 * probes' two addresses.
 */
#ifndef NETCFG_HEALTH_ROUTES_H
#define NETCFG_HEALTH_ROUTES_H

#include "common/cause.h"
#include "weaved/ipc/settings.h"

struct route_faults {
	struct reason pod; /* a route to or from pods is missing */
	struct reason part; /* a subnet or a part of it is routed elsewhere */
};

/*
 * Checks the routes for each subnet of the pods' range in which the bridge has
 * an address. Call this once for each round.
 */
struct route_faults health_check_routes(int bridge, const struct settings *set);
/*
 * Returns a finding if a route overlaps the pods' range, even on a host without
 * an address there. Call this at most once for each round.
 */
const struct reason *health_check_overlap(const struct settings *set);
/* Returns true if the sysctl ip_forward is on. */
bool health_host_forwards(void);

#endif
