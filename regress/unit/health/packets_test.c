/* Which frames the health check accepts as answers to its probes. */
#include <sys/socket.h>

#include <net/ethernet.h>
#include <netinet/in.h>

#include "regress/lib/test.h"
#include "weaved/health/packets.h"

static uint8_t frame[HEALTH_FRAME_MAX];

/* The rest of the frame stays in the buffer, and must not be read. */
TEST(frame_needs_all_its_headers)
{
	static const struct {
		struct health_packet packet;
		size_t headers; /* after that of Ethernet, bytes */
	} cases[] = {
	    {{0}, 28},
	    {{IPPROTO_ICMP}, 20 + 8},
	    {{IPPROTO_UDP}, 20 + 8},
	    {{IPPROTO_TCP}, 20 + 20},
	    {{IPPROTO_TCP, .ipv6 = {{AF_INET6}, {AF_INET6}}}, 40 + 20},
	};
	struct health_packet got;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		const size_t least = ETHER_HDR_LEN + cases[i].headers;

		ATF_REQUIRE(health_encode(&cases[i].packet, frame) >= least);
		for (size_t len = 0; len <= least; len++)
			ATF_CHECK_EQ_MSG(len == least,
			    health_decode(frame, len, &got),
			    "case %zu, %zu bytes", i, len);
	}
}

TEST(ipv4_with_options_or_another_version_is_refused)
{
	struct health_packet packet = {IPPROTO_UDP};
	const size_t len = health_encode(&packet, frame);

	ATF_CHECK(health_decode(frame, len, &packet));
	frame[ETHER_HDR_LEN] = 0x46;
	ATF_CHECK(!health_decode(frame, len, &packet));
	frame[ETHER_HDR_LEN] = 0x55;
	ATF_CHECK(!health_decode(frame, len, &packet));
}
