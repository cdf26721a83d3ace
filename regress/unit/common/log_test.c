/* A newline in quoted text does not split a log line. */
#include <string.h>

#include "common/log.h"
#include "regress/lib/test.h"

static char last[LOG_LINE_MAX];
static unsigned lines;

static void
keep(void *arg, enum log_level level, const char *line)
{
	strlcpy(last, line, sizeof(last));
	lines++;
}

TEST(control_characters_are_replaced)
{
	log_init(keep, NULL);
	log_info("says %s", "a\nparent: b\r\033[2J\x7f \xc3\xa4\\n");
	ATF_CHECK_STREQ("says a?parent: b??[2J? \xc3\xa4\\n", last);
}

/* A problem is logged when it begins, changes and ends. */
TEST(problem_is_logged_only_on_change)
{
	struct log_problem problem = {0};

	log_init(keep, NULL);
	log_solved(&problem);
	ATF_CHECK_EQ(0, lines);
	log_problem(&problem, "no %s", "disk");
	log_problem(&problem, "no %s", "disk");
	ATF_CHECK_EQ(1, lines);
	ATF_CHECK_STREQ("no disk", last);
	log_problem(&problem, "no %s", "room");
	ATF_CHECK_STREQ("no room", last);
	log_solved(&problem);
	ATF_CHECK_STREQ("resolved: no room", last);
	log_solved(&problem);
	ATF_CHECK_EQ(3, lines);
	log_problem(&problem, "no %s", "room");
	ATF_CHECK_EQ(4, lines);
}
