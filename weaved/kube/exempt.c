#include <sodium.h>
#include <string.h>

#include "common/log.h"
#include "weaved/child.h"
#include "weaved/kube/exempt.h"
#include "weaved/kube/policy/cluster.h"
#include "weaved/kube/watch.h"

static struct {
	struct api *api;
	struct api_call *call;
	struct watcher *watcher; /* NULL until the guard is on */
	struct event *timer;
	struct imsg_exempt list, told;
	bool listing; /* "list" is being read again, and is incomplete */
	bool has_told;
} exempt;

static void list_begin(void *);
static void list_end(void *);
static const char *name_of(const json_t *);
static enum watch_result list_put(void *, const json_t *);
static bool list_remove(void *, const json_t *);
static void watch_get(void *, const char *, unsigned);
static void watch_cancel(void *);
static uint32_t watch_random(void *, uint32_t);
static void answer_data(void *, const void *, size_t);
static void answer_done(void *, unsigned, unsigned, const char *);
static void exempt_timer(evutil_socket_t, short, void *);

static const struct watch_kind kind = {
    .path = "/api/v1/namespaces",
    .plural = "namespaces",
    .fields =
	(const char *const[]){
	    "metadata.annotations." CTL_GUARD_ANNOTATION, NULL},
    .left_out = "its annotation " CTL_GUARD_ANNOTATION " has no effect",
    .max = NAMESPACES_MAX,
    .page = 500,
    .begin = list_begin,
    .end = list_end,
    .put = list_put,
    .remove = list_remove,
};

static void
list_begin(void *store)
{
	memset(&exempt.list, 0, sizeof(exempt.list));
	exempt.listing = true;
}

static void
list_end(void *store)
{
	exempt.listing = false;
}

/* Returns NULL unless the object has a name that a namespace can have. */
static const char *
name_of(const json_t *object)
{
	const json_t *name =
	    json_object_get(json_object_get(object, "metadata"), "name");
	size_t len = json_string_length(name);

	return len > 0 && len < sizeof(exempt.list.namespaces[0])
	    ? json_string_value(name)
	    : NULL;
}

static enum watch_result
list_put(void *store, const json_t *object)
{
	const json_t *annotations =
	    json_object_get(json_object_get(object, "metadata"), "annotations");
	const char *value = json_string_value(
	    json_object_get(annotations, CTL_GUARD_ANNOTATION));
	struct imsg_exempt *list = &exempt.list;

	if (!list_remove(store, object))
		return WATCH_LEFT_OUT;
	if (value == NULL ||
	    (strcmp(value, "no") != 0 && strcmp(value, "false") != 0))
		return WATCH_CHANGED;
	if (list->n == EXEMPT_MAX)
		return WATCH_LEFT_OUT;
	strlcpy(list->namespaces[list->n++], name_of(object),
	    sizeof(list->namespaces[0]));
	return WATCH_CHANGED;
}

static bool
list_remove(void *store, const json_t *object)
{
	struct imsg_exempt *list = &exempt.list;
	const char *name = name_of(object);

	for (size_t i = 0; name != NULL && i < list->n; i++) {
		if (strcmp(list->namespaces[i], name) != 0)
			continue;
		memmove(list->namespaces[i], list->namespaces[--list->n],
		    sizeof(list->namespaces[0]));
		memset(
		    list->namespaces[list->n], 0, sizeof(list->namespaces[0]));
	}
	return name != NULL;
}

static void
watch_get(void *arg, const char *path, unsigned seconds)
{
	static const struct api_ops ops = {answer_data, answer_done};
	char error[API_ERROR_MAX];

	exempt.call = api_start(
	    exempt.api, "GET", path, NULL, NULL, seconds, &ops, NULL, error);
	if (exempt.call == NULL)
		watcher_done(exempt.watcher, 0, error, proc_now());
}

static void
watch_cancel(void *arg)
{
	if (exempt.call != NULL)
		api_cancel(exempt.api, exempt.call);
	exempt.call = NULL;
}

static uint32_t
watch_random(void *arg, uint32_t bound)
{
	return bound == 0 ? 0 : randombytes_uniform(bound);
}

/* libcurl cannot start another request before this function has returned. */
static void
answer_data(void *arg, const void *data, size_t len)
{
	watcher_data(exempt.watcher, data, len, proc_now());
	event_active(exempt.timer, EV_TIMEOUT, 0);
}

static void
answer_done(void *arg, unsigned status, unsigned wait, const char *error)
{
	exempt.call = NULL;
	watcher_hold(exempt.watcher, proc_now() + wait * UINT64_C(1000));
	watcher_done(exempt.watcher, status, error, proc_now());
	exempt_settle();
}

static void
exempt_timer(evutil_socket_t fd, short what, void *arg)
{
	exempt_settle();
}

void
exempt_init(struct api *api)
{
	exempt.api = api;
	if ((exempt.timer = evtimer_new(child_base(), exempt_timer, NULL)) ==
	    NULL)
		fatal("out of memory");
}

void
exempt_settle(void)
{
	uint64_t now = proc_now(), next;

	if (exempt.watcher == NULL || !api_has_account(exempt.api))
		return;
	next = watcher_tick(exempt.watcher, now);
	event_del(exempt.timer);
	if (next != UINT64_MAX &&
	    event_after(exempt.timer, next <= now ? 1 : next - now) == -1)
		fatal("cannot set a timer");
	if (!watcher_synced(exempt.watcher) || exempt.listing ||
	    (exempt.has_told &&
		memcmp(&exempt.list, &exempt.told, sizeof(exempt.list)) == 0))
		return;
	exempt.told = exempt.list;
	exempt.has_told = true;
	child_send(IMSG_EXEMPT, 0, &exempt.told, sizeof(exempt.told));
}

void
exempt_warn(struct reason *stuck, struct reason *ignored)
{
	if (exempt.watcher != NULL)
		watcher_warn(exempt.watcher, stuck, ignored);
}

void
exempt_handle_guard(void *arg, struct imsg *imsg)
{
	static const struct watcher_ops ops = {
	    .get = watch_get, .cancel = watch_cancel, .random = watch_random};

	if (exempt.watcher == NULL &&
	    (exempt.watcher = watcher_new(&kind, NULL, &ops, NULL)) == NULL)
		fatal("out of memory");
	exempt.has_told = false;
	exempt_settle();
}
