/*
 * Stores pods, namespaces and NetworkPolicies. Each kind has the functions of a
 * struct watch_kind. Its _begin() starts a round, _put() stamps an object with
 * that round, and _end() deletes the objects with an older stamp.
 *
 * A namespace's entry exists while anything needs it: the Namespace object, a
 * pod or a policy. namespace_find_or_add() adds the entry on demand, without a
 * reference count, and namespace_free_if_unused() follows each removal.
 *
 * A deleted pod is removed from the tree. While ports refer to it
 * (pod_ports.h), it stays allocated with "deleted" set, until the last
 * pod_release().
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/announced.h"
#include "weaved/kube/policy/pod_ports.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/ip_owner.h"
#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/new_pods.h"
#include "weaved/kube/policy/object.h"
#include "weaved/kube/policy/tiers.h"

/*
 * How many objects to ask the API server for at a time. In its answer, most
 * Pods take about 5 KB, the largest up to 100 KB.
 */
#define PAGE_PODS 250
#define PAGE_NAMESPACES 250
#define PAGE_POLICIES 250

static int pod_compare(const struct pod *, const struct pod *);
static int policy_compare(const struct policy *, const struct policy *);
static int namespace_compare(
    const struct namespace *, const struct namespace *);
static void pods_begin(void *);
static void pods_end(void *);
static enum watch_result pods_put(void *, const json_t *);
static bool pods_remove(void *, const json_t *);
static void pods_skipped(void *, const json_t *);
static void namespaces_begin(void *);
static void namespaces_end(void *);
static enum watch_result namespaces_put(void *, const json_t *);
static bool namespaces_remove(void *, const json_t *);
static void policies_begin(void *);
static void policies_end(void *);
static enum watch_result policies_put(void *, const json_t *);
static bool policies_remove(void *, const json_t *);
static void policies_skipped(void *, const json_t *);

const struct watch_kind pods_watch = {
    .path = "/api/v1/pods",
    .vital = true,
    .plural = "pods",
    .fields = pod_fields,
    .left_out = "that pod may get no network, and policies may refuse its "
		"connections",
    .max = PODS_MAX,
    .page_size = PAGE_PODS,
    .begin = pods_begin,
    .end = pods_end,
    .put = pods_put,
    .remove = pods_remove,
    .skipped = pods_skipped,
};

const struct watch_kind namespaces_watch = {
    .path = "/api/v1/namespaces",
    .vital = true,
    .plural = "namespaces",
    .fields = namespace_fields,
    .left_out = "its pods may get no network, even without a policy",
    .max = NAMESPACES_MAX,
    .page_size = PAGE_NAMESPACES,
    .begin = namespaces_begin,
    .end = namespaces_end,
    .put = namespaces_put,
    .remove = namespaces_remove,
};

const struct watch_kind policies_watch = {
    .path = "/apis/networking.k8s.io/v1/networkpolicies",
    .vital = true,
    .plural = "network policies",
    .fields = policy_fields,
    .left_out = "all pods of its namespace are isolated",
    .refill = true,
    .max = POLICIES_MAX,
    .page_size = PAGE_POLICIES,
    .begin = policies_begin,
    .end = policies_end,
    .put = policies_put,
    .remove = policies_remove,
    .skipped = policies_skipped,
};

RB_GENERATE(pod_tree, pod, entry, pod_compare)
RB_GENERATE(policy_tree, policy, entry, policy_compare)
RB_GENERATE(namespace_tree, namespace, entry, namespace_compare)

static int
pod_compare(const struct pod *a, const struct pod *b)
{
	return strcmp(a->name, b->name);
}

static int
policy_compare(const struct policy *a, const struct policy *b)
{
	return strcmp(a->name, b->name);
}

static int
namespace_compare(const struct namespace *a, const struct namespace *b)
{
	return strcmp(intern_string(a->name), intern_string(b->name));
}

struct cluster *
cluster_new(const char *node)
{
	struct cluster *cluster = calloc(1, sizeof(*cluster));

	if (cluster == NULL)
		return NULL;
	if ((cluster->interns = interns_new()) == NULL ||
	    (cluster->node = intern_text(cluster->interns, node)) == NULL) {
		interns_free(cluster->interns);
		free(cluster);
		return NULL;
	}
	RB_INIT(&cluster->namespaces);
	RB_INIT(&cluster->addresses);
	TAILQ_INIT(&cluster->bindings);
	TAILQ_INIT(&cluster->early);
	TAILQ_INIT(&cluster->tiers);
	TAILQ_INIT(&cluster->ports);
	return cluster;
}

void
cluster_free(struct cluster *cluster)
{
	if (cluster == NULL)
		return;
	node_addresses_set(cluster, NULL);
	pod_ports_mark_stale(cluster);
	pod_ports_sweep(cluster);
	/* An empty list removes all stored objects of its kind. */
	tiers_watch.begin(cluster);
	tiers_watch.end(cluster);
	tiers_set_nodes(cluster, NULL);
	policies_begin(cluster);
	policies_end(cluster);
	pods_begin(cluster);
	pods_end(cluster);
	namespaces_begin(cluster);
	namespaces_end(cluster);
	cluster_clear_dirty(cluster);
	while (!TAILQ_EMPTY(&cluster->bindings))
		binding_forget(cluster, TAILQ_FIRST(&cluster->bindings));
	intern_unref(cluster->interns, cluster->node);
	interns_free(cluster->interns);
	announced_free(cluster);
	free(cluster->slots);
	free(cluster);
}

/* Marks the addresses of the namespace's pods on our node as changed. */
static void
namespace_mark_dirty(struct cluster *cluster, struct namespace *namespace)
{
	struct pod *pod;

	RB_FOREACH(pod, pod_tree, &namespace->pods)
		if (pod_is_ours(cluster, pod))
			address_mark_dirty(cluster, pod->address);
	pod_ports_mark_dirty(cluster, namespace, NULL);
}

void
cluster_mark_ours_dirty(struct cluster *cluster)
{
	struct namespace *namespace;

	RB_FOREACH(namespace, namespace_tree, &cluster->namespaces)
		namespace_mark_dirty(cluster, namespace);
	pod_ports_mark_dirty(cluster, NULL, NULL);
}

struct namespace *
namespace_find(const struct cluster *cluster, const char *name)
{
	struct namespace *namespace = RB_ROOT(&cluster->namespaces);
	int order;

	while (namespace != NULL &&
	    (order = strcmp(name, intern_string(namespace->name))) != 0)
	namespace =
	    order < 0 ? RB_LEFT(namespace, entry) : RB_RIGHT(namespace, entry);
	return namespace;
}

/* Finds or adds a namespace. Returns NULL if a limit is reached. */
static struct namespace *
namespace_find_or_add(struct cluster *cluster, const char *name)
{
	struct namespace *namespace = namespace_find(cluster, name);

	if (namespace != NULL)
		return namespace;
	if (cluster->nnamespaces == NAMESPACES_MAX ||
	    (namespace = calloc(1, sizeof(*namespace))) == NULL)
		return NULL;
	if ((namespace->name = intern_text(cluster->interns, name)) == NULL) {
		free(namespace);
		return NULL;
	}
	namespace->cluster = cluster;
	RB_INIT(&namespace->pods);
	RB_INIT(&namespace->policies);
	RB_INSERT(namespace_tree, &cluster->namespaces, namespace);
	cluster->nnamespaces++;
	return namespace;
}

/*
 * Frees the namespace if it has no labels, pods or policies any more, no policy
 * of it was left out, and no port holds one of its pods.
 */
static void
namespace_free_if_unused(struct cluster *cluster, struct namespace *namespace)
{
	if (namespace->labels != NULL || !RB_EMPTY(&namespace->pods) ||
	    !RB_EMPTY(&namespace->policies) || namespace->incomplete ||
	    namespace->held > 0)
		return;
	RB_REMOVE(namespace_tree, &cluster->namespaces, namespace);
	cluster->nnamespaces--;
	intern_unref(cluster->interns, namespace->name);
	free(namespace);
}

/* Sets the namespace's labels. Takes over the reference to them. */
static void
namespace_set_labels(
    struct cluster *cluster, struct namespace *namespace, struct intern *labels)
{
	struct pod *pod;

	if (namespace->labels != labels) {
		RB_FOREACH(pod, pod_tree, &namespace->pods)
			address_mark_dirty(cluster, pod->address);
		pod_ports_mark_dirty(cluster, namespace, NULL);
	}
	intern_unref(cluster->interns, namespace->labels);
	namespace->labels = labels;
}

struct pod *
cluster_pod(
    const struct cluster *cluster, const char *namespace, const char *name)
{
	struct namespace *found = namespace_find(cluster, namespace);
	struct pod *pod = found == NULL ? NULL : RB_ROOT(&found->pods);
	int order;

	while (pod != NULL && (order = strcmp(name, pod->name)) != 0)
		pod = order < 0 ? RB_LEFT(pod, entry) : RB_RIGHT(pod, entry);
	return pod;
}

uint32_t
pod_addr(const struct pod *pod)
{
	return pod->address == NULL ? pod->addr : pod->address->addr;
}

bool
pod_is_ours(const struct cluster *cluster, const struct pod *pod)
{
	return pod->node == cluster->node;
}

/*
 * If several ports of the pod have this name and protocol, the first one
 * counts, as in Kubernetes.
 */
uint16_t
pod_port(const struct pod *pod, const struct intern *named_port)
{
	for (uint32_t i = 0; i < pod->ports->nparts; i++) {
		const struct intern *port = pod->ports->parts[i];
		const struct pod_port *number = intern_data(port);

		if (port->parts[0] == named_port->parts[0] &&
		    number->protocol == ports_protocol(named_port))
			return (uint16_t)number->port;
	}
	return 0;
}

static struct pod *
pod_new(struct cluster *cluster, struct namespace *namespace, const char *name)
{
	size_t len = strlen(name) + 1;
	struct pod *pod;

	if (cluster->npods == PODS_MAX ||
	    (pod = calloc(1, sizeof(*pod) + len)) == NULL)
		return NULL;
	pod->name = memcpy(pod + 1, name, len);
	pod->namespace = namespace;
	RB_INSERT(pod_tree, &namespace->pods, pod);
	cluster->npods++;
	return pod;
}

/*
 * Removes a pod. If ports still refer to it, it stays allocated, outside the
 * tree.
 */
static void
pod_forget(struct cluster *cluster, struct pod *pod)
{
	pod_forget_binding(cluster, pod);
	pod_reset_known(pod);
	pod_unclaim(cluster, pod);
	RB_REMOVE(pod_tree, &pod->namespace->pods, pod);
	cluster->npods--;
	pod->deleted = pod->held > 0;
	if (pod->deleted)
		return;
	pod_clear(cluster->interns, pod);
	free(pod);
}

void
pod_release(struct cluster *cluster, struct pod *pod)
{
	struct namespace *namespace = pod->namespace;

	if (--pod->held == 0 && pod->deleted) {
		pod_clear(cluster->interns, pod);
		free(pod);
	}
	namespace->held--;
	namespace_free_if_unused(cluster, namespace);
}

/* Returns true if "parsed" is another pod that only has the same name. */
static bool
pod_is_replaced(const struct pod *pod, const struct pod *parsed)
{
	return pod->created != parsed->created;
}

/*
 * Finds or adds the entry in which to store "parsed". Returns NULL if a limit
 * is reached.
 */
static struct pod *
pod_find_or_add(struct cluster *cluster, struct namespace *namespace,
    const char *name, const struct pod *parsed)
{
	struct pod *pod =
	    cluster_pod(cluster, intern_string(namespace->name), name);

	/* A new pod with this name must not change the rules of the old one. */
	if (pod != NULL && pod->held > 0 && pod_is_replaced(pod, parsed)) {
		pod_forget(cluster, pod);
		pod = NULL;
	}
	return pod != NULL ? pod : pod_new(cluster, namespace, name);
}

/*
 * The API server may list the address of another node's short job only after
 * the job has ended. Returns true if "parsed" is such an update of "pod", and
 * no pod has that address now.
 */
static bool
pod_ended_unseen(const struct cluster *cluster, const struct pod *pod,
    const struct pod *parsed)
{
	/* Only an entry that comes straight from pod_new() lacks labels. */
	const bool stored_before = pod->labels != NULL;
	const bool gets_address =
	    pod->addr == 0 && parsed->addr != 0 && !parsed->host_network;

	return stored_before && gets_address && parsed->done &&
	    !pod_is_ours(cluster, pod) &&
	    cluster_pod_at(cluster, parsed->addr) == NULL;
}

/* Copies the fields that pod_parse() sets, and takes over their references. */
static void
pod_take_fields(
    struct cluster *cluster, struct pod *pod, const struct pod *parsed)
{
	pod_clear(cluster->interns, pod);
	pod->labels = parsed->labels;
	pod->ports = parsed->ports;
	pod->node = parsed->node;
	pod->owner = parsed->owner;
	pod->addr = parsed->addr;
	pod->created = parsed->created;
	pod->host_network = parsed->host_network;
	pod->partly = parsed->partly;
	pod->done = parsed->done;
	pod->terminating = parsed->terminating;
	memcpy(pod->uid, parsed->uid, sizeof(pod->uid));
}

/*
 * Stores "parsed" in the pod, and renews the pod's claim to an address. Takes
 * over the references of "parsed". Returns false if pod_claim() fails.
 */
static bool
pod_store(struct cluster *cluster, struct pod *pod, const struct pod *parsed)
{
	const bool replaced = pod_is_replaced(pod, parsed);
	const bool is_new = replaced || pod->node != parsed->node;
	const bool ended_unseen = pod_ended_unseen(cluster, pod, parsed);

	if (replaced)
		pod_reset_known(pod);
	pod_unclaim(cluster, pod);
	/* A new pod or a new address makes the announced address obsolete. */
	if (replaced || pod->addr != parsed->addr)
		pod->announced = 0;
	pod_take_fields(cluster, pod, parsed);
	if (is_new)
		new_pods_add(cluster, pod);
	announced_catch_up(cluster, pod);
	/* An ended pod claims nothing, so pod_unclaim() will not report it. */
	if (ended_unseen && cluster->on_unclaim != NULL)
		cluster->on_unclaim(pod);
	if (pod->held > 0)
		pod_ports_mark_dirty(cluster, pod->namespace, pod);
	return pod_claim(cluster, pod);
}

/* Returns the result for an object that has been stored. */
static enum watch_result
stored(bool same, bool partly)
{
	if (partly)
		return WATCH_PARTLY;
	return same ? WATCH_SAME : WATCH_CHANGED;
}

bool
cluster_is_full(const struct cluster *cluster)
{
	return cluster->npods == PODS_MAX ||
	    cluster->nnamespaces == NAMESPACES_MAX;
}

static void
pods_begin(void *store)
{
	struct cluster *cluster = store;

	cluster->pods_round++;
}

static void
pods_end(void *store)
{
	struct cluster *cluster = store;
	struct namespace *namespace, *next_namespace;
	struct pod *pod, *next;

	RB_FOREACH_SAFE(
	    namespace, namespace_tree, &cluster->namespaces, next_namespace) {
		RB_FOREACH_SAFE(pod, pod_tree, &namespace->pods, next)
			if (pod->round != cluster->pods_round)
				pod_forget(cluster, pod);
		namespace_free_if_unused(cluster, namespace);
	}
}

static enum watch_result
pods_put(void *store, const json_t *object)
{
	struct cluster *cluster = store;
	const char *namespace_name = object_name(object, "namespace");
	const char *name = object_name(object, "name");
	struct namespace *namespace;
	struct pod *pod, parsed;

	if (namespace_name == NULL || name == NULL ||
	    (namespace = namespace_find_or_add(cluster, namespace_name)) ==
		NULL)
		return WATCH_LEFT_OUT;
	if (!pod_parse(cluster, object, &parsed) ||
	    (pod = pod_find_or_add(cluster, namespace, name, &parsed)) ==
		NULL) {
		pod_clear(cluster->interns, &parsed);
		namespace_free_if_unused(cluster, namespace);
		return WATCH_LEFT_OUT;
	}
	pod->round = cluster->pods_round;
	if (pod_equal(pod, &parsed)) {
		pod_clear(cluster->interns, &parsed);
		return stored(true, parsed.partly);
	}
	return pod_store(cluster, pod, &parsed) ? stored(false, parsed.partly)
						: WATCH_LEFT_OUT;
}

static bool
pods_remove(void *store, const json_t *object)
{
	struct cluster *cluster = store;
	const char *namespace_name = object_name(object, "namespace");
	const char *name = object_name(object, "name");
	struct namespace *namespace;
	struct pod *pod;

	if (namespace_name == NULL || name == NULL ||
	    (pod = cluster_pod(cluster, namespace_name, name)) == NULL)
		return false;
	namespace = pod->namespace;
	pod_forget(cluster, pod);
	namespace_free_if_unused(cluster, namespace);
	return true;
}

/* Keeps the pod with unknown labels, so that it does not escape policies. */
static void
pods_skipped(void *store, const json_t *object)
{
	json_t *copy = json_deep_copy(object);
	json_t *metadata = json_object_get(copy, "metadata");
	/* Labels must be an object, so labels_parse() reads this as unknown. */
	json_t *unknown_labels = json_false();

	if (json_object_set_new(metadata, "labels", unknown_labels) == 0)
		pods_put(store, copy);
	json_decref(copy);
}

static void
namespaces_begin(void *store)
{
	struct cluster *cluster = store;

	cluster->namespaces_round++;
}

static void
namespaces_end(void *store)
{
	struct cluster *cluster = store;
	struct namespace *namespace, *next;

	RB_FOREACH_SAFE(namespace, namespace_tree, &cluster->namespaces, next)
		if (namespace->round != cluster->namespaces_round) {
			namespace_set_labels(cluster, namespace, NULL);
			namespace_free_if_unused(cluster, namespace);
		}
}

static enum watch_result
namespaces_put(void *store, const json_t *object)
{
	struct cluster *cluster = store;
	const char *name = object_name(object, "name");
	struct namespace *namespace;
	struct intern *labels;
	bool same;

	if (name == NULL ||
	    (namespace = namespace_find_or_add(cluster, name)) == NULL)
		return WATCH_LEFT_OUT;
	labels = labels_parse(cluster->interns,
	    json_object_get(json_object_get(object, "metadata"), "labels"));
	if (labels == NULL) {
		namespace_free_if_unused(cluster, namespace);
		return WATCH_LEFT_OUT;
	}
	same = labels == namespace->labels;
	namespace->round = cluster->namespaces_round;
	namespace_set_labels(cluster, namespace, labels);
	return stored(same, labels_unknown(labels));
}

static bool
namespaces_remove(void *store, const json_t *object)
{
	struct cluster *cluster = store;
	const char *name = object_name(object, "name");
	struct namespace *namespace;

	if (name == NULL || (namespace = namespace_find(cluster, name)) == NULL)
		return false;
	namespace_set_labels(cluster, namespace, NULL);
	namespace_free_if_unused(cluster, namespace);
	return true;
}

static struct policy *
policy_find(struct namespace *namespace, const char *name)
{
	struct policy *policy = RB_ROOT(&namespace->policies);
	int order;

	while (policy != NULL && (order = strcmp(name, policy->name)) != 0)
		policy = order < 0 ? RB_LEFT(policy, entry)
				   : RB_RIGHT(policy, entry);
	return policy;
}

static struct policy *
policy_new(
    struct cluster *cluster, struct namespace *namespace, const char *name)
{
	size_t len = strlen(name) + 1;
	struct policy *policy;

	if (cluster->npolicies == POLICIES_MAX ||
	    namespace->npolicies == POLICIES_EACH_MAX ||
	    (policy = calloc(1, sizeof(*policy) + len)) == NULL)
		return NULL;
	policy->name = memcpy(policy + 1, name, len);
	policy->namespace = namespace;
	RB_INSERT(policy_tree, &namespace->policies, policy);
	cluster->npolicies++;
	namespace->npolicies++;
	return policy;
}

/* Finds or adds a policy. Returns NULL if a limit is reached. */
static struct policy *
policy_find_or_add(
    struct cluster *cluster, struct namespace *namespace, const char *name)
{
	struct policy *policy = policy_find(namespace, name);

	return policy != NULL ? policy : policy_new(cluster, namespace, name);
}

static void
policy_forget(struct cluster *cluster, struct policy *policy)
{
	/* The remaining policies may fit, so let compile.c try again. */
	policy->namespace->refused = false;
	namespace_mark_dirty(cluster, policy->namespace);
	RB_REMOVE(policy_tree, &policy->namespace->policies, policy);
	cluster->npolicies--;
	policy->namespace->npolicies--;
	spec_clear(cluster->interns, &policy->spec);
	free(policy);
}

static void
policies_begin(void *store)
{
	struct cluster *cluster = store;

	cluster->policies_round++;
}

static void
policies_end(void *store)
{
	struct cluster *cluster = store;
	struct namespace *namespace, *next_namespace;
	struct policy *policy, *next;

	RB_FOREACH_SAFE(
	    namespace, namespace_tree, &cluster->namespaces, next_namespace) {
		RB_FOREACH_SAFE(policy, policy_tree, &namespace->policies, next)
			if (policy->round != cluster->policies_round)
				policy_forget(cluster, policy);
		/* No policy of the namespace was left out of this list. */
		if (namespace->incomplete &&
		    namespace->incomplete_round != cluster->policies_round) {
			namespace->incomplete = false;
			namespace_mark_dirty(cluster, namespace);
		}
		namespace_free_if_unused(cluster, namespace);
	}
}

static enum watch_result
policies_put(void *store, const json_t *object)
{
	struct cluster *cluster = store;
	const char *namespace_name = object_name(object, "namespace");
	const char *name = object_name(object, "name");
	struct namespace *namespace;
	struct policy *policy;
	struct spec spec;

	if (namespace_name == NULL || name == NULL ||
	    (namespace = namespace_find_or_add(cluster, namespace_name)) ==
		NULL)
		return WATCH_LEFT_OUT;
	if (!spec_parse(cluster->interns, namespace->name,
		json_object_get(object, "spec"), &spec) ||
	    (policy = policy_find_or_add(cluster, namespace, name)) == NULL) {
		spec_clear(cluster->interns, &spec);
		policies_skipped(store, object);
		return WATCH_LEFT_OUT;
	}
	policy->round = cluster->policies_round;
	if (spec_equal(&policy->spec, &spec)) {
		spec_clear(cluster->interns, &spec);
		return stored(true, policy->spec.partly);
	}
	spec_clear(cluster->interns, &policy->spec);
	policy->spec = spec;
	/* The policies may be smaller now, so let compile.c try again. */
	namespace->refused = false;
	namespace_mark_dirty(cluster, namespace);
	return stored(false, spec.partly);
}

static bool
policies_remove(void *store, const json_t *object)
{
	struct cluster *cluster = store;
	const char *namespace_name = object_name(object, "namespace");
	const char *name = object_name(object, "name");
	struct namespace *namespace;
	struct policy *policy;

	if (namespace_name == NULL || name == NULL ||
	    (namespace = namespace_find(cluster, namespace_name)) == NULL ||
	    (policy = policy_find(namespace, name)) == NULL)
		return false;
	policy_forget(cluster, policy);
	namespace_free_if_unused(cluster, namespace);
	return true;
}

/*
 * Handles a policy that could not be stored. It may isolate any pod of its
 * namespace, so all of them are isolated.
 */
static void
policies_skipped(void *store, const json_t *object)
{
	struct cluster *cluster = store;
	const char *namespace_name = object_name(object, "namespace");
	struct namespace *namespace;

	if (namespace_name == NULL || object_name(object, "name") == NULL ||
	    (namespace = namespace_find_or_add(cluster, namespace_name)) ==
		NULL)
		return;
	namespace->incomplete = true;
	namespace->incomplete_round = cluster->policies_round;
	namespace_mark_dirty(cluster, namespace);
}
