/* How netcfg keeps the bridge, and what it reads from the host's links. */
#include "regress/net/netcfg/netcfg_fixture.h"
#include "weaved/netcfg/dns_subnets.h"
#include "weaved/netcfg/endpoints.h"
#include "weaved/netcfg/links/link_cache.h"
#include "weaved/netcfg/links/underlay.h"
#include "weaved/netcfg/old_range.h"

#define OVERHEAD 62

static struct reason why;

static void
refuse_list_of_links(void)
{
	link_cache_forget();
	own.refused = RTM_GETLINK;
}

TEST(repair_undoes_each_damage)
{
	static const char *const rows[][3] = {
	    {"link set weave down", "ip link show weave", ",UP"},
	    {"link set weave address 2:0:0:0:0:8", "ip link show weave",
		":07 "},
	    {"link set weave mtu 1300", "ip link show weave", "mtu 1376"},
	    {"link set tap down", "ip link show tap", ",UP"},
	    {"link set tap mtu 1300", "ip link show tap", "mtu 1376"},
	    {"link set tap nomaster", "ip link show tap", "master weave"},
	    {"address flush weave", "ip address show weave", "10.32.0.1/12"},
	    {"route flush dev weave", "ip route", "10.32.0.0/12 dev weave"},
	    {"link del weave", "ip -d link show master weave", "hairpin on"},
	};

	begin_bridge();
	add_pod(2, (struct pod){.hairpin = true});
	links_repair();
	for (size_t i = 0; i < NROWS(rows); i++) {
		SH("ip %s", rows[i][0]);
		links_repair();
		links_restore_routes();
		CHECK_HAS(output_of(rows[i][1]), rows[i][2]);
	}
}

TEST(restored_route_gets_its_mtu_again)
{
	struct netlink_link port;

	begin_bridge();
	port = add_pod(2, (struct pod){0});
	SH("ip link set %s mtu 1500", port.name);
	links_repair();
	SH("ip route flush dev weave");
	links_restore_routes();
	CHECK_HAS(output_of("ip route"), "1376");
}

TEST(address_that_is_gone_already_can_be_hidden)
{
	begin_bridge();
	SH("ip address flush weave");
	ATF_CHECK(links_hide(&(struct ctl_expose){POD(1), 12}, &why));
}

TEST(erase_keeps_the_bridge_if_its_pods_are_unknown)
{
	begin_bridge();
	refuse_list_of_links();
	ATF_CHECK(!links_erase(&why) && why.cause == CAUSE_NO_LINKS);
	ATF_CHECK(if_nametoindex("weave") != 0);
}

TEST(previous_ipv4_address_gets_a_warning_while_it_may_have_pods)
{
	const struct ctl_expose old = {
	    0x0a630001, 24, .origin = CTL_ORIGIN_PREVIOUS};

	begin_bridge();
	ATF_REQUIRE(links_expose(&old, &why));
	old_range_retire(&why);
	ATF_CHECK_EQ(CAUSE_NONE, why.cause);
	refuse_list_of_links();
	old_range_retire(&why);
	ATF_CHECK_EQ(CAUSE_OLD_RANGE, why.cause);
}

static uint32_t
ask_for(struct ctl_endpoint endpoint)
{
	endpoints_handle(
	    NULL, &(struct imsg){.data = &endpoint}, "weave", &why);
	return why.cause;
}

TEST(owner_is_released_only_if_its_container_has_surely_ended)
{
	const struct ctl_endpoint owned = {DOCKER_OWNER_PREFIX "1"};

	begin_bridge();
	SH("ip link add " DOCKER_PORT_PREFIX
	   "1 type veth && ip link set " DOCKER_PORT_PREFIX
	   "1 alias '" POD_ALIAS_PREFIX "%s'",
	    owned.owner);
	refuse_list_of_links();
	ATF_CHECK_EQ(CAUSE_ADDRESS_OWNED, ask_for(owned));
	own.refused = RTM_DELLINK;
	ATF_CHECK_EQ(CAUSE_ADDRESS_OWNED, ask_for(owned));
	own.refused = 0;
	ATF_CHECK_EQ(CAUSE_NONE, ask_for(owned));
	ATF_CHECK_EQ(0, if_nametoindex(DOCKER_PORT_PREFIX "1"));
}

TEST(removal_by_tag_spares_other_devices)
{
	begin_bridge();
	SH("ip link add " DOCKER_PORT_PREFIX "1 type bridge");
	ATF_CHECK_EQ(CAUSE_NONE, ask_for((struct ctl_endpoint){.tag = "1"}));
	ATF_CHECK(if_nametoindex(DOCKER_PORT_PREFIX "1") != 0);
}

static struct imsg_dns_networks
networks_of(uint32_t addr)
{
	const struct imsg_dns_client client = {addr};
	struct imsg_dns_networks answer;

	play(IMSG_DNS_CLIENT, &client, sizeof(client));
	AWAIT(received(IMSG_DNS_NETWORKS, &answer, sizeof(answer)));
	return answer;
}

TEST(sender_of_a_query_has_networks_only_while_it_has_the_address)
{
	struct netlink_link port;

	begin_bridge();
	port = add_pod(7, (struct pod){0});
	dns_subnets_connect(played_pipe());
	ATF_CHECK_EQ(1, networks_of(POD(7)).n);
	ATF_CHECK_EQ(0, networks_of(POD(8)).n);
	SH("ip link del %s", port.name);
	ATF_CHECK_EQ(0, networks_of(POD(7)).n);
}

static uint32_t
automatic_mtu(void)
{
	return underlay_mtu(links_netlink(), (int)if_nametoindex("weave"),
	    (struct ipaddr){0}, false);
}

TEST(mtu_is_that_of_the_default_route_or_else_the_smallest)
{
	begin_bridge();
	SH("ip link add u0 up mtu 1400 type veth peer name u1 mtu 9000 && ip link set u1 up && "
	   "ip address add 192.0.2.1/24 dev u0 && ip address add 198.51.100.1/24 dev u1");
	AWAIT(automatic_mtu() == 1400 - OVERHEAD);
	SH("ip route add default dev u1");
	AWAIT(automatic_mtu() == 9000 - OVERHEAD);
}

TEST(failed_endpoint_leaves_no_pair)
{
	begin_bridge();
	own.refused = RTM_NEWLINKPROP;
	ATF_CHECK_EQ(CAUSE_ENDPOINT_FAILED,
	    ask_for(
		(struct ctl_endpoint){.tag = "1", .mac = {2}, .addr = POD(7)}));
	ATF_CHECK_EQ(0, if_nametoindex(DOCKER_PORT_PREFIX "1"));
}
