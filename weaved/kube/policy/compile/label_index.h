/*
 * Finds pods by one of their labels. Without it, each new selector would have
 * to try all pods of its namespaces. An index is valid until a pod changes.
 */
#ifndef KUBE_POLICY_COMPILE_LABEL_INDEX_H
#define KUBE_POLICY_COMPILE_LABEL_INDEX_H

#include "weaved/kube/policy/cluster.h"

struct label_index;

/* Returns NULL if there is no memory, or if the pods have too many labels. */
struct label_index *label_index_new(struct cluster *cluster);
void label_index_free(struct label_index *index);
/*
 * Calls found() for each pod with an address that an INTERN_PEERS may select,
 * perhaps several times. Returns false if the index cannot tell.
 */
bool label_index_each(const struct label_index *index,
    const struct intern *peers, void (*found)(struct pod *, void *), void *arg);

#endif
