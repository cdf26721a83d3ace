/* Declarations shared by the files nft*.c. */
#ifndef NETCFG_NFT_NFT_INTERNAL_H
#define NETCFG_NFT_NFT_INTERNAL_H

#include "weaved/netcfg/nft/nft.h"

/* The name of each set that belongs to one rule. The kernel fills in "%d". */
#define NFT_ANONYMOUS "__set%d"

struct nftnl_rule;

/*
 * Sends a transaction, in which each message has its offset as its sequence
 * number. Returns true if the kernel has accepted it.
 */
bool nft_send(const struct nft_batch *batch, size_t len, struct reason *why);
/*
 * Records the optional features that the last message needs. "text" is its
 * rule, or its kind of table or hook.
 */
void nft_record_features(struct nft_batch *batch, const char *text);
/* Makes the transaction fail, unless it has failed already. */
void nft_fail(struct nft_batch *batch, const char *what, const char *text);
/* Adds a message about a rule, and frees the rule. */
void nft_put_rule(struct nft_batch *batch, uint16_t type, uint16_t flags,
    const char *chain, struct nftnl_rule *rule);

#endif
