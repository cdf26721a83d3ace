/* Reads from the kernel what the rules in a table have refused. */
#ifndef POLICY_DENIED_H
#define POLICY_DENIED_H

#include "weaved/shared/policy.h"

/* Calls "found" for each connection that was refused lately. */
void denied_list(
    const char *table, void (*found)(const struct policy_denied *denied));
/*
 * Like denied_list(), for any set of connections whose elements live for
 * "seconds". Returns false if there is no such set.
 */
bool denied_read(const char *table, const char *set, uint32_t seconds,
    void (*found)(const struct policy_denied *denied));
/* Returns how many packets the elements of the set have counted. */
uint64_t denied_count(uint8_t family, const char *table, const char *set);

#endif
