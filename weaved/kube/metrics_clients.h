/* Tells netcfg the addresses of all nodes, which may read the metrics. */
#ifndef KUBE_METRICS_CLIENTS_H
#define KUBE_METRICS_CLIENTS_H

#include "weaved/kube/core/nodes.h"

void metrics_clients_nodes_changed(void);
/* Sends the addresses if they have changed, and if metrics are on. */
void metrics_clients_send(const struct nodes *nodes);
/* Makes metrics_clients_send() send them to a new netcfg. */
void metrics_clients_repeat(void);

#endif
