/*
 * Plays an API server that lists and changes namespaces, and checks what the
 * guard is told to exempt. NUL bytes separate the answers in the input.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/ctl_policy.h"
#include "common/log.h"
#include "regress/fuzz/steps.h"
#include "weaved/kube/exempt.h"
#include "weaved/kube/api/watch_loop.h"
#include "weaved/ipc/policy.h"

#define ANSWERS_MAX 50

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static struct {
	struct event_base *base;
	const struct api_ops *ops; /* of the current request, or NULL */
	void *arg;
	uint64_t now;
} it = {.now = 1};

uint64_t
__wrap_proc_now(void)
{
	return it.now;
}

struct event_base *
__wrap_child_base(void)
{
	return it.base;
}

struct api_call *
__wrap_api_get(struct api *api, struct api_channel *channel, const char *path,
    unsigned seconds, const struct api_ops *ops, void *arg, char *error)
{
	it.ops = ops;
	it.arg = arg;
	return (struct api_call *)&it;
}

void
__wrap_api_cancel(struct api *api, struct api_call *call)
{
	it.ops = NULL;
}

/* Each name must be a whole, non-empty string, and be there once. */
bool
__wrap_netcfgpipe_publish(uint32_t type, const void *data, size_t len)
{
	const struct policy_exempt *list = data;
	const size_t capacity = sizeof(list->namespaces[0]);

	if (type != POLICY_EXEMPT || list->n > EXEMPT_MAX)
		abort();
	for (size_t i = 0; i < list->n; i++) {
		if (strnlen(list->namespaces[i], capacity) % capacity == 0)
			abort();
		for (size_t j = 0; j < i; j++)
			if (strcmp(list->namespaces[i], list->namespaces[j]) ==
			    0)
				abort();
	}
	return true;
}

static void
start(void)
{
	char error[API_ERROR_MAX];
	FILE *account = tmpfile();
	struct api *api;

	require(account != NULL && pwrite(fileno(account), "x", 1, 0) == 1);
	require((it.base = event_base_new()) != NULL);
	require((api = api_new(it.base, NULL, error)) != NULL);
	require(api_read_ca(api, fileno(account), error));
	lseek(fileno(account), 0, SEEK_SET);
	require(api_read_token(api, fileno(account), error));
	fclose(account);
	watch_loops_init(api);
	exempt_start();
}

static void
answer(const uint8_t *data, size_t len, unsigned status)
{
	const struct api_ops *ops;

	if (it.ops == NULL) {
		it.now += 600000;
		watch_loops_wake();
		event_base_loop(it.base, EVLOOP_NONBLOCK);
	}
	if (it.ops == NULL)
		return;
	it.ops->data(it.arg, data, len);
	event_base_loop(it.base, EVLOOP_NONBLOCK);
	if ((ops = it.ops) == NULL)
		return;
	it.ops = NULL;
	ops->done(it.arg, status, 0, status == 200 ? NULL : "gone");
	event_base_loop(it.base, EVLOOP_NONBLOCK);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	log_set_level(LOGLEVEL_ERROR);
	if (it.base == NULL)
		start();
	/* The watcher lasts, so make it begin with a new list. */
	answer(data, 0, 410);
	for (size_t i = 0, at = 0; i < ANSWERS_MAX && at < size; i++) {
		size_t len = strnlen((const char *)data + at, size - at);

		answer(data + at, len, 200);
		at += len + 1;
	}
	return 0;
}
