/* Changes the targets, for the operator and for kube. */
#ifndef PARENT_RESOURCES_TARGET_REQUESTS_H
#define PARENT_RESOURCES_TARGET_REQUESTS_H

#include "weaved/parent/resources/targets.h"
#include "weaved/privsep/dispatch.h"

/*
 * Sends a target to the engine. Does nothing before the engine has started,
 * because parent_activate_engine() will send it all targets.
 */
void parent_send_target(const struct target *target);
void parent_send_target_removal(uint32_t target);
/*
 * Drops a target of a removed peer, and calls done() with what is left to do,
 * as in struct ctl_removal_host.
 */
void parent_drop_target(const struct target *target,
    void (*done)(void *arg, uint32_t left), void *arg);
dispatch_handler parent_handle_connect, parent_handle_forget,
    parent_handle_node_add, parent_handle_node_remove;

#endif
