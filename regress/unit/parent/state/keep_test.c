/* What becomes of each file of file_list.h if the disk is full. */
#include "regress/unit/parent/state/gate_fixture.h"
#include "weaved/parent/state/file_list.h"
#include "weaved/parent/state/keep.h"

static const char *
path_of(enum state_file which)
{
	static char path[80];

	snprintf(path, sizeof(path), "state/%s", file_list[which].name);
	return path;
}

static bool
contains(enum state_file which, const char *text)
{
	return atf_utils_file_exists(path_of(which)) &&
	    atf_utils_compare_file(path_of(which), text);
}

static void
put(enum state_file which, const char *text)
{
	state_keep(parent.state, which, text, strlen(text));
	ATF_REQUIRE(disk_finish());
}

TEST(each_file_is_named_while_unsaved_and_then_written)
{
	start_disk();
	for (enum state_file i = 0; i < STATE_FILES; i++) {
		if (file_list[i].owner != PROC_PARENT)
			continue;
		printf("%s\n", path_of(i));
		put(i, "old");
		sync_error = ENOSPC;
		put(i, "new");
		keep_retry();
		ATF_REQUIRE(disk_finish());
		ATF_CHECK(contains(i, "old") && findings() == 1);
		CHECK_HAS(
		    finding_detail(CAUSE_STATE_UNSAVED), file_list[i].name);
		sync_error = 0;
		keep_retry();
		ATF_REQUIRE(disk_finish());
		ATF_CHECK(contains(i, "new") && findings() == 0);
	}
}

TEST(writes_that_failed_at_the_start_are_one_finding_and_are_repeated)
{
	open_state();
	sync_error = ENOSPC;
	put(STATE_FILE_NAME, "a");
	put(STATE_FILE_EVICTIONS, "b");
	ATF_CHECK_EQ(1, findings());
	ATF_CHECK_MATCH(
	    "^name, evictions\t", finding_detail(CAUSE_STATE_UNSAVED));
	ATF_REQUIRE(disk_start(parent.base));
	keep_start(parent.base);
	sync_error = 0;
	RUN_UNTIL(findings() == 0);
	ATF_CHECK(contains(STATE_FILE_NAME, "a"));
	ATF_CHECK(contains(STATE_FILE_EVICTIONS, "b"));
}

TEST(latest_contents_replace_those_that_failed_or_wait)
{
	start_disk();
	sync_error = ENOSPC;
	held = "/members.new";
	state_keep(parent.state, STATE_FILE_MEMBERS, "a", 1);
	RUN_UNTIL(held_writes == 1);
	state_keep(parent.state, STATE_FILE_MEMBERS, "b", 1);
	state_keep(parent.state, STATE_FILE_MEMBERS, "c", 1);
	held = NULL;
	ATF_REQUIRE(disk_finish());
	sync_error = 0;
	keep_retry();
	ATF_REQUIRE(disk_finish());
	ATF_CHECK(contains(STATE_FILE_MEMBERS, "c"));
}

TEST(retry_behind_a_write_that_succeeds_changes_nothing)
{
	start_disk();
	sync_error = ENOSPC;
	put(STATE_FILE_MEMBERS, "a");
	sync_error = 0;
	held = "/members.new";
	keep_retry();
	RUN_UNTIL(held_writes == 1);
	keep_retry();
	held = NULL;
	ATF_REQUIRE(disk_finish());
	ATF_CHECK(contains(STATE_FILE_MEMBERS, "a") && findings() == 0);
}

TEST(unchanged_file_needs_no_room)
{
	start_disk();
	put(STATE_FILE_NAME, "ab");
	sync_error = ENOSPC;
	put(STATE_FILE_NAME, "ab");
	ATF_CHECK_EQ(0, findings());
	put(STATE_FILE_NAME, "a");
	ATF_CHECK_EQ(1, findings());
}

TEST(removal_ends_the_retries_of_a_write)
{
	start_disk();
	put(STATE_FILE_RESTORED, "");
	ATF_CHECK(contains(STATE_FILE_RESTORED, ""));
	sync_error = ENOSPC;
	put(STATE_FILE_RESTORED, "a");
	state_keep_absent(parent.state, STATE_FILE_RESTORED);
	sync_error = 0;
	keep_retry();
	ATF_REQUIRE(disk_finish());
	ATF_CHECK(!atf_utils_file_exists("state/restored") && findings() == 0);
}
