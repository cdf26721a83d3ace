/*
 * Evaluates flows against the current policies, and against those of a dry run.
 * A flow stands for many connections: between all running pods of its
 * workloads, and with all ports and addresses of its ranges. Of the connections
 * that all policies treat alike, only one is evaluated.
 */
#ifndef KUBE_FLOWS_EVALUATOR_H
#define KUBE_FLOWS_EVALUATOR_H

#include "weaved/kube/flows/flows.h"
#include "weaved/kube/flows/dry_run.h"

/* most pods of a workload that policies may treat differently */
#define EVALUATOR_PODS_MAX 16

/*
 * The pods that represent an end of a flow. The end's "scratch" points to this.
 */
struct stand_in {
	json_t *shown; /* the end as users see it */
	struct ipaddr addr; /* address of a node */
	/*
	 * the running pods that policies treat differently; then "last", if
	 * none runs or if that is a template
	 */
	const struct pod *pods[EVALUATOR_PODS_MAX + 1];
	size_t npods;
	bool more; /* more than EVALUATOR_PODS_MAX pods differ */
	/* the workload's last pod in the record, or its CronJob's template */
	struct pod last;
	/* [0] as it is now, [1] with the dry run's policies */
	struct namespace namespaces[2];
	struct stand_in *next;
};

struct evaluator {
	struct flows *flows;
	struct dry_run *dry_run; /* NULL unless this is a dry run */
	struct stand_in *stand_ins;
	/* The values that policies distinguish. Each array is sorted. */
	uint64_t *texts; /* pointers to the keys and values in selectors */
	/* the first port of each range, and the port after its end */
	uint32_t *ports;
	struct ipaddr *addrs; /* likewise, the boundaries of address ranges */
	size_t ntexts, nports, naddrs;
	bool failed; /* an array could not grow */
};

enum outcome {
	OUTCOME_REFUSED_NOW,
	OUTCOME_PASSES,
	OUTCOME_UNCERTAIN,
	OUTCOME_BREAKS_SOME, /* only for some pods, ports or addresses */
	OUTCOME_BREAKS
};

/* Returns false if there is no memory. Call evaluator_end() in both cases. */
bool evaluator_begin(
    struct evaluator *evaluator, struct flows *flows, struct dry_run *dry_run);
void evaluator_end(struct evaluator *evaluator);
/* Returns NULL if there is no memory. */
struct stand_in *evaluator_stand_in(
    struct evaluator *evaluator, struct end *end);
/*
 * These functions require evaluator_stand_in() for the flow's two ends.
 *
 * evaluate_present() returns OUTCOME_PASSES if the current policies allow the
 * flow's last connection between any pods of its ends, or OUTCOME_UNCERTAIN if
 * that depends on domainNames. Unless "deciders" is NULL, it adds the deciding
 * rules there, for the JSON member DecidedBy.
 *
 * evaluate_dry_run() adds the refusing policies to "reasons" if the flow
 * breaks, for the JSON member IsolatedBy.
 */
enum outcome evaluate_present(const struct evaluator *evaluator,
    const struct flow *flow, json_t *deciders);
enum outcome evaluate_dry_run(const struct evaluator *evaluator,
    const struct flow *flow, json_t *reasons);
/*
 * Returns the JSON member Refusers of a flow that is refused now: for each side
 * that refuses, "NetworkPolicy" or the tier of the cluster policy.
 */
json_t *evaluate_refusers(
    const struct evaluator *evaluator, const struct flow *flow);
/* Returns true if the dry run allows a part of the flow that is refused now. */
bool evaluate_opens(const struct evaluator *evaluator, const struct flow *flow);
/*
 * Returns true if the flow goes to a group, and a running pod's ingress rules
 * refuse it. In a dry run, only a refusal that the file adds counts.
 */
bool evaluate_listeners(
    const struct evaluator *evaluator, const struct flow *flow);
/* Returns true if an end's namespace is deleted, and its labels with it. */
bool evaluator_lacks_namespace(const struct flow *flow);
/*
 * Returns true if the server is a deleted node, and a current or tried cluster
 * policy of the client selects nodes. A selector knows only today's nodes.
 */
bool evaluator_lacks_node(
    const struct evaluator *evaluator, const struct flow *flow);
/* Returns true if rule_diff_may_restrict() holds for a pod of the flow. */
bool evaluator_may_restrict(
    const struct evaluator *evaluator, const struct flow *flow);

#endif
