/* Where the parent's log goes, and what happens while nothing reads it. */
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <syslog.h>

#include "regress/unit/process_fixture.h"
#include "weaved/parent/process/logging.h"

static unsigned syslog_lines;

FAKE(void, openlog, const char *name, int options, int facility)
{
}

FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	if (refuses("poll"))
		return 0;
	return 1;
}

FAKE(void, syslog, int priority, const char *format, ...)
{
	syslog_lines++;
}

/* This is syslog(3) with _FORTIFY_SOURCE. */
FAKE(void, __syslog_chk, int priority, int flag, const char *format, ...)
{
	syslog_lines++;
}

/* Logs a warning, and returns what standard error has got. */
static const char *
warn(const char *text)
{
	static char output[256];
	const int saved = dup(STDERR_FILENO);
	const int file = open("output", O_RDWR | O_CREAT | O_TRUNC, 0600);

	dup2(file, STDERR_FILENO);
	log_warn("%s", text);
	dup2(saved, STDERR_FILENO);
	memset(output, 0, sizeof(output));
	ATF_REQUIRE(pread(file, output, sizeof(output) - 1, 0) != -1);
	close(file);
	close(saved);
	return output;
}

TEST(line_has_the_format_of_its_destination)
{
	unsetenv("JOURNAL_STREAM");
	logging_to_stderr();
	ATF_CHECK_MATCH("^[-0-9]+T[0-9:.]+Z warning one.$", warn("one"));
	setenv("JOURNAL_STREAM", "1:2", 1);
	logging_to_stderr();
	ATF_CHECK_STREQ("<4>two\n", warn("two"));
	ATF_CHECK_EQ(0, syslog_lines);
	logging_to_both();
	ATF_CHECK_MATCH("Z warning three", warn("three"));
	logging_to_syslog();
	ATF_CHECK_STREQ("", warn("four"));
	ATF_CHECK_EQ(2, syslog_lines);
}

TEST(lines_are_dropped_and_counted_while_nothing_reads_them)
{
	logging_to_stderr();
	refused_call = "poll";
	ATF_CHECK_STREQ("", warn("one"));
	ATF_CHECK_STREQ("", warn("two"));
	refused_call = "";
	ATF_CHECK_MATCH("dropped 2 log lines.*three", warn("three"));
}
