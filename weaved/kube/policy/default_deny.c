/*
 * A namespace has default deny in one direction if a new pod without labels has
 * no connection with a stranger: with a pod of an unknown namespace, or with a
 * public address, at a port that no protocol uses. So a policy that allows DNS,
 * or the namespace's own pods, does not end default deny.
 */
#include <netinet/in.h>
#include <string.h>

#include "weaved/kube/policy/default_deny.h"
#include "weaved/kube/policy/object.h"

#define UNASSIGNED_PORT 4
/* addresses for documentation */
#define OUTSIDE_IPV4 0xcb007101
#define OUTSIDE_IPV6 ((struct ipaddr){{0x20, 0x01, 0x0d, 0xb8, [15] = 1}})

/* A selector such as DoesNotExist selects a pod without labels, but not all. */
static bool
isolates_all(struct namespace *namespace, enum direction direction)
{
	struct policy *policy;

	RB_FOREACH(policy, policy_tree, &namespace->policies)
		if (policy->spec.isolates[direction] &&
		    policy->spec.pods->nparts == 0)
			return true;
	return false;
}

static bool
refuses(const struct pod *pod, struct conn_end other, enum direction direction)
{
	const struct conn_end own = {
	    pod, pod->namespace->cluster->range.addr + 1};
	const struct connection connection = {direction == EGRESS ? own : other,
	    direction == EGRESS ? other : own, IPPROTO_TCP, UNASSIGNED_PORT};
	const enum verdict verdict =
	    verdict_side(&connection, direction).verdict;

	return verdict == VERDICT_DENIED ||
	    (verdict == VERDICT_REFUSED &&
		isolates_all(pod->namespace, direction));
}

static bool
has_default_deny(const struct pod *unknown_pod, struct namespace *namespace,
    enum direction direction)
{
	const struct cluster *cluster = namespace->cluster;
	const bool has_ipv6 = cluster->ip6map.prefix.family != 0;
	struct pod pod = *unknown_pod;

	pod.namespace = namespace;
	return refuses(&pod,
		   (struct conn_end){unknown_pod, cluster->range.addr + 2},
		   direction) &&
	    (cluster->ip6map.only ||
		refuses(&pod, (struct conn_end){.addr = OUTSIDE_IPV4},
		    direction)) &&
	    (!has_ipv6 ||
		refuses(
		    &pod, (struct conn_end){.ipv6 = OUTSIDE_IPV6}, direction));
}

static void
list_direction(struct cluster *cluster, const struct pod *unknown_pod,
    enum direction direction, explain_row *send, void *arg)
{
	struct ctl_open_namespaces row = {direction == INGRESS};
	struct namespace *namespace;

	RB_FOREACH(namespace, namespace_tree, &cluster->namespaces) {
		const char *name = intern_string(namespace->name);

		if (has_default_deny(unknown_pod, namespace, direction))
			continue;
		if (strlen(row.names) + strlen(name) + 1 >= sizeof(row.names)) {
			send(arg, CTL_OPEN_NAMESPACES, &row, sizeof(row));
			row = (struct ctl_open_namespaces){row.ingress};
		}
		strlcat(row.names, name, sizeof(row.names));
		strlcat(row.names, " ", sizeof(row.names));
	}
	send(arg, CTL_OPEN_NAMESPACES, &row, sizeof(row));
}

bool
default_deny_list(struct cluster *cluster, explain_row *row, void *arg)
{
	/* A placeholder: the verdict only asks whether a pod has an address. */
	static struct address claimed;
	json_t *empty = json_object();
	struct pod unknown_pod = {0};
	const bool parsed =
	    empty != NULL && pod_parse(cluster, empty, &unknown_pod);
	/* The pod has no labels, and its node's name is empty. */
	struct namespace unknown = {.cluster = cluster,
	    .name = unknown_pod.node,
	    .labels = unknown_pod.labels};

	unknown_pod.namespace = &unknown;
	unknown_pod.address = &claimed;
	for (enum direction i = 0; parsed && i < DIRECTIONS; i++)
		list_direction(cluster, &unknown_pod, i, row, arg);
	pod_clear(cluster->interns, &unknown_pod);
	json_decref(empty);
	return parsed;
}
