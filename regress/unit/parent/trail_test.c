/* What the parent writes of kube's trail. The test plays the children. */
#include <sys/stat.h>

#include <stdlib.h>

#include "regress/unit/parent/children_fixture.h"
#include "weaved/ipc/trail.h"
#include "weaved/parent/process/logging.h"

static void
kube_sends(const char *text)
{
	char *copy = strdup(text);

	parent_handle_trail(parent.procs[PROC_KUBE],
	    &(struct imsg){{.type = IMSG_TRAIL, .id = 3}, copy, strlen(text)});
	free(copy);
}

static void
log_to_file(void)
{
	start_children();
	ATF_REQUIRE(freopen("log", "w", stderr) != NULL);
	unsetenv("JOURNAL_STREAM");
	logging_to_stderr();
	log_set_level(LOGLEVEL_ERROR);
}

TEST(lines_are_written_bare_at_any_log_level)
{
	log_to_file();
	kube_sends("{\"a\":1}\n{\"b\":2}\n");
	ATF_CHECK(atf_utils_compare_file("log", "{\"a\":1}\n{\"b\":2}\n"));
}

TEST(line_that_could_pass_for_another_is_a_protocol_error)
{
	static const char *const texts[] = {"2027-01-01T00:00:00.000Z error\n",
	    "{\rparent: stopping\n", "{}", "\n"};

	log_to_file();
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		kube_sends(texts[i]);
		ATF_CHECK_EQ_MSG(1, take(&killed), "%zu", i);
	}
	ATF_CHECK(!atf_utils_grep_file("^2027-01-01T|stopping|[{]", "log"));
}

TEST(kube_learns_how_many_flows_the_dropped_lines_stood_for)
{
	log_to_file();
	for (int i = 0; i < 100000 && sent[IMSG_TRAIL_LOST].count == 0; i++)
		kube_sends("{}\n");
	ATF_REQUIRE_EQ(1, sent[IMSG_TRAIL_LOST].count);
	ATF_CHECK_EQ(3, *(uint32_t *)sent[IMSG_TRAIL_LOST].data);
}

TEST(longest_report_is_one_line_and_no_report_can_forge_another)
{
	static char text[LOGGED_REPORT_MAX];
	struct imsg imsg = {{.type = IMSG_REPORT}, text, sizeof(text)};
	struct stat st;

	log_to_file();
	memset(text, '{', sizeof(text) - 1);
	parent_handle_report(parent.procs[PROC_KUBE], &imsg);
	ATF_CHECK(stat("log", &st) == 0 && st.st_size == sizeof(text));
	text[9] = '\n';
	parent_handle_report(parent.procs[PROC_KUBE], &imsg);
	ATF_CHECK_EQ(1, take(&killed));
	ATF_CHECK_EQ(1, parent_logged_reports());
}
