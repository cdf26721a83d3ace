/* Writes pods and policies into the fake API server, in few words. */
#ifndef LIB_KUBE_TENANTS_H
#define LIB_KUBE_TENANTS_H

#include "regress/lib/kube/kubeapi.h"

/*
 * Adds a host to the net and to the server, with policies, the guard, snooping,
 * IPv6 and metrics. Does not start it.
 */
struct host *tenants_ipam_node(struct kubeapi *api, struct net *net);
/* The same with an address of its own that no net_pod() has. */
struct host *tenants_node(struct kubeapi *api, struct net *net);
/* Adds or replaces an object. Its JSON has single quotes for double ones. */
void tenants_put(struct kubeapi *api, const char *list, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Lists a running pod with the label app=NAME, and its namespace. */
void tenants_pod(struct kubeapi *api, const struct pod *pod,
    const char *namespace, const char *name);
/* Gives that pod a NetworkPolicy of its name, with this rest of a spec. */
void tenants_policy(struct kubeapi *api, const char *namespace,
    const char *name, const char *spec);
/* Gives it a ClusterNetworkPolicy of its name that denies all egress. */
void tenants_deny(struct kubeapi *api, const char *name, const char *tier);
/* Returns the value of a series of the node's metrics. */
double tenants_metric(struct host *node, const char *series);

#endif
