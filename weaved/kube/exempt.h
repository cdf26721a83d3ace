/*
 * Watches the cluster's namespaces for the annotation that exempts their pods
 * from the guard, and reports them to netcfg, through the parent.
 */
#ifndef KUBE_EXEMPT_H
#define KUBE_EXEMPT_H

#include "weaved/dispatch.h"

/* IMSG_KUBE_GUARD: starts the watch, or reports the namespaces again. */
dispatch_handler exempt_handle_guard;

#endif
