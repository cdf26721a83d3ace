#include <sys/param.h>

#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/domain_table.h"
#include "weaved/netcfg/policy/ruleset_build.h"
#include "weaved/netcfg/policy/ruleset_sets.h"
#include "weaved/netcfg/policy/waiting.h"

/* A transaction adds about SLICE_MAX members; a rule counts as RULE_WEIGHT. */
#define SLICE_MAX 1600
#define RULE_WEIGHT 8
/*
 * The kernel copies a chain, and a set of ranges, in each transaction that adds
 * to it. So that this takes linear time, a slice adds at least this part of it.
 */
#define SLICE_SHARE 16

/*
 * Writes the next members of the set that the cursor refers to, but at most
 * *left of them. Subtracts the number of written members from *left.
 */
static void
write_set_slice(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror, struct ruleset_cursor *cursor, size_t *left)
{
	const struct mirror_set *set = &mirror->sets[cursor->i];
	const size_t n =
	    MIN(set->n - cursor->j, MAX(*left, cursor->j / SLICE_SHARE));

	ruleset_set_write(batch, conf, set, cursor->j, cursor->j + n);
	*left -= MIN(*left, n);
	if (set->kind == POLICY_DOMAIN)
		*left -= MIN(*left, (size_t)DOMAIN_RULES * RULE_WEIGHT);
	cursor->j += n;
	if (cursor->j == set->n) {
		cursor->i++;
		cursor->j = 0;
	}
}

/* Like write_set_slice(), for the rules of a chain. */
static void
write_chain_slice(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror, struct ruleset_cursor *cursor, size_t *left)
{
	const struct mirror_chain *chain = &mirror->chains[cursor->i];
	size_t most = MAX(*left / RULE_WEIGHT + 1, cursor->j / SLICE_SHARE);
	size_t n = MIN(chain->n - cursor->j, most);

	if (cursor->j == 0)
		ruleset_chain(batch, chain->number, chain->tiered);
	ruleset_rules(batch, conf, mirror, chain, cursor->j, cursor->j + n);
	*left -= MIN(*left, n * RULE_WEIGHT);
	cursor->j += n;
	if (cursor->j == chain->n) {
		cursor->i++;
		cursor->j = 0;
	}
}

/* Writes the empty table, and the chains that all pods share. */
static void
write_base(struct nft_batch *batch, struct ruleset_conf *conf,
    const struct mirror *mirror)
{
	ruleset_table(batch, conf);
	domain_table_begin(batch, conf, mirror);
	if (mirror->tiered)
		ruleset_exempt_node(batch);
}

/* Blocks the waiting pods, and adds the hooks that put the table in force. */
static void
write_hooks(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror *mirror)
{
	waiting_write(batch, conf);
	domain_table_end(batch, conf, mirror);
	ruleset_enforce(batch, conf);
	if (mirror->tiered)
		ruleset_enforce_node(batch, conf);
}

void
ruleset_build(struct nft_batch *batch, struct ruleset_conf *conf,
    const struct mirror *mirror, struct ruleset_cursor *cursor)
{
	size_t left = SLICE_MAX;

	if (cursor->at == CURSOR_TABLE) {
		write_base(batch, conf, mirror);
		cursor->at = CURSOR_SETS;
	}
	/*
	 * Sets, chains and pods also count towards SLICE_MAX, because each
	 * takes as much time as a member or a rule.
	 */
	while (cursor->at == CURSOR_SETS && left > 0) {
		if (cursor->i < mirror->nsets)
			write_set_slice(batch, conf, mirror, cursor, &left);
		else
			*cursor = (struct ruleset_cursor){.at = CURSOR_CHAINS};
		if (left > 0)
			left--;
	}
	while (cursor->at == CURSOR_CHAINS && left > 0) {
		if (cursor->i < mirror->nchains)
			write_chain_slice(batch, conf, mirror, cursor, &left);
		else
			*cursor = (struct ruleset_cursor){.at = CURSOR_PODS};
		if (left > 0)
			left--;
	}
	for (; cursor->at == CURSOR_PODS && left > 0; left--) {
		if (cursor->i < mirror->npods)
			ruleset_pod(
			    batch, conf, NULL, &mirror->pods[cursor->i]);
		else
			cursor->at = CURSOR_END;
		cursor->i++;
	}
	/* Only the last transaction puts the table in force. */
	if (cursor->at == CURSOR_END)
		write_hooks(batch, conf, mirror);
}
