/* Congestion marks in frames, and in the packets that carry them. */
#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/inet_frames.h"
#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/frame/ecn.h"
#include "weaved/engine/sleeve/sleeve.h"

#define DROP 4

static uint8_t data[INET_FRAME_MAX], expected[INET_FRAME_MAX];

static size_t
make(uint8_t *out, const struct inet_frame *frame, unsigned ecn)
{
	size_t len = inet_frame_make(out, frame);
	uint8_t *ip = out + FRAME_ETHERNET + (size_t)4 * frame->tags;

	ip[1] = (uint8_t)(frame->ipv6 ? 0xcf | ecn << 4 : 0xfc | ecn);
	if (!frame->ipv6)
		checksum_ipv4(ip, 20);
	return len;
}

/* RFC 6040, figure 4, with every value of the checksum. */
TEST(decapsulation_follows_rfc_6040)
{
	/* The result for [inner][outer]. */
	static const unsigned results[4][4] = {
	    {0, 0, 0, DROP}, {1, 1, 1, 3}, {2, 1, 2, 3}, {3, 3, 3, 3}};

	for (uint32_t i = 0; i < 16 * 65600; i++) {
		const struct inet_frame frame = {.id = (uint16_t)(i / 16),
		    .ipv6 = i / 16 >= 65536,
		    .tags = i / 16 % 3,
		    .udp = true};
		uint8_t inner = i & 3, outer = i >> 2 & 3;
		unsigned result = results[inner][outer];
		size_t len = make(data, &frame, inner);

		ATF_REQUIRE_EQ(inner, ecn_get(data, len));
		ATF_REQUIRE_EQ(
		    result != DROP, ecn_decapsulate(data, len, outer));
		make(expected, &frame, result & 3);
		ATF_REQUIRE_MSG(memcmp(data, expected, len) == 0, "%u", i);
	}
}

TEST(truncated_frame_has_no_ecn)
{
	make(data, &(struct inet_frame){0}, ECN_ECT0);
	for (size_t len = 0; len < FRAME_ETHERNET + 20; len++) {
		ATF_CHECK_EQ(ECN_NONE, ecn_get(data, len));
		ATF_CHECK(ecn_decapsulate(data, len, ECN_ECT1));
		ATF_CHECK(!ecn_decapsulate(data, len, ECN_CE));
	}
}

static struct packet_pool *pool;

/* Appends the packet's ECN field to the string "arg", as a digit. */
static void
remember(void *arg, bool df, struct packet *packet,
    struct sleeve_result *result, uint64_t now)
{
	((char *)arg)[strlen(arg)] = (char)('0' + packet->ecn);
	packet_put(pool, packet);
}

/* A peer that would lose the marks gets no packet that may be marked. */
TEST(peer_without_ecn_gets_no_ect)
{
	static const struct sleeve_ops ops = {.send = remember};
	static const uint32_t mtu = 1376;
	struct overlay_counters counters = {0};

	ATF_REQUIRE((pool = packet_pool_new(4)) != NULL);
	for (int extended = 0; extended < 2; extended++) {
		const struct sleeve_conf conf = {.pod_mtu = &mtu,
		    .extended = extended,
		    .remote = {IPADDR4(0x0a000001), 6783}};
		char fields[16] = "";
		struct sleeve *sleeve =
		    sleeve_new(&conf, &ops, fields, &pool, &counters);

		sleeve_confirm(sleeve, 1000);
		for (const char *ecn = "220013"; *ecn != '\0'; ecn++) {
			struct frame frame = {.data = data,
			    .len = make(data, &(struct inet_frame){0},
				(unsigned)(*ecn - '0'))};

			frame_decode(&frame);
			sleeve_send(sleeve, &frame, 1000);
		}
		sleeve_flush(sleeve, 1000);
		ATF_CHECK_STREQ(extended ? "2013" : "0", fields);
		sleeve_free(sleeve);
	}
	packet_pool_free(pool);
}
