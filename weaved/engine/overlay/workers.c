/*
 * The threads that run the lanes, and how each waits for packets; see
 * workers.h.
 *
 * Each worker repeats: wait, then serve_and_poll(). Worker 0 is the engine's
 * thread, whose event loop waits and calls workers_run_batch(). The others loop
 * in worker_main(). "self" is the worker of the calling thread.
 */
#include "weaved/engine/overlay/workers.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/uio.h>

#include <errno.h>
#include <malloc.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>

#include "common/clock.h"
#include "weaved/engine/overlay/busy_poll.h"
#include "weaved/engine/overlay/overlay_internal.h"
#include "weaved/privsep/lock.h"

/*
 * Longest busy polling per iteration, us; the event loop waits while lane 0
 * polls.
 */
#define POLL_MAX 1000
#define READY_MAX (LANE_FDS + 2)

/*
 * A worker's descriptors are in the epoll(7) "inner", and the worker waits for
 * another epoll around it. When a task delivers a packet to us, the kernel
 * wakes us with a hint that this task is about to sleep. In the middle of a
 * burst the hint is wrong, but the scheduler believes it and makes us wait for
 * that task's CPU. An epoll inside another one does not pass the hint on.
 *
 * For an idle lane the hint is right, and saves the time to wake an idle CPU.
 * So while lane->idle is set, a thread waits on "inner" itself. Worker 0 waits
 * in the event loop, so it hands its socket and its TAP to that loop instead.
 */
struct worker {
	struct lane *lane; /* NULL until workers_attach_lane() */
	int inner;
	int outer; /* unused by worker 0, because the event loop waits for it */
	int wake; /* eventfd(2) by which the others wake this worker */
	struct busy_poll busy_poll;
	/* only worker 0: the event loop, not "inner", watches socket and TAP */
	bool in_loop;
	bool writing; /* "inner" watches the socket for EPOLLOUT */
};

static struct worker workers[CTL_LANES_MAX];
static _Thread_local struct worker *self;
static pthread_barrier_t all_started;
static bool may_poll;
static workers_watch *loop_watch;
/* TAP with the frames that the fast path leaves to us; worker 0 reads it */
static int miss_fd = -1;
static bool woken; /* worker 0 has not run since the last wake-up */

static bool
watch(int set, int change, int fd, uint32_t events)
{
	struct epoll_event event = {.events = events, .data.fd = fd};

	return epoll_ctl(set, change, fd, &event) == 0;
}

/*
 * Reads the UDP socket first and the TAP device last. If a pod immediately
 * answers a packet that came by UDP, the answer is then read in the same
 * iteration. Returns the time at the end, us.
 */
static uint64_t
worker_serve(const struct epoll_event *ready, int n)
{
	uint64_t start = clock_us(CLOCK_MONOTONIC), now = start / 1000, end;
	size_t bytes = 0;
	struct lane *lane = self->lane;
	bool udp = false, miss = false;

	for (int i = 0; i < n; i++) {
		if ((ready[i].events & EPOLLOUT) != 0)
			lane_udp_writable(lane, ready[i].data.fd, now);
		if (ready[i].data.fd == lane->sockets[LANE_DF].fd)
			udp = ready[i].events != EPOLLOUT;
		else if ((ready[i].events & EPOLLERR) != 0 &&
		    ready[i].data.fd == lane->sockets[LANE_NODF].fd)
			lane_udp_errors(lane, ready[i].data.fd, now);
		else if (self == &workers[0] && ready[i].data.fd == miss_fd)
			miss = true;
	}
	if (udp)
		bytes = lane_udp_readable(lane, now);
	else
		lane_deliver(lane);
	if (miss)
		lane_miss_readable(lane, now);
	bytes += lane_tap_readable(lane, now);
	end = clock_us(CLOCK_MONOTONIC);
	lane->worked += end - start;
	busy_poll_batch(&self->busy_poll, start, end, bytes);
	lane->idle = busy_poll_is_idle(&self->busy_poll);
	return end;
}

/*
 * Serves the ready descriptors, and then polls for more packets while that is
 * worthwhile, for at most POLL_MAX. Each poll first yields, because the pod may
 * need this CPU to answer.
 */
static void
serve_and_poll(struct epoll_event *ready, int n)
{
	uint64_t now = worker_serve(ready, n), until = now + POLL_MAX, before;

	while (may_poll && !self->in_loop && now < until &&
	    !lane_has_work(self->lane) &&
	    busy_poll_begin(&self->busy_poll, now)) {
		sched_yield();
		n = epoll_wait(self->inner, ready, READY_MAX, 0);
		before = now;
		now = clock_us(CLOCK_MONOTONIC);
		self->lane->polled += now - before;
		busy_poll_polled(&self->busy_poll, before, now);
		if (n > 0)
			now = worker_serve(ready, n);
	}
}

static void *
worker_main(void *arg)
{
	struct epoll_event ready[READY_MAX], event;
	char name[16];

	self = arg;
	snprintf(
	    name, sizeof(name), "weaved: lane %u", (unsigned)(self - workers));
	prctl(PR_SET_NAME, name);
	pthread_barrier_wait(&all_started);
	/*
	 * No event comes before workers_attach_lane(). Taking the lock makes
	 * the writes of that function visible to this thread.
	 */
	while (epoll_wait(self->outer, &event, 1, -1) != 1)
		continue;
	lock_take();
	lock_release();
	for (;;) {
		int timeout = lane_has_work(self->lane) ? 0 : -1;

		if (timeout == -1 && !self->lane->idle) {
			epoll_wait(self->outer, &event, 1, -1);
			timeout = 0;
		}
		serve_and_poll(
		    ready, epoll_wait(self->inner, ready, READY_MAX, timeout));
	}
	return NULL;
}

/* Each write triggers a new event, so nobody needs to read the counter. */
static bool
worker_open_wake(struct worker *worker)
{
	worker->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	return worker->wake != -1 &&
	    watch(
		worker->inner, EPOLL_CTL_ADD, worker->wake, EPOLLIN | EPOLLET);
}

static bool
worker_spawn(struct worker *worker)
{
	pthread_t thread;

	return (worker->inner = epoll_create1(EPOLL_CLOEXEC)) != -1 &&
	    (worker->outer = epoll_create1(EPOLL_CLOEXEC)) != -1 &&
	    worker_open_wake(worker) &&
	    (errno = pthread_create(&thread, NULL, worker_main, worker)) == 0;
}

int
workers_start(unsigned count, bool poll, workers_watch *watch_in_loop)
{
	loop_watch = watch_in_loop;
	may_poll = poll;
	self = &workers[0];
	self->inner = epoll_create1(EPOLL_CLOEXEC);
	if (self->inner == -1 || count == 1)
		return self->inner;
	if (!worker_open_wake(self))
		return -1;
	/* To manage further heaps, malloc(3) would open files. */
	mallopt(M_ARENA_MAX, 1);
	lock_start();
	pthread_barrier_init(&all_started, NULL, count);
	for (unsigned i = 1; i < count; i++)
		if (!worker_spawn(&workers[i]))
			return -1;
	/*
	 * Wait until all threads have started, because that takes system calls
	 * that the filter will forbid.
	 */
	pthread_barrier_wait(&all_started);
	return self->inner;
}

/*
 * Each worker watches its socket and its TAP. Worker 0 also watches LANE_NODF
 * for errors. It waits for edges, because a socket that never receives can keep
 * EPOLLERR after its error queue was read.
 */
bool
workers_attach_lane(struct overlay *overlay, unsigned number)
{
	struct worker *worker = &workers[number];
	struct lane *lane = worker->lane = overlay_lane(overlay, number);
	int inner = worker->inner;

	if (!watch(inner, EPOLL_CTL_ADD, lane->sockets[LANE_DF].fd, EPOLLIN) ||
	    !watch(inner, EPOLL_CTL_ADD, lane->tap.fd, EPOLLIN))
		return false;
	if (number == 0)
		return watch(
		    inner, EPOLL_CTL_ADD, lane->sockets[LANE_NODF].fd, EPOLLET);
	return watch(worker->outer, EPOLL_CTL_ADD, inner, EPOLLIN);
}

bool
workers_watch_miss(int fd)
{
	miss_fd = fd;
	return watch(workers[0].inner, EPOLL_CTL_ADD, fd, EPOLLIN);
}

/* Updates the events for which "inner" watches the socket LANE_DF. */
static void
watch_socket(void)
{
	watch(self->inner, EPOLL_CTL_MOD, self->lane->sockets[LANE_DF].fd,
	    (self->in_loop ? 0 : EPOLLIN) | (self->writing ? EPOLLOUT : 0));
}

/* Moves the socket and the TAP of worker 0 to the event loop, or back. */
static void
set_in_loop(bool in_loop)
{
	self->in_loop = in_loop;
	watch_socket();
	watch(self->inner, EPOLL_CTL_MOD, self->lane->tap.fd,
	    in_loop ? 0 : EPOLLIN);
	loop_watch(
	    self->lane->sockets[LANE_DF].fd, self->lane->tap.fd, in_loop);
}

void
workers_run_batch(int fd)
{
	struct epoll_event ready[READY_MAX] = {{EPOLLIN, {.fd = fd}}};
	int n = 1;

	if (self->lane == NULL)
		return;
	lock_release();
	if (fd == -1)
		n = epoll_wait(self->inner, ready, READY_MAX, 0);
	serve_and_poll(ready, n);
	lock_take();
	woken = false;
	if (self->in_loop != self->lane->idle)
		set_in_loop(!self->in_loop);
}

void
workers_catch_up(void)
{
	if (self->lane == NULL)
		return;
	self->lane->idle = false;
	workers_run_batch(self->lane->sockets[LANE_DF].fd);
}

/*
 * Sockets that are always in "inner" only change their events. Any other socket
 * is in "inner" only while packets wait for it.
 */
void
workers_watch_write(struct mesh *mesh, int fd, bool on)
{
	if (self->lane != NULL && fd == self->lane->sockets[LANE_DF].fd) {
		self->writing = on;
		watch_socket();
	} else if (self == &workers[0] && self->lane != NULL &&
	    fd == self->lane->sockets[LANE_NODF].fd)
		watch(self->inner, EPOLL_CTL_MOD, fd, on ? EPOLLOUT : EPOLLET);
	else
		watch(self->inner, on ? EPOLL_CTL_ADD : EPOLL_CTL_DEL, fd,
		    EPOLLOUT);
}

void
workers_wake(struct mesh *mesh, unsigned lane)
{
	uint64_t one = 1;
	const struct iovec iov = {&one, sizeof(one)};

	if (lane == 0 && woken)
		return;
	/* The sandbox allows writev(2), but not write(2). */
	if (writev(workers[lane].wake, &iov, 1) != -1 && lane == 0)
		woken = true;
}
