/* When a lane polls, and how much time it can waste, under a fake clock. */

#include "regress/lib/test.h"
#include "weaved/engine/overlay/polling.h"

#define SECOND 1000000
#define TURN 10 /* how long a turn takes, us */

struct lane {
	struct polling polling;
	uint64_t now;
	uint64_t poll; /* how long one poll takes, us */
	uint64_t polled; /* time spent on that */
	unsigned packets, awake; /* all packets, and those found by polling */
};

/* For some seconds, a packet arrives "gap" us after each turn. */
static void
run(struct lane *lane, unsigned seconds, uint64_t gap, size_t bytes)
{
	const uint64_t end = lane->now + (uint64_t)seconds * SECOND;

	lane->polled = lane->packets = lane->awake = 0;
	while (lane->now < end) {
		const uint64_t arrival = lane->now + gap;

		while (lane->now < arrival &&
		    polling_wanted(&lane->polling, lane->now)) {
			polling_polled(
			    &lane->polling, lane->now, lane->now + lane->poll);
			lane->now += lane->poll;
			lane->polled += lane->poll;
		}
		if (lane->now >= arrival)
			lane->awake++;
		else
			lane->now = arrival;
		polling_turn(
		    &lane->polling, lane->now, lane->now + TURN, bytes);
		lane->now += TURN;
		lane->packets++;
	}
}

TEST(requests)
{
	struct lane lane = {.now = SECOND, .poll = 2};

	run(&lane, 1, 40, 150);
	ATF_CHECK(lane.awake >= lane.packets - POLLING_TURNS - 1);
	/* When the packets end, so does the polling. */
	run(&lane, 1, SECOND, 150);
	ATF_CHECK(lane.polled <= POLLING_WAIT);
}

TEST(never)
{
	struct lane lane = {.now = SECOND, .poll = 2};

	run(&lane, 1, POLLING_SOON + 1, 150);
	ATF_CHECK_EQ(0, lane.polled);
	run(&lane, 1, 40, POLLING_SMALL + 1);
	ATF_CHECK_EQ(0, lane.polled);
	run(&lane, 1, 40, 0);
	ATF_CHECK_EQ(0, lane.polled);
}

/* A large packet or a backlog of small ones ends the rest soon. */
TEST(at_rest)
{
	struct lane lane = {.now = SECOND, .poll = 2};

	run(&lane, 1, 5000, 150);
	ATF_CHECK(polling_at_rest(&lane.polling));
	polling_turn(&lane.polling, lane.now, lane.now, POLLING_SMALL + 1);
	ATF_CHECK(!polling_at_rest(&lane.polling));
	run(&lane, 1, 5000, 150);
	ATF_CHECK(polling_at_rest(&lane.polling));
	for (int i = 0; i < POLLING_TURNS; i++)
		polling_turn(&lane.polling, lane.now, lane.now, 150);
	ATF_CHECK(!polling_at_rest(&lane.polling));
}

/* Each packet comes too late for the wait, but soon enough to start another. */
TEST(in_vain)
{
	struct lane lane = {.now = SECOND, .poll = 2};

	run(&lane, 10, 2 * POLLING_WAIT, 150);
	ATF_CHECK(lane.polled > 0 && lane.polled < 10 * SECOND / 200);
	run(&lane, 2, 40, 150);
	run(&lane, 1, 40, 150);
	ATF_CHECK_EQ(lane.packets, lane.awake);
}

/* Each poll gives a time slice away to a task that wants the processor. */
TEST(busy_core)
{
	struct lane lane = {.now = SECOND, .poll = 4000};

	run(&lane, 10, 40, 150);
	ATF_CHECK(lane.polled > 0 && lane.polled < 10 * SECOND / 100);
	lane.poll = 2;
	run(&lane, 4, 40, 150);
	/* After a calm time, one such poll causes only a short pause. */
	polling_polled(&lane.polling, lane.now - 4000, lane.now);
	run(&lane, 1, 40, 150);
	ATF_CHECK(lane.awake > lane.packets * 9 / 10);
}
