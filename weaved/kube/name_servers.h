/*
 * Finds the cluster's DNS, whose answers count for domainNames unless the
 * setting policy-dns names other servers.
 */
#ifndef KUBE_NAME_SERVERS_H
#define KUBE_NAME_SERVERS_H

#include <stdbool.h>

/* Starts the watch, unless it runs. reconcile() is called after each answer. */
void name_servers_watch(void (*reconcile)(void));
/* Returns true once the API server has answered, or has failed to. */
bool name_servers_are_known(void);
bool name_servers_exist(void);
/* Sends netcfg the addresses if they have changed. */
void name_servers_send(void);

#endif
