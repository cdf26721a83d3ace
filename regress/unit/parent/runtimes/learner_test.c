/* The learner runs only with an nflog group. Fakes stand for the kernel. */
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "regress/unit/parent/parent_fixture.h"

static unsigned busy; /* how many more groups another daemon holds */

SPY_AS(int, socket, eventfd(0, 0), -1, int family, int type, int protocol);
SPY_AS(ssize_t, send, busy > 0 ? (busy--, -1) : (ssize_t)len, -1, int fd,
    const void *data, size_t len, int flags);
SPY(spawn_start_or_retry, struct spawn *spawn);
SPY(spawn_stop, struct spawn *spawn);
SPY(spawn_kill, struct spawn *spawn);

TEST(learner_takes_whichever_of_two_groups_is_free)
{
	for (unsigned taken = 0; taken <= 2; taken++) {
		busy = taken;
		DELIVER(learner_handle, IMSG_LEARN, 0, &(uint32_t){1});
		ATF_CHECK_EQ(MIN(taken + 1, 2), calls("send"));
		ATF_CHECK_EQ(taken < 2, parent.learner);
		DELIVER(learner_handle, IMSG_LEARN, 0, &(uint32_t){0});
	}
}
