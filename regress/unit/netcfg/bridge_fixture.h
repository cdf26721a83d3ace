/* A bridge with the ports of pods, in a fake kernel. */
#ifndef UNIT_NETCFG_BRIDGE_FIXTURE_H
#define UNIT_NETCFG_BRIDGE_FIXTURE_H

#include <errno.h>
#include <stdio.h>

#include "common/net/pod.h"
#include "regress/unit/clock_fixture.h"
#include "weaved/netcfg/nft/nft.h"

#define BRIDGE 9
#define PORTS_MAX 4

static struct {
	struct netlink_link ports[PORTS_MAX]; /* by index; 0 is unused */
	bool listing_fails;
	unsigned commits;
	unsigned refusals; /* how many of the next transactions fail */
} kernel;

FAKE(int, netlink_get_link, struct netlink *netlink, const char *name,
    struct netlink_link *link)
{
	*link = (struct netlink_link){.index = BRIDGE};
	return 0;
}

FAKE(int, link_cache_list, void (*found)(void *, const struct netlink_link *),
    void *arg)
{
	errno = EIO;
	if (kernel.listing_fails)
		return -1;
	for (size_t i = 0; i < PORTS_MAX; i++)
		if (kernel.ports[i].index != 0)
			found(arg, &kernel.ports[i]);
	return 0;
}

FAKE(bool, nft_commit, struct nft_batch *batch, struct reason *why)
{
	nft_cancel(batch);
	kernel.commits++;
	if (kernel.refusals == 0)
		return true;
	kernel.refusals--;
	reason_set(why, CAUSE_NO_MEMORY);
	return false;
}

static inline struct netlink_link *
add_port(int index)
{
	struct netlink_link *port = &kernel.ports[index];

	*port = (struct netlink_link){.index = index,
	    .master = BRIDGE,
	    .kind = "veth",
	    .nsid = index,
	    .carrier_ups = 1,
	    .forwards = true};
	snprintf(
	    port->name, sizeof(port->name), POD_PORT_PREFIX "%c", '0' + index);
	return port;
}

#endif
