/* A chain that drops packets, and remembers their addresses for the status. */
#ifndef NETCFG_FIREWALL_RECENT_H
#define NETCFG_FIREWALL_RECENT_H

#include "common/ipnet.h"
#include "weaved/netcfg/nft/nft.h"

/* Adds the chain to a table of the family inet. "field" is saddr or daddr. */
void recent_write_drop(
    struct nft_batch *batch, const char *chain, const char *field);
/*
 * Writes the lowest address of the packets that this chain of the main table
 * has dropped lately. Returns false if there is none.
 */
bool recent_find(const char *chain, char text[IPNET_STRLEN]);

#endif
