/*
 * Decides how many lanes (data path threads) the engine gets, from the setting
 * "workers" of weaved.conf(5).
 */
#ifndef PARENT_PROCESS_WORKERS_H
#define PARENT_PROCESS_WORKERS_H

#include "weaved/parent/conf/conf.h"

/*
 * Call both functions before the parent is confined: they read /proc and /sys.
 */

/* Returns 1 to CTL_LANES_MAX. */
unsigned workers_count(const struct conf *conf);
/*
 * Returns true if this many lanes may busy-poll: even if all of them polled
 * without a pause, they would use at most half of the cores and of the CPU
 * quota.
 */
bool workers_may_poll(unsigned lanes);

#endif
