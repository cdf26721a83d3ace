/*
 * The rules and sets for domainNames. Each pattern has two sets for each
 * family. The "fresh" one has the addresses of DNS answers, and admits new
 * connections. The "kept" one has the addresses in use, so that their
 * connections outlive the TTL.
 *
 * DNS never waits: the kernel only copies answers. If a first packet might have
 * matched a pattern and is about to be refused, the kernel holds it once.
 */
#ifndef DOMAIN_RULES_H
#define DOMAIN_RULES_H

#include "weaved/netcfg/policy/ruleset.h"

#define DOMAIN_CHAIN "answers" /* only tables with such rules have it */
/* Sets that count, for a minute, the packets that exceeded a limit. */
#define DOMAIN_FULL "names_full"
#define DOMAIN_FLOOD "names_flood"

/* Returns the value for ruleset_conf.queue, or NULL and the reason. */
const char *domain_probe(struct reason *why);
/* Adds what all patterns share to the table of ruleset_table(). */
void domain_frame(struct nft_batch *batch, const struct ruleset_conf *conf);
void domain_sets(struct nft_batch *batch, const struct domain_id *id, bool add);
/* Adds the elements that a pattern has in another table. */
void domain_inherit(
    struct nft_batch *batch, const char *table, const struct domain_id *id);
/* Writes the rule for POLICY_LEARN. */
void domain_learn(struct nft_batch *batch, const char *chain);
/* Accepts the pattern's addresses, if "match" holds, too. */
void domain_accept(struct nft_batch *batch, const char *chain,
    const struct domain_id *id, bool ipv6, const char *match);
/*
 * Admits the addresses for at least "ms", if the table has the pattern. Returns
 * false if the kernel refuses some.
 */
bool domain_admit(const char *table, const struct domain_id *id,
    const struct learned *learned, uint64_t ms);

#endif
