#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/hosts/stretched.h"

static void run(const struct host *, const char *);

/*
 * Runs a shell command with two arguments: $1 is the host's directory, $2 the
 * directory with the shared key.
 */
static void
run(const struct host *host, const char *command)
{
	const char *build = getenv("WEAVED_BUILDDIR");
	char line[2 * PATH_MAX];

	if (build == NULL || host->kind != HOST_WEAVED ||
	    strcmp(host->password, NET_PASSWORD) != 0)
		return;
	snprintf(line, sizeof(line), "set -- '%s' '%s/stretched'; %s",
	    host->directory, build, command);
	ATF_CHECK_EQ(0, system(line));
}

void
stretched_lend(struct host *host)
{
	run(host,
	    "[ ! -e \"$2\" ] || [ -e \"$1/state\" ] || {"
	    " mkdir -m 700 \"$1/state\" &&"
	    " cp -p \"$2/secret\" \"$1/state\" && cp -p \"$2/ctl.key\" \"$1\"; }");
}

void
stretched_keep(struct host *host)
{
	run(host,
	    "[ -e \"$2\" ] || [ ! -e \"$1/ctl.key\" ] || {"
	    " new=$(mktemp -d \"$2.XXXXXX\") &&"
	    " cp -p \"$1/ctl.key\" \"$1/state/secret\" \"$new\" &&"
	    " mv -T \"$new\" \"$2\" 2>/dev/null || rm -r \"$new\"; }");
}
