/*
 * The smallest network: hosts a and b, where b dials a, with a pod on each.
 */
#ifndef LIB_HOSTS_PAIR_H
#define LIB_HOSTS_PAIR_H

#include "regress/lib/hosts/net.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/traffic/cleartext.h"

#define PAIR_MTU 1376

struct pair {
	struct net *net;
	struct host *a, *b;
	struct pod *x, *y;
};

/*
 * Makes both hosts but starts nothing, so that the test can set options first.
 */
struct pair pair_new(enum net_cipher cipher);
/*
 * Sets host a's options so that its daemon also runs the processes http and
 * kube. For kube, starts a fake API server without objects on host b.
 */
void pair_option_all(struct pair *pair);
/* Does the same for the processes dns and docker, on any host. */
void host_option_containers(struct host *host);
/*
 * Starts both daemons, then adds pods with this MTU. Returns when the pods ping
 * each other.
 */
void pair_start(struct pair *pair, int mtu);
/*
 * Requires that the daemons are connected and the pods ping in both directions.
 */
void pair_require(struct pair *pair);

#endif
