/* What the estimate makes of lost pings. */

#include "regress/lib/test.h"
#include "weaved/engine/sleeve/estimate.h"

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
TEST(outage)
{
	ATF_CHECK_EQ(0, loss_after(100, 1));
	loss_after(100, 0);
	ATF_CHECK(loss_after(1, 1) > 300);
	ATF_CHECK(loss_after(15, 1) < 250);
	ATF_CHECK_EQ(0, loss_after(64, 1));
}

TEST(heavy_loss)
{
	ATF_CHECK(loss_after(140, 7) > 800);
}
