/* How weavectl runs weaved, which a script plays here. */
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <jansson.h>
#include <unistd.h>

#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/setup/programs.h"
#include "weavectl/setup/service.h"

static uid_t listener_uid;
static char cmdline[32];
static size_t cmdline_len;

void *__real_calloc(size_t, size_t);
pid_t __real_fork(void);
pid_t __real_waitpid(pid_t, int *, int);
FILE *__real_fopen(const char *, const char *);

FAKE(void *, calloc, size_t n, size_t size)
{
	return step_fails("memory") ? NULL : __real_calloc(n, size);
}

FAKE(FILE *, tmpfile, void)
{
	return step_fails("file") ? NULL : __real_fopen("output", "w+");
}

FAKE(pid_t, fork, void)
{
	return step_fails("fork") ? -1 : __real_fork();
}

FAKE(pid_t, waitpid, pid_t pid, int *status, int options)
{
	if (step_fails("wait")) {
		__real_waitpid(pid, NULL, options);
		return -1;
	}
	return __real_waitpid(pid, status, options);
}

/* Runs only the script, whatever this machine has installed. */
FAKE(int, execvp, const char *file, char *const *argv)
{
	return execv("weaved", argv);
}

FAKE(int, connect, int fd, const struct sockaddr *to, socklen_t len)
{
	return step_fails("connect") ? -1 : 0;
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
	for (unsigned n = 1; n <= 6; n++) {
		steps_begin("", n);
		capture_begin();
		check_seen(n == 6 ? "x-nv -o a=b ." : NULL,
		    programs_settings(arguments, false));
		CHECK_HAS_IF(
		    n == 3 || n == 4, printed.err, "cannot run weaved");
		CHECK_TEXT(n == 1 ? "memory;" : "", steps.later);
	}
	steps_begin(NULL, 0);
	ATF_CHECK(programs_check());
	install("echo 'seen: x'; exit 1");
	capture_begin();
	check_seen(NULL, programs_settings(arguments, false));
	ATF_CHECK(!programs_check());
}

TEST(arguments_are_taken_only_from_a_daemon_of_root)
{
	static const char *const failing[] = {"connect", "memory", NULL};
	static const char line[] = "weaved\0-f\0my.conf";

	install("echo \"seen: x$*\"");
	memcpy(cmdline, line, sizeof(line));
	cmdline_len = sizeof(line);
	capture_begin();
	check_seen("x-nv -f my.conf", programs_daemon_settings("socket"));
	for (size_t i = 0; i < NROWS(failing); i++) {
		steps_begin(failing[i], 0);
		listener_uid = failing[i] != NULL ? 0 : 1000;
		capture_begin();
		check_seen(NULL, programs_daemon_settings("socket"));
		CHECK_HAS(printed.err, "cannot find the process");
		CHECK_LACKS(steps.list, "fork");
	}
}
