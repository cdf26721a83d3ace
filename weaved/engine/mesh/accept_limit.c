/* Per-source rate limit for inbound connections; see accept_limit.h. */
#include <string.h>

#include "weaved/engine/mesh/accept_limit.h"

void
accept_limit_init(struct accept_limit *accept_limit, uint64_t seed)
{
	memset(accept_limit, 0, sizeof(*accept_limit));
	accept_limit->seed = seed;
}

static size_t
set_of(const struct accept_limit *accept_limit, struct ipaddr addr)
{
	return ipaddr_hash(addr, accept_limit->seed) % ACCEPT_LIMIT_SETS;
}

/*
 * Returns the entry of addr. If there is none, makes one. It replaces the entry
 * that has been idle for the longest time in the set to which addr belongs.
 */
static struct accept_limit_source *
source_find_or_add(struct accept_limit *accept_limit, struct ipaddr addr)
{
	struct accept_limit_source *set, *oldest;

	set = accept_limit->sources[set_of(accept_limit, addr)];
	oldest = &set[0];
	for (size_t i = 0; i < ACCEPT_LIMIT_WAYS; i++) {
		if (ipaddr_equal(set[i].addr, addr))
			return &set[i];
		if (set[i].busy_until < oldest->busy_until)
			oldest = &set[i];
	}
	memset(oldest, 0, sizeof(*oldest));
	oldest->addr = addr;
	return oldest;
}

static uint64_t
decayed_attempts(const struct accept_limit_source *source, uint64_t now)
{
	uint64_t halvings = (now - source->at) / ACCEPT_LIMIT_HALF_LIFE;

	return halvings < 64 ? source->attempts >> halvings : 0;
}

uint64_t
accept_limit_attempts(
    const struct accept_limit *accept_limit, struct ipaddr addr, uint64_t now)
{
	const struct accept_limit_source *set =
	    accept_limit->sources[set_of(accept_limit, addr)];

	for (size_t i = 0; i < ACCEPT_LIMIT_WAYS; i++)
		if (ipaddr_equal(set[i].addr, addr))
			return decayed_attempts(&set[i], now);
	return 0;
}

bool
accept_limit_allow(
    struct accept_limit *accept_limit, struct ipaddr addr, uint64_t now)
{
	struct accept_limit_source *source =
	    source_find_or_add(accept_limit, addr);

	if (now - source->at >= ACCEPT_LIMIT_HALF_LIFE) {
		source->attempts = decayed_attempts(source, now);
		source->at = now;
	}
	source->attempts++;
	if (source->busy_until < now)
		source->busy_until = now;
	if (source->busy_until - now >
	    (ACCEPT_LIMIT_BURST - 1) * ACCEPT_LIMIT_INTERVAL)
		return false;
	source->busy_until += ACCEPT_LIMIT_INTERVAL;
	return true;
}

void
accept_limit_add_known(
    struct accept_limit *accept_limit, struct ipaddr addr, uint64_t now)
{
	struct accept_limit_known_src *oldest = accept_limit->known_srcs;

	for (size_t i = 0; i < ACCEPT_LIMIT_KNOWN_SRCS; i++) {
		if (ipaddr_equal(accept_limit->known_srcs[i].addr, addr)) {
			oldest = &accept_limit->known_srcs[i];
			break;
		}
		if (accept_limit->known_srcs[i].seen < oldest->seen)
			oldest = &accept_limit->known_srcs[i];
	}
	oldest->addr = addr;
	oldest->seen = now;
}

bool
accept_limit_is_known_src(
    const struct accept_limit *accept_limit, struct ipaddr addr, uint64_t now)
{
	for (size_t i = 0; i < ACCEPT_LIMIT_KNOWN_SRCS; i++)
		if (ipaddr_equal(accept_limit->known_srcs[i].addr, addr))
			return now - accept_limit->known_srcs[i].seen <=
			    ACCEPT_LIMIT_KNOWN_MS;
	return false;
}
