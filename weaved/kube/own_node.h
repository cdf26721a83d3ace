/*
 * Writes our own Node: the condition NetworkUnavailable, and the annotations
 * with the bridge's address and this host's key. Times are in milliseconds.
 */
#ifndef KUBE_OWN_NODE_H
#define KUBE_OWN_NODE_H

#include "weaved/kube/api/api.h"
#include "weaved/kube/nodes/nodes.h"

/* reconcile() is called after each answer of the API server. */
void own_node_start(struct api *api, const struct nodes *nodes,
    const char *name, void (*reconcile)(void));
void own_node_set_bridge(uint32_t bridge);
/* Call this when the set of nodes may have changed. */
void own_node_changed(void);
/* Returns when the Node must be written, or UINT64_MAX if it is up to date. */
uint64_t own_node_due(void);
/*
 * Returns true if an attempt to write the Node is due, and delays the next one.
 * The caller then calls own_node_write() if the daemon can forward packets.
 */
bool own_node_begin(uint64_t now);
void own_node_write(uint64_t now);

#endif
