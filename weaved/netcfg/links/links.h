/*
 * The links of the host: the bridge, the TAP and the other ports. Missing links
 * are made; existing ones are adopted, whoever made them.
 */
#ifndef NETCFG_LINKS_LINKS_H
#define NETCFG_LINKS_LINKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/addr.h"
#include "common/ctl.h"
#include "common/net/netlink.h"
#include "weaved/netcfg/links/in_use.h"
#include "weaved/weaved.h"

/*
 * A periodic check that reads all routes skips one round for this many of them,
 * so that a large table costs no more CPU time than a small one.
 */
#define LINKS_ROUTES_PER_ROUND 10000

struct links_conf {
	/* this host's peer ID, used as the bridge's MAC address */
	uint64_t peer_id;
	uint32_t mtu; /* MTU of new pods */
	/* "mtu" follows the host's link; see underlay_mtu() */
	bool mtu_auto;
	/* the setting "mtu" is not given; see choose_mtu() */
	bool mtu_default;
	uint32_t guest_mtu; /* see struct imsg_next_boot */
	bool encrypted;
	struct ipaddr listen;
	char bridge[16];
	char tap[16];
	struct ctl_expose exposed[CTL_EXPOSE_MAX];
	size_t nexposed;
	struct subnet range; /* IPAM's range; len is 0 without one */
	struct ip6map ip6map;
	bool adopt; /* expose the addresses that the bridge already has */
	/* called once for the bridge and for each of its ports */
	void (*found)(int index);
	/*
	 * called for each address that the bridge already has, if the field
	 * "adopt" is true
	 */
	void (*adopted)(const struct ctl_expose *address);
};

/* Opens netlink sockets. Call this before the sandbox forbids it. */
bool links_open(void);
struct netlink *links_netlink(void);
/* Returns true if this process had to create the bridge, as after a boot. */
bool links_made_bridge(void);
/*
 * Returns a descriptor that becomes readable when links or addresses may have
 * changed.
 */
int links_fd(void);
/*
 * Discards all messages waiting at links_fd(). Returns true if the host may
 * have lost or gained an address at which peers can reach it.
 */
bool links_drain(void);

/* Stores the configuration. links_setup() applies it. */
void links_configure(const struct links_conf *conf);
/*
 * Checks that no other kind of device has the bridge's name. If the check
 * fails, returns false with a message in "error".
 */
bool links_check(char error[CTL_CAUSE_MAX]);
/*
 * Applies the configuration. If something fails, returns false with a message
 * in "error".
 */
bool links_setup(char error[CTL_CAUSE_MAX]);
/*
 * Add an address to the bridge, or remove one; links_hide() removes all of them
 * if addr is 0. On failure, both return false with the reason in "why". If
 * links_hide() fails, the address is still there.
 */
bool links_expose(const struct ctl_expose *address, struct reason *why);
bool links_hide(const struct ctl_expose *address, struct reason *why);
/*
 * If the bridge has this address, maybe with another prefix length or other
 * options, sets *present to what it has and returns true.
 */
bool links_find_exposed(
    const struct ctl_expose *address, struct ctl_expose *present);
/*
 * Returns the addresses that the bridge has or will have. The list is valid
 * until another links function is called.
 */
const struct ctl_expose *links_exposed(size_t *n);
/* Finds an address that somebody else has put on the bridge. */
bool links_find_unexposed(struct ctl_expose *address);
/* Returns the number of the bridge's ports. */
uint32_t links_count_ports(void);
/* Returns true if a pod or a virtual machine is attached. */
bool links_has_pods(void);
/*
 * Fills in the members that describe the bridge, and zeroes the others. Returns
 * false if the bridge is not set up.
 */
bool links_describe(struct in_use *in_use);
/*
 * Reports the addresses of the range that are in use behind the bridge; see
 * in_use.h.
 */
bool links_list_in_use(struct subnet range, bool quiet,
    void (*found)(const struct imsg_in_use *address));
/* See in_use_foreign_changed(). */
bool links_foreign_changed(void);
/*
 * Removes the bridge and the pods' links that weaved or Weave Net attached to
 * it.
 */
bool links_erase(struct reason *why);
/*
 * Returns the MTU of new pods. Sets *warning if a port's MTU is too small for
 * what others may send to it, otherwise to CAUSE_NONE.
 */
uint32_t links_mtu(struct reason *warning);
/* Returns the smallest MTU of a pod if new pods get more, otherwise 0. */
uint32_t links_port_mtu(void);
/* See struct imsg_next_boot. */
uint32_t links_guest_mtu(void);
/* Restores and logs whatever somebody has removed since links_setup(). */
void links_repair(void);
/*
 * Does the same for the routes of the bridge's addresses. The caller polls,
 * because a host's other routes can change too often to follow their events.
 */
void links_restore_routes(void);
/* Returns the name of the health check's port. */
const char *links_health_port(char name[IF_NAMESIZE]);
/* Returns true if the link is the port of the health check. */
bool links_is_health_port(const struct netlink_link *link);

#endif
