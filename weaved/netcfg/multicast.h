/*
 * What multicast needs from the bridge. A table of the family "bridge" keeps
 * hairpin mode from returning a pod's multicast to that pod. With snooping,
 * this module also notices when a report may have been lost, and sends
 * IMSG_MULTICAST_PROBE; engine/multicast/snoop.h lists the occasions.
 */
#ifndef NETCFG_MULTICAST_H
#define NETCFG_MULTICAST_H

#include "weaved/weaved.h"

void multicast_configure(const struct imsg_conf *conf);
/* Call this when links have changed, before they are repaired. */
void multicast_update(void);
/* Does nothing more until multicast_configure(). */
void multicast_stop(void);

#endif
