/* How doctor starts a program. fork(2) always fails. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weavectl/doctor/confine.h"

FAKE(pid_t, fork, void)
{
	errno = EAGAIN;
	return -1;
}

TEST(failed_fork_gives_no_output)
{
	ATF_CHECK(confine_run((const char *[]){"nft", NULL}) == NULL);
}
