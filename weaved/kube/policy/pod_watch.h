/*
 * Decides which pods kube reads: those of our node, or all. Without a policy,
 * the pods of other nodes do not matter, and in a large cluster they are nearly
 * all that each node would read from the API server.
 *
 * A missing pod of another node never makes the rules allow more than before.
 * So a first policy isolates our pods at once, and admits or denies its peers
 * when they are known.
 */
#ifndef KUBE_POLICY_POD_WATCH_H
#define KUBE_POLICY_POD_WATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/kube/policy/cluster.h"

/*
 * All nodes see the first policy together. Each then waits for a random time
 * before it lists all pods: at most this long for each node of the cluster, ms.
 */
#define POD_WATCH_SPREAD_MS 10
/* the limit for each node if the policy may isolate our pods, ms */
#define POD_WATCH_URGENT_MS 1
/* All pods are read for this long after the last policy has gone, ms. */
#define POD_WATCH_LINGER_MS 600000

/* Begins as all zeros. */
struct pod_watch {
	bool all; /* the watcher is set to read all pods */
	uint64_t change_at; /* when "all" will change, or 0 */
};

/*
 * Sets which pods the watcher reads. "nodes" is the size of the cluster, or 0
 * if there is no reason to wait. Returns when to call this again.
 */
uint64_t pod_watch_tick(struct pod_watch *pod_watch, struct cluster *cluster,
    struct watcher *pods, size_t nodes, uint64_t now);
/* Returns true if pods that are needed have not been read yet. */
bool pod_watch_is_incomplete(const struct cluster *cluster);

#endif
