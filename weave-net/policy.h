/*
 * Makes weaved enforce the network policies of Kubernetes for a pod. This
 * begins before the pod's first container starts, and ends when the pod's
 * addresses are released. If network policies are off in weaved, these
 * functions have no effect.
 */
#ifndef WEAVE_NET_POLICY_H
#define WEAVE_NET_POLICY_H

#include "weave-net/call.h"

/*
 * Makes weaved block the new pod until weaved knows which policies select it.
 * If CNI_ARGS does not name a pod of Kubernetes, no policy can select the pod.
 * In this case, unblocks its addresses, which may still be blocked from the
 * time when another pod had them. Returns -1 and sets "error" on failure.
 */
int policy_prepare(const struct call *call, const struct result *result,
    struct cni_error *error);
/*
 * Makes weaved block the pod's new port in the same way, whatever addresses its
 * packets have. Returns -1 and sets "error" on failure.
 */
int policy_block_port(
    const struct call *call, int port, struct cni_error *error);
/*
 * Notifies weaved which pod has these addresses, and waits a few seconds at
 * most until the policies are in force. On a timeout, the pod starts anyway,
 * and its traffic stays blocked until the policies are in force. Does nothing
 * without Kubernetes' CNI_ARGS.
 */
void policy_await(const struct call *call, const struct result *result);
/*
 * Asks weaved to remove the rules for the pod. Call this before the pod's
 * addresses are released, because other pods may get them then.
 */
void policy_forget(const struct call *call);

#endif
