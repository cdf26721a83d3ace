/*
 * Most clusters lack ClusterNetworkPolicies, and then answer 404 for them. But
 * so can a server that is starting. The definition tells the two apart.
 */
#include "weaved/kube/api/watch_loop.h"
#include "weaved/kube/tier_definition.h"

static struct {
	struct watcher *watcher;
	bool exists;
	bool listed; /* the list that is being read has it */
} definition;

static void
list_begin(void *store)
{
	definition.listed = false;
}

static void
list_end(void *store)
{
	definition.exists = definition.listed;
}

/* The versions do not matter: policies that we cannot read still exist. */
static enum watch_result
list_put(void *store, const json_t *object)
{
	definition.exists = definition.listed = true;
	return WATCH_CHANGED;
}

static bool
list_remove(void *store, const json_t *object)
{
	definition.exists = false;
	return true;
}

static const struct watch_kind kind = {
    .path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
    .only = "clusternetworkpolicies.policy.networking.k8s.io",
    .plural = "definitions of resources",
    .fields = (const char *const[]){NULL},
    .left_out = "weaved believes a server that has no cluster policies",
    .optional = true,
    .max = 1,
    .page_size = 1,
    .begin = list_begin,
    .end = list_end,
    .put = list_put,
    .remove = list_remove,
};

void
tier_definition_watch(void (*reconcile)(void))
{
	if (definition.watcher == NULL)
		definition.watcher =
		    watch_loop_new(&kind, NULL, NULL, NULL, reconcile);
}

bool
tier_definition_is_known(void)
{
	return definition.watcher != NULL && watcher_synced(definition.watcher);
}

bool
tier_definition_exists(void)
{
	return definition.exists;
}
