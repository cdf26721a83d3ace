/* Which faults the health check finds in the routes of a fake kernel. */
#include <sys/socket.h>

#include <linux/netconf.h>
#include <linux/rtnetlink.h>

#include "common/net/netlink_message.h"
#include "common/net/port_label.h"
#include "common/net/route_lookup.h"
#include "regress/lib/causes.h"
#include "regress/lib/fakes/fake_links.h"
#include "weaved/netcfg/health/routes.h"

#define BRIDGE 1
#define UPLINK 2

static struct ctl_expose exposed = {POD(1), 24};
static struct port_label labels[LINKS_MAX];
static struct {
	int to_subnet; /* link for packets of the host to a pod */
	const char *lost; /* this address has no route */
	int out, back; /* links for a pod's packets, and for the answers */
	int32_t forwarding;
	bool diverted;
	size_t routes;
} kernel = {BRIDGE, "", UPLINK, BRIDGE};
static struct route_faults faults;

FAKE(const struct ctl_expose *, links_exposed, size_t *n)
{
	*n = 1;
	return &exposed;
}

FAKE(int, link_cache_list, void (*found)(void *, const struct netlink_link *),
    void *arg)
{
	return netlink_list_links(NULL, found, arg);
}

FAKE(int, link_cache_label, int index, struct port_label *label)
{
	*label = labels[index];
	return query("label");
}

FAKE(int, route_lookup, struct netlink *netlink, struct ipaddr from,
    struct ipaddr to, int in, char route[ROUTE_TEXT_MAX])
{
	char text[IPADDR_STRLEN];

	ipaddr_format(to, text);
	if (route != NULL)
		strlcpy(route, "vpn", ROUTE_TEXT_MAX);
	if (in == 0)
		return strcmp(text, kernel.lost) == 0 ? ROUTE_NONE
						      : kernel.to_subnet;
	if (subnet_contains(settings.ipalloc_range, ipaddr_ipv4(to)))
		return kernel.back;
	call("%s", text);
	return kernel.out;
}

FAKE(bool, route_find_diversion, struct netlink *netlink,
    const struct ipnet *subnet, int index, struct route_diversion *diversion)
{
	*diversion = (struct route_diversion){*subnet, "vpn", kernel.routes};
	return kernel.diverted;
}

FAKE(int, netlink_query, struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg)
{
	NETLINK_PUT(msg, NETCONFA_FORWARDING, int32_t, kernel.forwarding);
	parse(nlmsg_hdr(msg), arg);
	nlmsg_free(msg);
	return 0;
}

TEST_SETUP()
{
	host_ns.links[BRIDGE] = (struct netlink_link){BRIDGE, .name = "weave"};
	host_ns.links[UPLINK] = (struct netlink_link){UPLINK, .name = "eth0"};
	last_index = UPLINK;
}

static uint32_t
check(void)
{
	faults = health_check_routes(BRIDGE, &settings);
	return faults.pod.cause;
}

static void
add_port(const char *name, int master, const char *address)
{
	struct netlink_link *port = add_link(&host_ns, name, "veth");

	port->master = master;
	labels[port->index] = (struct port_label){
	    .addresses = {net_of(address)}, .naddresses = 1};
}

TEST(first_pod_of_a_subnet_must_be_routed_to_the_bridge)
{
	kernel.to_subnet = UPLINK;
	add_port("vethwepl1", 0, "10.32.0.3");
	add_port("other", BRIDGE, "10.32.0.4");
	add_port("vethwepl2", BRIDGE, "10.32.1.5");
	ATF_CHECK_EQ(CAUSE_NONE, check());
	add_port("vethwepl3", BRIDGE, "10.32.0.6");
	add_port("vethwepl4", BRIDGE, "10.32.0.7");
	kernel.diverted = true;
	ATF_CHECK_EQ(CAUSE_POD_ROUTE, check());
	ATF_CHECK_STREQ("10.32.0.6\tvpn", details_of(&faults.pod));
	ATF_CHECK_EQ(CAUSE_NONE, faults.part.cause);
	fail_one_call("label", EIO, 1);
	check();
	ATF_CHECK_STREQ("10.32.0.7\tvpn", details_of(&faults.pod));
	kernel.to_subnet = BRIDGE;
	ATF_CHECK_EQ(CAUSE_NONE, check());
}

TEST(large_table_is_searched_less_often)
{
	kernel.diverted = true;
	kernel.routes = 20000;
	for (int round = 0; round < 4; round++) {
		check();
		ATF_CHECK_EQ(round < 3 ? CAUSE_RANGE_DIVERTED : CAUSE_NONE,
		    faults.part.cause);
		kernel.diverted = false;
		kernel.routes = 0;
	}
	/* An address outside the pods' range is the operator's affair. */
	kernel.diverted = true;
	exposed.addr = 0xc0000201;
	check();
	ATF_CHECK_EQ(CAUSE_NONE, faults.part.cause);
}

TEST(answers_must_return_if_packets_leave_by_an_uplink)
{
	static const struct {
		int out, back;
		uint32_t cause;
	} cases[] = {
	    {UPLINK, BRIDGE, CAUSE_NONE},
	    {UPLINK, ROUTE_NONE, CAUSE_UPLINK_NO_FORWARDING},
	    {BRIDGE, ROUTE_NONE, CAUSE_NONE},
	    {ROUTE_NONE, ROUTE_NONE, CAUSE_NONE},
	    {UPLINK + 1, ROUTE_NONE, CAUSE_NONE}, /* the link has just gone */
	    {UPLINK, UPLINK, CAUSE_ANSWERS_DIVERTED},
	};

	for (size_t i = 0; i < LENGTH(cases); i++) {
		kernel.out = cases[i].out;
		kernel.back = cases[i].back;
		ATF_CHECK_EQ_MSG(cases[i].cause, check(), "case %zu", i);
	}
	/* Without a route to it, the address cannot stand for a pod. */
	kernel.lost = "10.32.0.2";
	forget_calls();
	ATF_CHECK_EQ(CAUSE_NONE, check());
	set_ipv6_prefix("fd00::/96");
	ATF_CHECK_EQ(CAUSE_NONE, check());
	CHECK_CALLS("");
}

TEST(networks_of_the_host_are_checked_only_with_ip_forward)
{
	add_address(&host_ns, UPLINK, net_of("192.0.2.1/24"));
	add_address(&host_ns, UPLINK, net_of("198.51.100.1/31"));
	add_address(&host_ns, UPLINK, net_of("2001:db8::1/24"));
	check();
	CHECK_CALLS("203.0.113.1");
	kernel.forwarding = 1;
	check();
	CHECK_CALLS("203.0.113.1; 192.0.2.2");

	/* There is room for 64 servers, so the last network is left out. */
	for (uint32_t i = 1; i <= 63; i++)
		add_address(&host_ns, UPLINK,
		    ipnet_from_ipv4(0xc6120009 + (i << 8), 24));
	check();
	ATF_CHECK(strstr(calls.made, "198.18.63.1") == NULL);
	CHECK_CALLED("198.18.62.1");
}
