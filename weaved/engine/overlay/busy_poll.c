/*
 * Decides when a lane polls instead of sleeping; see busy_poll.h. A lane is in
 * one of three modes, which follow from the batches that it has read:
 *
 *   polling  "batches" has reached BUSY_POLL_BATCHES. After each batch, the
 *            lane polls for up to BUSY_POLL_WAIT, except during a pause.
 *   idle     "idle_batches" has reached BUSY_POLL_IDLE_BATCHES.
 *   normal   Neither count is full. A large batch resets both.
 *
 * A wait is futile if the next batch comes only after BUSY_POLL_WAIT. Polling
 * pauses after too many futile waits, or if another task needs the CPU.
 */
#include "weaved/engine/overlay/busy_poll.h"

#include <sys/param.h>

#define MISSES_MAX 16 /* net futile waits after which polling pauses */

/* Starts a pause, which doubles if the last one ended only recently. */
static void
pause_polling(struct busy_poll *busy_poll, uint64_t now)
{
	busy_poll->pause = now < busy_poll->resume + busy_poll->pause
	    ? MIN(2 * busy_poll->pause, BUSY_POLL_PAUSE_MAX)
	    : BUSY_POLL_PAUSE;
	busy_poll->resume = now + busy_poll->pause;
	busy_poll->misses = 0;
	busy_poll->waiting = false;
}

void
busy_poll_batch(
    struct busy_poll *busy_poll, uint64_t start, uint64_t end, size_t bytes)
{
	bool large = bytes > BUSY_POLL_SMALL;
	bool late = start > busy_poll->last + BUSY_POLL_SOON;

	if (bytes == 0)
		return;
	/* A successful wait outweighs two futile ones. */
	if (busy_poll->waiting && start <= busy_poll->last + BUSY_POLL_WAIT)
		busy_poll->misses -= MIN(busy_poll->misses, 2);
	else if (busy_poll->waiting && ++busy_poll->misses == MISSES_MAX)
		pause_polling(busy_poll, end);
	if (large || late)
		busy_poll->batches = 0;
	else if (busy_poll->batches < BUSY_POLL_BATCHES)
		busy_poll->batches++;
	if (large || busy_poll->batches == BUSY_POLL_BATCHES)
		busy_poll->idle_batches = 0;
	else if (busy_poll->idle_batches < BUSY_POLL_IDLE_BATCHES)
		busy_poll->idle_batches++;
	busy_poll->waiting = false;
	busy_poll->last = end;
}

bool
busy_poll_begin(struct busy_poll *busy_poll, uint64_t now)
{
	bool wanted = busy_poll->batches == BUSY_POLL_BATCHES &&
	    now < busy_poll->last + BUSY_POLL_WAIT && now >= busy_poll->resume;

	busy_poll->waiting |= wanted;
	return wanted;
}

bool
busy_poll_is_idle(const struct busy_poll *busy_poll)
{
	return busy_poll->idle_batches == BUSY_POLL_IDLE_BATCHES;
}

void
busy_poll_polled(struct busy_poll *busy_poll, uint64_t start, uint64_t end)
{
	if (end - start > BUSY_POLL_LOST)
		pause_polling(busy_poll, end);
}
