/* Whether the cluster has the definition of ClusterNetworkPolicy. */
#ifndef KUBE_TIER_DEFINITION_H
#define KUBE_TIER_DEFINITION_H

#include <stdbool.h>

/* Starts the watch, unless it runs. reconcile() is called after each answer. */
void tier_definition_watch(void (*reconcile)(void));
/* Returns true once the API server has answered. */
bool tier_definition_is_known(void);
bool tier_definition_exists(void);

#endif
