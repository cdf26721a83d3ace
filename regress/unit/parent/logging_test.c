/* Where the parent's log goes, and what happens while nothing reads it. */
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <syslog.h>

#include "regress/unit/spy_fixture.h"
#include "weaved/parent/logging.h"
#include "weaved/parent/state/writer.h"

static struct writer_job *job; /* the last one for the thread */

SPY(openlog, const char *name, int options, int facility);
SPY_AS(int, poll, 1, 0, struct pollfd *fds, nfds_t n, int ms);
SPY_AS(int, atexit, 0, -1, void (*call)(void));
SPY_AS(struct writer *, writer_start, (void *)&job, NULL, void);
SPY(writer_reap, struct writer *writer);
SPY_OK(writer_wait, struct writer *writer, uint64_t ms);

FAKE(void, writer_add, struct writer *writer, struct writer_job *added)
{
	job = added;
}

FAKE(void, syslog, int priority, const char *format, ...)
{
	spy_record("syslog");
}

/* This is syslog(3) with _FORTIFY_SOURCE. */
FAKE(void, __syslog_chk, int priority, int flag, const char *format, ...)
{
	spy_record("syslog");
}

/* Logs a warning, lets the thread run, and returns its standard error. */
static const char *
warn(const char *text)
{
	static char output[256];
	const int saved = dup(STDERR_FILENO);
	const int file = open("output", O_RDWR | O_CREAT | O_TRUNC, 0600);

	dup2(file, STDERR_FILENO);
	log_warn("%s", text);
	if (job != NULL) {
		job->run(job);
		job->done(job);
	}
	job = NULL;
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
	ATF_CHECK_EQ(0, calls("syslog"));
	logging_to_both();
	ATF_CHECK_MATCH("Z warning three", warn("three"));
	logging_to_syslog();
	ATF_CHECK_STREQ("", warn("four"));
	ATF_CHECK_EQ(2, calls("syslog"));
}

TEST(lines_are_dropped_and_counted_while_nothing_reads_them)
{
	logging_to_stderr();
	failing = "poll";
	ATF_CHECK_STREQ("", warn("one"));
	ATF_CHECK_STREQ("", warn("two"));
	failing = "";
	ATF_CHECK_MATCH("dropped 2 log lines.*three", warn("three"));
}

TEST(thread_writes_the_lines_once_it_has_started)
{
	logging_to_stderr();
	failing = "writer_start";
	ATF_CHECK(!logging_start());
	failing = "atexit";
	ATF_CHECK(!logging_start());
	failing = "";
	ATF_CHECK(logging_start());
	ATF_CHECK_MATCH("one", warn("one"));
	ATF_CHECK_EQ(1, calls("writer_wait"));
}
