/*
 * What the engine does around IPAM: it starts IPAM, asks for this host's
 * address, and passes ranges and refusals on. The test plays IPAM.
 */
#include "regress/unit/engine/engine_fixture.h"
#include "weaved/engine/mesh/dialer/addrbook.h"
#include "weaved/shared/health.h"

static struct settings *const set = &engine.parent_conf.set;
static const struct ipam_ops *ops;
static struct addrbook book;
static struct ip_range owned[OWNED_RANGES_MAX + 1];
static size_t nowned;
static uint32_t owned_changes, spare;
static bool synced, refused, congested;
static struct ctl_connection failed; /* a connection with a wrong password */

SPY_AS(struct addrbook *, mesh_addrbook, &book, NULL, struct mesh *mesh);
SPY(mesh_set_range, struct mesh *mesh, struct subnet range,
    struct ipnet range6);
SPY(mesh_channel_open, struct mesh *mesh, const struct mesh_channel *channel,
    void *arg);
SPY(engine_gone_record_pod, uint64_t peer);
SPY_AS(bool, child_is_congested, congested, false, void);
SPY_AS(bool, ipam_is_synced, synced, false, const struct ipam *ipam);
SPY_AS(uint64_t, ipam_tick, UINT64_MAX, 0, struct ipam *ipam, uint64_t at);
SPY(ipam_set_remembers, struct ipam *ipam, bool remembers);
SPY(ipam_set_in_use, struct ipam *ipam, const struct ipam_in_use *list,
    size_t n, uint64_t at);
SPY(ipam_allocate, struct ipam *ipam, uint32_t request, enum ipam_asker asker,
    const char *id, struct subnet subnet, uint64_t deadline, uint64_t at);

FAKE(struct ipam *, ipam_new, const struct ipam_conf *conf,
    const struct ipam_ops *given, void *arg, const uint8_t *stored, size_t len,
    const char **damaged, uint64_t at)
{
	ops = given;
	*damaged = NULL;
	return spy_record("ipam_new") ? (struct ipam *)&book : NULL;
}

FAKE(const struct ip_range *, ipam_owned, const struct ipam *ipam, size_t *n,
    uint32_t *changes)
{
	*n = nowned;
	*changes = owned_changes;
	return owned;
}

FAKE(void, ipam_find_spare, const struct ipam *ipam, uint32_t addrs[2],
    uint64_t at)
{
	addrs[0] = spare;
}

FAKE(void, ipam_set_refused, struct ipam *ipam, bool value)
{
	refused = value;
}

FAKE(void, mesh_show, const struct mesh *mesh, uint32_t parts, mesh_emit emit,
    void *arg, uint64_t at)
{
	const struct ctl_cause why = {CAUSE_PASSWORD};

	spy_record("mesh_show");
	emit(arg, CTL_CONNECTION, &failed, sizeof(failed));
	emit(arg, failed.has_peer ? CTL_PATH : CTL_CAUSE, &why, sizeof(why));
}

static uint32_t
answer_to(uint32_t type)
{
	DELIVER(
	    engine_ipam_handle_request, type, 1, &(struct ctl_ip){.addr = 0});
	return LAST_SENT(IMSG_END, reason)->cause;
}

TEST(requests_are_refused_while_ipam_does_not_run)
{
	failing = "ipam_new";
	CHECK_FATAL("no memory", load(engine_ipam_start, ""));
	ATF_CHECK_EQ(CAUSE_IPAM_OFF, answer_to(IMSG_IP_ALLOCATE));
	ATF_CHECK(!engine.leaves);
	engine.mesh = NULL;
	CHECK_FATAL("too early", load(engine_ipam_start, ""));
	ATF_CHECK_EQ(CAUSE_STARTING, answer_to(IMSG_RESET));
	ATF_CHECK(engine.leaves);
}

TEST(host_without_a_range_notes_which_peers_have_pods)
{
	engine_ipam_arp(POD(1), PEER, PEER, false);
	engine_ipam_arp(POD(1), ctl_daemon_mac(PEER), PEER, false);
	engine_ipam_arp(
	    (uint32_t)CTL_TEST_PREFIX << 16 | 1, OTHER, PEER, false);
	ATF_CHECK_EQ(0, calls("engine_gone_record_pod"));
	engine_ipam_arp(POD(1), OTHER, PEER, false);
	ATF_CHECK_EQ(1, calls("engine_gone_record_pod"));
	set->ipalloc_range = (struct subnet){POD(0), 12};
	engine_ipam_arp(POD(1), OTHER, PEER, false);
	ATF_CHECK_EQ(0, calls("engine_gone_record_pod"));
}

static unsigned
allocations(void)
{
	engine_ipam_tick(now);
	return calls("ipam_allocate");
}

TEST(only_a_node_without_the_setting_expose_asks_for_an_address)
{
	load(engine_ipam_start, "");
	ops->hide(NULL, POD(1));
	ATF_CHECK_EQ(0, allocations());
	set->kubernetes = true;
	set->expose.addr = POD(9);
	load(engine_ipam_start, "state");
	ATF_CHECK_EQ(0, allocations());
	set->expose.addr = 0;
	load(engine_ipam_start, "");
	ATF_CHECK_EQ(1, allocations());
	ops->hide(NULL, POD(1));
	ATF_CHECK_EQ(0, allocations());
	ops->answer(NULL, 0, &(struct ipam_answer){.addr = POD(2)});
	ATF_CHECK_EQ(POD(2), LAST_SENT(IMSG_IPAM_HOST, ctl_expose)->addr);
	ops->hide(NULL, POD(2));
	ATF_CHECK_EQ(1, allocations());
}

/* Returns how many messages of that type a tick sends. */
static unsigned
tick_sends(uint32_t type)
{
	take(&sent[type]);
	engine_ipam_tick(now);
	return take(&sent[type]);
}

TEST(parent_is_notified_of_each_change_of_ranges_and_spare_addresses_once)
{
	load(engine_ipam_start, "");
	ATF_CHECK_EQ(1, tick_sends(IMSG_IPAM_OWNED));
	owned_changes++;
	ATF_CHECK_EQ(0, tick_sends(IMSG_IPAM_OWNED));
	nowned = 1;
	owned_changes++;
	congested = true;
	ATF_CHECK_EQ(0, tick_sends(IMSG_IPAM_OWNED));
	congested = false;
	ATF_CHECK_EQ(1, tick_sends(IMSG_IPAM_OWNED));
	ATF_CHECK(!logged("separate ranges"));
	nowned = OWNED_RANGES_MAX + 1;
	for (int i = 0; i < 2; i++) {
		owned_changes++;
		engine_ipam_tick(now);
		ATF_CHECK_EQ(i == 0, logged("separate ranges"));
	}
	ATF_CHECK_EQ(
	    OWNED_RANGES_MAX, LAST_SENT(IMSG_IPAM_OWNED, imsg_owned_ranges)->n);
	spare = POD(5);
	ATF_CHECK_EQ(1, tick_sends(IMSG_IPAM_SPARE));
	ATF_CHECK_EQ(0, tick_sends(IMSG_IPAM_SPARE));
}

TEST(ipam_waits_for_a_dialled_peer_that_refuses_the_password)
{
	load(engine_ipam_start, "");
	failed.state = CTL_FAILED;
	engine_ipam_tick(now);
	ATF_CHECK(!refused);
	failed.outbound = failed.has_peer = 1;
	engine_ipam_tick(now += 500);
	ATF_CHECK(!refused);
	failed.has_peer = 0;
	engine_ipam_tick(now += 500);
	ATF_CHECK(refused);
	/* A scan reads all connections, and so is rare. */
	calls("mesh_show");
	engine_ipam_tick(now + 499);
	synced = true;
	engine_ipam_tick(now + 500);
	ATF_CHECK_EQ(0, calls("mesh_show"));
}
