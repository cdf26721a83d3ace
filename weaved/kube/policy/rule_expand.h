/* Turns a rule of a policy into the rows of a pod's chain (see compile.c). */
#ifndef KUBE_POLICY_RULE_EXPAND_H
#define KUBE_POLICY_RULE_EXPAND_H

#include "weaved/kube/policy/cluster.h"

/* Returns true if the value stands for ranges of addresses. */
bool intern_is_networks(const struct intern *intern);
/*
 * Adds a row for each combination of an entry in the rule's list of peers and
 * one in its list of ports. For ingress, this pod is the server, so a named
 * port is replaced by its number in this pod. Returns false if the pod has too
 * many rows.
 */
bool rows_add(const struct cluster *cluster, const struct pod *pod,
    const struct intern *rule, enum direction direction, struct builder *rows);

#endif
