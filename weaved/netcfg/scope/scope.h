/* Routes traffic between nodes through the overlay; scope.c explains how. */
#ifndef NETCFG_SCOPE_SCOPE_H
#define NETCFG_SCOPE_SCOPE_H

#include <stdbool.h>

#include "weaved/ipc/policy.h"
#include "weaved/weaved.h"

/*
 * changed() is called when the finding has changed. report() tells kube whether
 * the kernel has all that the setting needs.
 */
void scope_init(void (*changed)(void), void (*report)(bool ready));
/* Call this when the bridge is up. With pod-to-pod, it removes everything. */
void scope_configure(const struct imsg_conf *conf);
/* Takes a message that policy_valid() has accepted. */
void scope_take_nodes(const struct policy_nodes *message);
/* Returns false, with the reason, while a new pod could send unencrypted. */
bool scope_admits_pods(struct reason *why);
void scope_links_changed(void);
void scope_erase(void);

#endif
