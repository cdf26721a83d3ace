/*
 * Limits how fast each source address may open connections, with a token bucket
 * per address, so that a flood from one address does not starve the others.
 */
#ifndef ENGINE_MESH_ADMIT_H
#define ENGINE_MESH_ADMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/addr.h"

#define ADMIT_BURST 20 /* connections that an address may open at once */
#define ADMIT_INTERVAL 50 /* ms until a bucket gets its next token */
#define ADMIT_HALF 8000 /* ms until an attempt counts only half as much */
#define ADMIT_SETS 64
#define ADMIT_WAYS 8
#define ADMIT_FRIENDS 512
/* ms for which admit_is_friend() remembers an address */
#define ADMIT_FRIEND 86400000

struct admit {
	/*
	 * Determines in which row of "sources" an address is kept. It is
	 * random, so that an attacker cannot choose addresses that share a row.
	 */
	uint64_t seed;
	struct admit_source {
		struct ipaddr addr;
		/*
		 * Each connection that we allow moves this time ahead by
		 * ADMIT_INTERVAL. While it is too far ahead of the clock, we
		 * refuse connections from this address.
		 */
		uint64_t busy;
		/*
		 * number of connection attempts; older ones count less, see
		 * ADMIT_HALF
		 */
		uint64_t tried;
		uint64_t at;
	} sources[ADMIT_SETS][ADMIT_WAYS];
	struct admit_friend {
		struct ipaddr addr; /* unset if the entry is free */
		uint64_t seen;
	} friends[ADMIT_FRIENDS];
};

void admit_init(struct admit *admit, uint64_t seed);
/*
 * Takes a token from the bucket of addr. Returns false if connections from addr
 * come too fast. now is in ms.
 */
bool admit_allow(struct admit *admit, struct ipaddr addr, uint64_t now);
/*
 * Returns how often addr has tried to connect lately. An address that floods us
 * has a higher count than an honest peer.
 */
uint64_t admit_tried(
    const struct admit *admit, struct ipaddr addr, uint64_t now);
/*
 * Remembers that a peer at addr has authenticated. If the table is full,
 * forgets the address that was seen least recently.
 */
void admit_befriend(struct admit *admit, struct ipaddr addr, uint64_t now);
/*
 * Returns true if a peer at addr has authenticated in the last ADMIT_FRIEND ms.
 * Hosts that have not authenticated cannot change the result.
 */
bool admit_is_friend(
    const struct admit *admit, struct ipaddr addr, uint64_t now);

#endif
