/* The HTTP client, with a played socket. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/test.h"
#include "weavectl/client/http.h"

static bool resets; /* the server ends with a reset */
static size_t unread; /* bytes of the answer */

FAKE(int, socket, int domain, int type, int protocol)
{
	return dup(STDERR_FILENO);
}

FAKE(int, connect, int fd, const struct sockaddr *to, socklen_t len)
{
	return 0;
}

FAKE(ssize_t, send, int fd, const void *data, size_t len, int flags)
{
	return (ssize_t)len;
}

FAKE(ssize_t, read, int fd, void *data, size_t size)
{
	const size_t n = size < unread ? size : unread;

	errno = ECONNRESET;
	if (n == 0 && resets)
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
	char *answer = ask(100);

	ATF_CHECK(answer != NULL && strlen(answer) == 100);
	free(answer);
	resets = true;
	ATF_CHECK_ERRNO(ECONNRESET, ask(100) == NULL);
	ATF_CHECK_ERRNO(EMSGSIZE, ask(SIZE_MAX) == NULL);
}
