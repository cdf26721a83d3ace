#include "weaved/kube/policy/new_pods.h"

#include <sys/param.h>

#include "common/log.h"
#include "weaved/kube/policy/ip_owner.h"
#include "weaved/kube/policy/object.h"
#include "weaved/kube/policy/pod_ports.h"

void
new_pods_add(struct cluster *cluster, struct pod *pod)
{
	if (cluster->delays_new_pods && pod_is_ours(cluster, pod) &&
	    !pod->host_network)
		pod->arrival = ++cluster->arrived;
}

bool
new_pods_has(const struct cluster *cluster, const struct pod *pod)
{
	return pod->arrival > cluster->released;
}

void
new_pods_want_round(struct new_pods *new_pods, uint64_t now)
{
	if (new_pods->next_deadline == 0)
		new_pods->next_deadline = now + NEW_PODS_WAIT_MS;
}

/* Releases the pods up to this number, and has the compiler unblock them. */
static void
release(struct cluster *cluster, uint32_t last)
{
	const struct pod *pod;

	for (uint32_t i = 0; i < cluster->nslots; i++) {
		struct address *key = cluster->slots[i];

		if (key != NULL && pod_ports_subject(cluster, key, &pod) &&
		    pod != NULL && new_pods_has(cluster, pod))
			address_mark_dirty(cluster, key);
	}
	cluster->released = last;
}

/*
 * Returns when all watchers are refreshed. A list of all pods can take minutes,
 * and has no policies, so a round does not wait for it.
 */
static uint64_t
all_fresh_at(struct watcher *const *watchers, size_t n)
{
	uint64_t at = 0;

	for (size_t i = watcher_must_list(watchers[0]) ? 1 : 0; i < n; i++)
		at = MAX(at, watcher_fresh_at(watchers[i]));
	return at;
}

uint64_t
new_pods_tick(struct new_pods *new_pods, struct cluster *cluster,
    struct watcher *const *watchers, size_t nwatchers, uint64_t now)
{
	const uint64_t fresh_at = all_fresh_at(watchers, nwatchers);

	if (cluster->arrived != new_pods->last)
		new_pods_want_round(new_pods, now);
	if (new_pods->deadline != 0) {
		if (now < MIN(fresh_at, new_pods->deadline))
			return MIN(fresh_at, new_pods->deadline);
		if (now < fresh_at && cluster->released != new_pods->last)
			log_rarely(LOGLEVEL_WARNING,
			    "new pods get the last known network policies, "
			    "because the API server has not confirmed them in %d s",
			    NEW_PODS_WAIT_MS / 1000);
		release(cluster, new_pods->last);
	}
	*new_pods = (struct new_pods){
	    .last = cluster->arrived, .deadline = new_pods->next_deadline};
	if (new_pods->deadline == 0)
		return UINT64_MAX;
	for (size_t i = 0; i < nwatchers; i++)
		watcher_refresh(watchers[i]);
	return new_pods->deadline;
}

static enum watch_result
lookup_put(void *store, const json_t *object)
{
	const char *namespace = object_name(object, "namespace");
	const char *name = object_name(object, "name");

	if (namespace == NULL || name == NULL ||
	    !cluster_awaits_pod(store, namespace, name))
		return WATCH_SAME;
	return pods_watch.put(store, object);
}

static void
lookup_keep_all(void *store)
{
}

static bool
lookup_keep(void *store, const json_t *object)
{
	return false;
}

const struct watch_kind new_pods_lookup = {
    .path = "/api/v1/pods",
    .plural = "pods of this node",
    .fields = pod_fields,
    .left_out = "that pod may get its network late",
    .on_demand = true,
    .max = PODS_MAX,
    .page_size = BINDINGS_MAX,
    .begin = lookup_keep_all,
    .end = lookup_keep_all,
    .put = lookup_put,
    .remove = lookup_keep,
};
