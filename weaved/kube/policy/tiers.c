/*
 * Stores the ClusterNetworkPolicies for a watcher, in the order of evaluation.
 *
 * A full list is a mark and sweep: tiers_begin() starts a round, tiers_put()
 * stamps each policy with it, and tiers_end() forgets the others. A policy that
 * depends on the nodes' addresses keeps its JSON, so that tiers_set_nodes() can
 * parse it again.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/object.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/policy/verdict.h"

static void tiers_begin(void *);
static void tiers_end(void *);
static enum watch_result tiers_put(void *, const json_t *);
static bool tiers_remove(void *, const json_t *);

const struct watch_kind tiers_watch = {
    .path = "/apis/policy.networking.k8s.io/v1beta1/clusternetworkpolicies",
    /* Both versions have the same fields. */
    .older_path =
	"/apis/policy.networking.k8s.io/v1alpha2/clusternetworkpolicies",
    .plural = "cluster network policies",
    .fields = (const char *const[]){"spec.tier", "spec.priority",
	"spec.subject", "spec.ingress", "spec.egress", NULL},
    .left_out = "it is not in force",
    .refill = true,
    .optional = true,
    .vital = true,
    .max = TIERED_MAX * 10,
    .page_size = 100,
    .begin = tiers_begin,
    .end = tiers_end,
    .put = tiers_put,
    .remove = tiers_remove,
};

static struct tiered *
find(const struct cluster *cluster, const char *name)
{
	struct tiered *policy;

	TAILQ_FOREACH(policy, &cluster->tiers, entry)
		if (strcmp(policy->name, name) == 0)
			break;
	return policy;
}

static void
forget(struct cluster *cluster, struct tiered *policy)
{
	TAILQ_REMOVE(&cluster->tiers, policy, entry);
	cluster->ntiered[policy->spec.baseline]--;
	cluster->tiers_changed = true;
	tier_spec_clear(cluster->interns, &policy->spec);
	json_decref(policy->json);
	free(policy);
}

static bool
is_before(const struct tiered *a, const struct tiered *b)
{
	if (a->spec.baseline != b->spec.baseline)
		return b->spec.baseline;
	if (a->spec.priority != b->spec.priority)
		return a->spec.priority < b->spec.priority;
	return strcmp(a->name, b->name) < 0;
}

static void
insert(struct cluster *cluster, struct tiered *policy)
{
	struct tiered *other;

	TAILQ_FOREACH(other, &cluster->tiers, entry)
		if (is_before(policy, other))
			break;
	if (other != NULL)
		TAILQ_INSERT_BEFORE(other, policy, entry);
	else
		TAILQ_INSERT_TAIL(&cluster->tiers, policy, entry);
	cluster->ntiered[policy->spec.baseline]++;
	cluster->tiers_changed = true;
}

static void
tiers_begin(void *store)
{
	struct cluster *cluster = store;

	cluster->tiers_round++;
}

static void
tiers_end(void *store)
{
	struct cluster *cluster = store;
	struct tiered *policy, *next;

	TAILQ_FOREACH_SAFE(policy, &cluster->tiers, entry, next)
		if (policy->round != cluster->tiers_round)
			forget(cluster, policy);
}

static enum watch_result
tiers_put(void *store, const json_t *object)
{
	struct cluster *cluster = store;
	const char *name = object_name(object, "name");
	json_t *json = json_object_get(object, "spec");
	struct tiered *policy, *known;

	if (name == NULL ||
	    ((known = find(cluster, name)) == NULL &&
		cluster->ntiered[0] + cluster->ntiered[1] == TIERED_MAX) ||
	    (policy = calloc(1, sizeof(*policy) + strlen(name) + 1)) == NULL)
		return WATCH_LEFT_OUT;
	if (!tier_spec_parse(cluster, json, &policy->spec)) {
		free(policy);
		return WATCH_LEFT_OUT;
	}
	memcpy(policy->name, name, strlen(name));
	policy->json = policy->spec.needs_nodes ? json_incref(json) : NULL;
	policy->round = cluster->tiers_round;
	if (known != NULL)
		forget(cluster, known);
	insert(cluster, policy);
	return WATCH_CHANGED;
}

static bool
tiers_remove(void *store, const json_t *object)
{
	const char *name = object_name(object, "name");
	struct tiered *policy = name == NULL ? NULL : find(store, name);

	if (policy != NULL)
		forget(store, policy);
	return policy != NULL;
}

bool
tiers_set_nodes(struct cluster *cluster, const struct nodes *nodes)
{
	struct tiered *policy;
	struct tier_spec spec;

	intern_unref(cluster->interns, cluster->node_peers);
	cluster->node_peers = NULL;
	cluster->unread_node[0] = '\0';
	cluster->nodes = nodes;
	TAILQ_FOREACH(policy, &cluster->tiers, entry) {
		if (policy->json == NULL)
			continue;
		if (!tier_spec_parse(cluster, policy->json, &spec))
			return false;
		cluster->tiers_changed |=
		    spec.rules[EGRESS] != policy->spec.rules[EGRESS];
		tier_spec_clear(cluster->interns, &policy->spec);
		policy->spec = spec;
	}
	return true;
}

bool
tiers_await_nodes(const struct cluster *cluster)
{
	const struct tiered *policy;

	if (cluster->nodes != NULL)
		return false;
	TAILQ_FOREACH(policy, &cluster->tiers, entry)
		if (policy->json != NULL ||
		    (policy->spec.has_unknown_pods && cluster->range.len != 0))
			return true;
	return false;
}

const char *
tiers_unsupported(const struct cluster *cluster)
{
	const struct tiered *policy;

	TAILQ_FOREACH(policy, &cluster->tiers, entry)
		if (policy->spec.unsupported)
			return policy->name;
	return NULL;
}

/*
 * Resumes at rule walk->next of walk->policy. Skips policies that cannot select
 * the pod. If a policy only may select it, because labels are unknown, returns
 * only the rules that deny (fail_closed).
 */
const struct intern *
tiers_next(struct tier_walk *walk)
{
	const struct intern *rules, *rule;

	if (walk->policy == NULL)
		walk->policy = TAILQ_FIRST(&walk->cluster->tiers);
	for (; walk->policy != NULL;
	    walk->policy = TAILQ_NEXT(walk->policy, entry), walk->next = 0) {
		const struct tier_spec *spec = &walk->policy->spec;

		rules = spec->rules[walk->direction];
		if (spec->baseline != walk->baseline || rules->nparts == 0)
			continue;
		if (walk->next == 0) {
			if (!peers_have(spec->maybe, walk->pod))
				continue;
			walk->sure = peers_have(spec->sure, walk->pod);
		}
		while (walk->next < rules->nparts) {
			rule = rules->parts[walk->next++];
			if (walk->sure || tier_rule(rule)->fail_closed)
				return rule;
		}
	}
	return NULL;
}
