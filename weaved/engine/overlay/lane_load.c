#include <sys/param.h>

#include "weaved/engine/overlay/lane_load.h"

/*
 * Waits count up to this multiple of the work. A lane that waits longer has too
 * few packets to be their limit: a starved one still gets some per cent of a
 * core, and uses them up.
 */
#define WAIT_PER_WORK 40

static uint64_t
excess(uint64_t value, uint64_t base)
{
	return value > base ? value - base : 0;
}

static uint32_t
per_cent(uint64_t part, uint64_t whole)
{
	return (uint32_t)(MIN(part, whole) * 100 / whole);
}

/*
 * The scheduler's figures also cover polling and, for lane 0, the rest of the
 * engine. Neither is load.
 */
void
lane_load_update(struct lane_load *load, const struct lane_times *times)
{
	const struct lane_times last = load->last;
	const uint64_t period = excess(times->now, last.now);
	const uint64_t worked = times->worked - last.worked;
	const uint64_t ran = MIN(worked, excess(times->ran, last.ran));
	uint64_t waited = excess(times->waited, last.waited), busy;

	load->last = *times;
	if (last.now == 0 || period == 0)
		return;
	waited = excess(waited, times->polled - last.polled);
	busy = MIN(ran + MIN(waited, WAIT_PER_WORK * ran), period);
	busy = MAX(busy, worked);
	load->unseen += busy - worked;
	load->busy = per_cent(busy, period);
	load->waiting = per_cent(MIN(waited, excess(busy, ran)), period);
}
