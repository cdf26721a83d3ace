/*
 * Health checks of this node: its pods must be on our network, and our settings
 * must match the Node object.
 */
#ifndef KUBE_NODE_HEALTH_H
#define KUBE_NODE_HEALTH_H

#include "weaved/kube/local_pods.h"
#include "weaved/kube/nodes/nodes.h"
#include "weaved/weaved.h"

/*
 * Starts to watch the pods of our node; see watch_loop_new() for reconcile().
 * Returns them, or NULL if no node can have this name.
 */
struct local_pods *node_health_start(const char *node, void (*reconcile)(void));
/*
 * Updates the findings, and logs what has changed. "own" is our node, or NULL.
 * "up" says whether this host has its overlay address.
 */
void node_health_update(const struct node_info *own, bool up);

#endif
