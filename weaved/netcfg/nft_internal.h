/* What nft.c, nft_batch.c and nft_rule.c need from each other. */
#ifndef NETCFG_NFT_INTERNAL_H
#define NETCFG_NFT_INTERNAL_H

#include "weaved/netcfg/nft.h"

/* The name of each set that belongs to one rule. The kernel fills in "%d". */
#define NFT_ANONYMOUS "__set%d"
/* marks the comment in the user data of an element */
#define NFT_COMMENT 0

struct nftnl_rule;

/*
 * Sends a transaction, in which each message has its offset as its sequence
 * number. Returns true if the kernel has accepted it.
 */
bool nft_send(const char *messages, size_t len, struct reason *why);
/* Makes the transaction fail, unless it has failed already. */
void nft_fail(struct nft_batch *batch, const char *what, const char *text);
/* Adds a message about a rule, and frees the rule. */
void nft_put_rule(struct nft_batch *batch, uint16_t type, uint16_t flags,
    const char *chain, struct nftnl_rule *rule);

#endif
