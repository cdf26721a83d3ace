#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "weaved/kube/nodes/nodes.h"
#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/object.h"

#define PORTS_MAX 256 /* maximum number of named ports of a pod */
#define CRON_DIGITS 8 /* a CronJob appends the minutes since 1970 */

const char *const namespace_fields[] = {"metadata.labels", NULL};
const char *const policy_fields[] = {"spec.podSelector", "spec.policyTypes",
    "spec.ingress", "spec.egress", NULL};
const char *const pod_fields[] = {"metadata.labels", "metadata.generateName",
    "metadata.ownerReferences.controller", "metadata.ownerReferences.kind",
    "metadata.ownerReferences.name", "metadata.creationTimestamp",
    "metadata.deletionTimestamp", "metadata.uid", "spec.nodeName",
    "spec.hostNetwork", "spec.containers.ports", "spec.initContainers.ports",
    "spec.initContainers.restartPolicy", "status.phase", "status.podIP",
    "status.podIPs", NULL};

const char *
object_name(const json_t *object, const char *field)
{
	const char *name = json_string_value(
	    json_object_get(json_object_get(object, "metadata"), field));

	return name != NULL && node_name_valid(name) ? name : NULL;
}

/*
 * Converts a time such as "2026-12-23T19:15:00Z" to a number that serves only
 * for comparisons: a later time gives a larger one. Returns 0 if the text is
 * missing or invalid.
 */
static uint32_t
time_parse(const char *text)
{
	unsigned year, month, day, hour, minute, second;

	if (text == NULL ||
	    sscanf(text, "%4u-%2u-%2uT%2u:%2u:%2u", &year, &month, &day, &hour,
		&minute, &second) != 6 ||
	    year < 2000 || year > 2100 || month > 12 || day > 31 || hour > 24 ||
	    minute > 60 || second > 60)
		return 0;
	return ((((year - 2000) * 12 + month) * 31 + day) * 24 + hour) * 3600 +
	    minute * 60 + second;
}

/* Returns the IPv4 address that the text has or embeds in IPv6, or 0. */
static uint32_t
ip_parse(const struct ip6map *ip6map, const json_t *json)
{
	const char *text = json_string_value(json);
	struct ipnet net;
	uint32_t addr;

	if (text == NULL)
		return 0;
	if (kube_ipv4_parse(text, '\0', &addr))
		return addr;
	return ipnet_parse_address(text, &net) && ip6_unmap(ip6map, &net)
	    ? ipnet_ipv4(&net)
	    : 0;
}

/* Returns the pod's IPv4 address, or 0 if it has none yet. */
static uint32_t
addr_parse(const struct ip6map *ip6map, const json_t *status)
{
	const json_t *list = json_object_get(status, "podIPs");
	uint32_t addr = ip_parse(ip6map, json_object_get(status, "podIP"));

	for (size_t i = 0; addr == 0 && i < json_array_size(list); i++)
		addr = ip_parse(
		    ip6map, json_object_get(json_array_get(list, i), "ip"));
	return addr;
}

/*
 * Adds the named ports of these containers. If they are init containers, skips
 * those that end before the pod's other containers start. Returns false if
 * there are too many.
 */
static bool
add_named_ports(struct interns *interns, const json_t *containers, bool init,
    struct builder *ports)
{
	for (size_t i = 0; i < json_array_size(containers); i++) {
		const json_t *container = json_array_get(containers, i);
		const json_t *list = json_object_get(container, "ports");
		const char *restart_policy = json_string_value(
		    json_object_get(container, "restartPolicy"));

		if (init &&
		    (restart_policy == NULL ||
			strcmp(restart_policy, "Always") != 0))
			continue;
		for (size_t j = 0; j < json_array_size(list); j++) {
			const json_t *item = json_array_get(list, j);
			const char *name =
			    json_string_value(json_object_get(item, "name"));
			json_int_t number = json_integer_value(
			    json_object_get(item, "containerPort"));
			struct pod_port port = {(uint32_t)number,
			    protocol_parse(json_object_get(item, "protocol"))};
			struct builder builder = {interns};

			if (name == NULL || number < 1 || number > UINT16_MAX ||
			    port.protocol == 0)
				continue;
			if (ports->nparts == PORTS_MAX)
				return false;
			builder_add(&builder, intern_text(interns, name));
			builder_add_data(&builder, &port, sizeof(port));
			builder_add(
			    ports, builder_finish(&builder, INTERN_POD_PORT));
		}
	}
	return true;
}

int
job_stem_len(const char *job)
{
	const char *dash = strrchr(job, '-');
	const size_t digits = dash == NULL ? 0 : strspn(dash + 1, "0123456789");

	return (int)(digits >= CRON_DIGITS && dash[1 + digits] == '\0'
		? (size_t)(dash - job)
		: strlen(job));
}

/*
 * If the name ends in a dash and the value of this label, returns the length of
 * the rest. Otherwise returns 0.
 */
static int
length_without_hash(const char *name, const json_t *meta, const char *label)
{
	const char *hash = json_string_value(
	    json_object_get(json_object_get(meta, "labels"), label));
	const char *dash = strrchr(name, '-');

	return hash != NULL && dash != NULL && strcmp(dash + 1, hash) == 0
	    ? (int)(dash - name)
	    : 0;
}

/*
 * Returns the pod's workload as "KIND/NAME", or NULL if it has none or there is
 * no memory:
 *
 *   controller   result
 *   ReplicaSet   its Deployment or Rollout, if the name ends in the pod's hash
 *   Job          its CronJob if the name ends in a time; else NULL, because
 *                each run may have another name
 *   Node         NULL
 *   none         "Pod/" and the generateName, if there is one
 *   other cases  the controller itself
 *
 * The names show which Deployment or CronJob has made the controller, so we
 * need not read these objects.
 */
static struct intern *
owner_parse(struct interns *interns, const json_t *meta)
{
	const json_t *owners = json_object_get(meta, "ownerReferences"), *owner;
	const char *kind = "Pod";
	const char *name =
	    json_string_value(json_object_get(meta, "generateName"));
	char text[2 * NODE_NAME_MAX];
	int len = 0;
	size_t i;

	json_array_foreach(owners, i, owner)
		if (json_is_true(json_object_get(owner, "controller"))) {
			kind =
			    json_string_value(json_object_get(owner, "kind"));
			name =
			    json_string_value(json_object_get(owner, "name"));
		}
	if (kind == NULL || name == NULL || strlen(kind) >= NODE_NAME_MAX ||
	    strchr(kind, '/') != NULL || !node_name_valid(name) ||
	    strcmp(kind, "Node") == 0)
		return NULL;
	if (strcmp(kind, "Job") == 0) {
		len = job_stem_len(name);
		if (name[len] == '\0')
			return NULL;
		kind = "CronJob";
	} else if (strcmp(kind, "ReplicaSet") == 0) {
		if ((len = length_without_hash(
			 name, meta, "pod-template-hash")) > 0)
			kind = "Deployment";
		else if ((len = length_without_hash(
			      name, meta, "rollouts-pod-template-hash")) > 0)
			kind = "Rollout";
	}
	if (len == 0) {
		len = (int)strlen(name);
		if (name[len - 1] == '-') /* as a generateName ends */
			len--;
	}
	snprintf(text, sizeof(text), "%s/%.*s", kind, len, name);
	return intern_text(interns, text);
}

/* Leaves pod->uid as it is unless the text is a UUID. */
static void
uid_parse(const char *text, struct pod *pod)
{
	uint8_t uid[sizeof(pod->uid)];
	size_t len;

	if (text != NULL &&
	    sodium_hex2bin(
		uid, sizeof(uid), text, strlen(text), "-", &len, NULL) == 0 &&
	    len == sizeof(uid))
		memcpy(pod->uid, uid, sizeof(uid));
}

bool
pod_parse(struct cluster *cluster, const json_t *object, struct pod *pod)
{
	const json_t *meta = json_object_get(object, "metadata");
	const json_t *spec = json_object_get(object, "spec");
	const json_t *status = json_object_get(object, "status");
	const char *phase = json_string_value(json_object_get(status, "phase"));
	const char *node = json_string_value(json_object_get(spec, "nodeName"));
	struct builder ports = {cluster->interns};
	const bool has_all_ports =
	    add_named_ports(cluster->interns,
		json_object_get(spec, "containers"), false, &ports) &&
	    add_named_ports(cluster->interns,
		json_object_get(spec, "initContainers"), true, &ports);

	*pod = (struct pod){
	    .labels =
		labels_parse(cluster->interns, json_object_get(meta, "labels")),
	    .ports = builder_finish(&ports, INTERN_POD_PORTS),
	    .node = intern_text(cluster->interns,
		node != NULL && node_name_valid(node) ? node : ""),
	    .owner = owner_parse(cluster->interns, meta),
	    .addr = addr_parse(&cluster->ip6map, status),
	    .created = time_parse(
		json_string_value(json_object_get(meta, "creationTimestamp"))),
	    .host_network = json_is_true(json_object_get(spec, "hostNetwork")),
	    .done = phase != NULL &&
		(strcmp(phase, "Succeeded") == 0 ||
		    strcmp(phase, "Failed") == 0),
	    .terminating =
		json_is_string(json_object_get(meta, "deletionTimestamp")),
	};
	uid_parse(json_string_value(json_object_get(meta, "uid")), pod);
	pod->partly = !has_all_ports ||
	    (pod->labels != NULL && labels_unknown(pod->labels));
	return pod->labels != NULL && pod->ports != NULL && pod->node != NULL;
}

void
pod_clear(struct interns *interns, struct pod *pod)
{
	intern_unref(interns, pod->labels);
	intern_unref(interns, pod->ports);
	intern_unref(interns, pod->node);
	intern_unref(interns, pod->owner);
}

bool
pod_equal(const struct pod *a, const struct pod *b)
{
	return a->labels == b->labels && a->ports == b->ports &&
	    a->node == b->node && a->owner == b->owner && a->addr == b->addr &&
	    a->created == b->created && a->host_network == b->host_network &&
	    a->done == b->done && a->terminating == b->terminating &&
	    memcmp(a->uid, b->uid, sizeof(a->uid)) == 0;
}
