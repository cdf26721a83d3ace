/* Finds the namespaces that lack default deny, and the others' open ports. */
#ifndef KUBE_POLICY_DEFAULT_DENY_H
#define KUBE_POLICY_DEFAULT_DENY_H

#include "weaved/kube/policy/explain.h"

/* Answers CTL_NAMESPACES. Returns false if there is no memory. */
bool default_deny_list(struct cluster *cluster, explain_row *row, void *arg);

#endif
