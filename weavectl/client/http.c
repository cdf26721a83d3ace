/* A minimal blocking HTTP client; see http.h. */
#include <sys/time.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/array.h"
#include "weavectl/client/http.h"

/* longest answer, bytes; a list of addresses has about 100 bytes per pod */
#define ANSWER_MAX ((size_t)16 << 20)

/*
 * Reads until EOF. Returns a string that the caller frees, or NULL with errno.
 */
static char *
read_all(int s)
{
	size_t len = 0, capacity = 0;
	char *text = NULL;
	ssize_t n = 1;

	while (n > 0 && ARRAY_RESERVE(text, capacity, len + 2, ANSWER_MAX + 1))
		if ((n = read(s, text + len, capacity - len - 1)) > 0)
			len += (size_t)n;
	if (n == 0 && text != NULL) {
		text[len] = '\0';
		return text;
	}
	free(text);
	if (n > 0)
		errno = EMSGSIZE;
	return NULL;
}

char *
http_ask(const struct sockaddr *to, socklen_t to_len, int seconds,
    const char *request)
{
	const struct timeval limit = {.tv_sec = seconds};
	const size_t len = strlen(request);
	const int s = socket(to->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	char *answer = NULL;

	if (s == -1)
		return NULL;
	setsockopt(s, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	setsockopt(s, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	if (connect(s, to, to_len) == 0 &&
	    send(s, request, len, MSG_NOSIGNAL) == (ssize_t)len)
		answer = read_all(s);
	close(s);
	return answer;
}
