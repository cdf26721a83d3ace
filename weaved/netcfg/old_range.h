/* The pods that were attached before ipalloc-range changed. */
#ifndef NETCFG_OLD_RANGE_H
#define NETCFG_OLD_RANGE_H

#include "common/cause.h"

/*
 * Returns true, and sets a warning, if the bridge has an address of a previous
 * range that pods may need as their gateway. Otherwise clears the warning.
 * Removes an IPv6 address that no pod needs; the parent removes the IPv4 one.
 */
bool old_range_retire(struct reason *warning);

#endif
