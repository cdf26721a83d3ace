#include <sys/socket.h>

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weaved/privsep/dispatch.h"
#include "weaved/weaved.h"

#define TYPE_FIXED 1
#define TYPE_RANGE 2
#define TYPE_FD 3
#define TYPE_LIST 4

struct seen {
	struct event_base *base;
	int handled;
	int ended; /* how the pipe ended (enum pipe_end), or -1 if it has not */
	struct pipe *free_me; /* the handler frees this pipe */
};

static void
handle(void *arg, struct imsg *imsg)
{
	struct seen *seen = arg;

	seen->handled++;
	if (seen->free_me != NULL) {
		pipe_free(seen->free_me);
		event_base_loopbreak(seen->base);
	}
}

static void
ended(void *arg, enum pipe_end end)
{
	struct seen *seen = arg;

	seen->ended = end;
	event_base_loopbreak(seen->base);
}

static const struct dispatch_entry table[] = {
    {TYPE_FIXED, 4, 4, false, handle},
    {TYPE_RANGE, 2, 8, false, handle},
    {TYPE_FD, 0, 0, true, handle},
    DISPATCH_LIST(TYPE_LIST, uint32_t, handle),
};

/* Sends one message and closes the pipe. Returns what the receiver has seen. */
static struct seen
deliver(uint32_t type, size_t len, bool with_fd)
{
	static const uint8_t data[64];
	struct seen seen = {.ended = -1};
	struct imsgbuf *sender;
	struct pipe *pipe;
	int pair[2];

	ATF_REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	ATF_REQUIRE((seen.base = event_base_new()) != NULL);
	ATF_REQUIRE((sender = imsgbuf_new(pair[0])) != NULL);
	pipe = pipe_new(seen.base, pair[1], table, 4, ended, &seen);
	ATF_REQUIRE(pipe != NULL);
	ATF_REQUIRE(
	    imsg_compose(sender, type, 0,
		with_fd ? open("/dev/null", O_RDONLY) : -1, data, len) == 0);
	ATF_REQUIRE(imsgbuf_write(sender) == 0);
	imsgbuf_free(sender);
	event_base_dispatch(seen.base);
	pipe_free(pipe);
	event_base_free(seen.base);
	return seen;
}

static void
check(uint32_t type, size_t len, bool with_fd, bool accepted)
{
	struct seen seen = deliver(type, len, with_fd);

	ATF_CHECK_EQ_MSG(seen.handled, accepted, "type %u len %zu fd %d", type,
	    len, with_fd);
	ATF_CHECK_EQ_MSG(seen.ended, accepted ? PIPE_EOF : PIPE_BROKEN,
	    "type %u len %zu fd %d", type, len, with_fd);
}

TEST(only_stated_lengths_are_accepted)
{
	check(TYPE_FIXED, 4, false, true);
	check(TYPE_FIXED, 3, false, false);
	check(TYPE_FIXED, 5, false, false);
	check(TYPE_FIXED, 0, false, false);
	check(TYPE_RANGE, 1, false, false);
	check(TYPE_RANGE, 2, false, true);
	check(TYPE_RANGE, 8, false, true);
	check(TYPE_RANGE, 9, false, false);
}

TEST(unknown_types_break_pipe)
{
	check(0, 0, false, false);
	check(TYPE_LIST + 1, 4, false, false);
	check(UINT32_MAX, 4, false, false);
}

TEST(descriptor_must_match_table)
{
	check(TYPE_FD, 0, true, true);
	check(TYPE_FD, 0, false, false);
	check(TYPE_FIXED, 4, true, false);
}

TEST(handler_may_free_its_pipe)
{
	static const uint8_t data[4];
	struct seen seen = {.ended = -1};
	struct imsgbuf *sender;
	int pair[2];

	ATF_REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	ATF_REQUIRE((seen.base = event_base_new()) != NULL);
	ATF_REQUIRE((sender = imsgbuf_new(pair[0])) != NULL);
	seen.free_me = pipe_new(seen.base, pair[1], table, 3, ended, &seen);
	ATF_REQUIRE(seen.free_me != NULL);
	for (int i = 0; i < 3; i++)
		ATF_REQUIRE(imsg_compose(sender, TYPE_FIXED, 0, -1, data,
				sizeof(data)) == 0);
	ATF_REQUIRE(imsgbuf_write(sender) == 0);
	event_base_dispatch(seen.base);
	ATF_CHECK_EQ(seen.handled, 1);
	ATF_CHECK_EQ(seen.ended, -1);
	imsgbuf_free(sender);
	event_base_free(seen.base);
}

/*
 * A receiver that does not read is reported differently from one that has
 * closed the pipe.
 */
TEST(full_queue_differs_from_closed_pipe)
{
	struct seen seen = {.ended = -1};
	static const uint8_t data[1024];
	struct pipe *pipe;
	int pair[2];

	ATF_REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	ATF_REQUIRE((seen.base = event_base_new()) != NULL);
	pipe = pipe_new(seen.base, pair[1], table, 3, ended, &seen);
	ATF_REQUIRE(pipe != NULL);
	for (size_t i = 0; i <= IMSG_QUEUE_MAX; i++)
		pipe_send(pipe, TYPE_FIXED, 0, -1, data, sizeof(data));
	event_base_dispatch(seen.base);
	ATF_CHECK_EQ(seen.ended, PIPE_BROKEN);
	pipe_free(pipe);
	close(pair[0]);
	event_base_free(seen.base);
}

TEST(row_is_sent_with_its_type)
{
	const uint32_t want[2] = {7, 1234};
	struct event_base *base = event_base_new();
	struct imsgbuf *reader;
	struct pipe *pipe;
	struct imsg imsg;
	int pair[2];

	ATF_REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	ATF_REQUIRE((reader = imsgbuf_new(pair[0])) != NULL);
	ATF_REQUIRE(
	    (pipe = pipe_new(base, pair[1], table, 3, ended, NULL)) != NULL);
	pipe_row(NULL, 5, want[0], &want[1], sizeof(want[1]));
	pipe_row(pipe, 5, want[0], &want[1], sizeof(want[1]));
	pipe_flush(pipe);
	ATF_REQUIRE(imsgbuf_read(reader) > 0 && imsg_get(reader, &imsg) == 1);
	ATF_CHECK(imsg.hdr.type == IMSG_ROW && imsg.hdr.id == 5);
	ATF_CHECK(imsg.len == sizeof(want) &&
	    memcmp(imsg.data, want, sizeof(want)) == 0);
	imsg_clear(&imsg);
	imsgbuf_free(reader);
	pipe_free(pipe);
	event_base_free(base);
}

static void
count(evutil_socket_t fd, short what, void *calls)
{
	++*(int *)calls;
}

/* A watch fires from the start, each time. A timer fires once, if set. */
TEST(watch_repeats_and_timer_fires_once)
{
	struct event_base *base = event_base_new();
	int pair[2], ticks = 0, ready = 0;
	struct event *timer, *watch;

	ATF_REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	timer = timer_new(base, count, &ticks);
	watch = watch_new(base, pair[0], EV_WRITE, count, &ready);
	event_base_loop(base, EVLOOP_ONCE);
	ATF_CHECK(ticks == 0 && ready == 1);
	event_after(timer, 0);
	event_base_loop(base, EVLOOP_ONCE);
	event_base_loop(base, EVLOOP_ONCE);
	ATF_CHECK(ticks == 1 && ready == 3);
	event_free(timer);
	event_free(watch);
	event_base_free(base);
}

TEST(list_has_only_whole_items)
{
	ATF_CHECK_EQ(3, deliver(TYPE_LIST, 12, false).handled);
	ATF_CHECK_EQ(PIPE_BROKEN, deliver(TYPE_LIST, 0, false).ended);
	ATF_CHECK_EQ(0, deliver(TYPE_LIST, 13, false).handled);
}

#define ITEMS (100 * IMSG_QUEUE_MAX)

static void
take_next(void *arg, struct imsg *imsg)
{
	struct seen *seen = arg;

	ATF_REQUIRE_EQ(sizeof(uint32_t), imsg->len);
	ATF_REQUIRE_EQ((uint32_t)seen->handled, *(uint32_t *)imsg->data);
	if (++seen->handled == ITEMS)
		event_base_loopbreak(seen->base);
}

/* Other messages and partial writes come between the items. */
TEST(more_items_than_a_queue_has_messages_arrive_in_order)
{
	static const struct dispatch_entry counting[] = {
	    DISPATCH_LIST(TYPE_LIST, uint32_t, take_next),
	    DISPATCH(TYPE_FIXED, uint32_t, take_next)};
	struct seen seen = {event_base_new(), .ended = -1};
	struct pipe *ends[2];
	int pair[2];

	ATF_REQUIRE(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0);
	for (int i = 0; i < 2; i++)
		ends[i] =
		    pipe_new(seen.base, pair[i], counting, 2, ended, &seen);
	for (uint32_t i = 0; i < ITEMS; i++) {
		if (i % 10007 == 0)
			pipe_send(ends[0], TYPE_FIXED, 0, -1, &i, sizeof(i));
		else
			pipe_send_item(ends[0], TYPE_LIST, &i, sizeof(i));
		if (i % 3001 == 0)
			pipe_flush(ends[0]);
	}
	event_base_dispatch(seen.base);
	ATF_CHECK_EQ(ITEMS, seen.handled);
	ATF_CHECK_EQ(-1, seen.ended);
	pipe_free(ends[0]);
	pipe_free(ends[1]);
	event_base_free(seen.base);
}
