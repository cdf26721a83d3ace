/*
 * Writes a new policy table from the mirror, in several transactions, so that
 * netcfg can answer other requests between them.
 */
#ifndef POLICY_RULESET_BUILD_H
#define POLICY_RULESET_BUILD_H

#include "weaved/netcfg/policy/ruleset.h"

/* How far the table is built. All zero stands for its beginning. */
struct ruleset_cursor {
	enum {
		CURSOR_TABLE,
		CURSOR_SETS,
		CURSOR_CHAINS,
		CURSOR_PODS,
		CURSOR_END
	} at;
	size_t i; /* index of the set, chain or pod */
	size_t j; /* index of a member in the set, or of a rule in the chain */
};

/*
 * Writes the next transaction, and advances the cursor. The first one sets
 * conf->queue. The one that reaches CURSOR_END puts the table in force.
 */
void ruleset_build(struct nft_batch *batch, struct ruleset_conf *conf,
    const struct mirror *mirror, struct ruleset_cursor *cursor);

#endif
