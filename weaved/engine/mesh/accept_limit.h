/*
 * Limits how fast each source address may open connections, with a token bucket
 * per address, so that a flood from one address does not starve the others.
 */
#ifndef ENGINE_MESH_ACCEPT_LIMIT_H
#define ENGINE_MESH_ACCEPT_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/addr.h"

#define ACCEPT_LIMIT_BURST 20 /* connections that an address may open at once */
#define ACCEPT_LIMIT_INTERVAL 50 /* ms until a bucket gets its next token */
/* Half-life of the count of attempts, ms. */
#define ACCEPT_LIMIT_HALF_LIFE 8000
/* The buckets form a set-associative cache: sets, and entries in each set. */
#define ACCEPT_LIMIT_SETS 64
#define ACCEPT_LIMIT_WAYS 8
/* maximum number of remembered addresses of authenticated peers */
#define ACCEPT_LIMIT_KNOWN_SRCS 512
/* ms for which accept_limit_is_known_src() remembers an address */
#define ACCEPT_LIMIT_KNOWN_MS 86400000

struct accept_limit {
	/*
	 * Seed of the hash that maps an address to a set. It is random, so that
	 * an attacker cannot choose addresses that share a set.
	 */
	uint64_t seed;
	struct accept_limit_source {
		struct ipaddr addr;
		/*
		 * Each connection that we allow moves this time ahead by
		 * ACCEPT_LIMIT_INTERVAL. While it is too far ahead of the
		 * clock, we refuse connections from this address.
		 */
		uint64_t busy_until;
		/*
		 * number of connection attempts; older ones count less, see
		 * ACCEPT_LIMIT_HALF_LIFE
		 */
		uint64_t attempts;
		uint64_t at; /* when "attempts" last decayed */
	} sources[ACCEPT_LIMIT_SETS][ACCEPT_LIMIT_WAYS];
	struct accept_limit_known_src {
		struct ipaddr addr; /* unset if the entry is free */
		uint64_t seen;
	} known_srcs[ACCEPT_LIMIT_KNOWN_SRCS];
};

void accept_limit_init(struct accept_limit *accept_limit, uint64_t seed);
/*
 * Takes a token from the bucket of addr. Returns false if connections from addr
 * come too fast. now is in ms.
 */
bool accept_limit_allow(
    struct accept_limit *accept_limit, struct ipaddr addr, uint64_t now);
/*
 * Returns how often addr has tried to connect lately. An address that floods us
 * has a higher count than an honest peer.
 */
uint64_t accept_limit_attempts(
    const struct accept_limit *accept_limit, struct ipaddr addr, uint64_t now);
/*
 * Remembers that a peer at addr has authenticated. If the table is full,
 * forgets the address that was seen least recently.
 */
void accept_limit_add_known(
    struct accept_limit *accept_limit, struct ipaddr addr, uint64_t now);
/*
 * Returns true if a peer at addr has authenticated in the last
 * ACCEPT_LIMIT_KNOWN_MS ms. Hosts that have not authenticated cannot change
 * the result.
 */
bool accept_limit_is_known_src(
    const struct accept_limit *accept_limit, struct ipaddr addr, uint64_t now);

#endif
