/*
 * Multicast snooping (RFC 4541): a group's frames go only to the hosts that
 * have a listener.
 *
 * Each host learns its own groups (this file): it is the querier of its bridge,
 * and reads the reports that come from the TAP. It announces these groups to
 * all peers (listeners.h). Frames still follow the routes of broadcasts, but
 * skip each next hop behind which no host wants them. So a host that knows
 * nothing floods, and old and new hosts can relay for each other.
 *
 * Silence is no proof that nobody listens. Whenever a report may have been lost
 * or never sent, the host probes: it asks for all multicast and queries again,
 * until the slowest listener has had time to answer. The occasions:
 *
 * Ports (netcfg/multicast.c notices these)
 *  1. A port joins the bridge with memberships, as a moved virtual machine
 *     does. Only a pod's port that comes up for the first time has none. If the
 *     guest follows its port later, the engine notices its RARP, or that its
 *     MAC address has moved here.
 *  2. A port forwards again after it, or the bridge, was down or detached.
 *  3. netcfg starts, and so may have missed any of this.
 * Queues and filters (netcfg/multicast.c too, except for 5)
 *  4. The TAP's queue has overflowed.
 *  5. The engine's queue behind the TAP has overflowed.
 *  6. A firewall of the host has dropped a query or a report. If it goes on,
 *     it drops the new queries too, and so the probe lasts.
 *  7. The guard has refused a report.
 * Listeners
 *  8. The engine starts, or snooping is switched on.
 *  9. A router has fallen silent. While it was there, we sent no queries.
 * 10. The table of groups was full, and has refused reports.
 *
 * A listener's leave, or its silence after a periodic query, starts a probe
 * for that group alone: it stays until SNOOP_QUERIES more are unanswered.
 * Timeouts count steps, not time, so that a stalled daemon forgets no group.
 */
#ifndef ENGINE_MULTICAST_SNOOP_H
#define ENGINE_MULTICAST_SNOOP_H

#include "common/ctl.h"
#include "weaved/engine/multicast/igmp.h"

#define SNOOP_GROUPS_MAX 1024 /* with more, the host gets all multicast */
#define SNOOP_QUERIES 3 /* that many in a row must be lost to lose a listener */
#define SNOOP_INTERVAL 60000 /* between periodic queries, ms */
#define SNOOP_STEP 1000 /* between the queries of a probe, ms */
/*
 * Steps from the first query until silence counts, if a listener may use
 * IGMPv1. Such a listener takes up to 10 s, whatever the query demands.
 */
#define SNOOP_SLOW_STEPS 12
/* How long a router is remembered, ms. Routers query every 125 s. */
#define SNOOP_ROUTER_TIME 300000

/* Sends a general query to the bridge, to be answered within "delay" ms. */
typedef void snoop_query(bool ipv6, uint32_t delay, uint64_t now);

/* Times are in ms. */
struct snoop {
	enum ctl_snooping state;
	bool changed; /* there is something to announce; the caller clears it */
	unsigned learning; /* steps left until the groups are known */
	unsigned queries[2]; /* left to send for IPv4 and IPv6, one a step */
	uint64_t started, periodic_due, step_due;
	uint64_t router_until; /* a router is on this host's bridge */
	uint64_t any_router_until; /* a router is on any host's bridge */
	uint64_t full_until; /* the table has refused a group recently */
	size_t n;
	struct snoop_group {
		struct ipaddr addr;
		bool silent; /* no report since the last periodic query */
		/* A listener with IGMPv1 may have suppressed its reports. */
		bool slow;
		uint8_t steps; /* unless 0, steps left until it is removed */
	} groups[SNOOP_GROUPS_MAX]; /* sorted by address */
};

void snoop_start(struct snoop *snoop, uint64_t now);
/* Call this if a report may have been lost, and then snoop_tick(). */
void snoop_probe(struct snoop *snoop, uint64_t now);
/*
 * Reads a frame from the bridge ("local") or from a peer. Returns false if it
 * must not pass between the two. Call snoop_tick() if snoop->changed is set, or
 * snoop->step_due has changed.
 */
bool snoop_frame(
    struct snoop *snoop, const struct frame *frame, bool local, uint64_t now);
/* Call this when a peer says that the mesh has a multicast router. */
void snoop_router_rumour(struct snoop *snoop, uint64_t now);
/* Does what is due. Returns when to call again. */
uint64_t snoop_tick(struct snoop *snoop, snoop_query *query, uint64_t now);

#endif
