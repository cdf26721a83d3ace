#include "weaved/kube/policy/scope.h"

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
describe_change(const struct scope *scope, const struct cluster *cluster)
{
	if (cluster->wants_all)
		return "flows are recorded; reading the pods of all nodes";
	if (scope->all)
		return "there are network policies; reading the pods of all nodes";
	return "there is no network policy any more; reading only "
	       "the pods of this node";
}

bool
scope_is_incomplete(const struct cluster *cluster)
{
	return cluster->only_ours && needs_all(cluster);
}

/*
 * If what the watcher reads differs from what is needed, plans a change for
 * scope->change_at: to our node's pods after SCOPE_LINGER_MS, or to all pods
 * after a random delay. The plan is dropped if the difference ends before then.
 */
uint64_t
scope_tick(struct scope *scope, struct cluster *cluster, struct watcher *pods,
    size_t nodes, uint64_t now)
{
	const bool should_read_all = needs_all(cluster) || cluster->wants_all;

	if (should_read_all == scope->all)
		scope->change_at = 0;
	else if (scope->change_at == 0 && scope->all)
		scope->change_at = now + SCOPE_LINGER_MS;
	else if (scope->change_at == 0)
		scope->change_at = now +
		    randombytes_uniform((uint32_t)nodes *
			(may_isolate_our_pods(cluster) ? SCOPE_URGENT_MS
						       : SCOPE_SPREAD_MS));
	if (scope->change_at != 0 && scope->change_at <= now) {
		scope->change_at = 0;
		scope->all = !scope->all;
		log_info("%s", describe_change(scope, cluster));
	}
	watcher_select(pods, scope->all ? NULL : intern_string(cluster->node));
	cluster->only_ours = watcher_has_one_node(pods);
	return scope->change_at != 0 ? scope->change_at : UINT64_MAX;
}
