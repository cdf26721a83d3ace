/* The HTTP client, with a played socket. */
#include <unistd.h>

#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/http.h"

static size_t unread; /* bytes of the answer */

FAKE(int, socket, int domain, int type, int protocol)
{
	return step_fails("socket") ? -1 : dup(STDERR_FILENO);
}

FAKE(int, connect, int fd, const struct sockaddr *to, socklen_t len)
{
	return step_fails("connect") ? -1 : 0;
}

FAKE(ssize_t, send, int fd, const void *data, size_t len, int flags)
{
	return step_fails("send") ? -1 : (ssize_t)len;
}

FAKE(ssize_t, read, int fd, void *data, size_t size)
{
	const size_t n = size < unread ? size : unread;

	if (step_fails("read"))
		return -1;
	memset(data, 'a', n);
	unread -= n;
	return (ssize_t)n;
}

static char *
ask(size_t answer_len)
{
	const struct sockaddr to = {AF_INET};

	unread = answer_len;
	return http_ask(&to, sizeof(to), 1, "GET / HTTP/1.0\r\n\r\n");
}

TEST(answer_is_whole_or_missing)
{
	for (unsigned n = 1; n == 1 || failed_at(""); n++) {
		char *answer;

		steps_begin("", n);
		answer = ask(100);
		if (failed_at(""))
			ATF_CHECK(answer == NULL && steps.later[0] == '\0');
		else
			ATF_CHECK(answer != NULL && strlen(answer) == 100);
		free(answer);
	}
	steps_begin("read", 2);
	ATF_CHECK_ERRNO(EIO, ask(100) == NULL);
	steps_begin(NULL, 0);
	ATF_CHECK_ERRNO(EMSGSIZE, ask(SIZE_MAX) == NULL);
}
