#include <sys/endian.h>

#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <string.h>

#include "common/ctl.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/inet_frames.h"
#include "weaved/engine/frame/ping.h"

static uint8_t data[INET_FRAME_MAX], *const ip = data + FRAME_ETHERNET, *head;
static struct frame frame;
static size_t len;

/* Makes a request to the daemon's port; "head" is its TCP or UDP header. */
static void
make(bool ipv6, bool udp)
{
	len = inet_frame_make(data,
	    &(struct inet_frame){
		.ipv6 = ipv6, .udp = udp, .port = 999, .payload = 20});
	head = ip + (ipv6 ? 40 : 20);
	be16enc(head + 2, CTL_PING_PORT);
}

static void
make_echo(bool ipv6)
{
	make(ipv6, true);
	ip[ipv6 ? 6 : 9] = ipv6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP;
	head[0] = ipv6 ? ICMP6_ECHO_REQUEST : ICMP_ECHO;
}

static bool
is_answered(void)
{
	frame = (struct frame){.data = data, .len = len};
	frame_decode(&frame);
	return ping_is_request(&frame);
}

/* Otherwise two daemons would echo a packet for ever. */
TEST(answer_is_never_answered)
{
	uint8_t answer[PING_MAX];

	for (int kind = 0; kind < 6; kind++) {
		if (kind < 4)
			make(kind & 1, kind & 2);
		else
			make_echo(kind & 1);
		ATF_REQUIRE_MSG(is_answered(), "kind %d", kind);
		ping_answer(&frame, answer);
		memcpy(data, answer, len);
		ATF_CHECK_MSG(!is_answered(), "kind %d", kind);
	}
}

TEST(only_requests_from_another_port_are_answered)
{
	for (int kind = 0; kind < 4; kind++) {
		make(kind & 1, kind & 2);
		be16enc(head, CTL_PING_PORT);
		ATF_CHECK(!is_answered());
		make(kind & 1, kind & 2);
		be16enc(head + 2, CTL_PING_PORT + 1);
		ATF_CHECK(!is_answered());
	}
}

TEST(other_protocols_are_not_answered)
{
	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		make_echo(ipv6);
		ip[ipv6 ? 6 : 9] = IPPROTO_GRE;
		ATF_CHECK(!is_answered());
	}
	make_echo(true);
	be16enc(ip - 2, 0x88b5);
	ATF_CHECK(!is_answered());
}

/* An answer to such an address would amplify the request. */
TEST(multicast_addresses_are_not_answered)
{
	static const struct {
		bool ipv6;
		size_t at;
		uint8_t byte;
	} changes[] = {{false, FRAME_MAC, 1}, {true, FRAME_MAC, 1},
	    {false, FRAME_ETHERNET + 12, 224},
	    {false, FRAME_ETHERNET + 16, 224}, {true, FRAME_ETHERNET + 8, 0xff},
	    {true, FRAME_ETHERNET + 24, 0xff}};

	for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
		make_echo(changes[i].ipv6);
		data[changes[i].at] = changes[i].byte;
		ATF_CHECK_MSG(!is_answered(), "change %zu", i);
	}
}

TEST(only_whole_packets_of_limited_size_are_answered)
{
	make_echo(false);
	be16enc(ip + 6, IP_MF);
	ATF_CHECK(!is_answered());
	make_echo(true);
	len = FRAME_ETHERNET + 40 + ICMP_MINLEN - 1;
	ATF_CHECK(!is_answered());
	len = PING_MAX + 1;
	ATF_CHECK(!is_answered());
	len = PING_MAX;
	ATF_CHECK(is_answered());
	frame.segments = (void *)data;
	ATF_CHECK(!ping_is_request(&frame));
}
