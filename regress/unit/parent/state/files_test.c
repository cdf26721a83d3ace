/* How the parent saves the files of its children. The test plays the disk. */
#include <errno.h>
#include <stdlib.h>

#include "regress/unit/parent/parent_fixture.h"
#include "weaved/parent/state/files.h"

/* The last write that has begun. */
static struct {
	state_written *written;
	void *arg;
	bool append;
	size_t len;
} disk;

REAL(malloc);

SPY(in_use_send, struct spawn *engine);
SPY_AS(void *, malloc, __real_malloc(size), NULL, size_t size);
SPY_AS(int, state_mark_restored, 0, -1, const struct state *state);
SPY_AS(struct writer *, state_start, OPAQUE, NULL, struct state *state);
SPY_AS(int, writer_fd, 9, -1, const struct writer *writer);
SPY_AS(struct event *, watch_new, NULL, NULL, struct event_base *base, int fd,
    short what, event_callback_fn call, void *arg);
SPY_AS(uint8_t *, state_load_file, (errno = ENOENT, NULL), NULL,
    const struct state *state, enum state_file which, size_t max, size_t *len);
SPY_AS(int, state_save_file, 0, (errno = EBUSY, -1), const struct state *state,
    enum state_file which, const uint8_t *data, size_t len);

FAKE(void, state_save_file_later, const struct state *state,
    enum state_file which, bool append, const uint8_t *data, size_t len,
    state_written *written, void *arg)
{
	spy_record("write");
	disk.written = written;
	disk.arg = arg;
	disk.append = append;
	disk.len = len;
}

/* Sends a message of the child, and lets the parent do what is due. */
static void
notify(uint32_t type, enum state_file which, size_t len)
{
	static uint8_t data[IMSG_DATA_MAX];

	if (parent.base == NULL)
		parent.base = event_base_new();
	files_handle(
	    OPAQUE, &(struct imsg){{.type = type, .id = which}, data, len});
	event_base_loop(parent.base, EVLOOP_NONBLOCK);
}

/* Returns the error in the one answer that the child has got. */
static uint32_t
answer(void)
{
	ATF_CHECK_EQ(1, take(&sent[IMSG_FILE_SAVED]));
	return LAST_SENT(IMSG_FILE_SAVED, imsg_file_saved)->error;
}

TEST(only_the_files_of_kube_can_be_appended_to)
{
	files_load(OPAQUE, STATE_FILE_NAMES);
	files_load(OPAQUE, STATE_FILE_FLOWS);
	notify(IMSG_FILE_APPEND, STATE_FILE_NAMES, 0);
	ATF_CHECK_EQ(1, calls("spawn_protocol_error"));
	notify(IMSG_FILE_APPEND, STATE_FILE_FLOWS, 0);
	notify(IMSG_FILE_PART, STATE_FILE_FLOWS, 3);
	notify(IMSG_FILE_END, STATE_FILE_FLOWS, 0);
	ATF_REQUIRE_EQ(1, calls("write"));
	ATF_CHECK(disk.append && disk.len == 3);
	ATF_CHECK_EQ(0, calls("spawn_protocol_error"));
	/* The save of another file does not repeat one that is under way. */
	files_discard(STATE_FILE_NAMES);
	notify(IMSG_FILE_END, STATE_FILE_NAMES, 0);
	ATF_CHECK_EQ(0, answer());
	ATF_CHECK_EQ(0, calls("write"));
	disk.written(disk.arg, EIO);
	ATF_CHECK_EQ(EIO, answer());
}

TEST(child_is_notified_of_a_save_that_fails_or_is_too_large)
{
	files_load(OPAQUE, STATE_FILE_NAMES);
	files_load(OPAQUE, STATE_FILE_RANGES);
	failing = "malloc";
	notify(IMSG_FILE_END, STATE_FILE_NAMES, 0);
	ATF_CHECK_EQ(ENOMEM, answer());
	failing = "state_save_file";
	notify(IMSG_FILE_END, STATE_FILE_RANGES, 0);
	ATF_CHECK_EQ(EBUSY, answer());
	for (size_t i = 0; i < STATE_FILE_MAX / IMSG_DATA_MAX; i++)
		notify(IMSG_FILE_PART, STATE_FILE_NAMES, IMSG_DATA_MAX);
	ATF_CHECK_EQ(0, calls("spawn_protocol_error"));
	notify(IMSG_FILE_PART, STATE_FILE_NAMES, IMSG_DATA_MAX);
	ATF_CHECK_EQ(1, calls("spawn_protocol_error"));
}

TEST(thread_is_watched_only_if_it_has_started)
{
	failing = "state_start";
	ATF_CHECK(!files_start() && calls("watch_new") == 0);
	failing = "";
	ATF_CHECK(files_start() && calls("watch_new") == 1);
}

TEST(node_with_host_ranges_needs_no_address_book_and_no_mark)
{
	conf.set.ipalloc_range.len = 12;
	files_setup_engine(OPAQUE);
	ATF_CHECK_EQ(1, calls("state_mark_restored"));
	ATF_CHECK_EQ(STATE_FILE_ADDRBOOK, sent[IMSG_FILE_END].id);
	ATF_CHECK(!logged("cannot"));
	conf.set.kubernetes = true;
	strlcpy(conf.set.host_ranges, "kubernetes", CTL_TEXT_MAX);
	files_setup_engine(OPAQUE);
	ATF_CHECK_EQ(0, calls("state_mark_restored"));
	ATF_CHECK_EQ(STATE_FILE_IPAM, sent[IMSG_FILE_END].id);
}

TEST(refused_ranges_are_a_warning_that_names_a_bad_line)
{
	char error[CONF_ERROR_MAX], *path = conf.set.host_ranges;

	ATF_REQUIRE(getcwd(path, CTL_TEXT_MAX) != NULL);
	strlcat(path, "/ranges", CTL_TEXT_MAX);
	ATF_CHECK(!files_prepare_ranges(&conf, error));
	ATF_CHECK(found(CAUSE_RANGES_UNREAD) && findings() == 1);
	atf_utils_create_file("ranges", "\ngarbage\n");
	ATF_CHECK(!files_prepare_ranges(&conf, error));
	ATF_CHECK_MATCH("^2\t", finding_detail(CAUSE_RANGES_MALFORMED));
}
