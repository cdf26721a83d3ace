/* What the estimate makes of lost pings. */

#include "regress/lib/test.h"
#include "weaved/engine/sleeve/rtt_estimate.h"

static struct estimate estimate;
static uint64_t now = 1000000;

/* Pings once a second. Every "each"-th ping is answered, with 0 none. */
static unsigned
loss_after(unsigned pings, unsigned each)
{
	for (unsigned i = 1; i <= pings; i++, now += 1000) {
		uint16_t number = estimate_ping(&estimate, now);

		if (each != 0 && i % each == 0)
			estimate_answer(&estimate, number, 1000, now);
	}
	return estimate_loss(&estimate);
}

/* Otherwise a repaired relay would look lossy for minutes. */
TEST(loss_estimate_recovers_after_outage)
{
	ATF_CHECK_EQ(0, loss_after(100, 1));
	loss_after(100, 0);
	ATF_CHECK(loss_after(1, 1) > 300);
	ATF_CHECK(loss_after(15, 1) < 250);
	ATF_CHECK_EQ(0, loss_after(64, 1));
}

TEST(heavy_loss_is_measured)
{
	ATF_CHECK(loss_after(140, 7) > 800);
}

/* Adds pings with this round trip, ms. Every "each"-th is lost, with 0 none. */
static void
measure(struct estimate *path, unsigned pings, uint32_t rtt, unsigned each)
{
	for (unsigned i = 0; i < pings; i++) {
		uint16_t number = estimate_ping(path, now);

		if (each == 0 || i % each != 0)
			estimate_answer(path, number, rtt * 1000, now);
	}
}

TEST(relay_wins_only_over_lossy_path)
{
	struct estimate fast = {0}, slow = {0}, lossy = {0};

	measure(&fast, 16, 2, 0);
	measure(&slow, 15, 900, 0);
	measure(&lossy, 16, 2, 4);
	measure(&estimate, 64, 160, 10);
	ATF_CHECK(estimate_better(&fast, OTHER_PAIR, &estimate, false));
	ATF_CHECK(!estimate_better(&fast, OTHER_RELAY, &estimate, false));
	measure(&estimate, 40, 160, 2);
	ATF_CHECK(!estimate_better(&slow, OTHER_RELAY, &estimate, false));
	measure(&slow, 1, 900, 0);
	ATF_CHECK(estimate_better(&slow, OTHER_RELAY, &estimate, true));
	ATF_CHECK(estimate_better(&slow, OTHER_PAIR, &estimate, true));
	ATF_CHECK(!estimate_better(&lossy, OTHER_RELAY, &estimate, false));

	/* Our own frames fill a queue. */
	measure(&estimate, 20, 300, 2);
	ATF_CHECK(!estimate_better(&fast, OTHER_RELAY, &estimate, true));

	measure(&estimate, 20, 160, 0);
	ATF_CHECK(estimate_better(&fast, OTHER_DETOUR, &estimate, false));
	measure(&slow, 3, 0, 1);
	ATF_CHECK(!estimate_better(&slow, OTHER_DETOUR, &estimate, false));
	measure(&estimate, 5, 160, 0);
	ATF_CHECK(!estimate_better(&fast, OTHER_DETOUR, &estimate, false));
}

TEST(slight_loss_is_left_only_for_near_and_clean_relay)
{
	struct estimate near = {0}, far = {0}, rare = {0};

	measure(&estimate, 64, 40, 8);
	measure(&near, 36, 40, 0);
	ATF_CHECK(!estimate_better(&near, OTHER_RELAY, &estimate, true));
	measure(&near, 6, 40, 0);
	ATF_CHECK(estimate_better(&near, OTHER_RELAY, &estimate, true));
	ATF_CHECK(estimate_better(&near, OTHER_DETOUR, &estimate, true));
	ATF_CHECK(!estimate_better(&near, OTHER_PAIR, &estimate, true));
	measure(&far, 64, 100, 0);
	ATF_CHECK(!estimate_better(&far, OTHER_RELAY, &estimate, true));
	ATF_CHECK(!estimate_better(&far, OTHER_DETOUR, &estimate, true));
	measure(&near, 64, 2, 0);
	measure(&rare, 64, 40, 14);
	ATF_CHECK(!estimate_better(&near, OTHER_RELAY, &rare, true));
	/* Our own frames fill a queue. */
	measure(&estimate, 18, 80, 6);
	ATF_CHECK(!estimate_better(&near, OTHER_RELAY, &estimate, true));
}

/* One ping a second; "x" is a lost one. */
static bool
keeps_losing(const char *pings)
{
	struct estimate path = {0};

	for (; *pings != '\0'; now += 1000) {
		uint16_t number = estimate_ping(&path, now);

		if (*pings++ != 'x')
			estimate_answer(&path, number, 1000, now);
	}
	return estimate_keeps_losing(&path);
}

TEST(only_repeated_recent_loss_is_lasting)
{
	ATF_CHECK(keeps_losing("..x...x..xx.....x.."));
	ATF_CHECK(!keeps_losing("....xxxxxxxx...."));
	ATF_CHECK(!keeps_losing("..x.x.x.x...................."));
}

static struct frame_loss frames;
static uint32_t arrived = UINT32_MAX - 100;

/* The peer reports once a second. Returns the loss that results. */
static unsigned
frames_for(unsigned seconds, uint32_t sent, uint32_t delivered)
{
	for (unsigned i = 0; i < seconds; i++) {
		frames.sent += sent;
		frame_loss_report(&frames, arrived += delivered, now += 1000);
	}
	return frame_loss_get(&frames, now);
}

TEST(lasting_frame_loss_is_reported_until_it_ends)
{
	ATF_CHECK_EQ(0, frames_for(15, 100, 80));
	ATF_CHECK_EQ(200, frames_for(1, 100, 80));
	ATF_CHECK_EQ(0, frame_loss_get(&frames, now + 30000));
	ATF_CHECK_EQ(0, frames_for(5, 100, 100));
}

TEST(slight_rare_or_brief_frame_loss_is_not_reported)
{
	ATF_CHECK_EQ(0, frames_for(61, 1000, 901));
	ATF_CHECK_EQ(0, frames_for(60, 5, 1));
	ATF_CHECK_EQ(0, frames_for(10, 1000, 0));
	/* The peer also counts pings, and those datagrams arrive late. */
	ATF_CHECK_EQ(0, frames_for(60, 1000, 1200));
}

TEST(duplicate_answer_is_no_sample)
{
	uint16_t number = estimate_ping(&estimate, now);

	estimate_answer(&estimate, number, 1000, now);
	estimate_answer(&estimate, number, 900000, now);
	ATF_CHECK_EQ(1, estimate.samples);
	ATF_CHECK_EQ(1000, estimate.smoothed);
}

TEST(path_without_samples_is_not_compared)
{
	struct estimate other = {0};

	measure(&other, 64, 2, 0);
	ATF_CHECK(!estimate_better(&other, OTHER_PREFERRED, &estimate, false));
	measure(&estimate, 1, 2, 0);
	ATF_CHECK(estimate_better(&other, OTHER_PREFERRED, &estimate, false));
}

TEST(loss_rules_out_an_otherwise_better_path)
{
	static const struct {
		enum standing standing;
		unsigned each, used_each; /* see measure() */
		bool better;
	} rows[] = {{OTHER_DETOUR, 16, 4, true}, {OTHER_DETOUR, 6, 4, false},
	    {OTHER_PREFERRED, 16, 0, true}, {OTHER_PREFERRED, 4, 0, false},
	    {OTHER_PAIR, 16, 16, true}, {OTHER_PAIR, 16, 0, false}};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct estimate other = {0}, used = {0};

		measure(&other, 64, 2, rows[i].each);
		measure(&used, 64, 100, rows[i].used_each);
		ATF_CHECK_EQ_MSG(rows[i].better,
		    estimate_better(&other, rows[i].standing, &used, false),
		    "row %zu", i);
	}
}

TEST(one_burst_of_loss_is_no_reason_for_a_relay)
{
	struct estimate relay = {0};

	measure(&relay, 64, 40, 0);
	measure(&estimate, 50, 40, 0);
	measure(&estimate, 10, 40, 1);
	measure(&estimate, 4, 40, 0);
	ATF_REQUIRE(estimate_loss(&estimate) > 100);
	ATF_CHECK(!estimate_better(&relay, OTHER_RELAY, &estimate, false));
}

/* Like measure(), with one ping a second. */
static void
run_for(unsigned seconds, uint32_t rtt, unsigned each)
{
	for (unsigned i = 1; i <= seconds; i++, now += 1000)
		measure(&estimate, 1, rtt, each != 0 && i % each == 0);
}

static bool
counts_as_full(void)
{
	ATF_CHECK_EQ(
	    estimate_queues(&estimate), estimate_congested(&estimate, true));
	return estimate_queues(&estimate);
}

TEST(loss_on_a_longer_route_is_no_congestion)
{
	run_for(60, 20, 0);
	/* One direction changes first, and a ping is lost. */
	run_for(4, 28, 3);
	/* The new route has jitter. */
	for (unsigned i = 0; i < 18; i++)
		run_for(10, 36 + i % 3 * 20, 0);
	run_for(64, 36, 2);
	ATF_CHECK(estimate_lossy(&estimate) && !counts_as_full());
	/* The old route returns. */
	run_for(1, 20, 0);
	run_for(30, 36, 0);
	ATF_CHECK(counts_as_full());
}

TEST(link_may_be_full_for_ten_minutes_but_not_for_ever)
{
	for (unsigned i = 0; i < 3; i++) {
		run_for(5, 20, 0);
		run_for(660, 120, 4);
		ATF_CHECK(counts_as_full());
	}
	run_for(300, 120, 4);
	ATF_CHECK(!counts_as_full());
}

TEST(queue_of_tcp_is_no_route_although_no_ping_is_lost)
{
	run_for(60, 20, 0);
	for (unsigned i = 0; i < 600; i++) {
		estimate_note_load(&estimate);
		run_for(1, 100 + i % 20 * 2, 0);
	}
	ATF_CHECK_EQ(20000, estimate.lowest);
}
