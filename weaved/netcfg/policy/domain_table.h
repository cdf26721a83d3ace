/*
 * Decides which of the rules of domain_rules.h the policy table has: none while
 * no policy has domainNames, or if the kernel lacks a feature. conf->queue is
 * then NULL.
 */
#ifndef POLICY_DOMAIN_TABLE_H
#define POLICY_DOMAIN_TABLE_H

#include "weaved/netcfg/policy/ruleset.h"

/* Write the first and the last transaction of a new table. */
void domain_table_begin(struct nft_batch *batch, struct ruleset_conf *conf,
    const struct mirror *mirror);
void domain_table_end(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror);

/* Adds a new pattern to the table in force. */
void domain_table_add(struct nft_batch *batch, struct ruleset_conf *conf,
    const struct mirror *mirror, const struct domain_id *id);
/*
 * Adds an earlier answer to it. If the pattern's set is full, the kernel
 * refuses the change. The new table that follows leaves out what does not fit.
 */
void domain_table_replay(struct nft_batch *batch,
    const struct ruleset_conf *conf, const struct policy_answer *answer);

/* Call this when the mirror is in force. Tells the learner of its patterns. */
void domain_table_update(struct ruleset_conf *conf, struct mirror *mirror);
/* Call this when the tables are removed. */
void domain_table_stop(struct ruleset_conf *conf);
/* Returns true if the last table has, or once had, domainNames. */
bool domain_table_is_used(void);

#endif
