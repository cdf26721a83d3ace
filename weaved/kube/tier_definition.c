/*
 * Most clusters lack ClusterNetworkPolicies, and then answer 404 for them. But
 * so can a server that is starting. The definition tells the two apart.
 */
#include <string.h>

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

/* A definition with only other versions than ours has nothing for us. */
static enum watch_result
list_put(void *store, const json_t *object)
{
	const json_t *versions = json_object_get(
	    json_object_get(object, "status"), "storedVersions");

	definition.listed = false;
	for (size_t i = 0; i < json_array_size(versions); i++) {
		const char *name =
		    json_string_value(json_array_get(versions, i));

		definition.listed |=
		    name != NULL && strcmp(name, "v1alpha2") == 0;
	}
	definition.exists = definition.listed;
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
    .fields = (const char *const[]){"status.storedVersions", NULL},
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
