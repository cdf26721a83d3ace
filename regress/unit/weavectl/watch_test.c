/* What "--watch" prints while the daemon's answers change, fail and return. */
#include <sys/ioctl.h>

#include <poll.h>
#include <unistd.h>

#include "regress/lib/fakes/played_control.h"
#include "regress/lib/printed.h"
#include "weavectl/command.h"
#include "regress/lib/typed.h"

static const char *const *answer; /* a target; "" fails, NULL ends */
static unsigned rows = 1; /* of each answer */
static unsigned short height;

static bool
daemon_accept(void)
{
	return true;
}

static int
daemon_answer(uint32_t type, const void *data, size_t len, ctlclient_row row,
    void *arg, char *error)
{
	struct ctl_target target = {0};

	if (*answer != NULL && **answer == '\0')
		return ctlclient_fail(error, "down");
	strlcpy(
	    (char *)&target, *answer != NULL ? *answer : "end", sizeof(target));
	for (unsigned i = 0; i < rows; i++)
		row(arg, CTL_TARGET, &target, sizeof(target));
	return 0;
}

REAL(fflush);
REAL(poll);

/* Each pause brings the next answer. */
FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	if (n > 0)
		return __real_poll(fds, n, ms);
	ATF_REQUIRE(*answer++ != NULL);
	return 0;
}

/* The reader goes away after the last answer. */
FAKE(int, fflush, FILE *file)
{
	return file == stdout && *answer == NULL ? EOF : __real_fflush(file);
}

FAKE(int, ioctl, int fd, unsigned long request, struct winsize *size)
{
	size->ws_row = height;
	return 0;
}

static void
watch(struct call call, const char *const *answers)
{
	char error[PARSE_ERROR_MAX];
	const char *words[] = {"status", "targets", NULL};

	ATF_REQUIRE(typed_parse(words, &call, error));
	call.path = "socket";
	answer = answers;
	capture_begin();
	ATF_CHECK_EQ(EXIT_FAILED, capture_end(watch_run(&call)));
	ctlclient_close(call.link);
}

TEST(only_changes_and_the_first_failure_of_an_outage_are_printed)
{
	const struct call call = {.json = true};

	watch(call,
	    (const char *[]){"host-a", "host-a", "host-b", "", "", "host-b",
		"host-b", NULL});
	ATF_CHECK_EQ(1, occurrences(printed.out, "host-a"));
	ATF_CHECK_EQ(2, occurrences(printed.out, "host-b"));
	CHECK_TEXT("weavectl: down\n", printed.err);
	watch(call, (const char *[]){"", "host-a", NULL});
	CHECK_TEXT("", printed.out);
}

TEST(terminal_shows_the_lines_that_fit)
{
	const char *const answers[] = {"host-a", NULL};

	rows = 10;
	watch((struct call){.terminal = true}, answers);
	ATF_CHECK_EQ(10, occurrences(printed.out, "host-a"));
	height = 4;
	watch((struct call){.terminal = true}, answers);
	CHECK_HAS(printed.out, "host-a");
	ATF_CHECK(occurrences(printed.out, "host-a") < height);
	watch((struct call){0}, answers);
	ATF_CHECK_EQ(10, occurrences(printed.out, "host-a"));
}
