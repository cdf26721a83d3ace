/* Finds the addresses at which peers may reach this host. */
#ifndef NETCFG_UPLINKS_H
#define NETCFG_UPLINKS_H

#include "common/net/netlink.h"

/* Sends IMSG_UPLINKS if these addresses have changed. */
void uplinks_report(struct netlink *netlink);

#endif
