/* IPv6 on the underlay of net.h, where it is off by default. */
#ifndef REGRESS_IPV6_H
#define REGRESS_IPV6_H

#include "regress/lib/net.h"

/*
 * Gives host N the address fd77::N. If "only" is true, it replaces the IPv4
 * address, also in host->address.
 */
void host_ipv6(struct host *host, bool only);

#endif
