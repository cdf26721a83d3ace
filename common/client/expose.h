/*
 * Manages this host's own address in the overlay, for weavectl and the CNI
 * plugin. If IPAM is on, it assigns that address. The daemon puts the address
 * on the bridge.
 */
#ifndef COMMON_CLIENT_EXPOSE_H
#define COMMON_CLIENT_EXPOSE_H

#include <stdint.h>

#include "common/ctl.h"
#include "common/client/ctlip.h"

/*
 * Gives this host an address. If wanted->addr and wanted->len are 0, the host
 * keeps the address it has, or gets one from IPAM's default subnet. Otherwise
 * it gets exactly this address, which is claimed first if IPAM is on. "wait" is
 * the longest time to wait for IPAM, ms. Sets *got to the host's address.
 * Returns 0 or -1.
 */
int expose_host(struct ctlclient *client, const struct ctl_expose *wanted,
    uint32_t wait, struct ctl_expose *got, char error[CTLCLIENT_ERROR_MAX]);
/* Removes this address, or all exposed addresses of this host if addr is 0. */
int expose_hide(
    struct ctlclient *client, uint32_t addr, char error[CTLCLIENT_ERROR_MAX]);

#endif
