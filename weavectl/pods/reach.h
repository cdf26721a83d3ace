/* Tells the operator whom a new address does not reach. */
#ifndef WEAVECTL_PODS_REACH_H
#define WEAVECTL_PODS_REACH_H

#include "common/client/ctlip.h"

/* Returns true if a route leads the whole range to the bridge. */
bool reach_has_range_route(const struct ctlip_status *status);
/*
 * Says where the host's packets for the rest of the range go, now that it has
 * exposed an address with this prefix length.
 */
void reach_explain_range(const struct ctlip_status *status, uint8_t len);
/*
 * Warns if the address's subnet contains the default subnet, whose pods have no
 * route back to the address.
 */
void reach_warn_one_way(
    const struct ctlip_status *status, struct ipnet address);

#endif
