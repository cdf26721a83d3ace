/* What the engine reports of hosts that are gone, evicted or missing. */
#include "regress/unit/engine/engine_fixture.h"

#define HOUR 3600000
#define LEAVING_MS 10000

SPY(engine_addrbook_drop, uint64_t peer);
SPY(engine_recv, void *arg, struct imsg *imsg);
SPY(mesh_forget_failures, struct mesh *mesh, uint64_t peer);

FAKE(void, mesh_show, const struct mesh *mesh, uint32_t parts, mesh_emit emit,
    void *arg, uint64_t at)
{
	const struct ctl_connection list[] = {
	    {.peer = PEER, .address = "192.0.2.2:6783"},
	    {.peer = OTHER, .address = "192.0.2.3:6783"}};

	emit(arg, CTL_CONNECTION, &list[0], sizeof(*list));
	emit(arg, CTL_CONNECTION, &list[1], sizeof(*list));
}

static void
evict(uint64_t peer, bool evicted)
{
	DELIVER(engine_gone_handle_eviction, IMSG_EVICTED, 0,
	    &(struct imsg_evicted){peer, evicted});
}

static void
leave(uint64_t peer)
{
	DELIVER(engine_gone_left, IMSG_LEFT, 0, &peer);
}

static unsigned
missing_after(uint64_t ms)
{
	engine_gone_findings(now += ms);
	return findings();
}

static unsigned
departed(void)
{
	engine_gone_show(CTL_SHOW_CONNECTIONS);
	return take(&rows[CTL_DEPARTED]);
}

TEST(host_with_pods_is_missed_for_an_hour)
{
	peers[0] = PEER;
	engine_gone_record_pod(PEER);
	engine_gone_record_pod(PEER);
	ATF_CHECK_EQ(0, missing_after(HOUR));
	peers[0] = 0;
	ATF_CHECK_EQ(1, missing_after(HOUR));
	ATF_CHECK_STREQ(
	    "02:00:00:00:00:02(nick)", finding_detail(CAUSE_PODS_UNREACHABLE));
	ATF_CHECK_EQ(0, departed());
	ATF_CHECK_EQ(0, missing_after(1));
	for (uint64_t i = 0; i < 9; i++)
		engine_gone_record_pod(PEER + i);
	ATF_CHECK_EQ(5, missing_after(1));
}

TEST(removal_ends_the_warning_about_that_host_alone)
{
	engine_gone_record_pod(PEER);
	engine_gone_record_pod(OTHER);
	engine_gone_on_removal(PEER);
	ATF_CHECK_EQ(1, missing_after(1));
	ATF_CHECK_STREQ(
	    "02:00:00:00:00:03(nick)", finding_detail(CAUSE_PODS_UNREACHABLE));
}

TEST(host_that_has_left_is_listed_until_it_rejoins)
{
	engine_gone_record_pod(PEER);
	leave(PEER);
	peers[0] = PEER;
	missing_after(LEAVING_MS);
	peers[0] = 0;
	ATF_CHECK_EQ(0, missing_after(LEAVING_MS));
	engine_gone_show(CTL_SHOW_STATUS);
	ATF_CHECK_EQ(1, departed());
	peers[0] = PEER;
	missing_after(1);
	ATF_CHECK_EQ(0, departed());
}

TEST(evicted_host_is_listed_with_its_address_until_it_is_admitted)
{
	const struct ipaddr addr = IPADDR4(0xc0000202);

	engine_gone_record_pod(PEER);
	evict(PEER, true);
	ATF_CHECK_EQ(1, calls("engine_addrbook_drop"));
	ATF_CHECK_EQ(0, missing_after(1));
	ATF_CHECK_EQ(1, departed());
	ATF_CHECK_EQ(0,
	    memcmp(&addr, LAST_ROW(CTL_DEPARTED, ctl_departed)->addr,
		sizeof(addr)));
	evict(PEER, false);
	ATF_CHECK_EQ(0, calls("engine_addrbook_drop"));
	ATF_CHECK_EQ(0, missing_after(1));
	ATF_CHECK_EQ(0, departed());
}

TEST(full_table_replaces_only_departed_hosts)
{
	for (uint64_t i = 0; i < MESH_PEERS_MAX; i++)
		engine_gone_record_pod(OTHER + i);
	engine_gone_record_pod(PEER);
	leave(PEER);
	evict(PEER, true);
	ATF_CHECK_EQ(1, calls("engine_recv"));
	ATF_CHECK_EQ(0, departed());
	leave(OTHER + 7);
	leave(PEER);
	ATF_CHECK_EQ(1, departed());
	ATF_CHECK_EQ(PEER, LAST_ROW(CTL_DEPARTED, ctl_departed)->peer);
}

TEST(host_flaps_from_its_fourth_departure_until_it_stays)
{
	static struct finding_slot slot;

	engine_last_seen_record(0, now);
	for (unsigned i = 1; i <= 4; i++) {
		engine_last_seen_record(PEER, now += 50000);
		engine_last_seen_findings(&slot, now);
		finding_commit(&slot);
		ATF_CHECK_EQ(i / 4, findings());
	}
	engine_last_seen_findings(&slot, now + 60000);
	finding_commit(&slot);
	ATF_CHECK_EQ(0, findings());
}
