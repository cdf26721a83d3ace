/*
 * Finds input chains that admit other nodes by the name of the uplink. With
 * encryption-scope, their packets arrive by the bridge instead.
 */
#ifndef NETCFG_FOREIGN_FOREIGN_NODES_H
#define NETCFG_FOREIGN_FOREIGN_NODES_H

#include "common/net/netlink.h"
#include "weaved/netcfg/foreign/foreign_rules.h"

/*
 * Returns true if this input chain accepts packets of a node in "needs" from
 * its uplink, but drops them from the bridge. Then sets *uplink.
 */
bool foreign_nodes_are_dropped(const struct foreign_needs *needs,
    const struct foreign_chain *chain, struct netlink_link *uplink);

#endif
