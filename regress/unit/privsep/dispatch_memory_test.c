/* A pipe that cannot be made closes its descriptor, and keeps no memory. */
#include <sys/socket.h>

#include <fcntl.h>
#include <unistd.h>

#include "regress/unit/memory_fixture.h"
#include "weaved/privsep/dispatch.h"

REAL(event_new);

FAKE(struct event *, event_new, struct event_base *base, int fd, short what,
    event_callback_fn call, void *arg)
{
	return memory_fails() ? NULL
			      : __real_event_new(base, fd, what, call, arg);
}

TEST(pipe_without_memory_closes_its_descriptor)
{
	struct event_base *base = event_base_new();
	struct pipe *pipe;
	int pair[2];

	EACH_ALLOCATION(nth)
	{
		ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
		pipe = pipe_new(base, pair[0], NULL, 0, NULL, NULL);
		ATF_CHECK_EQ(countdown == 0, pipe == NULL);
		ATF_CHECK_EQ(countdown == 0, fcntl(pair[0], F_GETFD) == -1);
		pipe_free(pipe);
		close(pair[1]);
	}
	event_base_free(base);
}
