/*
 * The ports of our node's bridge, as netcfg reports them, and the pod of each.
 * Policies isolate a pod at all its ports and at all addresses in their port
 * labels, for as long as the port exists. So a port keeps its pod, with the
 * last labels, after the API server has deleted the pod or has reported it as
 * finished. pod_ports.c has the rules of ownership.
 */
#ifndef KUBE_POLICY_POD_PORTS_H
#define KUBE_POLICY_POD_PORTS_H

#include "weaved/ipc/policy.h"
#include "weaved/kube/policy/cluster.h"

struct attached_port {
	TAILQ_ENTRY(attached_port) entry;
	struct policy_port reported;
	struct pod *pod; /* NULL while no pod is known */
	bool stale; /* not reported since pod_ports_mark_stale() */
	bool preexisting; /* it was there at the last pod_ports_sweep() */
	/* the API server lists "pod" with one of the port's addresses */
	bool by_address;
};

/* Handles a POLICY_PORT message. Returns false if there is no memory. */
bool pod_ports_put(struct cluster *cluster, const struct policy_port *reported);
/*
 * Mark and sweep: call pod_ports_mark_stale() when netcfg begins to report all
 * ports, and pod_ports_sweep() when it has finished. That removes the ports
 * that were not reported in between.
 */
void pod_ports_mark_stale(struct cluster *cluster);
void pod_ports_sweep(struct cluster *cluster);
/*
 * Finds the pod of each port, and marks the keys whose pod has changed. Returns
 * false if there is no memory.
 */
bool pod_ports_bind(struct cluster *cluster);
/*
 * Marks the keys of all ports as changed, or only those of the pods in this
 * namespace, or of this pod.
 */
void pod_ports_mark_dirty(struct cluster *cluster,
    const struct namespace *namespace, const struct pod *pod);
/* Returns true if a port label names this pod and has this address. */
bool pod_ports_has(
    const struct cluster *cluster, const struct pod *pod, uint32_t addr);
/*
 * Returns true if the key belongs to a pod of our node, and sets *pod to that
 * pod. *pod is NULL for a pod that the API server does not list.
 */
bool pod_ports_subject(const struct cluster *cluster, const struct address *key,
    const struct pod **pod);

#endif
