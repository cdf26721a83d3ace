/*
 * The cluster's ClusterNetworkPolicies, in the order of evaluation: the tier
 * Admin before Baseline, then by priority, then by name.
 */
#ifndef KUBE_POLICY_TIERS_H
#define KUBE_POLICY_TIERS_H

#include "weaved/kube/nodes/nodes.h"
#include "weaved/kube/policy/cluster.h"
#include "weaved/kube/policy/tier_spec.h"

#define TIERED_MAX 1000

struct tiered {
	TAILQ_ENTRY(tiered) entry;
	struct tier_spec spec;
	json_t *json; /* the field "spec" if the policy names nodes, or NULL */
	uint32_t round;
	char name[];
};

/* Pass this to watcher_new(), with a struct cluster as "store". */
extern const struct watch_kind tiers_watch;

/*
 * Call this at the start, and whenever the nodes have changed. "nodes" may be
 * NULL. Returns false if there is no memory.
 */
bool tiers_set_nodes(struct cluster *cluster, const struct nodes *nodes);
/*
 * Returns true if the nodes have not been read yet, and a policy names them or
 * would deny their bridges as unknown pods.
 */
bool tiers_await_nodes(const struct cluster *cluster);
/* Returns the name of a policy that is not fully understood, or NULL. */
const char *tiers_unsupported(const struct cluster *cluster);

/* Visits the rules of one tier that apply to a pod, in their order. */
struct tier_walk {
	const struct cluster *cluster;
	const struct pod *pod;
	enum direction direction;
	bool baseline;
	/* The caller zeroes the rest, and may read "policy". */
	/* the policy of the last rule that was returned */
	const struct tiered *policy;
	uint32_t next;
	bool sure; /* that policy certainly selects the pod */
};

/* Returns the next INTERN_RULE. After NULL, the walk is over. */
const struct intern *tiers_next(struct tier_walk *walk);

#endif
