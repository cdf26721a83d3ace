#include <sys/prctl.h>
#include <sys/uio.h>

#include <sodium.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/privsep/values.h"
#include "weaved/privsep/sandbox.h"

/* queued messages above which child_is_congested() is true */
#define PENDING_MAX (IMSG_QUEUE_MAX / 2)

static struct {
	enum proc_id proc;
	struct event_base *base;
	struct pipe *pipe;
	void (*at_end)(void);
	void (*at_ping)(void);
	void (*prepare)(const struct imsg_start *);
	const struct imsg_start *start; /* valid during child_start() */
	bool started;
	char last_error[LOG_LINE_MAX];
	struct imsg_conf conf;
	void (*at_conf)(const struct imsg_conf *);
} child;

static const char *const names[PROC_MAX] = {
    [PROC_PARENT] = "parent",
    [PROC_ENGINE] = "engine",
    [PROC_CONTROL] = "control",
    [PROC_RESOLVER] = "resolver",
    [PROC_NETCFG] = "netcfg",
    [PROC_HTTP] = "http",
    [PROC_KUBE] = "kube",
    [PROC_DNS] = "dns",
    [PROC_DOCKER] = "docker",
    [PROC_LEARNER] = "learner",
    [PROC_HEALTH] = "health",
};

const char *
proc_name(enum proc_id proc)
{
	return names[proc];
}

uint64_t
proc_now(void)
{
	return clock_ms(CLOCK_MONOTONIC);
}

uint64_t
proc_slept(void)
{
	uint64_t now = proc_now(), since_boot = clock_ms(CLOCK_BOOTTIME);

	return since_boot > now ? since_boot - now : 0;
}

struct event_base *
child_base(void)
{
	return child.base;
}

static void
child_log(void *arg, enum log_level level, const char *line)
{
	uint8_t data[sizeof(uint32_t) + LOG_LINE_MAX];
	uint32_t number = level;
	size_t len = strnlen(line, LOG_LINE_MAX - 1);

	if (level == LOGLEVEL_ERROR)
		strlcpy(child.last_error, line, sizeof(child.last_error));
	if (child_is_congested())
		return;
	memcpy(data, &number, sizeof(number));
	memcpy(data + sizeof(number), line, len);
	pipe_send(child.pipe, IMSG_LOG, 0, -1, data, sizeof(number) + len);
	if (level == LOGLEVEL_ERROR)
		pipe_flush(child.pipe);
}

/*
 * Repeats a fatal error on standard error, because the pipe may be full, and
 * the parent may see our exit before our last messages.
 */
static void
child_explain_exit(int status, void *arg)
{
	const struct iovec line = {child.last_error, strlen(child.last_error)};

	if (status != 0)
		(void)!writev(STDERR_FILENO, &line, 1);
}

/*
 * The parent has exited or sent an invalid message, so this process has nothing
 * left to do.
 */
static void
child_pipe_ended(void *arg, enum pipe_end end)
{
	if (end == PIPE_BROKEN)
		log_error("the parent process %s", pipe_fault());
	if (child.at_end != NULL)
		child.at_end();
	exit(end == PIPE_EOF ? 0 : 1);
}

void
child_init(enum proc_id proc, const struct dispatch_entry *table,
    size_t entries, void *arg)
{
	char title[16];

	child.proc = proc;
	snprintf(title, sizeof(title), "weaved: %s", names[proc]);
	prctl(PR_SET_NAME, title);
	/*
	 * The terminal and kill(1) can signal the whole process group. Only the
	 * parent handles such signals.
	 */
	signal(SIGINT, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	signal(SIGPIPE, SIG_IGN);
	if (sodium_init() == -1 || (child.base = event_base_new()) == NULL ||
	    (child.pipe = pipe_new(child.base, PROC_PIPE_FD, table, entries,
		 child_pipe_ended, arg)) == NULL)
		fatal("%s: cannot start", names[proc]);
	log_init(child_log, NULL);
	on_exit(child_explain_exit, NULL);
}

void
child_run(void)
{
	event_base_dispatch(child.base);
	fatal_bug("the event loop ended");
}

void
child_at_end(void (*at_end)(void))
{
	child.at_end = at_end;
}

void
child_before_filter(void (*prepare)(const struct imsg_start *))
{
	child.prepare = prepare;
}

static void
child_prepare(void)
{
	if (child.prepare != NULL)
		child.prepare(child.start);
}

bool
child_is_congested(void)
{
	return pipe_pending(child.pipe) > PENDING_MAX;
}

void
child_send(uint32_t type, uint32_t id, const void *data, size_t len)
{
	pipe_send(child.pipe, type, id, -1, data, len);
}

void
child_publish(uint32_t type, const void *data, size_t len)
{
	static struct values values;

	if (values.pipe != child.pipe)
		values_connect(&values, child.pipe);
	values_publish(&values, type, data, len);
}

void
child_send_item(uint32_t type, const void *item, size_t len)
{
	pipe_send_item(child.pipe, type, item, len);
}

void
child_protocol_error(enum proc_id proc)
{
	struct imsg_pipe message = {.proc = proc};

	log_error("the %s process %s", names[proc], pipe_fault());
	child_send(IMSG_PROTOCOL_ERROR, 0, &message, sizeof(message));
}

void
child_start(void *arg, struct imsg *imsg)
{
	struct imsg_ready ready = {0};
	const struct imsg_start *start = imsg->data;

	if (child.started || start->log_level > LOGLEVEL_ERROR ||
	    start->sandbox > SANDBOX_BEST_EFFORT)
		fatal_bug("the parent process sent an invalid start message");
	child.started = true;
	child.start = start;
	log_set_level((enum log_level)start->log_level);
	if (!sandbox_enter(child.proc, (enum sandbox_policy)start->sandbox,
		start->uid, start->gid, child_prepare, ready.sandbox))
		fatalx("sandbox: these measures failed: %s", ready.sandbox);
	ready.uid = start->uid;
	child_send(IMSG_READY, 0, &ready, sizeof(ready));
}

void
child_configure(void *arg, struct imsg *imsg)
{
	memcpy(&child.conf, imsg->data, sizeof(child.conf));
	if (child.at_conf != NULL)
		child.at_conf(&child.conf);
}

const struct settings *
child_settings(void)
{
	return &child.conf.set;
}

void
child_at_conf(void (*at_conf)(const struct imsg_conf *))
{
	child.at_conf = at_conf;
}

void
child_at_ping(void (*at_ping)(void))
{
	child.at_ping = at_ping;
}

void
child_handle_ping(void *arg, struct imsg *imsg)
{
	child_send(IMSG_PING, 0, NULL, 0);
	if (child.at_ping != NULL)
		child.at_ping();
}

void
child_log_level(void *arg, struct imsg *imsg)
{
	const struct imsg_log_level *message = imsg->data;

	if (message->level <= LOGLEVEL_ERROR)
		log_set_level((enum log_level)message->level);
}
