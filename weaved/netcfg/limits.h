/*
 * Warns before the host reaches a limit of the kernel beyond which pods fail
 * without a clear error: ports of the bridge, neighbours, tracked connections.
 */
#ifndef NETCFG_LIMITS_H
#define NETCFG_LIMITS_H

#include <stdbool.h>
#include <stdint.h>

#include "weaved/weaved.h"

#define LIMITS_POLL_MS 5000 /* the kernel reports no changes of these numbers */

enum limit {
	LIMIT_PORTS,
	LIMIT_NEIGHBOURS,
	LIMIT_NEIGHBOURS6,
	LIMIT_CONNTRACK,
	LIMITS
};

struct usage {
	uint32_t used;
	uint32_t max; /* 0 if unknown or unlimited */
	bool high; /* set by limits_warn() */
};

/*
 * Opens netlink sockets. Call this before the sandbox forbids it. Without them,
 * the limits stay unknown.
 */
void limits_open(void);
/* Queries "used" and "max" of all limits except LIMIT_PORTS. */
void limits_read(struct usage usage[LIMITS]);
/*
 * Writes a warning or CAUSE_NONE for each limit. A warning
 * begins at 80 % of its limit and ends below 70 %, so that it does not flicker.
 */
void limits_warn(struct usage usage[LIMITS], struct reason found[LIMITS]);

#endif
