/*
 * Takes the descriptors that the parent sends. Watches the listening socket on
 * the event loop, and gives the others to the lanes.
 *
 * The parent sends the descriptors of the lanes first, and the TCP socket last.
 * The main thread serves lane 0: its UDP socket (engine.lane_events[0]), its
 * TAP (engine.lane_events[1]), the timer and wake-ups by workers all lead to
 * engine_serve().
 */
#include <sys/socket.h>

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "common/sockaddr.h"
#include "weaved/privsep/child.h"
#include "weaved/engine/engine_internal.h"
#include "weaved/engine/overlay/workers.h"
#include "weaved/engine/time_slice.h"

/* ms to wait before accepting again if there are too many connections. */
#define ACCEPT_PAUSE_MS 50
#define ACCEPT_BATCH 16
#define TAP_CHECK_MS 100 /* ms between checks that the TAP still exists */

static void engine_serve(int);
static workers_watch engine_watch_lane;
static void engine_accept(void);
static void engine_accept_again(void);
static void engine_check_tap(uint64_t);

void
engine_handle_tcp(void *arg, struct imsg *imsg)
{
	if (engine.mesh == NULL || engine.tcp_fd != -1)
		fatal_bug("the parent process sent an unexpected TCP socket");
	engine.tcp_fd = imsg_take_fd(imsg);
	engine.accept =
	    engine_event(engine.tcp_fd, EV_READ | EV_PERSIST, engine_accept);
	engine.accept_pause = engine_event(-1, 0, engine_accept_again);
	event_add(engine.accept, NULL);
}

void
engine_start_workers(const struct imsg_start *start)
{
	int fd;

	if (start->lanes == 0 || start->lanes > CTL_LANES_MAX)
		fatal_bug("the parent process sent an invalid number of lanes");
	engine.lanes = start->lanes;
	/* With more lanes than "auto" chooses, short slices slow TCP down. */
	if (engine.lanes == 1 || start->poll)
		time_slice_shorten();
	if ((fd = workers_start(
		 engine.lanes, start->poll != 0, engine_watch_lane)) == -1)
		fatalx("cannot start %u workers: %s; raise the limit on "
		       "processes, or set workers to 1",
		    engine.lanes, strerror(errno));
	event_add(
	    engine_event(fd, EV_READ | EV_PERSIST, engine_run_lane), NULL);
}

void
engine_handle_lane(void *arg, struct imsg *imsg)
{
	const struct imsg_lane *message = imsg->data;
	int fd = imsg_take_fd(imsg);

	if (engine.overlay == NULL || engine.tcp_fd != -1 ||
	    message->lane >= engine.lanes || message->kind >= LANE_FDS)
		fatal_bug("the parent process sent an unexpected descriptor");
	overlay_set_fd(
	    engine.overlay, message->lane, (enum lane_fd)message->kind, fd);
	if (message->kind != LANE_TAP)
		return;
	if (message->lane == 0)
		engine.tap_fd = fd;
	if (!workers_attach_lane(engine.overlay, message->lane))
		fatal("cannot use epoll");
}

void
engine_handle_fast_table(void *arg, struct imsg *imsg)
{
	if (engine.overlay == NULL || engine.miss_fd != -1)
		fatalx("the parent sent an unexpected table");
	engine.table_fd = imsg_take_fd(imsg);
}

void
engine_handle_fast_miss(void *arg, struct imsg *imsg)
{
	if (engine.table_fd <= 0)
		fatalx("the parent sent an unexpected TAP device");
	engine.miss_fd = imsg_take_fd(imsg);
	if (!overlay_set_fast(engine.overlay, engine.table_fd, engine.miss_fd))
		fatal("cannot use the fast path's table");
	overlay_use_fast(engine.overlay, engine.parent_conf.fast);
	if (!workers_watch_miss(engine.miss_fd))
		fatal("cannot use epoll");
}

static void
engine_pause_accepting(void)
{
	event_del(engine.accept);
	event_after(engine.accept_pause, ACCEPT_PAUSE_MS);
}

static void
engine_accept_again(void)
{
	event_add(engine.accept, NULL);
}

/* Returns false if accept4(2) fails, as when no connection waits. */
static bool
engine_accept_one(uint64_t now)
{
	union sockaddr_ip from = {0}, own = {0};
	socklen_t len = sizeof(from);
	int fd = accept4(
	    engine.tcp_fd, &from.sa, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd == -1) {
		if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS ||
		    errno == ENOMEM)
			engine_pause_accepting();
		return false;
	}
	len = sizeof(own);
	if (getsockname(fd, &own.sa, &len) == -1) {
		close(fd);
		return true;
	}
	mesh_accepted(
	    engine.mesh, fd, sockaddr_get(&own), sockaddr_get(&from), now);
	return true;
}

static void
engine_accept(void)
{
	uint64_t now = proc_now();

	for (int i = 0; i < ACCEPT_BATCH; i++) {
		if (!mesh_may_accept(engine.mesh, now)) {
			engine_pause_accepting();
			break;
		}
		if (!engine_accept_one(now))
			break;
	}
	engine_tick();
}

static void
engine_udp_readable(void)
{
	engine_serve(event_get_fd(engine.lane_events[0]));
}

static void
engine_tap_readable(void)
{
	engine_serve(engine.tap_fd);
}

static void
engine_watch_lane(int udp, int tap, bool on)
{
	struct event **events = engine.lane_events;

	if (events[0] == NULL) {
		events[0] = engine_event(
		    udp, EV_READ | EV_PERSIST, engine_udp_readable);
		events[1] = engine_event(
		    tap, EV_READ | EV_PERSIST, engine_tap_readable);
	}
	for (int i = 0; i < 2; i++) {
		int result =
		    on ? event_add(events[i], NULL) : event_del(events[i]);

		if (result == -1)
			fatal("cannot use epoll");
	}
}

void
engine_run_lane(void)
{
	engine_serve(-1);
}

/*
 * Handles packets before checking the TAP, so that the check adds no latency.
 */
static void
engine_serve(int fd)
{
	workers_run_batch(fd);
	if (engine.tap_fd != -1)
		engine_check_tap(proc_now());
	engine_tick();
}

static bool
engine_tap_is_removed(int fd)
{
	char none;

	return read(fd, &none, 0) == -1 && errno == EBADFD;
}

/*
 * A TAP whose device was removed stays readable for ever. In that case, ends
 * this process, so that the parent makes another TAP.
 */
static void
engine_check_tap(uint64_t now)
{
	if (now < engine.tap_check)
		return;
	engine.tap_check = now + TAP_CHECK_MS;
	if (engine_tap_is_removed(engine.tap_fd) ||
	    (engine.miss_fd != -1 && engine_tap_is_removed(engine.miss_fd)))
		fatalx("weaved's TAP device was removed; restarting to create "
		       "another one");
}
