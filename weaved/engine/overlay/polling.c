#include "weaved/engine/overlay/polling.h"

#include <sys/param.h>

#define MISSES_MAX 16

static void rest(struct polling *, uint64_t);

static void
rest(struct polling *polling, uint64_t now)
{
	polling->pause = now < polling->resume + polling->pause
	    ? MIN(2 * polling->pause, POLLING_PAUSE_MAX)
	    : POLLING_PAUSE;
	polling->resume = now + polling->pause;
	polling->misses = 0;
	polling->waiting = false;
}

void
polling_turn(
    struct polling *polling, uint64_t start, uint64_t end, size_t bytes)
{
	if (bytes == 0)
		return;
	if (polling->waiting && start <= polling->last + POLLING_WAIT)
		polling->misses -= MIN(polling->misses, 2);
	else if (polling->waiting && ++polling->misses == MISSES_MAX)
		rest(polling, end);
	if (bytes > POLLING_SMALL || start > polling->last + POLLING_SOON)
		polling->turns = 0;
	else if (polling->turns < POLLING_TURNS)
		polling->turns++;
	if (bytes > POLLING_SMALL || polling->turns == POLLING_TURNS)
		polling->calm = 0;
	else if (polling->calm < POLLING_REST_TURNS)
		polling->calm++;
	polling->waiting = false;
	polling->last = end;
}

bool
polling_wanted(struct polling *polling, uint64_t now)
{
	bool wanted = polling->turns == POLLING_TURNS &&
	    now < polling->last + POLLING_WAIT && now >= polling->resume;

	polling->waiting |= wanted;
	return wanted;
}

bool
polling_at_rest(const struct polling *polling)
{
	return polling->calm == POLLING_REST_TURNS;
}

void
polling_polled(struct polling *polling, uint64_t start, uint64_t end)
{
	if (end - start > POLLING_LOST)
		rest(polling, end);
}
