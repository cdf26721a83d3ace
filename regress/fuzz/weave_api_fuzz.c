/*
 * Plays the HTTP interface of a Weave Net router for weavectl. The input is the
 * answer to every request. No socket is connected.
 */
#include <sys/mman.h>
#include <sys/socket.h>

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "weavectl/weave_api.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static int answer;

int
__wrap_connect(int s, const struct sockaddr *to, socklen_t len)
{
	lseek(answer, 0, SEEK_SET);
	return dup2(answer, s) == s ? 0 : -1;
}

ssize_t
__wrap_send(int s, const void *data, size_t len, int flags)
{
	return (ssize_t)len;
}

/* An error goes to the operator's terminal, so it must be one line of text. */
static void
check(int result, const char *error)
{
	if (result == 0)
		return;
	if (error[0] == '\0')
		abort();
	for (; *error != '\0'; error++)
		if (*error < ' ' || *error > '~')
			abort();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char error[CTLCLIENT_ERROR_MAX] = "";
	struct weave_api api = {0};
	json_t *owned = NULL;

	answer = memfd_create("answer", MFD_CLOEXEC);
	if (write(answer, data, size) != (ssize_t)size)
		abort();
	check(weave_api_open(&api, 1, error), error);
	check(weave_api_list(&api, &owned, error), error);
	check(weave_api_claim(&api, "c", "10.32.0.1/12", error), error);
	json_decref(owned);
	close(answer);
	return 0;
}
