#include <sys/param.h>

#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/multicast/listeners.h"

#define GROUP 0xef010203
#define PEER 5
#define UID 77
#define PROBE (SNOOP_SLOW_STEPS * SNOOP_STEP) /* ms */

enum {
	QUERY = 0x11,
	JOIN_V1,
	JOIN_V2 = 0x16,
	LEAVE,
	JOIN = 0x22
};

static struct snoop snoop;
static struct listeners listeners;
static uint8_t message[LISTENERS_MESSAGE_MAX];
static uint64_t now = 1000;
/* whether a pod is a member of GROUP, and how many queries it will miss */
static bool member;
static unsigned losses;
/* how long the member takes to answer, and when it will; 0 if not asked */
static uint64_t slowness, answer_due;

static bool
receive(uint8_t type, uint32_t group, bool local)
{
	uint8_t data[50] = {
	    1, 0, 0x5e, [12] = 8, 0, 0x45, 0, 0, 36, [22] = 1, 2};
	struct frame frame = {data, sizeof(data)};

	data[34] = type;
	be32enc(data + 30, group);
	/* IGMPv3: one record, which excludes no source */
	be32enc(data + 38, type == JOIN ? 1 : group);
	data[42] = 2;
	be32enc(data + 46, group);
	frame_decode(&frame);
	return snoop_frame(&snoop, &frame, local, now);
}

static bool asked;
static unsigned queries;
static uint32_t longest; /* time to answer */

static void
query(bool ipv6, uint32_t delay, uint64_t at)
{
	asked |= !ipv6;
	queries++;
	longest = MAX(longest, delay);
}

/* Returns false if GROUP was not wanted at some time. */
static bool
run(uint64_t ms)
{
	bool wanted = true;

	for (uint64_t end = now + ms; now < end; now += 100) {
		asked = false;
		snoop_tick(&snoop, query, now);
		wanted &= snoop.state != CTL_SNOOPING_ON || snoop.n > 0;
		if (asked && losses > 0)
			losses--;
		else if (asked && member && answer_due == 0)
			answer_due = now + slowness;
		if (answer_due != 0 && now >= answer_due) {
			receive(slowness > 0 ? JOIN_V1 : JOIN, GROUP, true);
			answer_due = 0;
		}
	}
	return wanted;
}

static void
begin(void)
{
	member = true;
	losses = SNOOP_QUERIES - 1;
	snoop_start(&snoop, now);
	ATF_REQUIRE(run(PROBE));
	ATF_REQUIRE_EQ(CTL_SNOOPING_ON, snoop.state);
}

TEST(lost_reports_and_stalls_lose_no_listener)
{
	begin();
	losses = SNOOP_QUERIES;
	ATF_CHECK(run(600000));
	losses = SNOOP_QUERIES - 1;
	receive(LEAVE, GROUP, true);
	now += 3600000;
	ATF_CHECK(run(600000));
	member = false;
	ATF_CHECK(!run(2 * SNOOP_INTERVAL + 5000));
}

TEST(leaves_of_other_groups_do_not_hasten_the_end)
{
	begin();
	member = false;
	for (int i = 0; i < 20; i++) {
		receive(LEAVE, GROUP, true);
		receive(JOIN, GROUP + 1, true);
		receive(LEAVE, GROUP + 1, true);
		run(100);
	}
	ATF_CHECK_EQ(2, snoop.n);
	run(5000);
	ATF_CHECK_EQ(0, snoop.n);
}

TEST(probe_outlasts_an_igmpv1_listener)
{
	slowness = 10000;
	member = true;
	snoop_start(&snoop, now);
	ATF_CHECK(run(PROBE));
	member = false;
	ATF_REQUIRE(!run(3 * SNOOP_INTERVAL));
	member = true; /* but its report is lost */
	snoop_probe(&snoop, now);
	ATF_CHECK(run(PROBE));
	ATF_CHECK(snoop.state == CTL_SNOOPING_ON && snoop.n == 1);
}

/* That listener has kept silent, because it heard the other's reports. */
TEST(leave_with_igmpv2_waits_for_an_igmpv1_listener)
{
	begin();
	slowness = 10000;
	receive(JOIN_V2, GROUP, true);
	receive(JOIN, GROUP, true);
	receive(LEAVE, GROUP, true);
	ATF_CHECK(run(2 * PROBE));
}

TEST(many_leaves_cause_few_queries)
{
	begin();
	for (uint32_t i = 1; i < SNOOP_GROUPS_MAX; i++)
		receive(JOIN, GROUP + i, true);
	queries = 0;
	for (uint32_t i = 0; i < SNOOP_GROUPS_MAX; i++)
		receive(LEAVE, GROUP + i, true);
	ATF_CHECK(run(5000));
	ATF_CHECK_EQ(SNOOP_QUERIES, queries);
	ATF_CHECK_EQ(1, snoop.n);
}

/* Such a query would let listeners postpone their answers to the last one. */
TEST(no_slow_query_during_a_probe)
{
	begin();
	now = snoop.periodic_due - 500;
	snoop_probe(&snoop, now);
	longest = 0;
	run(PROBE);
	ATF_CHECK(longest > 0 && longest < SNOOP_STEP);
}

TEST(too_many_groups_mean_all)
{
	begin();
	for (uint32_t i = 0; i < SNOOP_GROUPS_MAX; i++)
		receive(JOIN, GROUP + i * 7 % SNOOP_GROUPS_MAX, true);
	run(100);
	ATF_CHECK_EQ(CTL_SNOOPING_ON, snoop.state);
	receive(JOIN, GROUP - 1, true);
	run(100);
	ATF_CHECK_EQ(CTL_SNOOPING_FULL, snoop.state);
	queries = 0;
	snoop_probe(&snoop, now);
	run(PROBE);
	ATF_CHECK_EQ(0, queries);
	while (snoop.state == CTL_SNOOPING_FULL)
		ATF_REQUIRE(run(100));
	ATF_CHECK_EQ(CTL_SNOOPING_LEARNING, snoop.state);
	ATF_CHECK(run(300000));
	ATF_CHECK(snoop.state == CTL_SNOOPING_ON && snoop.n == 1);
}

TEST(reports_pass_only_towards_routers)
{
	begin();
	ATF_CHECK(
	    !receive(JOIN, GROUP, true) && !receive(JOIN, GROUP + 1, false));
	ATF_CHECK_EQ(1, snoop.n);
	ATF_CHECK(receive(QUERY, 0, false));
	ATF_CHECK(receive(JOIN, GROUP, true) && !receive(JOIN, GROUP, false));
	ATF_CHECK(receive(QUERY, 0, true) && receive(JOIN, GROUP, false));
	member = false;
	ATF_CHECK(run(SNOOP_ROUTER_TIME));
	member = true;
	ATF_CHECK(run(PROBE));
	ATF_CHECK_EQ(CTL_SNOOPING_ON, snoop.state);
}

TEST(no_queries_beside_a_router)
{
	begin();
	receive(QUERY, 0, true);
	receive(LEAVE, GROUP, true);
	losses = 1;
	run(SNOOP_ROUTER_TIME);
	ATF_CHECK_EQ(1, losses);
}

static uint64_t uid = UID;

static uint64_t
uid_of(uint64_t peer)
{
	return uid;
}

/* Returns true if PEER is then spared a group that it has not joined. */
static bool
spared(uint64_t serial, size_t cut)
{
	size_t len = listeners_encode(message, &snoop, UID, serial, now);

	if (serial != 0)
		listeners_receive(
		    &listeners, PEER, uid, message, len - cut, now);
	listeners_sweep(&listeners, uid_of, now);
	ATF_CHECK(listeners_want(&listeners, PEER, ipaddr_from_ipv4(GROUP)));
	return !listeners_want(&listeners, PEER, ipaddr_from_ipv4(GROUP + 1));
}

TEST(uncertain_announcements_mean_all)
{
	begin();
	ATF_CHECK(!spared(0, 0));
	ATF_CHECK(spared(2, 0));
	ATF_CHECK(spared(1, 1)); /* an older one is ignored */
	ATF_CHECK(!spared(3, 1));
	ATF_CHECK(spared(4, 0));
	now += LISTENERS_LIFETIME;
	ATF_CHECK(!spared(0, 0));
	ATF_CHECK(spared(5, 0));
	uid++;
	ATF_CHECK(!spared(0, 0) && !spared(6, 0));
}

/* Passes on PEER's announcement, cut to len bytes. Returns true if stored. */
static bool
stored(uint64_t process, uint64_t serial, size_t len)
{
	listeners_encode(message, &snoop, process, serial, now);
	return listeners_receive(
		   &listeners, PEER, process, message, len, now) != NULL;
}

TEST(announcement_without_whole_header_is_ignored)
{
	ATF_CHECK(!stored(UID, 1, LISTENERS_HEADER - 1));
	ATF_CHECK(stored(UID, 1, LISTENERS_HEADER));
}

TEST(restarted_peer_may_begin_with_a_lower_serial)
{
	ATF_REQUIRE(stored(UID, 9, LISTENERS_HEADER));
	ATF_CHECK(!stored(UID, 1, LISTENERS_HEADER));
	ATF_CHECK(stored(UID + 1, 1, LISTENERS_HEADER));
}

/* Otherwise each query of a router would cause a broadcast. */
TEST(only_first_query_of_a_router_is_announced)
{
	begin();
	for (int local = 0; local < 2; local++)
		for (int repeated = 0; repeated < 2; repeated++) {
			snoop.changed = false;
			receive(QUERY, 0, local);
			ATF_CHECK_EQ(!repeated, snoop.changed);
		}
}

TEST(rumour_of_a_router_matters_only_soon_after_the_start)
{
	for (int late = 0; late < 2; late++) {
		snoop = (struct snoop){0};
		snoop_start(&snoop, now);
		now += SNOOP_ROUTER_TIME - 1 + late;
		snoop.changed = false;
		snoop_router_rumour(&snoop, now);
		ATF_CHECK_EQ(!late, snoop.changed);
		ATF_CHECK_EQ(!late, receive(JOIN, GROUP, false));
	}
}
