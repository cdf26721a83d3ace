/*
 * Plays an API server that lists and changes namespaces, and checks what the
 * guard is told to exempt. NUL bytes separate the answers in the input.
 */
#include <stdlib.h>
#include <string.h>

#include "common/ctl_policy.h"
#include "common/log.h"
#include "weaved/kube/exempt.h"
#include "weaved/kube/api/watch_loop.h"
#include "weaved/shared/policy.h"

#define ANSWERS_MAX 50

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static struct {
	struct watcher *watcher;
	void (*reconcile)(void);
	bool getting;
	uint64_t now;
} it = {.now = 1};

static void
on_get(void *arg, const char *path, unsigned seconds)
{
	it.getting = true;
}

static void
on_cancel(void *arg)
{
	it.getting = false;
}

static uint32_t
on_random(void *arg, uint32_t bound)
{
	return 0;
}

struct watcher *
__wrap_watch_loop_new(const struct watch_kind *kind, void *store,
    watch_listener *on_event, void *arg, void (*reconcile)(void))
{
	static const struct watcher_ops ops = {on_get, on_cancel, on_random};

	it.reconcile = reconcile;
	return it.watcher = watcher_new(kind, store, &ops, NULL);
}

/* Each name must be a whole, non-empty string, and be there once. */
void
__wrap_netcfgpipe_send(uint32_t type, const void *data, size_t len)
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
}

static void
answer(const uint8_t *data, size_t len, unsigned status)
{
	if (!it.getting)
		watcher_tick(it.watcher, it.now += 600000);
	if (it.getting)
		watcher_data(it.watcher, data, len, it.now);
	it.reconcile();
	if (!it.getting)
		return;
	it.getting = false;
	watcher_done(it.watcher, status, status == 200 ? NULL : "gone", it.now);
	it.reconcile();
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	log_set_level(LOGLEVEL_ERROR);
	exempt_start();
	/* The watcher lasts, so make it begin with a new list. */
	answer(data, 0, 410);
	for (size_t i = 0, at = 0; i < ANSWERS_MAX && at < size; i++) {
		size_t len = strnlen((const char *)data + at, size - at);

		answer(data + at, len, 200);
		at += len + 1;
	}
	exempt_repeat();
	return 0;
}
