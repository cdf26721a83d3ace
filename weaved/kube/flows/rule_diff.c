/* Compares a pod's rules with those of a dry run; see rule_diff.h. */
#include "weaved/kube/flows/rule_diff.h"

#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/policy/verdict.h"

bool
rule_diff_in_tier(const struct pod *current, const struct pod *tried,
    enum direction side, bool baseline)
{
	struct tier_walk before = {
	    current->namespace->cluster, current, side, baseline};
	struct tier_walk after = {
	    tried->namespace->cluster, tried, side, baseline};
	const struct intern *rule;

	/* Equal rules are interned, so they have the same address. */
	do {
		rule = tiers_next(&before);
		if (rule != tiers_next(&after))
			return true;
	} while (rule != NULL);
	return false;
}

static bool
is_isolated(const struct pod *pod, enum direction side)
{
	struct policy *policy;

	RB_FOREACH(policy, policy_tree, &pod->namespace->policies)
		if (policy_isolates(policy, pod, side))
			return true;
	return false;
}

static bool
has_rule(const struct pod *pod, enum direction side, const struct intern *rule)
{
	struct policy *policy;

	RB_FOREACH(policy, policy_tree, &pod->namespace->policies) {
		const struct intern *rules = policy->spec.rules[side];

		for (uint32_t i = 0; i < rules->nparts; i++)
			if (rules->parts[i] == rule &&
			    policy_isolates(policy, pod, side))
				return true;
	}
	return false;
}

/*
 * Returns true if lost labels decide whether a cluster policy that the file
 * names selects the pod. A tier's walk does not see what such a one accepts.
 */
static bool
subject_is_unknown(
    const struct dry_run *dry_run, const struct pod *pod, enum direction side)
{
	const struct tiered *policy;

	TAILQ_FOREACH(policy, &pod->namespace->cluster->tiers, entry)
		if (json_object_get(dry_run->policies, policy->name) != NULL &&
		    policy->spec.rules[side]->nparts > 0 &&
		    peers_have(policy->spec.maybe, pod) &&
		    !peers_have(policy->spec.sure, pod))
			return true;
	return false;
}

/* Returns true if the tried pod still has all rules of a current policy. */
static bool
keeps_rules(const struct pod *tried, struct policy *policy, enum direction side)
{
	const struct intern *rules = policy->spec.rules[side];
	const struct policy *successor =
	    RB_FIND(policy_tree, &tried->namespace->policies, policy);

	/* Only a policy that the file changes needs the search. */
	if (successor != NULL && successor->spec.rules[side] == rules &&
	    policy_isolates(successor, tried, side))
		return true;
	for (uint32_t i = 0; i < rules->nparts; i++)
		if (!has_rule(tried, side, rules->parts[i]))
			return false;
	return true;
}

bool
rule_diff_may_restrict(const struct dry_run *dry_run, const struct pod *current,
    const struct pod *tried, enum direction side)
{
	struct policy *policy;

	RB_FOREACH(policy, policy_tree, &current->namespace->policies)
		if (policy_isolates(policy, current, side) &&
		    !keeps_rules(tried, policy, side))
			return true;
	return (is_isolated(tried, side) && !is_isolated(current, side)) ||
	    rule_diff_in_tier(current, tried, side, false) ||
	    rule_diff_in_tier(current, tried, side, true) ||
	    subject_is_unknown(dry_run, current, side) ||
	    subject_is_unknown(dry_run, tried, side);
}
