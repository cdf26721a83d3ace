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
 * Announces the address on this link. The link is in the network namespace ns,
 * or in the caller's own namespace if ns is -1. Failures are ignored, because
 * the neighbours find out by themselves a little later.
 */
void announce_address(
    int ns, const struct netlink_link *link, const struct ipnet *address);

#endif
