/*
 * Linked into build/quick/weaved, for which time passes QUICK times as fast.
 * These functions replace those of the C library, also for libevent.
 */
#include <sys/epoll.h>
#include <sys/syscall.h>

#include <dlfcn.h>
#include <stdint.h>
#include <time.h>
#include <unistd.h>

#include "regress/shims/fast_clock/clock.h"

#define NS 1000000000

static int64_t read_clock(clockid_t);

static int (*real_clock)(clockid_t, struct timespec *);

/* The sandboxes may forbid the system call, so use the library's function. */
__attribute__((constructor)) static void
find_clock(void)
{
	*(void **)&real_clock = dlsym(RTLD_NEXT, "clock_gettime");
}

static int64_t
read_clock(clockid_t clock)
{
	struct timespec now = {0};

	real_clock(clock, &now);
	return (int64_t)now.tv_sec * NS + now.tv_nsec;
}

/* Each clock gains the same time, which all processes can compute alike. */
int
clock_gettime(clockid_t clock, struct timespec *now)
{
	int64_t ns =
	    read_clock(clock) + (QUICK - 1) * read_clock(CLOCK_MONOTONIC);

	*now = (struct timespec){ns / NS, ns % NS};
	return 0;
}

time_t
time(time_t *also)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	if (also != NULL)
		*also = now.tv_sec;
	return now.tv_sec;
}

int
epoll_wait(int fd, struct epoll_event *events, int most, int ms)
{
	ms = ms > 0 ? ms / QUICK + 1 : ms;
#ifdef SYS_epoll_wait
	return (int)syscall(SYS_epoll_wait, fd, events, most, ms);
#else
	return epoll_pwait(fd, events, most, ms, NULL);
#endif
}
