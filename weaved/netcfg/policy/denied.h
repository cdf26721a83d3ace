/* Reads from the kernel what the rules in a table have refused. */
#ifndef POLICY_DENIED_H
#define POLICY_DENIED_H

#include "weaved/policy.h"

#define DENIED_SECONDS 600 /* how long a refused connection is remembered, s */

/* Calls "found" for each connection that was refused lately. */
void denied_list(
    const char *table, void (*found)(const struct policy_denied *denied));
/* Returns how many packets of new connections were refused. */
uint64_t denied_count(const char *table);

#endif
