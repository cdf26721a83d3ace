/*
 * The supervisor (supervisor.h) has up to two parent processes: "running" runs
 * the daemon, and "backup" is forked and waits for SUPERVISOR_START. Every
 * parent begins as the backup, even the first one.
 *
 * The "record" is the file that WEAVED_HANDOVER names. It holds our role:
 *
 *    role       lock   meaning
 *    STARTING   no     asks the running supervisor to hand over
 *    WAITING    no     cannot reach that supervisor, and keeps trying
 *    ACTIVE     yes    runs the daemon, and listens for a successor
 *    STANDBY    no     has handed over, and runs again if the successor ends
 *    FAILED     no     was active before its restart, so it does not ask
 *
 * Each role becomes ACTIVE when it gets the lock of the state directory. From
 * then on supervisor_run() alternates between ACTIVE and STANDBY.
 */
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/log.h"
#include "weaved/parent/resources/descriptors.h"
#include "weaved/parent/resources/spawn.h"
#include "weaved/parent/supervisor/supervisor.h"

#define LOCK_MS 5 /* interval between attempts to get the lock */
#define ANSWER_MS 2000 /* timeout for the other supervisor's next byte */
#define STOP_MS 2000 /* a parent that takes longer to end is killed */
#define CHECK_MS 250 /* interval of a new daemon's health checks */
#define PROBATION_MS 5000 /* how long a new daemon may be unhealthy */
#define CONNECT_MS 10000 /* extra time at its start while peers connect */
/*
 * Delay before we request the hand-over, ms. The container runtime is still
 * starting the rest of our pod, and would compete with the hand-over for CPU
 * time.
 */
#define QUIET_MS 2000
#define SUN_PATH_SIZE sizeof(((struct sockaddr_un *)NULL)->sun_path)
#define ROLE_LEN 9 /* bytes in the record, with the newline */

enum role {
	ROLE_STARTING,
	ROLE_WAITING, /* waits for the exit of a daemon that cannot hand over */
	ROLE_ACTIVE,
	ROLE_STANDBY,
	/* a supervisor with this record has exited while it was active */
	ROLE_FAILED,
	ROLES
};

struct supervised {
	pid_t pid; /* 0 if there is no such parent */
	int fd; /* our socket to the parent, or -1 */
	int status; /* exit status of the parent */
};

/* The health of a new daemon while the previous supervisor is on standby. */
struct probation {
	uint64_t started, last_healthy; /* ms */
	bool has_worked; /* the daemon has answered SUPERVISOR_WORKS */
};

static const char roles[ROLES][ROLE_LEN + 1] = {
    "starting\n", "waiting \n", "active  \n", "aside   \n", "failed  \n"};

static struct {
	struct state *state;
	int (*run)(int);
	char path[2 * SUN_PATH_SIZE]; /* path of the hand-over socket */
	enum role role;
	int record; /* the file with our role */
	int signals;
	int listener;
	int predecessor; /* connection to the previous supervisor */
	int successor; /* connection from the supervisor that succeeds us */
	struct supervised running; /* the parent that runs the daemon */
	struct supervised backup; /* the parent that waits to be started */
} supervisor = {.listener = -1,
    .predecessor = -1,
    .successor = -1,
    .running.fd = -1,
    .backup.fd = -1};

static void
close_fd(int *fd)
{
	if (*fd != -1)
		close(*fd);
	*fd = -1;
}

static bool
send_byte(int fd, enum supervisor_message message)
{
	return send(fd, &(char){(char)message}, 1,
		   MSG_NOSIGNAL | MSG_DONTWAIT) == 1;
}

/* Returns the byte that has arrived, or -1. */
static int
recv_byte(int fd)
{
	unsigned char byte;

	return recv(fd, &byte, 1, MSG_DONTWAIT) == 1 ? byte : -1;
}

static void
set_role(enum role role)
{
	supervisor.role = role;
	if (pwrite(supervisor.record, roles[role], ROLE_LEN, 0) != ROLE_LEN)
		log_warn_errno("cannot write the file in WEAVED_HANDOVER");
}

/*
 * Returns the initial role. The record survives a restart of the container, so
 * a daemon that keeps crashing takes over from a working one only once.
 */
static enum role
open_record(const char *path)
{
	char text[ROLE_LEN + 1] = "";

	supervisor.record =
	    open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (supervisor.record == -1 ||
	    read(supervisor.record, text, ROLE_LEN) == -1)
		fatal("WEAVED_HANDOVER: %s", path);
	if (strcmp(text, roles[ROLE_ACTIVE]) == 0 ||
	    strcmp(text, roles[ROLE_FAILED]) == 0)
		return ROLE_FAILED;
	return strcmp(text, roles[ROLE_STANDBY]) == 0 ? ROLE_STANDBY
						      : ROLE_STARTING;
}

static void
note_exit(struct supervised *supervised, pid_t pid, int status)
{
	if (pid != supervised->pid)
		return;
	if (WIFSIGNALED(status))
		log_error("the parent process was killed by signal %d (%s)%s",
		    WTERMSIG(status), strsignal(WTERMSIG(status)),
		    spawn_signal_hint(WTERMSIG(status)));
	supervised->pid = 0;
	supervised->status = WIFEXITED(status) ? WEXITSTATUS(status) : 1;
	close_fd(&supervised->fd);
}

/*
 * Reaps children. As PID 1 of a container, the supervisor also inherits
 * orphans.
 */
static void
reap(void)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		note_exit(&supervisor.running, pid, status);
		note_exit(&supervisor.backup, pid, status);
	}
}

/*
 * Closes the socket to a parent process, which makes it exit, and waits for
 * that.
 */
static void
stop(struct supervised *supervised)
{
	const uint64_t end = clock_ms(CLOCK_MONOTONIC) + STOP_MS;

	close_fd(&supervised->fd);
	while (supervised->pid != 0) {
		if (clock_ms(CLOCK_MONOTONIC) > end)
			kill(supervised->pid, SIGKILL);
		poll(NULL, 0, 1); /* sleeps for 1 ms */
		reap();
	}
}

/* Stops the parent processes and exits, which releases the lock. */
__attribute__((noreturn)) static void
stop_and_exit(int status)
{
	/* This ends the parent even if the record's disk stalls. */
	close_fd(&supervisor.running.fd);
	if (supervisor.role == ROLE_ACTIVE)
		set_role(ROLE_FAILED);
	stop(&supervisor.running);
	if (supervisor.backup.pid != 0)
		kill(supervisor.backup.pid, SIGKILL);
	if (supervisor.listener != -1)
		unlink(supervisor.path);
	exit(status);
}

static void
handle_signal(void)
{
	struct signalfd_siginfo info;

	if (read(supervisor.signals, &info, sizeof(info)) != sizeof(info))
		return;
	if (info.ssi_signo == SIGCHLD)
		reap();
	else if (info.ssi_signo != SIGHUP)
		stop_and_exit(0);
	else if (supervisor.running.pid != 0)
		kill(supervisor.running.pid, SIGHUP);
}

/*
 * Waits until one of two descriptors is readable, and returns it. Either may be
 * -1. Returns -1 after a signal, or after "ms" unless that is -1. Exits if the
 * parent process that the current role needs has died.
 */
static int
await(int a, int b, int ms)
{
	const struct supervised *needed = supervisor.role == ROLE_ACTIVE
	    ? &supervisor.running
	    : &supervisor.backup;
	struct pollfd fds[] = {
	    {supervisor.signals, POLLIN}, {a, POLLIN}, {b, POLLIN}};

	if (needed->pid == 0)
		stop_and_exit(needed->status);
	poll(fds, 3, ms);
	if (fds[0].revents != 0)
		handle_signal();
	if (fds[1].revents != 0)
		return a;
	return fds[2].revents != 0 ? b : -1;
}

/* Forks a parent process, which waits for our orders on a socket. */
static void
fork_backup(void)
{
	sigset_t none;
	int pair[2] = {-1, -1};

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == -1 ||
	    (supervisor.backup.pid = fork()) == -1) {
		log_warn_errno("cannot start a parent process");
		close_fd(&pair[0]);
		close_fd(&pair[1]);
		supervisor.backup = (struct supervised){.fd = -1, .status = 1};
		return;
	}
	if (supervisor.backup.pid != 0) {
		close(pair[1]);
		supervisor.backup.fd = pair[0];
		return;
	}
	close(pair[0]);
	close_fd(&supervisor.record);
	close_fd(&supervisor.signals);
	close_fd(&supervisor.listener);
	close_fd(&supervisor.predecessor);
	close_fd(&supervisor.successor);
	close_fd(&supervisor.running.fd);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	exit(supervisor.run(pair[1]));
}

/* Returns when the backup parent is prepared, or has exited. */
static void
prepare_backup(void)
{
	send_byte(supervisor.backup.fd, SUPERVISOR_PREPARE);
	while (supervisor.backup.pid != 0 &&
	    recv_byte(supervisor.backup.fd) != SUPERVISOR_PREPARE)
		await(supervisor.backup.fd, -1, -1);
}

/*
 * Sends SUPERVISOR_REQUEST and sets "predecessor". If that fails, changes to
 * ROLE_WAITING.
 */
static void
request_handover(void)
{
	struct sockaddr_un sun = {.sun_family = AF_UNIX};

	strlcpy(sun.sun_path, supervisor.path, sizeof(sun.sun_path));
	supervisor.predecessor =
	    socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (connect(supervisor.predecessor, (struct sockaddr *)&sun,
		sizeof(sun)) == 0 &&
	    send_byte(supervisor.predecessor, SUPERVISOR_REQUEST)) {
		log_info("asking the running weaved to step aside");
		set_role(ROLE_STARTING);
		return;
	}
	close_fd(&supervisor.predecessor);
	if (supervisor.role == ROLE_WAITING)
		return;
	log_info("the running weaved cannot step aside; waiting until it ends");
	set_role(ROLE_WAITING);
}

/*
 * Waits for the lock, with a prepared parent. Only a supervisor that enters as
 * ROLE_STARTING requests a hand-over; the others wait until the lock is
 * released.
 */
static void
acquire_lock(void)
{
	const bool may_request = supervisor.role == ROLE_STARTING;

	if (supervisor.role == ROLE_FAILED)
		log_warn("another weaved runs, and this one does not take over "
			 "again, because it has failed before; see its earlier "
			 "log, and replace its pod for another attempt");
	do {
		if (may_request && supervisor.predecessor == -1 &&
		    supervisor.backup.pid != 0)
			request_handover();
		/*
		 * The predecessor sends nothing, so a readable socket has been
		 * closed.
		 */
		if (await(supervisor.predecessor, -1, LOCK_MS) != -1)
			close_fd(&supervisor.predecessor);
	} while (!state_lock(supervisor.state));
	send_byte(supervisor.predecessor, SUPERVISOR_TOOK);
}

/* With the lock: starts the backup parent, and listens for successors. */
static void
start_daemon(void)
{
	char error[CONF_ERROR_MAX];

	if (supervisor.role == ROLE_STANDBY)
		log_warn("the other weaved has ended, so this one runs again");
	set_role(ROLE_ACTIVE);
	supervisor.running = supervisor.backup;
	supervisor.backup = (struct supervised){.fd = -1};
	send_byte(supervisor.running.fd, SUPERVISOR_START);
	close_fd(&supervisor.successor);
	if (descriptors_make_root(error) == -1 ||
	    (supervisor.listener = descriptors_open_unix(
		 supervisor.path, 0, "socket", error)) == -1)
		log_warn("no other weaved can take over: %s", error);
}

static bool
is_from_root(int fd)
{
	struct ucred client;
	socklen_t len = sizeof(client);

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &client, &len) == 0 &&
	    client.uid == 0;
}

/*
 * Accepts a connection. Returns true if it is a hand-over request from root;
 * "successor" is then the connection.
 */
static bool
accept_request(void)
{
	supervisor.successor =
	    accept4(supervisor.listener, NULL, NULL, SOCK_CLOEXEC);
	if (is_from_root(supervisor.successor) &&
	    await(supervisor.successor, -1, ANSWER_MS) != -1 &&
	    recv_byte(supervisor.successor) == SUPERVISOR_REQUEST) {
		if (supervisor.backup.pid == 0)
			fork_backup();
		prepare_backup();
		/* The other supervisor may have exited meanwhile. */
		if (await(supervisor.successor, -1, 0) == -1)
			return true;
	}
	close_fd(&supervisor.successor);
	return false;
}

/*
 * Reads the daemon's answers to earlier health checks, and sends the next
 * check. Exits if the daemon has been unhealthy for too long.
 */
static void
check_health(struct probation *probation)
{
	uint64_t now;
	int answer;

	/*
	 * The readiness probe measures from the record's last change, so
	 * rewrite the record until the daemon works.
	 */
	if (!probation->has_worked)
		set_role(ROLE_ACTIVE);
	now = clock_ms(CLOCK_MONOTONIC);
	/*
	 * An unhealthy parent does not answer. SUPERVISOR_CONNECTS counts as
	 * healthy only in the first CONNECT_MS, and only until the daemon has
	 * worked.
	 */
	while ((answer = recv_byte(supervisor.running.fd)) != -1) {
		if (answer == SUPERVISOR_WORKS) {
			probation->has_worked = true;
			probation->last_healthy = now;
		} else if (!probation->has_worked &&
		    now < probation->started + CONNECT_MS)
			probation->last_healthy = now;
	}
	if (now - probation->last_healthy > PROBATION_MS) {
		log_error("this weaved does not work, so it gives the "
			  "host back to the one that ran before");
		stop_and_exit(1);
	}
	send_byte(supervisor.running.fd, SUPERVISOR_WORKS);
}

/*
 * Supervises the running daemon, and returns when another supervisor wants to
 * take over. While the previous supervisor is on standby, checks the daemon's
 * health, and exits if it fails.
 */
static void
serve(void)
{
	const uint64_t started = clock_ms(CLOCK_MONOTONIC);
	struct probation probation = {
	    .started = started, .last_healthy = started};
	int fd;

	for (;;) {
		fd = await(supervisor.listener, supervisor.predecessor,
		    supervisor.predecessor == -1 ? -1 : CHECK_MS);
		if (fd != -1 && fd == supervisor.predecessor)
			close_fd(&supervisor.predecessor);
		else if (fd != -1 && accept_request())
			return;
		if (supervisor.predecessor != -1)
			check_health(&probation);
	}
}

/*
 * Stops our daemon, releases the lock and goes on standby. If the requesting
 * supervisor does not get the lock, closes its connection, so that it retries
 * and reaches the supervisor that has the lock.
 */
static void
become_standby(void)
{
	struct pollfd next = {supervisor.successor, POLLIN};

	log_info("stepping aside for another weaved");
	set_role(ROLE_STANDBY);
	close_fd(&supervisor.listener);
	close_fd(&supervisor.predecessor);
	stop(&supervisor.running);
	state_unlock(supervisor.state);
	poll(&next, 1, ANSWER_MS);
	if (recv_byte(supervisor.successor) != SUPERVISOR_TOOK)
		close_fd(&supervisor.successor);
}

void
supervisor_run(const char *record, const struct conf *conf, struct state *state,
    int (*run)(int))
{
	sigset_t signals;

	supervisor.state = state;
	supervisor.run = run;
	snprintf(supervisor.path, sizeof(supervisor.path),
	    "%s" SUPERVISOR_SOCKET, conf->control_socket);
	if (strlen(supervisor.path) >= SUN_PATH_SIZE)
		fatalx("control-socket: the path is too long for a hand-over");
	set_role(open_record(record));
	sigemptyset(&signals);
	sigaddset(&signals, SIGCHLD);
	sigaddset(&signals, SIGHUP);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	if (sigprocmask(SIG_BLOCK, &signals, NULL) == -1 ||
	    (supervisor.signals = signalfd(-1, &signals, SFD_CLOEXEC)) == -1)
		fatal("cannot wait for signals");
	fork_backup();
	if (!state_lock(state)) {
		prepare_backup();
		if (supervisor.role == ROLE_STARTING)
			await(-1, -1, QUIET_MS);
		acquire_lock();
	}
	for (;;) {
		start_daemon();
		serve();
		become_standby();
		acquire_lock();
	}
}
