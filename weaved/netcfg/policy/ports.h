/*
 * The ports of the bridge, and a table that ties packets to them.
 *
 * A policy isolates a pod's ports, whatever addresses its packets have. But
 * only the table of ruleset.c can see connections, and it cannot see ports.
 * Most packets have an address for which that table has the port's chains
 * anyway. Each other packet of an isolated port gets the port's key as its
 * priority, and is evaluated by that: broadcasts, and packets with link-local,
 * additional or spoofed addresses. Frames that are neither IP nor ARP are
 * dropped.
 */
#ifndef POLICY_PORTS_H
#define POLICY_PORTS_H

#include <stdbool.h>

#include "weaved/netcfg/policy/ruleset.h"

struct netlink;

/* "fresh" is true if the port has appeared since the last scan. */
typedef void ports_listener(const struct policy_port *port, bool fresh);
/*
 * Returns the chains that ruleset.c's table has for this key. The result's
 * "addr" is 0 if they are not known.
 */
typedef struct policy_pod ports_chains(uint32_t key);

/*
 * Reads the ports, and calls changed() for each that has come, changed or gone.
 * Returns false if they cannot be read.
 */
bool ports_scan(struct netlink *netlink, const struct ruleset_conf *conf,
    ports_listener *changed);
/* Calls found() for each port of the last scan. */
void ports_list(void (*found)(const struct policy_port *));
bool ports_have(uint32_t key);
/*
 * Brings the table up to date. Writes only the differences, unless "whole" is
 * true or the kernel refuses them.
 */
void ports_write(
    const struct ruleset_conf *conf, ports_chains *chains, bool whole);
/*
 * If the kernel has a table of an earlier process, makes ports_write() add to
 * it. Otherwise ports_write() will make a new one.
 */
void ports_inherit(void);
/* Becomes the owner of that table. Returns false if the kernel refuses. */
bool ports_adopt(void);
/* Removes the table, and forgets the ports. */
void ports_remove(void);

#endif
