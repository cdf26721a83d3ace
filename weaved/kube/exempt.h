/*
 * Watches the cluster's namespaces for the annotation that exempts their pods
 * from the guard, and reports them to netcfg, through the parent.
 */
#ifndef KUBE_EXEMPT_H
#define KUBE_EXEMPT_H

#include "common/cause.h"
#include "weaved/dispatch.h"
#include "weaved/kube/api.h"

void exempt_init(struct api *api);
/* Call this when the service account has been read. */
void exempt_settle(void);
/* See watcher_warn(). */
void exempt_warn(struct reason *stuck, struct reason *ignored);
/* IMSG_KUBE_GUARD: starts the watch, or reports the namespaces again. */
dispatch_handler exempt_handle_guard;

#endif
