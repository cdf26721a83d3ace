#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/rows.h"
#include "weaved/shared/policy.h"

/*
 * Maximum number of rows that we make for one pod. It exceeds netcfg's limit on
 * rules, because many policies can have the same rows.
 */
#define ROWS_MAX (4 * POLICY_TOTAL_RULES_MAX)

static void list_peers(const struct cluster *, const struct term *,
    enum direction, struct draft *);
static void add_row(const struct term *, struct term *, struct term *,
    struct term *, struct draft *);
static void add_strangers(const struct cluster *, const struct term *,
    const struct term *, struct term *, struct draft *);
static void add_domains(const struct cluster *, const struct term *,
    const struct term *, struct term *, struct draft *);

bool
term_is_networks(const struct term *term)
{
	return term->kind == TERM_NETWORKS || term->kind == TERM_NETWORKS6 ||
	    term->kind == TERM_BRIDGES;
}

/*
 * Adds to "peers" the parts of a TERM_PEER_LIST that need rows, and the bridges
 * that they admit.
 */
static void
list_peers(const struct cluster *cluster, const struct term *list,
    enum direction direction, struct draft *peers)
{
	for (uint32_t i = 0; i < list->nparts; i++) {
		struct term *part = list->parts[i];
		struct draft bridges = {cluster->terms};

		if (part->kind == TERM_NETWORKS6 &&
		    cluster->twins.prefix.family == 0)
			continue;
		draft_add(peers, term_keep(part));
		if (direction == EGRESS || !term_is_networks(part) ||
		    !node_addresses_are_missing(cluster, part))
			continue;
		draft_add(&bridges, term_keep(part));
		draft_add_data(&bridges, &cluster->node_addresses_version,
		    sizeof(cluster->node_addresses_version));
		draft_add(peers, draft_finish(&bridges, TERM_BRIDGES));
	}
}

/* "except" may be NULL, or a TERM_DOMAIN. */
static void
add_row(const struct term *rule, struct term *peers, struct term *ports,
    struct term *except, struct draft *rows)
{
	struct draft row = {rows->terms};

	draft_add(&row, term_keep(peers));
	draft_add(&row, term_keep(ports));
	if (except != NULL)
		draft_add(&row, term_keep(except));
	if (rule->len > 0)
		draft_add_data(
		    &row, term_data(rule), sizeof(struct row_action));
	draft_add(rows, draft_finish(&row, TERM_ROW));
}

/*
 * Adds the rows for unknown pods. Such a pod may use a port's name for any
 * number, so a named port matches all ports.
 */
static void
add_strangers(const struct cluster *cluster, const struct term *rule,
    const struct term *strangers, struct term *ports, struct draft *rows)
{
	ports = ports != NULL && ports->kind == TERM_NAMED_PORT
	    ? ports_new(cluster->terms, ports_protocol(ports), 0)
	    : term_keep(ports);
	for (int i = 0; i < 2; i++)
		if (cluster->for_pods[i] != NULL)
			add_row(rule, cluster->for_pods[i], ports,
			    strangers->parts[0], rows);
	term_drop(cluster->terms, ports);
}

/*
 * Adds the rows for domainNames, but none for a named port: only pods have
 * those.
 */
static void
add_domains(const struct cluster *cluster, const struct term *rule,
    const struct term *domains, struct term *ports, struct draft *rows)
{
	if (ports != NULL && ports->kind == TERM_NAMED_PORT)
		return;
	for (uint32_t i = 2; i < domains->nparts; i++)
		for (int j = 0; j <= (cluster->twins.prefix.family != 0); j++)
			add_row(rule, domains->parts[j], ports,
			    domains->parts[i], rows);
}

bool
rows_add(const struct cluster *cluster, const struct pod *pod,
    const struct term *rule, enum direction direction, struct draft *rows)
{
	const struct term *ports = rule->parts[1];
	struct terms *terms = cluster->terms;
	struct draft peers = {terms};
	uint32_t i;

	list_peers(cluster, rule->parts[0], direction, &peers);
	for (i = 0; i < ports->nparts && rows->nparts <= ROWS_MAX; i++) {
		struct term *part = term_keep(ports->parts[i]);

		if (direction == INGRESS && part->kind == TERM_NAMED_PORT) {
			uint16_t port = pod_port(pod, part);
			uint8_t protocol = ports_protocol(part);

			term_drop(terms, part);
			if (port == 0)
				continue;
			part = ports_new(terms, protocol, port);
		}
		for (uint32_t j = 0; j < peers.nparts; j++)
			if (peers.parts[j]->kind == TERM_STRANGERS)
				add_strangers(
				    cluster, rule, peers.parts[j], part, rows);
			else if (peers.parts[j]->kind == TERM_DOMAINS)
				add_domains(
				    cluster, rule, peers.parts[j], part, rows);
			else
				add_row(rule, peers.parts[j], part, NULL, rows);
		term_drop(terms, part);
	}
	rows->failed |= peers.failed;
	draft_discard(&peers);
	return i == ports->nparts;
}
