/*
 * Watches the cluster's namespaces for the annotation that exempts their pods
 * from the guard, and reports them to netcfg.
 */
#ifndef KUBE_EXEMPT_H
#define KUBE_EXEMPT_H

/* Starts the watch, unless it runs already. */
void exempt_start(void);

#endif
