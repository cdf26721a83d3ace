/* Which IPv4 routes of a result also get an IPv6 route. */
#include <sys/socket.h>

#include "regress/lib/test.h"
#include "weave-net/ip6map.h"

/* Returns how many routes are added to this one and to "other", if any. */
static size_t
count_added(const char *dst, const char *gateway, const char *other)
{
	struct call call = {.status.ip6map = {0x0a200000, 12}};
	struct result result = {.nroutes = 1};
	struct cni_error error;
	size_t before;

	ATF_REQUIRE(ipnet_parse("fd00:32::/64", &call.status.ip6map.prefix));
	ATF_REQUIRE(ipnet_parse(dst, &result.routes[0].dst));
	if (gateway != NULL)
		ATF_REQUIRE(ipnet_parse_address(gateway, &result.routes[0].gw));
	if (other != NULL)
		ATF_REQUIRE(
		    ipnet_parse(other, &result.routes[result.nroutes++].dst));
	before = result.nroutes;
	ATF_REQUIRE_EQ(0, ip6map_apply(&call, &result, &error));
	return result.nroutes - before;
}

TEST(route_is_mapped_only_with_its_destination_and_gateway)
{
	ATF_CHECK_EQ(1, count_added("10.40.0.0/16", NULL, NULL));
	ATF_CHECK_EQ(1, count_added("10.40.0.0/16", "10.32.0.1", NULL));
	ATF_CHECK_EQ(0, count_added("192.0.2.0/24", "10.32.0.1", NULL));
	ATF_CHECK_EQ(0, count_added("10.40.0.0/16", "192.0.2.1", NULL));
}

TEST(configured_ipv6_route_is_not_added_again)
{
	ATF_CHECK_EQ(0, count_added("0.0.0.0/0", "10.32.0.1", "::/0"));
	ATF_CHECK_EQ(1, count_added("0.0.0.0/0", "10.32.0.1", "::/1"));
}
