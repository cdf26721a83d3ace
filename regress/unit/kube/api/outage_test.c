/* What is logged while the API server is away. */
#include "regress/unit/process_fixture.h"
#include "weaved/kube/api/outage.h"

#define HOUR_MS 3600000

/* A request fails every second for an hour. Returns the number of lines. */
static unsigned
lines_in_an_hour(unsigned status, uint64_t from)
{
	unsigned lines = 0;

	log_init(log_keep, NULL);
	for (uint64_t now = from; now < from + HOUR_MS; now += 1000) {
		outage_note(status, "the error", now);
		lines += logged("the error");
	}
	return lines;
}

TEST(outage_is_logged_at_its_start_then_rarely_and_at_its_end)
{
	ATF_CHECK_EQ(6, lines_in_an_hour(0, 0));
	ATF_CHECK_EQ(6, lines_in_an_hour(503, HOUR_MS));
	ATF_CHECK(outage_is_on());
	outage_note(200, "", 2 * HOUR_MS);
	ATF_CHECK(logged("answers again, after 7200 s") && !outage_is_on());
	outage_note(200, "", 2 * HOUR_MS);
	ATF_CHECK(!logged("answers again"));
	outage_note(0, "the error", 2 * HOUR_MS);
	ATF_CHECK(logged("the error"));
}

TEST(refusal_is_no_outage)
{
	ATF_CHECK_EQ(0, lines_in_an_hour(403, 0));
	ATF_CHECK(!outage_is_on());
}

TEST(one_dead_server_of_two_is_logged_rarely_but_hides_no_outage)
{
	log_init(log_keep, NULL);
	for (uint64_t now = 0; now < 300000; now += 1000)
		outage_note(now % 2000 == 0 ? 0 : 200, "the error", now);
	ATF_CHECK_EQ(2, log_lines());
	outage_note(0, "the error", 300000);
	outage_note(0, "the error", 330000);
	ATF_CHECK_EQ(3, log_lines());
}
