/*
 * Tells the neighbours to which MAC address an IP address belongs now: by
 * gratuitous ARP (RFC 5227), or by an unsolicited neighbour advertisement (RFC
 * 4861). Otherwise they would send to the former MAC address until their
 * neighbour entry expires.
 */
#ifndef COMMON_NET_ANNOUNCE_H
#define COMMON_NET_ANNOUNCE_H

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
