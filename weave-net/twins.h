/*
 * The plugin works with IPv4 addresses, which IPAM assigns. At the end, their
 * IPv6 twins (common/twin.h) join them or, with IPv6 alone, replace them.
 */
#ifndef WEAVE_NET_TWINS_H
#define WEAVE_NET_TWINS_H

#include "weave-net/call.h"
#include "weave-net/result.h"

/*
 * Adds the twins of the result's addresses, gateways and routes, unless another
 * IPAM plugin made the result.
 */
int twins_add(
    const struct call *call, struct result *result, struct cni_error *error);

#endif
