/*
 * Limits the work that the answers for one client cause, in the learner and in
 * netcfg. The unit is the work of reading one record.
 */
#ifndef BUDGET_H
#define BUDGET_H

#include "common/addr.h"

#define BUDGET_RATE 100 /* units a millisecond */
#define BUDGET_BURST_MS 5000
#define BUDGET_ANSWER 100 /* the least that an answer costs */
#define BUDGET_HASH 4 /* for each label of a name */
#define BUDGET_ADDRESS 4 /* for each address that goes into a set */

/* "now" is in ms. */
bool budget_is_spent(struct ipaddr client, uint64_t now);
void budget_charge(struct ipaddr client, uint64_t now, size_t work);

#endif
