/* What "--watch" prints while the daemon's answers change, fail and return. */
#include <sys/ioctl.h>

#include <poll.h>
#include <unistd.h>

#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/command.h"

static const char *const *answer; /* "" fails, and NULL follows the last */
static unsigned short height;

FAKE(struct ctlclient *, ctlclient_open, const char *path, const char *software,
    int timeout_ms, char *error)
{
	step_fails("connect");
	return (struct ctlclient *)&height;
}

FAKE(void, ctlclient_close, struct ctlclient *client)
{
}

FAKE(int, ctlclient_query, struct ctlclient *client, uint32_t type,
    const void *data, size_t len, ctlclient_row row, void *arg, char *error)
{
	ATF_REQUIRE(client != NULL);
	return *answer != NULL && **answer == '\0'
	    ? ctlclient_fail(error, "down")
	    : 0;
}

FAKE(uint32_t, call_parts, const struct call *call)
{
	return CTL_SHOW_STATUS;
}

FAKE(
    void, call_print, const struct call *call, struct report *report, FILE *out)
{
	fputs(*answer != NULL ? *answer : "end\n", out);
}

FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	ATF_REQUIRE(*answer++ != NULL);
	return 0;
}

/* The reader goes away after the last answer. */
FAKE(int, fflush, FILE *file)
{
	return *answer == NULL ? EOF : 0;
}

FAKE(int, ioctl, int fd, unsigned long request, struct winsize *size)
{
	size->ws_row = height;
	return 0;
}

static void
watch(struct call call, const char *const *answers)
{
	answer = answers;
	steps_begin(NULL, 0);
	capture_begin();
	ATF_CHECK_EQ(EXIT_FAILED, capture_end(watch_run(&call)));
}

TEST(only_changes_and_the_first_failure_of_an_outage_are_printed)
{
	const struct call call = {.json = true};

	watch(call,
	    (const char *[]){"a\n", "a\n", "b\n", "", "", "b\n", "b\n", NULL});
	CHECK_TEXT("a\nb\nb\nend\n", printed.out);
	CHECK_TEXT("weavectl: down\n", printed.err);
	CHECK_TEXT("connect;connect;connect;", steps.list);
	watch(call, (const char *[]){"", "a\n", NULL});
	CHECK_TEXT("", printed.out);
}

TEST(terminal_shows_the_lines_that_fit)
{
	const char *const answers[] = {"one\ntwo\nthree\n", NULL};

	watch((struct call){.terminal = true}, answers);
	CHECK_HAS(printed.out, "one\033[K\ntwo\033[K\nthree\033[K\n\033[J");
	height = 4;
	watch((struct call){.terminal = true}, answers);
	CHECK_HAS(printed.out, "two\033[K\n\033[J");
	watch((struct call){0}, answers);
	CHECK_HAS(printed.out, "\none\ntwo\nthree\n");
}
