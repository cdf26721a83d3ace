/* Which route is blamed for dropped or diverted packets, in a fake kernel. */
#include <sys/socket.h>

#include <linux/rtnetlink.h>
#include <string.h>

#include "common/net/netlink_message.h"
#include "common/net/route_lookup.h"
#include "regress/unit/child_fixture.h"

#define BRIDGE 1
#define VPN 2

static struct {
	uint8_t type;
	struct ipnet dst, src;
	uint32_t link;
} routes[4];
static size_t nroutes;

/* The result of each lookup in turn: a link, ROUTE_LOCAL, or ROUTE_NONE. */
static int results[4];
static size_t lookups;

FAKE(int, netlink_query, struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg)
{
	const int result = lookups < 4 ? results[lookups++] : ROUTE_NONE;
	const struct rtmsg head = {AF_INET,
	    .rtm_type = result == ROUTE_LOCAL ? RTN_LOCAL : RTN_UNICAST};
	struct nl_msg *row = NETLINK_MESSAGE(RTM_NEWROUTE, 0, head);

	NETLINK_PUT(row, RTA_OIF, uint32_t, result);
	if (result != ROUTE_NONE)
		parse(nlmsg_hdr(row), arg);
	nlmsg_free(row);
	nlmsg_free(msg);
	return result == ROUTE_NONE ? -1 : 0;
}

FAKE(int, netlink_dump_unbuffered, struct netlink *netlink, struct nl_msg *msg,
    netlink_parse parse, void *arg)
{
	const size_t n =
	    nlmsg_hdr(msg)->nlmsg_type == RTM_GETROUTE ? nroutes : 0;

	nlmsg_free(msg);
	for (size_t i = 0; i < n; i++) {
		const struct rtmsg head = {AF_INET, routes[i].dst.len,
		    routes[i].src.len, .rtm_type = routes[i].type};
		struct nl_msg *row = NETLINK_MESSAGE(RTM_NEWROUTE, 0, head);

		netlink_put(row, RTA_DST, routes[i].dst.bytes, 4);
		netlink_put(row, RTA_SRC, routes[i].src.bytes, 4);
		NETLINK_PUT(row, RTA_TABLE, uint32_t, 7);
		NETLINK_PUT(row, RTA_OIF, uint32_t, routes[i].link);
		parse(nlmsg_hdr(row), arg);
		nlmsg_free(row);
	}
	return 0;
}

static void
add(uint8_t type, const char *dst, const char *src)
{
	routes[nroutes].type = type;
	ATF_REQUIRE(ipnet_parse(dst, &routes[nroutes].dst));
	ATF_REQUIRE(ipnet_parse(src, &routes[nroutes++].src));
}

/* Returns what drops a packet from 192.0.2.1 to 10.32.0.7. */
static const char *
culprit(void)
{
	static char text[ROUTE_TEXT_MAX];

	ATF_CHECK_EQ(ROUTE_NONE,
	    route_lookup(NULL, ipaddr_from_ipv4(0xc0000201),
		ipaddr_from_ipv4(0x0a200007), 0, text));
	return text;
}

TEST(longest_dropping_route_is_named)
{
	add(RTN_UNREACHABLE, "10.32.0.0/16", "0.0.0.0/0");
	add(RTN_BLACKHOLE, "10.0.0.0/8", "0.0.0.0/0");
	ATF_CHECK_STREQ(
	    "the route unreachable 10.32.0.0/16 table 7", culprit());
}

TEST(route_for_another_source_is_not_named)
{
	add(RTN_BLACKHOLE, "10.32.0.0/16", "198.51.100.0/24");
	ATF_CHECK_STREQ("", culprit());
	add(RTN_PROHIBIT, "10.0.0.0/8", "192.0.2.0/24");
	ATF_CHECK_STREQ("the route prohibit 10.0.0.0/8 table 7", culprit());
}

FAKE(int, netlink_get_link_by_index, struct netlink *netlink, int nsid,
    int index, struct netlink_link *link)
{
	*link = (struct netlink_link){index, .name = "link"};
	return 0;
}

/* Returns the diverted part of 10.32.0.0/12 after these lookups, or "". */
static const char *
diverted(int first, int second)
{
	const struct ipnet subnet = ipnet_from_ipv4(POD(1), 12);
	struct route_diversion diversion = {0};
	static char text[IPNET_STRLEN];

	memcpy(
	    results, (int[]){first, second, BRIDGE, BRIDGE}, sizeof(results));
	lookups = 0;
	if (!route_find_diversion(NULL, &subnet, BRIDGE, &diversion))
		return "";
	ATF_CHECK(strstr(diversion.route, "dev link") != NULL);
	return ipnet_format(&diversion.part, text);
}

TEST(only_a_lookup_shows_that_a_part_of_the_subnet_is_diverted)
{
	add(RTN_UNICAST, "10.32.0.0/11", "0.0.0.0/0");
	add(RTN_UNICAST, "192.0.2.0/24", "0.0.0.0/0");
	add(RTN_LOCAL, "10.32.0.1/32", "0.0.0.0/0");
	add(RTN_UNICAST, "10.33.0.0/16", "0.0.0.0/0");
	routes[3].link = BRIDGE;
	ATF_CHECK_STREQ("10.32.0.0/12", diverted(VPN, VPN));
	routes[3].link = VPN;
	ATF_CHECK_STREQ("10.33.0.0/16", diverted(VPN, BRIDGE));
	ATF_CHECK_STREQ("", diverted(BRIDGE, BRIDGE));
	/* If the first address is this host's, the last one decides. */
	ATF_CHECK_STREQ("10.33.0.0/16", diverted(ROUTE_LOCAL, VPN));
	ATF_CHECK_STREQ("", diverted(ROUTE_LOCAL, ROUTE_LOCAL));
}
