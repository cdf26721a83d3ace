/*
 * A copy of the learner's cache of CNAMEs (learner/patterns.h), as far as its
 * patterns are in force. The learner can save nothing, so a new one gets them
 * from here.
 */
#ifndef KUBE_POLICY_DNS_ALIASES_H
#define KUBE_POLICY_DNS_ALIASES_H

#include "weaved/ipc/policy.h"

struct known_alias {
	struct domain_alias alias;
	uint64_t at; /* when it came, ms */
};

/* Replaces the alias in the same slot. Returns false if the slot is invalid. */
bool aliases_put(const struct domain_alias *alias, uint64_t at);
/*
 * Returns the next alias that has not expired: the first one for NULL, or NULL
 * at the end.
 */
const struct known_alias *aliases_next(
    const struct known_alias *previous, uint64_t now);

#endif
