/* Tests the mapping of pods' IPv4 addresses to IPv6. */

#include "common/ip6map.h"
#include "regress/lib/test.h"

static struct ip6map
ip6map_of(const char *prefix, bool only)
{
	struct ip6map ip6map = {0x0a200000, 12, only};

	ATF_REQUIRE(ipnet_parse(prefix, &ip6map.prefix));
	return ip6map;
}

static void
check(const char *wanted, struct ipnet net)
{
	char text[IPNET_STRLEN];

	ATF_CHECK_STREQ(wanted, ipnet_format(&net, text));
}

TEST(ipv4_embeds_as_documented)
{
	struct ip6map wide = ip6map_of("fd00:32::/64", false);
	struct ip6map tight = ip6map_of("fd00::7ff0:0/108", true), none = {0};
	struct ipnet both[2];

	check("fd00:32::a28:7/108", ip6_embed(&wide, 0x0a280007, 12));
	check("fd00:32::a28:7/120", ip6_embed(&wide, 0x0a280007, 24));
	check("fd00:32::a20:0/108", ip6map_subnet(&wide));
	check("fd00::7ff8:7/108", ip6_embed(&tight, 0x0a280007, 8));
	ATF_CHECK_EQ(0, ip6_embed(&wide, 0x0a300000, 12).family);
	ATF_CHECK_EQ(2, ip6map_expand(&wide, 0x0a280007, 12, both));
	check("10.40.0.7/12", both[0]);
	ATF_CHECK_EQ(1, ip6map_expand(&tight, 0x0a280007, 12, both));
	check("fd00::7ff8:7/108", both[0]);
	ATF_CHECK_EQ(1, ip6map_expand(&tight, 0x0b000001, 8, both));
	check("11.0.0.1/8", both[0]);
	ATF_CHECK_EQ(1, ip6map_expand(&none, 0x0a280007, 12, both));
	check("10.40.0.7/12", both[0]);
}

/* With any prefix that has room, a twin leads back to its address. */
TEST(embedding_is_reversible)
{
	struct ip6map ip6map = ip6map_of("fd00::/8", false);
	struct ipnet net;

	for (; ip6map.prefix.len <= 108; ip6map.prefix.len++) {
		ATF_REQUIRE(ip6map_valid(&ip6map));
		for (uint32_t a = 0x0a200000; a < 0x0a300000; a += 0x3333) {
			net = ip6_embed(&ip6map, a, 16);
			ATF_REQUIRE(ipnet_contains(&ip6map.prefix, &net));
			ATF_REQUIRE(ip6_unmap(&ip6map, &net));
			ATF_REQUIRE(ipnet_ipv4(&net) == a && net.len == 16);
		}
	}
	ATF_CHECK(!ip6map_valid(&ip6map));
	ip6map = ip6map_of("fd00:32::/64", false);
	ATF_REQUIRE(ipnet_parse("fd00:32::1/64", &net));
	ATF_CHECK(!ip6_unmap(&ip6map, &net));
	ATF_REQUIRE(ipnet_parse("10.32.0.1/12", &net));
	ATF_CHECK(!ip6_unmap(&ip6map, &net));
}

TEST(mapping_needs_an_ipv6_prefix_and_an_ipv4_subnet)
{
	const struct ip6map good = ip6map_of("fd00::/64", true);
	const struct ip6map bad[] = {
	    {0x0a200000, 12, 2, .prefix = good.prefix},
	    {0x0a200001, 12, .prefix = good.prefix},
	    {0, 0, .prefix = good.prefix},
	    {0, 32, .prefix = good.prefix},
	    ip6map_of("10.0.0.0/8", false),
	    ip6map_of("::/0", false),
	};

	ATF_CHECK(ip6map_valid(&good));
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ATF_CHECK_MSG(!ip6map_valid(&bad[i]), "case %zu", i);
}
