/*
 * The plugin works with the IPv4 addresses that IPAM assigns. As the last step,
 * it adds their IPv6 mappings (common/ip6map.h) or, in an IPv6-only network,
 * replaces them with the mappings.
 */
#ifndef WEAVE_NET_IP6MAP_H
#define WEAVE_NET_IP6MAP_H

#include "weave-net/call.h"
#include "weave-net/result.h"

/*
 * Adds the IPv6 mappings of the result's addresses, gateways and routes, unless
 * another IPAM plugin made the result.
 */
int ip6map_apply(
    const struct call *call, struct result *result, struct cni_error *error);

#endif
