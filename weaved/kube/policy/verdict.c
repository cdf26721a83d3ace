/*
 * verdict_side() decides for one end of a connection. The first step that gives
 * a verdict wins:
 *
 *  1. evaluate_tier() for Admin: the first matching rule, unless it is a Pass.
 *  2. evaluate_namespace(): if NetworkPolicies isolate the pod, the connection
 *     is admitted if one of their rules matches, and otherwise refused.
 *  3. evaluate_tier() for Baseline. If no rule decides, all is allowed.
 *
 * A "refusal" spares the pod itself and its node. It comes from step 2, or from
 * the POLICY_REFUSE that replaces an unsupported ingress rule. A POLICY_DENY
 * spares nobody.
 *
 * A rule matches if its peer list has the other end, and its port list has the
 * server's port (rule_matches()). Three facts may be unknown:
 *
 *   labels   They could not be read. The pod is then isolated, but counts as a
 *            peer only where the parser has asked for that; see may_match().
 *   the pod  No known pod has this address of the pods' range. The address
 *            then also matches an INTERN_UNKNOWN_PODS; see has_unknown_pod().
 *   DNS      The client may have got the server's address for an allowed name.
 *            may_match_by_dns() only notes such a rule in side->named, for
 *            explain.c. It never changes the verdict.
 */
#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/policy/verdict.h"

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

/* Returns true if an INTERN_PEER covers the namespace; see may_match(). */
static bool
peer_selects(
    const struct intern *peer, const struct namespace *namespace, bool maybe)
{
	const struct intern *namespaces = peer->parts[PEER_NAMESPACES];

	if (namespaces->kind == INTERN_TEXT)
		return namespaces == namespace->name;
	return may_match(namespaces, namespace->labels, maybe);
}

/* An INTERN_PEERS has data only as a marker for this case; see spec.h. */
static bool
matches_unknown_labels(const struct intern *peers)
{
	return peers->len > 0;
}

bool
peers_select(const struct intern *peers, const struct namespace *namespace)
{
	for (uint32_t i = 0; i < peers->nparts; i++)
		if (peer_selects(peers->parts[i], namespace,
			matches_unknown_labels(peers)))
			return true;
	return false;
}

static bool
peer_has_pod(const struct intern *peer, const struct pod *pod, bool maybe)
{
	return peer_selects(peer, pod->namespace, maybe) &&
	    may_match(peer->parts[PEER_PODS], pod->labels, maybe);
}

bool
peers_have(const struct intern *peers, const struct pod *pod)
{
	for (uint32_t i = 0; i < peers->nparts; i++)
		if (peer_has_pod(
			peers->parts[i], pod, matches_unknown_labels(peers)))
			return true;
	return false;
}

struct ipaddr
conn_end_address(const struct conn_end *conn_end)
{
	return ipaddr_is_set(conn_end->ipv6) ? conn_end->ipv6
					     : ipaddr_from_ipv4(conn_end->addr);
}

/* Returns true if a pattern of an INTERN_DOMAINS matches the name. */
static bool
domains_have(const struct intern *domains, const char *name)
{
	struct domain_id ids[DOMAIN_IDS_MAX];

	for (size_t n = domain_patterns(name, ids); n-- > 0;)
		for (uint32_t i = DOMAINS_FIRST_PATTERN; i < domains->nparts;
		    i++)
			if (memcmp(intern_data(domains->parts[i]), &ids[n],
				sizeof(*ids)) == 0)
				return true;
	return false;
}

/* Returns true if one item of an INTERN_PEER_LIST admits this end. */
static bool
peer_item_has(const struct intern *item, const struct conn_end *conn_end,
    enum direction direction)
{
	switch (item->kind) {
	case INTERN_EVERYBODY:
		return true;
	case INTERN_DOMAINS:
		return conn_end->name != NULL && !conn_end->unlearned &&
		    domains_have(item, conn_end->name);
	case INTERN_UNKNOWN_PODS:
		return false; /* see has_unknown_pod() */
	case INTERN_PEERS:
		return conn_end->pod != NULL &&
		    conn_end->pod->address != NULL &&
		    peers_have(item, conn_end->pod);
	default: /* INTERN_NETWORKS or INTERN_NETWORKS6 */
		if (networks_have(item, conn_end_address(conn_end)))
			return true;
		/* A node reaches pods from the address of its bridge. */
		return direction == INGRESS &&
		    ipaddr_is_set(conn_end->bridge) &&
		    (networks_have(item, conn_end->bridge) ||
			(conn_end->node != NULL &&
			    node_addresses_has_alias_in(conn_end->node, item)));
	}
}

static bool
peer_list_has(const struct intern *list, const struct conn_end *conn_end,
    enum direction direction)
{
	for (uint32_t i = 0; i < list->nparts; i++)
		if (peer_item_has(list->parts[i], conn_end, direction))
			return true;
	return false;
}

/* Returns the end opposite to the one that verdict_conn_end() returns. */
static const struct conn_end *
other_end(const struct connection *connection, enum direction direction)
{
	return direction == INGRESS ? &connection->client : &connection->server;
}

/*
 * Returns true if the list has an INTERN_UNKNOWN_PODS, and the other end is an
 * unknown pod.
 */
static bool
has_unknown_pod(const struct intern *list, const struct connection *connection,
    enum direction direction)
{
	const struct pod *own = verdict_conn_end(connection, direction)->pod;
	const struct conn_end *other = other_end(connection, direction);
	const bool is_ipv6 = ipaddr_is_set(other->ipv6);
	const struct intern *range = own->namespace->cluster->for_pods[is_ipv6];
	const bool is_known = other->pod != NULL &&
	    (other->pod->address != NULL || other->pod->host_network);

	if (range == NULL || is_known)
		return false;
	for (uint32_t i = 0; i < list->nparts; i++)
		if (list->parts[i]->kind == INTERN_UNKNOWN_PODS)
			return networks_have(range, conn_end_address(other));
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
	const struct pod *server = connection->server.pod;
	const struct interval *ranges;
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
		if (server == NULL || server->host_network)
			return false;
		port = pod_port(server, ports);
		return port != 0 &&
		    (connection->port == 0 || connection->port == port);
	}
	ranges = ports_ranges(ports, &n);
	return n == 0 || connection->port == 0 ||
	    ranges_have(ranges, n, connection->port);
}

bool
verdict_rule_has_peer(const struct intern *rule,
    const struct connection *connection, enum direction direction)
{
	return peer_list_has(rule->parts[RULE_PEER_LIST],
	    other_end(connection, direction), direction);
}

/* Returns true if the rule has both the other end and the server's port. */
static bool
rule_matches(const struct intern *rule, const struct connection *connection,
    enum direction direction)
{
	const struct intern *peers = rule->parts[RULE_PEER_LIST];
	const struct intern *ports = rule->parts[RULE_PORT_LIST];
	const bool unknown_pod = has_unknown_pod(peers, connection, direction);
	const bool unknown_server = unknown_pod && direction == EGRESS;

	if (!unknown_pod && !verdict_rule_has_peer(rule, connection, direction))
		return false;
	for (uint32_t i = 0; i < ports->nparts; i++)
		if (port_matches(ports->parts[i], connection, unknown_server))
			return true;
	return false;
}

/* Returns true if a DNS answer could make the rule match. */
static bool
may_match_by_dns(const struct intern *rule, const struct connection *connection)
{
	const struct intern *peers = rule->parts[RULE_PEER_LIST];
	const struct intern *ports = rule->parts[RULE_PORT_LIST];
	const struct ipaddr addr = conn_end_address(&connection->server);
	const size_t outside =
	    ipaddr_is_ipv4(addr) ? DOMAINS_OUTSIDE_IPV4 : DOMAINS_OUTSIDE_IPV6;

	for (uint32_t i = 0; i < peers->nparts; i++) {
		if (peers->parts[i]->kind != INTERN_DOMAINS)
			continue;
		if (connection->server.name != NULL)
			return true;
		for (uint32_t j = 0; j < ports->nparts; j++)
			if (port_matches(ports->parts[j], connection, false))
				return ipaddr_is_dialable(addr) &&
				    networks_have(
					peers->parts[i]->parts[outside], addr);
	}
	return false;
}

/* An INTERN_ANY_PORT is always the only item of its list. */
static bool
covers_all_ports(const struct intern *rule)
{
	const struct intern *ports = rule->parts[RULE_PORT_LIST];

	return ports->parts[0]->kind == INTERN_ANY_PORT;
}

/*
 * Returns the action of the tier's first matching rule, or POLICY_PASS if none
 * matches. Records that rule in side->tiers, and may set side->named and
 * side->needs_port.
 */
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
		    !covers_all_ports(rule) &&
		    tier_rule(rule)->row.action != POLICY_ACCEPT;
		return tier_rule(rule)->row.action;
	}
	return POLICY_PASS;
}

/*
 * Sets side->verdict by the NetworkPolicies of the pod's namespace, or leaves
 * it if none isolates the pod. A namespace whose policies are not all known
 * isolates all its pods.
 */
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

/* Takes the steps at the top of this file. */
struct side
verdict_side(const struct connection *connection, enum direction direction)
{
	const struct conn_end *own = verdict_conn_end(connection, direction);
	const struct conn_end *other = other_end(connection, direction);
	const struct pod *pod = own->pod;
	struct side side = {VERDICT_NO_POLICY};
	enum policy_action action;

	/* A running pod has an address, a port, or its node's network. */
	if (pod == NULL ||
	    (pod->address == NULL && pod->held == 0 && !pod->host_network))
		return (struct side){VERDICT_NO_POD};
	if (pod->host_network)
		return (struct side){VERDICT_HOST_NETWORK};
	action = evaluate_tier(connection, direction, false, &side);
	if (action == POLICY_PASS) {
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
	return !verdict_refuses(verdict_side(connection, EGRESS).verdict) &&
	    !verdict_refuses(verdict_side(connection, INGRESS).verdict);
}

const struct decider *
verdict_decider(const struct side *side)
{
	const struct decider *admin = &side->tiers[0];
	const struct decider *baseline = &side->tiers[1];
	const struct decider *last = baseline->rule != NULL ? baseline : admin;

	if (last->rule == NULL || side->policy != NULL)
		return NULL;
	if (side->verdict != VERDICT_ADMITTED &&
	    side->verdict != VERDICT_DENIED)
		return NULL;
	return last;
}
