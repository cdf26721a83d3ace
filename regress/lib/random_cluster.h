/*
 * A random cluster as the kube process of each node sees it: pods, namespaces
 * and network policies.
 */
#ifndef REGRESS_RANDOM_CLUSTER_H
#define REGRESS_RANDOM_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/twin.h"

#define RANDOM_NODES 2

/* Makes namespaces and policies. The same seed leads to the same ones. */
void random_cluster_make(uint32_t seed, const struct twins *twins);
/* Changes labels and policies. */
void random_cluster_change(void);
/*
 * Adds a pod with random labels. If host_network is set, the pod uses its
 * node's network, and addr is the node's address.
 */
void random_cluster_add(uint32_t addr, unsigned node, bool host_network);
/*
 * Calls send() with the messages (weaved/policy.h) by which this node's kube
 * process tells its netcfg process what has changed since the last call.
 * Returns false if there are none.
 */
bool random_cluster_send(unsigned node,
    void (*send)(void *arg, uint32_t type, const void *data, size_t len),
    void *arg);
/* Returns what "weavectl policy explain" says about a TCP or UDP connection. */
bool random_cluster_passes(
    uint32_t client, uint32_t server, uint16_t port, bool udp, bool ipv6);
void random_cluster_free(void);

#endif
