/*
 * Rate limiters (GCRA). The state of a limiter is one time, "ratelimit", which
 * starts at 0. Each action advances that time by its cost. An action may begin
 * while "ratelimit" is at most "credit" ahead of the clock, so that a short
 * burst is possible. All values have the unit of "now".
 */
#ifndef COMMON_RATELIMIT_H
#define COMMON_RATELIMIT_H

#include <stdbool.h>
#include <stdint.h>

/* Returns how long the next action must wait, 0 if it may begin now. */
static inline uint64_t
ratelimit_wait(uint64_t ratelimit, uint64_t credit, uint64_t now)
{
	return ratelimit > now + credit ? ratelimit - credit - now : 0;
}

/* Counts an action that began at "now". */
static inline void
ratelimit_spend(uint64_t *ratelimit, uint64_t cost, uint64_t now)
{
	*ratelimit = (*ratelimit > now ? *ratelimit : now) + cost;
}

/* Counts an action and returns true if it may begin now. */
static inline bool
ratelimit_take(
    uint64_t *ratelimit, uint64_t cost, uint64_t credit, uint64_t now)
{
	if (ratelimit_wait(*ratelimit, credit, now) > 0)
		return false;
	ratelimit_spend(ratelimit, cost, now);
	return true;
}

#endif
