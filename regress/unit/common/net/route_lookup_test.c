/* Which route is blamed for a dropped packet. The kernel is played. */
#include <sys/socket.h>

#include <linux/rtnetlink.h>

#include "common/net/netlink_message.h"
#include "common/net/route_lookup.h"
#include "regress/lib/test.h"

static struct {
	uint8_t type;
	struct ipnet dst, src;
} routes[4];
static size_t nroutes;

int __wrap_netlink_query(
    struct netlink *, struct nl_msg *, netlink_parse, void *);
int __wrap_netlink_dump_unbuffered(
    struct netlink *, struct nl_msg *, netlink_parse, void *);

/* Each lookup fails. */
int
__wrap_netlink_query(
    struct netlink *netlink, struct nl_msg *msg, netlink_parse parse, void *arg)
{
	nlmsg_free(msg);
	return -1;
}

int
__wrap_netlink_dump_unbuffered(
    struct netlink *netlink, struct nl_msg *msg, netlink_parse parse, void *arg)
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
