/* The rights of the programs of a witness. None is started. */
#include <sys/prctl.h>
#include <sys/resource.h>

#include <setjmp.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weavectl/doctor/confine.h"

static bool has_raw_sockets;
static jmp_buf child_exit;

FAKE(pid_t, fork, void)
{
	return 0;
}

FAKE(int, prctl, int option, unsigned long value)
{
	if (option == PR_CAP_AMBIENT && value == PR_CAP_AMBIENT_LOWER)
		has_raw_sockets = false;
	return 0;
}

FAKE(int, setrlimit, int resource, const struct rlimit *limit)
{
	return 0;
}

FAKE(int, dup2, int from, int to)
{
	return to;
}

FAKE(void, closefrom, int first)
{
}

FAKE(int, execvp, const char *file, char *const *argv)
{
	longjmp(child_exit, 1);
}

static bool
gets_raw_sockets(const char *program)
{
	has_raw_sockets = true;
	if (setjmp(child_exit) == 0)
		confine_run((const char *[]){program, NULL});
	return has_raw_sockets;
}

TEST(only_iptables_keeps_raw_sockets)
{
	ATF_CHECK(!gets_raw_sockets("nft"));
	ATF_CHECK(gets_raw_sockets("iptables"));
}
