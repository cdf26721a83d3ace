#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/hosts/releases.h"

const char *
release_build(const char *commit)
{
	const char *source = net_program(commit);
	char *build;

	if (getenv("NET_KERNEL") != NULL)
		atf_tc_skip("the release cannot imitate a kernel");
	/* A skip would hide a case that no target runs. */
	ATF_REQUIRE_MSG(access(source, F_OK) == 0,
	    "only \"make check-slow\" builds %s; take this case out of "
	    "regress/quick",
	    commit);
	ATF_REQUIRE(asprintf(&build, "%s/build", source) != -1);
	if (access(build, X_OK) != 0)
		atf_tc_skip("git cannot read the commit %s", commit);
	return build;
}

bool
release_key_is_dropped(const char *key)
{
	return strcmp(key, "Defaults") == 0;
}
