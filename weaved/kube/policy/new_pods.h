/*
 * Keeps a new pod of our node blocked until we have the policies that existed
 * before it. Each list has its own connection, so pods can be current while the
 * policies come from a server that hangs.
 *
 * New pods are numbered as they arrive. A "round" refreshes the watchers, and
 * then releases the pods that had arrived before it began.
 */
#ifndef KUBE_POLICY_NEW_PODS_H
#define KUBE_POLICY_NEW_PODS_H

#include "weaved/kube/policy/cluster.h"

/* After this many ms, a pod is released with the last known policies. */
#define NEW_PODS_WAIT_MS 15000

/* Begins as all zeros. A deadline is 0 if there is no such round. */
struct new_pods {
	uint32_t last; /* number of the last pod of the running round */
	uint64_t deadline; /* of the running round */
	uint64_t next_deadline; /* of the round for later pods */
};

/* Makes the pod wait for a round, if it needs a network on our node. */
void new_pods_add(struct cluster *cluster, struct pod *pod);
bool new_pods_has(const struct cluster *cluster, const struct pod *pod);
/* Asks for a round even if no pod has arrived. */
void new_pods_want_round(struct new_pods *new_pods, uint64_t now);
/*
 * Begins and ends rounds. The first watcher is that of the pods. Returns when
 * to call this again, or UINT64_MAX.
 */
uint64_t new_pods_tick(struct new_pods *new_pods, struct cluster *cluster,
    struct watcher *const *watchers, size_t nwatchers, uint64_t now);

/*
 * Lists our node's pods, to add those that the plugin has attached while the
 * watcher of all pods is behind. That watcher later updates and removes them.
 */
extern const struct watch_kind new_pods_lookup;

#endif
