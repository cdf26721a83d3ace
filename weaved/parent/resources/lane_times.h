/*
 * Tells the engine how long its threads have run and have waited for a CPU,
 * because its sandbox has no /proc. See engine/overlay/lane_load.h.
 */
#ifndef PARENT_RESOURCES_LANE_TIMES_H
#define PARENT_RESOURCES_LANE_TIMES_H

#include "weaved/privsep/dispatch.h"

dispatch_handler lane_times_handle; /* for IMSG_LANE_TIMES from the engine */

#endif
