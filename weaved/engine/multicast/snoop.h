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
 * Only unanswered queries end a membership, never time alone, so that a stalled
 * daemon forgets nothing. A host that is in doubt asks for all multicast.
 */
#ifndef ENGINE_MULTICAST_SNOOP_H
#define ENGINE_MULTICAST_SNOOP_H

#include "common/ctl.h"
#include "weaved/engine/multicast/igmp.h"

#define SNOOP_GROUPS_MAX 1024 /* with more, the host gets all multicast */
#define SNOOP_QUERIES 3 /* that many in a row must be lost to lose a listener */
#define SNOOP_INTERVAL 60000 /* between general queries, ms */
#define SNOOP_LEARN_PAUSE 400 /* the same while learning */
#define SNOOP_PROBE_PAUSE 1000 /* between the queries for one group, ms */
/* How long a silent router counts, ms. Routers query every 125 s. */
#define SNOOP_ROUTER_TIME 300000

/* Sends a query to the bridge; see igmp_query(). */
typedef void snoop_query(struct ipaddr group, uint32_t delay, uint64_t now);

/* Times are in ms. */
struct snoop {
	enum ctl_snooping state;
	bool changed; /* there is something to announce; the caller clears it */
	unsigned learning; /* steps left until the groups are known */
	uint64_t started, general_due, probe_due;
	uint64_t router_until; /* a router is on this host's bridge */
	uint64_t any_router_until; /* a router is on any host's bridge */
	uint64_t full_until;
	size_t n;
	struct snoop_group {
		struct ipaddr addr;
		bool silent; /* no report since the last general query */
		uint8_t probes; /* unless 0, steps left until it is removed */
	} groups[SNOOP_GROUPS_MAX]; /* sorted by address */
};

void snoop_start(struct snoop *snoop, uint64_t now);
/*
 * Reads a frame from the bridge ("local") or from a peer. Returns false if it
 * must not pass between the two. Call snoop_tick() if snoop->changed is set, or
 * snoop->probe_due has changed.
 */
bool snoop_frame(
    struct snoop *snoop, const struct frame *frame, bool local, uint64_t now);
/* Call this when a peer says that the mesh has a multicast router. */
void snoop_router_rumour(struct snoop *snoop, uint64_t now);
/* Does what is due. Returns when to call again. */
uint64_t snoop_tick(struct snoop *snoop, snoop_query *query, uint64_t now);

#endif
