/* What kubeapi.c shares with the server's threads (kubeapi_server.c). */
#ifndef LIB_KUBE_KUBEAPI_INTERNAL_H
#define LIB_KUBE_KUBEAPI_INTERNAL_H

#include <pthread.h>

#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/kube/kubeapi_tls.h"

#define NODES_MAX 4096
#define EVENTS_MAX 16384

struct node {
	char name[64];
	char address[16];
	/* its annotations */
	char bridge[16], host[64], scope[16], covers[8], exempt[200];
	char further[4];
	const char *more; /* see kubeapi_node_has(), or NULL */
	bool available;
	bool gone;
	unsigned version;
};

struct kubeapi {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	SSL_CTX *_Atomic tls;
	struct host *host;
	char account[160];
	char token[64];
	struct node nodes[NODES_MAX];
	size_t nnodes;
	struct node events[EVENTS_MAX];
	size_t nevents;
	unsigned version; /* highest resource version of any node */
	struct objects *objects;
	json_t *pod_events; /* by their paths; NULL before the first */
	json_t *map;
	unsigned map_version;
	enum kubeapi_fault fault;
	unsigned generation; /* connections of an older generation are closed */
	bool paused;
	_Atomic unsigned expiries; /* calls of kubeapi_expire_token() */
	_Atomic unsigned losses; /* calls of kubeapi_lose_etcd() */
	unsigned counts[KUBEAPI_COUNTS];
	void (*on_put)(void *);
	void *on_put_arg;
};

/* Gives the node a new version, and tells the watches. Needs the lock. */
void kubeapi_node_changed(struct kubeapi *api, struct node *node);

#endif
