/* A clock that the test advances, and the timers of a child that follow it. */
#ifndef UNIT_CLOCK_FIXTURE_H
#define UNIT_CLOCK_FIXTURE_H

#include "regress/unit/child_fixture.h"

static struct {
	uint64_t now; /* ms */
	struct event_base *base; /* never runs */
	struct fake_timer {
		struct event *event;
		uint64_t due;
	} timers[4];
} fake_clock = {.now = 1000000};

FAKE(uint64_t, proc_now, void)
{
	return fake_clock.now;
}

FAKE(struct event_base *, child_base, void)
{
	if (fake_clock.base == NULL)
		fake_clock.base = event_base_new();
	return fake_clock.base;
}

FAKE(int, event_after, struct event *event, uint64_t ms)
{
	struct fake_timer *timer = fake_clock.timers;

	while (timer->event != NULL && timer->event != event)
		ATF_REQUIRE(++timer < fake_clock.timers + 4);
	*timer = (struct fake_timer){event, fake_clock.now + ms};
	return event_add(event, &(struct timeval){.tv_sec = 3600});
}

/* Advances the clock, and then runs each timer that is due, once. */
static inline void
advance(uint64_t ms)
{
	fake_clock.now += ms;
	for (size_t i = 0; i < 4; i++) {
		struct event *event = fake_clock.timers[i].event;

		if (event == NULL || !evtimer_pending(event, NULL) ||
		    fake_clock.timers[i].due > fake_clock.now)
			continue;
		event_del(event);
		event_get_callback(event)(
		    -1, EV_TIMEOUT, event_get_callback_arg(event));
	}
}

#endif
