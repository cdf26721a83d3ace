/*
 * The pods that run on this node and are not on the host's network, as the API
 * server lists them. Each must have a port in our bridge. A pod without one got
 * its network from another plugin, so weaved neither encrypts its packets nor
 * isolates it. This code does no I/O; times are in milliseconds.
 */
#ifndef KUBE_LOCAL_PODS_H
#define KUBE_LOCAL_PODS_H

#include "common/ctl.h"
#include "common/ctl_policy.h"
#include "weaved/kube/api/watch.h"

#define LOCAL_PODS_MAX 1024 /* a bridge has at most 1,023 ports */
/*
 * A pod that has just ended is still listed for a moment. So a port must be
 * missing in two scans, which are at least this far apart.
 */
#define LOCAL_PODS_SOON_MS 5000
#define LOCAL_PODS_AGAIN_MS 60000 /* scan interval if no port is missing */

struct local_pods;

/* Pass this to watcher_new(), with a struct local_pods as "store". */
extern const struct watch_kind local_pods_watch;

/* "node" is the name of our own node. Returns NULL if there is no memory. */
struct local_pods *local_pods_new(const char *node);
void local_pods_free(struct local_pods *local_pods);
/* Returns when the bridge's ports must be scanned, or UINT64_MAX. */
uint64_t local_pods_due(const struct local_pods *local_pods);
/*
 * A scan: call local_pods_begin() before requesting the ports,
 * local_pods_port() with each port, and local_pods_end() if the list was
 * complete.
 */
void local_pods_begin(struct local_pods *local_pods, uint64_t now);
void local_pods_port(
    struct local_pods *local_pods, const struct ctl_port *port);
void local_pods_end(struct local_pods *local_pods);
/* Sets *warning to the pods without a port, or to CAUSE_NONE. */
void local_pods_warn(
    const struct local_pods *local_pods, struct reason *warning);

#endif
