/* What counts as a lane's load. A period has 100 us, so times are in %. */
#include "regress/lib/test.h"
#include "weaved/engine/overlay/lane_load.h"

#define LOAD_OF(...) load_of((struct lane_times){.now = 101, __VA_ARGS__})

static struct lane_load
load_of(struct lane_times times)
{
	struct lane_load load = {0};

	lane_load_update(&load, &(struct lane_times){.now = 1});
	lane_load_update(&load, &times);
	return load;
}

TEST(wait_after_a_wake_up_is_load)
{
	const struct lane_load load =
	    LOAD_OF(.worked = 15, .ran = 8, .waited = 87);

	ATF_CHECK_EQ(95, load.busy);
	ATF_CHECK_EQ(87, load.waiting);
	ATF_CHECK_EQ(80, load.unseen);
}

TEST(lane_that_is_preempted_in_its_batches_waits)
{
	ATF_CHECK_EQ(90, LOAD_OF(.worked = 91, .ran = 1, .waited = 99).waiting);
}

TEST(few_packets_on_a_busy_host_are_no_full_load)
{
	ATF_CHECK(LOAD_OF(.worked = 1, .ran = 2, .waited = 90).busy < 50);
}

TEST(polling_is_no_load)
{
	ATF_CHECK_EQ(30,
	    LOAD_OF(.worked = 30, .polled = 70, .ran = 60, .waited = 40).busy);
}

TEST(engine_without_packets_has_no_load)
{
	ATF_CHECK_EQ(0, LOAD_OF(.ran = 50, .waited = 50).busy);
}

TEST(kernel_without_statistics_leaves_the_time_at_work)
{
	ATF_CHECK_EQ(90, LOAD_OF(.worked = 90).busy);
}
