/* How many lanes the engine gets: the setting "workers" of weaved.conf(5). */
#ifndef PARENT_WORKERS_H
#define PARENT_WORKERS_H

#include "weaved/parent/conf/conf.h"

/*
 * Returns 1 to CTL_LANES_MAX. For "auto" it reads /proc and /sys, so call it
 * before the parent confines itself.
 */
unsigned workers_count(const struct conf *conf);

#endif
