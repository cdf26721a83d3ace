#include <netinet/in.h>
#include <string.h>

#include "weaved/kube/flows/workload.h"
#include "weaved/kube/policy/cluster.h"
#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/object.h"

/* The API server copies the last two from a pod's node. */
const char *const workload_volatile_labels[] = {"pod-template-hash",
    "pod-template-generation", "controller-revision-hash",
    "rollouts-pod-template-hash", "controller-uid", "job-name",
    "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name",
    "batch.kubernetes.io/job-completion-index",
    "statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index",
    "app.kubernetes.io/version", "helm.sh/chart",
    "topology.kubernetes.io/region", "topology.kubernetes.io/zone", NULL};
const char *const workload_name_labels[] = {
    "app.kubernetes.io/name", "app", "k8s-app", "name", "run", NULL};

static bool
is_volatile(const char *key)
{
	for (size_t i = 0; workload_volatile_labels[i] != NULL; i++)
		if (strcmp(key, workload_volatile_labels[i]) == 0)
			return true;
	return false;
}

/* Returns the key of the pod's label with this index. */
static const char *
label_key(const struct pod *pod, uint32_t index)
{
	return intern_string(pod->labels->parts[index]->parts[0]);
}

static const char *
label_value(const struct pod *pod, uint32_t index)
{
	return intern_string(pod->labels->parts[index]->parts[1]);
}

/*
 * Names a workload that has no owner: by one of workload_name_labels, else by
 * its alphabetically first stable label, else by its Job, else by "otherwise".
 */
static json_t *
name_by_labels(const char *namespace, json_t *stable, const char *job,
    const char *otherwise)
{
	const char *component = json_string_value(
	    json_object_get(stable, "app.kubernetes.io/component"));
	const char *key, *first = NULL;
	json_t *value;

	for (size_t i = 0; workload_name_labels[i] != NULL; i++)
		if ((value = json_object_get(
			 stable, workload_name_labels[i])) != NULL)
			return json_sprintf("%s/%s%s%s", namespace,
			    json_string_value(value),
			    component != NULL ? "-" : "",
			    component != NULL ? component : "");
	json_object_foreach(stable, key, value)
		if (first == NULL || strcmp(key, first) < 0)
			first = key;
	if (first != NULL)
		return json_sprintf("%s/%s=%s", namespace, first,
		    json_string_value(json_object_get(stable, first)));
	if (job != NULL)
		return json_sprintf(
		    "%s/%.*s", namespace, job_stem_len(job), job);
	return json_sprintf("%s/%s", namespace, otherwise);
}

json_t *
workload_describe(const struct pod *pod)
{
	const char *namespace = intern_string(pod->namespace->name);
	const char *job = NULL, *owner, *slash;
	json_t *stable = json_object();

	for (uint32_t i = 0; i < pod->labels->nparts; i++) {
		const char *key = label_key(pod, i);

		if (strcmp(key, "job-name") == 0)
			job = label_value(pod, i);
		if (!is_volatile(key))
			json_object_set_new(
			    stable, key, json_string(label_value(pod, i)));
	}
	if (pod->owner == NULL)
		return json_pack("{s:o, s:s, s:s, s:o}", "Name",
		    name_by_labels(namespace, stable, job, pod->name),
		    "Namespace", namespace, "Kind",
		    job != NULL ? "Job" : "None", "Labels", stable);
	owner = intern_string(pod->owner); /* "KIND/NAME" */
	slash = strchr(owner, '/');
	return json_pack("{s:s+, s:s, s:s%, s:o}", "Name", namespace, slash,
	    "Namespace", namespace, "Kind", owner, (size_t)(slash - owner),
	    "Labels", stable);
}

static json_t *
named_ports(const struct pod *pod)
{
	json_t *ports = json_array();

	for (uint32_t i = 0; i < pod->ports->nparts; i++) {
		const struct intern *port = pod->ports->parts[i];
		const struct pod_port *number = intern_data(port);

		json_array_append_new(ports,
		    json_pack("{s:s, s:i, s:s}", "name",
			intern_string(port->parts[0]), "containerPort",
			(int)number->port, "protocol",
			number->protocol == IPPROTO_TCP       ? "TCP"
			    : number->protocol == IPPROTO_UDP ? "UDP"
							      : "SCTP"));
	}
	return ports;
}

json_t *
workload_sample(const struct pod *pod)
{
	json_t *labels =
	    labels_unknown(pod->labels) ? json_false() : json_object();

	for (uint32_t i = 0; i < pod->labels->nparts; i++)
		json_object_set_new(labels, label_key(pod, i),
		    json_string(label_value(pod, i)));
	return json_pack("{s:{s:o}, s:{s:[{s:o}]}}", "metadata", "labels",
	    labels, "spec", "containers", "ports", named_ports(pod));
}

const char *
workload_owner_kind(const json_t *workload)
{
	const char *kind = json_string_value(json_object_get(workload, "Kind"));

	return kind == NULL || strcmp(kind, "Job") == 0 ||
		strcmp(kind, "None") == 0
	    ? NULL
	    : kind;
}

/*
 * If no label is left, the description may stand for several Jobs and single
 * pods, whose names were never recorded.
 */
void
workload_drop_volatile(json_t *workload)
{
	const char *namespace =
	    json_string_value(json_object_get(workload, "Namespace"));
	json_t *labels = json_object_get(workload, "Labels");
	const size_t before = json_object_size(labels);
	const char *key;
	json_t *value;
	void *next;

	json_object_foreach_safe(labels, next, key, value)
	{
		if (is_volatile(key) || !json_is_string(value))
			json_object_del(labels, key);
	}
	if (json_object_size(labels) == before || namespace == NULL ||
	    workload_owner_kind(workload) != NULL)
		return;
	json_object_set_new(workload, "Name",
	    name_by_labels(namespace, labels, NULL, "pods without labels"));
	if (json_object_size(labels) == 0)
		json_object_set_new(workload, "Kind", json_string("None"));
}

/* Returns true if the pod's owner has this kind and name, which is "/NAME". */
static bool
has_owner(const struct pod *pod, const char *kind, const char *name)
{
	const size_t len = strlen(kind);
	const char *owner;

	if (pod->owner == NULL || name == NULL)
		return false;
	owner = intern_string(pod->owner);
	return strncmp(owner, kind, len) == 0 && strcmp(owner + len, name) == 0;
}

/*
 * A workload with an owner has that owner's pods. Any other workload has the
 * pods that have all its labels, and only volatile ones besides. Those pods
 * must have no owner, except in a record of format 4, which has no Kind.
 */
bool
workload_has(const json_t *workload, const struct pod *pod)
{
	const json_t *labels = json_object_get(workload, "Labels");
	const char *kind = workload_owner_kind(workload), *value;
	const char *name =
	    strchr(json_string_value(json_object_get(workload, "Name")), '/');
	size_t n = 0;

	if (kind != NULL)
		return has_owner(pod, kind, name);
	if (pod->owner != NULL && json_object_get(workload, "Kind") != NULL)
		return false;
	for (uint32_t i = 0; i < pod->labels->nparts; i++) {
		value = json_string_value(
		    json_object_get(labels, label_key(pod, i)));
		if (value != NULL && strcmp(value, label_value(pod, i)) == 0)
			n++;
		else if (!is_volatile(label_key(pod, i)))
			return false;
	}
	if (n != json_object_size(labels))
		return false;
	/* A workload without labels is a single pod, and has its name. */
	return n > 0 || (name != NULL && strcmp(name + 1, pod->name) == 0);
}

void
workload_keep_shared(json_t *workload, const json_t *other)
{
	json_t *labels = json_object_get(workload, "Labels"), *value;
	const json_t *others = json_object_get(other, "Labels");
	const char *key;
	void *next;

	json_object_foreach_safe(labels, next, key, value)
	{
		if (!json_equal(value, json_object_get(others, key)))
			json_object_del(labels, key);
	}
}
