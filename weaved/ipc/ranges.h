/*
 * The table of the setting host-ranges: which host has which addresses. Its
 * text has a line "SUBNET PEER-ID HOST-KEY" for each range, or "SUBNET" if
 * nobody has that range yet. Lines whose subnets overlap give no addresses to
 * anybody.
 */
#ifndef IPC_RANGES_H
#define IPC_RANGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/ctl_hosts.h"

#define RANGES_MAX 16384

struct host_range {
	uint32_t first, last;
	uint64_t peer;
	uint8_t key[CTL_HOST_KEY_LEN];
	uint32_t line; /* counted from 1 */
};

struct ranges {
	struct host_range *list; /* ascending and disjoint */
	size_t n;
	/* for each kind of fault, the first line that has it, or 0 */
	uint32_t malformed, overlapping;
};

/*
 * Returns false, with an empty table, if there are more than RANGES_MAX ranges
 * or if memory is short. The caller frees ranges->list.
 */
bool ranges_parse(struct ranges *ranges, const char *text, size_t len);
/* Returns NULL if nobody has the address. */
const struct host_range *ranges_find(
    const struct ranges *ranges, uint32_t addr);
/* Returns true if the range, which may be NULL, has this owner and host key. */
bool range_is_of(
    const struct host_range *range, uint64_t peer, const uint8_t *key);

#endif
