/*
 * Keeps track of which pod has which address. This is the part that only the
 * files of policy/ and flows/ need; cluster.h declares the rest.
 */
#ifndef KUBE_POLICY_IP_OWNER_H
#define KUBE_POLICY_IP_OWNER_H

#include "weaved/kube/policy/cluster.h"

struct address *address_find(const struct cluster *cluster, uint32_t addr);
/* Finds or adds an address. Returns NULL if there is no memory. */
struct address *address_find_or_add(struct cluster *cluster, uint32_t addr);
/* Adds the address to cluster->changed, unless it is NULL. */
void address_mark_dirty(struct cluster *cluster, struct address *address);
void binding_forget(struct cluster *cluster, struct binding *binding);
/*
 * Adds the pod to those that claim its address, if it has an address of its
 * own. Returns false if there is no memory.
 */
bool pod_claim(struct cluster *cluster, struct pod *pod);
void pod_unclaim(struct cluster *cluster, struct pod *pod);
/*
 * Forgets that POLICY_KNOWN was sent for the pod's address, so that this
 * message is sent again. Call this when a new pod has taken over the pod's
 * name, or when the pod has been started again.
 */
void pod_reset_known(struct pod *pod);
/*
 * Call this before a pod is removed. Its address must not pass to the next pod
 * with the same name.
 */
void pod_forget_binding(struct cluster *cluster, const struct pod *pod);

#endif
