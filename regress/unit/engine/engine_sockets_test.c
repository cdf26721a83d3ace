/* The engine ends if it cannot watch a lane, or if a TAP device was removed. */
#include <errno.h>

#include "regress/unit/engine/engine_fixture.h"
#include "weaved/engine/overlay/workers.h"

#define TAP 1000
#define MISS 1001

static workers_watch *watch_lane;
static int broken_fd, read_error;

SPY_AS(int, workers_start, (watch_lane = watch, 9), -1, unsigned count,
    bool poll, workers_watch *watch);
SPY_OK(workers_attach_lane, struct overlay *overlay, unsigned number);
SPY(workers_run_batch, int fd);
SPY(overlay_set_fd, struct overlay *overlay, unsigned lane, enum lane_fd kind,
    int fd);
SPY_AS(struct event *, engine_event, NULL, NULL, int fd, short what,
    void (*callback)(void));
SPY_AS(int, event_add, 0, -1, struct event *event, const struct timeval *after);

FAKE(ssize_t, read, int fd, void *data, size_t len)
{
	errno = fd == broken_fd ? read_error : EBADFD;
	return fd == broken_fd ? -1 : 0;
}

static void
give_tap(void)
{
	engine.tcp_fd = -1;
	DELIVER(engine_handle_lane, 0, 0, &(struct imsg_lane){0, LANE_TAP});
}

static void
serve(int fd, int error)
{
	broken_fd = fd;
	read_error = error;
	now += 100;
	engine_run_lane();
}

TEST(lane_that_cannot_be_watched_is_fatal)
{
	engine_start_workers(&(struct imsg_start){.lanes = 1});
	CHECK_APART((give_tap(), watch_lane(1, 2, true),
	    calls("workers_attach_lane") == 1));
	failing = "workers_attach_lane";
	CHECK_FATAL("epoll", give_tap());
	failing = "event_add";
	CHECK_FATAL("epoll", watch_lane(1, 2, true));
}

TEST(only_the_removal_of_a_device_is_fatal)
{
	engine.tap_fd = TAP;
	engine.miss_fd = -1;
	serve(-1, EBADFD);
	serve(TAP, EAGAIN);
	CHECK_FATAL("was removed", serve(TAP, EBADFD));
	engine.miss_fd = MISS;
	serve(MISS, EAGAIN);
	CHECK_FATAL("was removed", serve(MISS, EBADFD));
	ATF_CHECK_EQ(3, calls("engine_tick"));
}
