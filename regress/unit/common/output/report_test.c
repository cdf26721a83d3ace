/* Rows that a report cannot take. */
#include "common/output/report.h"
#include "regress/lib/test.h"

TEST(cause_needs_its_connection)
{
	const struct ctl_cause cause = {CAUSE_DIAL, CTL_CONNECTION};
	struct report report = {0};

	ATF_CHECK(
	    report_add(&report, CTL_CAUSE, &cause, sizeof(cause)) != NULL);
	ATF_CHECK_EQ(0, report.rows[CTL_CONNECTION].count);
	report_free(&report);
}
