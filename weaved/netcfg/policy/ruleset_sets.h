/*
 * The sets of the mirror in the kernel, and the matches of rules that use them.
 *
 * The kernel keeps a table's sets in a list, and searches it for each rule and
 * each message with elements. With a set for each selector or list of ports,
 * the time would grow with the square of the policies. So:
 *
 *   addresses         All share the set "peers". A key begins with the number
 *                     of the mirror's set.
 *   addresses, ports  The same, in the set "servers".
 *   ports             A rule matches the range that covers all of them, and
 *                     then excludes each gap.
 *   networks          The same. Only a list that is too long for that has a set
 *                     of its own, "sN": to look up a number with a range, the
 *                     kernel would need a kind of set that is slow to change.
 */
#ifndef POLICY_RULESET_SETS_H
#define POLICY_RULESET_SETS_H

#include "weaved/netcfg/policy/ruleset_forms.h"

#define RULESET_MATCH_SIZE 1700 /* of the text of ruleset_match(), bytes */

/* Makes the shared sets of one family. */
void ruleset_sets_begin(struct nft_batch *batch, enum form form);
/*
 * Writes the set's members with the indexes "from" to "end" - 1 to a new table.
 * Call this for each set with "from" 0, even if it is empty.
 */
void ruleset_set_write(struct nft_batch *batch, const struct ruleset_conf *conf,
    const struct mirror_set *set, size_t from, size_t end);

/* These change the table in force, before the mirror. "set" may be NULL. */
void ruleset_set_change(struct nft_batch *batch,
    const struct ruleset_conf *conf, const struct mirror_set *set,
    const struct policy_members *members);
void ruleset_set_delete(struct nft_batch *batch,
    const struct ruleset_conf *conf, const struct mirror_set *set);
/*
 * Writes the lists of networks that these rules are the first to use. Only then
 * is it known how long a list is.
 */
void ruleset_sets_prepare(struct nft_batch *batch, const struct mirror *mirror,
    const struct policy_rules *rules);

/* Returns false if no address of this family can ever be in the set. */
bool ruleset_set_can_match(const struct mirror_set *set, enum form form);
/* Formats all conditions of a rule except its domain, for one family. */
void ruleset_match(const struct mirror *mirror, const struct policy_rule *rule,
    bool egress, enum form form, char match[RULESET_MATCH_SIZE]);

#endif
