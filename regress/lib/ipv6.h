/* IPv6 on the underlay of net.h, where it is off by default. */
#ifndef REGRESS_IPV6_H
#define REGRESS_IPV6_H

#include "regress/lib/pair.h"

/*
 * Gives host N the address fd77::N. If "only" is true, it replaces the IPv4
 * address, also in host->address.
 */
void host_ipv6(struct host *host, bool only);
/* Like pair_new(), but the hosts have only IPv6. */
struct pair pair_ipv6(enum net_cipher cipher);

#endif
