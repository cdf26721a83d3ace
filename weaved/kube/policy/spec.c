/*
 * Parses a NetworkPolicy into the values that spec.h lists. spec_parse() reads
 * the rules of each direction; peers_parse() and spec_ports() read the two
 * lists of a rule. An item that is not understood is left out, so it admits
 * nobody. Lack of memory sets a builder's "failed", and the result is then
 * NULL.
 *
 * The data of an INTERN_PORTS is an array of struct interval. Its first element
 * is not a range of ports, but holds the protocol.
 */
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

static int
compare_ranges(const void *a, const void *b)
{
	const struct interval *x = a, *y = b;

	return (x->first > y->first) - (x->first < y->first);
}

static void
builder_add_range(struct builder *builder, uint32_t first, uint32_t last)
{
	const struct interval range = {first, last};

	builder_add_data(builder, &range, sizeof(range));
}

/*
 * Sorts the ranges in the builder's data, and joins overlapping or adjacent
 * ones. Leaves the first range, the protocol, as it is.
 */
static void
builder_merge_ranges(struct builder *builder)
{
	struct interval *ranges = (struct interval *)(void *)builder->data;
	size_t n = builder->len / sizeof(*ranges), kept = 1;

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
	builder->len = kept * sizeof(*ranges);
}

bool
ranges_have(const struct interval *ranges, size_t n, uint32_t number)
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
static struct intern *
namespaces_parse(
    struct interns *interns, struct intern *namespace, json_t *json)
{
	return json == NULL || json_is_null(json)
	    ? intern_ref(namespace)
	    : selector_parse(interns, json);
}

/*
 * Parses an item of "from" or "to" that selects pods. Adds it to "peers".
 * Returns false if a selector could not be read.
 */
static bool
peer_parse(struct interns *interns, struct intern *namespace,
    const json_t *item, struct builder *peers)
{
	json_t *pods = json_object_get(item, "podSelector");
	struct builder builder = {interns};
	struct intern *peer;

	builder_add(&builder,
	    namespaces_parse(interns, namespace,
		json_object_get(item, "namespaceSelector")));
	builder_add(&builder, selector_parse(interns, pods));
	peer = builder_finish(&builder, INTERN_PEER);
	if (peer != NULL &&
	    (labels_unknown(peer->parts[PEER_NAMESPACES]) ||
		labels_unknown(peer->parts[PEER_PODS]))) {
		intern_unref(interns, peer);
		return false;
	}
	builder_add(peers, peer);
	return true;
}

static struct intern *
intern_empty(struct interns *interns, enum intern_kind kind)
{
	struct builder builder = {interns};

	return builder_finish(&builder, kind);
}

static bool
is_given(const json_t *item, const char *field)
{
	const json_t *value = json_object_get(item, field);

	return value != NULL && !json_is_null(value);
}

/*
 * Groups the peers of a rule: the items of its "from" or "to" that select pods.
 * Each group is an INTERN_PEERS, for which netcfg gets a set of addresses. A
 * peer with a selector of namespaces is a group of its own, because policies in
 * many namespaces can share its set. The other peers select pods of the
 * policy's own namespace, so policies in other namespaces have no use for a set
 * of these pods. These other peers form one group together.
 *
 * If a rule has more than SHARED_MAX peers, it gets only one group, with all of
 * them, because each group makes the list of rules longer.
 */
static void
group_peers(struct builder *peers, struct builder *all)
{
	struct builder rest = {peers->interns};
	bool many = peers->nparts > SHARED_MAX;

	for (size_t i = 0; i < peers->nparts; i++) {
		struct intern *peer = peers->parts[i];
		struct builder alone = {peers->interns};

		if (many || peer->parts[PEER_NAMESPACES]->kind == INTERN_TEXT) {
			builder_add(&rest, intern_ref(peer));
			continue;
		}
		builder_add(&alone, intern_ref(peer));
		builder_add(all, builder_finish(&alone, INTERN_PEERS));
	}
	if (rest.nparts > 0)
		builder_add(all, builder_finish(&rest, INTERN_PEERS));
	all->failed |= peers->failed || rest.failed;
	builder_discard(peers);
}

/*
 * Reads the list "from" or "to" of a rule. If the list is missing or empty, the
 * rule applies to everybody. Sets *partly if a selector could not be read.
 */
static struct intern *
peers_parse(struct interns *interns, struct intern *namespace,
    const json_t *list, bool *partly)
{
	struct builder all = {interns}, peers = {interns}, ipv4 = {interns},
		       ipv6 = {interns};

	if (list == NULL || json_is_null(list) ||
	    (json_is_array(list) && json_array_size(list) == 0))
		builder_add(&all, intern_empty(interns, INTERN_EVERYBODY));
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *item = json_array_get(list, i);
		bool selects = is_given(item, "podSelector") ||
		    is_given(item, "namespaceSelector");

		/* An item with both a selector and an ipBlock admits nobody. */
		if (selects && !is_given(item, "ipBlock"))
			*partly |=
			    !peer_parse(interns, namespace, item, &peers);
		else if (!selects)
			networks_parse(
			    json_object_get(item, "ipBlock"), &ipv4, &ipv6);
	}
	builder_sort(&peers);
	group_peers(&peers, &all);
	if (ipv4.len > 0 || ipv4.failed)
		builder_add(&all, networks_finish(&ipv4, INTERN_NETWORKS));
	if (ipv6.len > 0 || ipv6.failed)
		builder_add(&all, networks_finish(&ipv6, INTERN_NETWORKS6));
	return builder_finish(&all, INTERN_PEER_LIST);
}

struct intern *
spec_everybody(struct interns *interns)
{
	return peers_parse(interns, NULL, NULL, &(bool){false});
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
ports_protocol(const struct intern *ports)
{
	const struct interval *data = intern_data(ports);

	return (uint8_t)data->first;
}

const struct interval *
ports_ranges(const struct intern *ports, size_t *n)
{
	*n = ports->len / sizeof(struct interval) - 1;
	return (const struct interval *)intern_data(ports) + 1;
}

struct intern *
ports_new(struct interns *interns, uint8_t protocol, uint16_t port)
{
	struct builder builder = {interns};

	builder_add_range(&builder, protocol, protocol);
	if (port != 0)
		builder_add_range(&builder, port, port);
	return builder_finish(&builder, INTERN_PORTS);
}

/*
 * Reads an item of "ports". If it has a port's name, adds that to "list". If it
 * has port numbers, adds them to "numbers", which has one builder for each
 * protocol. An invalid item admits nothing.
 */
static void
port_parse(const json_t *item, struct builder *list, struct builder *numbers)
{
	uint8_t protocol = protocol_parse(json_object_get(item, "protocol"));
	const json_t *port = json_object_get(item, "port");
	json_int_t first = 0, last = PORT_MAX;
	struct builder named = {list->interns};

	if (protocol == 0 || !json_is_object(item))
		return;
	if (json_is_string(port) && !is_given(item, "endPort") &&
	    json_string_length(port) < PORT_NAME_MAX) {
		builder_add(&named,
		    intern_text(list->interns, json_string_value(port)));
		builder_add_range(&named, protocol, protocol);
		builder_add(list, builder_finish(&named, INTERN_NAMED_PORT));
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
			builder_add_range(
			    &numbers[i], (uint32_t)first, (uint32_t)last);
}

/* Reads "ports". Without items, it means every port and protocol. */
struct intern *
spec_ports(struct interns *interns, const json_t *json)
{
	struct builder list = {interns}, numbers[NPROTOCOLS];
	const struct interval *ranges;

	if (json == NULL || json_is_null(json) ||
	    (json_is_array(json) && json_array_size(json) == 0))
		builder_add(&list, intern_empty(interns, INTERN_ANY_PORT));
	for (size_t i = 0; i < NPROTOCOLS; i++) {
		numbers[i] = (struct builder){interns};
		builder_add_range(
		    &numbers[i], protocols[i].number, protocols[i].number);
	}
	for (size_t i = 0; i < json_array_size(json); i++)
		port_parse(json_array_get(json, i), &list, numbers);
	for (size_t i = 0; i < NPROTOCOLS; i++) {
		builder_merge_ranges(&numbers[i]);
		/*
		 * Skip a protocol without ports; its builder has only the
		 * protocol's range.
		 */
		if (numbers[i].failed || numbers[i].len <= sizeof(*ranges)) {
			list.failed |= numbers[i].failed;
			builder_discard(&numbers[i]);
			continue;
		}
		ranges =
		    (const struct interval *)(const void *)numbers[i].data + 1;
		/* A single range of all ports is stored as no range. */
		if (ranges->first == 0 && ranges->last == PORT_MAX)
			numbers[i].len = sizeof(*ranges);
		builder_add(&list, builder_finish(&numbers[i], INTERN_PORTS));
	}
	builder_sort(&list);
	return builder_finish(&list, INTERN_PORT_LIST);
}

static struct intern *
rules_parse(struct interns *interns, struct intern *namespace,
    const json_t *list, enum direction direction, bool *partly)
{
	struct builder rules = {interns};

	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *item = json_array_get(list, i);
		struct builder rule = {interns};

		if (!json_is_object(item))
			continue;
		builder_add(&rule,
		    peers_parse(interns, namespace,
			json_object_get(item, peer_fields[direction]), partly));
		builder_add(
		    &rule, spec_ports(interns, json_object_get(item, "ports")));
		builder_add(&rules, builder_finish(&rule, INTERN_RULE));
	}
	return builder_finish(&rules, INTERN_RULES);
}

/* Returns true if the policy isolates pods in this direction. */
static bool
has_policy_type(const json_t *json, enum direction direction)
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
spec_parse(struct interns *interns, struct intern *namespace,
    const json_t *json, struct spec *spec)
{
	bool good;

	spec->pods =
	    selector_parse(interns, json_object_get(json, "podSelector"));
	good = spec->pods != NULL;
	spec->partly = good && labels_unknown(spec->pods);
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		spec->isolates[i] = has_policy_type(json, i);
		spec->rules[i] = rules_parse(interns, namespace,
		    spec->isolates[i] ? json_object_get(json, fields[i]) : NULL,
		    i, &spec->partly);
		good = good && spec->rules[i] != NULL;
	}
	if (!good)
		spec_clear(interns, spec);
	return good;
}

void
spec_clear(struct interns *interns, struct spec *spec)
{
	intern_unref(interns, spec->pods);
	for (enum direction i = 0; i < DIRECTIONS; i++)
		intern_unref(interns, spec->rules[i]);
	*spec = (struct spec){0};
}

bool
spec_equal(const struct spec *a, const struct spec *b)
{
	return a->pods == b->pods && a->partly == b->partly &&
	    a->isolates[INGRESS] == b->isolates[INGRESS] &&
	    a->isolates[EGRESS] == b->isolates[EGRESS] &&
	    a->rules[INGRESS] == b->rules[INGRESS] &&
	    a->rules[EGRESS] == b->rules[EGRESS];
}
