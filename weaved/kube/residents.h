/*
 * The pods that run on this node and are not on the host's network, as the API
 * server lists them. Each must have a port in our bridge. A pod without one got
 * its network from another plugin, so weaved neither encrypts its packets nor
 * isolates it. This code does no I/O; times are in milliseconds.
 */
#ifndef KUBE_RESIDENTS_H
#define KUBE_RESIDENTS_H

#include "common/ctl.h"
#include "common/ctl_policy.h"
#include "weaved/kube/watch.h"

#define RESIDENTS_MAX 1024 /* a bridge has room for 1,023 ports */
/*
 * A pod that has just ended is still listed for a moment. So a port must be
 * missing in two surveys, which are at least this far apart.
 */
#define RESIDENTS_SOON_MS 5000
#define RESIDENTS_AGAIN_MS 60000 /* interval while no pod is in doubt */

struct residents;

/* Pass this to watcher_new(), with a struct residents as "store". */
extern const struct watch_kind residents_watch;

/* "node" is the name of our own node. Returns NULL if there is no memory. */
struct residents *residents_new(const char *node);
void residents_free(struct residents *residents);
/* Returns when the bridge's ports must be surveyed, or UINT64_MAX. */
uint64_t residents_due(const struct residents *residents);
/*
 * A survey: call residents_begin() before asking for the ports,
 * residents_port() with each of them, and residents_end() if these were all.
 */
void residents_begin(struct residents *residents, uint64_t now);
void residents_port(struct residents *residents, const struct ctl_port *port);
void residents_end(struct residents *residents);
/* Sets *warning to the pods without a port, or to CAUSE_NONE. */
void residents_warn(const struct residents *residents, struct reason *warning);

#endif
