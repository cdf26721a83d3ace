/* The requests that the parent writes to Docker, on a fake socket. */
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <errno.h>

#include "regress/unit/parent/parent_fixture.h"

#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static char request[256];

FAKE(size_t, pipe_pending, const struct pipe *pipe)
{
	return 0;
}

FAKE(int, socket, int family, int type, int protocol)
{
	if (refuses("socket")) {
		errno = EMFILE;
		return -1;
	}
	return eventfd(0, 0);
}

FAKE(int, connect, int fd, const struct sockaddr *name, socklen_t len)
{
	errno = fd == -1 ? EBADF : ECONNREFUSED;
	return fd != -1 && !refuses("connect") ? 0 : -1;
}

FAKE(ssize_t, write, int fd, const void *data, size_t len)
{
	snprintf(
	    request, sizeof(request), "%.*s", (int)len, (const char *)data);
	errno = EPIPE;
	return refuses("write") ? -1 : (ssize_t)len;
}

/* Returns true if the child gets a socket. */
static bool
ask(uint32_t question, const char *container)
{
	struct imsg_docker_ask message = {question};

	conf.docker_directory = state_directory;
	strlcpy(message.container, container, sizeof(message.container));
	DELIVER(parent_handle_docker_request, IMSG_DOCKER_ASK, 1, &message);
	return take(&sent[IMSG_DOCKER_ANSWER]) > 0;
}

TEST(only_valid_requests_reach_docker)
{
	ATF_CHECK(!ask(DOCKER_INSPECT, "../images"));
	ATF_CHECK(!ask(DOCKER_QUESTIONS, ""));
	ATF_CHECK_EQ(2, take(&killed));
	CHECK_TEXT("", request);
	ATF_CHECK(ask(DOCKER_INSPECT, ID));
	ATF_CHECK_MATCH("^GET /containers/" ID "/json HTTP/1.0", request);
}

TEST(child_learns_why_a_request_has_failed)
{
	static const struct {
		const char *call;
		uint32_t error;
	} cases[] = {
	    {"socket", EMFILE}, {"connect", ECONNREFUSED}, {"write", EPIPE}};

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		refused_call = cases[i].call;
		ATF_CHECK(!ask(DOCKER_LIST, ""));
		ATF_CHECK_EQ(cases[i].error,
		    LAST_SENT(IMSG_DOCKER_FAILED, imsg_docker_failed)->error);
	}
}
