/*
 * A namespace has default deny in one direction if a new pod without labels has
 * no connection with a stranger: with a pod of an unknown namespace, or with a
 * public address, at a port that no protocol uses. So a policy that allows DNS,
 * or the namespace's own pods, does not end default deny.
 *
 * Its open ports are those of the rules that admit a stranger. If it is not
 * certain that a cluster policy closes such a port again, the port is listed.
 */
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "weaved/kube/policy/default_deny.h"
#include "weaved/kube/policy/object.h"
#include "weaved/kube/policy/tiers.h"

#define UNASSIGNED_PORT 4
/* addresses for documentation */
#define OUTSIDE_IPV4 0xcb007101
#define OUTSIDE_IPV6 ((struct ipaddr){{0x20, 0x01, 0x0d, 0xb8, [15] = 1}})
#define PORTS_TEXT_MAX 200 /* size of a list of ports, bytes */
#define MORE "more," /* ends a list that is full */

/* The connections of a pod without labels with each kind of stranger. */
struct trial {
	enum direction direction;
	struct pod pod;
	struct connection connections[3];
	size_t n;
};

/* Rows of one type, which are filled with words. */
struct words {
	uint32_t type;
	struct ctl_open_namespaces row;
	explain_row *send;
	void *arg;
};

static void
words_flush(struct words *words)
{
	words->send(words->arg, words->type, &words->row, sizeof(words->row));
	words->row = (struct ctl_open_namespaces){words->row.ingress};
}

static void
words_add(struct words *words, const char *word)
{
	if (strlen(words->row.names) + strlen(word) + 1 >=
	    sizeof(words->row.names))
		words_flush(words);
	strlcat(words->row.names, word, sizeof(words->row.names));
	strlcat(words->row.names, " ", sizeof(words->row.names));
}

static void
add_connection(
    struct trial *trial, const struct cluster *cluster, struct conn_end other)
{
	const struct conn_end own = {&trial->pod, cluster->range.addr + 1};
	const bool egress = trial->direction == EGRESS;

	trial->connections[trial->n++] =
	    (struct connection){egress ? own : other, egress ? other : own,
		IPPROTO_TCP, UNASSIGNED_PORT};
}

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
has_default_deny(const struct trial *trial)
{
	for (size_t i = 0; i < trial->n; i++) {
		const enum verdict verdict =
		    verdict_side(&trial->connections[i], trial->direction)
			.verdict;

		if (verdict != VERDICT_DENIED &&
		    (verdict != VERDICT_REFUSED ||
			!isolates_all(trial->pod.namespace, trial->direction)))
			return false;
	}
	return true;
}

/* In "list", each item has a comma on both sides. */
static bool
list_lacks(const char *list, const char *item)
{
	char needle[PORT_NAME_MAX + 16];

	snprintf(needle, sizeof(needle), ",%s,", item);
	return strstr(list, needle) == NULL && strstr(list, "," MORE) == NULL;
}

static void
list_add(char list[PORTS_TEXT_MAX], const char *item)
{
	const size_t len = strlen(list);

	if (!list_lacks(list, item))
		return;
	if (len + strlen(item) + 1 + sizeof(MORE) > PORTS_TEXT_MAX)
		strlcat(list, MORE, PORTS_TEXT_MAX);
	else
		snprintf(list + len, PORTS_TEXT_MAX - len, "%s,", item);
}

/* Returns true if the tier Admin denies the stranger this port. */
static bool
is_overruled(struct connection connection, enum direction direction,
    uint8_t protocol, uint32_t port)
{
	struct side side;

	connection.protocol = protocol;
	connection.port = (uint16_t)port;
	side = verdict_side(&connection, direction);
	return side.verdict == VERDICT_DENIED && side.tiers[1].rule == NULL;
}

static const char *
protocol_name(const struct intern *ports)
{
	if (ports_protocol(ports) == IPPROTO_TCP)
		return "tcp";
	return ports_protocol(ports) == IPPROTO_UDP ? "udp" : "sctp";
}

/* Adds the numbers of an INTERN_PORTS. */
static void
add_numbers(const struct intern *ports, const struct connection *connection,
    enum direction direction, char *list)
{
	char item[32];
	size_t n;
	const struct interval *ranges = ports_ranges(ports, &n);

	snprintf(item, sizeof(item), "all/%s", protocol_name(ports));
	if (n == 0)
		list_add(list, item);
	for (const struct interval *at = ranges; at < ranges + n; at++) {
		const bool single = at->first == at->last;

		if (single)
			snprintf(item, sizeof(item), "%u/%s", at->first,
			    protocol_name(ports));
		else
			snprintf(item, sizeof(item), "%u-%u/%s", at->first,
			    at->last, protocol_name(ports));
		if (list_lacks(list, item) &&
		    !(single &&
			is_overruled(*connection, direction,
			    ports_protocol(ports), at->first)))
			list_add(list, item);
	}
}

/* Adds the rule's ports if it admits a stranger. */
static void
add_rule(const struct trial *trial, const struct intern *rule, char *list)
{
	const struct intern *ports = rule->parts[RULE_PORT_LIST];
	char item[PORT_NAME_MAX + 8];

	for (const struct connection *with = trial->connections;
	    with < trial->connections + trial->n; with++) {
		if (!verdict_rule_has_peer(rule, with, trial->direction))
			continue;
		for (uint32_t i = 0; i < ports->nparts; i++) {
			const struct intern *part = ports->parts[i];

			if (part->kind == INTERN_PORTS)
				add_numbers(part, with, trial->direction, list);
			else if (part->kind == INTERN_NAMED_PORT) {
				snprintf(item, sizeof(item), "%s/%s",
				    intern_string(part->parts[0]),
				    protocol_name(part));
				/* The API server allows no such name. */
				if (strpbrk(item, " ,=") == NULL)
					list_add(list, item);
			} else
				list_add(list, "all");
		}
	}
}

static void
add_tier(const struct trial *trial, bool baseline, char *list)
{
	struct tier_walk walk = {trial->pod.namespace->cluster, &trial->pod,
	    trial->direction, baseline};
	const struct intern *rule;

	while ((rule = tiers_next(&walk)) != NULL)
		if (tier_rule(rule)->row.action == POLICY_ACCEPT)
			add_rule(trial, rule, list);
}

/* Adds the namespace's word, if it has an open port. */
static void
add_open_ports(const struct trial *trial, struct words *words)
{
	struct namespace *namespace = trial->pod.namespace;
	char all[PORTS_TEXT_MAX] = ",", some[PORTS_TEXT_MAX] = ",";
	char word[NODE_NAME_MAX + 2 * PORTS_TEXT_MAX];
	struct policy *policy;

	add_tier(trial, false, all);
	RB_FOREACH(policy, policy_tree, &namespace->policies) {
		const struct intern *rules =
		    policy->spec.rules[trial->direction];

		for (uint32_t i = 0; i < rules->nparts; i++)
			add_rule(trial, rules->parts[i],
			    policy->spec.pods->nparts == 0 ? all : some);
	}
	if (!isolates_all(namespace, trial->direction))
		add_tier(trial, true, all);
	if (all[1] == '\0' && some[1] == '\0')
		return;
	all[strlen(all) - 1] = some[strlen(some) - 1] = '\0';
	snprintf(word, sizeof(word), "%s=%s=%s", intern_string(namespace->name),
	    all + 1, some + 1);
	words_add(words, word);
}

static void
list_direction(struct cluster *cluster, const struct pod *unknown_pod,
    enum direction direction, explain_row *send, void *arg)
{
	struct words names = {
	    CTL_OPEN_NAMESPACES, {direction == INGRESS}, send, arg};
	struct words ports = {
	    CTL_OPEN_PORTS, {direction == INGRESS}, send, arg};
	struct trial trial = {direction, *unknown_pod};

	add_connection(&trial, cluster,
	    (struct conn_end){unknown_pod, cluster->range.addr + 2});
	if (!cluster->ip6map.only)
		add_connection(
		    &trial, cluster, (struct conn_end){.addr = OUTSIDE_IPV4});
	if (cluster->ip6map.prefix.family != 0)
		add_connection(
		    &trial, cluster, (struct conn_end){.ipv6 = OUTSIDE_IPV6});
	RB_FOREACH(trial.pod.namespace, namespace_tree, &cluster->namespaces)
		if (has_default_deny(&trial))
			add_open_ports(&trial, &ports);
		else
			words_add(
			    &names, intern_string(trial.pod.namespace->name));
	words_flush(&names);
	words_flush(&ports);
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
