#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/policy/verdict.h"

static bool may_match(const struct term *, const struct term *, bool);
static bool peer_selects(const struct term *, const struct namespace *, bool);
static bool peer_is(const struct term *, const struct pod *, bool);
static bool peer_list_has(
    const struct term *, const struct party *, enum direction);
static bool domains_have(const struct term *, const char *);
static bool may_name(const struct term *, const struct connection *);
static bool has_stranger(
    const struct term *, const struct connection *, enum direction);
static bool port_admits(const struct term *, const struct connection *, bool);
static bool rule_admits(
    const struct term *, const struct connection *, enum direction);
static enum policy_action judge_tier(
    const struct connection *, enum direction, bool, struct opinion *);
static void judge_namespace(
    const struct connection *, enum direction, struct opinion *);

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
may_match(const struct term *selector, const struct term *labels, bool maybe)
{
	if (selector->nparts == 0)
		return true;
	return labels == NULL || labels_unknown(labels)
	    ? maybe
	    : selector_matches(selector, labels);
}

static bool
peer_selects(
    const struct term *peer, const struct namespace *namespace, bool maybe)
{
	const struct term *namespaces = peer->parts[0];

	if (namespaces->kind == TERM_TEXT)
		return namespaces == namespace->name;
	return may_match(namespaces, namespace->labels, maybe);
}

bool
peers_select(const struct term *peers, const struct namespace *namespace)
{
	for (uint32_t i = 0; i < peers->nparts; i++)
		if (peer_selects(peers->parts[i], namespace, peers->len > 0))
			return true;
	return false;
}

static bool
peer_is(const struct term *peer, const struct pod *pod, bool maybe)
{
	return peer_selects(peer, pod->namespace, maybe) &&
	    may_match(peer->parts[1], pod->labels, maybe);
}

bool
peers_have(const struct term *peers, const struct pod *pod)
{
	for (uint32_t i = 0; i < peers->nparts; i++)
		if (peer_is(peers->parts[i], pod, peers->len > 0))
			return true;
	return false;
}

struct ipaddr
party_address(const struct party *party)
{
	return ipaddr_is_set(party->ipv6) ? party->ipv6
					  : ipaddr_from_ipv4(party->addr);
}

static bool
domains_have(const struct term *domains, const char *name)
{
	struct domain_id ids[DOMAIN_IDS_MAX];

	for (size_t n = domain_patterns(name, ids); n-- > 0;)
		for (uint32_t i = 2; i < domains->nparts; i++)
			if (memcmp(term_data(domains->parts[i]), &ids[n],
				sizeof(*ids)) == 0)
				return true;
	return false;
}

static bool
peer_list_has(const struct term *list, const struct party *party,
    enum direction direction)
{
	for (uint32_t i = 0; i < list->nparts; i++) {
		const struct term *part = list->parts[i];

		if (part->kind == TERM_EVERYBODY)
			return true;
		if (part->kind == TERM_DOMAINS && party->name != NULL &&
		    domains_have(part, party->name))
			return true;
		if (part->kind == TERM_STRANGERS || part->kind == TERM_DOMAINS)
			continue;
		if (part->kind == TERM_PEERS) {
			if (party->pod != NULL && party->pod->address != NULL &&
			    peers_have(part, party->pod))
				return true;
			continue;
		}
		if (networks_have(part, party_address(party)) ||
		    (direction == INGRESS && ipaddr_is_set(party->bridge) &&
			networks_have(part, party->bridge)))
			return true;
	}
	return false;
}

/*
 * Returns true if the list has a TERM_STRANGERS, and the other end is an
 * unknown pod.
 */
static bool
has_stranger(const struct term *list, const struct connection *connection,
    enum direction direction)
{
	const struct party *party = verdict_party(connection, !direction);
	const struct term *range =
	    verdict_party(connection, direction)
		->pod->namespace->cluster->for_pods[ipaddr_is_set(party->ipv6)];

	if (range == NULL ||
	    (party->pod != NULL &&
		(party->pod->address != NULL || party->pod->host_network)))
		return false;
	for (uint32_t i = 0; i < list->nparts; i++)
		if (list->parts[i]->kind == TERM_STRANGERS)
			return networks_have(range, party_address(party));
	return false;
}

/*
 * If "unknown" is true, the server is unknown, so a named port matches any
 * number.
 */
static bool
port_admits(
    const struct term *ports, const struct connection *connection, bool unknown)
{
	const struct range *ranges;
	uint16_t port;
	size_t n;

	if (ports->kind == TERM_ANY_PORT)
		return true;
	if (connection->protocol != 0 &&
	    connection->protocol != ports_protocol(ports))
		return false;
	if (ports->kind == TERM_NAMED_PORT && unknown)
		return true;
	if (ports->kind == TERM_NAMED_PORT) {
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
rule_admits(const struct term *rule, const struct connection *connection,
    enum direction direction)
{
	const struct term *ports = rule->parts[1];
	bool stranger = has_stranger(rule->parts[0], connection, direction);

	if (!stranger &&
	    !peer_list_has(rule->parts[0],
		verdict_party(connection, !direction), direction))
		return false;
	for (uint32_t i = 0; i < ports->nparts; i++)
		if (port_admits(ports->parts[i], connection,
			stranger && direction == EGRESS))
			return true;
	return false;
}

/* Returns true if a DNS answer could make the rule match. */
static bool
may_name(const struct term *rule, const struct connection *connection)
{
	const struct term *peers = rule->parts[0], *ports = rule->parts[1];
	const struct ipaddr addr = party_address(&connection->server);

	for (uint32_t i = 0; i < peers->nparts; i++) {
		if (peers->parts[i]->kind != TERM_DOMAINS)
			continue;
		if (connection->server.name != NULL)
			return true;
		for (uint32_t j = 0; j < ports->nparts; j++)
			if (port_admits(ports->parts[j], connection, false))
				return ipaddr_is_dialable(addr) &&
				    networks_have(
					peers->parts[i]
					    ->parts[!ipaddr_is_ipv4(addr)],
					addr);
	}
	return false;
}

/* Returns the action of the tier's first matching rule, or POLICY_PASS. */
static enum policy_action
judge_tier(const struct connection *connection, enum direction direction,
    bool baseline, struct opinion *opinion)
{
	const struct pod *pod = verdict_party(connection, direction)->pod;
	struct tier_walk walk = {
	    pod->namespace->cluster, pod, direction, baseline};
	const struct term *rule;

	while ((rule = tiers_next(&walk)) != NULL) {
		if (opinion->named.rule == NULL && may_name(rule, connection))
			opinion->named = (struct decider){walk.policy, rule};
		if (!rule_admits(rule, connection, direction))
			continue;
		opinion->tiers[baseline] = (struct decider){walk.policy, rule};
		opinion->needs_port |= connection->port == 0 &&
		    rule->parts[1]->parts[0]->kind != TERM_ANY_PORT &&
		    tier_rule(rule)->row.action != POLICY_ACCEPT;
		return tier_rule(rule)->row.action;
	}
	return POLICY_PASS;
}

static void
judge_namespace(const struct connection *connection, enum direction direction,
    struct opinion *opinion)
{
	const struct pod *pod = verdict_party(connection, direction)->pod;
	struct policy *policy;

	if (pod->namespace->incomplete)
		opinion->verdict = VERDICT_REFUSED;
	RB_FOREACH(policy, policy_tree, &pod->namespace->policies) {
		const struct term *rules = policy->spec.rules[direction];

		if (!policy_isolates(policy, pod, direction))
			continue;
		opinion->verdict = VERDICT_REFUSED;
		for (uint32_t i = 0; i < rules->nparts; i++) {
			if (!rule_admits(
				rules->parts[i], connection, direction))
				continue;
			opinion->verdict = VERDICT_ADMITTED;
			opinion->policy = policy;
			opinion->rule = i + 1;
			return;
		}
	}
}

struct opinion
verdict_side(const struct connection *connection, enum direction direction)
{
	const struct party *own = verdict_party(connection, direction);
	const struct party *other = verdict_party(connection, !direction);
	const struct pod *pod = own->pod;
	struct opinion opinion = {VERDICT_NO_POLICY};
	enum policy_action action;

	if (pod == NULL ||
	    (pod->address == NULL && pod->held == 0 && !pod->host_network))
		return (struct opinion){VERDICT_NO_POD};
	if (pod->host_network)
		return (struct opinion){VERDICT_HOST_NETWORK};
	if ((action = judge_tier(connection, direction, false, &opinion)) ==
	    POLICY_PASS) {
		judge_namespace(connection, direction, &opinion);
		if (opinion.verdict == VERDICT_NO_POLICY)
			action =
			    judge_tier(connection, direction, true, &opinion);
	}
	if (action != POLICY_PASS)
		opinion.verdict =
		    action == POLICY_ACCEPT ? VERDICT_ADMITTED : VERDICT_DENIED;
	if (opinion.verdict != VERDICT_REFUSED && action != POLICY_REFUSE)
		return opinion;
	if (other->addr == own->addr)
		opinion.verdict = VERDICT_ITSELF;
	else if (other->pod != NULL && other->pod->host_network &&
	    other->pod->node == pod->node)
		opinion.verdict = VERDICT_OWN_NODE;
	return opinion;
}

bool
verdict_passes(const struct connection *connection)
{
	return verdict_side(connection, EGRESS).verdict < VERDICT_REFUSED &&
	    verdict_side(connection, INGRESS).verdict < VERDICT_REFUSED;
}

const struct decider *
verdict_decider(const struct opinion *opinion)
{
	const struct decider *last =
	    &opinion->tiers[opinion->tiers[1].rule != NULL];

	return last->rule != NULL && opinion->policy == NULL &&
		(opinion->verdict == VERDICT_ADMITTED ||
		    opinion->verdict == VERDICT_DENIED)
	    ? last
	    : NULL;
}
