#include <string.h>

#include "weaved/parent/exchange/penalty.h"

#define INTERVAL (1000 / PENALTY_RATE) /* ms per failure, in busy_until */
/*
 * how far into the future failures may move busy_until, ms; this is far
 * enough for PENALTY_RATE failures at once
 */
#define BURST (PENALTY_RATE * INTERVAL)
/*
 * Unknown sources get only a part of BURST. Those that have failed before get
 * even less, so that they leave some of it to new ones.
 */
#define BURST_UNKNOWN (BURST / 2)
#define BURST_UNKNOWN_FAILING (BURST / 4)

void
penalty_init(struct penalty *penalty, uint64_t seed)
{
	memset(penalty, 0, sizeof(*penalty));
	penalty->seed = seed;
}

static uint64_t
source_last_used(const struct penalty_source *source)
{
	return source->failed_at > source->succeeded_at ? source->failed_at
							: source->succeeded_at;
}

/* Returns the cache set (PENALTY_WAYS entries) to which this address hashes. */
static struct penalty_source *
source_cache_set(struct penalty *penalty, struct ipaddr addr, bool outbound)
{
	uint32_t hash = ipaddr_hash(addr, penalty->seed) + (outbound ? 1 : 0);

	return penalty->sources[hash % PENALTY_SETS];
}

/* Returns the entry of this address, or NULL. */
static struct penalty_source *
source_find(struct penalty *penalty, struct ipaddr addr, bool outbound)
{
	struct penalty_source *set = source_cache_set(penalty, addr, outbound);

	for (size_t i = 0; i < PENALTY_WAYS; i++)
		if (ipaddr_equal(set[i].addr, addr) &&
		    set[i].outbound == outbound)
			return &set[i];
	return NULL;
}

/*
 * Returns true if this address has proved in the last PENALTY_KNOWN_SRC_MS ms
 * that it has a password.
 */
static bool
source_is_known(const struct penalty_source *source, uint64_t now)
{
	return source->succeeded_at != 0 &&
	    now - source->succeeded_at <= PENALTY_KNOWN_SRC_MS;
}

/*
 * Returns true if entry a should be evicted before entry b: unauthenticated
 * sources first, then the one that has been idle for longer. A flood from many
 * addresses thus cannot evict authenticated sources.
 */
static bool
source_is_better_victim(const struct penalty_source *a,
    const struct penalty_source *b, uint64_t now)
{
	if (source_is_known(a, now) != source_is_known(b, now))
		return source_is_known(b, now);
	return source_last_used(a) < source_last_used(b);
}

/* Like source_find(), but makes an entry if there is none. */
static struct penalty_source *
source_get(
    struct penalty *penalty, struct ipaddr addr, bool outbound, uint64_t now)
{
	struct penalty_source *source = source_find(penalty, addr, outbound);
	struct penalty_source *set = source_cache_set(penalty, addr, outbound);

	if (source != NULL)
		return source;
	source = &set[0];
	for (size_t i = 1; i < PENALTY_WAYS; i++)
		if (source_is_better_victim(&set[i], source, now))
			source = &set[i];
	memset(source, 0, sizeof(*source));
	source->addr = addr;
	source->outbound = outbound;
	return source;
}

bool
penalty_is_unknown_src(struct penalty *penalty, struct ipaddr addr,
    bool outbound, bool known, uint64_t now)
{
	const struct penalty_source *source =
	    source_find(penalty, addr, outbound);

	return !known && (source == NULL || !source_is_known(source, now));
}

bool
penalty_take_start(struct penalty *penalty, bool unknown_src, uint64_t now)
{
	if (now - penalty->window_start >= 1000) {
		penalty->window_start = now;
		penalty->starts = penalty->unknown_src_starts = 0;
	}
	if (penalty->starts >= PENALTY_STARTS ||
	    (unknown_src &&
		penalty->unknown_src_starts >= PENALTY_STARTS / 2)) {
		penalty->throttled++;
		return false;
	}
	penalty->starts++;
	if (unknown_src)
		penalty->unknown_src_starts++;
	return true;
}

/* Returns how long the source must wait after its last failure, ms. */
static uint64_t
source_wait(const struct penalty_source *source, uint64_t now)
{
	uint64_t most = source_is_known(source, now) ? PENALTY_KNOWN_SRC_MOST
						     : PENALTY_MOST;
	uint64_t wait = PENALTY_FIRST;

	if (source->failures < PENALTY_FREE)
		return 0;
	for (uint32_t i = PENALTY_FREE; i < source->failures; i++) {
		wait *= 2;
		if (wait >= most)
			return most;
	}
	return wait;
}

enum penalty_verdict
penalty_charge(struct penalty *penalty, struct ipaddr addr, bool outbound,
    bool unknown_src, uint64_t now)
{
	struct penalty_source *source =
	    source_get(penalty, addr, outbound, now);
	uint64_t most = BURST;

	if (source->failures > 0 && now - source->failed_at > PENALTY_FORGET)
		source->failures = 0;
	if (unknown_src)
		most = source->failures > 0 ? BURST_UNKNOWN_FAILING
					    : BURST_UNKNOWN;
	if (source->failures > 0 &&
	    now - source->failed_at < source_wait(source, now))
		return PENALTY_SOURCE;
	if (penalty->busy_until < now)
		penalty->busy_until = now;
	if (penalty->busy_until - now + INTERVAL > most) {
		penalty->throttled++;
		return PENALTY_ALL;
	}
	penalty->busy_until += INTERVAL;
	source->previous_failed_at = source->failed_at;
	source->failed_at = now;
	if (source->failures < UINT32_MAX)
		source->failures++;
	return PENALTY_NONE;
}

void
penalty_refund(struct penalty *penalty, struct ipaddr charged,
    struct ipaddr addr, bool outbound, uint64_t now)
{
	struct penalty_source *source =
	    source_get(penalty, charged, outbound, now);
	bool keep_earlier = !ipaddr_equal(charged, addr) ||
	    (penalty->two_passwords && !outbound);

	source->failures =
	    keep_earlier && source->failures > 0 ? source->failures - 1 : 0;
	source->failed_at = source->previous_failed_at;
	source_get(penalty, addr, outbound, now)->succeeded_at = now;
	if (penalty->busy_until >= INTERVAL)
		penalty->busy_until -= INTERVAL;
}

void
penalty_reset(struct penalty *penalty, bool two_passwords)
{
	penalty->two_passwords = two_passwords;
	for (size_t i = 0; i < PENALTY_SETS; i++)
		for (size_t j = 0; j < PENALTY_WAYS; j++)
			penalty->sources[i][j].failures = 0;
}
