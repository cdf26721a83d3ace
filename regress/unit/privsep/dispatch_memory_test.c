/* A pipe that cannot be made closes its descriptor, and keeps no memory. */
#include <sys/socket.h>

#include <fcntl.h>
#include <stdlib.h>

#include "regress/unit/spy_fixture.h"

static unsigned countdown; /* the allocation that brings it to 0 fails */

void *__real_calloc(size_t, size_t);
struct event *__real_event_new(
    struct event_base *, int, short, event_callback_fn, void *);

static bool
fails(void)
{
	return countdown > 0 && --countdown == 0;
}

SPY_AS(void *, calloc, fails() ? NULL : __real_calloc(n, size), NULL, size_t n,
    size_t size);
SPY_AS(struct event *, event_new,
    fails() ? NULL : __real_event_new(base, fd, what, call, arg), NULL,
    struct event_base *base, int fd, short what, event_callback_fn call,
    void *arg);

TEST(pipe_without_memory_closes_its_descriptor)
{
	struct event_base *base = event_base_new();
	struct pipe *pipe;
	int pair[2];

	for (unsigned nth = 1; countdown == 0; nth++) {
		ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
		countdown = nth;
		pipe = pipe_new(base, pair[0], NULL, 0, NULL, NULL);
		ATF_CHECK_EQ(countdown == 0, pipe == NULL);
		ATF_CHECK_EQ(countdown == 0, fcntl(pair[0], F_GETFD) == -1);
		pipe_free(pipe);
		close(pair[1]);
	}
	event_base_free(base);
}
