#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/policy/verdict.h"

static bool may_match(const struct intern *, const struct intern *, bool);
static bool peer_selects(const struct intern *, const struct namespace *, bool);
static bool peer_has_pod(const struct intern *, const struct pod *, bool);
static bool peer_list_has(
    const struct intern *, const struct conn_end *, enum direction);
static bool domains_have(const struct intern *, const char *);
static bool may_match_by_dns(const struct intern *, const struct connection *);
static bool has_unknown_pod(
    const struct intern *, const struct connection *, enum direction);
static bool port_matches(
    const struct intern *, const struct connection *, bool);
static bool rule_matches(
    const struct intern *, const struct connection *, enum direction);
static enum policy_action evaluate_tier(
    const struct connection *, enum direction, bool, struct side *);
static void evaluate_namespace(
    const struct connection *, enum direction, struct side *);

/*
 * A policy whose selector is not understood isolates all pods of its namespace.
 */
bool
policy_isolates(const struct policy *policy, const struct pod *pod,
    enum direction direction)
{
	return policy->spec.isolates[direction] &&
	    (labels_unknown(policy->spec.pods) || labels_unknown(pod->labels) ||
		selector_matches(policy->spec.pods, pod->labels));
}

/*
 * An empty selector matches all labels. Others match unknown labels only if
 * "maybe" is true. "labels" is NULL for a namespace that we have not seen yet.
 */
static bool
may_match(
    const struct intern *selector, const struct intern *labels, bool maybe)
{
	if (selector->nparts == 0)
		return true;
	return labels == NULL || labels_unknown(labels)
	    ? maybe
	    : selector_matches(selector, labels);
}

static bool
peer_selects(
    const struct intern *peer, const struct namespace *namespace, bool maybe)
{
	const struct intern *namespaces = peer->parts[0];

	if (namespaces->kind == INTERN_TEXT)
		return namespaces == namespace->name;
	return may_match(namespaces, namespace->labels, maybe);
}

/*
 * Data in an INTERN_PEERS ("len") means that unknown labels match; see spec.h.
 */
bool
peers_select(const struct intern *peers, const struct namespace *namespace)
{
	for (uint32_t i = 0; i < peers->nparts; i++)
		if (peer_selects(peers->parts[i], namespace, peers->len > 0))
			return true;
	return false;
}

static bool
peer_has_pod(const struct intern *peer, const struct pod *pod, bool maybe)
{
	return peer_selects(peer, pod->namespace, maybe) &&
	    may_match(peer->parts[1], pod->labels, maybe);
}

bool
peers_have(const struct intern *peers, const struct pod *pod)
{
	for (uint32_t i = 0; i < peers->nparts; i++)
		if (peer_has_pod(peers->parts[i], pod, peers->len > 0))
			return true;
	return false;
}

struct ipaddr
conn_end_address(const struct conn_end *conn_end)
{
	return ipaddr_is_set(conn_end->ipv6) ? conn_end->ipv6
					     : ipaddr_from_ipv4(conn_end->addr);
}

static bool
domains_have(const struct intern *domains, const char *name)
{
	struct domain_id ids[DOMAIN_IDS_MAX];

	/* Parts 0 and 1 are the outside addresses; the patterns follow. */
	for (size_t n = domain_patterns(name, ids); n-- > 0;)
		for (uint32_t i = 2; i < domains->nparts; i++)
			if (memcmp(intern_data(domains->parts[i]), &ids[n],
				sizeof(*ids)) == 0)
				return true;
	return false;
}

/*
 * Returns true if the list admits this end. has_unknown_pod() handles the rest.
 */
static bool
peer_list_has(const struct intern *list, const struct conn_end *conn_end,
    enum direction direction)
{
	for (uint32_t i = 0; i < list->nparts; i++) {
		const struct intern *part = list->parts[i];

		if (part->kind == INTERN_EVERYBODY)
			return true;
		if (part->kind == INTERN_DOMAINS && conn_end->name != NULL &&
		    !conn_end->unlearned && domains_have(part, conn_end->name))
			return true;
		if (part->kind == INTERN_UNKNOWN_PODS ||
		    part->kind == INTERN_DOMAINS)
			continue;
		if (part->kind == INTERN_PEERS) {
			if (conn_end->pod != NULL &&
			    conn_end->pod->address != NULL &&
			    peers_have(part, conn_end->pod))
				return true;
			continue;
		}
		if (networks_have(part, conn_end_address(conn_end)) ||
		    (direction == INGRESS && ipaddr_is_set(conn_end->bridge) &&
			networks_have(part, conn_end->bridge)))
			return true;
	}
	return false;
}

/*
 * Returns true if the list has an INTERN_UNKNOWN_PODS, and the other end is an
 * unknown pod.
 */
static bool
has_unknown_pod(const struct intern *list, const struct connection *connection,
    enum direction direction)
{
	const struct conn_end *conn_end =
	    verdict_conn_end(connection, !direction);
	const struct intern *range =
	    verdict_conn_end(connection, direction)
		->pod->namespace->cluster
		->for_pods[ipaddr_is_set(conn_end->ipv6)];

	if (range == NULL ||
	    (conn_end->pod != NULL &&
		(conn_end->pod->address != NULL ||
		    conn_end->pod->host_network)))
		return false;
	for (uint32_t i = 0; i < list->nparts; i++)
		if (list->parts[i]->kind == INTERN_UNKNOWN_PODS)
			return networks_have(range, conn_end_address(conn_end));
	return false;
}

/*
 * Returns true if the ports include the connection's. A protocol or port of 0
 * in the connection matches any. For an unknown server, a named port matches
 * any number.
 */
static bool
port_matches(const struct intern *ports, const struct connection *connection,
    bool unknown_server)
{
	const struct range *ranges;
	uint16_t port;
	size_t n;

	if (ports->kind == INTERN_ANY_PORT)
		return true;
	if (connection->protocol != 0 &&
	    connection->protocol != ports_protocol(ports))
		return false;
	if (ports->kind == INTERN_NAMED_PORT && unknown_server)
		return true;
	if (ports->kind == INTERN_NAMED_PORT) {
		port = connection->server.pod == NULL ||
			connection->server.pod->host_network
		    ? 0
		    : pod_port(connection->server.pod, ports);
		return port != 0 &&
		    (connection->port == 0 || connection->port == port);
	}
	ranges = ports_ranges(ports, &n);
	return n == 0 || connection->port == 0 ||
	    ranges_have(ranges, n, connection->port);
}

static bool
rule_matches(const struct intern *rule, const struct connection *connection,
    enum direction direction)
{
	const struct intern *ports = rule->parts[1];
	bool unknown_pod =
	    has_unknown_pod(rule->parts[0], connection, direction);

	if (!unknown_pod &&
	    !peer_list_has(rule->parts[0],
		verdict_conn_end(connection, !direction), direction))
		return false;
	for (uint32_t i = 0; i < ports->nparts; i++)
		if (port_matches(ports->parts[i], connection,
			unknown_pod && direction == EGRESS))
			return true;
	return false;
}

/* Returns true if a DNS answer could make the rule match. */
static bool
may_match_by_dns(const struct intern *rule, const struct connection *connection)
{
	const struct intern *peers = rule->parts[0], *ports = rule->parts[1];
	const struct ipaddr addr = conn_end_address(&connection->server);
	/* index of the family's outside addresses in an INTERN_DOMAINS */
	const size_t family = ipaddr_is_ipv4(addr) ? 0 : 1;

	for (uint32_t i = 0; i < peers->nparts; i++) {
		if (peers->parts[i]->kind != INTERN_DOMAINS)
			continue;
		if (connection->server.name != NULL)
			return true;
		for (uint32_t j = 0; j < ports->nparts; j++)
			if (port_matches(ports->parts[j], connection, false))
				return ipaddr_is_dialable(addr) &&
				    networks_have(
					peers->parts[i]->parts[family], addr);
	}
	return false;
}

/* Returns the action of the tier's first matching rule, or POLICY_PASS. */
static enum policy_action
evaluate_tier(const struct connection *connection, enum direction direction,
    bool baseline, struct side *side)
{
	const struct pod *pod = verdict_conn_end(connection, direction)->pod;
	struct tier_walk walk = {
	    pod->namespace->cluster, pod, direction, baseline};
	const struct intern *rule;

	while ((rule = tiers_next(&walk)) != NULL) {
		if (side->named.rule == NULL &&
		    may_match_by_dns(rule, connection))
			side->named = (struct decider){walk.policy, rule};
		if (!rule_matches(rule, connection, direction))
			continue;
		side->tiers[baseline] = (struct decider){walk.policy, rule};
		/*
		 * Without a port, it is unknown whether this rule would match.
		 */
		side->needs_port |= connection->port == 0 &&
		    rule->parts[1]->parts[0]->kind != INTERN_ANY_PORT &&
		    tier_rule(rule)->row.action != POLICY_ACCEPT;
		return tier_rule(rule)->row.action;
	}
	return POLICY_PASS;
}

/* Evaluates the NetworkPolicies of the pod's namespace. */
static void
evaluate_namespace(const struct connection *connection,
    enum direction direction, struct side *side)
{
	const struct pod *pod = verdict_conn_end(connection, direction)->pod;
	struct policy *policy;

	if (pod->namespace->incomplete)
		side->verdict = VERDICT_REFUSED;
	RB_FOREACH(policy, policy_tree, &pod->namespace->policies) {
		const struct intern *rules = policy->spec.rules[direction];

		if (!policy_isolates(policy, pod, direction))
			continue;
		side->verdict = VERDICT_REFUSED;
		for (uint32_t i = 0; i < rules->nparts; i++) {
			if (!rule_matches(
				rules->parts[i], connection, direction))
				continue;
			side->verdict = VERDICT_ADMITTED;
			side->policy = policy;
			side->rule = i + 1;
			return;
		}
	}
}

/*
 * The first verdict wins, in this order: the tier Admin, NetworkPolicies, the
 * tier Baseline. Only a cluster policy's Deny can refuse the pod itself or its
 * node.
 */
struct side
verdict_side(const struct connection *connection, enum direction direction)
{
	const struct conn_end *own = verdict_conn_end(connection, direction);
	const struct conn_end *other = verdict_conn_end(connection, !direction);
	const struct pod *pod = own->pod;
	struct side side = {VERDICT_NO_POLICY};
	enum policy_action action;

	if (pod == NULL ||
	    (pod->address == NULL && pod->held == 0 && !pod->host_network))
		return (struct side){VERDICT_NO_POD};
	if (pod->host_network)
		return (struct side){VERDICT_HOST_NETWORK};
	if ((action = evaluate_tier(connection, direction, false, &side)) ==
	    POLICY_PASS) {
		evaluate_namespace(connection, direction, &side);
		if (side.verdict == VERDICT_NO_POLICY)
			action =
			    evaluate_tier(connection, direction, true, &side);
	}
	if (action != POLICY_PASS)
		side.verdict =
		    action == POLICY_ACCEPT ? VERDICT_ADMITTED : VERDICT_DENIED;
	if (side.verdict != VERDICT_REFUSED && action != POLICY_REFUSE)
		return side;
	/* These refusals spare the pod itself and its node. */
	if (other->addr == own->addr)
		side.verdict = VERDICT_ITSELF;
	else if (other->pod != NULL && other->pod->host_network &&
	    other->pod->node == pod->node)
		side.verdict = VERDICT_OWN_NODE;
	return side;
}

bool
verdict_passes(const struct connection *connection)
{
	return verdict_side(connection, EGRESS).verdict < VERDICT_REFUSED &&
	    verdict_side(connection, INGRESS).verdict < VERDICT_REFUSED;
}

const struct decider *
verdict_decider(const struct side *side)
{
	const struct decider *admin = &side->tiers[0];
	const struct decider *baseline = &side->tiers[1];
	const struct decider *last = baseline->rule != NULL ? baseline : admin;

	return last->rule != NULL && side->policy == NULL &&
		(side->verdict == VERDICT_ADMITTED ||
		    side->verdict == VERDICT_DENIED)
	    ? last
	    : NULL;
}
