/*
 * Expands a rule into rows: one for each pair of a peer and an item of its
 * ports. A row has the action of its rule. Some peers need more than one row:
 *
 *   networks      on ingress, another for the bridges of the nodes that they
 *                 contain (node_addresses.h)
 *   unknown pods  one for each family: the pods' range, except the known pods
 *   domainNames   one for each pattern and family: the addresses outside the
 *                 cluster, if DNS has given them for that pattern
 */
#include "weaved/ipc/policy.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/rule_expand.h"

/*
 * Maximum number of rows that we make for one pod. It exceeds netcfg's limit on
 * rules, because many policies can have the same rows.
 */
#define ROWS_MAX (4 * POLICY_TOTAL_RULES_MAX)

bool
intern_is_networks(const struct intern *intern)
{
	return intern->kind == INTERN_NETWORKS ||
	    intern->kind == INTERN_NETWORKS6 || intern->kind == INTERN_BRIDGES;
}

/*
 * Adds to "peers" the parts of an INTERN_PEER_LIST that need rows, and the
 * bridges that they admit.
 */
static void
list_peers(const struct cluster *cluster, const struct intern *list,
    enum direction direction, struct builder *peers)
{
	for (uint32_t i = 0; i < list->nparts; i++) {
		struct intern *part = list->parts[i];
		struct builder bridges = {cluster->interns};

		if (part->kind == INTERN_NETWORKS6 &&
		    cluster->ip6map.prefix.family == 0)
			continue;
		builder_add(peers, intern_ref(part));
		if (direction == EGRESS || !intern_is_networks(part) ||
		    !node_addresses_lack_bridge(cluster, part))
			continue;
		builder_add(&bridges, intern_ref(part));
		builder_add_data(&bridges, &cluster->node_addresses_version,
		    sizeof(cluster->node_addresses_version));
		builder_add(peers, builder_finish(&bridges, INTERN_BRIDGES));
	}
}

/*
 * Adds one row. "extra" is NULL, the known pods to exclude, or the
 * INTERN_DOMAIN that the server must match; see struct chain.
 */
static void
add_row(const struct intern *rule, struct intern *peers, struct intern *ports,
    struct intern *extra, struct builder *rows)
{
	struct builder row = {rows->interns};

	builder_add(&row, intern_ref(peers));
	builder_add(&row, intern_ref(ports));
	if (extra != NULL)
		builder_add(&row, intern_ref(extra));
	if (rule->len > 0)
		builder_add_data(
		    &row, intern_data(rule), sizeof(struct row_action));
	builder_add(rows, builder_finish(&row, INTERN_ROW));
}

/*
 * Adds the rows for unknown pods. Such a pod may use a port's name for any
 * number, so a named port matches all ports.
 */
static void
add_unknown_pods(const struct cluster *cluster, const struct intern *rule,
    const struct intern *unknown_pods, struct intern *ports,
    struct builder *rows)
{
	ports = ports != NULL && ports->kind == INTERN_NAMED_PORT
	    ? ports_new(cluster->interns, ports_protocol(ports), 0)
	    : intern_ref(ports);
	for (int i = 0; i < 2; i++)
		if (cluster->for_pods[i] != NULL)
			add_row(rule, cluster->for_pods[i], ports,
			    unknown_pods->parts[0], rows);
	intern_unref(cluster->interns, ports);
}

/*
 * Adds the rows for domainNames, but none for a named port: only pods have
 * those.
 */
static void
add_domains(const struct cluster *cluster, const struct intern *rule,
    const struct intern *domains, struct intern *ports, struct builder *rows)
{
	const int families = cluster->ip6map.prefix.family != 0 ? 2 : 1;

	if (ports != NULL && ports->kind == INTERN_NAMED_PORT)
		return;
	for (uint32_t i = DOMAINS_FIRST_PATTERN; i < domains->nparts; i++)
		for (int j = 0; j < families; j++)
			add_row(rule, domains->parts[DOMAINS_OUTSIDE_IPV4 + j],
			    ports, domains->parts[i], rows);
}

bool
rows_add(const struct cluster *cluster, const struct pod *pod,
    const struct intern *rule, enum direction direction, struct builder *rows)
{
	const struct intern *ports = rule->parts[RULE_PORT_LIST];
	struct interns *interns = cluster->interns;
	struct builder peers = {interns};
	uint32_t i;

	list_peers(cluster, rule->parts[RULE_PEER_LIST], direction, &peers);
	for (i = 0; i < ports->nparts && rows->nparts <= ROWS_MAX; i++) {
		struct intern *part = intern_ref(ports->parts[i]);

		if (direction == INGRESS && part->kind == INTERN_NAMED_PORT) {
			uint16_t port = pod_port(pod, part);
			uint8_t protocol = ports_protocol(part);

			intern_unref(interns, part);
			if (port == 0)
				continue;
			part = ports_new(interns, protocol, port);
		}
		for (uint32_t j = 0; j < peers.nparts; j++)
			if (peers.parts[j]->kind == INTERN_UNKNOWN_PODS)
				add_unknown_pods(
				    cluster, rule, peers.parts[j], part, rows);
			else if (peers.parts[j]->kind == INTERN_DOMAINS)
				add_domains(
				    cluster, rule, peers.parts[j], part, rows);
			else
				add_row(rule, peers.parts[j], part, NULL, rows);
		intern_unref(interns, part);
	}
	rows->failed |= peers.failed;
	builder_discard(&peers);
	/* The loop ends early only if there are too many rows. */
	return i == ports->nparts;
}
