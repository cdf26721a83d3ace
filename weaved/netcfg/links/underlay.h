/* The host's own links and addresses, over which the mesh runs. */
#ifndef NETCFG_LINKS_UNDERLAY_H
#define NETCFG_LINKS_UNDERLAY_H

#include <stdbool.h>
#include <stdint.h>

#include "common/addr.h"
#include "common/net/netlink.h"

/*
 * Returns the largest MTU of pods that fits the host's link, or 0 if there is
 * no such link. This is the link that has the address "listen", if that is set,
 * otherwise the link of the default route. Without either, it is the link with
 * the smallest MTU of those that have an address. "bridge" is the index of our
 * bridge, which never counts.
 */
uint32_t underlay_mtu(
    struct netlink *netlink, int bridge, struct ipaddr listen, bool encrypted);
/*
 * Calls changed() for each address that the host has lost since the last call,
 * and then for each that it has gained. Returns false if it cannot list them.
 */
bool underlay_report_changes(
    struct netlink *netlink, void (*changed)(struct ipaddr addr, bool gone));

#endif
