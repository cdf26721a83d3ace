
#include "common/ratelimit.h"
#include "regress/lib/test.h"

/* Returns how many actions of cost 10 a credit of 30 allows at this time. */
static int
burst(uint64_t *ratelimit, uint64_t now)
{
	int n = 0;

	while (n < 100 && ratelimit_take(ratelimit, 10, 30, now))
		n++;
	return n;
}

TEST(rate_applies_after_a_burst)
{
	uint64_t ratelimit = 0;

	ATF_CHECK_EQ(burst(&ratelimit, 1000), 4);
	ATF_CHECK_EQ(ratelimit_wait(ratelimit, 30, 1003), 7);
	ATF_CHECK_EQ(burst(&ratelimit, 1009), 0);
	ATF_CHECK_EQ(burst(&ratelimit, 1010), 1);
	ATF_CHECK_EQ(burst(&ratelimit, 1030), 2);
	/* A long pause earns only one burst. */
	ATF_CHECK_EQ(burst(&ratelimit, 9000), 4);
}
