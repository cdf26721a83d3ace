/* What the engine reports about the table of host-ranges. */
#include <stdlib.h>

#include "regress/unit/engine/engine_fixture.h"

/* the host key 1, 0, 0, ... */
#define KEY "AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
#define OURS "10.32.1.0/24 02:00:00:00:00:01 " KEY "\n"
#define THEIRS                                     \
	"10.32.2.0/24 02:00:00:00:00:02 " KEY "\n" \
	"10.32.3.0/24 02:00:00:00:00:02 " KEY "\n"

static char *const source = engine.parent_conf.set.host_ranges;
static enum cause fault; /* what the overlay reports */

SPY(engine_ipam_assign, const struct ipam_share *list, size_t n);

FAKE(void, overlay_set_ranges, struct overlay *overlay,
    const struct ranges *table)
{
	free(table->list);
}

FAKE(void, overlay_ranges_problems, struct overlay *overlay,
    overlay_ranges_cb *report, uint64_t at)
{
	if (fault != CAUSE_NONE)
		report(
		    fault, SELF, fault == CAUSE_RANGES_NO_OWNER ? POD(9) : 0);
}

static unsigned
findings_of(const char *text)
{
	load(engine_ranges_load, text);
	engine_ranges_findings(now);
	return findings();
}

TEST(faults_of_the_table_are_reported_with_their_lines)
{
	ATF_CHECK_EQ(0, findings_of("garbage\n"));
	strlcpy(source, "/ranges", CTL_TEXT_MAX);
	engine.conf.host_key[0] = 1;
	ATF_CHECK_EQ(1, findings_of(OURS "garbage\n"));
	ATF_CHECK_STREQ("2\t/ranges", finding_detail(CAUSE_RANGES_MALFORMED));
	ATF_CHECK_EQ(1, findings_of(OURS "10.32.1.0/25\n"));
	ATF_CHECK_STREQ("1\t/ranges", finding_detail(CAUSE_RANGES_OVERLAP));
	ATF_CHECK_EQ(0, findings_of(OURS THEIRS));
	engine_ranges_show(CTL_SHOW_STATUS);
	ATF_CHECK_EQ(3, LAST_ROW(CTL_RANGES, ctl_ranges)->count);
	ATF_CHECK_EQ(1, LAST_ROW(CTL_RANGES, ctl_ranges)->own);
}

TEST(table_with_too_many_ranges_is_refused)
{
	static char text[(RANGES_MAX + 1) * sizeof("10.255.255.0/24")];
	char *at = text;

	strlcpy(source, "/ranges", CTL_TEXT_MAX);
	for (int i = 0; i <= RANGES_MAX; i++)
		at += sprintf(at, "10.%d.%d.0/24\n", i / 256, i % 256);
	ATF_CHECK_EQ(1, findings_of(text));
	ATF_CHECK_STREQ(
	    "/ranges\t16384", finding_detail(CAUSE_RANGES_TOO_MANY));
	ATF_CHECK_EQ(0, calls("engine_ipam_assign"));
}

TEST(host_without_a_range_reports_where_to_get_one)
{
	fault = CAUSE_RANGES_NONE;
	strlcpy(source, "/ranges", CTL_TEXT_MAX);
	findings_of(THEIRS);
	ATF_CHECK_STREQ("/ranges", finding_detail(CAUSE_RANGES_NONE));
	strlcpy(source, "kubernetes", CTL_TEXT_MAX);
	findings_of(THEIRS);
	ATF_CHECK(found(CAUSE_RANGES_NO_POD_CIDR));
	fault = CAUSE_RANGES_OTHER_KEY;
	findings_of(THEIRS);
	ATF_CHECK_STREQ("this host", finding_detail(fault));
}

TEST(dropped_packets_are_reported_by_their_address_alone)
{
	fault = CAUSE_RANGES_NO_OWNER;
	strlcpy(source, "/ranges", CTL_TEXT_MAX);
	findings_of(OURS);
	ATF_CHECK_STREQ("10.32.0.9", finding_detail(fault));
}
