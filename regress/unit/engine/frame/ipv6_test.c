/* ICMPv6 "packet too big", and fragments of IPv6 packets. */
#include <netinet/in.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/frame/ipv6.h"

#define LEN 1376
#define NAME UINT64_C(0x0a1122334455)

static uint8_t data[FRAME_ETHERNET + LEN], out[IPV6_TOO_BIG_MAX];
static uint8_t *const ip = data + FRAME_ETHERNET;
static uint8_t *const made = out + FRAME_ETHERNET;
static struct frame frame = {.data = data, .len = sizeof(data)};

/* Makes a packet whose first header after the fixed one has this type. */
static void
make(uint8_t next, const char *headers, size_t len)
{
	for (size_t i = 0; i < LEN; i++)
		ip[i] = i < INET_IPV6 ? 0 : (uint8_t)(i * 7);
	memcpy(data, "\2\0\0\0\0\2\2\0\0\0\0\1\x86\xdd\x60", 15);
	be16enc(ip + 4, LEN - INET_IPV6);
	ip[6] = next;
	ip[8] = ip[24] = 0xfd;
	ip[23] = 1;
	ip[39] = 2;
	memcpy(ip + INET_IPV6, headers, len);
}
#define MAKE(next, headers) make(next, headers, sizeof(headers) - 1)

static bool
answered(void)
{
	return ipv6_make_too_big(&frame, 1300, NAME, &(uint64_t){0}, 0, out) !=
	    0;
}

static void
check_error(void)
{
	ATF_CHECK_EQ(0, memcmp(made + 24, ip + 8, 16));
	ATF_CHECK_EQ(0, memcmp(made + 40, "\2\0", 2));
	ATF_CHECK_EQ(1300, be32dec(made + 44));
	ATF_CHECK_EQ(0, memcmp(made + 48, ip, 1280 - 48));
	ATF_CHECK_EQ(0xffff,
	    checksum_fold(
		checksum_add(checksum_pseudo(made, true, 58, 1280 - 40),
		    made + 40, 1280 - 40)));
}

TEST(packet_too_big_is_sent_only_where_allowed)
{
	MAKE(IPPROTO_UDP, "");
	ATF_CHECK_EQ(
	    0, ipv6_make_too_big(&frame, 1279, NAME, &(uint64_t){0}, 0, out));
	ATF_REQUIRE_EQ(sizeof(out),
	    ipv6_make_too_big(&frame, 1300, NAME, &(uint64_t){0}, 0, out));
	ATF_CHECK_EQ(0, memcmp(out, "\2\0\0\0\0\1\2\0\0\0\0\2\x86\xdd", 14));
	ATF_CHECK_EQ(0, memcmp(made + 8, ip + 24, 16));
	check_error();
	/* IPv4 hosts behind NAT64 have addresses in 64:ff9b::/96. */
	memcpy(ip + 24, "\0\x64\xff\x9b", 4);
	ATF_CHECK(answered());
	memset(ip + 24, 0, 4); /* ::2 */
	ATF_CHECK(!answered());
	MAKE(IPPROTO_UDP, "");
	ip[8] = 0xff;
	ATF_CHECK(!answered());
	MAKE(IPPROTO_UDP, "");
	data[0] = 0x33; /* a group's MAC address cannot be a source */
	ATF_CHECK(!answered());
	MAKE(IPPROTO_UDP, "");
	frame.len--;
	ATF_CHECK(!answered());
}

TEST(too_big_for_multicast_has_unicast_source)
{
	MAKE(IPPROTO_UDP, "");
	data[0] = data[1] = 0x33;
	ip[24] = 0xff;
	ATF_REQUIRE(answered());
	ATF_CHECK_EQ(0, memcmp(out + 6, "\x0a\x11\x22\x33\x44\x55", 6));
	ATF_CHECK_EQ(0,
	    memcmp(made + 8,
		"\xfe\x80\0\0\0\0\0\0\x08\x11\x22\xff\xfe\x33\x44\x55", 16));
	check_error();
}

/* No error answers an error or a redirect, whichever headers come before. */
TEST(icmp_errors_get_no_error)
{
	static const struct {
		uint8_t next;
		char headers[32];
		size_t len;
	} chains[] = {
	    {IPPROTO_ICMPV6, "", 0},
	    {IPPROTO_HOPOPTS, "\x3a\0", 8},
	    {IPPROTO_DSTOPTS, "\x3a\1", 16},
	    {IPPROTO_ROUTING, "\x3c\0\0\0\0\0\0\0\x3a\0", 16},
	    {IPPROTO_FRAGMENT, "\x3a\xff\0\1", 8},
	    {IPPROTO_AH, "\x3a\1", 12},
	};

	for (size_t i = 0; i < sizeof(chains) / sizeof(chains[0]); i++) {
		make(chains[i].next, chains[i].headers, chains[i].len);
		for (int type = 0; type < 256; type++) {
			ip[INET_IPV6 + chains[i].len] = (uint8_t)type;
			ATF_REQUIRE_EQ_MSG(type >= 128 && type != 137,
			    answered(), "chain %zu, type %d", i, type);
		}
	}
	/* A later fragment begins with data, not with the type. */
	MAKE(IPPROTO_FRAGMENT, "\x3a\0\0\x08\0\0\0\0\1");
	ATF_CHECK(answered());
}

TEST(errors_are_rate_limited)
{
	uint64_t ratelimit = 0;
	size_t count = 0;

	MAKE(IPPROTO_UDP, "");
	for (uint64_t us = 0; us < 1000000; us += 100)
		count += ipv6_make_too_big(&frame, 1300, NAME, &ratelimit,
			     5000 + us / 1000, out) != 0;
	ATF_CHECK_EQ_MSG(
	    IPV6_ERROR_BURST + 999 / IPV6_ERROR_PAUSE, count, "%zu", count);
}

/*
 * Cuts the packet for every MTU, and compares the fragments with it. "at" is
 * where their fragment header must be, "from" where the packet's data begins,
 * and "flags" its own offset and flag "more".
 */
static void
check_fragments(size_t at, size_t from, const char *header, size_t flags)
{
	for (uint32_t mtu = 200; mtu <= IPV6_MTU_MIN; mtu++) {
		size_t offset = 0, done = 0, len;

		while ((len = ipv6_fragment(
			    &frame, mtu, 0x01020304, &offset, out)) != 0) {
			size_t part = len - FRAME_ETHERNET - at - 8;
			bool more = from + done + part < LEN;

			ATF_REQUIRE(len <= FRAME_ETHERNET + mtu);
			ATF_REQUIRE(!more ||
			    (part % 8 == 0 && len + 8 > FRAME_ETHERNET + mtu));
			ATF_REQUIRE_EQ(
			    at + 8 + part - INET_IPV6, be16dec(made + 4));
			ATF_REQUIRE_EQ(IPPROTO_FRAGMENT,
			    made[at == INET_IPV6 ? 6 : at - 8]);
			ATF_REQUIRE_EQ(0, memcmp(made + 8, ip + 8, 32));
			ATF_REQUIRE_EQ((uint8_t)header[0], made[at]);
			ATF_REQUIRE_EQ(
			    (flags + done) | more, be16dec(made + at + 2));
			ATF_REQUIRE_EQ(0, memcmp(made + at + 4, header + 1, 4));
			ATF_REQUIRE_EQ(
			    0, memcmp(made + at + 8, ip + from + done, part));
			done += part;
		}
		ATF_REQUIRE_EQ(LEN - from, done);
	}
}

TEST(fragments_keep_required_headers)
{
	MAKE(IPPROTO_UDP, "");
	check_fragments(40, 40, "\x11\1\2\3\4", 0);
	/* Options for routers are in each fragment, others in the first. */
	MAKE(IPPROTO_HOPOPTS, "\x3c\0\0\0\0\0\0\0\x11\0");
	check_fragments(48, 48, "\x3c\1\2\3\4", 0);
	MAKE(IPPROTO_DSTOPTS, "\x2b\0\0\0\0\0\0\0\x11\0");
	check_fragments(56, 56, "\x11\1\2\3\4", 0);
	/* Fragments of a fragment keep its identification. */
	MAKE(IPPROTO_FRAGMENT, "\x11\0\0\1abcd");
	check_fragments(40, 48,
	    "\x11"
	    "abcd",
	    1);
	MAKE(IPPROTO_FRAGMENT,
	    "\x11\0\x05\x30"
	    "abcd");
	check_fragments(40, 48,
	    "\x11"
	    "abcd",
	    0x530);
}

TEST(odd_headers_prevent_fragmentation)
{
	MAKE(IPPROTO_UDP, "");
	ATF_CHECK(ipv6_can_fragment(&frame, LEN - 1));
	ATF_CHECK(!ipv6_can_fragment(&frame, LEN));
	MAKE(IPPROTO_HOPOPTS, "\x11\x80"); /* 1032 bytes */
	ATF_CHECK(!ipv6_can_fragment(&frame, 1200));
	MAKE(IPPROTO_DSTOPTS, "\x11\xff"); /* longer than the packet */
	ATF_CHECK(!ipv6_can_fragment(&frame, 1200));
	MAKE(IPPROTO_FRAGMENT, "\x11\0\xff\0"); /* ends beyond 64 KiB */
	ATF_CHECK(!ipv6_can_fragment(&frame, 1200));
}
