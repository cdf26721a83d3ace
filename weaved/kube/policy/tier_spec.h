/*
 * What a ClusterNetworkPolicy demands, as the interned values of spec.h.
 *
 * What is unknown must never open anything: the labels of a pod or namespace,
 * or a part of the policy. So Accept and Pass apply only if they certainly
 * match. Deny applies if it may match. Each Pass is followed by such a Deny,
 * for the connections that the Pass might match. So a rule becomes zero, one or
 * two INTERN_RULEs. An address of the pods' range that no known pod or node has
 * counts as an unknown pod. It may belong to any pod: as a second address, or
 * because the API server does not list the pod.
 */
#ifndef KUBE_POLICY_TIER_SPEC_H
#define KUBE_POLICY_TIER_SPEC_H

#include "weaved/kube/policy/cluster.h"

/*
 * The data of an INTERN_RULE. Its third part is the rule's name, an
 * INTERN_TEXT.
 */
struct tier_rule {
	struct row_action row;
	/*
	 * 1 if the rule also applies to pods that the subject only may select
	 */
	uint8_t fail_closed;
	uint8_t
	    uncertain; /* 1 if the rule denies only because a fact is unknown */
	uint32_t number; /* number of the policy's rule, counted from 1 */
};

struct tier_spec {
	bool baseline; /* true for the tier Baseline, false for Admin */
	bool unsupported; /* a part of the policy is unsupported */
	bool needs_nodes; /* a rule depends on the nodes' addresses */
	bool has_unknown_pods; /* a rule has an INTERN_UNKNOWN_PODS */
	json_int_t priority;
	/*
	 * INTERN_PEERS: the pods that the subject selects, certainly or maybe
	 */
	struct intern *sure, *maybe;
	struct intern *rules[DIRECTIONS]; /* INTERN_RULES */
};

/* Reads the field "spec". Returns false if there is no memory. */
bool tier_spec_parse(
    struct cluster *cluster, json_t *json, struct tier_spec *spec);
void tier_spec_clear(struct interns *interns, struct tier_spec *spec);

static inline const struct tier_rule *
tier_rule(const struct intern *rule)
{
	return intern_data(rule);
}

#endif
