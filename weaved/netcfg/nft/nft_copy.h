#ifndef NETCFG_NFT_NFT_COPY_H
#define NETCFG_NFT_NFT_COPY_H

#include "weaved/netcfg/nft/nft.h"

/*
 * Makes a table that nft.h has written an owned one, or an ordinary one; see
 * nft_replace_owned_table(). The kernel cannot change that, so one transaction
 * replaces the table by a copy. Sets that rules fill begin empty. On failure,
 * leaves the table as it is and returns false with the reason in "why".
 */
bool nft_copy(
    uint8_t family, const char *table, bool owned, struct reason *why);

#endif
