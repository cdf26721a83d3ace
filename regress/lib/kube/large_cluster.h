/*
 * A cluster of 10,000 pods with many network policies, as the kube process of
 * one node sees it. 100 pods are on that node.
 */
#ifndef LIB_KUBE_LARGE_CLUSTER_H
#define LIB_KUBE_LARGE_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/ipc/policy.h"

#define LARGE_PODS 10000

/* Pod 0 gets the first address, pod 1 the second one. */
void large_cluster_make(unsigned policies, const uint32_t addrs[2]);
/* Passes on a port that netcfg has reported. */
void large_cluster_port(const struct policy_port *port);
/* Gives a pod another label, which changes what some policies admit. */
void large_cluster_relabel(unsigned pod, unsigned label);
/*
 * Calls send() with the messages (weaved/ipc/policy.h) by which the kube
 * process tells the netcfg process what has changed since the last call.
 * Returns false if there are none.
 */
bool large_cluster_send(
    void (*send)(void *arg, uint32_t type, const void *data, size_t len),
    void *arg);
void large_cluster_free(void);

#endif
