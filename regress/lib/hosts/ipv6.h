/* IPv6 on the underlay of net.h, where it is off by default. */
#ifndef LIB_HOSTS_IPV6_H
#define LIB_HOSTS_IPV6_H

#include "regress/lib/hosts/pair.h"

/*
 * Gives host N the address fd77::N. If "only" is true, it replaces the IPv4
 * address, also in host->address.
 */
void host_ipv6(struct host *host, bool only);
/* Like pair_new(), but the hosts have only IPv6. */
struct pair pair_ipv6(enum net_cipher cipher);

#endif
