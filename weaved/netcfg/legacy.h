/*
 * Rules that iptables-legacy made. The kernel keeps them apart from those of
 * nftables, as one block for each table, which can only be replaced as a whole.
 */
#ifndef NETCFG_LEGACY_H
#define NETCFG_LEGACY_H

#include <stdbool.h>

#include "weaved/netcfg/foreign_rules.h"

/*
 * Opens a socket and finds out which tables exist, because the sandbox forbids
 * that later.
 */
void legacy_open(void);
/* Call this if the table "filter" has appeared since. Takes over the socket. */
void legacy_appeared(int fd);
/*
 * Like foreign_rules_remove_weave(), removes the rules that Weave Net left,
 * with one exception: if "all" is false and the host drops forwarded packets by
 * default, the rule that drops packets forwarded to the bridge is changed to
 * accept them instead. If that rule were only removed, the host would still
 * drop these packets, because the chains of Weave Net that accepted them are
 * gone. Returns true if rules were removed.
 */
bool legacy_remove_weave(const char *bridge, bool all);
/*
 * Adds a warning to "found" if the chain FORWARD drops what is needed. Returns
 * true if the host has this chain; the kernel reports no changes of it.
 */
bool legacy_look(
    const struct foreign_needs *needs, struct reason found[HOST_WARNINGS]);

#endif
