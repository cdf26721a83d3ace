/*
 * For "host-ranges: kubernetes": makes the table (ipc/ranges.h) from
 * the nodes. A node's range is its podCIDR, and an annotation has its daemon's
 * peer ID and host key. The parent saves the table, and passes it to the
 * engine.
 */
#ifndef KUBE_HOST_RANGES_H
#define KUBE_HOST_RANGES_H

#include "weaved/kube/nodes/nodes.h"
#include "weaved/weaved.h"

/* reconcile() is called when host_ranges_pending() has become false. */
void host_ranges_start(const struct imsg_conf *conf, const struct nodes *nodes,
    void (*reconcile)(void));
/* Returns the value for our annotation, which is empty without that setting. */
const char *host_ranges_identity(void);
/* Call this when the nodes have changed. */
void host_ranges_update(void);
/*
 * Returns true until the first table is sent. The parent passes it to the
 * engine before it handles any later message.
 */
bool host_ranges_pending(void);

#endif
