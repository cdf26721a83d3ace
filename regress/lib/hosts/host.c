/* Starts, stops and queries the daemon of a host. */
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/stretched.h"
#include "regress/lib/hosts/releases.h"
#include "regress/lib/hosts/weaver.h"

#define ARGS_MAX (2 * NET_OPTIONS_MAX + NET_HOSTS_MAX + 8)
#define OUTPUT_MAX (8 << 20)
#define CRASH_LINES 200 /* how much of a log is shown from a crash on */

static void host_environment(struct host *);
static void host_write_password(struct host *);
static size_t host_arguments(struct host *, const char **);
static bool host_set_machine(const char *);
static void host_exec(struct host *, const char **) __attribute__((noreturn));
static bool host_answers(struct host *);
static bool is_crash(int);
static bool reports_crash(const char *);
static size_t host_read_log(struct host *, char *, size_t);
static size_t count_rows(json_t *, const char *, const struct host *);
static bool connected_to_all(struct host *);

void
host_option(struct host *host, const char *key, const char *fmt, ...)
{
	char *value, *option;
	va_list ap;
	size_t i;

	va_start(ap, fmt);
	ATF_REQUIRE(vasprintf(&value, fmt, ap) != -1);
	va_end(ap);
	ATF_REQUIRE(asprintf(&option, "%s=%s", key, value) != -1);
	free(value);
	for (i = 0; i < host->noptions; i++)
		if (strncmp(host->options[i], option, strlen(key) + 1) == 0)
			break;
	ATF_REQUIRE(i < NET_OPTIONS_MAX);
	if (i == host->noptions)
		host->noptions++;
	else
		free(host->options[i]);
	host->options[i] = option;
}

void
host_peer(struct host *host, const char *address)
{
	ATF_REQUIRE(host->npeers < NET_HOSTS_MAX);
	ATF_REQUIRE((host->peers[host->npeers++] = strdup(address)) != NULL);
}

/*
 * Sets the options in NET_OPTIONS ("key=value key=value"), which apply to all
 * hosts of a test.
 */
static void
host_environment(struct host *host)
{
	const char *text = getenv("NET_OPTIONS");
	char *words, *word, *rest, *value;

	if (text == NULL)
		return;
	ATF_REQUIRE((words = rest = strdup(text)) != NULL);
	while ((word = strsep(&rest, " ")) != NULL) {
		if ((value = strchr(word, '=')) == NULL)
			continue;
		*value++ = '\0';
		host_option(host, word, "%s", value);
	}
	free(words);
}

void
host_defaults(struct host *host)
{
	host_option(host, "name", "%s", host->name);
	host_option(host, "nickname", "host%d", host->number);
	host_option(host, "control-socket", "%s/ctl", host->directory);
	host_option(host, "state-directory", "%s/state", host->directory);
	host_option(host, "log", "debug");
	host_environment(host);
}

static void
host_write_password(struct host *host)
{
	char path[160], text[80];

	if (host->password[0] == '\0') {
		host_option(host, "encryption", "none");
		return;
	}
	if (host->variable)
		return;
	snprintf(path, sizeof(path), "%s/password", host->directory);
	snprintf(text, sizeof(text), "%s\n", host->password);
	net_write_file(path, text);
	host_option(host, "password-file", "%s", path);
}

static size_t
host_arguments(struct host *host, const char **args)
{
	size_t i, n = 0;

	args[n++] = net_program("weaved");
	args[n++] = "-d";
	args[n++] = "-f";
	args[n++] = host->file != NULL ? host->file : "/dev/null";
	for (i = 0; i < host->noptions; i++) {
		args[n++] = "-o";
		args[n++] = host->options[i];
	}
	for (i = 0; i < host->npeers; i++)
		args[n++] = host->peers[i];
	args[n] = NULL;
	return n;
}

/*
 * Gives this process and its children another /sys/class, where only
 * dmi/id/product_uuid exists. The daemon reads nothing else there.
 */
static bool
host_set_machine(const char *uuid)
{
	FILE *file;

	if (unshare(CLONE_NEWNS) == -1 ||
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == -1 ||
	    mount("tmpfs", "/sys/class", "tmpfs", 0, "mode=0755") == -1)
		return false;
	if (uuid[0] == '\0')
		return true;
	if (mkdir("/sys/class/dmi", 0755) == -1 ||
	    mkdir("/sys/class/dmi/id", 0755) == -1 ||
	    (file = fopen("/sys/class/dmi/id/product_uuid", "we")) == NULL)
		return false;
	fprintf(file, "%s\n", uuid);
	return fclose(file) == 0;
}

static void
host_exec(struct host *host, const char **args)
{
	static char *environment[] = {
	    (char *)(uintptr_t)"PATH=/usr/sbin:/usr/bin:/sbin:/bin",
	    (char *)(uintptr_t)"CHECKPOINT_DISABLE=1", NULL, NULL, NULL};
	char password[128];
	int log, null;

	snprintf(
	    password, sizeof(password), "WEAVE_PASSWORD=%s", host->password);
	if (host->variable)
		environment[2] = password;
	environment[host->variable ? 3 : 2] =
	    (char *)(uintptr_t)host->environment;
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	log = open(host->log, O_WRONLY | O_CREAT | O_APPEND, 0644);
	null = open("/dev/null", O_RDONLY);
	if (log == -1 || null == -1 || setns(host->ns, CLONE_NEWNET) == -1)
		_exit(126);
	if (host->kind == HOST_WEAVER &&
	    (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == -1 ||
		mount("proc", "/proc", "proc", 0, NULL) == -1))
		_exit(126);
	if (host->machine != NULL && !host_set_machine(host->machine))
		_exit(126);
	dup2(null, 0);
	dup2(log, 1);
	dup2(log, 2);
	close_range(host->closed ? 0 : 3, ~0U, 0);
	if (chdir(host->directory) == -1)
		_exit(126);
	execve(args[0], (char *const *)(uintptr_t)args, environment);
	_exit(127);
}

void
host_launch(struct host *host)
{
	unsigned long flags = SIGCHLD;
	const char *args[ARGS_MAX];
	FILE *f;
	long pid;

	ATF_REQUIRE_MSG(host->pid == 0, "host%d runs already", host->number);
	if (host->kind == HOST_WEAVER) {
		weaver_arguments(host, args, ARGS_MAX);
		flags |= CLONE_NEWPID | CLONE_NEWNS;
	} else {
		host_write_password(host);
		host_arguments(host, args);
		stretched_lend(host);
	}
	if ((f = fopen(host->log, "ae")) != NULL) {
		fseek(f, 0, SEEK_END);
		host->log_start = ftell(f);
		fclose(f);
	}
	fflush(NULL);
	pid = syscall(SYS_clone, flags, NULL, NULL, NULL, NULL);
	ATF_REQUIRE_MSG(pid != -1, "clone: %s", strerror(errno));
	if (pid == 0)
		host_exec(host, args);
	host->pid = (pid_t)pid;
}

void
host_start(struct host *host)
{
	host_launch(host);
	NET_WAIT(host_answers(host));
}

void
host_start_release(struct host *host, const char *commit)
{
	net_set_build(release_build(commit));
	host_start(host);
	net_set_build(NULL);
}

static bool
host_answers(struct host *host)
{
	json_t *status;

	if (host_ended(host) != -1)
		atf_tc_fail("host%d: the daemon ended", host->number);
	if (host->kind == HOST_WEAVER)
		return weaver_answers(host);
	status = host_show(host, "status");
	json_decref(status);
	return status != NULL;
}

void
host_stop(struct host *host)
{
	host_kill(host, SIGTERM);
}

void
host_kill(struct host *host, int signal)
{
	ATF_REQUIRE(host->pid > 0);
	kill(host->pid, signal);
	NET_WAIT(host_ended(host) != -1);
}

int
host_ended(struct host *host)
{
	int status;

	if (host->pid == 0 || waitpid(host->pid, &status, WNOHANG) != host->pid)
		return host->pid == 0 ? 0 : -1;
	host->pid = 0;
	if (WIFSIGNALED(status) && is_crash(WTERMSIG(status)))
		host->crashed = true;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

static bool
is_crash(int signal)
{
	return signal == SIGABRT || signal == SIGBUS || signal == SIGFPE ||
	    signal == SIGILL || signal == SIGSEGV || signal == SIGSYS ||
	    signal == SIGTRAP;
}

static bool
reports_crash(const char *line)
{
	const char *killed = strstr(line, "process was killed by signal ");
	int signal;

	if (killed != NULL && sscanf(killed, "%*[a-z ]%d", &signal) == 1)
		return is_crash(signal);
	return strstr(line, "bug in weaved") != NULL ||
	    strstr(line, "Sanitizer") != NULL ||
	    strstr(line, ": runtime error: ") != NULL;
}

bool
host_crashed(struct host *host)
{
	char *line = NULL;
	size_t size, shown = 0;
	FILE *f;

	host_ended(host);
	if (host->crashed)
		fprintf(stderr, "--- host%d crashed\n", host->number);
	if (host->kind == HOST_WEAVER || (f = fopen(host->log, "re")) == NULL)
		return host->crashed;
	while (shown < CRASH_LINES && getline(&line, &size, f) != -1) {
		if (shown == 0 && !reports_crash(line))
			continue;
		if (shown++ == 0)
			fprintf(stderr, "--- crash on host%d\n", host->number);
		fputs(line, stderr);
	}
	free(line);
	fclose(f);
	return host->crashed || shown > 0;
}

static size_t
host_read_log(struct host *host, char *buf, size_t size)
{
	size_t len;
	FILE *f;

	if ((f = fopen(host->log, "re")) == NULL)
		return 0;
	fseek(f, host->log_start, SEEK_SET);
	len = fread(buf, 1, size, f);
	fclose(f);
	return len;
}

bool
host_log_has(struct host *host, const char *text)
{
	char *buf;
	bool found;
	size_t len;

	ATF_REQUIRE((buf = malloc(OUTPUT_MAX)) != NULL);
	len = host_read_log(host, buf, OUTPUT_MAX);
	found = memmem(buf, len, text, strlen(text)) != NULL;
	free(buf);
	return found;
}

int
host_ctl(struct host *host, char *buf, size_t size, const char *command)
{
	char line[4096];
	size_t len;
	int status, back = -1;
	FILE *f;

	snprintf(line, sizeof(line), "exec %s -s %s/ctl %s 2>&1",
	    net_program("weavectl"), host->directory, command);
	/* These send packets, which must stay in the network of the test. */
	if (strstr(command, "doctor") != NULL ||
	    strstr(command, "test") != NULL) {
		back = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
		ATF_REQUIRE(back != -1);
		net_enter(host->ns);
	}
	ATF_REQUIRE((f = popen(line, "re")) != NULL);
	if (back != -1) {
		net_enter(back);
		close(back);
	}
	len = fread(buf, 1, size - 1, f);
	buf[len] = '\0';
	status = pclose(f);
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

json_t *
host_show(struct host *host, const char *command)
{
	json_t *root = NULL;
	char line[128], *buf;

	ATF_REQUIRE((buf = malloc(OUTPUT_MAX)) != NULL);
	snprintf(line, sizeof(line), "-j %s", command);
	if (host_ctl(host, buf, OUTPUT_MAX, line) == 0)
		root = json_loads(buf, 0, NULL);
	free(buf);
	return root;
}

bool
host_doctor_says(struct host *host, const char *text)
{
	char report[16384];
	int status = host_ctl(host, report, sizeof(report), "doctor");

	return status == 1 && strstr(report, text) != NULL;
}

/*
 * Counts the rows of "weavectl status connections" with this state. If "other"
 * is not NULL, counts only connections to that host.
 */
static size_t
count_rows(json_t *rows, const char *state, const struct host *other)
{
	json_t *row;
	size_t i, n = 0;
	const char *text;

	json_array_foreach(rows, i, row) {
		text = json_string_value(json_object_get(row, "State"));
		if (text == NULL || strcmp(text, state) != 0)
			continue;
		text = json_string_value(json_object_get(row, "Name"));
		if (other == NULL ||
		    (text != NULL && strcmp(text, other->name) == 0))
			n++;
	}
	return n;
}

size_t
host_connections(struct host *host, const char *state, const struct host *other)
{
	json_t *rows;
	size_t n;

	if (host->kind == HOST_WEAVER)
		return weaver_connections(host, state, other);
	rows = host_show(host, "status connections");
	n = count_rows(rows, state, other);
	json_decref(rows);
	return n;
}

bool
host_connected(struct host *host, const struct host *other)
{
	return host_connections(host, "established", other) == 1;
}

/*
 * Returns true if the host is connected to all others. To save time, asks
 * weaved for all connections with one command, not with one for each host.
 */
static bool
connected_to_all(struct host *host)
{
	struct net *net = host->net;
	json_t *rows = NULL;
	bool all = true;

	if (host->kind == HOST_WEAVED)
		rows = host_show(host, "status connections");
	for (struct host *other = net->hosts;
	    all && other < net->hosts + net->nhosts; other++)
		if (other != host)
			all = rows == NULL
			    ? host_connected(host, other)
			    : count_rows(rows, "established", other) == 1;
	json_decref(rows);
	return all;
}

bool
net_full_mesh(struct net *net)
{
	for (size_t i = 0; i < net->nhosts; i++)
		if (!connected_to_all(&net->hosts[i]))
			return false;
	return true;
}

bool
host_has_cause(struct host *host, enum cause cause)
{
	json_t *rows, *row;
	bool found = false;
	size_t i;

	rows = host_show(host, "status connections");
	json_array_foreach(rows, i, row)
		found |= cause_fits((enum cause)json_integer_value(
					json_object_get(row, "CauseNumber")),
		    cause);
	json_decref(rows);
	for (i = 1; i < CAUSE_MAX && !found; i++)
		found = cause_fits((enum cause)i, cause) &&
		    cause_words((enum cause)i)[0] != '\0' &&
		    host_log_has(host, cause_words((enum cause)i));
	return found;
}

uint64_t
host_sum(struct host *host, const char *attribute)
{
	json_t *rows, *row, *value;
	uint64_t sum = 0;
	size_t i;

	rows = host_show(host, "status connections");
	json_array_foreach(rows, i, row) {
		value = json_object_get(row, attribute);
		if (value == NULL)
			value = json_object_get(
			    json_object_get(row, "Attrs"), attribute);
		sum += (uint64_t)json_integer_value(value);
	}
	json_decref(rows);
	return sum;
}

uint64_t
host_counter(struct host *host, const char *name)
{
	json_t *report = host_show(host, "report"), *value;
	uint64_t count;

	value = json_object_get(json_object_get(report, "Counters"), name);
	ATF_REQUIRE_MSG(json_is_integer(value), "%s", name);
	count = (uint64_t)json_integer_value(value);
	json_decref(report);
	return count;
}

bool
host_uses(struct host *host, const char *overlay)
{
	json_t *rows = host_show(host, "status connections"), *row;
	size_t i, n = 0, all = json_array_size(rows);

	json_array_foreach(rows, i, row) {
		const char *name = json_string_value(
		    json_object_get(json_object_get(row, "Attrs"), "name"));

		n += name != NULL && strcmp(name, overlay) == 0;
	}
	json_decref(rows);
	return n > 0 && n == all;
}

void
host_await_fast(struct host *host)
{
	static char log[OUTPUT_MAX];
	char *finding;

	log[host_read_log(host, log, sizeof(log) - 1)] = '\0';
	/* All findings about the fast path begin with the words of this one. */
	finding = strstr(log, cause_words(CAUSE_FAST_DEVICE));
	if (finding != NULL)
		atf_tc_skip("%s", strsep(&finding, "\n"));
	NET_WAIT(host_uses(host, "fastdp"));
}

pid_t
host_process(struct host *host, const char *name)
{
	if (strcmp(name, "parent") == 0)
		return host->pid;
	return process_child(host->pid, name);
}
