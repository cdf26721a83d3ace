/* What netcfg makes of the health check's results. */
#include <errno.h>
#include <stdio.h>

#include "regress/net/netcfg/netcfg_fixture.h"
#include "weaved/ipc/health.h"
#include "weaved/netcfg/health/health.h"

#define BIT(probe) (1u << (probe))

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
	begin_bridge();
	add_pod(2, (struct pod){0});
	SH("ip link add weave-hc type veth peer name health");
	links_repair();
	settings.health_check = true;
	settings.dns = (struct endpoint){IPADDR4(POD(1)), 53};
	settings.health_target = (struct endpoint){IPADDR4(0xc0000201), 443};
	conf.set = settings;
	health_configure(&conf);
	health_handle_spare(NULL, &(struct imsg){.data = &spare});
	health_connect(played_pipe());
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

	for (int i = 0; i < 4; i++) {
		health_tick();
		if (received(IMSG_HEALTH_ROUND, &round, sizeof(round)))
			break;
	}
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

TEST(target_that_is_not_masqueraded_warns_if_it_falls_silent)
{
	ATF_REQUIRE(ipnet_parse(
	    "192.0.2.0/24", &settings.no_masq[settings.nno_masq++]));
	begin();
	next_round();
	finish_rounds(1, 0, 0);
	finish_rounds(3, BIT(PROBE_TARGET), 0);
	ATF_CHECK_MATCH("192.0.2.1:443", finding_detail(CAUSE_HEALTH_TARGET));
	ATF_CHECK_STREQ("", finding_detail(CAUSE_HEALTH_TARGET_UNUSED));
}

TEST(host_without_pods_is_a_gateway_only_if_it_forwards)
{
	begin();
	SH("for port in $(ip -o link show master weave type veth | "
	   "awk -F'[ @]' '$2 != \"weave-hc\" { print $2 }'); do ip link del $port; done");
	links_repair();
	scan_warns();
	next_round();
	finish_rounds(1, BIT(PROBE_TARGET), 0);
	SH("sysctl -qw net.ipv4.ip_forward=0");
	ATF_CHECK(!scan_warns());
	SH("sysctl -qw net.ipv4.ip_forward=1");
	ATF_CHECK(scan_warns());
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
	struct reason why;

	begin();
	ATF_CHECK_EQ(POD(1), next_round().gateway);
	ATF_REQUIRE(links_hide(&(struct ctl_expose){0}, &why));
	ATF_REQUIRE(links_expose(&(struct ctl_expose){0xac100001, 12}, &why));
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
	SH("ip link set weave-hc down");
	next_round();
	CHECK_HAS(output_of("ip link show weave-hc"), ",UP");
	SH("bridge link set dev weave-hc hairpin off");
	next_round();
	CHECK_HAS(output_of("ip -d link show weave-hc"), "hairpin on");
}
