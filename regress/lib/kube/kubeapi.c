/* The state of the fake API server, and how a test reads and changes it. */
#include <sys/stat.h>

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <atf-c.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/kube/kubeapi_internal.h"

#define LIST_KEY "kube-peers.weave.works/peers"

static void account_write(struct kubeapi *, const char *, const char *);
static void tls_init(struct kubeapi *);
static struct node *node_find(struct kubeapi *, const char *);

/* Replaces the file atomically, as the kubelet does. */
static void
account_write(struct kubeapi *api, const char *name, const char *text)
{
	char path[256], next[256];

	snprintf(path, sizeof(path), "%s/%s", api->account, name);
	snprintf(next, sizeof(next), "%s/.%s", api->account, name);
	net_write_file(next, text);
	ATF_REQUIRE(rename(next, path) == 0);
}

static void
tls_init(struct kubeapi *api)
{
	char ca[KUBEAPI_CA_MAX];

	api->tls = kubeapi_tls_new("test CA", api->host->address, ca);
	account_write(api, "ca.crt", ca);
}

struct kubeapi *
kubeapi_new(struct host *host)
{
	struct kubeapi *api = calloc(1, sizeof(*api));

	ATF_REQUIRE(api != NULL);
	signal(SIGPIPE, SIG_IGN);
	/*
	 * Do not let OpenSSL free its data at exit, because the threads still
	 * use it then.
	 */
	OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
	pthread_mutex_init(&api->lock, NULL);
	pthread_cond_init(&api->changed, NULL);
	api->host = host;
	snprintf(
	    api->account, sizeof(api->account), "%s/account", host->directory);
	ATF_REQUIRE(mkdir(api->account, 0755) == 0 || errno == EEXIST);
	tls_init(api);
	kubeapi_set_token(api, "first-token", true);
	api->version = 10;
	api->objects = objects_new();
	kubeapi_listen(api, host->address);
	return api;
}

void
kubeapi_option(struct kubeapi *api, struct host *host)
{
	host_option(host, "kubernetes", "yes");
	/* Most tests have Nodes without a daemon, which a scope warns about. */
	host_option(host, "encryption-scope", "pod-to-pod");
	host_option(
	    host, "kubernetes-api", "%s:%d", api->host->address, KUBEAPI_PORT);
	host_option(host, "kubernetes-account", "%s", api->account);
}

/* Needs the lock. Returns NULL for an unknown node. */
static struct node *
node_find(struct kubeapi *api, const char *name)
{
	for (size_t i = 0; i < api->nnodes; i++)
		if (strcmp(api->nodes[i].name, name) == 0)
			return &api->nodes[i];
	return NULL;
}

void
kubeapi_node_changed(struct kubeapi *api, struct node *node)
{
	if (api->nevents == EVENTS_MAX)
		abort();
	node->version = ++api->version;
	api->events[api->nevents++] = *node;
}

void
kubeapi_node(struct kubeapi *api, const char *name, const char *address)
{
	struct node *node;

	pthread_mutex_lock(&api->lock);
	node = node_find(api, name);
	if (node == NULL && api->nnodes < NODES_MAX)
		node = &api->nodes[api->nnodes++];
	if (node != NULL) {
		snprintf(node->name, sizeof(node->name), "%s", name);
		if (address != NULL)
			snprintf(node->address, sizeof(node->address), "%s",
			    address);
		node->gone = address == NULL;
		kubeapi_node_changed(api, node);
	}
	pthread_mutex_unlock(&api->lock);
}

void
kubeapi_node_has(struct kubeapi *api, const char *name, const char *json)
{
	struct node *node;

	pthread_mutex_lock(&api->lock);
	if ((node = node_find(api, name)) != NULL) {
		node->more = json;
		kubeapi_node_changed(api, node);
	}
	pthread_mutex_unlock(&api->lock);
}

bool
kubeapi_has_scope(struct kubeapi *api, const char *name)
{
	const struct node *node;
	bool has;

	pthread_mutex_lock(&api->lock);
	node = node_find(api, name);
	has = node->scope[0] != '\0' || node->covers[0] != '\0' ||
	    node->exempt[0] != '\0' || node->further[0] != '\0';
	pthread_mutex_unlock(&api->lock);
	return has;
}

void
kubeapi_set_unavailable(struct kubeapi *api, const char *name)
{
	struct node *node;

	pthread_mutex_lock(&api->lock);
	if ((node = node_find(api, name)) != NULL) {
		node->available = node->gone = false;
		node->bridge[0] = node->host[0] = node->scope[0] =
		    node->covers[0] = node->exempt[0] = node->further[0] = '\0';
		kubeapi_node_changed(api, node);
	}
	pthread_mutex_unlock(&api->lock);
}

bool
kubeapi_has_bridge(struct kubeapi *api, const char *name)
{
	const struct node *node;
	bool has;

	pthread_mutex_lock(&api->lock);
	has = (node = node_find(api, name)) != NULL && node->bridge[0] != '\0';
	pthread_mutex_unlock(&api->lock);
	return has;
}

void
kubeapi_pause(struct kubeapi *api)
{
	pthread_mutex_lock(&api->lock);
	api->paused = true;
	api->generation++;
	pthread_mutex_unlock(&api->lock);
}

void
kubeapi_resume(struct kubeapi *api)
{
	pthread_mutex_lock(&api->lock);
	api->paused = false;
	pthread_mutex_unlock(&api->lock);
}

void
kubeapi_set_fault(struct kubeapi *api, enum kubeapi_fault fault)
{
	pthread_mutex_lock(&api->lock);
	api->fault = fault;
	api->generation++;
	pthread_mutex_unlock(&api->lock);
}

void
kubeapi_set_token(struct kubeapi *api, const char *token, bool written)
{
	pthread_mutex_lock(&api->lock);
	snprintf(api->token, sizeof(api->token), "%s", token);
	api->generation++;
	pthread_mutex_unlock(&api->lock);
	if (written)
		account_write(api, "token", token);
}

void
kubeapi_expire_token(struct kubeapi *api, const char *token)
{
	account_write(api, "token", token);
	pthread_mutex_lock(&api->lock);
	snprintf(api->token, sizeof(api->token), "%s", token);
	api->expiries++;
	pthread_mutex_unlock(&api->lock);
}

void
kubeapi_corrupt_ca(struct kubeapi *api)
{
	char ca[KUBEAPI_CA_MAX];

	SSL_CTX_free(kubeapi_tls_new("another CA", api->host->address, ca));
	account_write(api, "ca.crt", ca);
}

void
kubeapi_renew_ca(struct kubeapi *api)
{
	tls_init(api);
	kubeapi_set_fault(api, KUBEAPI_FINE);
}

struct objects *
kubeapi_objects(struct kubeapi *api)
{
	return api->objects;
}

unsigned
kubeapi_get(struct kubeapi *api, enum kubeapi_count count)
{
	unsigned n;

	pthread_mutex_lock(&api->lock);
	n = api->counts[count];
	pthread_mutex_unlock(&api->lock);
	return n;
}

bool
kubeapi_available(struct kubeapi *api, const char *name)
{
	const struct node *node;
	bool available;

	pthread_mutex_lock(&api->lock);
	available = (node = node_find(api, name)) != NULL && node->available;
	pthread_mutex_unlock(&api->lock);
	return available;
}

json_t *
kubeapi_map(struct kubeapi *api)
{
	json_t *map;

	pthread_mutex_lock(&api->lock);
	map = json_deep_copy(api->map);
	pthread_mutex_unlock(&api->lock);
	return map;
}

unsigned
kubeapi_events(struct kubeapi *api, const char *pod, const char *part)
{
	const char *path, *name, *message;
	unsigned n = 0;
	json_t *event;

	pthread_mutex_lock(&api->lock);
	json_object_foreach(api->pod_events, path, event)
		n += json_unpack(event, "{s:{s:s}, s:s}", "involvedObject",
			 "name", &name, "message", &message) == 0 &&
		    strcmp(name, pod) == 0 && strstr(message, part) != NULL;
	pthread_mutex_unlock(&api->lock);
	return n;
}

void
kubeapi_set_map(struct kubeapi *api, json_t *map)
{
	char version[16];

	pthread_mutex_lock(&api->lock);
	snprintf(version, sizeof(version), "%u", ++api->map_version);
	json_object_set_new(json_object_get(map, "metadata"), "resourceVersion",
	    json_string(version));
	json_decref(api->map);
	api->map = map;
	pthread_mutex_unlock(&api->lock);
}

bool
kubeapi_has_peer(struct kubeapi *api, const char *peer, const char *node)
{
	json_t *map = kubeapi_map(api), *record, *entry;
	const char *text, *is;
	bool found = false;
	size_t i;

	text = json_string_value(json_object_get(
	    json_object_get(json_object_get(map, "metadata"), "annotations"),
	    LIST_KEY));
	record = text == NULL ? NULL : json_loads(text, 0, NULL);
	json_array_foreach(json_object_get(record, "Peers"), i, entry) {
		is = json_string_value(json_object_get(entry, "NodeName"));
		text = json_string_value(json_object_get(entry, "PeerName"));
		found |= text != NULL && strcmp(text, peer) == 0 &&
		    (node == NULL || (is != NULL && strcmp(is, node) == 0));
	}
	json_decref(record);
	json_decref(map);
	return found;
}

void
kubeapi_on_put(struct kubeapi *api, void (*called)(void *arg), void *arg)
{
	pthread_mutex_lock(&api->lock);
	api->on_put_arg = arg;
	api->on_put = called;
	pthread_mutex_unlock(&api->lock);
}

void
kubeapi_lose_etcd(struct kubeapi *api)
{
	api->losses++;
}
