/* Hosts with the guard, and what "weavectl pod guard" says of their pods. */
#ifndef LIB_HOSTS_GUARDED_H
#define LIB_HOSTS_GUARDED_H

#include "regress/lib/clients/cni.h"

/*
 * Adds a host with IPAM and "guard: yes" to a mesh that will have "hosts"
 * hosts. Does not start it.
 */
struct host *guarded_host(struct net *net, int hosts);
/*
 * Attaches a pod by CNI, as "namespace/name" of Kubernetes. "keys" are further
 * members of the network configuration, each with a comma before it.
 */
struct pod *guarded_pod(struct host *host, const char *namespace,
    const char *name, const char *keys);
/*
 * Returns a member, such as "State" or "Refused.mac", of the port that has this
 * name. A missing text is empty.
 */
const char *guarded_text(struct host *host, const char *name, const char *path);
long long guarded_number(struct host *host, const char *name, const char *path);
/* Returns true if a datagram from the pod arrives with this source address. */
bool guarded_poses(struct pod *from, const char *source, struct pod *to);

#endif
