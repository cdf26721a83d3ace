/*
 * A copy of the policy rules that the kernel enforces: sets, chains and
 * isolated pods, as the kube process described them. The copy must be exact,
 * because the kernel refuses a whole transaction if it removes something that
 * does not exist.
 */
#ifndef POLICY_MIRROR_H
#define POLICY_MIRROR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/ipc/policy.h"

struct mirror_set {
	uint32_t number;
	uint32_t kind; /* enum policy_kind */
	size_t refs; /* how often rules refer to the set */
	size_t n;
	size_t capacity;
	/*
	 * Members in ascending order. The upper half of a member is an address.
	 * The lower half depends on "kind": the last address of the range that
	 * begins there (POLICY_NETWORKS), a port (POLICY_ADDRESS_PORTS), or 0.
	 */
	uint64_t *members;
	struct policy_range *ranges; /* instead, for POLICY_NETWORKS6 */
	struct domain_pattern domain; /* instead, for POLICY_DOMAIN */
};

struct mirror_chain {
	uint32_t number;
	uint32_t egress;
	size_t n;
	struct policy_rule *rules;
	bool tiered;
};

/* Sets and chains are sorted by number, pods by key. */
struct mirror {
	bool tiered; /* see struct policy_begin */
	struct mirror_set *sets;
	size_t nsets;
	struct mirror_chain *chains;
	size_t nchains;
	struct policy_pod *pods;
	size_t npods;
	size_t nmembers; /* number of members in all sets together */
	size_t nrules; /* number of rules in all chains together */
	size_t ndomains; /* number of sets of the kind POLICY_DOMAIN */
	/* of the change that is not in force yet */
	struct policy_answer *answers;
	size_t nanswers;
	size_t sets_capacity, chains_capacity, pods_capacity;
};

struct mirror *mirror_new(void);
void mirror_free(struct mirror *mirror);
/*
 * Applies a message that has one of the types from POLICY_SET to POLICY_POD,
 * POLICY_RANGES or POLICY_ANSWER. policy_valid() must have accepted it. Returns
 * 0 on success. Otherwise changes nothing and returns an errno: ENOSPC at a
 * limit, ENOMEM, or EINVAL if the message contradicts what the mirror has.
 */
int mirror_apply(struct mirror *mirror, uint32_t type, const void *data);
/* Frees the answers. Call this when their change is in force. */
void mirror_forget_answers(struct mirror *mirror);
/* These return NULL if there is no such object. */
const struct mirror_set *mirror_set(const struct mirror *mirror, uint32_t set);
const struct mirror_chain *mirror_chain(
    const struct mirror *mirror, uint32_t chain);
const struct policy_pod *mirror_pod(const struct mirror *mirror, uint32_t addr);
/* Returns member i of a set as the kube process sent it. */
struct policy_member mirror_member(const struct mirror_set *set, size_t i);

#endif
