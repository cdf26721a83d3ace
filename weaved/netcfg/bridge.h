/* Settings of the bridge that only netcfg changes. Both return 0 or -1. */
#ifndef NETCFG_BRIDGE_H
#define NETCFG_BRIDGE_H

#include "common/ctl.h"
#include "common/net/netlink.h"

/*
 * Makes the bridge flood multicasts. If it snoops, it forgets the members of a
 * port that is made again, such as the TAP, until a querier next asks for them.
 */
int bridge_stop_snooping(struct netlink *netlink, int bridge);
/*
 * Gives an MTU to the route that the kernel has made for this address of the
 * bridge. 0 stands for the bridge's own MTU.
 */
int bridge_set_route_mtu(struct netlink *netlink, int bridge,
    const struct ctl_expose *address, uint32_t mtu);

#endif
