/*
 * ranges_parse() adds each line to the list, sorts the list, and then drops
 * duplicates, overlapping ranges and ranges without an owner. A faulty line
 * does not stop it: only the first line number of each kind of fault is
 * recorded.
 */
#include "weaved/ipc/ranges.h"

#include <sys/param.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/addr.h"
#include "common/array.h"
#include "common/sort.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define MULTICAST 0xe0000000 /* start of multicast; no host addresses above */

/* Keeps the lowest line number with a fault in *first. */
static void
record_fault(uint32_t *first, uint32_t line)
{
	if (*first == 0 || line < *first)
		*first = line;
}

static uint32_t
last_address(struct subnet subnet)
{
	return subnet.addr | (uint32_t)(UINT64_C(0xffffffff) >> subnet.len);
}

static bool
parse_owner(const char *name, const char *key, struct host_range *range)
{
	size_t len;

	return sodium_base642bin(range->key, CTL_HOST_KEY_LEN, key, strlen(key),
		   "=", &len, NULL,
		   sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0 &&
	    len == CTL_HOST_KEY_LEN && !sodium_is_zero(range->key, len) &&
	    peer_id_parse(name, &range->peer) && range->peer != PEER_ID_UNKNOWN;
}

/*
 * Returns true if this comment has the fields of a line, as it does after a
 * line was appended to a file without a final newline.
 */
static bool
comment_has_range(const char *comment, size_t len)
{
	char text[512], name[32], key[64];
	struct host_range range;

	snprintf(
	    text, sizeof(text), "%.*s", (int)MIN(len, sizeof(text)), comment);
	for (const char *at = text; (at = strchr(at, '/')) != NULL; at++)
		if (sscanf(at, "/%*[0-9] %31s %63s", name, key) == 2 &&
		    parse_owner(name, key, &range))
			return true;
	return false;
}

/*
 * Returns false if the table is full. A line with a bad peer ID or host key
 * still reserves its subnet, so that no other line can have it.
 */
static bool
add_line(struct ranges *ranges, const char *text, size_t len, uint32_t number)
{
	const char *comment = memchr(text, '#', len), *end = text + len;
	char line[256], net[32], name[32], key[64], extra;
	struct subnet subnet;
	struct host_range *range;
	int fields;

	if (comment != NULL)
		len = (size_t)(comment - text);
	snprintf(line, sizeof(line), "%.*s", (int)MIN(len, sizeof(line)), text);
	fields = sscanf(line, "%31s %31s %63s %c", net, name, key, &extra);
	if (strlen(line) != len) { /* the line is too long, or has a NUL */
		record_fault(&ranges->malformed, number);
		fields = MIN(fields, 1);
	}
	if (fields < 1)
		return true;
	if (comment != NULL &&
	    comment_has_range(comment, (size_t)(end - comment)))
		record_fault(&ranges->malformed, number);
	/*
	 * Reject address 0, which stands for IPv6 addresses without an IPv4
	 * mapping.
	 */
	if (!subnet_parse(net, &subnet) || subnet.addr == 0 ||
	    last_address(subnet) >= MULTICAST) {
		record_fault(&ranges->malformed, number);
		return true;
	}
	if ((range = ARRAY_APPEND(ranges->list, ranges->n, RANGES_MAX)) == NULL)
		return false;
	range->first = subnet.addr;
	range->last = last_address(subnet);
	range->line = number;
	/* A subnet stands alone, or with exactly a peer ID and a host key. */
	if (fields > 1 && (fields != 3 || !parse_owner(name, key, range)))
		record_fault(&ranges->malformed, number);
	return true;
}

static int
compare(const void *left, const void *right)
{
	const struct host_range *a = left, *b = right;

	return (a->first > b->first) - (a->first < b->first);
}

static bool
is_duplicate(const struct host_range *a, const struct host_range *b)
{
	return a->first == b->first && a->last == b->last &&
	    range_is_of(a, b->peer, b->key);
}

/* Removes duplicate lines, so that they do not count as overlapping. */
static void
drop_duplicates(struct ranges *ranges)
{
	struct host_range *list = ranges->list;
	size_t kept = 1;

	for (size_t i = 1; i < ranges->n; i++)
		if (!is_duplicate(&list[kept - 1], &list[i]))
			list[kept++] = list[i];
	ranges->n = kept;
}

/*
 * Removes all ranges that overlap another, and those without an owner. The list
 * must be sorted.
 */
static void
drop_unusable(struct ranges *ranges)
{
	uint32_t highest = 0; /* the highest address of the ranges so far */
	size_t kept = 0;

	for (size_t i = 0; i < ranges->n; i++) {
		const struct host_range range = ranges->list[i];
		const bool overlaps_earlier = range.first <= highest;
		const bool overlaps_next = i + 1 < ranges->n &&
		    ranges->list[i + 1].first <= range.last;

		if (overlaps_earlier || overlaps_next)
			record_fault(&ranges->overlapping, range.line);
		else if (range.peer != PEER_ID_UNKNOWN)
			ranges->list[kept++] = range;
		highest = MAX(highest, range.last);
	}
	ranges->n = kept;
}

bool
ranges_parse(struct ranges *ranges, const char *text, size_t len)
{
	const size_t bom_len = strlen(BYTE_ORDER_MARK);
	size_t start = 0;
	uint32_t number = 1;

	*ranges = (struct ranges){0};
	if (len >= bom_len && memcmp(text, BYTE_ORDER_MARK, bom_len) == 0)
		start = bom_len;
	for (size_t end = start; start < len; end++) {
		if (end < len && text[end] != '\r' && text[end] != '\n')
			continue;
		if (!add_line(ranges, text + start, end - start, number)) {
			free(ranges->list);
			*ranges = (struct ranges){0};
			return false;
		}
		if (end < len && text[end] == '\n')
			number++;
		start = end + 1;
	}
	if (ranges->n > 1) {
		sort_array(
		    ranges->list, ranges->n, sizeof(*ranges->list), compare);
		drop_duplicates(ranges);
	}
	drop_unusable(ranges);
	return true;
}

const struct host_range *
ranges_find(const struct ranges *ranges, uint32_t addr)
{
	size_t i = ARRAY_LOWER_BOUND_BY(ranges->list, ranges->n, last, addr);

	return i < ranges->n && ranges->list[i].first <= addr ? &ranges->list[i]
							      : NULL;
}

bool
range_is_of(const struct host_range *range, uint64_t peer, const uint8_t *key)
{
	return range != NULL && range->peer == peer &&
	    memcmp(range->key, key, CTL_HOST_KEY_LEN) == 0;
}
