/*
 * The watcher keeps exempt.list up to date through the list_ functions. After
 * each event, exempt_reconcile() publishes the list if it is complete.
 */
#include <string.h>

#include "common/ctl_policy.h"
#include "weaved/kube/api/watch_loop.h"
#include "weaved/kube/exempt.h"
#include "weaved/kube/pipes/netcfgpipe.h"
#include "weaved/kube/policy/cluster.h"

static struct {
	struct watcher *watcher; /* NULL until the guard is on */
	struct policy_exempt list;
	bool listing; /* "list" is being read again, and is incomplete */
} exempt;

static void list_begin(void *);
static void list_end(void *);
static enum watch_result list_put(void *, const json_t *);
static bool list_remove(void *, const json_t *);

static const struct watch_kind kind = {
    .path = "/api/v1/namespaces",
    .plural = "namespaces",
    .fields =
	(const char *const[]){
	    "metadata.annotations." CTL_GUARD_ANNOTATION, NULL},
    .left_out = "its annotation " CTL_GUARD_ANNOTATION " has no effect",
    .max = NAMESPACES_MAX,
    .page_size = 500,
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

/* Returns the namespace's name, or NULL if it is empty or too long. */
static const char *
namespace_name(const json_t *object)
{
	const json_t *name =
	    json_object_get(json_object_get(object, "metadata"), "name");
	size_t len = json_string_length(name);

	return len > 0 && len < sizeof(exempt.list.namespaces[0])
	    ? json_string_value(name)
	    : NULL;
}

/*
 * Lists the namespace if its annotation turns the guard off, and unlists it
 * otherwise.
 */
static enum watch_result
list_put(void *store, const json_t *object)
{
	const json_t *annotations =
	    json_object_get(json_object_get(object, "metadata"), "annotations");
	const char *value = json_string_value(
	    json_object_get(annotations, CTL_GUARD_ANNOTATION));
	struct policy_exempt *list = &exempt.list;

	if (!list_remove(store, object))
		return WATCH_LEFT_OUT;
	if (value == NULL ||
	    (strcmp(value, "no") != 0 && strcmp(value, "false") != 0))
		return WATCH_CHANGED;
	if (list->n == EXEMPT_MAX)
		return WATCH_LEFT_OUT;
	strlcpy(list->namespaces[list->n++], namespace_name(object),
	    sizeof(list->namespaces[0]));
	return WATCH_CHANGED;
}

/* Returns false if the name is invalid; an unlisted name is no error. */
static bool
list_remove(void *store, const json_t *object)
{
	struct policy_exempt *list = &exempt.list;
	const char *name = namespace_name(object);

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
exempt_reconcile(void)
{
	if (watcher_synced(exempt.watcher) && !exempt.listing)
		netcfgpipe_publish(
		    POLICY_EXEMPT, &exempt.list, sizeof(exempt.list));
}

void
exempt_start(void)
{
	if (exempt.watcher == NULL)
		exempt.watcher =
		    watch_loop_new(&kind, NULL, NULL, NULL, exempt_reconcile);
}
