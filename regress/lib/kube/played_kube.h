/* The test takes the place of the kube process of a real daemon. */
#ifndef LIB_KUBE_PLAYED_KUBE_H
#define LIB_KUBE_PLAYED_KUBE_H

#include "regress/lib/kube/enforced.h"
#include "regress/lib/hosts/takeover.h"

/* Stops the host's kube process, and returns its pipe to netcfg. */
struct node kube_take_over(struct host *host, struct takeover *kube);
/* Isolates this pod and no other. */
void isolate_alone(struct node *node, const struct pod *pod);

#endif
