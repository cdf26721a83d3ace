/* A disk whose fsync(2) the test can hold up and let fail. */
#ifndef UNIT_PARENT_STATE_GATE_FIXTURE_H
#define UNIT_PARENT_STATE_GATE_FIXTURE_H

#include <errno.h>
#include <limits.h>
#include <stdatomic.h>

#include "regress/unit/parent/parent_fixture.h"

/* fsync(2) waits for a file whose path contains this text. */
static const char *_Atomic held;
static atomic_int held_writes; /* how many wait now */
static atomic_int sync_error;

FAKE(int, fsync, int fd)
{
	char link[64], name[PATH_MAX] = "";
	const char *text;

	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	if (readlink(link, name, sizeof(name) - 1) == -1)
		return -1;
	if ((text = held) != NULL && strstr(name, text) != NULL) {
		held_writes++;
		while (held == text)
			usleep(1000);
		held_writes--;
	}
	errno = sync_error;
	return errno == 0 ? 0 : -1;
}

/* Runs the parent's event loop until the condition holds. */
#define RUN_UNTIL(condition)                                             \
	for (int turns = 0; !(condition); turns++) {                     \
		ATF_REQUIRE_MSG(turns < 60000, "never: %s", #condition); \
		event_base_loop(parent.base, EVLOOP_NONBLOCK);           \
		usleep(1000);                                            \
	}

static inline void
start_disk(void)
{
	open_state();
	ATF_REQUIRE(disk_start(parent.base));
}

#endif
