/* Copies one of our tables, so that this process owns it. */
#ifndef NETCFG_NFT_NFT_COPY_H
#define NETCFG_NFT_NFT_COPY_H

#include "weaved/netcfg/nft/nft.h"

/* The name of a set begins with this if the copy must have its elements. */
#define NFT_KEPT "kept_"
/* The same, for a set whose elements have individual timeouts. */
#define NFT_FRESH "name_"

/*
 * Makes a table that nft.h has written an owned one; see
 * nft_replace_owned_table(). The kernel cannot change that, so one transaction
 * replaces the table by a copy. Other sets that rules fill begin empty. On
 * failure, changes nothing and returns false with the reason in "why".
 */
bool nft_copy(uint8_t family, const char *table, struct reason *why);

#endif
