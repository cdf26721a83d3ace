/*
 * Follows the pods' packets through a chain of another program, and through the
 * chains that it jumps to. The rules are from nftables or iptables-legacy.
 */
#ifndef NETCFG_FOREIGN_FOREIGN_WALK_H
#define NETCFG_FOREIGN_FOREIGN_WALK_H

#include "weaved/netcfg/foreign/foreign_parse.h"

/* Bits for what a chain does with the packets from the bridge. */
enum {
	PASSES_BRIDGED = 1, /* it accepts those to other pods */
	PASSES_OUTWARD = 2, /* it accepts all others */
	/* a rule without conditions drops or rejects what was not accepted */
	PASSES_DROPS_OTHERS = 4,
	PASSES_DNS = 8, /* it accepts some packets to port 53 */
	/* a rule rejects packets whatever their link, address and port */
	PASSES_REJECTS_BROADLY = 16
};

struct foreign_walk;

/* Calls foreign_walk_rule() for each rule of the chain, in order. */
typedef void foreign_lister(
    const void *table, const char *chain, struct foreign_walk *walk);

/* Returns the PASSES_ bits of a chain. Its policy is not considered. */
unsigned foreign_walk(
    foreign_lister *list, const void *table, const char *chain);
void foreign_walk_rule(
    struct foreign_walk *walk, const struct foreign_rule *rule);

#endif
