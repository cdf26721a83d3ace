#include <limits.h>
#include <sched.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/hosts/old_kernel.h"

void
old_kernel_imitate(const char *version)
{
	static char build[PATH_MAX];

	ATF_REQUIRE(unshare(CLONE_NEWUTS) == 0);
	ATF_REQUIRE(setdomainname(version, strlen(version)) == 0);
	net_set_build(NULL);
	strlcpy(build, net_program("old_kernel"), sizeof(build));
	net_set_build(build);
}
