/* What doctor probes and reports about the whole host. No packet is sent. */
#include <errno.h>
#include <string.h>

#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/doctor/doctor.h"

#define ADD(type, name, ...) \
	sample_add(          \
	    &report, (type), &(struct name){__VA_ARGS__}, sizeof(struct name))

static struct report report;
static unsigned probes;

void __wrap_doctor_probe(struct endpoint, bool, struct doctor_probe *);
void __wrap_doctor_find_route(struct doctor *);
uint32_t __wrap_doctor_path_mtu(struct endpoint);
bool __wrap_doctor_range_is_free(const struct report *, char *, size_t);

void
__wrap_doctor_probe(struct endpoint at, bool ports, struct doctor_probe *probe)
{
	probes++;
	probe->tried_ports = ports;
	probe->tcp_error = ETIMEDOUT;
}

void
__wrap_doctor_find_route(struct doctor *doctor)
{
}

uint32_t
__wrap_doctor_path_mtu(struct endpoint at)
{
	return 0;
}

bool
__wrap_doctor_range_is_free(const struct report *rows, char *error, size_t size)
{
	return true;
}

static void
begin(void)
{
	report_free(&report);
	report = (struct report){0};
	ADD(CTL_STATUS, ctl_status, .name = SAMPLE_NAME(1), .port = 6783,
	    .tap = "tap", .encryption = 1, .mtu = 1376);
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(1), "host1", .self = 1);
}

TEST(at_most_five_failed_peers_are_probed)
{
	begin();
	for (int i = 2; i < 10; i++) {
		struct ctl_connection row = {
		    CTL_FAILED, .outbound = 1, .targeted = 1};

		snprintf(
		    row.address, sizeof(row.address), "192.0.2.%d:6783", i);
		sample_add(&report, CTL_CONNECTION, &row, sizeof(row));
		ADD(CTL_CAUSE, ctl_cause, CAUSE_DIAL, CTL_CONNECTION, "failed");
	}
	ATF_CHECK_EQ(1, doctor_host(&report, NULL, false));
	ATF_CHECK_EQ(5, probes);
}

TEST(warnings_about_other_peers_are_no_problem_of_this_host)
{
	static const enum cause causes[] = {CAUSE_MTU_MIXED, CAUSE_PATH_LOSES,
	    CAUSE_PODS_UNREACHABLE, CAUSE_NO_PATH, CAUSE_OWNERS_GONE};

	for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++) {
		struct doctor_checks checks = {0};

		begin();
		ADD(CTL_CAUSE, ctl_cause, causes[i], CTL_WARNING, "a warning");
		ATF_CHECK_EQ(1, doctor_host(&report, NULL, false));
		doctor_examine_host(&report, &checks);
		ATF_CHECK_EQ_MSG(
		    i == 0, doctor_has_problem(&checks), "row %zu", i);
	}
}

TEST(probe_is_sent_only_if_the_network_may_be_at_fault)
{
	static const struct {
		bool probed;
		enum cause cause;
		struct ctl_connection row;
	} rows[] = {{true, CAUSE_DIAL, {CTL_FAILED, 1, .address = "192.0.2.2"}},
	    {true, CAUSE_UDP_SENT, {CTL_FAILED, 1, .address = "192.0.2.2"}},
	    {false, CAUSE_PASSWORD, {CTL_FAILED, 1, .address = "192.0.2.2"}},
	    {false, CAUSE_UDP_SENT, {CTL_FAILED, 0, .address = "192.0.2.2"}},
	    {false, CAUSE_DIAL, {CTL_FAILED, 1, .address = "name:x"}}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		struct doctor_checks checks = {0};
		struct ctl_connection row = rows[i].row;

		begin();
		probes = 0;
		row.targeted = 1;
		sample_add(&report, CTL_CONNECTION, &row, sizeof(row));
		ADD(CTL_CAUSE, ctl_cause, rows[i].cause, CTL_CONNECTION, "why");
		capture_begin();
		capture_end(doctor_host(&report, NULL, false));
		ATF_CHECK_EQ_MSG(rows[i].probed, probes, "%zu", i);
		CHECK_HAS(printed.out, "why");
		CHECK_LACKS(printed.out, " peer  ");
		CHECK_LACKS(printed.out, " clock  ");
		CHECK_HAS_IF(i < 2, printed.out, " address  ");
		doctor_examine_host(&report, &checks);
		ATF_CHECK(checks.count == 1 && !doctor_has_problem(&checks));
	}
}

TEST(only_problems_of_the_temporary_pods_are_shown)
{
	struct doctor_checks tried = {{{"first", DOCTOR_OK, "works"}}, 1};

	begin();
	capture_begin();
	ATF_CHECK_EQ(0, capture_end(doctor_host(&report, &tried, false)));
	CHECK_LACKS(printed.out, "works");
	doctor_set_result(doctor_add(&tried, "next"), DOCTOR_PROBLEM, "fails");
	capture_begin();
	ATF_CHECK_EQ(1, capture_end(doctor_host(&report, &tried, false)));
	CHECK_HAS(printed.out, "fails");

	tried.count = 0;
	ADD(CTL_CAUSE, ctl_cause, CAUSE_MTU_MIXED, CTL_NOTE, "a note");
	doctor_examine_host(&report, &tried);
	ATF_CHECK(tried.count == 1 && tried.list[0].verdict == DOCTOR_OK);
}
