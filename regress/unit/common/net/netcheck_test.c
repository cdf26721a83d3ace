/* Which routes and name servers of the host rule a range out. */
#include <linux/rtnetlink.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/net/netcheck.h"
#include "regress/unit/child_fixture.h"

static const char *route;
static char resolv_conf[] = "nameserver 10.32.0.1.1\nnameserver 192.0.2.53\n"
			    "search 10.32.0.2\nnameserver 10.32.0.53\n";
static char error[512];

FAKE(int, netlink_list_routes, struct netlink *netlink,
    void (*found)(void *, const struct netlink_route *), void *arg)
{
	struct netlink_route row = {.table = RT_TABLE_MAIN};

	ATF_REQUIRE(ipnet_parse(route, &row.dst));
	found(arg, &row);
	return 0;
}

FAKE(int, netlink_get_link, struct netlink *netlink, const char *name,
    struct netlink_link *link)
{
	errno = ENODEV;
	return -1;
}

FAKE(int, netlink_get_link_by_index, struct netlink *netlink, int nsid,
    int index, struct netlink_link *link)
{
	errno = ENODEV;
	return -1;
}

/* Only the file of systemd-resolved exists. */
FAKE(FILE *, fopen, const char *path, const char *mode)
{
	return strstr(path, "systemd") == NULL
	    ? NULL
	    : fmemopen(resolv_conf, strlen(resolv_conf), "r");
}

static bool
is_free_beside(const char *subnet)
{
	route = subnet;
	return netcheck_configured(NULL, settings.ipalloc_range,
	    &settings.ip6map, "weave", error, sizeof(error));
}

TEST(route_counts_only_in_a_family_that_pods_have)
{
	ATF_CHECK(is_free_beside("::/0") && !is_free_beside("10.33.0.0/16"));
	set_ipv6_prefix("fd00::/64");
	ATF_CHECK(!is_free_beside("10.33.0.0/16"));
	CHECK_HAS(error, "ipalloc-range: Network 10.32.0.0/12 overlaps");
	ATF_CHECK(!is_free_beside("fd00::/64") && is_free_beside("fd00::/48"));
	settings.ip6map.only = 1;
	ATF_CHECK(is_free_beside("10.33.0.0/16"));
}

TEST(name_server_in_the_range_is_named)
{
	ATF_CHECK(netcheck_name_servers(
	    (struct subnet){0xac100000, 12}, error, sizeof(error)));
	CHECK_HAS(error, "");
	ATF_CHECK(!netcheck_name_servers(
	    settings.ipalloc_range, error, sizeof(error)));
	CHECK_HAS(error, "name server 10.32.0.53;");
}
