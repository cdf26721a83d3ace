/* What netcfg makes of the health check's results, with a fake kernel. */
#include <errno.h>
#include <stdio.h>

#include "regress/unit/netcfg/pipe_fixture.h"
#include "weaved/netcfg/health/health.h"
#include "weaved/netcfg/health/routes.h"
#include "weaved/netcfg/links.h"
#include "weaved/shared/health.h"

#define BRIDGE 5
#define MTU 1376
#define BIT(probe) (1u << (probe))

static struct netlink_link port = {
    .index = 7, .master = BRIDGE, .flags = IFF_UP, .mtu = MTU, .hairpin = true};
static struct ctl_expose exposed = {.addr = POD(1), .len = 12};
static bool has_bridge = true;
static uint32_t nports = 1;
static unsigned repairs, opens;
static struct route_faults faults;

FAKE(bool, links_describe, struct in_use *host)
{
	*host = (struct in_use){.bridge = BRIDGE, .tap = "tap"};
	return has_bridge;
}

FAKE(const struct ctl_expose *, links_exposed, size_t *n)
{
	*n = 1;
	return &exposed;
}

FAKE(uint32_t, links_count_ports, void)
{
	return nports;
}

FAKE(bool, links_has_pods, void)
{
	return true;
}

FAKE(int, netlink_list_routes, struct netlink *netlink,
    void (*found)(void *, const struct netlink_route *), void *arg)
{
	return 0;
}

FAKE(int, bridge_delete_neighbour, struct netlink *netlink, int bridge,
    uint32_t addr)
{
	return 0;
}

FAKE(uint32_t, links_mtu, struct reason *warning)
{
	return MTU;
}

FAKE(struct route_faults, health_check_routes, int bridge,
    const struct settings *set)
{
	return faults;
}

/* There is no TAP. */
FAKE(int, netlink_get_link, struct netlink *netlink, const char *name,
    struct netlink_link *link)
{
	*link = port;
	return strcmp(name, port.name) == 0 ? 0 : -1;
}

FAKE(int, netlink_get_link_by_index, struct netlink *netlink, int nsid,
    int index, struct netlink_link *link)
{
	*link = port;
	return 0;
}

FAKE(int, netlink_delete_link, struct netlink *netlink, int index)
{
	ATF_REQUIRE(index != 0 && index == port.index);
	port.index = 0;
	return 0;
}

FAKE(int, netlink_set_port, struct netlink *netlink, int index, int master,
    const char *alias)
{
	repairs++;
	return 0;
}

FAKE(int, bridge_stop_flooding, struct netlink *netlink, int index)
{
	return 0;
}

FAKE(int, netlink_set_hairpin, struct netlink *netlink, int index, bool on)
{
	port.hairpin = on;
	return 0;
}

FAKE(int, netlink_set_up, struct netlink *netlink, int index)
{
	port.flags |= IFF_UP;
	return 0;
}

FAKE(void, child_send, uint32_t type, uint32_t id, const void *data, size_t len)
{
	opens += type == IMSG_HEALTH_OPEN;
}

static void
answer_open(uint32_t error)
{
	health_handle_port(NULL, &(struct imsg){.data = &error});
}

/* Configures a gateway with a name server and a health-target. */
static void
configure(void)
{
	static struct imsg_conf conf;
	struct imsg_spare spare = {{POD(8), POD(9)}};

	finding_mute();
	strlcpy(settings.bridge, "weave", sizeof(settings.bridge));
	strlcpy(port.name, "weave-hc", sizeof(port.name));
	settings.health_check = true;
	settings.dns = (struct endpoint){IPADDR4(POD(1)), 53};
	settings.health_target = (struct endpoint){IPADDR4(0xc0000201), 443};
	conf.set = settings;
	health_configure(&conf);
	health_handle_spare(NULL, &(struct imsg){.data = &spare});
	health_connect(-1);
}

static void
begin(void)
{
	configure();
	answer_open(0);
}

/* Returns the next round, which has no probes if none begins. */
static struct imsg_health_round
next_round(void)
{
	struct imsg_health_round round = {0};

	played.type = 0;
	for (int i = 0; i < 4 && played.type != IMSG_HEALTH_ROUND; i++)
		health_tick();
	if (played.type == IMSG_HEALTH_ROUND)
		memcpy(&round, played.data, sizeof(round));
	return round;
}

static void
finish_rounds(unsigned n, uint32_t lost, uint32_t source)
{
	struct imsg_health_result result = {lost, source};

	while (n-- > 0) {
		play(IMSG_HEALTH_RESULT, &result, sizeof(result));
		ATF_REQUIRE(next_round().probes != 0);
	}
}

TEST(probe_lost_in_three_rounds_is_named)
{
	static const struct {
		uint32_t probe, cause;
		const char *detail;
	} cases[] = {
	    {PROBE_SOURCE, CAUSE_HEALTH_SOURCE, "10.32.0.1"},
	    {PROBE_TCP, CAUSE_HEALTH_BRIDGE, "TCP"},
	    {PROBE_UDP, CAUSE_HEALTH_BRIDGE, "full-size UDP"},
	    {PROBE_TCP6, CAUSE_HEALTH_BRIDGE, "IPv6"},
	    {PROBE_ARP, CAUSE_HEALTH_GATEWAY, "10.32.0.1"},
	    {PROBE_DNS, CAUSE_HEALTH_DNS, "10.32.0.1:53"},
	    {PROBE_TARGET, CAUSE_HEALTH_TARGET, "192.0.2.1:443\t192.0.2.1:443"},
	};

	set_ipv6_prefix("fd00:32::/64");
	begin();
	next_round();
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		finish_rounds(2, BIT(cases[i].probe), POD(1));
		ATF_CHECK_STREQ("", finding_detail(cases[i].cause));
		finish_rounds(1, BIT(cases[i].probe), POD(1));
		ATF_CHECK_STREQ(
		    cases[i].detail, finding_detail(cases[i].cause));
		finish_rounds(1, 0, 0);
		ATF_CHECK_STREQ("", finding_detail(cases[i].cause));
	}
}

TEST(probe_that_does_not_arrive_at_all_is_no_sign_of_nat)
{
	begin();
	next_round();
	finish_rounds(3, BIT(PROBE_SOURCE) | BIT(PROBE_TCP), 0);
	ATF_CHECK_STREQ("", finding_detail(CAUSE_HEALTH_SOURCE));
	ATF_CHECK_STREQ("TCP", finding_detail(CAUSE_HEALTH_BRIDGE));
}

/* Plays a scan that finds a rule which drops. Returns true if that stands. */
static bool
scan_warns(void)
{
	struct reason found[FOREIGN_KINDS] = {
	    [FOREIGN_DROP] = {CAUSE_NFTABLES}};

	health_overrule(found);
	return found[FOREIGN_DROP].cause != CAUSE_NONE;
}

TEST(firewall_explains_loss_only_until_forwarding_is_proven)
{
	begin();
	scan_warns();
	next_round();
	finish_rounds(3, BIT(PROBE_DNS) | BIT(PROBE_TARGET), 0);
	ATF_CHECK(scan_warns());
	ATF_CHECK_STREQ("", finding_detail(CAUSE_HEALTH_DNS));
	finish_rounds(1, BIT(PROBE_DNS), 0);
	ATF_CHECK(!scan_warns());
	finish_rounds(3, BIT(PROBE_DNS), 0);
	ATF_CHECK_STREQ("10.32.0.1:53", finding_detail(CAUSE_HEALTH_DNS));
}

TEST(probes_that_a_repaired_firewall_has_cost_raise_no_warning)
{
	struct reason found[FOREIGN_KINDS] = {
	    [FOREIGN_INPUT] = {CAUSE_INPUT_DROPS}};

	begin();
	health_overrule(found);
	next_round();
	finish_rounds(3, BIT(PROBE_DNS), 0);
	found[FOREIGN_INPUT].cause = CAUSE_NONE;
	health_overrule(found);
	/* This round had begun before the repair. */
	finish_rounds(1, BIT(PROBE_DNS), 0);
	ATF_CHECK_STREQ("", finding_detail(CAUSE_HEALTH_DNS));
}

TEST(silent_target_that_is_not_masqueraded_is_only_a_note)
{
	ATF_REQUIRE(ipnet_parse(
	    "192.0.2.0/24", &settings.no_masq[settings.nno_masq++]));
	begin();
	next_round();
	finish_rounds(3, BIT(PROBE_TARGET), 0);
	ATF_CHECK_STREQ("", finding_detail(CAUSE_HEALTH_TARGET));
	ATF_CHECK_MATCH(
	    "no-masq-subnets", finding_detail(CAUSE_HEALTH_TARGET_UNUSED));
	finish_rounds(1, 0, 0);
	ATF_CHECK_STREQ("", finding_detail(CAUSE_HEALTH_TARGET_UNUSED));
}

TEST(probes_do_not_prove_that_a_gateway_forwards_ipv6)
{
	set_ipv6_prefix("fd00:32::/64");
	begin();
	scan_warns();
	next_round();
	finish_rounds(1, 0, 0);
	ATF_CHECK(scan_warns());
}

TEST(address_outside_the_pods_subnet_is_no_gateway)
{
	begin();
	ATF_CHECK_EQ(POD(1), next_round().gateway);
	exposed.addr = 0xac100001;
	ATF_CHECK_EQ(0, next_round().gateway);
}

TEST(third_failure_to_make_the_port_is_a_warning)
{
	char detail[128];

	configure();
	for (int i = 0; i < 3; i++) {
		ATF_CHECK_STREQ("", finding_detail(CAUSE_HEALTH_PORT));
		answer_open(EBUSY);
		/* The device with the port's name is not ours. */
		ATF_CHECK_EQ(0, next_round().probes);
	}
	snprintf(detail, sizeof(detail), "weave-hc\t%s", strerror(EBUSY));
	ATF_CHECK_STREQ(detail, finding_detail(CAUSE_HEALTH_PORT));
	answer_open(0);
	ATF_CHECK(next_round().probes != 0);
	ATF_CHECK_STREQ("", finding_detail(CAUSE_HEALTH_PORT));
}

TEST(port_that_is_down_or_without_hairpin_is_repaired)
{
	begin();
	next_round();
	ATF_CHECK_EQ(0, repairs);
	port.flags = 0;
	next_round();
	ATF_CHECK_EQ(IFF_UP, port.flags);
	port.hairpin = false;
	next_round();
	ATF_CHECK(port.hairpin && repairs == 2);
}

TEST(check_gives_its_port_up_beyond_1000_others)
{
	begin();
	nports = 1000 + 1;
	ATF_CHECK(next_round().probes != 0);
	nports++;
	opens = 0;
	ATF_CHECK(next_round().probes == 0 && port.index == 0);
	nports = 1001;
	next_round();
	ATF_CHECK_EQ(0, opens);
	nports = 1000;
	next_round();
	ATF_CHECK(opens > 0);
}

TEST(nothing_is_checked_without_a_bridge)
{
	begin();
	reason_set(&faults.part, CAUSE_RANGE_DIVERTED, "route", "");
	next_round();
	ATF_CHECK_STREQ("route", finding_detail(CAUSE_RANGE_DIVERTED));
	has_bridge = false;
	ATF_CHECK_EQ(0, next_round().probes);
	ATF_CHECK_STREQ("", finding_detail(CAUSE_RANGE_DIVERTED));
}
