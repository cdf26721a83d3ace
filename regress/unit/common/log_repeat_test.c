/* A failure that lasts is logged when it is new, and then rarely. */
#include "common/log.h"
#include "regress/lib/test.h"

TEST(each_of_many_failures_is_due_every_ten_minutes)
{
	for (uint64_t now = 0; now < 1800000; now += 60000)
		for (unsigned peer = 0; peer < 1000; peer++)
			ATF_REQUIRE_EQ(now % 600000 == 0,
			    log_is_due(now, "peer %u", peer));
}

TEST(new_failure_is_due_however_many_there_are)
{
	for (unsigned peer = 0; peer < 5000; peer++)
		ATF_REQUIRE(log_is_due(peer, "peer %u", peer));
	ATF_CHECK(!log_is_due(5000, "peer 4000"));
}

TEST(only_the_level_debug_shows_a_repeated_line)
{
	for (unsigned i = 0; i < 10; i++)
		log_rarely(LOGLEVEL_WARNING, "failure %u", i % 2);
	ATF_CHECK_EQ(2, log_lines());
	log_set_level(LOGLEVEL_DEBUG);
	log_rarely(LOGLEVEL_WARNING, "failure 0");
	ATF_CHECK_EQ(3, log_lines());
}
