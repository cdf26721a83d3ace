/* The parent notices if it keeps capabilities. Fakes stand for the kernel. */
#include <sys/prctl.h>
#include <sys/resource.h>

#include "regress/unit/process_fixture.h"
#include "weaved/privsep/sandbox.h"

FAKE(long, syscall, long number, ...)
{
	if (refuses("syscall"))
		return -1;
	return 0;
}

FAKE(int, setrlimit, int resource, const struct rlimit *limit)
{
	return 0;
}

FAKE(int, prctl, int option, ...)
{
	if (option == PR_CAPBSET_DROP)
		return refuses("drop") ? -1 : 0;
	return option == PR_CAPBSET_READ;
}

TEST(capabilities_that_cannot_be_dropped_are_an_error)
{
	ATF_CHECK_EQ(0, sandbox_limit_parent());
	refused_call = "drop";
	ATF_CHECK_EQ(-1, sandbox_limit_parent());
	refused_call = "syscall";
	ATF_CHECK_EQ(-1, sandbox_limit_parent());
}
