#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/multicast/listeners.h"

#define GROUP 0xef010203
#define PEER 5
#define UID 77

enum {
	QUERY = 0x11,
	JOIN = 0x16,
	LEAVE
};

static struct snoop snoop;
static struct listeners listeners;
static uint8_t message[LISTENERS_MESSAGE_MAX];
static uint64_t now = 1000;
/* whether a pod is a member of GROUP, and how many queries it will miss */
static bool member;
static unsigned losses;

static bool
receive(uint8_t type, uint32_t group, bool local)
{
	uint8_t data[42] = {
	    1, 0, 0x5e, [12] = 8, 0, 0x45, 0, 0, 28, [22] = 1, 2};
	struct frame frame = {data, sizeof(data)};

	data[34] = type;
	inet_put32(data + 30, group);
	inet_put32(data + 38, group);
	frame_decode(&frame);
	return snoop_frame(&snoop, &frame, local, now);
}

static bool asked;

static void
query(struct ipaddr group, uint32_t delay, uint64_t at)
{
	asked |= ipaddr_is_ipv4(group) &&
	    (ipaddr_ipv4(group) == 0 || ipaddr_ipv4(group) == GROUP);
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
		else if (asked && member)
			receive(JOIN, GROUP, true);
	}
	return wanted;
}

static void
begin(void)
{
	member = true;
	losses = 1000 / SNOOP_LEARN_PAUSE + 1; /* the first second */
	snoop_start(&snoop, now);
	ATF_REQUIRE(run(2000));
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
	ATF_CHECK(run(5000));
	ATF_CHECK_EQ(CTL_SNOOPING_ON, snoop.state);
}

/* A Linux bridge stops querying when it gets a query from 0.0.0.0. */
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
