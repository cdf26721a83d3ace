/*
 * Starts, watches and restarts the children (spawn.h). A struct spawn outlives
 * the child's processes ("instances"), and cycles through enum spawn_state.
 *
 * spawn_reap() schedules the next start, unless "no_restart" is set. The delay
 * grows while instances exit early. spawn_fault() reports two faults: a child
 * that does not answer pings, and one that keeps exiting.
 */
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/vis.h"
#include "common/log.h"
#include "weaved/parent/resources/spawn.h"
#include "weaved/privsep/values.h"
#include "weaved/privsep/child.h"

/* A child that ran at least this long is restarted without delay. */
#define SPAWN_STEADY_MS 10000
#define SPAWN_BACKOFF_MS 100 /* delay before the second restart in a row */
#define SPAWN_DOUBLING_END_MS 10000 /* the delay doubles until it passes this */
#define SPAWN_PING_MS 2000
#define SPAWN_SILENT_TICKS 3 /* ticks without an answer that count as silence */
/* the same for the resolver, which a lookup can block for a long time */
#define SPAWN_LOOKUP_TICKS 90
/*
 * A child is in a crash loop if this many instances in a row lived less than
 * SPAWN_SHORT_LIFE_MS.
 */
#define SPAWN_DEATHS 3
#define SPAWN_SHORT_LIFE_MS 120000
#define SPAWN_ERRORS_MAX 200 /* logged part of standard error, bytes */
#define SPAWN_FILES_MAX 8192 /* maximum number of descriptors in a child */
/*
 * Limits on a child's log lines: how many at once (a large mesh logs many when
 * it starts), and how many a second in the long run. The rate is higher at
 * level debug, because the operator asked for these lines.
 */
#define SPAWN_LOG_BURST 3000
#define SPAWN_LOG_RATE 5
#define SPAWN_LOG_RATE_DEBUG 200

enum spawn_state {
	SPAWN_DOWN, /* no instance runs, and "pid" is 0 */
	SPAWN_STARTING, /* spawn_start() has forked, and sent IMSG_START */
	SPAWN_READY, /* the instance has sent IMSG_READY */
	/*
	 * spawn_stop() has closed the pipe. The exit of such an instance is no
	 * error, even if spawn_start() has asked for a successor by then.
	 */
	SPAWN_STOPPING
};

struct spawn {
	enum proc_id proc;
	struct event_base *base;
	struct event *restart;
	struct event *ping;
	struct spawn_conf conf;
	const struct spawn_ops *ops;
	struct pipe *pipe;
	struct values values;
	pid_t pid;
	int errors; /* reads the instance's standard error, or -1 */
	enum spawn_state state;
	/* the child has been ready at least once since the parent started */
	bool was_ready;
	bool failed_at_start; /* the child exited before it was ever ready */
	bool no_restart; /* set by spawn_stop(), cleared by spawn_start() */
	bool explained; /* the log says why the parent kills this instance */
	uint32_t restarts;
	/*
	 * Ticks of "ping" since the child last answered. Counting ticks instead
	 * of time keeps a stall of the parent from looking like a hung child.
	 */
	uint32_t unanswered_ticks;
	bool silent; /* the child does not answer pings */
	uint32_t deaths; /* consecutive short-lived instances */
	uint64_t lived; /* how long the last child lived, ms */
	uint64_t started_at; /* time of the last start or attempt, ms */
	uint64_t backoff; /* delay before the next restart, ms */
	uint64_t log_second; /* when log_lines was last updated, s */
	/* log lines counted against SPAWN_LOG_BURST; decreases with time */
	uint64_t log_lines;
	uint32_t log_lost; /* lines dropped since the last logged one */
	char sandbox[CTL_TEXT_MAX];
};

static void spawn_pipe_ended(void *, enum pipe_end);
static void spawn_restart(evutil_socket_t, short, void *);
static void spawn_ping(evutil_socket_t, short, void *);
static void spawn_schedule_restart(struct spawn *);

struct spawn *
spawn_new(struct event_base *base, enum proc_id proc,
    const struct spawn_conf *conf, const struct spawn_ops *ops)
{
	struct spawn *spawn;

	if ((spawn = calloc(1, sizeof(*spawn))) == NULL)
		return NULL;
	spawn->base = base;
	spawn->errors = -1;
	spawn->proc = proc;
	spawn->conf = *conf;
	spawn->ops = ops;
	spawn->restart = timer_new(base, spawn_restart, spawn);
	spawn->ping = event_new(base, -1, EV_PERSIST, spawn_ping, spawn);
	if (spawn->ping == NULL) {
		free(spawn);
		return NULL;
	}
	return spawn;
}

static void
spawn_set_file_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) == -1)
		return;
	limit.rlim_cur =
	    limit.rlim_max < SPAWN_FILES_MAX ? limit.rlim_max : SPAWN_FILES_MAX;
	setrlimit(RLIMIT_NOFILE, &limit);
}

/*
 * In the forked child, starts this program again as the process "proc".
 * /proc/self/exe is the running program even after an upgrade has replaced the
 * program's file.
 */
__attribute__((noreturn)) static void
spawn_exec(enum proc_id proc, int fd, int errors)
{
	char *const argv[] = {(char *)(uintptr_t)"weaved",
	    (char *)(uintptr_t)"-P", (char *)(uintptr_t)proc_name(proc), NULL};
	char *const envp[] = {NULL};
	sigset_t none;
	int null;

	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	spawn_set_file_limit();
	/*
	 * Move both descriptors above 3, because the calls below overwrite
	 * those from 0 to 3.
	 */
	if ((fd = fcntl(fd, F_DUPFD, 10)) == -1 ||
	    (errors = fcntl(errors, F_DUPFD, 10)) == -1 ||
	    (null = open("/dev/null", O_RDWR)) == -1)
		_exit(1);
	for (int i = 0; i < PROC_PIPE_FD; i++)
		if (dup2(i == STDERR_FILENO ? errors : null, i) == -1)
			_exit(1);
	if (dup2(fd, PROC_PIPE_FD) == -1)
		_exit(1);
	closefrom(PROC_PIPE_FD + 1);
	execve("/proc/self/exe", argv, envp);
	_exit(1);
}

/* Returns the pid of a new instance, whose pipe is fd, or -1 with errno. */
static pid_t
spawn_fork(struct spawn *spawn, int fd)
{
	int errors[2];
	pid_t pid;

	if (pipe2(errors, O_CLOEXEC | O_NONBLOCK) == -1)
		return -1;
	if ((pid = fork()) == 0)
		spawn_exec(spawn->proc, fd, errors[1]);
	close(errors[1]);
	if (pid == -1)
		close(errors[0]);
	else
		spawn->errors = errors[0];
	return pid;
}

int
spawn_start(struct spawn *spawn)
{
	struct imsg_start start = {spawn->conf.uid, spawn->conf.gid,
	    spawn->conf.policy, log_get_level(), spawn->conf.lanes,
	    spawn->conf.poll};
	int pair[2];
	pid_t pid;

	spawn->no_restart = false;
	if (spawn->state != SPAWN_DOWN)
		return 0; /* spawn_reap() will soon start a new child. */
	spawn->started_at = proc_now();
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == -1)
		return -1;
	pid = spawn_fork(spawn, pair[1]);
	close(pair[1]);
	if (pid == -1) {
		close(pair[0]);
		return -1;
	}
	spawn->pid = pid;
	spawn->state = SPAWN_STARTING;
	spawn->explained = false;
	spawn->unanswered_ticks = 0;
	event_after(spawn->ping, SPAWN_PING_MS);
	spawn->pipe = pipe_new(spawn->base, pair[0], spawn->ops->table,
	    spawn->ops->entries, spawn_pipe_ended, spawn);
	if (spawn->pipe == NULL) {
		spawn_kill(spawn);
		return 0;
	}
	pipe_send(spawn->pipe, IMSG_START, 0, -1, &start, sizeof(start));
	return 0;
}

/*
 * Kills the child, because it may have closed its pipe without exiting. SIGCHLD
 * then reports its exit.
 */
static void
spawn_pipe_ended(void *arg, enum pipe_end end)
{
	struct spawn *spawn = arg;

	if (end == PIPE_BROKEN)
		spawn_protocol_error(spawn);
	else
		spawn_kill(spawn);
}

void
spawn_kill(struct spawn *spawn)
{
	/* AppArmor can deny this; see docs/reference/compatibility.md. */
	if (spawn->pid > 0 && kill(spawn->pid, SIGKILL) == -1)
		log_warn_errno(
		    "cannot kill the %s process", proc_name(spawn->proc));
}

void
spawn_renew(struct spawn *spawn)
{
	spawn->deaths = 0;
	spawn->explained = true;
	spawn_kill(spawn);
}

/*
 * Kills the child only once, although other children may report many invalid
 * messages from it.
 */
static void
spawn_kill_for(struct spawn *spawn, const char *fault)
{
	if (spawn->state == SPAWN_DOWN || spawn->explained)
		return;
	spawn->explained = true;
	log_error(
	    "the %s process %s; restarting it", proc_name(spawn->proc), fault);
	spawn_kill(spawn);
}

void
spawn_protocol_error(struct spawn *spawn)
{
	spawn_kill_for(spawn, pipe_fault());
}

void
spawn_reported(struct spawn *spawn, const struct spawn *reporter)
{
	char fault[64];

	snprintf(fault, sizeof(fault), "has broken its pipe to the %s process",
	    proc_name(reporter->proc));
	spawn_kill_for(spawn, fault);
}

const char *
spawn_signal_hint(int signal)
{
	return signal == SIGKILL
	    ? "; unless a line above gives a reason, memory may have run out"
	    : "";
}

/* The child controls its standard error, so that text is encoded. */
static void
spawn_log_end(const struct spawn *spawn, int status)
{
	const char *name = proc_name(spawn->proc);
	char raw[SPAWN_ERRORS_MAX], words[4 * SPAWN_ERRORS_MAX] = "";
	const ssize_t len = read(spawn->errors, raw, sizeof(raw));
	const char *colon = len > 0 ? ": " : "";

	if (len > 0)
		encode_bytes(words, sizeof(words), raw, (size_t)len,
		    VIS_OCTAL | VIS_CSTYLE | VIS_NL);
	if (WIFSIGNALED(status))
		log_error("the %s process was killed by signal %d (%s)%s%s%s",
		    name, WTERMSIG(status), strsignal(WTERMSIG(status)), colon,
		    words,
		    spawn->explained ? ""
				     : spawn_signal_hint(WTERMSIG(status)));
	else
		log_error("the %s process exited with status %d%s%s", name,
		    WEXITSTATUS(status), colon, words);
}

static void
spawn_close_pipe(struct spawn *spawn)
{
	values_connect(&spawn->values, NULL);
	pipe_free(spawn->pipe);
	spawn->pipe = NULL;
}

/* A stopping child exits when its pipe ends, or the parent kills it. */
static bool
spawn_is_orderly(int status)
{
	return WIFSIGNALED(status)
	    ? WTERMSIG(status) == SIGKILL || WTERMSIG(status) == SIGTERM
	    : WEXITSTATUS(status) == 0;
}

bool
spawn_reap(struct spawn *spawn, pid_t pid, int status)
{
	const bool was_stopping = spawn->state == SPAWN_STOPPING;

	if (pid != spawn->pid)
		return false;
	spawn->pid = 0;
	spawn->state = SPAWN_DOWN;
	spawn->silent = false;
	event_del(spawn->ping);
	spawn_close_pipe(spawn);
	if (!(was_stopping || spawn->no_restart) || !spawn_is_orderly(status))
		spawn_log_end(spawn, status);
	close(spawn->errors);
	spawn->errors = -1;
	if (spawn->no_restart)
		return true;
	if (was_stopping)
		spawn->deaths = 0;
	spawn->lived = proc_now() - spawn->started_at;
	spawn->deaths =
	    spawn->lived < SPAWN_SHORT_LIFE_MS ? spawn->deaths + 1 : 1;
	spawn->failed_at_start = !spawn->was_ready && WIFEXITED(status);
	spawn->ops->gone(spawn);
	/* The callback may have stopped the whole daemon. */
	if (spawn->no_restart)
		return true;
	spawn_schedule_restart(spawn);
	return true;
}

static void
spawn_schedule_restart(struct spawn *spawn)
{
	if (spawn->restarts == 0 ||
	    proc_now() - spawn->started_at >= SPAWN_STEADY_MS)
		spawn->backoff = 0;
	else if (spawn->backoff == 0)
		spawn->backoff = SPAWN_BACKOFF_MS;
	else if (spawn->backoff < SPAWN_DOUBLING_END_MS)
		spawn->backoff *= 2;
	event_after(spawn->restart, spawn->backoff);
}

static void
spawn_restart(evutil_socket_t fd, short what, void *arg)
{
	struct spawn *spawn = arg;

	if (spawn->no_restart)
		return;
	spawn->restarts++;
	spawn_start_or_retry(spawn);
}

void
spawn_start_or_retry(struct spawn *spawn)
{
	if (spawn_start(spawn) == -1) {
		log_warn_errno("cannot start the %s process; trying again",
		    proc_name(spawn->proc));
		spawn_schedule_restart(spawn);
	}
}

void
spawn_stop(struct spawn *spawn)
{
	spawn->no_restart = true;
	if (spawn->state != SPAWN_DOWN)
		spawn->state = SPAWN_STOPPING;
	evtimer_del(spawn->restart);
	spawn_close_pipe(spawn);
}

bool
spawn_running(const struct spawn *spawn)
{
	return spawn->state != SPAWN_DOWN;
}

bool
spawn_failed_at_start(const struct spawn *spawn)
{
	return spawn->failed_at_start;
}

bool
spawn_was_ready(const struct spawn *spawn)
{
	return spawn->was_ready;
}

struct pipe *
spawn_pipe(struct spawn *spawn)
{
	return spawn->state == SPAWN_READY ? spawn->pipe : NULL;
}

void
spawn_send(struct spawn *spawn, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	if (spawn->state == SPAWN_READY)
		pipe_send(spawn->pipe, type, id, fd, data, len);
	else if (fd != -1)
		close(fd);
}

void
spawn_send_item(
    struct spawn *spawn, uint32_t type, const void *item, size_t len)
{
	if (spawn->state == SPAWN_READY)
		pipe_send_item(spawn->pipe, type, item, len);
}

void
spawn_publish(struct spawn *spawn, uint32_t type, const void *data, size_t len)
{
	values_publish(&spawn->values, type, data, len);
}

void
spawn_send_values(struct spawn *spawn)
{
	values_connect(&spawn->values, spawn_pipe(spawn));
}

bool
spawn_has_values(const struct spawn *spawn)
{
	return spawn->values.pipe != NULL;
}

void
spawn_describe(const struct spawn *spawn, struct ctl_process *row)
{
	memset(row, 0, sizeof(*row));
	strlcpy(row->name, proc_name(spawn->proc), sizeof(row->name));
	row->pid = (uint32_t)spawn->pid;
	row->uid = spawn->conf.uid;
	row->restarts = spawn->restarts;
	strlcpy(row->sandbox,
	    spawn->state == SPAWN_READY ? spawn->sandbox : CTL_STARTING,
	    sizeof(row->sandbox));
}

/* The resolver gets more time to answer, unless a signal has stopped it. */
static uint32_t
spawn_tick_limit(const struct spawn *spawn)
{
	siginfo_t stopped = {0};

	if (spawn->proc != PROC_RESOLVER)
		return SPAWN_SILENT_TICKS;
	if (waitid(P_PID, (id_t)spawn->pid, &stopped,
		WSTOPPED | WNOHANG | WNOWAIT) != 0)
		return SPAWN_SILENT_TICKS;
	return stopped.si_pid == 0 ? SPAWN_LOOKUP_TICKS : SPAWN_SILENT_TICKS;
}

/*
 * Sends a ping if the last one was answered, and notices a silent child. That
 * child is not killed, because somebody may be debugging it.
 */
static void
spawn_ping(evutil_socket_t fd, short what, void *arg)
{
	struct spawn *spawn = arg;

	if (spawn->unanswered_ticks == 0)
		spawn_send(spawn, IMSG_PING, 0, -1, NULL, 0);
	spawn->unanswered_ticks++;
	if (spawn->unanswered_ticks < spawn_tick_limit(spawn) || spawn->silent)
		return;
	spawn->silent = true;
	log_error("the %s process does not answer", proc_name(spawn->proc));
}

void
spawn_handle_pong(void *arg, struct imsg *imsg)
{
	struct spawn *spawn = arg;

	if (spawn->silent)
		log_info(
		    "the %s process answers again", proc_name(spawn->proc));
	spawn->silent = false;
	spawn->unanswered_ticks = 0;
}

/*
 * A crash loop is over once the child has run much longer than its previous
 * instance.
 */
static bool
spawn_in_crash_loop(const struct spawn *spawn)
{
	const uint64_t long_enough = 2 * spawn->lived + SPAWN_STEADY_MS;

	if (spawn->deaths < SPAWN_DEATHS)
		return false;
	return spawn->state == SPAWN_DOWN ||
	    proc_now() - spawn->started_at < long_enough;
}

enum cause
spawn_fault(const struct spawn *spawn)
{
	if (spawn->silent)
		return CAUSE_PROCESS_SILENT;
	return spawn_in_crash_loop(spawn) ? CAUSE_PROCESS_DYING : CAUSE_NONE;
}

/*
 * Limits the child's log lines by a leaky bucket. Returns false if this line
 * must be dropped.
 */
static bool
spawn_take_log_token(struct spawn *spawn)
{
	const uint64_t second = proc_now() / 1000;
	const uint64_t rate = log_get_level() == LOGLEVEL_DEBUG
	    ? SPAWN_LOG_RATE_DEBUG
	    : SPAWN_LOG_RATE;
	const uint64_t leaked = (second - spawn->log_second) * rate;

	spawn->log_second = second;
	spawn->log_lines -= MIN(leaked, spawn->log_lines);
	if (spawn->log_lines == SPAWN_LOG_BURST) {
		spawn->log_lost++;
		return false;
	}
	spawn->log_lines++;
	if (spawn->log_lost > 0)
		log_warn(
		    "left out %u log lines of the %s process, because there "
		    "were too many",
		    spawn->log_lost, proc_name(spawn->proc));
	spawn->log_lost = 0;
	return true;
}

/*
 * The child controls the text, so it is encoded before it is logged; a newline
 * could otherwise forge a log line of another process.
 */
void
spawn_handle_log(void *arg, struct imsg *imsg)
{
	struct spawn *spawn = arg;
	const char *text = (const char *)imsg->data + sizeof(uint32_t);
	char line[LOG_LINE_MAX];
	uint32_t level;

	if (!spawn_take_log_token(spawn))
		return;
	memcpy(&level, imsg->data, sizeof(level));
	if (level > LOGLEVEL_ERROR)
		level = LOGLEVEL_ERROR;
	encode_bytes(line, sizeof(line), text, imsg->len - sizeof(level),
	    VIS_OCTAL | VIS_CSTYLE | VIS_NL);
	log_forward((enum log_level)level, proc_name(spawn->proc), line);
}

void
spawn_handle_ready(void *arg, struct imsg *imsg)
{
	struct spawn *spawn = arg;
	struct imsg_ready *ready = imsg->data;

	ready->sandbox[sizeof(ready->sandbox) - 1] = '\0';
	if (spawn->state == SPAWN_READY) {
		spawn_protocol_error(spawn);
		return;
	}
	spawn->state = SPAWN_READY;
	spawn->was_ready = true;
	/* This message counts as an answer to a ping. */
	spawn_handle_pong(spawn, NULL);
	encode_text(spawn->sandbox, sizeof(spawn->sandbox), ready->sandbox,
	    VIS_OCTAL | VIS_CSTYLE | VIS_NL);
	log_info("%s: sandbox: %s", proc_name(spawn->proc), spawn->sandbox);
	spawn->ops->ready(spawn);
}

void
spawn_send_parts(
    struct spawn *child, enum state_file which, const uint8_t *data, size_t len)
{
	for (size_t at = 0; data != NULL && at < len; at += IMSG_DATA_MAX)
		spawn_send(child, IMSG_FILE_PART, which, -1, data + at,
		    MIN(len - at, IMSG_DATA_MAX));
}
