/*
 * Lists the addresses in use behind the bridge, whoever assigned them: those at
 * the other ends of its ports and those of the bridge itself. If the other end
 * of a port cannot be read, as with a virtual machine, the host's neighbour
 * table is used instead. A port without addresses is listed with address 0.
 */
#ifndef NETCFG_LINKS_IN_USE_H
#define NETCFG_LINKS_IN_USE_H

#include "common/addr.h"
#include "common/net/netlink.h"
#include "weaved/weaved.h"

struct in_use {
	struct netlink *netlink;
	int bridge; /* interface index of the bridge */
	const char *tap; /* name of the TAP, the one port that has no pod */
	struct subnet range; /* only addresses in this range are listed */
	const struct ip6map *ip6map;
	bool quiet; /* do not log problems, because they were logged before */
	void (*found)(const struct imsg_in_use *address);
};

/*
 * Calls found() for each address in use, and with address 0 for each port
 * without addresses. Returns false if the ports of the bridge cannot be listed,
 * there are more than IN_USE_MAX addresses, or memory is short. If only the
 * addresses of some port cannot be read, logs that and returns true.
 */
bool in_use_list(const struct in_use *in_use);
/*
 * Returns true if the bridge's foreign ports, which neither weaved nor Weave
 * Net has made, differ from those at the last call.
 */
bool in_use_foreign_changed(const struct in_use *in_use);

#endif
