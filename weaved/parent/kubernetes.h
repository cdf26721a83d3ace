/*
 * The parent's part of the Kubernetes support: kube_access.c and kube_member.c.
 * It never parses data from the API server.
 */
#ifndef PARENT_KUBERNETES_H
#define PARENT_KUBERNETES_H

#include "weaved/parent/conf/conf.h"
#include "weaved/parent/resources/spawn.h"
#include "weaved/weaved.h"

/*
 * Opens the service account's files again and sends their descriptors to the
 * kube process, at most once a second. Calls kubernetes_lookup() as often.
 */
void kubernetes_handle_account(struct spawn *kube, const struct conf *conf);
/*
 * If the API server has a name, lets the resolver look it up, so that a silent
 * name server cannot block the kube process. Call kubernetes_resolved() with
 * the answer for the target KUBERNETES_TARGET, or with NULL if none will come.
 */
#define KUBERNETES_TARGET 0
void kubernetes_lookup(void);
void kubernetes_resolved(const struct imsg_resolved *answer);
/*
 * Returns true while IPAM must not give out addresses, because the kube process
 * has not yet reported that this host is in the cluster's list of peers. The
 * peer may have been removed from the list, and then others own its addresses.
 */
bool kubernetes_awaits_membership(const struct conf *conf);
/*
 * Returns how many peers take part in IPAM's first election, or 0 if the number
 * is unknown or not needed.
 */
uint32_t kubernetes_node_count(void);
/*
 * Handles the message in which the kube process says whether this host is in
 * the cluster's list of peers. If it is missing, kube gets IMSG_KUBE_CLEARED
 * once this host has given up the addresses that others may own now.
 */
void kubernetes_handle_member(struct imsg_kube_member *message);

#endif
