/* The time limit for IPAM plugins of other projects. */
#include <sys/stat.h>

#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "regress/lib/test.h"
#include "weave-net/delegate.h"

REAL(clock_ms);
REAL(poll);

/* Time runs so fast that the limit is reached in a second. */
FAKE(uint64_t, clock_ms, clockid_t clock)
{
	return __real_clock_ms(clock) * DELEGATE_SECONDS;
}

FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	return __real_poll(fds, n, ms > 0 ? ms / DELEGATE_SECONDS : ms);
}

/* Expects that the plugin with these commands fails with this error. */
static void
run(const char *commands, const char *details)
{
	const struct netconf conf = {
	    .root = json_object(), .ipam_type = "plugin"};
	struct cni_env env = {.command = COMMAND_ADD};
	struct cni_error error = {0};
	char directory[PATH_MAX];
	json_t *output;
	FILE *file = fopen("plugin", "w");

	ATF_REQUIRE(file != NULL);
	fprintf(file, "#!/bin/sh\n%s\n", commands);
	fclose(file);
	ATF_REQUIRE(chmod("plugin", 0755) == 0);
	env.path = getcwd(directory, sizeof(directory));
	ATF_CHECK_EQ(
	    -1, delegate_run(&env, &conf, COMMAND_ADD, &output, &error));
	ATF_CHECK_MSG(
	    strstr(error.details, details) != NULL, "%s", error.details);
	json_decref(conf.root);
}

TEST_WITH(slow_plugin_is_ended, "timeout", "60")
{
	run("exec sleep 1000", "took too long");
	/* This plugin closes its output and runs on. */
	run("exec >&-; exec sleep 1000", "took too long");
}
