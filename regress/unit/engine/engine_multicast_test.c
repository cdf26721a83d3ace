/*
 * Multicast snooping in the engine: when it queries and announces, which copies
 * of a frame it drops, and what it shows.
 */
#include <sys/endian.h>

#include <netinet/in.h>

#include "regress/unit/engine/engine_fixture.h"
#include "weaved/engine/multicast/listeners.h"
#include "weaved/engine/overlay/workers.h"

#define GROUP 0xef010203
#define UNHEARD 0xef010204
#define ALL_HOSTS 0xe0000001
#define FAR 0x020000000004
#define STATE_AT 16 /* offset of the state in an announcement */

enum {
	DATA,
	JOIN = 0x16,
	LEAVE,
	RARP
};

static struct settings *const set = &engine.parent_conf.set;
static uint64_t routes = 1, settled_at, overflows, first_uid = 100;
static uint64_t behind; /* the peer that the next hop relays to, or 0 */
static uint64_t relayed; /* the peer that PEER does not reach directly, or 0 */
static uint64_t flooded, pruned; /* the counters as last shown */
static bool rejoining;
static unsigned announced; /* the state in the last announcement */
static uint32_t query_source; /* the last one that was not 0 */

SPY(workers_wake, struct mesh *mesh);
SPY_AS(uint64_t, mesh_routes_version, routes, 0, const struct mesh *mesh);
SPY_AS(
    uint64_t, mesh_routes_settled_at, settled_at, 0, const struct mesh *mesh);
SPY_AS(uint64_t, overlay_local_overflows, overflows, 0,
    const struct overlay *overlay);
SPY_AS(bool, mesh_is_rejoining, rejoining, false, const struct mesh *mesh,
    uint64_t at);
SPY_AS(uint64_t, mesh_peer_uid, first_uid + peer, 0, const struct mesh *mesh,
    uint64_t peer);
SPY_AS(uint64_t, mesh_next_hop, peer, PEERNAME_UNKNOWN, const struct mesh *mesh,
    uint64_t peer);

FAKE(bool, mesh_any_behind, const struct mesh *mesh, uint64_t source,
    uint64_t hop, bool (*test)(void *, uint64_t), void *arg)
{
	return behind != 0 && test(arg, behind);
}

FAKE(bool, mesh_any_relayed, const struct mesh *mesh, uint64_t source,
    bool (*test)(void *, uint64_t), void *arg)
{
	return source == PEER && relayed != 0 && test(arg, relayed);
}

FAKE(void, mesh_each_peer, const struct mesh *mesh,
    void (*emit)(void *, uint64_t, const char *, uint32_t), void *arg)
{
	for (size_t i = 0; i < 2 && peers[i] != 0; i++)
		emit(arg, peers[i], "", 3);
}

FAKE(void, mesh_multicast_send, struct mesh *mesh, const uint8_t *data,
    size_t len)
{
	spy_record("announce");
	announced = data[STATE_AT];
}

FAKE(void, overlay_inject, struct overlay *overlay, const uint8_t *data,
    size_t len, uint64_t at)
{
	const bool ipv4 = data[12] == 8;

	spy_record(ipv4 ? "query4" : "query6");
	if (ipv4 && be32dec(data + 26) != 0)
		query_source = be32dec(data + 26);
}

FAKE(void, engine_emit, void *arg, uint32_t type, const void *row, size_t len)
{
	const struct ctl_counter *counter = row;

	keep(&rows[type], 0, row, len);
	if (type == CTL_COUNTER &&
	    strcmp(counter->name, "multicast.flooded") == 0)
		flooded = counter->value;
	if (type == CTL_COUNTER &&
	    strcmp(counter->name, "multicast.pruned") == 0)
		pruned = counter->value;
}

/* Returns the number of announcements in that time. */
static unsigned
run(uint64_t ms)
{
	for (const uint64_t end = now + ms; now < end; now += 50)
		engine_multicast_tick(now);
	return calls("announce");
}

/* Runs until this host knows its groups, and has announced them. */
static void
start(void)
{
	set->multicast_snooping = true;
	run((SNOOP_SLOW_STEPS + 3) * SNOOP_STEP);
	ATF_REQUIRE_EQ(CTL_SNOOPING_ON, announced);
}

static const struct frame *
make_frame(uint8_t kind, uint32_t group, uint64_t first, uint64_t last)
{
	static uint8_t data[50] = {1, 0, 0x5e, [14] = 0x45, 0, 0, 36, [22] = 1};
	static struct frame frame;

	data[3] = (group >> 16) & 0x7f;
	be16enc(data + 4, (uint16_t)group);
	be16enc(data + 12, kind == RARP ? 0x8035 : 0x0800);
	data[23] = kind == DATA ? IPPROTO_UDP : IPPROTO_IGMP;
	be32enc(data + 30, group);
	data[34] = kind;
	be32enc(data + 38, group);
	frame = (struct frame){data, sizeof(data), first, last};
	frame_decode(&frame);
	return &frame;
}

static bool
snoop(uint8_t kind, uint32_t group, uint64_t from)
{
	return engine_multicast_snoop(make_frame(kind, group, from, 0), now);
}

/* Returns true if OTHER gets the data of this source and group. */
static bool
wanted(uint64_t source, uint32_t group, bool relays)
{
	return engine_multicast_wanted(
	    make_frame(DATA, group, source, OTHER), relays);
}

/* The peer announces one group, or none if that is 0. */
static void
receive(uint64_t peer, uint32_t group, bool knows_router)
{
	static uint8_t data[LISTENERS_MESSAGE_MAX];
	static struct snoop theirs;
	static uint64_t serial;

	theirs.n = group != 0;
	theirs.groups[0].addr = ipaddr_from_ipv4(group);
	theirs.any_router_until = knows_router ? UINT64_MAX : 0;
	engine_multicast_receive(peer, data,
	    listeners_encode(data, &theirs, first_uid + peer, ++serial, now),
	    now);
}

TEST(host_is_silent_until_it_may_snoop)
{
	receive(PEER, GROUP, true);
	ATF_CHECK_EQ(0, run(2 * LISTENERS_INTERVAL));
	ATF_CHECK_EQ(UINT64_MAX, engine_multicast_tick(now));
	ATF_CHECK(snoop(JOIN, GROUP, SELF));
	set->multicast_snooping = true;
	engine.tcp_fd = -1;
	ATF_CHECK_EQ(0, run(1000));
	engine.tcp_fd = 0;
	rejoining = true;
	ATF_CHECK_EQ(0, run(1000));
	ATF_CHECK_EQ(0, calls("query4") + calls("query6"));
	rejoining = false;
	ATF_CHECK_EQ(1, run(50));
	ATF_CHECK_EQ(CTL_SNOOPING_LEARNING, announced);
	ATF_CHECK_EQ(2, calls("query4"));
	ATF_CHECK_EQ(1, calls("query6"));
	ATF_CHECK(!snoop(JOIN, GROUP, SELF));
}

TEST(queries_come_from_the_last_addresses_of_the_pods)
{
	set->multicast_snooping = true;
	run(SNOOP_STEP);
	ATF_CHECK_EQ(0xc0000008, query_source);
	set->ipalloc_range = (struct subnet){POD(0), 24};
	run(SNOOP_STEP);
	ATF_CHECK_EQ(POD(254), query_source);
	run(SNOOP_STEP);
	ATF_CHECK_EQ(POD(253), query_source);
}

TEST(each_change_is_announced_twice_and_then_periodically)
{
	start();
	snoop(JOIN, GROUP, SELF);
	ATF_CHECK_EQ(1, run(50));
	ATF_CHECK_EQ(1, run(2000));
	ATF_CHECK_EQ(0, run(LISTENERS_INTERVAL - 2000));
	ATF_CHECK_EQ(1, run(2000));
	routes++;
	ATF_CHECK_EQ(2, run(2000));
	set->multicast_snooping = false;
	ATF_CHECK_EQ(2, run(2 * LISTENERS_INTERVAL));
	ATF_CHECK_EQ(CTL_SNOOPING_OFF, announced);
}

TEST(announcements_are_rate_limited)
{
	unsigned n = 0;

	start();
	for (uint32_t i = 0; i < 100; i++) {
		snoop(JOIN, GROUP + i, SELF);
		n += run(50);
	}
	/* Two a second for five seconds, and a burst. */
	ATF_CHECK_MSG(n >= 10 && n <= 15, "%u", n);
}

TEST(host_learns_again_if_a_report_may_be_lost)
{
	start();
	snoop(RARP, GROUP, PEER);
	snoop(DATA, GROUP, SELF);
	ATF_CHECK_EQ(0, run(50));
	snoop(RARP, GROUP, SELF);
	run(50);
	ATF_CHECK_EQ(CTL_SNOOPING_LEARNING, announced);
	start();
	overflows++;
	run(50);
	ATF_CHECK_EQ(CTL_SNOOPING_LEARNING, announced);
}

TEST(new_host_believes_a_peer_that_knows_a_router)
{
	start();
	engine_multicast_receive(PEER, (const uint8_t *)"", 1, now);
	receive(PEER, GROUP, false);
	ATF_CHECK_EQ(0, run(50));
	receive(PEER, GROUP, true);
	run(50);
	ATF_CHECK_EQ(CTL_SNOOPING_ROUTER, announced);
}

TEST(worker_wakes_the_main_thread_only_for_a_change)
{
	start();
	engine.lanes = 1;
	snoop(JOIN, UNHEARD, SELF);
	run(50);
	engine.lanes = 2;
	snoop(JOIN, UNHEARD, SELF);
	ATF_CHECK_EQ(0, calls("workers_wake"));
	snoop(JOIN, GROUP, SELF);
	ATF_CHECK_EQ(1, calls("workers_wake"));
	run(50);
	snoop(LEAVE, GROUP, SELF);
	ATF_CHECK_EQ(1, calls("workers_wake"));
}

TEST(arrival_of_a_guest_wakes_the_main_thread_only_with_snooping)
{
	engine.lanes = 2;
	engine_multicast_guest_arrived(0);
	ATF_CHECK_EQ(0, calls("workers_wake"));
	start();
	engine.lanes = 2;
	engine_multicast_guest_arrived(0);
	ATF_CHECK_EQ(1, calls("workers_wake"));
}

TEST(copy_goes_only_towards_listeners)
{
	run(50);
	receive(OTHER, GROUP, false);
	ATF_CHECK(wanted(PEER, GROUP, false));
	ATF_CHECK(wanted(PEER, ALL_HOSTS, false));
	ATF_CHECK(!wanted(PEER, UNHEARD, true));
	receive(OTHER, 0, false);
	receive(FAR, GROUP, false);
	behind = FAR;
	ATF_CHECK(wanted(PEER, GROUP, true));
	ATF_CHECK(!wanted(PEER, GROUP, false));
	ATF_CHECK(!wanted(PEER, UNHEARD, true));
}

TEST(any_relay_gets_the_group_while_routes_are_uncertain)
{
	receive(OTHER, 0, false);
	receive(FAR, GROUP, false);
	relayed = FAR;
	ATF_CHECK(!wanted(PEER, GROUP, true));
	failing = "mesh_next_hop";
	ATF_CHECK(wanted(PEER, GROUP, true));
	failing = "";
	settled_at = now + 500;
	ATF_CHECK_EQ(settled_at, engine_multicast_tick(now));
	ATF_CHECK(!wanted(PEER, GROUP, false));
	ATF_CHECK(wanted(PEER, GROUP, true));
	ATF_CHECK(!wanted(SELF, GROUP, true));
	ATF_CHECK(wanted(PEER, GROUP, true));
	ATF_CHECK(!wanted(PEER, UNHEARD, true));
	ATF_CHECK_EQ(UINT64_MAX, engine_multicast_tick(settled_at));
	ATF_CHECK(!wanted(PEER, GROUP, true));
}

TEST(peer_gets_all_groups_after_it_restarts_or_falls_silent)
{
	run(50);
	receive(OTHER, 0, false);
	first_uid++;
	routes++;
	run(50);
	ATF_CHECK(wanted(PEER, GROUP, false));
	receive(OTHER, 0, false);
	engine_multicast_tick(now + LISTENERS_LIFETIME - LISTENERS_INTERVAL);
	ATF_CHECK(!wanted(PEER, GROUP, false));
	engine_multicast_tick(now + LISTENERS_LIFETIME);
	ATF_CHECK(wanted(PEER, GROUP, false));
}

TEST(status_has_a_row_for_each_group_and_each_flooded_host)
{
	peers[0] = PEER;
	peers[1] = OTHER;
	receive(PEER, GROUP, false);
	engine_multicast_show(CTL_SHOW_STATUS);
	ATF_CHECK_EQ(0, take(&rows[CTL_COUNTER]) + take(&rows[CTL_MULTICAST]));
	engine_multicast_show(CTL_SHOW_COUNTERS);
	ATF_CHECK_EQ(3, take(&rows[CTL_COUNTER]));
	ATF_CHECK_EQ(0, take(&rows[CTL_MULTICAST]));
	engine_multicast_show(CTL_SHOW_MULTICAST);
	ATF_CHECK_EQ(0, take(&rows[CTL_COUNTER]));
	ATF_CHECK_EQ(3, take(&rows[CTL_MULTICAST]));
	ATF_CHECK_EQ(OTHER, LAST_ROW(CTL_MULTICAST, ctl_multicast)->peer);
	start();
	receive(OTHER, 0, false);
	engine_multicast_show(CTL_SHOW_MULTICAST);
	ATF_CHECK_EQ(1, take(&rows[CTL_MULTICAST]));
	ATF_CHECK_EQ(PEER, LAST_ROW(CTL_MULTICAST, ctl_multicast)->peer);
}

TEST(counters_count_flooded_hosts_and_dropped_copies)
{
	peers[0] = OTHER;
	engine_multicast_show(CTL_SHOW_COUNTERS);
	ATF_CHECK_EQ(2, flooded);
	receive(OTHER, 0, false);
	wanted(PEER, GROUP, false);
	engine_multicast_show(CTL_SHOW_COUNTERS);
	ATF_CHECK_EQ(1, flooded);
	ATF_CHECK_EQ(1, pruned);
}
