/*
 * Watches the listening socket, both UDP sockets and the TAP on the event loop.
 * The parent sends these descriptors.
 */
#include <sys/epoll.h>
#include <sys/socket.h>

#include <errno.h>
#include <netinet/in.h>
#include <unistd.h>

#include "common/log.h"
#include "common/sockaddr.h"
#include "weaved/child.h"
#include "weaved/engine/engine_internal.h"

/* ms to wait before accepting again if there are too many connections. */
#define ACCEPT_PAUSE_MS 50
#define ACCEPT_BATCH 16
#define TAP_CHECK_MS 100 /* ms between checks that the TAP still exists */

static void engine_accept(evutil_socket_t, short, void *);
static bool engine_accept_one(uint64_t);
static void engine_pause_accepting(void);
static void engine_accept_again(evutil_socket_t, short, void *);
static void engine_packets(evutil_socket_t, short, void *);
static void engine_add_packets(int);
static void engine_udp_writable(evutil_socket_t, short, void *);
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
engine_handle_df(void *arg, struct imsg *imsg)
{
	if (engine.overlay == NULL || engine.df_fd != -1)
		fatal_bug("the parent process sent an unexpected UDP socket");
	engine.df_fd = imsg_take_fd(imsg);
	engine.udp_write[0] = engine_event(
	    engine.df_fd, EV_WRITE | EV_PERSIST, engine_udp_writable);
}

void
engine_handle_nodf(void *arg, struct imsg *imsg)
{
	if (engine.df_fd == -1 || engine.nodf_fd != -1)
		fatal_bug("the parent process sent an unexpected UDP socket");
	engine.nodf_fd = imsg_take_fd(imsg);
	engine.udp_write[1] = engine_event(
	    engine.nodf_fd, EV_WRITE | EV_PERSIST, engine_udp_writable);
	overlay_set_udp(engine.overlay, engine.df_fd, engine.nodf_fd);
	engine_add_packets(engine.df_fd);
}

void
engine_handle_tap(void *arg, struct imsg *imsg)
{
	if (engine.overlay == NULL || engine.tap_fd != -1)
		fatal_bug("the parent process sent an unexpected TAP device");
	engine.tap_fd = imsg_take_fd(imsg);
	engine.tap_write = engine_event(
	    engine.tap_fd, EV_WRITE | EV_PERSIST, engine_udp_writable);
	overlay_set_tap(engine.overlay, engine.tap_fd);
	engine_add_packets(engine.tap_fd);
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
	overlay_use_fast(engine.overlay, engine.message.fast);
	engine_add_packets(engine.miss_fd);
}

static void
engine_pause_accepting(void)
{
	event_del(engine.accept);
	event_after(engine.accept_pause, ACCEPT_PAUSE_MS);
}

static void
engine_accept_again(evutil_socket_t fd, short what, void *arg)
{
	event_add(engine.accept, NULL);
}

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
engine_accept(evutil_socket_t fd, short what, void *arg)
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

/*
 * Puts the packet descriptors into an epoll(7) of their own, inside that of the
 * event loop. When a task delivers a packet to us, the kernel wakes us with a
 * hint that this task is about to sleep. In the middle of a burst the hint is
 * wrong, but the scheduler believes it and makes us wait for that task's
 * processor. An epoll inside another one does not pass the hint on.
 */
void
engine_watch_packets(void)
{
	engine.packets_fd = epoll_create1(EPOLL_CLOEXEC);
	if (engine.packets_fd == -1)
		fatal("cannot use epoll");
	engine.packets = engine_event(
	    engine.packets_fd, EV_READ | EV_PERSIST, engine_packets);
	event_add(engine.packets, NULL);
}

static void
engine_add_packets(int fd)
{
	struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};

	if (epoll_ctl(engine.packets_fd, EPOLL_CTL_ADD, fd, &event) == -1)
		fatal("cannot use epoll");
}

static void
engine_packets(evutil_socket_t fd, short what, void *arg)
{
	engine_turn();
}

/*
 * Reads the UDP sockets first and the TAP device last. If a pod at once answers
 * a packet that came by UDP, the answer is then read in the same turn.
 */
void
engine_turn(void)
{
	struct epoll_event ready[3];
	int n = epoll_wait(engine.packets_fd, ready, 3, 0);
	uint64_t now = proc_now();
	bool udp = false, miss = false;

	for (int i = 0; i < n; i++) {
		udp = udp || ready[i].data.fd == engine.df_fd;
		miss = miss || ready[i].data.fd == engine.miss_fd;
	}
	if (udp)
		overlay_udp_readable(engine.overlay, now);
	else if (engine.overlay != NULL)
		overlay_deliver(engine.overlay);
	if (miss)
		overlay_miss_readable(engine.overlay, now);
	if (engine.tap_fd != -1) {
		engine_check_tap(now);
		overlay_tap_readable(engine.overlay, now);
	}
	engine_tick();
}

static void
engine_udp_writable(evutil_socket_t fd, short what, void *arg)
{
	overlay_udp_writable(engine.overlay, fd, proc_now());
	engine_tick();
}

/*
 * A TAP whose device was removed stays readable for ever. In that case, ends
 * this process, so that the parent makes another TAP.
 */
static void
engine_check_tap(uint64_t now)
{
	char none;

	if (now < engine.tap_check)
		return;
	engine.tap_check = now + TAP_CHECK_MS;
	if ((read(engine.tap_fd, &none, 0) == -1 && errno == EBADFD) ||
	    (engine.miss_fd != -1 && read(engine.miss_fd, &none, 0) == -1 &&
		errno == EBADFD))
		fatalx("weaved's TAP device was removed; restarting to create "
		       "another one");
}
