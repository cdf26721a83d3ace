/* The learner runs only with an nflog group. Fakes stand for the kernel. */
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "regress/unit/parent/parent_fixture.h"

static unsigned busy; /* how many more groups another daemon holds */

FAKE(int, socket, int family, int type, int protocol)
{
	return eventfd(0, 0);
}

FAKE(ssize_t, send, int fd, const void *data, size_t len, int flags)
{
	return busy > 0 ? (busy--, -1) : (ssize_t)len;
}

TEST(learner_takes_whichever_of_two_groups_is_free)
{
	open_state();
	for (unsigned taken = 0; taken <= 2; taken++) {
		busy = taken;
		DELIVER(learner_handle, IMSG_LEARN, 0, &(uint32_t){1});
		ATF_CHECK_EQ(taken < 2, take(&sent[IMSG_LEARN_SOCKET]));
		DELIVER(learner_handle, IMSG_LEARN, 0, &(uint32_t){0});
	}
}
