/* What the tests of sizes share. regress/net/sizes/README.md lists them. */
#ifndef NET_SIZES_FIXTURE_H
#define NET_SIZES_FIXTURE_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"

#define WARNS(host, cause) says(host, "status", cause_words(CAUSE_##cause))

/* Requires that no child has ended by itself, or was killed for a fault. */
static inline void
require_intact(struct host *host)
{
	ATF_REQUIRE(
	    net_try(host->ns,
		"! grep -E 'process (was killed|exited)|restarting it' %s >&2",
		host->log) == 0);
}

/* Runs check() on the running daemon, and again after its restart. */
static inline void
check_twice(struct host *host, void (*check)(struct host *))
{
	check(host);
	require_intact(host);
	host_stop(host);
	host_start(host);
	check(host);
	require_intact(host);
}

/* Appends to a file of the host what awk prints for each i below n. */
static inline void
write_lines(
    struct host *host, const char *file, int n, const char *printed_for_i)
{
	net_run(host->ns,
	    "cd %s && mkdir -p -m 700 state && "
	    "awk 'BEGIN { for (i = 0; i < %d; i++) printf %s }' >>%s",
	    host->directory, n, printed_for_i, file);
}

/* Returns the number that a shell command prints on the host, or -1. */
static inline long
number_printed(struct host *host, const char *command)
{
	char line[64];
	long number = -1;
	FILE *output;

	net_enter(host->ns);
	ATF_REQUIRE((output = popen(command, "re")) != NULL);
	net_leave(host->net);
	if (fgets(line, sizeof(line), output) != NULL)
		number = atol(line);
	pclose(output);
	printf("%s: %ld\n", command, number);
	return number;
}

/* Returns the number that the filter makes of weavectl's output, or -1. */
static inline long
filter_printed(struct host *host, const char *command, const char *filter)
{
	char line[512];

	snprintf(line, sizeof(line), "%s -s %s/ctl %s | %s",
	    net_program("weavectl"), host->directory, command, filter);
	return number_printed(host, line);
}

/* Returns how often the pattern occurs in a command's output. */
static inline long
count_printed(struct host *host, const char *command, const char *pattern)
{
	char filter[128];

	snprintf(filter, sizeof(filter), "grep -o -e '%s' | wc -l", pattern);
	return filter_printed(host, command, filter);
}

#endif
