/*
 * The recent DNS answers of this host's pods, as the learner reports them. They
 * give names to the addresses of refused connections, and are replayed to
 * patterns when policies change (compile/compile_replay.c).
 */
#ifndef KUBE_POLICY_DNS_ANSWERS_H
#define KUBE_POLICY_DNS_ANSWERS_H

#include "weaved/ipc/policy.h"

#define ANSWER_PATTERNS_MAX 32

struct dns_answer {
	struct ipaddr client, addr;
	uint64_t at, until; /* when it came, and when TTL and grace end, ms */
	bool matched; /* a domainNames pattern on this host matched it then */
	bool replayed; /* answers_replay() has found it since */
	uint8_t npatterns;
	/* those that match the name or its CNAMEs, in force or not */
	struct domain_id patterns[ANSWER_PATTERNS_MAX];
	char name[DOMAIN_SIZE];
};

/*
 * Stores the addresses of an answer. "grace" is added to the TTL, in seconds.
 */
void answers_add(const struct learned *learned, uint32_t grace, uint64_t now);
/* Stores one address, unless it would replace a later answer. */
void answers_put(const struct dns_answer *answer);
/* Returns the client's last answer with the address, or NULL. */
const struct dns_answer *answers_find(struct ipaddr client, struct ipaddr addr);
/*
 * Returns the answer after "previous", the first one for NULL, or NULL at the
 * end.
 */
const struct dns_answer *answers_next(const struct dns_answer *previous);
/*
 * Lists each address of the answers that the pattern matches, with its latest
 * expiry, and returns their number. The list is valid until the next call.
 */
size_t answers_replay(
    const struct domain_id *pattern, const struct policy_answer **list);

#endif
