/* A chain that drops packets, and remembers their addresses for the status. */
#ifndef NETCFG_RECENT_H
#define NETCFG_RECENT_H

#include "common/ipnet.h"
#include "weaved/netcfg/nft/nft.h"

/* Adds the chain to a table of the family inet. "field" is saddr or daddr. */
void recent_write_drop(
    struct nft_batch *batch, const char *chain, const char *field);
/*
 * Writes the lowest address of the packets that the chain has dropped lately.
 * Returns false if there is none.
 */
bool recent_find(const char *table, const char *chain, char text[IPNET_STRLEN]);

#endif
