#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/kube/policy/spec.h"

#define PORT_MAX 65535
/*
 * A rule with more peers than this gets one set for all of them, instead of
 * separate sets that other policies can share; see group_peers().
 */
#define SHARED_MAX 16

static const struct {
	const char *name;
	uint8_t number;
} protocols[] = {
    {"TCP", IPPROTO_TCP}, {"UDP", IPPROTO_UDP}, {"SCTP", IPPROTO_SCTP}};
#define NPROTOCOLS (sizeof(protocols) / sizeof(protocols[0]))

static const char *const directions[] = {"Ingress", "Egress"};
static const char *const fields[] = {"ingress", "egress"};
static const char *const peer_fields[] = {"from", "to"};

static int compare_ranges(const void *, const void *);
static void draft_add_range(struct draft *, uint32_t, uint32_t);
static void draft_merge_ranges(struct draft *);
static struct term *namespaces_parse(struct terms *, struct term *, json_t *);
static void peer_parse(
    struct terms *, struct term *, const json_t *, struct draft *);
static void group_peers(struct draft *, struct draft *);
static struct term *constant(struct terms *, enum term_kind);
static bool is_given(const json_t *, const char *);
static void port_parse(const json_t *, struct draft *, struct draft *);
static bool policy_type(const json_t *, enum direction);
static struct term *rules_parse(
    struct terms *, struct term *, const json_t *, enum direction);

static int
compare_ranges(const void *a, const void *b)
{
	const struct range *x = a, *y = b;

	return (x->first > y->first) - (x->first < y->first);
}

static void
draft_add_range(struct draft *draft, uint32_t first, uint32_t last)
{
	const struct range range = {first, last};

	draft_add_data(draft, &range, sizeof(range));
}

/*
 * Sorts the ranges in the builder's data, and joins overlapping or adjacent
 * ones. Leaves the first range, the protocol, as it is.
 */
static void
draft_merge_ranges(struct draft *draft)
{
	struct range *ranges = (struct range *)(void *)draft->data;
	size_t n = draft->len / sizeof(*ranges), kept = 1;

	if (n <= 1)
		return;
	qsort(ranges + 1, n - 1, sizeof(*ranges), compare_ranges);
	for (size_t i = 1; i < n; i++)
		if (kept > 1 &&
		    ranges[i].first <= (uint64_t)ranges[kept - 1].last + 1) {
			if (ranges[i].last > ranges[kept - 1].last)
				ranges[kept - 1].last = ranges[i].last;
		} else
			ranges[kept++] = ranges[i];
	draft->len = kept * sizeof(*ranges);
}

bool
ranges_have(const struct range *ranges, size_t n, uint32_t number)
{
	size_t low = 0;

	while (n > 0) {
		size_t half = n / 2;

		if (ranges[low + half].last < number) {
			low += half + 1;
			n -= half + 1;
		} else if (ranges[low + half].first > number)
			n = half;
		else
			return true;
	}
	return false;
}

/*
 * Parses a "namespaceSelector". If there is none, returns "namespace", the name
 * of the policy's own namespace.
 */
static struct term *
namespaces_parse(struct terms *terms, struct term *namespace, json_t *json)
{
	return json == NULL || json_is_null(json) ? term_keep(namespace)
						  : selector_parse(terms, json);
}

/* Parses an item of "from" or "to" that selects pods. Adds it to "peers". */
static void
peer_parse(struct terms *terms, struct term *namespace, const json_t *item,
    struct draft *peers)
{
	json_t *pods = json_object_get(item, "podSelector");
	struct draft draft = {terms};
	struct term *peer;

	draft_add(&draft,
	    namespaces_parse(
		terms, namespace, json_object_get(item, "namespaceSelector")));
	draft_add(&draft, selector_parse(terms, pods));
	peer = draft_finish(&draft, TERM_PEER);
	if (peer != NULL &&
	    (labels_unknown(peer->parts[0]) || labels_unknown(peer->parts[1])))
		term_drop(terms, peer);
	else
		draft_add(peers, peer);
}

static struct term *
constant(struct terms *terms, enum term_kind kind)
{
	struct draft draft = {terms};

	return draft_finish(&draft, kind);
}

static bool
is_given(const json_t *item, const char *field)
{
	const json_t *value = json_object_get(item, field);

	return value != NULL && !json_is_null(value);
}

/*
 * Groups the peers of a rule: the items of its "from" or "to" that select pods.
 * Each group is a TERM_PEERS, for which netcfg gets a set of addresses. A peer
 * with a selector of namespaces is a group of its own, because policies in many
 * namespaces can share its set. The other peers select pods of the policy's own
 * namespace, so policies in other namespaces have no use for a set of these
 * pods. These other peers form one group together.
 *
 * If a rule has more than SHARED_MAX peers, it gets only one group, with all of
 * them, because each group makes the list of rules longer.
 */
static void
group_peers(struct draft *peers, struct draft *all)
{
	struct draft rest = {peers->terms};
	bool many = peers->nparts > SHARED_MAX;

	for (size_t i = 0; i < peers->nparts; i++) {
		struct term *peer = peers->parts[i];
		struct draft alone = {peers->terms};

		if (many || peer->parts[0]->kind == TERM_TEXT) {
			draft_add(&rest, term_keep(peer));
			continue;
		}
		draft_add(&alone, term_keep(peer));
		draft_add(all, draft_finish(&alone, TERM_PEERS));
	}
	if (rest.nparts > 0)
		draft_add(all, draft_finish(&rest, TERM_PEERS));
	all->failed |= peers->failed || rest.failed;
	draft_discard(peers);
}

/*
 * Reads the list "from" or "to" of a rule. If the list is missing or empty, the
 * rule applies to everybody.
 */
struct term *
spec_peers(struct terms *terms, struct term *namespace, const json_t *list)
{
	struct draft all = {terms}, peers = {terms}, ipv4 = {terms},
		     ipv6 = {terms};

	if (list == NULL || json_is_null(list) ||
	    (json_is_array(list) && json_array_size(list) == 0))
		draft_add(&all, constant(terms, TERM_EVERYBODY));
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *item = json_array_get(list, i);
		bool selects = is_given(item, "podSelector") ||
		    is_given(item, "namespaceSelector");

		if (selects && !is_given(item, "ipBlock"))
			peer_parse(terms, namespace, item, &peers);
		else if (!selects)
			networks_parse(
			    json_object_get(item, "ipBlock"), &ipv4, &ipv6);
	}
	draft_sort(&peers);
	group_peers(&peers, &all);
	if (ipv4.len > 0 || ipv4.failed)
		draft_add(&all, networks_finish(&ipv4, TERM_NETWORKS));
	if (ipv6.len > 0 || ipv6.failed)
		draft_add(&all, networks_finish(&ipv6, TERM_NETWORKS6));
	return draft_finish(&all, TERM_PEER_LIST);
}

uint8_t
protocol_parse(const json_t *name)
{
	const char *text = json_string_value(name);

	if (name == NULL || json_is_null(name))
		return IPPROTO_TCP;
	for (size_t i = 0; text != NULL && i < NPROTOCOLS; i++)
		if (strcmp(text, protocols[i].name) == 0)
			return protocols[i].number;
	return 0;
}

uint8_t
ports_protocol(const struct term *ports)
{
	const struct range *data = term_data(ports);

	return (uint8_t)data->first;
}

const struct range *
ports_ranges(const struct term *ports, size_t *n)
{
	*n = ports->len / sizeof(struct range) - 1;
	return (const struct range *)term_data(ports) + 1;
}

struct term *
ports_new(struct terms *terms, uint8_t protocol, uint16_t port)
{
	struct draft draft = {terms};

	draft_add_range(&draft, protocol, protocol);
	if (port != 0)
		draft_add_range(&draft, port, port);
	return draft_finish(&draft, TERM_PORTS);
}

/*
 * Reads an item of "ports". If it has a port's name, adds that to "list". If it
 * has port numbers, adds them to "numbers", which has one builder for each
 * protocol. An invalid item admits nothing.
 */
static void
port_parse(const json_t *item, struct draft *list, struct draft *numbers)
{
	uint8_t protocol = protocol_parse(json_object_get(item, "protocol"));
	const json_t *port = json_object_get(item, "port");
	json_int_t first = 0, last = PORT_MAX;
	struct draft named = {list->terms};

	if (protocol == 0 || !json_is_object(item))
		return;
	if (json_is_string(port) && !is_given(item, "endPort") &&
	    json_string_length(port) < PORT_NAME_MAX) {
		draft_add(
		    &named, term_text(list->terms, json_string_value(port)));
		draft_add_range(&named, protocol, protocol);
		draft_add(list, draft_finish(&named, TERM_NAMED_PORT));
		return;
	}
	if (json_is_integer(port)) {
		first = last = json_integer_value(port);
		if (is_given(item, "endPort"))
			last = json_integer_value(
			    json_object_get(item, "endPort"));
	} else if (is_given(item, "port") || is_given(item, "endPort"))
		return;
	if (first < 0 || last > PORT_MAX || first > last)
		return;
	for (size_t i = 0; i < NPROTOCOLS; i++)
		if (protocols[i].number == protocol)
			draft_add_range(
			    &numbers[i], (uint32_t)first, (uint32_t)last);
}

/* Reads "ports". Without items, it means every port and protocol. */
struct term *
spec_ports(struct terms *terms, const json_t *json)
{
	struct draft list = {terms}, numbers[NPROTOCOLS];
	const struct range *all;

	if (json == NULL || json_is_null(json) ||
	    (json_is_array(json) && json_array_size(json) == 0))
		draft_add(&list, constant(terms, TERM_ANY_PORT));
	for (size_t i = 0; i < NPROTOCOLS; i++) {
		numbers[i] = (struct draft){terms};
		draft_add_range(
		    &numbers[i], protocols[i].number, protocols[i].number);
	}
	for (size_t i = 0; i < json_array_size(json); i++)
		port_parse(json_array_get(json, i), &list, numbers);
	for (size_t i = 0; i < NPROTOCOLS; i++) {
		draft_merge_ranges(&numbers[i]);
		if (numbers[i].failed || numbers[i].len <= sizeof(*all)) {
			list.failed |= numbers[i].failed;
			draft_discard(&numbers[i]);
			continue;
		}
		all = (const struct range *)(const void *)numbers[i].data + 1;
		if (all->first == 0 && all->last == PORT_MAX)
			numbers[i].len = sizeof(*all);
		draft_add(&list, draft_finish(&numbers[i], TERM_PORTS));
	}
	draft_sort(&list);
	return draft_finish(&list, TERM_PORT_LIST);
}

static struct term *
rules_parse(struct terms *terms, struct term *namespace, const json_t *list,
    enum direction direction)
{
	struct draft rules = {terms};

	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *item = json_array_get(list, i);
		struct draft rule = {terms};

		if (!json_is_object(item))
			continue;
		draft_add(&rule,
		    spec_peers(terms, namespace,
			json_object_get(item, peer_fields[direction])));
		draft_add(
		    &rule, spec_ports(terms, json_object_get(item, "ports")));
		draft_add(&rules, draft_finish(&rule, TERM_RULE));
	}
	return draft_finish(&rules, TERM_RULES);
}

/* Returns true if the policy isolates pods in this direction. */
static bool
policy_type(const json_t *json, enum direction direction)
{
	const json_t *types = json_object_get(json, "policyTypes");
	const char *type;

	if (json_array_size(types) == 0)
		return direction == INGRESS ||
		    json_array_size(json_object_get(json, "egress")) > 0;
	for (size_t i = 0; i < json_array_size(types); i++) {
		type = json_string_value(json_array_get(types, i));
		if (type != NULL && strcmp(type, directions[direction]) == 0)
			return true;
	}
	return false;
}

bool
spec_parse(struct terms *terms, struct term *namespace, const json_t *json,
    struct spec *spec)
{
	bool good;

	spec->pods =
	    selector_parse(terms, json_object_get(json, "podSelector"));
	good = spec->pods != NULL;
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		spec->isolates[i] = policy_type(json, i);
		spec->rules[i] = rules_parse(terms, namespace,
		    spec->isolates[i] ? json_object_get(json, fields[i]) : NULL,
		    i);
		good = good && spec->rules[i] != NULL;
	}
	if (!good)
		spec_clear(terms, spec);
	return good;
}

void
spec_clear(struct terms *terms, struct spec *spec)
{
	term_drop(terms, spec->pods);
	for (enum direction i = 0; i < DIRECTIONS; i++)
		term_drop(terms, spec->rules[i]);
	*spec = (struct spec){0};
}

bool
spec_equal(const struct spec *a, const struct spec *b)
{
	return a->pods == b->pods &&
	    a->isolates[INGRESS] == b->isolates[INGRESS] &&
	    a->isolates[EGRESS] == b->isolates[EGRESS] &&
	    a->rules[INGRESS] == b->rules[INGRESS] &&
	    a->rules[EGRESS] == b->rules[EGRESS];
}
