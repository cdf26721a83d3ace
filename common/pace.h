/*
 * Rate limiters (GCRA). The state of a limiter is one time, "paid", initially
 * 0. Each action advances that time by its cost. An action may begin while
 * "paid" is at most "credit" ahead of the clock, so that a short burst is
 * possible. All values have the unit of "now".
 */
#ifndef COMMON_PACE_H
#define COMMON_PACE_H

#include <stdbool.h>
#include <stdint.h>

/* Returns how long the next action must wait, 0 if it may begin now. */
static inline uint64_t
pace_wait(uint64_t paid, uint64_t credit, uint64_t now)
{
	return paid > now + credit ? paid - credit - now : 0;
}

/* Counts an action that began at "now". */
static inline void
pace_spend(uint64_t *paid, uint64_t cost, uint64_t now)
{
	*paid = (*paid > now ? *paid : now) + cost;
}

/* Counts an action and returns true if it may begin now. */
static inline bool
pace_take(uint64_t *paid, uint64_t cost, uint64_t credit, uint64_t now)
{
	if (pace_wait(*paid, credit, now) > 0)
		return false;
	pace_spend(paid, cost, now);
	return true;
}

#endif
