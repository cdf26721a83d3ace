/* Rows that a report cannot take. */
#include "common/output/report.h"
#include "regress/lib/fakes/faked_steps.h"

void *__real_array_append(void *, size_t *, size_t, size_t);

FAKE(void *, array_append, void *items, size_t *n, size_t elem, size_t max)
{
	return step_fails("append") ? NULL
				    : __real_array_append(items, n, elem, max);
}

TEST(cause_needs_its_connection_and_a_connection_room_for_its_cause)
{
	const struct ctl_cause cause = {CAUSE_DIAL, CTL_CONNECTION};
	const struct ctl_connection row = {CTL_FAILED};
	struct report report = {0};

	ATF_CHECK(
	    report_add(&report, CTL_CAUSE, &cause, sizeof(cause)) != NULL);
	steps_begin("", 1);
	ATF_CHECK(
	    report_add(&report, CTL_CONNECTION, &row, sizeof(row)) != NULL);
	ATF_CHECK_EQ(0, report.rows[CTL_CONNECTION].count);
	report_free(&report);
}
