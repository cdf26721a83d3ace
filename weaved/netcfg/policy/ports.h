/*
 * A table of the family "bridge" for frames that would get around policies,
 * because the rules in script.c know pods only by their addresses.
 *
 * A pod also accepts packets that are not sent to its own address, such as
 * broadcasts and multicasts. Each copy of such a "stray" packet gets the
 * address of the pod that will receive it as its priority; script.c judges it
 * by that.
 */
#ifndef POLICY_PORTS_H
#define POLICY_PORTS_H

#include <stdbool.h>

#include "weaved/netcfg/policy/script.h"

struct netlink;

/*
 * Makes the table for the ports that the bridge has now, if they have changed
 * or "always" is true.
 */
void ports_update(
    struct netlink *netlink, const struct script_conf *conf, bool always);
/* Says why the kernel has refused the table, or CAUSE_NONE. */
const struct reason *ports_problem(void);
void ports_remove(const char *bridge);

#endif
