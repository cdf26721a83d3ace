/* Deletes a pod's entries from the host's conntrack table. */
#ifndef COMMON_NET_CONNTRACK_H
#define COMMON_NET_CONNTRACK_H

#include <stddef.h>

#include "common/ipnet.h"

/*
 * Opens the sockets for conntrack_forget(), which otherwise opens and closes
 * them each time. A confined process calls this before it enters its sandbox.
 */
void conntrack_open(void);
/*
 * Deletes the conntrack entries that have one of these addresses at either end,
 * so that the next pod with the address does not inherit them. Ignores
 * failures, because the kernel may lack conntrack.
 */
void conntrack_forget(const struct ipnet *addresses, size_t n);
/*
 * Deletes the entries whose client is in one of these subnets. Needs
 * conntrack_open().
 */
void conntrack_forget_clients(const struct ipnet *subnets, size_t n);

#endif
