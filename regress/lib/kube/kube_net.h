/*
 * A cluster whose first host runs the fake API server. The other hosts are its
 * nodes, and share the range 10.32.0.0/24.
 */
#ifndef LIB_KUBE_KUBE_NET_H
#define LIB_KUBE_KUBE_NET_H

#include "regress/lib/kube/kubeapi.h"

struct kube_net {
	struct net *net;
	struct kubeapi *api;
};

/* The server lists the nodes at once; their daemons do not run yet. */
struct kube_net kube_net_new(size_t nodes);
void kube_net_start(const struct kube_net *it);
bool kube_has_target(struct host *host, const char *address);
/* Returns how many lines of the log have this text. JSON does not count. */
size_t kube_count_log(struct host *host, const char *text);

#endif
