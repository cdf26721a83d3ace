#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/kube/policy/verdict.h"

static bool peer_selects(const struct term *, const struct namespace *);
static bool peer_is(const struct term *, const struct pod *);
static bool peer_list_has(
    const struct term *, const struct party *, enum direction);
static bool port_admits(const struct term *, const struct connection *);
static bool rule_admits(
    const struct term *, const struct connection *, enum direction);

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
 * While we do not know the labels of the pod's namespace, we assume that no
 * selector matches them, except the one that selects all namespaces.
 */
static bool
peer_selects(const struct term *peer, const struct namespace *namespace)
{
	const struct term *namespaces = peer->parts[0];

	if (namespaces->kind == TERM_TEXT)
		return namespaces == namespace->name;
	return namespaces->nparts == 0 ||
	    (namespace->labels != NULL &&
		selector_matches(namespaces, namespace->labels));
}

bool
peers_select(const struct term *peers, const struct namespace *namespace)
{
	for (uint32_t i = 0; i < peers->nparts; i++)
		if (peer_selects(peers->parts[i], namespace))
			return true;
	return false;
}

static bool
peer_is(const struct term *peer, const struct pod *pod)
{
	return peer_selects(peer, pod->namespace) &&
	    (peer->parts[1]->nparts == 0 ||
		selector_matches(peer->parts[1], pod->labels));
}

bool
peers_have(const struct term *peers, const struct pod *pod)
{
	for (uint32_t i = 0; i < peers->nparts; i++)
		if (peer_is(peers->parts[i], pod))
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
peer_list_has(const struct term *list, const struct party *party,
    enum direction direction)
{
	for (uint32_t i = 0; i < list->nparts; i++) {
		const struct term *part = list->parts[i];

		if (part->kind == TERM_EVERYBODY)
			return true;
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

static bool
port_admits(const struct term *ports, const struct connection *connection)
{
	const struct range *ranges;
	uint16_t port;
	size_t n;

	if (ports->kind == TERM_ANY_PORT)
		return true;
	if (connection->protocol != 0 &&
	    connection->protocol != ports_protocol(ports))
		return false;
	if (ports->kind == TERM_NAMED_PORT) {
		port = connection->server.pod == NULL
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

	if (!peer_list_has(rule->parts[0],
		direction == INGRESS ? &connection->client
				     : &connection->server,
		direction))
		return false;
	for (uint32_t i = 0; i < ports->nparts; i++)
		if (port_admits(ports->parts[i], connection))
			return true;
	return false;
}

struct opinion
verdict_side(const struct connection *connection, enum direction direction)
{
	bool ingress = direction == INGRESS;
	const struct party *own =
	    ingress ? &connection->server : &connection->client;
	const struct party *other =
	    ingress ? &connection->client : &connection->server;
	const struct pod *pod = own->pod;
	struct opinion opinion = {VERDICT_NO_POLICY};
	struct policy *policy;

	if (pod == NULL ||
	    (pod->address == NULL && pod->held == 0 && !pod->host_network))
		return (struct opinion){VERDICT_NO_POD};
	if (pod->host_network)
		return (struct opinion){VERDICT_HOST_NETWORK};
	if (pod->namespace->incomplete)
		opinion.verdict = VERDICT_REFUSED;
	RB_FOREACH(policy, policy_tree, &pod->namespace->policies) {
		const struct term *rules = policy->spec.rules[direction];

		if (!policy_isolates(policy, pod, direction))
			continue;
		opinion.verdict = VERDICT_REFUSED;
		for (uint32_t i = 0; i < rules->nparts; i++)
			if (rule_admits(rules->parts[i], connection, direction))
				return (struct opinion){
				    VERDICT_ADMITTED, policy, i + 1};
	}
	if (opinion.verdict == VERDICT_NO_POLICY)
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
	return verdict_side(connection, EGRESS).verdict != VERDICT_REFUSED &&
	    verdict_side(connection, INGRESS).verdict != VERDICT_REFUSED;
}
