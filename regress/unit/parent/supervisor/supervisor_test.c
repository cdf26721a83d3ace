/*
 * The hand-over, under a fake kernel and clock. The test plays the parent
 * processes and the other supervisor; the supervisor starts and signals none.
 */
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>

#include "common/clock.h"
#include "regress/unit/process_fixture.h"
#include "weaved/parent/resources/descriptors.h"
#include "weaved/parent/supervisor/supervisor.h"
#include "weaved/privsep/sandbox.h"

#define RUNS 256 /* the result of run() if the supervisor does not exit */
#define END 60000 /* of the simulation, ms */
#define FIRST_PID 5000000 /* above the kernel's limit */

enum {
	SIGNALS = 1000,
	LISTENER,
	PREDECESSOR,
	SUCCESSOR,
	PARENT, /* and the next ones, for later parents */
	CHILD_END = PARENT + 8
};

/* The other end of each socket. */
static struct end {
	char inbox[256]; /* what it has sent */
	bool hung_up, closed, reaped;
} ends[CHILD_END - SIGNALS + 1];
static uint64_t now;
static int nparents, exit_status;
static jmp_buf finish;
static bool simulating; /* before that, only CHECK_APART() forks */
static uint64_t lock_free_at; /* until then the other supervisor has the lock */
static uint64_t took_at; /* when the first parent was started */
/* what a parent answers to health checks in its nth second; "-" is silence */
static const char *health = "w";
static unsigned nrequests, nstarts; /* such bytes that the supervisor sent */
static uid_t client_uid;
static const char *client_says; /* NULL if it never sends */
static bool client_hangs_up, client_takes_lock;

REAL(close);
REAL(fork);

static struct end *
end(int fd)
{
	return &ends[fd - SIGNALS];
}

static void
say(int fd, char byte)
{
	strlcat(end(fd)->inbox, (char[]){byte, '\0'}, sizeof(ends->inbox));
}

FAKE(uint64_t, clock_ms, clockid_t clock)
{
	return now;
}

FAKE(int, sigprocmask, int how, const sigset_t *set, sigset_t *old)
{
	return 0;
}

FAKE(int, signalfd, int fd, const sigset_t *set, int flags)
{
	return SIGNALS;
}

FAKE(int, kill, pid_t pid, int number)
{
	if (pid < FIRST_PID)
		_exit(2);
	return 0;
}

FAKE(int, socket, int family, int type, int protocol)
{
	if (refuses("socket"))
		return -1;
	return nstarts > 0 ? LISTENER : PREDECESSOR;
}

FAKE(int, mkdir, const char *path, mode_t mode)
{
	return 0;
}

/* The directories belong to root, and no socket is left in them. */
FAKE(int, lstat, const char *path, struct stat *st)
{
	*st = (struct stat){.st_mode = S_IFDIR | 0555};
	errno = ENOENT;
	return strcmp(path, "/run/weaved") == 0 || strcmp(path, EMPTY_ROOT) == 0
	    ? 0
	    : -1;
}

FAKE(int, setegid, gid_t gid)
{
	return 0;
}

FAKE(int, bind, int fd, const struct sockaddr *name, socklen_t len)
{
	return 0;
}

FAKE(int, chmod, const char *path, mode_t mode)
{
	return 0;
}

FAKE(int, listen, int fd, int backlog)
{
	return 0;
}

FAKE(bool, state_lock, const struct state *state)
{
	return now >= lock_free_at;
}

FAKE(pid_t, fork, void)
{
	if (!simulating)
		return __real_fork();
	return refuses("fork") ? -1 : FIRST_PID + nparents++;
}

FAKE(void, exit, int status)
{
	exit_status = status;
	longjmp(finish, 1);
}

FAKE(int, socketpair, int family, int type, int protocol, int pair[2])
{
	pair[0] = PARENT + nparents;
	pair[1] = CHILD_END;
	return 0;
}

FAKE(int, connect, int fd, const struct sockaddr *name, socklen_t len)
{
	return 0;
}

FAKE(int, close, int fd)
{
	if (fd < SIGNALS)
		return __real_close(fd);
	end(fd)->closed = true;
	return 0;
}

/* A parent exits when its socket is closed. */
FAKE(pid_t, waitpid, pid_t pid, int *status, int options)
{
	*status = 0;
	for (int i = 0; i < nparents; i++)
		if (end(PARENT + i)->closed && !end(PARENT + i)->reaped) {
			end(PARENT + i)->reaped = true;
			return FIRST_PID + i;
		}
	return 0;
}

FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	int ready = 0;

	for (nfds_t i = 0; i < n; i++) {
		const int fd = fds[i].fd;

		fds[i].revents =
		    fd != -1 && (end(fd)->inbox[0] != '\0' || end(fd)->hung_up)
		    ? POLLIN
		    : 0;
		ready += fds[i].revents != 0;
	}
	if (ready == 0)
		now += ms == -1 ? END : (uint64_t)ms;
	if (now >= END)
		__wrap_exit(RUNS);
	return ready;
}

FAKE(ssize_t, recv, int fd, void *data, size_t len, int flags)
{
	char *inbox;

	if (fd == -1 || (inbox = end(fd)->inbox)[0] == '\0')
		return -1;
	*(char *)data = inbox[0];
	memmove(inbox, inbox + 1, strlen(inbox));
	return 1;
}

FAKE(ssize_t, send, int fd, const void *data, size_t len, int flags)
{
	const char byte = *(const char *)data;
	const char answer =
	    health[MIN((now - took_at) / 1000, strlen(health) - 1)];

	if (fd == -1)
		return -1;
	nrequests += byte == SUPERVISOR_REQUEST;
	nstarts += byte == SUPERVISOR_START;
	/* The running supervisor needs a moment to step aside. */
	if (byte == SUPERVISOR_REQUEST)
		lock_free_at = now + 20;
	else if (byte == SUPERVISOR_PREPARE)
		say(fd, byte);
	else if (byte == SUPERVISOR_START)
		took_at = now;
	else if (byte == SUPERVISOR_WORKS && answer != '-')
		say(fd, answer);
	return 1;
}

FAKE(int, accept4, int fd, struct sockaddr *name, socklen_t *len, int flags)
{
	end(LISTENER)->inbox[0] = '\0';
	*end(SUCCESSOR) = (struct end){.hung_up = client_hangs_up};
	if (client_says != NULL)
		say(SUCCESSOR, client_says[0]);
	return SUCCESSOR;
}

FAKE(int, getsockopt, int fd, int level, int name, void *value, socklen_t *len)
{
	*(struct ucred *)value = (struct ucred){.uid = client_uid};
	return refuses("getsockopt") ? -1 : 0;
}

FAKE(void, state_unlock, const struct state *state)
{
	lock_free_at = END;
	if (client_takes_lock)
		say(SUCCESSOR, SUPERVISOR_TOOK);
}

static int
run_parent(int fd)
{
	return 99;
}

/* Returns the exit status of the supervisor, or RUNS. */
static int
run(const char *control_socket)
{
	static char path[128];

	strlcpy(path, control_socket, sizeof(path));
	log_init(log_keep, NULL);
	simulating = true;
	if (setjmp(finish) == 0)
		supervisor_run("record", &(struct conf){.control_socket = path},
		    NULL, run_parent);
	return exit_status;
}

static bool
role_is(const char *role)
{
	return atf_utils_grep_file("^%s", "record", role);
}

/* Returns the second of its run in which a new daemon gives up, or 0. */
static uint64_t
gives_up_at(const char *answers)
{
	unlink("record");
	lock_free_at = END;
	health = answers;
	if (run("socket") == RUNS && role_is("active"))
		return 0;
	return exit_status == 1 && role_is("failed") ? (now - took_at) / 1000
						     : END;
}

TEST(new_daemon_gives_up_after_five_seconds_without_health)
{
	CHECK_APART(gives_up_at("w") == 0 && nrequests == 1);
	CHECK_APART(gives_up_at("w----w----w") == 0);
	CHECK_APART(gives_up_at("-") == 5);
	CHECK_APART(gives_up_at("www-") == 8);
	/* Connecting counts as health for ten seconds, and only at first. */
	CHECK_APART(gives_up_at("ccccccccccccw") == 0);
	CHECK_APART(gives_up_at("c") == 15);
	CHECK_APART(gives_up_at("wc") == 6);
}

TEST(supervisor_that_has_failed_before_does_not_ask_again)
{
	atf_utils_create_file("record", "active  \n");
	lock_free_at = END;
	ATF_CHECK_EQ(RUNS, run("socket"));
	ATF_CHECK_EQ(0, nrequests + nstarts);
	ATF_CHECK(role_is("failed"));
}

/* Returns true if a client that sends this gets the lock. */
static bool
goes_to_standby(const char *request)
{
	unlink("record");
	say(LISTENER, 'x');
	client_says = request;
	if (run("socket") != RUNS || nstarts != 1)
		_exit(2);
	return lock_free_at == END;
}

TEST(only_a_request_of_root_ends_the_daemon)
{
	CHECK_APART(!goes_to_standby(NULL) && end(SUCCESSOR)->closed);
	CHECK_APART(!goes_to_standby("x"));
	/* A supervisor that does not get the lock must ask again. */
	CHECK_APART(goes_to_standby("a") && end(SUCCESSOR)->closed);
	client_takes_lock = true;
	CHECK_APART(goes_to_standby("a") && !end(SUCCESSOR)->closed &&
	    role_is("aside") && end(PARENT)->reaped && nparents == 2);
	refused_call = "getsockopt";
	CHECK_APART(!goes_to_standby("a"));
	refused_call = "";
	client_uid = 1000;
	CHECK_APART(!goes_to_standby("a"));
	client_uid = 0;
	client_hangs_up = true;
	CHECK_APART(!goes_to_standby("a"));
}

TEST(supervisor_exits_without_a_parent_or_a_socket)
{
	char path[101] = "";

	memset(path, 'a', sizeof(path) - 1);
	CHECK_APART(run(path) == 1 && logged("too long"));
	refused_call = "fork";
	CHECK_APART(run("socket") == 1 && logged("cannot start a parent"));
}
