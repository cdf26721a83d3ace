#include "weaved/kube/policy/scope.h"

#include <sodium.h>

#include "common/log.h"

static bool needs_all(const struct cluster *);
static bool may_isolate_our_pods(struct cluster *);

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

bool
scope_is_incomplete(const struct cluster *cluster)
{
	return cluster->only_ours && needs_all(cluster);
}

uint64_t
scope_tick(struct scope *scope, struct cluster *cluster, struct watcher *pods,
    size_t nodes, uint64_t now)
{
	if ((needs_all(cluster) || cluster->wants_all) == scope->all)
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
		log_info("%s",
		    cluster->wants_all
			? "flows are recorded; reading the pods of all nodes"
			: scope->all
			? "there are network policies; reading the pods of all nodes"
			: "there is no network policy any more; reading only "
			  "the pods of this node");
	}
	watcher_select(pods, scope->all ? NULL : intern_string(cluster->node));
	cluster->only_ours = watcher_has_one_node(pods);
	return scope->change_at != 0 ? scope->change_at : UINT64_MAX;
}
