/*
 * Finds the patterns in force that match a name. A client may cache a CNAME and
 * later ask only for its target, so the target counts as an alias of the
 * patterns that led to it until the CNAME expires.
 */
#ifndef PATTERNS_H
#define PATTERNS_H

#include "weaved/learner/answer.h"

#define MATCHES_MAX 256 /* patterns for one answer */

struct matches {
	uint32_t n;
	struct domain_id ids[MATCHES_MAX];
	uint64_t until[MATCHES_MAX]; /* when the CNAMEs so far expire, ms */
	struct unused_patterns unused;
	uint64_t unused_until[UNUSED_MAX];
};

/* Returns false if the part is invalid, or the list gets too long. */
bool patterns_take(const struct domain_list *part);
/* Adds the patterns that match the name. Returns how many hashes that took. */
size_t patterns_match(const char *name, uint64_t now, struct matches *matches);
/* Follows a CNAME that the reader's client may use until that time, ms. */
void patterns_follow(const char *target, uint64_t until,
    const struct reader *reader, struct matches *matches);
/*
 * Takes back the aliases of an earlier learner, as far as their slots are free.
 * Returns false if the list is invalid.
 */
bool patterns_restore(const struct domain_alias_list *list, uint64_t now);

#endif
