/*
 * Connects multicast snooping (multicast/snoop.h) to overlay and mesh.
 *
 * state.snoop has the groups of this host. It learns them from the reports that
 * engine_multicast_snoop() sees, in answer to send_query(). announce()
 * broadcasts them to all peers. state.listeners has the groups that the peers
 * have announced, and engine_multicast_wanted() drops the copies of a frame
 * that no peer needs.
 *
 * An announcement is due, subject to a rate limit:
 *
 *   - immediately, when state.snoop has changed
 *   - soon after routes have changed
 *   - once more after either of these (state.repeat)
 *   - otherwise every LISTENERS_INTERVAL, unless snooping is off
 */
#include <sys/endian.h>
#include <sys/param.h>

#include <netinet/in.h>
#include <net/ethernet.h>
#include <stddef.h>
#include <string.h>

#include "common/ratelimit.h"
#include "weaved/privsep/child.h"
#include "weaved/engine/engine_internal.h"
#include "weaved/engine/multicast/listeners.h"
#include "weaved/engine/overlay/workers.h"

/* Rate limit for announcements (ratelimit.h), ms. */
#define ANNOUNCE_PAUSE 500
#define ANNOUNCE_CREDIT 2000
/*
 * Broadcasts get lost while routes change, and new peers know nothing. So all
 * hosts announce again after this many ms, plus some for each snooping peer.
 */
#define REPEAT_DELAY 1000
#define REPEAT_PER_PEER 50
#define DUMMY_ADDRESS 0xc0000008 /* 192.0.0.8, of RFC 7600 */

/* Times are in ms. */
static struct {
	struct snoop snoop;
	struct listeners listeners;
	uint64_t serial; /* of our last announcement, 0 before the first */
	uint64_t announce_due, ratelimit;
	bool repeat; /* the next announcement must be repeated soon */
	uint64_t routes_version, sweep_due;
	uint64_t pruned; /* copies of frames that we have not sent */
	uint64_t flooded; /* hosts that get all groups, at the last count */
	uint64_t overflows; /* the last result of overlay_local_overflows() */
	unsigned queries; /* how many were sent for IPv4 */
	bool unsettled; /* peers may disagree about routes */
	/* the last answer of is_path_uncertain() since the last tick */
	struct {
		uint64_t source;
		struct ipaddr group;
		bool uncertain;
	} last;
} state = {.snoop.state = CTL_SNOOPING_OFF, .announce_due = UINT64_MAX};

static snoop_query send_query;

/*
 * Learns from a frame to a group. Returns false if the frame must not pass
 * between bridge and mesh.
 */
bool
engine_multicast_snoop(const struct frame *frame, uint64_t now)
{
	struct snoop *snoop = &state.snoop;
	const uint64_t due = snoop->step_due;
	const bool changed = snoop->changed;
	const bool local = frame->first == engine.conf.peer_id;
	bool pass;

	if (snoop->state == CTL_SNOOPING_OFF)
		return true;
	/* Hypervisors announce a migrated guest by RARP. */
	if (local &&
	    be16dec(frame->data + offsetof(struct ether_header, ether_type)) ==
		ETHERTYPE_REVARP)
		engine_multicast_guest_arrived(now);
	pass = snoop_frame(snoop, frame, local, now);
	/* This may be a worker, and the main thread runs the tick. */
	if (engine.lanes > 1 &&
	    (snoop->changed != changed || snoop->step_due != due))
		workers_wake(engine.mesh, 0);
	return pass;
}

/* A guest keeps its groups when it migrates, and need not report them again. */
void
engine_multicast_guest_arrived(uint64_t now)
{
	if (state.snoop.state == CTL_SNOOPING_OFF)
		return;
	snoop_probe(&state.snoop, now);
	if (engine.lanes > 1)
		workers_wake(engine.mesh, 0);
}

/*
 * Returns true if the peer has announced the group, or gets all groups because
 * it is not known to be in CTL_SNOOPING_ON.
 */
static bool
peer_wants(void *group, uint64_t peer)
{
	return listeners_want(&state.listeners, peer, *(struct ipaddr *)group);
}

/*
 * Returns true if the hop must get the group although no listener is known to
 * be behind it. While routes change, or none leads to the hop, it may be the
 * relay of any listener that the source does not reach directly.
 */
static bool
is_path_uncertain(uint64_t source, uint64_t hop, struct ipaddr group)
{
	if (!state.unsettled &&
	    mesh_next_hop(engine.mesh, hop) != PEER_ID_UNKNOWN)
		return false;
	if (state.last.source != source ||
	    !ipaddr_equal(state.last.group, group))
		state.last.uncertain =
		    mesh_any_relayed(engine.mesh, source, peer_wants, &group);
	state.last.source = source;
	state.last.group = group;
	return state.last.uncertain;
}

/*
 * Returns true if the next hop, frame->last, must get its copy of a flooded
 * frame. frame->first is the host at which the frame entered the mesh. The copy
 * is needed in each of these cases:
 *
 *   - the frame is no data for a group that snooping tracks
 *   - the hop itself wants the group
 *   - the hop "relays" the frame, and a peer behind it wants the group, or may
 *     want it (is_path_uncertain())
 */
bool
engine_multicast_wanted(const struct frame *frame, bool relays)
{
	struct ipaddr group;

	if (!igmp_data_group(frame, &group) || peer_wants(&group, frame->last))
		return true;
	if (relays && is_path_uncertain(frame->first, frame->last, group))
		return true;
	if (relays &&
	    mesh_any_behind(
		engine.mesh, frame->first, frame->last, peer_wants, &group))
		return true;
	state.pruned++;
	return false;
}

static uint64_t
uid_of(uint64_t peer)
{
	return mesh_peer_uid(engine.mesh, peer);
}

void
engine_multicast_receive(
    uint64_t peer, const uint8_t *data, size_t len, uint64_t now)
{
	const struct listener *entry = listeners_receive(
	    &state.listeners, peer, uid_of(peer), data, len, now);

	if (entry != NULL && entry->knows_router &&
	    state.snoop.state != CTL_SNOOPING_OFF)
		snoop_router_rumour(&state.snoop, now);
}

void
engine_multicast_handle_probe(void *arg, struct imsg *imsg)
{
	snoop_probe(&state.snoop, proc_now());
	engine_tick();
}

/*
 * Returns the source address for an IPv4 query: one of the last two host
 * addresses of the pods' subnet. Firewalls admit these, and a real querier wins
 * the election against them. The two alternate, because a pod ignores a query
 * from its own address.
 */
static uint32_t
next_query_source(void)
{
	const struct settings *set = &engine.parent_conf.set;
	const struct subnet pods = set->ipalloc_subnet.len != 0
	    ? set->ipalloc_subnet
	    : set->ipalloc_range;
	uint32_t broadcast, last;

	if (pods.len == 0)
		return DUMMY_ADDRESS;
	broadcast = pods.addr | (uint32_t)(UINT64_C(0xffffffff) >> pods.len);
	last = broadcast - 1;
	return state.queries++ % 2 == 0 ? last : last - 1;
}

/*
 * IPv4 needs two queries. A snooping switch does not regard the sender of a
 * query from 0.0.0.0 as a querier (RFC 4541, 2.1.1). But a pod with rp_filter
 * drops a query from any other source to which it has no route.
 */
static void
send_query(bool ipv6, uint32_t delay, uint64_t now)
{
	const uint64_t mac = ctl_daemon_mac(engine.conf.peer_id);
	uint8_t data[IGMP_QUERY_MAX];

	if (ipv6) {
		overlay_inject(engine.overlay, data,
		    igmp_query_ipv6(data, mac, delay), now);
		return;
	}
	overlay_inject(engine.overlay, data,
	    igmp_query_ipv4(data, mac, next_query_source(), delay), now);
	overlay_inject(engine.overlay, data,
	    igmp_query_ipv4(data, mac, INADDR_ANY, delay), now);
}

static void
announce(uint64_t now)
{
	static uint8_t data[LISTENERS_MESSAGE_MAX];

	mesh_multicast_send(engine.mesh, data,
	    listeners_encode(data, &state.snoop, uid_of(engine.conf.peer_id),
		++state.serial, now));
	ratelimit_spend(&state.ratelimit, ANNOUNCE_PAUSE, now);
	if (state.repeat)
		state.announce_due =
		    now + REPEAT_DELAY + REPEAT_PER_PEER * state.listeners.n;
	else if (state.snoop.state != CTL_SNOOPING_OFF)
		state.announce_due = now + LISTENERS_INTERVAL;
	else
		state.announce_due = UINT64_MAX;
	state.repeat = false;
}

/* Starts, stops or runs snooping, and returns when it is due again. */
static uint64_t
tick_snooping(uint64_t now)
{
	const bool on = engine.parent_conf.set.multicast_snooping;
	const uint64_t overflows = overlay_local_overflows(engine.overlay);
	struct snoop *snoop = &state.snoop;

	/* After a restart, only peers can tell whether we have a router. */
	if (on && snoop->state == CTL_SNOOPING_OFF &&
	    !mesh_is_rejoining(engine.mesh, now))
		snoop_start(snoop, now);
	else if (!on && snoop->state != CTL_SNOOPING_OFF)
		*snoop = (struct snoop){CTL_SNOOPING_OFF, .changed = true};
	if (overflows != state.overflows)
		snoop_probe(snoop, now);
	state.overflows = overflows;
	if (snoop->state == CTL_SNOOPING_OFF)
		return UINT64_MAX;
	return snoop_tick(snoop, send_query, now);
}

/* Sweeps the listeners, and schedules an announcement if routes changed. */
static void
follow_routes(uint64_t version, uint64_t now)
{
	const bool changed = version != state.routes_version;

	if (changed || now >= state.sweep_due) {
		listeners_sweep(&state.listeners, uid_of, now);
		state.sweep_due = now + LISTENERS_INTERVAL;
	}
	/* The delay grows with the mesh, because all hosts announce now. */
	if (changed && engine.parent_conf.set.multicast_snooping) {
		state.repeat = true;
		state.announce_due = MIN(state.announce_due,
		    now + REPEAT_PER_PEER * (1 + state.listeners.n));
	}
	state.routes_version = version;
}

static void
announce_if_due(uint64_t now)
{
	if (state.snoop.changed) {
		state.snoop.changed = false;
		state.repeat = true;
		state.announce_due = now;
	}
	/* Postpone an announcement that exceeds the rate limit. */
	if (now >= state.announce_due)
		state.announce_due =
		    now + ratelimit_wait(state.ratelimit, ANNOUNCE_CREDIT, now);
	if (now >= state.announce_due)
		announce(now);
}

uint64_t
engine_multicast_tick(uint64_t now)
{
	const uint64_t version = mesh_routes_version(engine.mesh);
	uint64_t next;

	/* Wait for the TAP, which the parent sends before the TCP socket. */
	if (engine.tcp_fd == -1)
		return UINT64_MAX;
	next = tick_snooping(now);
	follow_routes(version, now);
	announce_if_due(now);
	/* Empty the cache of is_path_uncertain(). */
	state.last.source = PEER_ID_UNKNOWN;
	state.unsettled = now < mesh_routes_settled_at(engine.mesh);
	if (state.unsettled)
		next = MIN(next, mesh_routes_settled_at(engine.mesh));
	return MIN(next, state.announce_due);
}

/* Unless the state is CTL_SNOOPING_ON, the zero group stands for all groups. */
static void
show_row(uint64_t peer, enum ctl_snooping snooping, struct ipaddr group)
{
	struct ctl_multicast row = {peer, .state = snooping};

	memcpy(row.group, group.bytes, sizeof(row.group));
	engine_emit(NULL, CTL_MULTICAST, &row, sizeof(row));
}

/*
 * Counts the peer in state.flooded if it gets all groups. Emits its rows only
 * if the bool at "with_rows" is true.
 */
static void
show_peer(
    void *with_rows, uint64_t peer, const char *nickname, uint32_t version)
{
	const struct listener *entry = listeners_find(&state.listeners, peer);
	enum ctl_snooping snooping =
	    entry == NULL ? CTL_SNOOPING_OFF : entry->state;

	if (snooping != CTL_SNOOPING_ON)
		state.flooded++;
	if (!*(bool *)with_rows)
		return;
	if (snooping != CTL_SNOOPING_ON)
		show_row(peer, snooping, (struct ipaddr){0});
	for (size_t i = 0; entry != NULL && i < entry->ngroups; i++)
		show_row(peer, snooping, entry->groups[i]);
}

void
engine_multicast_show(uint32_t parts)
{
	const struct snoop *snoop = &state.snoop;
	const bool gets_all = snoop->state != CTL_SNOOPING_ON;
	bool with_rows = (parts & CTL_SHOW_MULTICAST) != 0;

	if (!with_rows && (parts & CTL_SHOW_COUNTERS) == 0)
		return;
	state.flooded = gets_all ? 1 : 0;
	if (with_rows && gets_all)
		show_row(engine.conf.peer_id, snoop->state, (struct ipaddr){0});
	for (size_t i = 0; with_rows && i < snoop->n; i++)
		show_row(engine.conf.peer_id, CTL_SNOOPING_ON,
		    snoop->groups[i].addr);
	mesh_each_peer(engine.mesh, show_peer, &with_rows);
	if (parts & CTL_SHOW_COUNTERS) {
		const struct ctl_counter counters[] = {
		    {"multicast.groups", snoop->n},
		    {"multicast.flooded", state.flooded},
		    {"multicast.pruned", state.pruned}};

		for (size_t i = 0; i < sizeof(counters) / sizeof(counters[0]);
		    i++)
			engine_emit(
			    NULL, CTL_COUNTER, &counters[i], sizeof(*counters));
	}
}
