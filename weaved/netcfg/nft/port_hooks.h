/*
 * Rules about the bridge's ports belong into the family "bridge". The kernels
 * of WSL 2 and Azure Linux lack it. There the same chains are in a table of the
 * family "netdev", and each port has hooks of its own that go to these chains.
 *
 * A frame that has passed an ifb device misses these hooks. policers.h prevents
 * that on the host. Nothing can for a device that a pod makes with NET_ADMIN,
 * on the kernels that keep the frame's flag across a veth.
 */
#ifndef NETCFG_NFT_PORT_HOOKS_H
#define NETCFG_NFT_PORT_HOOKS_H

#include "weaved/netcfg/nft/table_list.h"
#include "weaved/netcfg/nft/nft.h"

#define PORT_INGRESS 0 /* NF_NETDEV_INGRESS: frames from the pod */
#define PORT_EGRESS \
	1 /* NF_NETDEV_EGRESS, since Linux 5.16: frames to the pod */

struct port_hook {
	const char *chain; /* to which the frames go */
	uint32_t hook;
	int priority;
};

/* Returns true if this kernel lacks the family "bridge", but has "netdev". */
bool port_hooks_needed(void);
/* Return the table that this kernel can have. */
enum table_id port_hooks_guard_table(void);
enum table_id port_hooks_policy_table(void);

/* Makes hook->chain. If that is possible, it sees the frames of all ports. */
void port_hooks_add_chain(struct nft_batch *batch, const struct port_hook *hook,
    uint32_t bridge_hook);
/*
 * Hooks a port to that chain, or ends that if "name" is NULL. Does nothing
 * unless port_hooks_needed().
 */
void port_hooks_set(struct nft_batch *batch, const struct port_hook *hook,
    int index, const char *name);

#endif
