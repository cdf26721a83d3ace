/*
 * Compares the rules that a pod has now with those that it has in a dry run.
 * That serves where no verdict is possible, as without DNS answers or labels.
 * "current" and "tried" are the same pod, in the two versions of its namespace.
 */
#ifndef KUBE_FLOWS_RULE_DIFF_H
#define KUBE_FLOWS_RULE_DIFF_H

#include "weaved/kube/flows/dry_run.h"

/* Returns true if the pod's rules differ in the tier Admin, or in Baseline. */
bool rule_diff_in_tier(const struct pod *current, const struct pod *tried,
    enum direction side, bool baseline);
/*
 * Returns true if the dry run isolates the pod, takes a rule from it, or may
 * change its rules in a tier.
 */
bool rule_diff_may_restrict(const struct dry_run *dry_run,
    const struct pod *current, const struct pod *tried, enum direction side);

#endif
