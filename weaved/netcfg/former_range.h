/* The pods that were attached before ipalloc-range changed. */
#ifndef NETCFG_FORMER_RANGE_H
#define NETCFG_FORMER_RANGE_H

#include "common/cause.h"

/*
 * Sets a warning if the bridge has an address of a former range, and pods of
 * that range may need it as their gateway. Otherwise clears the warning.
 */
void former_range_warn(struct reason *warning);

#endif
