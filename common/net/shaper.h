/*
 * Limits a pod's bandwidth at its bridge port, where the pod cannot remove the
 * limit. A qdisc can only shape what a device transmits. So the pod's outgoing
 * traffic is redirected through an ifb device, and then enters the bridge by
 * the pod's port as usual.
 */
#ifndef COMMON_NET_SHAPER_H
#define COMMON_NET_SHAPER_H

#include <stdint.h>

#include "common/net/netlink.h"

struct shaper_limit {
	uint64_t rate; /* bit/s, or 0 for no limit */
	uint64_t burst; /* bits, or 0 for a tenth of a second's worth */
};

/*
 * Limit what a new pod receives, and what it sends. Both return 0, or -1 with
 * errno.
 */
int shaper_limit_ingress(struct netlink *netlink,
    const struct netlink_link *port, struct shaper_limit limit);
int shaper_limit_egress(struct netlink *netlink,
    const struct netlink_link *port, struct shaper_limit limit);
/* Lists the ports that have a limit on what they send, in bytes per second. */
int shaper_list_egress(struct netlink *netlink,
    void (*found)(void *arg, int port, uint64_t rate), void *arg);
/* Removes the ifb device of the port with this index, if it has one. */
void shaper_remove(struct netlink *netlink, int port);
/* Removes the ifb devices of ports that no longer exist. Lists all links. */
void shaper_sweep(struct netlink *netlink);

#endif
