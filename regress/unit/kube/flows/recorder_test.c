/*
 * When the recorder polls netcfg, saves, and answers queries. The record itself
 * is a fake.
 */
#include <time.h>

#include "regress/lib/fakes/call_log.h"
#include "regress/unit/clock_fixture.h"
#include "weaved/kube/flows/recorder.h"
#include "weaved/kube/flows/replicas.h"

#define TICK_MS 10000

static struct cluster cluster;
static struct flows record;
static struct pipe *control = (struct pipe *)&record;
static void (*file_loaded)(struct evbuffer *), (*file_saved)(const char *);
static replicas_send *send_copy;
static bool synced = true;
static size_t backlog;
static const char *increment = ""; /* what the next save appends */
static time_t seconds;

FAKE(time_t, time, time_t *unused)
{
	return seconds;
}

FAKE(void, child_on_file, enum state_file which,
    void (*loaded)(struct evbuffer *), void (*saved)(const char *))
{
	file_loaded = loaded;
	file_saved = saved;
}

FAKE(void, child_send, uint32_t type, uint32_t id, const void *data, size_t len)
{
	call("append");
}

FAKE(void, child_save, enum state_file which, const uint8_t *data, size_t len)
{
	call("save '%.*s'", (int)len, (const char *)data);
}

FAKE(void, netcfgpipe_send, uint32_t type, const void *data, size_t len)
{
	call("%s", type == POLICY_FLOW_LOG_STOP ? "stop" : "poll");
}

FAKE(size_t, pipe_pending, const struct pipe *pipe)
{
	ATF_REQUIRE(pipe != NULL);
	return backlog;
}

FAKE(void, pipe_send, struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	ATF_REQUIRE(pipe != NULL);
	call("%s %u", type == IMSG_END ? "end" : "copy", id);
}

FAKE(void, pipe_row, struct pipe *pipe, uint32_t id, uint32_t type,
    const struct ctl_flows_text *row, size_t len)
{
	if (pipe != NULL)
		call("%s", row->text);
}

FAKE(struct cluster *, enforcer_cluster, const struct enforcer *enforcer)
{
	ATF_REQUIRE(enforcer != NULL);
	return &cluster;
}

FAKE(bool, enforcer_synced, const struct enforcer *enforcer)
{
	return synced;
}

FAKE(struct flows *, flows_new, struct cluster *unused, struct subnet range,
    int64_t now)
{
	record.id = 1;
	return &record;
}

FAKE(void, flows_free, struct flows *flows)
{
}

FAKE(void, flows_lose, struct flows *flows, uint64_t n, const char *client,
    const char *server, const char *culprit, int64_t now)
{
}

FAKE(void, flows_resolve, struct flows *flows,
    const struct policy_denied *connection, bool passed, int64_t now)
{
	call("%s", passed ? "passed" : "refused");
}

FAKE(void, flows_count_lost, struct flows *flows,
    const struct policy_denied *connection, int64_t now)
{
	call("lost");
}

FAKE(void, flows_retry, struct flows *flows, int64_t now)
{
}

FAKE(struct replicas *, replicas_new, struct flows *flows,
    const struct nodes *nodes, replicas_send *send, void *arg)
{
	send_copy = send;
	return (struct replicas *)&record;
}

FAKE(void, replicas_free, struct replicas *replicas)
{
}

FAKE(void, replicas_load, struct replicas *replicas, const char *file,
    size_t len)
{
}

FAKE(void, replicas_adopt, struct replicas *replicas, int64_t now)
{
}

FAKE(void, replicas_tick, struct replicas *replicas, int64_t now)
{
}

FAKE(bool, replicas_save, struct replicas *replicas, bool rewrite, int64_t now,
    FILE *file)
{
	fputs(rewrite ? "all" : increment, file);
	return rewrite;
}

FAKE(void, flow_query_run, struct flows *flows, const char *file, size_t len,
    int64_t now, FILE *out)
{
	fprintf(out, "result of %zu", len);
}

static void
reconcile(void)
{
}

static void
load_empty_file(void)
{
	struct evbuffer *file = evbuffer_new();

	file_loaded(file);
	evbuffer_free(file);
}

static void
init(void)
{
	settings.flows = true;
	recorder_init(&control, reconcile);
}

static void
start(void)
{
	recorder_start((struct enforcer *)&cluster, NULL);
}

static void
end_poll(void)
{
	recorder_recv(
	    POLICY_FLOW_LOG_END, &(struct policy_flow_log_end){.recording = 1});
}

/* Leaves the recorder idle. */
static void
begin(void)
{
	init();
	start();
	load_empty_file();
	recorder_set_connected(true);
	advance(0);
	end_poll();
	CHECK_CALLS("poll");
}

static void
request(uint32_t id, struct ctl_flows flows)
{
	recorder_handle_request(NULL, &(struct imsg){{.id = id}, &flows});
}

static void
list(uint32_t id)
{
	request(id, (struct ctl_flows){CTL_FLOWS_LIST});
}

TEST(nothing_runs_without_the_enforcer)
{
	init();
	load_empty_file();
	advance(0);
	list(1);
	CHECK_CALLED("no flows are recorded");
}

TEST(polling_waits_for_the_file_for_netcfg_and_for_the_pods)
{
	init();
	start();
	recorder_set_connected(true);
	advance(0);
	CHECK_CALLS("");
	list(1);
	CHECK_CALLED("still reading");

	recorder_set_connected(false);
	load_empty_file();
	advance(0);
	CHECK_CALLS("");
	list(1);
	CHECK_CALLED("still reading");

	synced = false;
	recorder_set_connected(true);
	advance(0);
	CHECK_CALLS("");
	list(1);
	CHECK_CALLED("still reading");

	synced = true;
	advance(200);
	advance(TICK_MS);
	CHECK_CALLS("poll");
}

TEST(each_kind_of_logged_connection_is_recorded_until_the_setting_is_off)
{
	static struct policy_flow_log logged = {1, POLICY_FLOW_LOG_PASSED};

	begin();
	recorder_recv(POLICY_FLOW_LOG, &logged);
	logged.kind = POLICY_FLOW_LOG_LOST;
	recorder_recv(POLICY_FLOW_LOG, &logged);
	CHECK_CALLS("passed; lost");

	settings.flows = false;
	advance(TICK_MS);
	CHECK_CALLS("save ''; stop");
	file_saved(NULL);
	seconds += 60;
	advance(TICK_MS);
	recorder_recv(POLICY_FLOW_LOG, &logged);
	CHECK_CALLS("");
}

static void
check_save(time_t later, const char *wanted)
{
	seconds += later;
	advance(TICK_MS);
	CHECK_CALLS(wanted);
}

TEST(saves_append_changes_and_replace_the_file_after_a_failure)
{
	begin();
	check_save(29, "poll");
	check_save(1, "save 'all'");
	increment = "new";
	check_save(30, "");
	file_saved(NULL);
	check_save(0, "append; save 'new'");
	file_saved(NULL);
	increment = "";
	check_save(30, "");
	file_saved("disk full");
	CHECK_LOGGED("cannot save the record of flows: disk full");
	check_save(0, "save 'all'");
}

TEST(query_is_answered_by_a_poll_that_began_after_it)
{
	begin();
	for (uint32_t id = 1; id <= 4; id++)
		list(id);
	CHECK_CALLS("poll");
	list(5);
	CHECK_CALLED("busy with other questions");
	end_poll();
	CHECK_CALLS("result of 0; end 1; poll");
	end_poll();
	CHECK_CALLS(
	    "result of 0; end 2; result of 0; end 3; result of 0; end 4");
}

TEST(busy_or_absent_control_process_gets_no_bulk_data)
{
	begin();
	send_copy(NULL, "node", (const uint8_t *)"x", 1);
	CHECK_CALLS("copy 0");
	backlog = IMSG_QUEUE_MAX / 2;
	send_copy(NULL, "node", (const uint8_t *)"x", 1);
	list(1);
	CHECK_CALLS("poll");
	end_poll();
	CHECK_CALLED("busy with another request");
	list(2);
	control = NULL;
	send_copy(NULL, "node", (const uint8_t *)"x", 1);
	end_poll();
	CHECK_CALLS("poll");
}

static void
upload(uint32_t token, uint32_t offset)
{
	request(1, (struct ctl_flows){CTL_FLOWS_PART, token, offset, 1000});
}

TEST(parts_of_a_file_must_come_in_order_from_one_client)
{
	begin();
	upload(7, 0);
	CHECK_CALLS("end 1");
	upload(8, 1000);
	CHECK_CALLED("another file is being tried");
	upload(7, 2000);
	CHECK_CALLED("another file is being tried");
	upload(8, 0);
	advance(TICK_MS);
	end_poll();
	request(2, (struct ctl_flows){CTL_FLOWS_TRY, 8, 1000, 5});
	end_poll();
	CHECK_CALLS("end 1; poll; poll; result of 1005; end 2");

	/* An upload is dropped after a whole interval without a part. */
	upload(9, 0);
	advance(TICK_MS);
	advance(TICK_MS);
	upload(9, 1000);
	CHECK_CALLED("another file is being tried");

	for (uint32_t at = 0; at + 1000 <= CTL_FLOWS_FILE_MAX; at += 1000) {
		upload(9, at);
		CHECK_CALLS("end 1");
	}
	upload(9, CTL_FLOWS_FILE_MAX / 1000 * 1000);
	CHECK_CALLED("larger than 1 MiB");
}
