#include "weaved/kube/policy/pod_watch.h"

#include <sodium.h>

#include "common/log.h"

/* Returns true if rules can depend on the pods of other nodes. */
static bool
needs_all(const struct cluster *cluster)
{
	return cluster->npolicies > 0 || !TAILQ_EMPTY(&cluster->tiers);
}

/* Returns true if a policy may apply to one of the known pods. */
static bool
may_isolate_our_pods(struct cluster *cluster)
{
	struct namespace *namespace;

	RB_FOREACH(namespace, namespace_tree, &cluster->namespaces)
		if (namespace->npolicies > 0 && !RB_EMPTY(&namespace->pods))
			return true;
	return !TAILQ_EMPTY(&cluster->tiers);
}

static const char *
describe_change(
    const struct pod_watch *pod_watch, const struct cluster *cluster)
{
	if (cluster->wants_all)
		return "flows are recorded; reading the pods of all nodes";
	if (pod_watch->all)
		return "there are network policies; reading the pods of all nodes";
	return "there is no network policy any more; reading only "
	       "the pods of this node";
}

bool
pod_watch_is_incomplete(const struct cluster *cluster)
{
	return cluster->only_ours && needs_all(cluster);
}

/*
 * If what the watcher reads differs from what is needed, plans a change for
 * "change_at": to our node's pods after POD_WATCH_LINGER_MS, or to all pods
 * after a random delay. The plan is dropped if the difference ends before then.
 */
uint64_t
pod_watch_tick(struct pod_watch *pod_watch, struct cluster *cluster,
    struct watcher *pods, size_t nodes, uint64_t now)
{
	const bool should_read_all = needs_all(cluster) || cluster->wants_all;

	if (should_read_all == pod_watch->all)
		pod_watch->change_at = 0;
	else if (pod_watch->change_at == 0 && pod_watch->all)
		pod_watch->change_at = now + POD_WATCH_LINGER_MS;
	else if (pod_watch->change_at == 0)
		pod_watch->change_at = now +
		    randombytes_uniform((uint32_t)nodes *
			(may_isolate_our_pods(cluster) ? POD_WATCH_URGENT_MS
						       : POD_WATCH_SPREAD_MS));
	if (pod_watch->change_at != 0 && pod_watch->change_at <= now) {
		pod_watch->change_at = 0;
		pod_watch->all = !pod_watch->all;
		log_info("%s", describe_change(pod_watch, cluster));
	}
	watcher_select(
	    pods, pod_watch->all ? NULL : intern_string(cluster->node));
	cluster->only_ours = watcher_has_one_node(pods);
	return pod_watch->change_at != 0 ? pod_watch->change_at : UINT64_MAX;
}
