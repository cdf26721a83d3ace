/* What links.c, which keeps the bridge, shares with exposed.c. */
#ifndef NETCFG_LINKS_LINKS_INTERNAL_H
#define NETCFG_LINKS_LINKS_INTERNAL_H

#include "weaved/netcfg/links/links.h"

struct bridge_port {
	int index;
	bool hairpin;
};

/* A list of links. Only scan_ports() fills in more than "list" and "n". */
struct ports {
	int master; /* interface index of the bridge */
	struct bridge_port *list; /* the ports, and the bridge itself */
	size_t n;
	uint32_t mtu; /* largest MTU of a pod's port, at most MTU_MAX */
	uint32_t usual_mtu; /* the largest up to MTU_DEFAULT, or 0 */
	uint32_t guest_mtu; /* the same for ports that weaved has not made */
	struct netlink_link smallest, largest; /* ports by their MTU, if any */
	bool has_pods; /* a port is none of weaved's own */
	bool has_weave_mtu; /* the MTU of some pod is POD_MTU_WEAVE */
};

struct links {
	struct netlink *netlink;
	struct nl_sock *monitor;
	struct links_conf conf;
	int bridge; /* interface index of the bridge */
	bool made_bridge;
	/* links_setup() has succeeded, so any difference is now damage */
	bool setup_done;
	/* the bridge's routes may have an MTU of their own */
	bool routes_have_mtu;
	/* the bridge and its ports, all already reported to conf.found() */
	struct ports ports;
};

extern struct links links;

/* Exposes the addresses that the bridge has, and tells conf.adopted(). */
void exposed_adopt(void);
/*
 * Adds each exposed address of which the bridge lacks a form. Only logs a
 * failure, because the health check warns of the missing route.
 */
void exposed_restore(void);
/* Adds the range routes, and deletes stale ones. Reads all routes for that. */
void exposed_update_range_routes(void);

#endif
