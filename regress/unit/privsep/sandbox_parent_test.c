/* The parent notices if it keeps capabilities. Fakes stand for the kernel. */
#include <sys/prctl.h>
#include <sys/resource.h>

#include "regress/unit/spy_fixture.h"
#include "weaved/privsep/sandbox.h"

SPY_AS(long, syscall, 0, -1, long number, ...);

FAKE(int, setrlimit, int resource, const struct rlimit *limit)
{
	return 0;
}

FAKE(int, prctl, int option, ...)
{
	if (option == PR_CAPBSET_DROP)
		return spy_record("drop") ? 0 : -1;
	return option == PR_CAPBSET_READ;
}

TEST(capabilities_that_cannot_be_dropped_are_an_error)
{
	ATF_CHECK_EQ(0, sandbox_limit_parent());
	failing = "drop";
	ATF_CHECK_EQ(-1, sandbox_limit_parent());
	failing = "syscall";
	ATF_CHECK_EQ(-1, sandbox_limit_parent());
}
