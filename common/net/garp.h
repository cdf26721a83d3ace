/*
 * Announces the new MAC address of an IP address, by gratuitous ARP (RFC 5227)
 * or an unsolicited neighbour advertisement (RFC 4861). Otherwise neighbours
 * would send to the old MAC address until their cache entry expires.
 */
#ifndef COMMON_NET_GARP_H
#define COMMON_NET_GARP_H

#include "common/ipnet.h"
#include "common/net/netlink.h"

/*
 * Announces addresses that the link has. The link and "netlink" are in the
 * network namespace ns. Failures are ignored, because the neighbours find out
 * by themselves a little later.
 */
void announce_addresses(struct netlink *netlink, int ns,
    const struct netlink_link *link, const struct ipnet *addresses, size_t n);

#endif
