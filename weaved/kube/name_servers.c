/*
 * The cluster's DNS is each Service of kube-system that has the name kube-dns
 * or the label k8s-app=kube-dns.
 */
#include <string.h>

#include "weaved/kube/api/watch_loop.h"
#include "weaved/kube/name_servers.h"
#include "weaved/kube/pipes/netcfgpipe.h"

#define SERVICE_NAME_SIZE 64

static struct {
	struct watcher *watcher;
	struct policy_servers list;
	char names[POLICY_SERVERS_MAX]
		  [SERVICE_NAME_SIZE]; /* for each address */
	bool listing; /* "list" is being read again, and is incomplete */
	bool exist; /* the last complete list had an address */
} servers;

static const char *
name_of(const json_t *service)
{
	return json_string_value(
	    json_object_get(json_object_get(service, "metadata"), "name"));
}

static bool
is_dns(const json_t *service)
{
	const char *label = json_string_value(json_object_get(
	    json_object_get(json_object_get(service, "metadata"), "labels"),
	    "k8s-app"));

	return strcmp(name_of(service), "kube-dns") == 0 ||
	    (label != NULL && strcmp(label, "kube-dns") == 0);
}

static void
list_begin(void *store)
{
	servers.list = (struct policy_servers){0};
	servers.listing = true;
}

static void
list_end(void *store)
{
	servers.listing = false;
}

static bool
list_remove(void *store, const json_t *service)
{
	struct policy_servers *list = &servers.list;
	const char *name = name_of(service);

	if (name == NULL || strlen(name) >= SERVICE_NAME_SIZE)
		return false;
	for (size_t i = list->n; i-- > 0;) {
		if (strcmp(servers.names[i], name) != 0)
			continue;
		list->addrs[i] = list->addrs[--list->n];
		list->addrs[list->n] = (struct ipaddr){0};
		memmove(servers.names[i], servers.names[list->n],
		    SERVICE_NAME_SIZE);
	}
	return true;
}

static enum watch_result
list_put(void *store, const json_t *service)
{
	struct policy_servers *list = &servers.list;
	const json_t *ips =
	    json_object_get(json_object_get(service, "spec"), "clusterIPs");
	struct ipaddr addr;

	if (!list_remove(store, service))
		return WATCH_LEFT_OUT;
	for (size_t i = 0; is_dns(service) && i < json_array_size(ips); i++) {
		const char *text = json_string_value(json_array_get(ips, i));

		/* A headless Service has "None". */
		if (text == NULL || !ipaddr_parse(text, &addr) ||
		    !ipaddr_is_unicast(addr))
			continue;
		if (list->n == POLICY_SERVERS_MAX)
			return WATCH_LEFT_OUT;
		list->addrs[list->n] = addr;
		strlcpy(servers.names[list->n++], name_of(service),
		    SERVICE_NAME_SIZE);
	}
	return WATCH_CHANGED;
}

static const struct watch_kind kind = {
    .path = "/api/v1/namespaces/kube-system/services",
    .plural = "services",
    .fields = (const char *const[]){"metadata.labels.k8s-app",
	"spec.clusterIPs", NULL},
    .left_out = "its answers open nothing for domainNames",
    .refill = true,
    .optional = true,
    .max = 10000,
    .page_size = 500,
    .begin = list_begin,
    .end = list_end,
    .put = list_put,
    .remove = list_remove,
};

void
name_servers_watch(void (*reconcile)(void))
{
	if (servers.watcher == NULL)
		servers.watcher =
		    watch_loop_new(&kind, NULL, NULL, NULL, reconcile);
}

bool
name_servers_are_known(void)
{
	return servers.watcher != NULL &&
	    (watcher_synced(servers.watcher) || watcher_stuck(servers.watcher));
}

bool
name_servers_exist(void)
{
	return servers.exist;
}

void
name_servers_send(void)
{
	if (servers.listing)
		return;
	servers.exist = servers.list.n > 0;
	netcfgpipe_publish(POLICY_SERVERS, &servers.list, sizeof(servers.list));
}
