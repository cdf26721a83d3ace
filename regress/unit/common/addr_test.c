#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/addr.h"
#include "regress/lib/test.h"
#include "regress/lib/vectors/vectors.h"

TEST(peer_names_match_vectors)
{
	json_t *file = vectors_load("peer_names.json"), *cases, *c;
	char buf[PEER_ID_STRLEN];
	uint8_t bytes[PEER_ID_LEN];
	uint64_t peer_id;
	size_t i;

	cases = vectors_get(file, "parse");
	ATF_REQUIRE(json_array_size(cases) > 20);
	json_array_foreach(cases, i, c) {
		const char *text = vectors_text(c, "text");
		bool ok = json_is_true(vectors_get(c, "ok"));

		peer_id = 42;
		ATF_CHECK_EQ_MSG(peer_id_parse(text, &peer_id), ok, "%s", text);
		if (!ok) {
			ATF_CHECK_EQ(peer_id, 42);
			continue;
		}
		ATF_CHECK_EQ_MSG(peer_id, vectors_u64(c, "uint64"), "%s", text);
		ATF_CHECK_STREQ(
		    peer_id_format(peer_id, buf), vectors_text(c, "canonical"));
		peer_id_put(peer_id, bytes);
		ATF_CHECK_EQ(peer_id_get(bytes), peer_id);
	}
	json_decref(file);
}

TEST(malformed_peer_names_are_refused)
{
	static const char *const bad[] = {":", ":::", "1::2::3",
	    "1:2:3:4:5::", "::1:2:3:4:5", "1:", ":1",
	    "1:2:3:4:5:", "1::2:", "1:::2", "1:2:3:4:5:6:", "1::2:3:4:5", "::g",
	    " ::1", "1:2:3:4:5:6::"};
	uint64_t peer_id;

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ATF_CHECK_MSG(!peer_id_parse(bad[i], &peer_id), "%s", bad[i]);
}

TEST(ipv4_endpoints_parse_and_format)
{
	static const char *const bad[] = {"", "1.2.3", "1.2.3.4.5", "1.2.3.256",
	    "01.2.3.4", "1.2.3.4:", "1.2.3.4:65536", "1.2.3.4:01", "1.2.3.4 ",
	    " 1.2.3.4", "1.2.3.4:-1", "1..2.3", "a.b.c.d", "1.2.3.4:1x",
	    "4294967296.0.0.1"};
	struct endpoint ep, other;
	char buf[ENDPOINT_STRLEN];

	ATF_REQUIRE(endpoint_parse("10.66.0.2:6783", &ep));
	ATF_CHECK_EQ(ipaddr_ipv4(ep.addr), 0x0a420002);
	ATF_CHECK_EQ(ep.port, 6783);
	ATF_CHECK_STREQ(endpoint_format(ep, buf), "10.66.0.2:6783");
	ATF_REQUIRE(endpoint_parse("10.66.0.2", &other));
	ATF_CHECK_EQ(other.port, 0);
	ATF_CHECK(!endpoint_equal(ep, other));
	ATF_REQUIRE(endpoint_parse("255.255.255.255:65535", &ep));
	ATF_CHECK_STREQ(endpoint_format(ep, buf), "255.255.255.255:65535");
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ATF_CHECK_MSG(!endpoint_parse(bad[i], &ep), "%s", bad[i]);
	ATF_CHECK(!ipaddr_parse("1.2.3.4:5", &ep.addr));
}

TEST(subnets_parse_and_contain)
{
	static const char *const bad[] = {"10.0.0.0", "10.0.0.0/33",
	    "10.0.0.1/24", "10.0.0.0/", "10.0.0.0/08", "10.0.0.0/8/8"};
	struct subnet subnet;
	char buf[SUBNET_STRLEN];

	ATF_REQUIRE(subnet_parse("10.66.0.0/16", &subnet));
	ATF_CHECK(subnet_contains(subnet, 0x0a42ffff));
	ATF_CHECK(!subnet_contains(subnet, 0x0a430000));
	ATF_CHECK_STREQ(subnet_format(subnet, buf), "10.66.0.0/16");
	ATF_REQUIRE(subnet_parse("0.0.0.0/0", &subnet));
	ATF_CHECK(subnet_contains(subnet, 0xffffffff));
	ATF_REQUIRE(subnet_parse("255.255.255.255/32", &subnet));
	ATF_CHECK_STREQ(subnet_format(subnet, buf), "255.255.255.255/32");
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ATF_CHECK_MSG(!subnet_parse(bad[i], &subnet), "%s", bad[i]);
}

TEST(ipv6_endpoints_parse_and_format)
{
	static const char *const bad[] = {"[", "[]", "[::1", "::1]",
	    "[::1]:", "[::1]1", "[::1]:65536", "[1.2.3.4]", "[1.2.3.4]:5",
	    "fe80::1%u0", ":::", "[[::1]]", "5a:00:00:00:00:01", ":6783"};
	static const char *const good[][2] = {{"FD00:0::1", "[fd00::1]:0"},
	    {"[fd00::1]", "[fd00::1]:0"}, {"[::]:80", "[::]:80"},
	    {"[::ffff:1.2.3.4]:5", "1.2.3.4:5"},
	    {"[1111:2222:3333:4444:5555:6666:7777:8888]:65535",
		"[1111:2222:3333:4444:5555:6666:7777:8888]:65535"}};
	char buf[ENDPOINT_STRLEN];
	struct endpoint ep;

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ATF_CHECK_MSG(!endpoint_parse(bad[i], &ep), "%s", bad[i]);
	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
		ATF_REQUIRE_MSG(
		    endpoint_parse(good[i][0], &ep), "%s", good[i][0]);
		ATF_CHECK_STREQ(good[i][1], endpoint_format(ep, buf));
	}
}

/* Only asks the predicate: nothing is sent to any of these addresses. */
TEST(special_addresses_are_not_dialable)
{
	static const char *const never[] = {"0.0.0.0", "127.0.0.1",
	    "169.254.169.254", "224.0.0.1", "255.255.255.255", "::", "::1",
	    "::10.0.0.1", "::ffff:127.0.0.1", "::ffff:169.254.169.254",
	    "64:ff9b::127.0.0.1", "64:ff9b::169.254.169.254", "64:ff9b:1::1",
	    "fe80::1", "febf::1", "ff02::1", "fd00:ec2::254", "fd20:ce::254",
	    "fd00:c1::a9fe:a9fe", "fd00:a9fe:a9fe::1", "fd00:42::42"};
	static const char *const may[] = {"10.0.0.1", "::ffff:10.0.0.1",
	    "64:ff9b::192.0.2.1", "2001:db8::1", "fd00::1", "fd00:42::1"};
	struct ipaddr addr;

	for (size_t i = 0; i < sizeof(never) / sizeof(never[0]); i++)
		ATF_CHECK_MSG(
		    ipaddr_parse(never[i], &addr) && !ipaddr_is_dialable(addr),
		    "%s", never[i]);
	for (size_t i = 0; i < sizeof(may) / sizeof(may[0]); i++)
		ATF_CHECK_MSG(
		    ipaddr_parse(may[i], &addr) && ipaddr_is_dialable(addr),
		    "%s", may[i]);
}
