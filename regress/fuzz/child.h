/*
 * Runs the event loop of a child in the fuzzer's process. The fuzzer plays the
 * other ends of the child's pipes and sockets, and the clock.
 */
#ifndef REGRESS_FUZZ_CHILD_H
#define REGRESS_FUZZ_CHILD_H

#include <sys/socket.h>

#include <setjmp.h>
#include <signal.h>
#include <sodium.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/fuzz/steps.h"
#include "weaved/privsep/child.h"

#define HOUR_MS 3600000 /* longer than any timeout */
#define TIMERS_MAX (4 * STEPS_MAX)

static struct {
	const struct dispatch_entry *table; /* for the parent's messages */
	struct event_base *base;
	struct imsg_conf conf;
	uint64_t now;
	jmp_buf started;
} child = {.conf.set.bridge = "weave", .now = HOUR_MS};

/* The other end of one of the child's pipes. */
struct played {
	struct imsgbuf *buf;
	uint32_t asked; /* id of the child's last request, or 0 */
};

static void
discard_log(void *arg, enum log_level level, const char *line)
{
}

void
__wrap_child_init(enum proc_id proc, const struct dispatch_entry *table,
    size_t entries, void *arg)
{
	signal(SIGPIPE, SIG_IGN);
	log_init(discard_log, NULL);
	child.table = table;
	child.base = event_base_new();
	require(sodium_init() != -1 && child.base != NULL);
}

void
__wrap_child_at_conf(void (*configure)(const struct imsg_conf *))
{
	configure(&child.conf);
}

void
__wrap_child_run(void)
{
	longjmp(child.started, 1);
}

struct event_base *
__wrap_child_base(void)
{
	return child.base;
}

const struct settings *
__wrap_child_settings(void)
{
	return &child.conf.set;
}

void
__wrap_child_send(uint32_t type, uint32_t id, const void *data, size_t len)
{
}

uint64_t
__wrap_proc_now(void)
{
	return child.now;
}

static inline void
start_child(void (*child_main)(void))
{
	if (setjmp(child.started) == 0)
		child_main();
}

/* Runs the child until it is idle. */
static inline void
settle(void)
{
	event_base_loop(child.base, EVLOOP_NONBLOCK);
}

static inline int
collect_timer(
    const struct event_base *base, const struct event *event, void *arg)
{
	const struct event ***next = arg;

	if (event_pending(event, EV_TIMEOUT, NULL))
		*(*next)++ = event;
	return 0;
}

/* Lets all running timers expire. */
static inline void
pass_time(void)
{
	struct event *timers[TIMERS_MAX], **end = timers;

	child.now += HOUR_MS;
	event_base_foreach_event(child.base, collect_timer, &end);
	while (end > timers)
		event_active(*--end, EV_TIMEOUT, 0);
	settle();
}

/* Makes a pair of sockets, and returns the child's end. */
static inline int
socket_for_child(int type, int *ours)
{
	int pair[2];

	require(socketpair(AF_UNIX, type | SOCK_NONBLOCK, 0, pair) == 0);
	*ours = pair[0];
	return pair[1];
}

/* Gives the child a descriptor, as the parent does. */
static inline void
give(uint32_t type, void *data, int fd)
{
	const struct dispatch_entry *entry = child.table;

	while (entry->type != type)
		entry++;
	entry->handler(NULL, &(struct imsg){{type}, data, entry->min, fd});
}

/* Replaces the pipe by a new one, and returns the child's end. */
static inline int
played_open(struct played *it)
{
	int ours;
	const int fd = socket_for_child(SOCK_STREAM, &ours);

	imsgbuf_free(it->buf);
	*it = (struct played){imsgbuf_new(ours)};
	require(it->buf != NULL);
	return fd;
}

/* Reads the child's messages. Returns true if a request awaits its answer. */
static inline bool
played_is_asked(struct played *it)
{
	struct imsg imsg;

	imsgbuf_read(it->buf);
	while (imsg_get(it->buf, &imsg) == 1) {
		it->asked = imsg.hdr.id;
		imsg_clear(&imsg);
	}
	return it->asked != 0;
}

/* Sends a message with the id of the child's last request. */
static inline void
play(struct played *it, uint32_t type, const void *data, size_t len)
{
	imsg_compose(it->buf, type, it->asked, -1, data, len);
	imsgbuf_write(it->buf);
	settle();
}

static inline void
control_connect(struct played *control)
{
	const struct ctl_hello hello = {.version = CTL_VERSION};

	give(
	    IMSG_PIPE, &(struct imsg_pipe){PROC_CONTROL}, played_open(control));
	play(control, CTL_HELLO, &hello, sizeof(hello));
}

/* Adds a row to the answer, if the control process would pass it on. */
static inline void
control_row(struct played *control, uint32_t type, const void *row, size_t len)
{
	if (played_is_asked(control) && ctl_valid(type, row, len))
		play(control, type, row, len);
}

static inline void
control_end(struct played *control, bool failed)
{
	const struct ctl_end end = {failed};

	control_row(control, CTL_END, &end, sizeof(end));
	control->asked = 0;
}

#endif
