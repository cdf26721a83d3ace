/*
 * The addresses that nodes announce for their pods. The kubelet reports a pod's
 * address only after it has started the containers, and until then the policies
 * of other nodes would refuse the pod. An announcement counts if:
 *
 *  1. The API server has that pod, and has scheduled it to the sender.
 *  2. The API server shows us the same address for it as it showed the sender,
 *     usually none. So a late announcement cannot replace a newer address.
 *
 * It ends when the API server shows another address, or the node announces that
 * the pod has lost it, or that another pod has it. The engine has checked that
 * the address belongs to the sender.
 */
#ifndef KUBE_POLICY_ANNOUNCED_H
#define KUBE_POLICY_ANNOUNCED_H

#include "common/ctl_policy.h"
#include "weaved/ipc/pod_address.h"
#include "weaved/kube/policy/cluster.h"

/* announcements that wait for their pod; the oldest is dropped first */
#define ANNOUNCED_EARLY_MAX 256

/*
 * Writes what to announce after a pod of our node has got or lost this address.
 * Returns false if the API server has not listed the pod on our node yet.
 */
bool announced_describe(const struct cluster *cluster,
    const struct ctl_pod *bound, struct pod_address *out);
/* Applies another node's announcement. Returns false if there is no memory. */
bool announced_take(
    struct cluster *cluster, const struct pod_address *announcement);
/* Call this between pod_unclaim() and pod_claim() when a pod has changed. */
void announced_catch_up(struct cluster *cluster, struct pod *pod);
void announced_free(struct cluster *cluster);

#endif
