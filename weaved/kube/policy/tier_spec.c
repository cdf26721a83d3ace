/*
 * Parses a ClusterNetworkPolicy. rule_parse() turns each of its rules into
 * these INTERN_RULEs; tier_spec.h gives the reason:
 *
 *   action   if understood                        otherwise
 *   Accept   Accept for certain matches           nothing
 *   Deny     Deny for possible matches            Deny for everything
 *   Pass     Pass for certain matches, then       Deny for everything
 *            Deny for possible ones
 *   other                                         Deny for everything
 *
 * "Possible" matches include those whose labels are unknown; see peers.maybe.
 *
 * There are two kinds of failure. A parser that does not understand its JSON
 * returns false or clears *understood, and the policy is kept. Lack of memory
 * sets a builder's "failed" or gives NULL, and tier_spec_parse() fails.
 */
#include <sys/socket.h>

#include <string.h>

#include "weaved/kube/nodes/nodes.h"
#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/kube/policy/tier_spec.h"

#define RULE_NAME_MAX 101 /* with NUL, bytes */

/* The peers of a rule, or the "subject": the pods to which a policy applies. */
struct peers {
	struct builder pods, ipv4, ipv6;
	bool maybe; /* include those whose labels are unknown */
};

struct node_list {
	struct cluster *cluster;
	struct builder builder;
};

/* Returns true for an object with no other keys than these. */
static bool
has_only(const json_t *object, const char *const *keys)
{
	size_t n = 0;

	for (; *keys != NULL; keys++)
		if (json_object_get(object, *keys) != NULL)
			n++;
	return json_is_object(object) && n == json_object_size(object);
}

#define HAS_ONLY(object, ...) \
	has_only((object), (const char *const[]){__VA_ARGS__, NULL})

static bool
is_word(const json_t *object, const char *key, const char *word)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text != NULL && strcmp(text, word) == 0;
}

/* Returns the selector that matches everything. */
static struct intern *
select_all(struct interns *interns)
{
	return selector_parse(interns, NULL);
}

/*
 * Like selector_parse(), but treats a missing selector, or one with an
 * unexpected key, as unknown.
 */
static struct intern *
strict_selector(struct interns *interns, json_t *json)
{
	return selector_parse(interns,
	    HAS_ONLY(json, "matchLabels", "matchExpressions") ? json
							      : json_false());
}

/*
 * Adds an INTERN_PEER for an item with "namespaces" or "pods". Returns false if
 * the item is not understood.
 */
static bool
pods_parse(const json_t *item, struct peers *peers)
{
	json_t *pods = json_object_get(item, "pods");
	struct interns *interns = peers->pods.interns;
	struct builder builder = {interns};
	struct intern *peer, *namespace_selector, *pod_selector;

	if (json_object_size(item) != 1)
		return false;
	if (pods == NULL) {
		namespace_selector = strict_selector(
		    interns, json_object_get(item, "namespaces"));
		pod_selector = select_all(interns);
	} else {
		json_t *namespaces = json_object_get(pods, "namespaceSelector");

		if (!HAS_ONLY(pods, "namespaceSelector", "podSelector"))
			return false;
		namespace_selector = namespaces == NULL
		    ? select_all(interns)
		    : strict_selector(interns, namespaces);
		pod_selector = strict_selector(
		    interns, json_object_get(pods, "podSelector"));
	}
	builder_add(&builder, namespace_selector);
	builder_add(&builder, pod_selector);
	peer = builder_finish(&builder, INTERN_PEER);
	if (peer != NULL &&
	    (labels_unknown(peer->parts[PEER_NAMESPACES]) ||
		labels_unknown(peer->parts[PEER_PODS]))) {
		intern_unref(interns, peer);
		return false;
	}
	builder_add(&peers->pods, peer);
	return true;
}

static struct intern *
pods_finish(struct peers *peers)
{
	builder_sort(&peers->pods);
	if (peers->maybe)
		/* Any data makes unknown labels match; see spec.h. */
		builder_add_data(&peers->pods, "?", 1);
	return builder_finish(&peers->pods, INTERN_PEERS);
}

/* Returns the peer for addresses of the pods' range that no known pod has. */
static struct intern *
unknown_pods_new(struct interns *interns)
{
	struct peers all = {{interns}, .maybe = true};
	struct builder peer = {interns}, unknown_pods = {interns};

	builder_add(&peer, select_all(interns));
	builder_add(&peer, select_all(interns));
	builder_add(&all.pods, builder_finish(&peer, INTERN_PEER));
	builder_add(&unknown_pods, pods_finish(&all));
	return builder_finish(&unknown_pods, INTERN_UNKNOWN_PODS);
}

/*
 * Adds an INTERN_NODE: its only part is the node's labels, and its data is an
 * array of struct ipaddr. The node's address in the overlay counts, too,
 * because pods can reach the node's programs there.
 */
static void
add_node(const struct node_info *info, const char *detail, void *arg)
{
	json_t *json = json_loads(detail, 0, NULL), *entry;
	struct node_list *list = arg;
	struct builder node = {list->builder.interns};
	struct ipnet addr6 =
	    ip6_embed(&list->cluster->ip6map, info->bridge, 32);
	struct ipaddr addr = ipaddr_from_ipv4(info->bridge);
	struct intern *labels =
	    labels_parse(node.interns, json_object_get(json, "labels"));
	size_t i;

	if (labels != NULL && labels_unknown(labels))
		strlcpy(list->cluster->unread_node, info->name,
		    sizeof(list->cluster->unread_node));
	builder_add(&node, labels);
	if (info->bridge != 0)
		builder_add_data(&node, &addr, sizeof(addr));
	if (info->bridge != 0 && addr6.family != 0)
		builder_add_data(&node, addr6.bytes, sizeof(addr));
	json_array_foreach(json_object_get(json, "addresses"), i, entry)
		if (ipaddr_parse(json_string_value(entry), &addr))
			builder_add_data(&node, &addr, sizeof(addr));
	node.failed |= json == NULL;
	builder_add(&list->builder, builder_finish(&node, INTERN_NODE));
	json_decref(json);
}

/* Returns true if the selector matches an INTERN_NODE; see peers.maybe. */
static bool
node_matches(
    const struct intern *selector, const struct intern *node, bool maybe)
{
	const struct intern *labels = node->parts[0];

	/* An empty selector matches all nodes, even unknown labels. */
	if (selector->nparts == 0)
		return true;
	return labels_unknown(labels) ? maybe
				      : selector_matches(selector, labels);
}

/*
 * Adds the addresses of the nodes that the selector matches. Returns false if
 * the selector is not understood.
 */
static bool
nodes_parse(struct cluster *cluster, json_t *json, struct peers *peers)
{
	struct intern *selector = strict_selector(cluster->interns, json);
	struct node_list list = {cluster, {cluster->interns}};
	const bool understood = selector == NULL || !labels_unknown(selector);

	/* Intern the nodes once, for all policies. */
	if (cluster->node_peers == NULL) {
		if (cluster->nodes != NULL)
			nodes_each(cluster->nodes, add_node, &list);
		cluster->node_peers =
		    builder_finish(&list.builder, INTERN_NODES);
	}
	peers->ipv4.failed |= selector == NULL || cluster->node_peers == NULL;
	for (uint32_t i = 0;
	    !peers->ipv4.failed && i < cluster->node_peers->nparts; i++) {
		const struct intern *node = cluster->node_peers->parts[i];
		const struct ipaddr *addrs = intern_data(node);

		if (!node_matches(selector, node, peers->maybe))
			continue;
		for (size_t j = 0; j < node->len / sizeof(*addrs); j++)
			networks_add(ipaddr_is_ipv4(addrs[j]) ? &peers->ipv4
							      : &peers->ipv6,
			    addrs[j], addrs[j]);
	}
	intern_unref(cluster->interns, selector);
	return understood;
}

/* Adds a list of CIDRs. Returns false if it is empty, or if one is invalid. */
static bool
networks_list_parse(json_t *list, struct peers *peers)
{
	bool understood = json_array_size(list) > 0;

	for (size_t i = 0; i < json_array_size(list); i++) {
		json_t *block =
		    json_pack("{s:O}", "cidr", json_array_get(list, i));
		size_t before = peers->ipv4.len + peers->ipv6.len;

		networks_parse(block, &peers->ipv4, &peers->ipv6);
		understood &= peers->ipv4.len + peers->ipv6.len > before;
		json_decref(block);
	}
	return understood;
}

/*
 * Returns the addresses of a family except those of nodes and pods. Whoever
 * controls a DNS name must not be able to admit these, because Accept overrides
 * later rules.
 */
static struct intern *
outside_new(struct cluster *cluster, bool ipv6)
{
	struct interns *interns = cluster->interns;
	const struct ipnet pods = ipv6
	    ? ip6map_subnet(&cluster->ip6map)
	    : ipnet_from_ipv4(cluster->range.addr, cluster->range.len);
	struct peers nodes = {{interns}, {interns}, {interns}};
	struct builder outside = {interns},
		       *inside = ipv6 ? &nodes.ipv6 : &nodes.ipv4;
	json_t *all = json_object();

	/*
	 * "inside" gets all nodes, by an empty selector, and the pods' range.
	 */
	outside.failed = !nodes_parse(cluster, all, &nodes);
	if (pods.family != 0 && cluster->range.len != 0)
		networks_add_except(inside, &pods, &(struct builder){interns});
	outside.failed |= nodes.ipv4.failed || nodes.ipv6.failed;
	networks_add_except(
	    &outside, &(struct ipnet){ipv6 ? AF_INET6 : AF_INET}, inside);
	builder_discard(&nodes.ipv4);
	builder_discard(&nodes.ipv6);
	json_decref(all);
	return networks_finish(
	    &outside, ipv6 ? INTERN_NETWORKS6 : INTERN_NETWORKS);
}

/* Adds an INTERN_DOMAINS. Returns false unless all patterns are understood. */
static bool
domains_parse(
    struct cluster *cluster, const json_t *list, struct builder *peers)
{
	struct builder domains = {cluster->interns},
		       domain = {cluster->interns};
	struct domain_pattern pattern;
	size_t i;

	builder_add(&domains, outside_new(cluster, false));
	builder_add(&domains, outside_new(cluster, true));
	for (i = 0; domain_parse_pattern(
		 json_string_value(json_array_get(list, i)), &pattern);
	    i++) {
		builder_add_data(&domain, &pattern, sizeof(pattern));
		builder_add(&domains, builder_finish(&domain, INTERN_DOMAIN));
	}
	builder_add(peers, builder_finish(&domains, INTERN_DOMAINS));
	return i > 0 && i == json_array_size(list);
}

/*
 * Returns the value of "key" if that is the item's only key, otherwise NULL.
 * Only egress rules may have peers that stand for addresses.
 */
static json_t *
address_peer(const json_t *item, const char *key, enum direction direction)
{
	if (direction != EGRESS || json_object_size(item) != 1)
		return NULL;
	return json_object_get(item, key);
}

/*
 * Returns the INTERN_PEER_LIST for "from" or "to", and clears *understood
 * unless all of it is understood. "action" says which peers count:
 *
 *   POLICY_ACCEPT  certain matches, for an Accept or for the Pass itself
 *   POLICY_DENY    possible matches, and unknown pods if the list selects pods
 *   POLICY_PASS    the same, for the Deny that follows a Pass. On ingress it
 *                  omits unknown pods, because no later rule of the tier can
 *                  accept them there.
 */
static struct intern *
peer_list_parse(struct cluster *cluster, const json_t *list,
    enum direction direction, enum policy_action action, struct tier_spec *spec,
    bool *understood)
{
	struct interns *interns = cluster->interns;
	struct peers peers = {
	    {interns}, {interns}, {interns}, action != POLICY_ACCEPT};
	struct builder all = {interns};
	const bool may_have_domains =
	    action == POLICY_ACCEPT && !spec->baseline;
	const bool wants_unknown_pods = action == POLICY_DENY ||
	    (action == POLICY_PASS && direction == EGRESS);

	*understood &= json_array_size(list) > 0;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *item = json_array_get(list, i);
		json_t *nodes = address_peer(item, "nodes", direction);
		json_t *domains = address_peer(item, "domainNames", direction);
		json_t *networks = address_peer(item, "networks", direction);

		if (nodes != NULL) {
			spec->needs_nodes = true;
			*understood &= nodes_parse(cluster, nodes, &peers);
		} else if (domains != NULL && may_have_domains) {
			spec->needs_nodes = true;
			*understood &= domains_parse(cluster, domains, &all);
		} else if (networks != NULL)
			*understood &= networks_list_parse(networks, &peers);
		else
			*understood &= pods_parse(item, &peers);
	}
	if (peers.pods.nparts > 0 && wants_unknown_pods) {
		builder_add(&all, unknown_pods_new(interns));
		spec->has_unknown_pods = true;
	}
	if (peers.pods.nparts > 0 || peers.pods.failed)
		builder_add(&all, pods_finish(&peers));
	if (peers.ipv4.len > 0 || peers.ipv4.failed)
		builder_add(
		    &all, networks_finish(&peers.ipv4, INTERN_NETWORKS));
	if (peers.ipv6.len > 0 || peers.ipv6.failed)
		builder_add(
		    &all, networks_finish(&peers.ipv6, INTERN_NETWORKS6));
	return builder_finish(&all, INTERN_PEER_LIST);
}

/*
 * Reads the port number or range that an item of "protocols" gives under
 * "key", such as "tcp". Returns false if there is none, or if it is invalid.
 */
static bool
port_range_parse(
    json_t *item, const char *key, json_int_t *first, json_int_t *last)
{
	if (json_unpack_ex(item, NULL, JSON_STRICT, "{s:{s:{s:I}}}", key,
		"destinationPort", "number", first) == 0)
		*last = *first;
	else if (json_unpack_ex(item, NULL, JSON_STRICT,
		     "{s:{s:{s:{s:I, s:I}}}}", key, "destinationPort", "range",
		     "start", first, "end", last) != 0)
		return false;
	return *first > 0 && *first <= *last && *last <= UINT16_MAX;
}

/*
 * Appends an item of "protocols" as the "ports" of a NetworkPolicy. Returns
 * false if it is not understood.
 */
static bool
protocol_translate(json_t *item, json_t *ports)
{
	static const struct {
		const char *key; /* in a ClusterNetworkPolicy */
		const char *name; /* in a NetworkPolicy */
	} protocols[] = {{"tcp", "TCP"}, {"udp", "UDP"}, {"sctp", "SCTP"}};
	const size_t before = json_array_size(ports);
	const char *port_name;
	const bool is_named = json_unpack_ex(item, NULL, JSON_STRICT, "{s:s}",
				  "destinationNamedPort", &port_name) == 0 &&
	    strlen(port_name) < PORT_NAME_MAX;
	json_int_t first, last;

	for (size_t i = 0; i < sizeof(protocols) / sizeof(*protocols); i++) {
		if (is_named)
			json_array_append_new(ports,
			    json_pack("{s:s, s:s}", "protocol",
				protocols[i].name, "port", port_name));
		else if (port_range_parse(
			     item, protocols[i].key, &first, &last))
			json_array_append_new(ports,
			    json_pack("{s:s, s:I, s:I}", "protocol",
				protocols[i].name, "port", first, "endPort",
				last));
	}
	return json_array_size(ports) > before;
}

/* Returns the INTERN_PORT_LIST for "protocols". May clear *understood. */
static struct intern *
protocols_parse(struct interns *interns, json_t *list, bool *understood)
{
	json_t *ports = json_array();
	struct intern *intern;

	*understood &=
	    list == NULL || json_is_null(list) || json_is_array(list);
	for (size_t i = 0; i < json_array_size(list); i++)
		*understood &=
		    protocol_translate(json_array_get(list, i), ports);
	intern = spec_ports(interns, ports);
	json_decref(ports);
	return intern;
}

/* Takes over the references to "peers" and "ports". */
static struct intern *
rule_new(struct interns *interns, struct intern *peers, struct intern *ports,
    const json_t *json, struct tier_rule data)
{
	const char *given = json_string_value(json_object_get(json, "name"));
	struct builder rule = {interns};
	char name[RULE_NAME_MAX];

	strlcpy(name, given == NULL ? "" : given, sizeof(name));
	builder_add(&rule, peers);
	builder_add(&rule, ports);
	builder_add(&rule, intern_text(interns, name));
	builder_add_data(&rule, &data, sizeof(data));
	return builder_finish(&rule, INTERN_RULE);
}

static bool
has_domains(const struct intern *peer_list)
{
	for (uint32_t i = 0; i < peer_list->nparts; i++)
		if (peer_list->parts[i]->kind == INTERN_DOMAINS)
			return true;
	return false;
}

/*
 * Adds the INTERN_RULEs for one rule of the policy; see tier_spec.h. An
 * unsupported Accept is omitted. An unsupported Deny or Pass denies everything,
 * as the API demands; only the pod's node is still admitted, for the kubelet's
 * probes.
 */
static void
rule_parse(struct cluster *cluster, json_t *json, enum direction direction,
    uint32_t number, struct tier_spec *spec, struct builder *rules)
{
	const char *field = direction == INGRESS ? "from" : "to";
	const json_t *list = json_object_get(json, field);
	const bool accept = is_word(json, "action", "Accept");
	const bool pass = is_word(json, "action", "Pass");
	const bool deny = is_word(json, "action", "Deny");
	bool understood = (accept || pass || deny) &&
	    HAS_ONLY(json, "name", "action", "protocols", field);
	struct interns *interns = cluster->interns;
	struct intern *ports = protocols_parse(
	    interns, json_object_get(json, "protocols"), &understood);
	struct intern *peers = peer_list_parse(cluster, list, direction,
	    deny ? POLICY_DENY : POLICY_ACCEPT, spec, &understood);
	struct tier_rule denial = {.row = {POLICY_DENY, spec->baseline},
	    .fail_closed = 1,
	    .uncertain = !understood || pass,
	    .number = number};

	/* Only an Accept may have domainNames. */
	if (pass && peers != NULL && has_domains(peers))
		understood = false;
	/* First the Accept or Pass itself, for certain matches. */
	if (understood && !deny) {
		const struct tier_rule certain = {
		    .row = {accept ? POLICY_ACCEPT : POLICY_PASS,
			spec->baseline},
		    .number = number};

		builder_add(rules,
		    rule_new(interns, peers, intern_ref(ports), json, certain));
		peers = accept ? NULL
			       : peer_list_parse(cluster, list, direction,
				     POLICY_PASS, spec, &understood);
	}
	/* Then the Deny, or the Deny that follows a Pass. */
	if (understood && !accept) {
		builder_add(
		    rules, rule_new(interns, peers, ports, json, denial));
		return;
	}
	intern_unref(interns, peers);
	intern_unref(interns, ports);
	spec->unsupported |= !understood;
	if (accept)
		return;
	/* The rule is unsupported, so deny all peers and ports. */
	if (direction == INGRESS)
		denial.row.action = POLICY_REFUSE;
	builder_add(rules,
	    rule_new(interns, spec_everybody(interns),
		spec_ports(interns, NULL), json, denial));
}

/*
 * Parses the subject. "certain" is false if the tier or priority is unknown.
 * Then no pod counts as certainly selected, so the policy can only deny. The
 * same holds for a subject that is not understood, which may select all pods.
 */
static void
subject_parse(struct interns *interns, const json_t *json, bool certain,
    struct tier_spec *spec)
{
	struct peers sure = {{interns}}, maybe = {{interns}, .maybe = true};
	json_t *all = json_pack("{s:{}}", "namespaces");

	if (!pods_parse(json, &maybe)) {
		maybe.pods.failed |= !pods_parse(all, &maybe);
		certain = false;
	}
	if (certain)
		pods_parse(json, &sure);
	spec->unsupported |= !certain;
	spec->sure = pods_finish(&sure);
	spec->maybe = pods_finish(&maybe);
	json_decref(all);
}

/* With an unknown tier or priority, the policy comes first and only denies. */
bool
tier_spec_parse(struct cluster *cluster, json_t *json, struct tier_spec *spec)
{
	const json_t *priority = json_object_get(json, "priority");
	const bool baseline = is_word(json, "tier", "Baseline");
	const bool ordered = json_is_integer(priority) &&
	    (baseline || is_word(json, "tier", "Admin"));
	bool good;

	*spec = (struct tier_spec){.baseline = baseline,
	    .priority = ordered ? json_integer_value(priority) : -1};
	subject_parse(
	    cluster->interns, json_object_get(json, "subject"), ordered, spec);
	good = spec->sure != NULL && spec->maybe != NULL;
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		json_t *list =
		    json_object_get(json, i == INGRESS ? "ingress" : "egress");
		struct builder rules = {cluster->interns};

		/* A malformed list counts as one unsupported rule. */
		if (list != NULL && !json_is_null(list) && !json_is_array(list))
			rule_parse(cluster, NULL, i, 1, spec, &rules);
		for (uint32_t j = 0; j < json_array_size(list); j++)
			rule_parse(cluster, json_array_get(list, j), i, j + 1,
			    spec, &rules);
		spec->rules[i] = builder_finish(&rules, INTERN_RULES);
		good &= spec->rules[i] != NULL;
	}
	if (!good)
		tier_spec_clear(cluster->interns, spec);
	return good;
}

void
tier_spec_clear(struct interns *interns, struct tier_spec *spec)
{
	intern_unref(interns, spec->sure);
	intern_unref(interns, spec->maybe);
	for (enum direction i = 0; i < DIRECTIONS; i++)
		intern_unref(interns, spec->rules[i]);
}
