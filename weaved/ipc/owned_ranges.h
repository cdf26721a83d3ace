/*
 * The address ranges that this host owns. The engine process sends them to the
 * parent, which sends them to the netcfg process.
 */
#ifndef IPC_OWNED_RANGES_H
#define IPC_OWNED_RANGES_H

#include <stdbool.h>

#include "weaved/weaved.h"

/*
 * Returns true if the ranges are ascending, disjoint and not empty, and there
 * are at most OWNED_RANGES_MAX.
 */
bool owned_ranges_ok(const struct imsg_owned_ranges *local);

#endif
