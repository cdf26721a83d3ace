/*
 * Runs a whole child in the test's process, with its event loop and real pipes.
 * The test plays the processes at the other ends, and advances the clock.
 */
#ifndef UNIT_PLAYED_FIXTURE_H
#define UNIT_PLAYED_FIXTURE_H

#include <sys/resource.h>
#include <sys/socket.h>

#include <setjmp.h>
#include <stdarg.h>
#include <time.h>

#include "regress/unit/process_fixture.h"
#include "weaved/privsep/sandbox.h"

#define MESSAGE_TYPES 256
#define QUIET_TURNS 8 /* of the event loop; more than any chain of events */

/* Sends the child a structure, and lets it work. */
#define PLAY(from, type, id, ...) \
	play(from, type, id, -1, &(__VA_ARGS__), sizeof(__VA_ARGS__))
#define LAST_GOT(by, type, structure) ((struct structure *)(by).got[type].data)
#define LAST_ROW(type, structure) ((struct structure *)rows[type].data)

/* The other end of one of the child's pipes. */
struct played {
	void (*on_message)(const struct imsg *imsg); /* may be NULL */
	struct imsgbuf *buf;
	bool stalls; /* it reads nothing */
	bool closed; /* by the child */
	struct message got[MESSAGE_TYPES];
};

static struct played parent, *players[6];
static struct message rows[CTL_TYPE_MAX]; /* those in IMSG_ROW */
static struct imsg_conf conf; /* its settings come from "settings" */
static uint64_t now = 1000000; /* ms */
static size_t backlog; /* further messages that seem to wait in each pipe */
static int parent_fd = -1;
static jmp_buf child_runs;

REAL(pipe_new);
REAL(pipe_pending);

/* This is no FAKE(), because libevent must see the same clock. */
int
clock_gettime(clockid_t id, struct timespec *tp)
{
	*tp = (struct timespec){
	    (time_t)(now / 1000), (long)(now % 1000) * 1000000};
	return 0;
}

FAKE(void, child_run, void)
{
	longjmp(child_runs, 1);
}

/* The kernel refuses all confinement, because the test shares the process. */
FAKE(int, chroot, const char *path)
{
	return -1;
}

FAKE(int, setgroups, size_t n, const gid_t *list)
{
	return -1;
}

FAKE(int, setrlimit, int resource, const struct rlimit *limit)
{
	return -1;
}

FAKE(int, prctl, int option, ...)
{
	return -1;
}

FAKE(long, syscall, long number, ...)
{
	return -1;
}

FAKE(void *, seccomp_init, uint32_t action)
{
	return NULL;
}

/* The first pipe is the parent's, but PROC_PIPE_FD may be a file of atf. */
FAKE(struct pipe *, pipe_new, struct event_base *base, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *, enum pipe_end), void *arg)
{
	if (parent_fd != -1)
		fd = parent_fd;
	parent_fd = -1;
	return __real_pipe_new(base, fd, table, entries, ended, arg);
}

FAKE(size_t, pipe_pending, const struct pipe *pipe)
{
	return __real_pipe_pending(pipe) + backlog;
}

/* Returns true if a message has come. */
static inline bool
played_serve(struct played *it)
{
	struct imsg imsg;
	bool any = false;

	imsgbuf_write(it->buf);
	if (it->stalls)
		return false;
	it->closed = imsgbuf_read(it->buf) != 1;
	while (imsg_get(it->buf, &imsg) == 1) {
		const uint32_t *row = imsg.data;

		ATF_REQUIRE(imsg.hdr.type < MESSAGE_TYPES);
		keep(&it->got[imsg.hdr.type], imsg.hdr.id, imsg.data, imsg.len);
		if (imsg.hdr.type == IMSG_ROW && imsg.len > sizeof(*row) &&
		    *row < CTL_TYPE_MAX)
			keep(&rows[*row], imsg.hdr.id, row + 1,
			    imsg.len - sizeof(*row));
		if (it->on_message != NULL)
			it->on_message(&imsg);
		imsg_clear(&imsg);
		any = true;
	}
	return any;
}

/* Advances the clock in one step, and runs the child until it is idle. */
static inline void
advance(uint64_t ms)
{
	now += ms;
	for (int quiet = 0; quiet < QUIET_TURNS; quiet++) {
		for (size_t i = 0; players[i] != NULL; i++)
			if (played_serve(players[i]))
				quiet = 0;
		event_base_loop(child_base(), EVLOOP_ONCE | EVLOOP_NONBLOCK);
	}
}

/* Only queues a message, as on_message() must. */
static inline void
reply(struct played *from, uint32_t type, uint32_t id, const void *data,
    size_t len)
{
	ATF_REQUIRE_EQ(0, imsg_compose(from->buf, type, id, -1, data, len));
}

static inline void
play(struct played *from, uint32_t type, uint32_t id, int fd, const void *data,
    size_t len)
{
	ATF_REQUIRE_EQ(0, imsg_compose(from->buf, type, id, fd, data, len));
	advance(0);
}

/* Makes a pair of sockets, and returns the child's end. */
static inline int
socket_for_child(int type, int *ours)
{
	int pair[2];

	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, type | SOCK_NONBLOCK, 0, pair));
	*ours = pair[0];
	return pair[1];
}

static inline int
played_open(struct played *it)
{
	int ours;
	const int fd = socket_for_child(SOCK_STREAM, &ours);
	size_t i = 0;

	while (players[i] != NULL && players[i] != it)
		ATF_REQUIRE(++i < NROWS(players) - 1);
	players[i] = it;
	imsgbuf_free(it->buf);
	ATF_REQUIRE((it->buf = imsgbuf_new(ours)) != NULL);
	return fd;
}

/* Gives the child a new pipe. The type is IMSG_PIPE or IMSG_SERVICE. */
static inline void
connect_as(struct played *it, uint32_t type, enum proc_id proc)
{
	const struct imsg_pipe message = {proc};

	play(&parent, type, 0, played_open(it), &message, sizeof(message));
}

/* Plays the control process for a child that is its client. */
static inline void
connect_as_control(struct played *it)
{
	connect_as(it, IMSG_PIPE, PROC_CONTROL);
	PLAY(it, CTL_HELLO, 0, (struct ctl_hello){.version = CTL_VERSION});
}

/* Ends the control process's answer. "error" is NULL for a success. */
static inline void
reply_end(struct played *control, uint32_t id, const char *error)
{
	struct ctl_end end = {error != NULL};

	if (error != NULL)
		strlcpy(end.text, error, sizeof(end.text));
	reply(control, CTL_END, id, &end, sizeof(end));
}

static inline void
configure(void)
{
	conf.set = settings;
	PLAY(&parent, IMSG_CONF, 0, conf);
}

static inline void
start_unconfigured(void (*child_main)(void))
{
	parent_fd = played_open(&parent);
	if (setjmp(child_runs) == 0)
		child_main();
	log_init(log_keep, NULL);
	PLAY(&parent, IMSG_START, 0,
	    (struct imsg_start){.sandbox = SANDBOX_BEST_EFFORT,
		.log_level = LOGLEVEL_INFO,
		.lanes = 1});
}

static inline void
start_child(void (*child_main)(void))
{
	start_unconfigured(child_main);
	configure();
}

static inline void
give_file(enum state_file which, const char *text)
{
	const size_t len = strlen(text);

	for (size_t at = 0; at < len; at += IMSG_DATA_MAX)
		play(&parent, IMSG_FILE_PART, which, -1, text + at,
		    MIN(len - at, IMSG_DATA_MAX));
	play(&parent, IMSG_FILE_END, which, -1, NULL, 0);
}

static inline void
confirm_save(enum state_file which, uint32_t error)
{
	PLAY(&parent, IMSG_FILE_SAVED, which, (struct imsg_file_saved){error});
}

/* The parent's ping makes a child update its findings. */
static inline void
ping_after(uint64_t ms)
{
	advance(ms);
	play(&parent, IMSG_PING, 0, -1, NULL, 0);
}

#define UNANSWERED CAUSE_MAX

/* Returns the cause in the IMSG_END that has come since the last question. */
static inline uint32_t
answer_to(struct played *it)
{
	return take(&it->got[IMSG_END]) > 0
	    ? LAST_GOT(*it, IMSG_END, reason)->cause
	    : UNANSWERED;
}

static char notes[4096];

/* Describes something that has left the child, for transcript(). */
__attribute__((format(printf, 1, 2))) static inline void
note(const char *format, ...)
{
	va_list ap;

	if (notes[0] != '\0')
		strlcat(notes, "; ", sizeof(notes));
	va_start(ap, format);
	vsnprintf(
	    notes + strlen(notes), sizeof(notes) - strlen(notes), format, ap);
	va_end(ap);
}

/* Returns the notes since the last question, separated by "; ". */
static inline const char *
transcript(void)
{
	static char text[sizeof(notes)];

	strlcpy(text, notes, sizeof(text));
	notes[0] = '\0';
	return text;
}

#endif
