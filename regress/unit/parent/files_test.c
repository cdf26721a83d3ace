/* How the parent saves the files of its children. The test plays the disk. */
#include "regress/unit/parent/engine_fixture.h"
#include "regress/unit/parent/state/gate_fixture.h"
#include "weaved/parent/resources/files.h"
#include "weaved/parent/resources/host_ranges.h"
#include "weaved/parent/state/file_list.h"
#include "weaved/parent/state/keep.h"

static void
notify(uint32_t type, enum state_file which, const char *data, size_t len)
{
	files_handle(parent.procs[PROC_KUBE],
	    &(struct imsg){
		{.type = type, .id = which}, (void *)(uintptr_t)data, len});
}

static void
save(enum state_file which, const char *text)
{
	notify(IMSG_FILE_PART, which, text, strlen(text));
	notify(IMSG_FILE_END, which, NULL, 0);
}

/* Waits for the answer about this file, and returns its error. */
static uint32_t
answer(enum state_file which)
{
	RUN_UNTIL(sent[IMSG_FILE_SAVED].count > 0);
	ATF_CHECK_EQ(1, take(&sent[IMSG_FILE_SAVED]));
	ATF_CHECK_EQ(which, sent[IMSG_FILE_SAVED].id);
	return LAST_SENT(IMSG_FILE_SAVED, imsg_file_saved)->error;
}

static void
setup(void)
{
	start_disk();
	for (enum state_file i = 0; i < STATE_FILES; i++)
		if (file_list[i].owner != PROC_PARENT)
			files_load(parent.procs[PROC_KUBE], i);
}

TEST(only_the_files_of_kube_can_be_appended_to)
{
	setup();
	notify(IMSG_FILE_APPEND, STATE_FILE_NAMES, NULL, 0);
	ATF_CHECK_EQ(1, take(&killed));
	save(STATE_FILE_FLOWS, "a");
	ATF_CHECK_EQ(0, answer(STATE_FILE_FLOWS));
	notify(IMSG_FILE_APPEND, STATE_FILE_FLOWS, NULL, 0);
	save(STATE_FILE_FLOWS, "b");
	ATF_CHECK_EQ(0, answer(STATE_FILE_FLOWS));
	ATF_CHECK(atf_utils_compare_file("state/flows", "ab"));
	save(STATE_FILE_FLOWS, "c");
	ATF_CHECK_EQ(0, answer(STATE_FILE_FLOWS));
	ATF_CHECK(atf_utils_compare_file("state/flows", "c"));
}

TEST(child_must_wait_for_the_answer_before_its_next_save)
{
	setup();
	held = "/ipam.new";
	save(STATE_FILE_IPAM, "a");
	notify(IMSG_FILE_END, STATE_FILE_IPAM, NULL, 0);
	ATF_CHECK_EQ(1, take(&killed));
}

TEST(discarded_file_is_confirmed_but_not_written)
{
	setup();
	files_discard(STATE_FILE_NAMES);
	save(STATE_FILE_NAMES, "a");
	ATF_CHECK_EQ(0, answer(STATE_FILE_NAMES));
	ATF_CHECK(!atf_utils_file_exists("state/dns-names"));
}

TEST(child_is_notified_of_a_save_that_fails_or_is_too_large)
{
	static const char part[IMSG_DATA_MAX];

	setup();
	sync_error = EIO;
	save(STATE_FILE_NAMES, "a");
	ATF_CHECK_EQ(EIO, answer(STATE_FILE_NAMES));
	for (size_t i = 0; i < STATE_FILE_MAX / IMSG_DATA_MAX; i++)
		notify(IMSG_FILE_PART, STATE_FILE_NAMES, part, sizeof(part));
	ATF_CHECK_EQ(0, take(&killed));
	notify(IMSG_FILE_PART, STATE_FILE_NAMES, part, sizeof(part));
	ATF_CHECK_EQ(1, take(&killed));
}

/* The client derives the finding about IPAM's file from the engine's status. */
TEST(each_file_is_named_while_unsaved_and_then_written)
{
	setup();
	for (enum state_file i = 0; i < STATE_FILES; i++) {
		const struct file_entry *entry = &file_list[i];

		if (entry->owner == PROC_PARENT)
			continue;
		sync_error = ENOSPC;
		save(i, entry->name);
		ATF_REQUIRE(disk_finish());
		ATF_CHECK_EQ(i != STATE_FILE_IPAM, findings());
		if (entry->unsaved == CAUSE_NONE)
			CHECK_HAS(
			    finding_detail(CAUSE_STATE_UNSAVED), entry->name);
		else
			ATF_CHECK(
			    i == STATE_FILE_IPAM || found(entry->unsaved));
		sync_error = 0;
		if (i == STATE_FILE_RANGES)
			keep_retry();
		else {
			ATF_CHECK_EQ(ENOSPC, answer(i));
			save(i, entry->name);
			ATF_CHECK_EQ(0, answer(i));
		}
		ATF_REQUIRE(disk_finish());
		ATF_CHECK_EQ(0, findings());
		ATF_CHECK(atf_utils_compare_file(
		    DETAIL("state/%s", entry->name), entry->name));
	}
}

TEST(finding_ends_with_the_child_that_had_the_contents)
{
	setup();
	sync_error = ENOSPC;
	save(STATE_FILE_FLOWS, "a");
	save(STATE_FILE_RANGES, "a");
	ATF_REQUIRE(disk_finish());
	ATF_CHECK_EQ(2, findings());
	files_child_gone(parent.procs[PROC_KUBE]);
	ATF_CHECK(found(CAUSE_RANGES_UNSAVED) && findings() == 1);
}

TEST(addresses_of_pods_wait_for_no_other_file)
{
	static char paths[STATE_FILES][64];

	setup();
	for (enum state_file i = 0; i < STATE_FILES; i++) {
		if (file_list[i].owner == PROC_PARENT || i == STATE_FILE_IPAM)
			continue;
		snprintf(
		    paths[i], sizeof(paths[i]), "/%s.new", file_list[i].name);
		held = paths[i];
		save(i, "a");
		RUN_UNTIL(held_writes == 1);
		save(STATE_FILE_IPAM, "b");
		ATF_CHECK_EQ(0, answer(STATE_FILE_IPAM));
		held = NULL;
		ATF_REQUIRE(disk_finish());
		take(&sent[IMSG_FILE_SAVED]);
	}
}

TEST(ranges_take_effect_while_the_disk_stalls)
{
	setup();
	activate_engine();
	held = "/ranges.new";
	save(STATE_FILE_RANGES, "a");
	RUN_UNTIL(held_writes == 1);
	save(STATE_FILE_RANGES, "b");
	save(STATE_FILE_RANGES, "c");
	ATF_CHECK_EQ('c', *(char *)sent[IMSG_FILE_PART].data);
	held = NULL;
	ATF_CHECK(disk_finish());
	ATF_CHECK(atf_utils_compare_file("state/ranges", "c"));
	ATF_CHECK_EQ(0, take(&killed));
}

TEST(new_child_gets_no_answer_for_the_saves_of_the_last_one)
{
	setup();
	held = "/flows.new";
	save(STATE_FILE_FLOWS, "old");
	save(STATE_FILE_ANSWERS, "old");
	RUN_UNTIL(held_writes == 1);
	files_child_gone(parent.procs[PROC_KUBE]);
	files_load(parent.procs[PROC_KUBE], STATE_FILE_FLOWS);
	save(STATE_FILE_FLOWS, "new");
	held = NULL;
	ATF_CHECK(disk_finish());
	ATF_CHECK_EQ(0, answer(STATE_FILE_FLOWS));
	ATF_CHECK(atf_utils_compare_file("state/flows", "new"));
	ATF_CHECK(!atf_utils_file_exists("state/dns-answers"));
}

TEST(refused_ranges_are_a_warning_that_names_a_bad_line)
{
	char error[CONF_ERROR_MAX], *path = conf.set.host_ranges;

	ATF_REQUIRE(getcwd(path, CTL_TEXT_MAX) != NULL);
	strlcat(path, "/ranges", CTL_TEXT_MAX);
	ATF_CHECK(!host_ranges_prepare(&conf, error));
	ATF_CHECK(found(CAUSE_RANGES_UNREAD) && findings() == 1);
	atf_utils_create_file("ranges", "\ngarbage\n");
	ATF_CHECK(!host_ranges_prepare(&conf, error));
	ATF_CHECK_MATCH("^2\t", finding_detail(CAUSE_RANGES_MALFORMED));
}
