/*
 * The store_ functions keep the list of pods that need a port. A "scan"
 * compares that list with the bridge's ports:
 *
 *  1. local_pods_begin() sets "in_scan" and "port_missing" for each pod.
 *  2. local_pods_port() clears "port_missing" for the pod at that port.
 *  3. local_pods_end() sets "scanned", and raises or resets "misses".
 *
 * A pod that is added during a scan lacks "in_scan", so it waits for the next
 * one. A pod with MISSES_TO_WARN misses causes the warning.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/ipnet.h"
#include "weaved/kube/local_pods.h"
#include "weaved/kube/nodes/nodes.h"
#include "weaved/kube/policy/cluster.h"

#define NAME_LEN 320 /* size of "NAMESPACE/NAME" with NUL, bytes */
#define PORT_NAME_LEN 99 /* a port label keeps this much of a pod's name */
#define MISSES_TO_WARN 2

struct local_pod {
	char name[NAME_LEN];
	struct ipnet addrs[2];
	bool listed; /* the list that is being read has this pod */
	bool port_missing; /* the current scan has not found its port yet */
	bool scanned; /* it has been part of a complete scan */
	bool in_scan; /* it was known when the last scan began */
	unsigned misses; /* consecutive scans without its port */
};

struct local_pods {
	char node[NODE_NAME_MAX];
	struct local_pod *list;
	size_t n;
	uint64_t scan_began; /* when the last scan began, or 0 */
};

static void store_begin(void *);
static void store_end(void *);
static enum watch_result store_put(void *, const json_t *);
static bool store_remove(void *, const json_t *);

const struct watch_kind local_pods_watch = {
    .path = "/api/v1/pods",
    .plural = "pods of this node",
    .fields = (const char *const[]){"metadata.deletionTimestamp",
	"spec.nodeName", "spec.hostNetwork", "status.phase", "status.podIPs",
	"status.containerStatuses.state.running", NULL},
    .left_out = "weaved cannot tell whether that pod has its network",
    .optional = true,
    .max = PODS_MAX,
    .page_size = 500,
    .begin = store_begin,
    .end = store_end,
    .put = store_put,
    .remove = store_remove,
};

struct local_pods *
local_pods_new(const char *node)
{
	struct local_pods *local_pods = calloc(1, sizeof(*local_pods));

	if (local_pods != NULL)
		strlcpy(local_pods->node, node, sizeof(local_pods->node));
	return local_pods;
}

void
local_pods_free(struct local_pods *local_pods)
{
	if (local_pods != NULL)
		free(local_pods->list);
	free(local_pods);
}

static bool
pod_name(const json_t *pod, char text[NAME_LEN])
{
	const json_t *meta = json_object_get(pod, "metadata");
	const char *namespace =
	    json_string_value(json_object_get(meta, "namespace"));
	const char *name = json_string_value(json_object_get(meta, "name"));

	return namespace != NULL && name != NULL &&
	    node_name_valid(namespace) && node_name_valid(name) &&
	    snprintf(text, NAME_LEN, "%s/%s", namespace, name) < NAME_LEN;
}

/*
 * Returns true if the pod runs on our node and needs a port. After a reboot, a
 * pod keeps the phase Running while it waits for its network, so one of its
 * containers must be running, too.
 */
static bool
pod_needs_port(const json_t *pod, const char *own)
{
	const json_t *spec = json_object_get(pod, "spec");
	const json_t *status = json_object_get(pod, "status");
	const json_t *containers = json_object_get(status, "containerStatuses");
	const char *node = json_string_value(json_object_get(spec, "nodeName"));
	const char *phase = json_string_value(json_object_get(status, "phase"));
	bool runs = containers == NULL;

	for (size_t i = 0; i < json_array_size(containers); i++)
		runs |= json_is_object(json_object_get(
		    json_object_get(json_array_get(containers, i), "state"),
		    "running"));
	return runs && node != NULL && strcmp(node, own) == 0 &&
	    phase != NULL && strcmp(phase, "Running") == 0 &&
	    !json_is_true(json_object_get(spec, "hostNetwork")) &&
	    !json_is_string(json_object_get(
		json_object_get(pod, "metadata"), "deletionTimestamp"));
}

static struct local_pod *
find(const struct local_pods *local_pods, const char *name)
{
	for (size_t i = 0; i < local_pods->n; i++)
		if (strcmp(local_pods->list[i].name, name) == 0)
			return &local_pods->list[i];
	return NULL;
}

static void
store_begin(void *store)
{
	struct local_pods *local_pods = store;

	for (size_t i = 0; i < local_pods->n; i++)
		local_pods->list[i].listed = false;
}

static void
store_end(void *store)
{
	struct local_pods *local_pods = store;

	for (size_t i = local_pods->n; i-- > 0;)
		if (!local_pods->list[i].listed)
			local_pods->list[i] = local_pods->list[--local_pods->n];
}

static enum watch_result
store_put(void *store, const json_t *pod)
{
	const json_t *ips =
	    json_object_get(json_object_get(pod, "status"), "podIPs");
	struct local_pods *local_pods = store;
	struct local_pod new = {0}, *known;

	if (!pod_needs_port(pod, local_pods->node)) {
		store_remove(store, pod);
		return WATCH_SAME;
	}
	if (!pod_name(pod, new.name))
		return WATCH_LEFT_OUT;
	for (size_t i = 0; i < 2; i++) {
		const char *ip = json_string_value(
		    json_object_get(json_array_get(ips, i), "ip"));

		if (ip == NULL || !ipnet_parse_address(ip, &new.addrs[i]))
			new.addrs[i] = (struct ipnet){0};
	}
	known = find(local_pods, new.name);
	if (known == NULL)
		known = ARRAY_APPEND(
		    local_pods->list, local_pods->n, LOCAL_PODS_MAX);
	if (known == NULL)
		return WATCH_LEFT_OUT;
	/*
	 * Different addresses mean a new attachment, so reset the pod's state.
	 */
	if (known->name[0] == '\0' ||
	    memcmp(known->addrs, new.addrs, sizeof(new.addrs)) != 0)
		*known = new;
	known->listed = true;
	return WATCH_CHANGED;
}

static bool
store_remove(void *store, const json_t *pod)
{
	struct local_pods *local_pods = store;
	struct local_pod *known;
	char name[NAME_LEN];

	if (!pod_name(pod, name))
		return false;
	if ((known = find(local_pods, name)) != NULL)
		*known = local_pods->list[--local_pods->n];
	return true;
}

/* Returns true until scans have found the pod's port, or missed it enough. */
static bool
is_undecided(const struct local_pod *pod)
{
	return !pod->scanned ||
	    (pod->misses > 0 && pod->misses < MISSES_TO_WARN);
}

uint64_t
local_pods_due(const struct local_pods *local_pods)
{
	for (size_t i = 0; i < local_pods->n; i++)
		if (is_undecided(&local_pods->list[i]))
			return local_pods->scan_began + LOCAL_PODS_SOON_MS;
	return local_pods->n == 0
	    ? UINT64_MAX
	    : local_pods->scan_began + LOCAL_PODS_AGAIN_MS;
}

void
local_pods_begin(struct local_pods *local_pods, uint64_t now)
{
	local_pods->scan_began = now;
	for (size_t i = 0; i < local_pods->n; i++) {
		local_pods->list[i].in_scan = true;
		local_pods->list[i].port_missing = true;
	}
}

/*
 * Returns true if the pod is at this port. The address counts only if the port
 * does not name its pod, as with ports that Weave Net made, because another
 * network may assign the same addresses as we do.
 */
static bool
is_at_port(const struct local_pod *pod, const struct ctl_port *port)
{
	struct ipnet addr;

	if (strchr(port->name, '/') != NULL)
		return strncmp(pod->name, port->name,
			   strcspn(pod->name, "/") + 1 + PORT_NAME_LEN) == 0;
	return ipnet_parse_address(port->address, &addr) &&
	    (ipnet_equal_address(&addr, &pod->addrs[0]) ||
		ipnet_equal_address(&addr, &pod->addrs[1]));
}

void
local_pods_port(struct local_pods *local_pods, const struct ctl_port *port)
{
	for (size_t i = 0; i < local_pods->n; i++)
		if (local_pods->list[i].port_missing &&
		    is_at_port(&local_pods->list[i], port))
			local_pods->list[i].port_missing = false;
}

void
local_pods_end(struct local_pods *local_pods)
{
	for (size_t i = 0; i < local_pods->n; i++) {
		struct local_pod *pod = &local_pods->list[i];

		if (!pod->in_scan)
			continue;
		pod->scanned = true;
		if (!pod->port_missing)
			pod->misses = 0;
		else if (pod->misses < MISSES_TO_WARN)
			pod->misses++;
	}
}

void
local_pods_warn(const struct local_pods *local_pods, struct reason *warning)
{
	const struct local_pod *first = NULL;
	char addr[IPNET_STRLEN] = "no address", more[32] = "";
	size_t n = 0;

	for (size_t i = 0; i < local_pods->n; i++) {
		if (local_pods->list[i].misses != MISSES_TO_WARN)
			continue;
		if (first == NULL)
			first = &local_pods->list[i];
		n++;
	}
	reason_set(warning, CAUSE_NONE);
	if (first == NULL)
		return;
	if (first->addrs[0].family != 0)
		ipnet_format_address(&first->addrs[0], addr);
	if (n > 1)
		snprintf(more, sizeof(more), " and %zu more", n - 1);
	reason_set(warning, CAUSE_PODS_ELSEWHERE,
	    DETAIL("%.160s (%s)%s", first->name, addr, more));
}
