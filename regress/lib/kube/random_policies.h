/*
 * Random labels, selectors and network policies, as the API server has them.
 * Few values occur, so that they often match: labels "k" and "l", ports 80 to
 * 83 and "web", and addresses of 10.32.0.0/22 and their twins in fd00:32::/64.
 */
#ifndef LIB_KUBE_RANDOM_POLICIES_H
#define LIB_KUBE_RANDOM_POLICIES_H

#include <stdint.h>

#include <jansson.h>

/* The same seed leads to the same results. */
void random_seed(uint32_t seed);
/* Returns a number below the bound. */
unsigned random_pick(unsigned bound);

json_t *random_labels(void);
json_t *random_selector(void);
/* Returns a random value for the field "spec" of a NetworkPolicy. */
json_t *random_spec(void);
/* The same for a ClusterNetworkPolicy. A few rules are not understood. */
json_t *random_tier_spec(void);

#endif
