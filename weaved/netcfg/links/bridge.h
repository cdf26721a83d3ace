/*
 * Settings of the bridge that only netcfg changes. All functions return 0, or
 * -1 with errno.
 */
#ifndef NETCFG_LINKS_BRIDGE_H
#define NETCFG_LINKS_BRIDGE_H

#include "common/ctl.h"
#include "common/net/netlink.h"

/*
 * Makes the bridge flood multicasts. With snooping, it forgets the group
 * members behind a port that is recreated, such as the TAP, until the next
 * query. The engine snoops instead (engine/multicast/snoop.h).
 */
int bridge_stop_snooping(struct netlink *netlink, int bridge);
/*
 * Makes br_netfilter show the bridge's packets to the firewall, whatever the
 * sysctls for all bridges say. The module may be loaded later.
 */
int bridge_call_firewall(struct netlink *netlink, int bridge);
/*
 * Adds the route that the kernel makes for this address of the bridge. Fails
 * if the subnet has a route with that metric, even by another link, or if the
 * bridge lacks the address.
 */
int bridge_add_route(
    struct netlink *netlink, int bridge, const struct ipnet *address);
/*
 * Gives an MTU to the route that the kernel has made for this address of the
 * bridge. 0 stands for the bridge's own MTU.
 */
int bridge_set_route_mtu(struct netlink *netlink, int bridge,
    const struct ctl_expose *address, uint32_t mtu);
/* Deletes a route of the main table by its destination, link and metric. */
int bridge_delete_route(
    struct netlink *netlink, const struct netlink_route *route);
/* Deletes the ARP or NDP entry of this address. */
int bridge_delete_neighbour(
    struct netlink *netlink, int bridge, struct ipnet addr);
/*
 * Turns off flooding to the port, so that it gets only frames for the MAC
 * addresses that the bridge has learned there.
 */
int bridge_stop_flooding(struct netlink *netlink, int port);

#endif
