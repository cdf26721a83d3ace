/*
 * Tells netcfg the addresses of all nodes, which may read the metrics. Until
 * the API server has listed the nodes, these are the addresses that the last
 * kube process has saved. The file has one address on each line.
 */
#ifndef KUBE_METRICS_CLIENTS_H
#define KUBE_METRICS_CLIENTS_H

#include "weaved/kube/nodes/nodes.h"

void metrics_clients_init(void);
void metrics_clients_nodes_changed(void);
/* Saves the addresses if they have changed. Sends them if metrics are on. */
void metrics_clients_send(const struct nodes *nodes);

#endif
