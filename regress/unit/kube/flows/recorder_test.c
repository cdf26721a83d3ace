/* When the kube process polls netcfg for flows, saves them, and answers. */
#include <errno.h>

#include "common/ctl_flows.h"
#include "regress/unit/kube/kube_fixture.h"

#define TICK_MS 10000
#define SAVE_MS 30000
#define PART 1000

static time_t booted;

FAKE(time_t, time, time_t *unused)
{
	return booted + (time_t)(now / 1000);
}

static void
end_poll(void)
{
	ATF_CHECK_EQ(1, take(&netcfg.got[POLICY_FLOW_LOG_REQUEST]));
	PLAY(&netcfg, POLICY_FLOW_LOG_END, 0,
	    (struct policy_flow_log_end){.recording = 1});
}

static void
give_files(const char *recent)
{
	give_file(STATE_FILE_FLOWS, "");
	give_file(STATE_FILE_RECENT, recent);
}

/* Leaves the recorder idle, but for its first save. */
static void
begin(void)
{
	settings.flows = true;
	start_kube(true);
	give_files("");
	netcfg_is_ready();
	list_cluster("");
	end_poll();
}

/* Returns the text that has come since the last question, or "". */
static const char *
answer(void)
{
	return take(&rows[CTL_FLOWS_TEXT]) > 0
	    ? LAST_ROW(CTL_FLOWS_TEXT, ctl_flows_text)->text
	    : "";
}

static const char *
list(uint32_t id)
{
	PLAY(&service, IMSG_FLOWS, id, (struct ctl_flows){CTL_FLOWS_LIST});
	return answer();
}

TEST(nothing_is_recorded_without_policies)
{
	settings.flows = true;
	start_kube(false);
	give_files("");
	CHECK_HAS(list(1), "no flows are recorded");
}

TEST(polling_waits_for_the_pods)
{
	settings.flows = true;
	start_kube(true);
	give_files("");
	netcfg_is_ready();
	CHECK_HAS(list(1), "still reading");
	ATF_CHECK_EQ(0, netcfg.got[POLICY_FLOW_LOG_REQUEST].count);
	list_cluster("");
	end_poll();
}

static unsigned
saves_after(uint64_t ms)
{
	take(&parent.got[IMSG_FILE_END]);
	take(&parent.got[IMSG_FILE_PART]);
	advance(ms);
	return parent.got[IMSG_FILE_END].count;
}

TEST(file_is_replaced_after_a_failed_save)
{
	begin();
	ATF_CHECK_EQ(0, saves_after(SAVE_MS));
	confirm_save(STATE_FILE_FLOWS, ENOSPC);
	ATF_CHECK_EQ(1, saves_after(SAVE_MS));
	ATF_CHECK_EQ(0, parent.got[IMSG_FILE_APPEND].count);
}

TEST(switching_off_empties_the_files_and_stops_netcfg)
{
	begin();
	confirm_save(STATE_FILE_FLOWS, 0);
	confirm_save(STATE_FILE_RECENT, 0);
	advance(0);
	confirm_save(STATE_FILE_FLOWS, 0);
	settings.flows = false;
	configure();
	ATF_CHECK_EQ(2, saves_after(TICK_MS));
	ATF_CHECK_EQ(0, parent.got[IMSG_FILE_PART].count);
	ATF_CHECK_EQ(1, netcfg.got[POLICY_FLOW_LOG_STOP].count);
}

TEST(query_is_answered_by_a_poll_that_began_after_it)
{
	begin();
	for (uint32_t id = 1; id <= 4; id++)
		CHECK_TEXT("", list(id));
	CHECK_HAS(list(5), "busy with other questions");
	take(&service.got[IMSG_END]);
	end_poll();
	ATF_CHECK_EQ(1, take(&service.got[IMSG_END]));
	end_poll();
	ATF_CHECK_EQ(3, take(&service.got[IMSG_END]));
}

TEST(record_keeps_its_age_when_the_clock_is_stepped)
{
	static const time_t boots[] = {1800000000, 1900000000, 1700000000};

	begin();
	for (size_t i = 0; i < NROWS(boots); i++) {
		booted = boots[i];
		list(1);
		end_poll();
		CHECK_HAS(answer(), "\"RecordedSeconds\":1,");
	}
}

TEST(busy_control_process_gets_no_bulk_data)
{
	begin();
	list(1);
	backlog = IMSG_QUEUE_MAX / 2;
	end_poll();
	CHECK_HAS(answer(), "busy with another request");
}

static const char *
upload(uint32_t token, uint32_t offset)
{
	PLAY(&service, IMSG_FLOWS, 1,
	    (struct ctl_flows){CTL_FLOWS_PART, token, offset, PART});
	return answer();
}

TEST(parts_of_a_file_must_come_in_order_from_one_client)
{
	uint32_t at = 0;

	begin();
	CHECK_TEXT("", upload(7, 0));
	CHECK_HAS(upload(8, PART), "another file is being tried");
	CHECK_HAS(upload(7, 2 * PART), "another file is being tried");
	/* An upload is dropped after a whole interval without a part. */
	advance(TICK_MS);
	advance(TICK_MS);
	CHECK_HAS(upload(7, PART), "another file is being tried");
	for (; at + PART <= CTL_FLOWS_FILE_MAX; at += PART)
		CHECK_TEXT("", upload(9, at));
	CHECK_HAS(upload(9, at), "larger than 1 MiB");
}

static uint64_t left_out;

static void
add_left_out(const struct imsg *imsg)
{
	if (imsg->hdr.type == IMSG_TRAIL)
		left_out += imsg->hdr.id;
}

/* Begins with a trail, whose last daemon has polled at this time. */
static void
begin_after(int seconds, int unreported)
{
	char recent[128];

	booted = 1800000000;
	snprintf(recent, sizeof(recent),
	    "{\"Read\":%lld,\"LeftOut\":%d,\"Waiting\":[]}\n",
	    (long long)time(NULL) - seconds, unreported);
	settings.flows = settings.flow_trail = true;
	start_kube(true);
	parent.on_message = add_left_out;
	give_files(recent);
	netcfg_is_ready();
	list_cluster("");
	end_poll();
}

TEST(long_absence_is_a_gap_in_the_trail)
{
	begin_after(70, 0);
	ATF_CHECK_EQ(1, left_out);
}

TEST(losses_of_the_last_daemon_and_of_the_log_are_reported)
{
	begin_after(20, 5);
	ATF_CHECK_EQ(5, left_out);
	PLAY(&parent, IMSG_TRAIL_LOST, 0, (uint32_t){7});
	advance(TICK_MS);
	ATF_CHECK_EQ(12, left_out);
}
