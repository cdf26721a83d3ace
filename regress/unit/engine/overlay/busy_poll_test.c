/* When a lane polls, and how much time it can waste, under a fake clock. */

#include "regress/lib/test.h"
#include "weaved/engine/overlay/busy_poll.h"

#define SECOND 1000000
#define BATCH 10 /* how long a turn takes, us */

struct lane {
	struct busy_poll busy_poll;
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
		    busy_poll_begin(&lane->busy_poll, lane->now)) {
			busy_poll_polled(&lane->busy_poll, lane->now,
			    lane->now + lane->poll);
			lane->now += lane->poll;
			lane->polled += lane->poll;
		}
		if (lane->now >= arrival)
			lane->awake++;
		else
			lane->now = arrival;
		busy_poll_batch(
		    &lane->busy_poll, lane->now, lane->now + BATCH, bytes);
		lane->now += BATCH;
		lane->packets++;
	}
}

TEST(small_quick_packets_are_polled)
{
	struct lane lane = {.now = SECOND, .poll = 2};

	run(&lane, 1, 40, 150);
	ATF_CHECK(lane.awake >= lane.packets - BUSY_POLL_BATCHES - 1);
	/* When the packets end, so does the polling. */
	run(&lane, 1, SECOND, 150);
	ATF_CHECK(lane.polled <= BUSY_POLL_WAIT);
}

TEST(large_or_slow_packets_are_not_polled)
{
	struct lane lane = {.now = SECOND, .poll = 2};

	run(&lane, 1, BUSY_POLL_SOON + 1, 150);
	ATF_CHECK_EQ(0, lane.polled);
	run(&lane, 1, 40, BUSY_POLL_SMALL + 1);
	ATF_CHECK_EQ(0, lane.polled);
	run(&lane, 1, 40, 0);
	ATF_CHECK_EQ(0, lane.polled);
}

/* A large packet or a backlog of small ones ends the rest soon. */
TEST(large_packet_or_backlog_ends_idle_state)
{
	struct lane lane = {.now = SECOND, .poll = 2};

	run(&lane, 1, 5000, 150);
	ATF_CHECK(busy_poll_is_idle(&lane.busy_poll));
	busy_poll_batch(
	    &lane.busy_poll, lane.now, lane.now, BUSY_POLL_SMALL + 1);
	ATF_CHECK(!busy_poll_is_idle(&lane.busy_poll));
	run(&lane, 1, 5000, 150);
	ATF_CHECK(busy_poll_is_idle(&lane.busy_poll));
	for (int i = 0; i < BUSY_POLL_BATCHES; i++)
		busy_poll_batch(&lane.busy_poll, lane.now, lane.now, 150);
	ATF_CHECK(!busy_poll_is_idle(&lane.busy_poll));
}

/* Each packet comes too late for the wait, but soon enough to start another. */
TEST(useless_polling_backs_off)
{
	struct lane lane = {.now = SECOND, .poll = 2};

	run(&lane, 10, 2 * BUSY_POLL_WAIT, 150);
	ATF_CHECK(lane.polled > 0 && lane.polled < 10 * SECOND / 200);
	run(&lane, 2, 40, 150);
	run(&lane, 1, 40, 150);
	ATF_CHECK_EQ(lane.packets, lane.awake);
}

/* Each poll gives a time slice away to a task that wants the processor. */
TEST(polling_yields_to_other_tasks)
{
	struct lane lane = {.now = SECOND, .poll = 4000};

	run(&lane, 10, 40, 150);
	ATF_CHECK(lane.polled > 0 && lane.polled < 10 * SECOND / 100);
	lane.poll = 2;
	run(&lane, 4, 40, 150);
	/* After a calm time, one such poll causes only a short pause. */
	busy_poll_polled(&lane.busy_poll, lane.now - 4000, lane.now);
	run(&lane, 1, 40, 150);
	ATF_CHECK(lane.awake > lane.packets * 9 / 10);
}
