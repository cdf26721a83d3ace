/* When netcfg has the engine query the listeners of multicast again. */
#include "regress/unit/netcfg/bridge_fixture.h"
#include "regress/unit/netcfg/policy/batch_fixture.h"
#include "weaved/netcfg/multicast.h"

static unsigned probes;
static bool has_tables = true;

FAKE(void, child_send, uint32_t type, uint32_t id, const void *data, size_t len)
{
	probes += type == IMSG_MULTICAST_PROBE;
}

FAKE(bool, nft_has_chain, uint8_t family, const char *table, const char *chain)
{
	return has_tables;
}

FAKE(uint64_t, denied_sum_counters, uint8_t family, const char *table,
    const char *set)
{
	return 0;
}

static void
start(void)
{
	static const struct imsg_conf conf = {
	    .set = {.bridge = "weave", .multicast_snooping = true},
	    .tap = "tap"};

	add_port(1);
	multicast_configure(&conf);
	probes = kernel.commits = 0;
}

TEST(failed_listing_causes_probe_and_keeps_known_ports)
{
	start();
	kernel.ports[1].carrier_ups++;
	multicast_update();
	probes = kernel.commits = 0;
	kernel.listing_fails = true;
	multicast_update();
	ATF_CHECK_EQ(1, probes);
	ATF_CHECK_EQ(0, kernel.commits);
	kernel.listing_fails = false;
	multicast_update();
	ATF_CHECK_EQ(1, probes);
}

TEST(poll_restores_removed_tables)
{
	start();
	advance(1000);
	ATF_CHECK_EQ(0, kernel.commits);
	has_tables = false;
	advance(1000);
	ATF_CHECK(kernel.commits > 0);
	ATF_CHECK_EQ(1, probes);
}

TEST(poll_does_not_repeat_refused_tables)
{
	has_tables = false;
	kernel.refusals = 1;
	start();
	advance(1000);
	ATF_CHECK_EQ(0, kernel.commits);
}

TEST(set_follows_the_hairpin_mode_of_ports)
{
	start();
	forget_calls();
	kernel.ports[1].hairpin = true;
	multicast_update();
	add_port(2)->hairpin = true;
	multicast_update();
	CHECK_CALLS("hairpin +8; hairpin +8");
	kernel.ports[1].hairpin = false;
	multicast_update();
	CHECK_CALLS("hairpin -8");
}
