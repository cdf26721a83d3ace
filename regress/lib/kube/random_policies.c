#include "regress/lib/kube/random_policies.h"

#include <stdbool.h>
#include <stdio.h>

static uint32_t state;

static json_t *random_peer(void);
static json_t *random_port(void);
static json_t *random_rules(const char *);
static json_t *random_tier_peer(bool);
static json_t *random_protocol(void);
static json_t *random_tier_rules(bool);

void
random_seed(uint32_t seed)
{
	state = seed;
}

unsigned
random_pick(unsigned bound)
{
	state = state * 1664525 + 1013904223;
	return (state >> 8) % bound;
}

json_t *
random_labels(void)
{
	static const char *const keys[] = {"k", "l"},
				 *values[] = {"", "1", "2"};
	json_t *labels = json_object();

	for (size_t i = 0; i < 2; i++)
		if (random_pick(3) > 0)
			json_object_set_new(labels, keys[i],
			    json_string(values[random_pick(3)]));
	return labels;
}

json_t *
random_selector(void)
{
	static const char *const operators[] = {
	    "In", "NotIn", "Exists", "DoesNotExist"};
	unsigned relation = random_pick(4);
	json_t *expression;

	if (random_pick(3) == 0)
		return json_object();
	if (random_pick(3) == 0)
		return json_pack("{s:o}", "matchLabels", random_labels());
	expression = json_pack("{s:s, s:s}", "key", random_pick(2) ? "k" : "l",
	    "operator", operators[relation]);
	if (relation < 2)
		json_object_set_new(expression, "values",
		    json_pack("[s, s]", random_pick(2) ? "" : "1",
			random_pick(2) ? "1" : "2"));
	return json_pack("{s:[o]}", "matchExpressions", expression);
}

static json_t *
random_peer(void)
{
	json_t *peer = json_object();
	unsigned kind = random_pick(4);
	char cidr[32];

	if (kind == 0 && random_pick(3) == 0) {
		snprintf(cidr, sizeof(cidr), "fd00:32::a20:%x0%u/%u",
		    random_pick(3), random_pick(8),
		    random_pick(2) ? 120 : random_pick(129));
		json_object_set_new(peer, "ipBlock",
		    json_pack("{s:s, s:[s]}", "cidr", cidr, "except",
			"fd00:32::a20:202/127"));
		return peer;
	}
	if (kind == 0) {
		snprintf(cidr, sizeof(cidr), "10.32.%u.%u/%u", random_pick(3),
		    random_pick(8), random_pick(2) ? 24 : 16 + random_pick(17));
		json_object_set_new(peer, "ipBlock",
		    json_pack("{s:s, s:[s]}", "cidr", cidr, "except",
			"10.32.1.2/31"));
		return peer;
	}
	if (kind != 1)
		json_object_set_new(peer, "podSelector", random_selector());
	if (kind != 2)
		json_object_set_new(
		    peer, "namespaceSelector", random_selector());
	return peer;
}

static json_t *
random_port(void)
{
	static const char *const protocols[] = {"TCP", "UDP"};
	json_t *port =
	    json_pack("{s:s}", "protocol", protocols[random_pick(2)]);
	unsigned kind = random_pick(4);

	if (kind == 0)
		json_object_set_new(port, "port", json_string("web"));
	else if (kind > 1)
		json_object_set_new(
		    port, "port", json_integer(80 + random_pick(3)));
	if (kind == 3)
		json_object_set_new(port, "endPort", json_integer(83));
	return port;
}

static json_t *
random_rules(const char *peers)
{
	json_t *rules = json_array(), *rule;

	for (unsigned i = random_pick(3); i > 0; i--) {
		rule = json_object();
		if (random_pick(4) > 0)
			json_object_set_new(rule, peers,
			    json_pack("[o, o]", random_peer(), random_peer()));
		if (random_pick(2) > 0)
			json_object_set_new(rule, "ports",
			    json_pack("[o, o]", random_port(), random_port()));
		json_array_append_new(rules, rule);
	}
	return rules;
}

json_t *
random_spec(void)
{
	json_t *spec = json_object();

	json_object_set_new(spec, "podSelector", random_selector());
	json_object_set_new(spec, "ingress", random_rules("from"));
	json_object_set_new(spec, "egress", random_rules("to"));
	return spec;
}

static json_t *
random_tier_peer(bool egress)
{
	unsigned kind = random_pick(egress ? 5 : 2);
	json_t *namespaces = random_selector();

	if (kind == 0)
		return json_pack("{s:o}", "namespaces", namespaces);
	if (kind == 1)
		return json_pack("{s:{s:o, s:o}}", "pods", "namespaceSelector",
		    namespaces, "podSelector", random_selector());
	if (kind == 2)
		return json_pack("{s:o}", "nodes", namespaces);
	json_decref(namespaces);
	return json_pack("{s:[o]}", "networks",
	    kind == 3 ? json_sprintf("10.32.%u.0/%u", 1 + random_pick(2),
			    random_pick(2) ? 24 : 30)
		      : json_sprintf("fd00:32::a20:%u00/%u", 1 + random_pick(2),
			    random_pick(2) ? 120 : 126));
}

static json_t *
random_protocol(void)
{
	const char *protocol = random_pick(2) ? "tcp" : "udp";
	unsigned kind = random_pick(3), port = 80 + random_pick(3);

	if (kind == 0)
		return json_pack("{s:s}", "destinationNamedPort", "web");
	return json_pack("{s:{s:o}}", protocol, "destinationPort",
	    kind == 1 ? json_pack("{s:i}", "number", port)
		      : json_pack("{s:{s:i, s:i}}", "range", "start", port,
			    "end", 83));
}

static json_t *
random_tier_rules(bool egress)
{
	static const char *const actions[] = {"Accept", "Deny", "Pass"};
	json_t *rules = json_array(), *rule, *peers;

	for (unsigned i = random_pick(4); i > 0; i--) {
		peers = json_array();
		for (unsigned j = 1 + random_pick(2); j > 0; j--)
			json_array_append_new(peers,
			    random_pick(40) == 0 ? json_object()
						 : random_tier_peer(egress));
		rule = json_pack("{s:s, s:o}", "action",
		    actions[random_pick(3)], egress ? "to" : "from", peers);
		if (random_pick(2) > 0)
			json_object_set_new(rule, "protocols",
			    json_pack("[o]", random_protocol()));
		json_array_append_new(rules, rule);
	}
	return rules;
}

json_t *
random_tier_spec(void)
{
	json_t *spec =
	    json_pack("{s:s}", "tier", random_pick(2) ? "Admin" : "Baseline");

	json_object_set_new(spec, "priority", json_integer(random_pick(3)));
	json_object_set_new(spec, "subject", random_tier_peer(false));
	json_object_set_new(spec, "ingress", random_tier_rules(false));
	json_object_set_new(spec, "egress", random_tier_rules(true));
	return spec;
}
