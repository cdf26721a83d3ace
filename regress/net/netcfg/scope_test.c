/* What becomes of encryption-scope if the kernel refuses a part of it. */
#include "regress/net/netcfg/netcfg_fixture.h"
#include "weaved/netcfg/scope/scope.h"

#define HOST(n) ipaddr_from_ipv4(0xc0000200u + (n))

static struct policy_nodes list;
static bool ready; /* as kube was told */

static void
take_report(bool is_ready)
{
	ready = is_ready;
}

/* Makes a list of n nodes, from the number 2 on. */
static void
make_list(uint32_t n)
{
	list.own[0] = HOST(1);
	list.n = n;
	for (uint32_t i = 0; i < n; i++)
		list.nodes[i] = (struct policy_node){HOST(2 + i), POD(2 + i)};
}

static void
begin(void)
{
	test_require_real_root();
	begin_bridge();
	SH("ip address add 192.0.2.1/24 dev engine");
	settings.port = 6783;
	settings.kubernetes = true;
	settings.scope = SCOPE_NODE_TO_NODE;
	scope_init(ignore_change, take_report);
	make_list(1);
}

static void
configure(void)
{
	scope_configure(&(struct imsg_conf){settings, .tap = "tap"});
}

static void
apply_list(void)
{
	configure();
	scope_take_nodes(&list);
}

static const char *
failure(void)
{
	settle();
	return finding_detail(CAUSE_SCOPE_FAILED);
}

static void
check_heals(const char *words)
{
	CHECK_HAS(failure(), words);
	refusals = own.refused = 0;
	AWAIT(failure()[0] == '\0');
	ATF_CHECK(ready);
}

static bool
has_route(void)
{
	return SUCCEEDS("ip route show table all | grep -q '^192.0.2.2 '");
}

TEST(missing_table_is_written_before_a_list_but_is_not_ready)
{
	begin();
	configure();
	CHECK_HAS(output_of("nft list tables"), "encryption-scope");
	ATF_CHECK(!ready);
}

TEST(refused_filter_is_tried_again)
{
	begin();
	own.refused = RTM_NEWTFILTER;
	apply_list();
	ATF_CHECK(!ready);
	check_heals("tc filter");
}

TEST(refused_table_is_tried_again)
{
	begin();
	refusals = ALL;
	apply_list();
	ATF_CHECK(!ready);
	check_heals("firewall rules");
}

TEST(failed_route_is_reported_until_that_route_is_added)
{
	begin();
	own.refused = RTM_NEWROUTE;
	apply_list();
	check_heals("add a route to 192.0.2.2");
	ATF_CHECK(has_route());
}

TEST(routes_go_only_after_the_table)
{
	begin();
	apply_list();
	refusals = ALL;
	scope_erase();
	ATF_CHECK(has_route());
	refusals = 0;
	scope_erase();
	ATF_CHECK(!has_route());
}

TEST(similar_rules_of_others_are_not_deleted)
{
	begin();
	SH("ip rule add fwmark %#x/%#x table 100", SCOPE_MARK, SCOPE_MARK);
	SH("ip rule >before");
	apply_list();
	scope_erase();
	ATF_CHECK(SUCCEEDS("ip rule | diff before -"));
}

/* The routes may belong to another daemon on this host. */
TEST(nothing_is_removed_outside_kubernetes)
{
	begin();
	apply_list();
	settings.kubernetes = false;
	settings.scope = SCOPE_POD_TO_POD;
	configure();
	ATF_CHECK(has_route());
}

/* SNAT takes the longest run of ports that no rule treats specially. */
TEST(source_ports_avoid_exempt_ports_and_those_of_the_mesh)
{
	begin();
	settings.port = 20000;
	settings.exempt_ports = (struct ctl_ports){.n = 1, .list = {60000}};
	apply_list();
	CHECK_HAS(output_of("nft list ruleset"), "20002-59999");
}
