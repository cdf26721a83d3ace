/*
 * dry_run_read() builds the changed cluster in three steps:
 *
 *  1. take_object() checks each policy of the file and enters it in "policies".
 *     A NetworkPolicy also goes into an initially empty copy of its namespace.
 *  2. add_present() fills those namespaces up with the real policies that the
 *     file neither replaces nor deletes.
 *  3. add_tiers() builds the list of ClusterNetworkPolicies from both sources.
 *
 * A key of "policies" has a slash only if it names a NetworkPolicy. Functions
 * that return a string return NULL on success, and otherwise an error message.
 */
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/flows/dry_run.h"
#include "weaved/kube/policy/object.h"
#include "weaved/kube/policy/tiers.h"

#define NO_MEMORY "no memory"

static const char *add_policy(struct dry_run *, const json_t *);

struct namespace dry_run_real_namespace(
    struct cluster *real, struct intern *name)
{
	struct namespace key = {.cluster = real, .name = name};
	const struct namespace *found =
	    RB_FIND(namespace_tree, &real->namespaces, &key);

	return found != NULL ? *found : key;
}

struct namespace *
dry_run_namespace(struct dry_run *dry_run, const char *name)
{
	for (size_t i = 0; i < dry_run->nnamespaces; i++)
		if (strcmp(intern_string(dry_run->namespaces[i].name), name) ==
		    0)
			return &dry_run->namespaces[i];
	return NULL;
}

static bool
has_text(const json_t *object, const char *key, const char *text)
{
	const char *value = json_string_value(json_object_get(object, key));

	return value != NULL && strcmp(value, text) == 0;
}

bool
dry_run_deletes(const json_t *policy)
{
	return has_text(policy, "$patch", "delete");
}

static bool
is_network_policy(const json_t *type, bool in_typed_list)
{
	const char *kind =
	    in_typed_list ? "NetworkPolicyList" : "NetworkPolicy";

	return has_text(type, "kind", kind) &&
	    has_text(type, "apiVersion", "networking.k8s.io/v1");
}

static bool
is_cluster_policy(const json_t *type, bool in_typed_list)
{
	const char *kind =
	    in_typed_list ? "ClusterNetworkPolicyList" : "ClusterNetworkPolicy";

	/* Both versions have the same fields. */
	return has_text(type, "kind", kind) &&
	    (has_text(
		 type, "apiVersion", "policy.networking.k8s.io/v1alpha2") ||
		has_text(
		    type, "apiVersion", "policy.networking.k8s.io/v1beta1"));
}

static bool
is_port_number(const json_t *port)
{
	return json_integer_value(port) >= 1 &&
	    json_integer_value(port) <= UINT16_MAX;
}

/* As for the API server, a name needs a letter. */
static bool
is_valid_port(const json_t *item)
{
	const json_t *port = json_object_get(item, "port");
	const json_t *end = json_object_get(item, "endPort");

	if (end != NULL && !json_is_null(end))
		return is_port_number(port) && is_port_number(end) &&
		    json_integer_value(port) <= json_integer_value(end);
	if (json_is_string(port))
		return strpbrk(json_string_value(port),
			   "abcdefghijklmnopqrstuvwxyz") != NULL;
	return port == NULL || json_is_null(port) || is_port_number(port);
}

/* Takes an item of a ClusterNetworkPolicy's "protocols". */
static bool
is_valid_protocol(json_t *item)
{
	const json_t *port = json_object_get(
	    json_object_iter_value(json_object_iter(item)), "destinationPort");
	const json_t *number = json_object_get(port, "number");
	const json_t *range = json_object_get(port, "range");

	if (json_is_object(range))
		return is_port_number(json_object_get(range, "start")) &&
		    is_port_number(json_object_get(range, "end"));
	return number == NULL || is_port_number(number);
}

/* A wrong port would admit nothing, and so look like a refused flow. */
static bool
has_valid_ports(const json_t *policy, const char *direction)
{
	const json_t *rules =
	    json_object_get(json_object_get(policy, "spec"), direction);

	for (size_t i = 0; i < json_array_size(rules); i++) {
		const json_t *ports =
		    json_object_get(json_array_get(rules, i), "ports");
		const json_t *protocols =
		    json_object_get(json_array_get(rules, i), "protocols");

		for (size_t j = 0; j < json_array_size(ports); j++)
			if (!is_valid_port(json_array_get(ports, j)))
				return false;
		for (size_t j = 0; j < json_array_size(protocols); j++)
			if (!is_valid_protocol(json_array_get(protocols, j)))
				return false;
	}
	return true;
}

/*
 * Adds an object of the file. The items of a typed list have no kind of their
 * own. Returns NULL, or an error message.
 */
static const char *
take_object(struct dry_run *dry_run, json_t *object, const json_t *list)
{
	const bool in_typed_list = json_object_get(object, "kind") == NULL;
	const json_t *type = in_typed_list ? list : object;
	const bool cluster_wide = is_cluster_policy(type, in_typed_list);
	const char *namespace_name =
	    cluster_wide ? "" : object_name(object, "namespace");
	const char *name = object_name(object, "name");
	char key[2 * NODE_NAME_MAX];

	if (!cluster_wide && !is_network_policy(type, in_typed_list)) {
		dry_run->left_out++;
		return json_object_get(object, "items") != NULL
		    ? "the file has a list inside a list"
		    : NULL;
	}
	if (namespace_name == NULL || name == NULL)
		return "each policy needs a name, and a NetworkPolicy needs a namespace";
	if (!dry_run_deletes(object) &&
	    !json_is_object(json_object_get(object, "spec")))
		return "each policy needs a spec";
	if (!has_valid_ports(object, "ingress") ||
	    !has_valid_ports(object, "egress"))
		return "each port must be a name, or an integer from 1 to 65535 without quotes, and not above its endPort";
	snprintf(key, sizeof(key), "%s%s%s", namespace_name,
	    cluster_wide ? "" : "/", name);
	if (json_object_get(dry_run->policies, key) != NULL)
		return "the file has two policies with the same name";
	if (json_object_set(dry_run->policies, key, object) == -1)
		return NO_MEMORY;
	dry_run->has_tiers |= cluster_wide;
	return cluster_wide ? NULL : add_policy(dry_run, object);
}

/* Adds a NetworkPolicy of the file to the dry run's copy of its namespace. */
static const char *
add_policy(struct dry_run *dry_run, const json_t *object)
{
	const char *namespace_name = object_name(object, "namespace");
	const char *name = object_name(object, "name");
	struct namespace *namespace =
	    dry_run_namespace(dry_run, namespace_name);
	struct interns *interns = dry_run->real->interns;
	struct policy *policy;
	struct intern *intern;

	if (namespace == NULL) {
		if (dry_run->nnamespaces == DRY_RUN_NAMESPACES_MAX ||
		    (intern = intern_text(interns, namespace_name)) == NULL)
			return "the file has policies of more than 100 namespaces";
		namespace = &dry_run->namespaces[dry_run->nnamespaces++];
		*namespace = dry_run_real_namespace(dry_run->real, intern);
		namespace->cluster = &dry_run->cluster;
		RB_INIT(&namespace->policies);
	}
	if (dry_run_deletes(object))
		return NULL;
	if ((policy = calloc(1, sizeof(*policy) + strlen(name) + 1)) == NULL)
		return NO_MEMORY;
	policy->name = memcpy(policy + 1, name, strlen(name));
	policy->namespace = namespace;
	RB_INSERT(policy_tree, &namespace->policies, policy);
	return spec_parse(interns, namespace->name,
		   json_object_get(object, "spec"), &policy->spec)
	    ? NULL
	    : NO_MEMORY;
}

/* Adds copies of the present policies, except those that the file names. */
static bool
add_present(struct dry_run *dry_run, struct namespace *namespace)
{
	struct namespace present =
	    dry_run_real_namespace(dry_run->real, namespace->name);
	struct policy *policy, *copy;
	char key[2 * NODE_NAME_MAX];

	RB_FOREACH(policy, policy_tree, &present.policies) {
		snprintf(key, sizeof(key), "%s/%s",
		    intern_string(namespace->name), policy->name);
		if (json_object_get(dry_run->policies, key) != NULL)
			continue;
		if ((copy = malloc(sizeof(*copy))) == NULL)
			return false;
		*copy = *policy;
		intern_ref(copy->spec.pods);
		for (enum direction i = 0; i < DIRECTIONS; i++)
			intern_ref(copy->spec.rules[i]);
		RB_INSERT(policy_tree, &namespace->policies, copy);
	}
	return true;
}

/*
 * Merges the file's cluster policies with shallow copies of the current ones.
 * The copies hold no references.
 */
static const char *
add_tiers(struct dry_run *dry_run)
{
	struct cluster *cluster = &dry_run->cluster;
	struct tiered *policy, *copy;
	const json_t *object;
	const char *key;

	TAILQ_FOREACH(policy, &dry_run->real->tiers, entry) {
		const size_t size = sizeof(*policy) + strlen(policy->name) + 1;

		if (json_object_get(dry_run->policies, policy->name) != NULL) {
			cluster->ntiered[policy->spec.baseline]--;
			continue;
		}
		if ((copy = malloc(size)) == NULL)
			return NO_MEMORY;
		memcpy(copy, policy, size);
		TAILQ_INSERT_TAIL(&cluster->tiers, copy, entry);
	}
	json_object_foreach(dry_run->policies, key, object)
		if (strchr(key, '/') == NULL && !dry_run_deletes(object) &&
		    tiers_watch.put(cluster, object) == WATCH_LEFT_OUT)
			return "the cluster would have more than 1,000 ClusterNetworkPolicies";
	return NULL;
}

const char *
dry_run_read(
    struct dry_run *dry_run, struct cluster *real, const char *file, size_t len)
{
	json_error_t syntax;
	json_t *root = json_loadb(file, len, JSON_REJECT_DUPLICATES, &syntax);
	const json_t *items = json_object_get(root, "items");
	const char *error = NULL;

	dry_run->real = real;
	dry_run->cluster = *real;
	TAILQ_INIT(&dry_run->cluster.tiers);
	intern_ref(dry_run->cluster.node_peers);
	dry_run->policies = json_object();
	if (root == NULL) {
		snprintf(dry_run->error, sizeof(dry_run->error),
		    "the file is no JSON at line %d, column %d; kubectl weave policy try also takes YAML",
		    syntax.line, syntax.column);
		return dry_run->error;
	}
	dry_run->cron_jobs = json_incref(json_object_get(root, "cronJobs"));
	if (items == NULL)
		error = take_object(dry_run, root, NULL);
	for (size_t i = 0; error == NULL && i < json_array_size(items); i++)
		error = take_object(dry_run, json_array_get(items, i), root);
	json_decref(root);
	for (size_t i = 0; error == NULL && i < dry_run->nnamespaces; i++)
		if (!add_present(dry_run, &dry_run->namespaces[i]))
			error = NO_MEMORY;
	if (error == NULL && json_object_size(dry_run->policies) == 0)
		return "the file has no NetworkPolicy or ClusterNetworkPolicy";
	return error != NULL ? error : add_tiers(dry_run);
}

void
dry_run_clear(struct dry_run *dry_run)
{
	struct interns *interns = dry_run->real->interns;
	struct tiered *tiered;
	struct policy *policy;
	const json_t *object;
	const char *key;

	json_object_foreach(dry_run->policies, key, object)
		if (strchr(key, '/') == NULL)
			tiers_watch.remove(&dry_run->cluster, object);
	json_decref(dry_run->policies);
	json_decref(dry_run->cron_jobs);
	while ((tiered = TAILQ_FIRST(&dry_run->cluster.tiers)) != NULL) {
		TAILQ_REMOVE(&dry_run->cluster.tiers, tiered, entry);
		free(tiered);
	}
	intern_unref(interns, dry_run->cluster.node_peers);
	for (size_t i = 0; i < dry_run->nnamespaces; i++) {
		struct namespace *namespace = &dry_run->namespaces[i];

		while ((policy = RB_ROOT(&namespace->policies)) != NULL) {
			RB_REMOVE(policy_tree, &namespace->policies, policy);
			spec_clear(interns, &policy->spec);
			free(policy);
		}
		intern_unref(interns, namespace->name);
	}
}
