/* Runs weaved and the service manager; see programs.h. */
#include "weavectl/client/settings.h"
#include "weavectl/setup/programs.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "weavectl/client/call.h"

#define TEXT_MAX (1 << 20) /* bytes of the settings, or of the arguments */

/* Runs in the child process, and does not return. */
static void
exec_child(const char *const *argv, FILE *out, bool quiet)
{
	const char *inherited = getenv("PATH");
	char path[PATH_MAX];
	sigset_t none;

	/* After su(1) without "-", PATH lacks the directories of daemons. */
	snprintf(path, sizeof(path), "%s:/usr/local/sbin:/usr/sbin:/sbin",
	    inherited != NULL ? inherited : "/usr/bin:/bin");
	dup2(fileno(out), STDOUT_FILENO);
	if (quiet)
		dup2(open("/dev/null", O_WRONLY), STDERR_FILENO);
	sigemptyset(&none); /* "leave" blocks signals */
	sigprocmask(SIG_SETMASK, &none, NULL);
	closefrom(STDERR_FILENO + 1);
	setenv("PATH", path, 1);
	setenv("SYSTEMD_LOG_LEVEL", "warning", 1);
	unsetenv("WEAVE_PASSWORD"); /* the service does not get it */
	execvp(argv[0], (char *const *)(uintptr_t)argv);
	print_error("cannot run %s: %s", argv[0], strerror(errno));
	_exit(EXIT_FAILED);
}

/*
 * Runs a program, and returns true if it succeeds. Its standard output goes to
 * "output", a zeroed buffer of TEXT_MAX bytes, or is discarded if that is NULL.
 * "quiet" also discards its standard error.
 */
static bool
run(const char *const *argv, char *output, bool quiet)
{
	FILE *out = tmpfile();
	int status = -1;
	pid_t child;

	if (out == NULL || (child = fork()) == -1) {
		print_error("cannot run %s: %s", argv[0], strerror(errno));
	} else if (child == 0) {
		exec_child(argv, out, quiet);
	} else if (waitpid(child, &status, 0) == child && output != NULL &&
	    pread(fileno(out), output, TEXT_MAX - 1, 0) == -1)
		status = -1;
	if (out != NULL)
		fclose(out);
	return status == 0;
}

/* Runs "PROGRAM -nv ARGUMENTS", and parses the settings that it prints. */
static struct json_t *
read_settings(const char *program, const char *const *arguments, bool quiet)
{
	char *text = calloc(1, TEXT_MAX);
	struct json_t *settings = NULL;
	const char **argv;
	size_t n = 0;

	while (arguments[n] != NULL)
		n++;
	if ((argv = calloc(n + 3, sizeof(*argv))) != NULL && text != NULL) {
		argv[0] = program;
		argv[1] = "-nv";
		memcpy(argv + 2, arguments, n * sizeof(*argv));
		if (run(argv, text, quiet))
			settings = settings_parse(text);
	}
	free(argv);
	free(text);
	return settings;
}

struct json_t *
programs_settings(const char *const *arguments, bool quiet)
{
	return read_settings("weaved", arguments, quiet);
}

/*
 * Returns the pid of the process that listens on the socket if it is root, or
 * 0.
 */
static pid_t
find_root_listener(const char *path)
{
	const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct sockaddr_un at = {AF_UNIX};
	struct ucred listener = {0};
	socklen_t len = sizeof(listener);

	if (fd == -1)
		return 0;
	strlcpy(at.sun_path, path, sizeof(at.sun_path));
	if (connect(fd, (struct sockaddr *)&at, sizeof(at)) == 0)
		getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &listener, &len);
	close(fd);
	return listener.uid == 0 ? listener.pid : 0;
}

struct json_t *
programs_daemon_settings(const char *socket)
{
	static char line[TEXT_MAX];
	struct json_t *settings = NULL;
	const char **argv;
	size_t len = 0, n = 0;
	char path[64];
	FILE *file;

	snprintf(
	    path, sizeof(path), "/proc/%d/cmdline", find_root_listener(socket));
	if ((file = fopen(path, "re")) != NULL) {
		len = fread(line, 1, sizeof(line) - 1, file);
		fclose(file);
	}
	if (len == 0 || (argv = calloc(len + 1, sizeof(*argv))) == NULL) {
		print_error("cannot find the process of weaved; run this "
			    "command where weaved runs");
		return NULL;
	}
	for (size_t at = 0; at < len; at += strlen(line + at) + 1)
		argv[n++] = line + at;
	settings =
	    read_settings(line[0] == '/' ? line : "weaved", argv + 1, false);
	free(argv);
	return settings;
}

bool
programs_check(void)
{
	return run((const char *[]){"weaved", "-n", NULL}, NULL, false);
}

bool
programs_have_systemd(void)
{
	return access("/run/systemd/system", F_OK) == 0;
}

bool
programs_control(const char *verb)
{
	const char *systemd[] = {"systemctl", verb, "weaved", NULL};
	const char *script[] = {"/etc/init.d/weaved", verb, NULL};

	return run(programs_have_systemd() ? systemd : script, NULL, false);
}
