/*
 * Runs another IPAM plugin as a child process; see delegate.h. delegate_run()
 * finds the plugin in CNI_PATH, and start() spawns it with two pipes.
 * exchange_io() writes its input and reads its output until the plugin closes
 * that pipe. finish() then waits for the process, or kills it after a failure.
 */
#include <sys/syscall.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "weave-net/delegate.h"

/* A running plugin. */
struct child {
	pid_t pid;
	uint64_t deadline; /* when the time limit ends, ms */
	int in, out; /* our ends of the plugin's pipes, or -1 if closed */
	/* rest of the plugin's input, which still has to be written */
	const char *text;
	size_t left;
	char *output; /* what the plugin has printed so far */
	size_t len; /* length of "output" */
};

extern char **environ;

/* Finds an executable in a list like PATH. Skips relative directories. */
static int
find(const char *directories, const char *name, char path[PATH_MAX])
{
	size_t len;

	for (; directories != NULL; directories += len + 1) {
		len = strcspn(directories, ":");
		if (directories[0] == '/' &&
		    snprintf(path, PATH_MAX, "%.*s/%s", (int)len, directories,
			name) < PATH_MAX &&
		    access(path, X_OK) == 0)
			return 0;
		if (directories[len] == '\0')
			break;
	}
	return -1;
}

static void
close_end(int *fd)
{
	if (*fd != -1)
		close(*fd);
	*fd = -1;
}

static int
start(struct child *child, const char *path, struct cni_error *error)
{
	char *const arguments[] = {(char *)(uintptr_t)path, NULL};
	int in[2] = {-1, -1}, out[2] = {-1, -1}, code;
	posix_spawn_file_actions_t actions;

	if (pipe2(in, O_CLOEXEC) == -1 || pipe2(out, O_CLOEXEC) == -1 ||
	    fcntl(in[1], F_SETFL, O_NONBLOCK) == -1) {
		code = errno;
		close_end(&in[0]);
		close_end(&in[1]);
		close_end(&out[0]);
		close_end(&out[1]);
		return cni_fail(error, CNI_IO, strerror(code), "pipe");
	}
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, in[0], STDIN_FILENO);
	posix_spawn_file_actions_adddup2(&actions, out[1], STDOUT_FILENO);
	code =
	    posix_spawn(&child->pid, path, &actions, NULL, arguments, environ);
	posix_spawn_file_actions_destroy(&actions);
	close_end(&in[0]);
	close_end(&out[1]);
	child->in = in[1];
	child->out = out[0];
	if (code == 0)
		return 0;
	close_end(&child->in);
	close_end(&child->out);
	return cni_fail(
	    error, CNI_IO, strerror(code), "cannot run %.128s", path);
}

/*
 * Writes more input to the plugin. It is not an error if the plugin stops
 * reading.
 */
static void
write_stdin(struct child *child)
{
	ssize_t n = write(child->in, child->text, child->left);

	if (n > 0) {
		child->text += n;
		child->left -= (size_t)n;
	}
	if (child->left == 0 || (n == -1 && errno != EAGAIN && errno != EINTR))
		close_end(&child->in);
}

/* Reads more output. Returns -1 if the plugin has printed too much. */
static int
read_stdout(struct child *child)
{
	ssize_t n = read(child->out, child->output + child->len,
	    DELEGATE_OUTPUT_MAX - child->len);

	if (n > 0)
		child->len += (size_t)n;
	else if (n == 0 || errno != EINTR)
		close_end(&child->out);
	return child->len == DELEGATE_OUTPUT_MAX ? -1 : 0;
}

/* Returns -1 if the plugin took too long or printed too much. */
static int
exchange_io(struct child *child)
{
	struct pollfd fds[2];
	uint64_t now;

	while (child->out != -1) {
		if ((now = clock_ms(CLOCK_MONOTONIC)) >= child->deadline)
			return -1;
		fds[0] = (struct pollfd){.fd = child->out, .events = POLLIN};
		fds[1] = (struct pollfd){.fd = child->in, .events = POLLOUT};
		if (poll(fds, 2, (int)(child->deadline - now)) == -1)
			continue;
		if (fds[1].fd != -1 && fds[1].revents != 0)
			write_stdin(child);
		if (fds[0].revents != 0 && read_stdout(child) == -1)
			return -1;
	}
	return 0;
}

/*
 * The plugin may run on after it has closed its output. Returns false if it
 * still runs when the time limit ends. Linux before 5.3 has no pidfd_open(2);
 * there, returns true at once.
 */
static bool
wait_until_ended(const struct child *child)
{
	struct pollfd plugin = {
	    .fd = (int)syscall(SYS_pidfd_open, child->pid, 0),
	    .events = POLLIN};
	uint64_t now = clock_ms(CLOCK_MONOTONIC);
	int ended;

	if (plugin.fd == -1)
		return true;
	ended = poll(&plugin, 1,
	    now < child->deadline ? (int)(child->deadline - now) : 0);
	close(plugin.fd);
	return ended != 0;
}

/*
 * Returns the plugin's wait(2) status, or -1 if it had to be killed. "result"
 * is that of exchange_io(); -1 kills the plugin immediately.
 */
static int
finish(struct child *child, int result)
{
	int status;

	close_end(&child->in);
	close_end(&child->out);
	if (result == 0 && !wait_until_ended(child))
		result = -1;
	if (result == -1)
		kill(child->pid, SIGKILL);
	while (waitpid(child->pid, &status, 0) == -1)
		if (errno != EINTR)
			return -1;
	return result == -1 ? -1 : status;
}

/*
 * Sets "error" to the error that the IPAM plugin printed. If it printed none,
 * sets "error" to a general one.
 */
static int
set_plugin_error(const struct netconf *conf, json_t *output, int status,
    struct cni_error *error)
{
	const char *msg = NULL, *details = NULL;
	uint32_t code = 0;
	struct cni_error ignored;

	if (netconf_string(output, "msg", &msg, &ignored) == 0 &&
	    netconf_string(output, "details", &details, &ignored) == 0 &&
	    netconf_number(output, "code", INT32_MAX, &code, &ignored) == 0 &&
	    msg != NULL && code != 0)
		return cni_fail(error, (int)code, details, "%s", msg);
	return cni_fail(error, CNI_IPAM,
	    status == -1 ? "the plugin took too long or printed too much"
			 : NULL,
	    "IPAM plugin %.64s failed", conf->ipam_type);
}

int
delegate_run(const struct cni_env *env, const struct netconf *conf,
    enum cni_command command, json_t **output, struct cni_error *error)
{
	struct child child = {.in = -1, .out = -1};
	char path[PATH_MAX], *input = NULL;
	int status = -1;

	*output = NULL;
	if (find(env->path, conf->ipam_type, path) == -1)
		return cni_fail(error, CNI_CONFIG, env->path,
		    "failed to find IPAM plugin \"%.64s\" in CNI_PATH",
		    conf->ipam_type);
	if (setenv("CNI_COMMAND", env_command_name(command), 1) == -1 ||
	    (input = json_dumps(conf->root, JSON_COMPACT)) == NULL ||
	    (child.output = malloc(DELEGATE_OUTPUT_MAX)) == NULL) {
		free(input);
		return cni_fail(error, CNI_IO, NULL, "no memory");
	}
	child.text = input;
	child.left = strlen(input);
	child.deadline = clock_ms(CLOCK_MONOTONIC) + DELEGATE_SECONDS * 1000;
	if (start(&child, path, error) == -1) {
		free(input);
		free(child.output);
		return -1;
	}
	status = finish(&child, exchange_io(&child));
	if (child.len > 0)
		*output = json_loadb(child.output, child.len, 0, NULL);
	free(input);
	free(child.output);
	if (status == 0)
		return 0;
	set_plugin_error(conf, *output, status, error);
	json_decref(*output);
	*output = NULL;
	return -1;
}
