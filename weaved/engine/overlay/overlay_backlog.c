/*
 * With sealed-only, a unicast frame waits until only its receiver can read it:
 * until we know the host of its destination MAC (locate.h), and have keys for
 * that host if it is behind a relay.
 *
 * The frame waits in the backlog of the lane that has read it, and only that
 * lane sends it. Another lane has another source port, so later frames of the
 * flow could overtake it. Whoever learns a MAC address or gets keys sets
 * lane->retry while it still holds the lock, and a lane retries its backlog
 * before it forwards new frames. So these need not be compared with the
 * backlog.
 */
#include "weaved/engine/overlay/overlay_internal.h"

/* ms between two retries without a reason; these repeat probes, and time out */
#define RETRY_PAUSE 100

static void
set_timer(struct overlay *overlay, uint64_t now)
{
	if (overlay->retry_due == UINT64_MAX)
		overlay->retry_due = now + RETRY_PAUSE;
	if (overlay->retry_due < overlay->due)
		overlay->due = overlay->retry_due;
}

bool
overlay_backlog_put(
    void *arg, const struct frame *frame, bool extend, uint64_t now)
{
	struct overlay *overlay = arg;

	if (frame->broadcast ||
	    !backlog_put(overlay->lane->backlog, frame, extend, now))
		return false;
	set_timer(overlay, now);
	return true;
}

void
overlay_backlog_wake(void *arg, const uint8_t *mac)
{
	struct overlay *overlay = arg;

	for (unsigned i = 0; i <= overlay->conf.threads; i++) {
		struct lane *lane = overlay->lanes[i];

		if (lane->retry || backlog_empty(lane->backlog) ||
		    (mac != NULL && !backlog_may_have(lane->backlog, mac)))
			continue;
		lane->retry = true;
		if (lane != overlay->lane)
			overlay->ops->wake(overlay->mesh, i);
	}
}

void
overlay_backlog_tick(struct overlay *overlay, uint64_t now)
{
	if (now >= overlay->retry_due) {
		overlay->retry_due = UINT64_MAX;
		overlay_backlog_wake(overlay, NULL);
	} else if (overlay->retry_due < overlay->due) {
		overlay->due = overlay->retry_due;
	}
}

static void
forward_again(void *forward, struct frame *frame, uint64_t now)
{
	forward_own(forward, frame, now);
}

void
overlay_backlog_retry(struct lane *lane, uint64_t now)
{
	lane->retry = false;
	backlog_retry(
	    lane->backlog, forward_again, &lane->overlay->forward, now);
}
