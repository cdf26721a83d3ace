/* The nodes and pods (enforced.h) that most tests of netcfg's policies use. */
#ifndef LIB_KUBE_POLICY_SCENE_H
#define LIB_KUBE_POLICY_SCENE_H

#include "regress/lib/kube/enforced.h"

/* All pods and nodes listen on these ports. */
#define PORT 80
#define OTHER_PORT 8080

/* Two nodes; a and b are pods of the first one, c is on the second. */
struct scene {
	struct net *net;
	struct node *one, *two;
	struct station *a, *b, *c;
};

struct flow {
	int client, server;
};

struct scene scene_make(bool guarded);
/* The guard is on, as in a new installation. */
struct scene scene_new(void);
/* Starts both nodes without any policy. */
void scene_start(struct scene *it);
/* Gives the pod "a" the chain 1 for ingress, which admits nobody. */
void scene_isolate(struct scene *it);
/*
 * Requires that both TCP and UDP pass if "allowed" is true, and that neither
 * passes if it is false.
 */
void scene_require(const struct scene *it, const struct station *from,
    const struct station *to, uint16_t port, bool allowed);
/* Opens an unused port on the station "to", and connects "from" to it. */
struct flow flow_open(const struct scene *it, const struct station *from,
    const struct station *to, int type);

#endif
