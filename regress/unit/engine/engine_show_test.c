/* How the engine's answers wait for a slow control process, and for tests. */
#include "regress/unit/engine/engine_fixture.h"

#define TESTS_MAX 8

static unsigned big_rows; /* how many the mesh adds to an answer */

SPY(mesh_probe, struct mesh *mesh, uint64_t at);
SPY(mesh_show_status, const struct mesh *mesh, struct ctl_status *status,
    uint64_t at);
SPY(overlay_test, struct overlay *overlay, uint64_t at);
SPY_AS(bool, overlay_tested, false, false, const struct overlay *overlay);
SPY_AS(uint32_t, overlay_offloads, 0, 0, const struct overlay *overlay);
SPY(overlay_show, const struct overlay *overlay, uint32_t parts, mesh_emit emit,
    void *arg, uint64_t at);
SPY(engine_addrbook_show, uint32_t parts);

REAL(evbuffer_add);

/* Fails only for the header of a queued message. */
FAKE(int, evbuffer_add, struct evbuffer *buffer, const void *data, size_t len)
{
	if (!spy_record("evbuffer_add") && len != sizeof(struct reason))
		return -1;
	return __real_evbuffer_add(buffer, data, len);
}

FAKE(void, mesh_show, const struct mesh *mesh, uint32_t parts, mesh_emit emit,
    void *arg, uint64_t at)
{
	static const struct ctl_connection list[] = {{CTL_ESTABLISHED},
	    {CTL_ESTABLISHED, .has_key = 1}, {CTL_ESTABLISHED, .has_key = 1},
	    {CTL_ESTABLISHED, .has_key = 1, .trusted = 1}};

	for (size_t i = 0; i < 4 + big_rows; i++)
		emit(arg, CTL_CONNECTION, &list[i % 4], sizeof(*list));
}

static void
show(uint32_t id, uint32_t parts)
{
	DELIVER(engine_handle_show, IMSG_SHOW, id, &(struct ctl_show){parts});
}

TEST(status_of_the_mesh_is_sent_only_on_request)
{
	show(1, CTL_SHOW_CONNECTIONS);
	ATF_CHECK_EQ(CAUSE_NONE, LAST_SENT(IMSG_END, reason)->cause);
	ATF_CHECK_EQ(1, take(&sent[IMSG_END]));
	ATF_CHECK_EQ(0, take(&sent[IMSG_MESH_STATUS]));
	show(2, CTL_SHOW_SECURITY);
	ATF_CHECK_EQ(1, take(&sent[IMSG_MESH_STATUS]));
	engine.mesh = NULL;
	show(3, CTL_SHOW_TEST);
	ATF_CHECK_EQ(CAUSE_STARTING, LAST_SENT(IMSG_END, reason)->cause);
}

TEST(request_beyond_the_limit_of_tests_is_answered_without_one)
{
	for (uint32_t id = 1; id <= TESTS_MAX + 1; id++)
		show(id, CTL_SHOW_TEST);
	ATF_CHECK_EQ(1, take(&sent[IMSG_END]));
	ATF_CHECK_EQ(TESTS_MAX + 1, sent[IMSG_END].id);
	engine_show_tick(now + CTL_TEST_MS);
	ATF_CHECK_EQ(TESTS_MAX, take(&sent[IMSG_END]));
}

TEST(cancelled_answer_leaves_the_queue_and_others_stay)
{
	backlog = 1000;
	show(1, CTL_SHOW_CONNECTIONS);
	show(2, CTL_SHOW_CONNECTIONS);
	engine_handle_cancel(NULL, &(struct imsg){.hdr.id = 2});
	backlog = 0;
	engine_control_drained(NULL);
	ATF_CHECK_EQ(4, take(&rows[CTL_CONNECTION]));
	ATF_CHECK_EQ(1, take(&sent[IMSG_END]));
	ATF_CHECK_EQ(1, sent[IMSG_END].id);
}

TEST(answer_that_overflows_the_queue_ends_with_an_error)
{
	backlog = 1000;
	failing = "evbuffer_add";
	CHECK_FATAL("no memory", engine_reply_end(1, NULL));
	failing = "";
	big_rows = (65u << 20) / sizeof(struct ctl_connection);
	show(1, CTL_SHOW_CONNECTIONS);
	backlog = 0;
	engine_control_drained(NULL);
	ATF_CHECK_EQ(CAUSE_ANSWER_SIZE, LAST_SENT(IMSG_END, reason)->cause);
}

TEST(log_counts_a_trusted_connection_as_not_encrypted)
{
	DELIVER(engine_handle_log_lines, 0, 0, &(struct imsg_log_lines){0});
	ATF_CHECK(logged("connections: 4, of these encrypted: 2"));
}
