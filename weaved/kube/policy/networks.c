#include <sys/socket.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/sort.h"
#include "weaved/kube/nodes/nodes.h"
#include "weaved/kube/policy/networks.h"

#define BITS 128 /* bits of struct ipaddr; IPv4 uses the last 32 */
#define IPV4_PREFIX_BITS (BITS - 32) /* bits before an IPv4 address */

static int
compare_ranges(const void *left, const void *right)
{
	const struct policy_range *a = left, *b = right;

	return ipaddr_compare(a->first, b->first);
}

void
networks_add(struct builder *builder, struct ipaddr first, struct ipaddr last)
{
	const struct policy_range range = {first, last};

	builder_add_data(builder, &range, sizeof(range));
}

/* Returns true if there are addresses between a range and a later one. */
static bool
has_gap(const struct policy_range *range, const struct policy_range *later)
{
	return ipaddr_compare(later->first, range->last) > 0 &&
	    !ipaddr_equal(later->first, ipaddr_step(range->last, 1));
}

/* Sorts the builder's ranges, and joins overlapping or adjacent ones. */
static const struct policy_range *
merge(struct builder *builder, size_t *kept)
{
	struct policy_range *ranges = (void *)builder->data, *last = NULL;
	const size_t n = builder->len / sizeof(*ranges);

	sort_array(ranges, n, sizeof(*ranges), compare_ranges);
	*kept = 0;
	for (size_t i = 0; i < n; i++)
		if (last == NULL || has_gap(last, &ranges[i])) {
			last = &ranges[(*kept)++];
			*last = ranges[i];
		} else if (ipaddr_compare(ranges[i].last, last->last) > 0)
			last->last = ranges[i].last;
	builder->len = *kept * sizeof(*ranges);
	return ranges;
}

struct intern *
networks_finish(struct builder *builder, enum intern_kind kind)
{
	size_t n;

	merge(builder, &n);
	return builder_finish(builder, kind);
}

/* Makes the range the network of its first address, with this prefix length. */
static void
widen(struct policy_range *range, int len)
{
	range->last = range->first;
	for (int i = len; i < BITS; i++) {
		range->first.bytes[i / 8] &= (uint8_t)~(0x80 >> i % 8);
		range->last.bytes[i / 8] |= (uint8_t)(0x80 >> i % 8);
	}
}

/* Adds to "networks" the parts of the range "rest" that are not in "except". */
static void
subtract(
    struct builder *networks, struct policy_range rest, struct builder *except)
{
	size_t n;
	const struct policy_range *holes = merge(except, &n);

	for (size_t i = 0; i < n; i++) {
		if (ipaddr_compare(holes[i].last, rest.first) < 0 ||
		    ipaddr_compare(holes[i].first, rest.last) > 0)
			continue;
		if (ipaddr_compare(holes[i].first, rest.first) > 0)
			networks_add(networks, rest.first,
			    ipaddr_step(holes[i].first, -1));
		if (ipaddr_compare(holes[i].last, rest.last) >= 0)
			return;
		rest.first = ipaddr_step(holes[i].last, 1);
	}
	networks_add(networks, rest.first, rest.last);
}

/*
 * The bits after the prefix need not be 0, as in "10.1.2.3/16", because the API
 * server accepts such networks, too.
 */
static bool
cidr_parse(const json_t *json, struct policy_range *range)
{
	const char *text = json_string_value(json), *slash, *error;
	char address[IPADDR_STRLEN];
	uint32_t ipv4;
	int len, mapped_bits;

	if (text == NULL || (slash = strchr(text, '/')) == NULL)
		return false;
	snprintf(address, sizeof(address), "%.*s", (int)(slash - text), text);
	if (kube_ipv4_parse(text, '/', &ipv4))
		range->first = ipaddr_from_ipv4(ipv4);
	else if (slash - text >= IPADDR_STRLEN ||
	    !ipaddr_parse(address, &range->first))
		return false;
	mapped_bits = strchr(text, ':') == NULL ? IPV4_PREFIX_BITS : 0;
	len = mapped_bits +
	    (int)strtonum(slash + 1, 0, BITS - mapped_bits, &error);
	if (error != NULL ||
	    (ipaddr_is_ipv4(range->first) && len < IPV4_PREFIX_BITS))
		return false;
	widen(range, len);
	return true;
}

/*
 * If an exception cannot be read, it could cover any address, so no address of
 * the block is added.
 */
void
networks_parse(const json_t *block, struct builder *ipv4, struct builder *ipv6)
{
	const json_t *list = json_object_get(block, "except");
	struct builder except = {ipv4->interns}, *networks;
	struct policy_range rest, range;
	bool valid;

	if (!cidr_parse(json_object_get(block, "cidr"), &rest))
		return;
	networks = ipaddr_is_ipv4(rest.first) ? ipv4 : ipv6;
	valid = list == NULL || json_is_null(list) || json_is_array(list);
	for (size_t i = 0; valid && i < json_array_size(list); i++) {
		valid = cidr_parse(json_array_get(list, i), &range) &&
		    ipaddr_is_ipv4(range.first) == (networks == ipv4);
		if (valid)
			networks_add(&except, range.first, range.last);
	}
	if (valid)
		subtract(networks, rest, &except);
	networks->failed |= except.failed;
	builder_discard(&except);
}

void
networks_add_except(
    struct builder *builder, const struct ipnet *net, struct builder *except)
{
	struct policy_range range = {0};
	int len = net->len;

	if (net->family == AF_INET) {
		range.first = ipaddr_from_ipv4(ipnet_ipv4(net));
		len += IPV4_PREFIX_BITS;
	} else
		memcpy(
		    range.first.bytes, net->bytes, sizeof(range.first.bytes));
	widen(&range, len);
	subtract(builder, range, except);
	builder->failed |= except->failed;
	builder_discard(except);
}

const struct policy_range *
networks_ranges(const struct intern *networks, size_t *n)
{
	*n = networks->len / sizeof(struct policy_range);
	return intern_data(networks);
}

static int
compare_address(const void *key, const void *member)
{
	const struct policy_range *range = member;
	const struct ipaddr *addr = key;

	if (ipaddr_compare(*addr, range->first) < 0)
		return -1;
	return ipaddr_compare(*addr, range->last) > 0;
}

bool
networks_have(const struct intern *networks, struct ipaddr addr)
{
	size_t n;
	const struct policy_range *ranges = networks_ranges(networks, &n);

	return ipaddr_is_ipv4(addr) == (networks->kind == INTERN_NETWORKS) &&
	    bsearch(&addr, ranges, n, sizeof(*ranges), compare_address) != NULL;
}
