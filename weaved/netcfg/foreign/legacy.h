/*
 * Rules that iptables-legacy made. The kernel keeps them apart from those of
 * nftables, as one block for each table, which can only be replaced as a whole.
 */
#ifndef NETCFG_FOREIGN_LEGACY_H
#define NETCFG_FOREIGN_LEGACY_H

#include <stdbool.h>

#include "weaved/netcfg/foreign/foreign_rules.h"

/*
 * Opens a socket and finds out which tables exist, because the sandbox forbids
 * that later.
 */
void legacy_open(void);
/*
 * Call this if the table "filter" has appeared since the start. Takes over the
 * socket.
 */
void legacy_appeared(int fd);
/*
 * Like weave_rules_remove(), removes the rules that Weave Net left.
 * Returns true if rules were removed.
 *
 * A host that drops forwarded packets by default needs Weave Net's chains to
 * accept those for pods. So on such a host, unless "all" is true, Weave Net's
 * last rule for the bridge stays, and accepts instead of dropping.
 */
bool legacy_remove_weave(const char *bridge, bool all);
/*
 * Adds a warning to "found" if the chain FORWARD drops what is needed. Returns
 * true if the host has this chain; the kernel reports no changes of it.
 */
bool legacy_scan(
    const struct foreign_needs *needs, struct reason found[FOREIGN_KINDS]);

#endif
