/* The MTU and the addresses that netcfg derives from the host's own links. */
#include "common/net/netlink_lookup.h"
#include "regress/lib/fakes/fake_links.h"
#include "weaved/netcfg/underlay.h"
#include "weaved/netcfg/uplinks.h"

#define BRIDGE 30
#define OVERHEAD 62

static int routed; /* link of every route */

FAKE(int, link_cache_list, void (*found)(void *, const struct netlink_link *),
    void *arg)
{
	return netlink_list_links(NULL, found, arg);
}

FAKE(int, netlink_lookup, struct netlink *netlink, struct ipaddr to,
    struct netlink_route *route)
{
	/* The unset address stands for this host, and so for loopback. */
	route->index = ipaddr_is_set(to) ? routed : 1;
	return query("lookup");
}

FAKE(int, netlink_list_sources, struct netlink *netlink,
    void (*found)(void *, const struct ipnet *), void *arg)
{
	return netlink_list_addresses(NULL, NETLINK_NSID_NONE, 0, found, arg);
}

FAKE(int, netlink_list_stable, struct netlink *netlink, int index,
    void (*found)(void *, struct ipaddr), void *arg)
{
	for (size_t i = 0; i < ADDRESSES_MAX; i++)
		if (host_ns.addresses[i].index == index)
			found(arg, ipnet_address(&host_ns.addresses[i].net));
	return 0;
}

FAKE(void, child_send, uint32_t type, uint32_t id,
    const struct imsg_uplinks *uplinks, size_t len)
{
	char text[IPADDR_STRLEN];

	for (size_t i = 0; i < UPLINKS_MAX; i++)
		if (ipaddr_is_set(uplinks->addrs[i]))
			call("%s", ipaddr_format(uplinks->addrs[i], text));
}

static int
add_uplink(uint32_t mtu, const char *address)
{
	struct netlink_link *link = add_link(&host_ns, "eth", "");

	link->flags = IFF_UP | IFF_RUNNING;
	link->mtu = mtu;
	add_address(&host_ns, link->index, net_of(address));
	return link->index;
}

static uint32_t
mtu(void)
{
	return underlay_mtu(NULL, BRIDGE, (struct ipaddr){0}, false);
}

TEST(mtu_is_that_of_the_default_route_or_else_the_smallest)
{
	add_uplink(1400, "192.0.2.1/24");
	routed = add_uplink(9000, "198.51.100.1/24");
	ATF_CHECK_EQ(9000 - OVERHEAD, mtu());
	fail_calls("lookup", ENETUNREACH);
	ATF_CHECK_EQ(1400 - OVERHEAD, mtu());
	fail_calls("by index", ENODEV);
	ATF_CHECK_EQ(1400 - OVERHEAD, mtu());
}

static void
record_change(struct ipaddr addr, bool gone)
{
	char text[IPADDR_STRLEN];

	call("%c%s", gone ? '-' : '+', ipaddr_format(addr, text));
}

TEST(only_lost_and_gained_addresses_are_reported)
{
	add_uplink(1500, "192.0.2.1/24");
	add_uplink(1500, "192.0.2.2/24");
	ATF_CHECK(underlay_report_changes(NULL, record_change));
	CHECK_CALLS("+192.0.2.1; +192.0.2.2");
	host_ns.addresses[1].net = net_of("192.0.2.3/24");
	fail_one_call("list addresses", EAGAIN, 0);
	ATF_CHECK(!underlay_report_changes(NULL, record_change));
	ATF_CHECK(underlay_report_changes(NULL, record_change));
	CHECK_CALLS("-192.0.2.2; +192.0.2.3");
}

TEST(uplinks_begin_with_the_default_route_and_share_the_list)
{
	static const char *const addresses[] = {"127.0.0.2/8", "2001:db8::1/64",
	    "192.0.2.1/24", "192.0.2.2/24", "192.0.2.3/24"};

	for (size_t i = 0; i < LENGTH(addresses); i++)
		add_uplink(1500, addresses[i]);
	routed = add_uplink(1500, "198.51.100.1/24");
	settings.listen.automatic = true;
	settings.encryption = CONF_ENCRYPTION_NONE;
	uplinks_report(NULL);
	CHECK_CALLS("198.51.100.1; 192.0.2.1; 192.0.2.2");
	fail_calls("lookup", ENETUNREACH);
	uplinks_report(NULL);
	CHECK_CALLS("192.0.2.1; 192.0.2.2; 192.0.2.3");
	/* Only a daemon that encrypts listens by IPv6, too. */
	settings.encryption++;
	fail_calls("by index", ENODEV);
	uplinks_report(NULL);
	CHECK_CALLS("2001:db8::1; 192.0.2.1; 192.0.2.2; 192.0.2.3");
}
