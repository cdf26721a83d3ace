/*
 * A random cluster as the kube process of each node sees it: pods, namespaces
 * and network policies.
 */
#ifndef LIB_KUBE_RANDOM_CLUSTER_H
#define LIB_KUBE_RANDOM_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ip6map.h"
#include "weaved/ipc/policy.h"

#define RANDOM_NODES 2

/* From now on, clusters also get ClusterNetworkPolicies, and nodes for them. */
void random_cluster_use_tiers(void);
/* Makes namespaces and policies. The same seed leads to the same ones. */
void random_cluster_make(uint32_t seed, const struct ip6map *ip6map);
/* Changes labels and policies. */
void random_cluster_change(void);
/*
 * Adds a pod with random labels. If host_network is set, the pod uses its
 * node's network, and addr is the node's address.
 */
void random_cluster_add(uint32_t addr, unsigned node, bool host_network);
/*
 * Calls send() with the messages (weaved/ipc/policy.h) by which this node's
 * kube process tells its netcfg process what has changed since the last call.
 * Returns false if there are none.
 */
bool random_cluster_send(unsigned node,
    void (*send)(void *arg, uint32_t type, const void *data, size_t len),
    void *arg);
/* Returns what "weavectl policy explain" says about a TCP or UDP connection. */
bool random_cluster_passes(
    uint32_t client, uint32_t server, uint16_t port, bool udp, bool ipv6);

/* What the API server says of a pod. Its labels change only while it runs. */
enum random_stage {
	RANDOM_RUNNING,
	RANDOM_PENDING, /* it has no address yet */
	RANDOM_FINISHED,
	RANDOM_DELETED,
	RANDOM_REPLACED /* a pod of the other node has its name now */
};

/* Pods are numbered in the order of random_cluster_add(). */
void random_cluster_stage(size_t pod, enum random_stage stage);
/* Passes on a port that the node's netcfg has reported. */
void random_cluster_port(unsigned node, const struct policy_port *port);
/* The node's kube process forgets all, and reads the cluster again. */
void random_cluster_restart(unsigned node);
/* The node's netcfg has restarted, so it will get everything again. */
void random_cluster_resend(unsigned node);
/*
 * Returns true if the pod's own policies allow it a connection with this peer,
 * to a server (egress) or from a client. Knows nothing of ports and addresses
 * of the pod, and takes it to be running with its last labels.
 */
bool random_cluster_admits(size_t pod, bool egress, struct ipaddr peer,
    uint8_t protocol, uint16_t port);
/* Returns true if that pod is isolated for ingress. */
bool random_cluster_isolates(size_t pod);
void random_cluster_free(void);

#endif
