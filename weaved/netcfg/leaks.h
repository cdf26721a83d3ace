/* Notes on packets for the mesh that follow the default route, in clear. */
#ifndef NETCFG_LEAKS_H
#define NETCFG_LEAKS_H

#include "weaved/weaved.h"

/* Sets or ends the notes. An explicit "no" for a setting ends its note. */
void leaks_check(const struct imsg_conf *conf);

#endif
