/* Deletes the rules that Weave Net has left in nftables. */
#ifndef NETCFG_FOREIGN_WEAVE_RULES_H
#define NETCFG_FOREIGN_WEAVE_RULES_H

#include <stdbool.h>

/*
 * Removes from the tables filter, nat and mangle Weave Net's chains, the rules
 * that jump to them, and the rules that log and drop what they did not accept.
 * If "all" is true, also removes all other rules about the bridge from FORWARD
 * and INPUT, whoever made them. Returns true if rules were removed.
 */
bool weave_rules_remove(const char *bridge, bool all);

#endif
