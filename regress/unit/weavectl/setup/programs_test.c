/* How weavectl runs weaved, which a script plays here. */
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <jansson.h>
#include <stdlib.h>
#include <unistd.h>

#include "regress/lib/printed.h"
#include "weavectl/setup/programs.h"
#include "weavectl/setup/service.h"

static uid_t listener_uid;
static char cmdline[32];
static size_t cmdline_len;

/* Runs only the script, whatever this machine has installed. */
FAKE(int, execvp, const char *file, char *const *argv)
{
	return execv("weaved", argv);
}

FAKE(int, connect, int fd, const struct sockaddr *to, socklen_t len)
{
	return 0;
}

FAKE(int, getsockopt, int fd, int level, int name, struct ucred *listener,
    socklen_t *len)
{
	*listener = (struct ucred){42, listener_uid};
	return 0;
}

FAKE(FILE *, fopen, const char *path, const char *mode)
{
	return strcmp(path, "/proc/42/cmdline") == 0
	    ? fmemopen(cmdline, cmdline_len, "r")
	    : NULL;
}

static void
install(const char *script)
{
	atf_utils_create_file("weaved", "#!/bin/sh\n%s\n", script);
	ATF_REQUIRE_EQ(0, chmod("weaved", 0700));
}

/* Releases the settings, and checks the one called "seen". */
static void
check_seen(const char *wanted, json_t *settings)
{
	capture_end(0);
	ATF_CHECK_EQ(wanted == NULL, settings == NULL);
	if (wanted != NULL)
		CHECK_TEXT(wanted, service_get(settings, "seen"));
	json_decref(settings);
}

TEST(settings_come_only_from_a_program_that_has_succeeded)
{
	const char *const arguments[] = {"-o", "a=b", NULL};

	install("echo \"seen: x$* $WEAVE_PASSWORD.\"");
	setenv("WEAVE_PASSWORD", "secret", 1);
	capture_begin();
	check_seen("x-nv -o a=b .", programs_settings(arguments, false));
	ATF_CHECK(programs_check());
	install("echo 'seen: x'; exit 1");
	capture_begin();
	check_seen(NULL, programs_settings(arguments, false));
	ATF_CHECK(!programs_check());
}

TEST(arguments_are_taken_only_from_a_daemon_of_root)
{
	static const char line[] = "weaved\0-f\0my.conf";

	install("echo \"seen: x$*\"");
	memcpy(cmdline, line, sizeof(line));
	cmdline_len = sizeof(line);
	capture_begin();
	check_seen("x-nv -f my.conf", programs_daemon_settings("socket"));
	listener_uid = 1000;
	capture_begin();
	check_seen(NULL, programs_daemon_settings("socket"));
	CHECK_HAS(printed.err, "cannot find the process");
}
