/* The programs of a witness: their rights and deadline. None is started. */
#include <sys/prctl.h>
#include <sys/resource.h>

#include <poll.h>
#include <setjmp.h>
#include <unistd.h>

#include "common/clock.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/doctor/confine.h"

static bool in_child;
static jmp_buf child_exit;
static uint64_t now;

/* The program has written one line, and has ended. */
FAKE(int, pipe2, int *ends, int flags)
{
	ATF_REQUIRE(pipe(ends) == 0 && write(ends[1], "line\n", 5) == 5);
	return step_fails("pipe") ? -1 : 0;
}

FAKE(pid_t, fork, void)
{
	return in_child ? 0 : 4242;
}

FAKE(int, prctl, int option, unsigned long value)
{
	return option == PR_CAP_AMBIENT && step_fails("lower");
}

FAKE(int, setrlimit, int resource, const struct rlimit *limit)
{
	return 0;
}

FAKE(int, dup2, int from, int to)
{
	return step_fails("dup") ? -1 : to;
}

FAKE(void, closefrom, int first)
{
}

FAKE(int, execvp, const char *file, char *const *argv)
{
	step_fails("run %s", file);
	return -1;
}

FAKE(void, _exit, int status)
{
	longjmp(child_exit, 1);
}

FAKE(uint64_t, clock_ms, clockid_t clock)
{
	return now;
}

FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	return !step_fails("poll");
}

FAKE(pid_t, waitpid, pid_t pid, int *status, int options)
{
	return step_fails("wait");
}

static void
check_child(const char *program, const char *failing, const char *wanted)
{
	in_child = true;
	steps_begin(failing, 0);
	if (setjmp(child_exit) == 0)
		confine_run((const char *[]){program, NULL});
	CHECK_TEXT(wanted, steps.list);
}

TEST(only_iptables_keeps_raw_sockets)
{
	check_child("nft", NULL, "pipe;lower;dup;run nft;");
	check_child("iptables", NULL, "pipe;dup;run iptables;");
	check_child("iptables", "dup", "pipe;dup;");
	check_child("iptables", "pipe", "pipe;");
}

TEST(output_ends_at_the_deadline_and_a_late_program_is_not_awaited)
{
	for (int i = 0; i < 3; i++) {
		char line[16];
		FILE *output;

		steps_begin(i == 1 ? "poll" : NULL, 0);
		output = confine_run((const char *[]){"nft", NULL});
		ATF_REQUIRE(output != NULL);
		now += i == 2 ? CONFINE_PROGRAM_S * 1000 : 1;
		ATF_CHECK_EQ(i == 0, fgets(line, sizeof(line), output) != NULL);
		ATF_CHECK_EQ(i == 0, confine_end(output));
		CHECK_HAS_IF(i == 0, steps.list, "wait");
	}
	ATF_CHECK(confine_end(NULL));
}
