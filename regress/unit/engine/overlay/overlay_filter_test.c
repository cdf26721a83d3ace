/* The mesh's own packets in the overlay, and frames too large for our pods. */
#include <sys/endian.h>

#include "regress/lib/traffic/inet_frames.h"
#include "regress/unit/spy_fixture.h"
#include "weaved/engine/overlay/overlay_internal.h"

#define SELF 0x020000000001
#define PORT 6783
#define LANE_PORT 61007
#define MTU 1300

static struct lane lane = {.port = LANE_PORT};
static struct overlay overlay = {{SELF, .port = PORT, .mtu = MTU, .threads = 1},
    .lanes = {&lane, &lane}, .lane = &lane};
static uint8_t data[INET_FRAME_MAX];
static size_t longest; /* of the frames for the TAP */

SPY_AS(uint64_t, mactable_lookup, SELF, PEERNAME_UNKNOWN,
    struct mactable *table, const uint8_t mac[6], uint64_t now);
SPY_AS(uint64_t, overlay_route_next_hop, 2, 0, void *arg, uint64_t peer);
SPY(overlay_route_send, void *arg, uint64_t neighbour,
    const struct frame *frame, uint64_t now);
SPY(lane_inject_deferred, struct lane *given);
SPY(coalesce_flush, struct coalesce *coalesce);

FAKE(void, coalesce_put, struct coalesce *coalesce, const uint8_t *frame,
    size_t len, bool partial)
{
	ATF_REQUIRE(len > 0);
	longest = MAX(longest, len);
}

static bool
own_packet(struct mesh *mesh, bool tcp, struct endpoint from,
    struct endpoint to, uint64_t now)
{
	return true;
}

TEST(only_packets_with_the_ports_of_the_mesh_can_be_loops)
{
	static const struct overlay_ops ops = {.own_packet = own_packet};
	static const struct {
		uint16_t from, to;
		bool as_tcp, as_udp;
	} cases[] = {{PORT, 80, true, true}, {80, PORT, true, false},
	    {LANE_PORT, 80, false, true}, {80, PORT + 1, false, true},
	    {80, 80, false, false}};
	struct frame frame = {data};

	overlay.ops = &ops;
	for (size_t i = 0; i < 4 * sizeof(cases) / sizeof(*cases); i++) {
		const struct inet_frame shape = {
		    .ipv6 = i & 1, .udp = i & 2, .port = cases[i / 4].from};

		frame.len = inet_frame_make(data, &shape);
		peername_put(SELF, data + FRAME_MAC);
		be16enc(data + FRAME_ETHERNET + (shape.ipv6 ? 42 : 22),
		    cases[i / 4].to);
		ATF_CHECK_EQ_MSG(
		    shape.udp ? cases[i / 4].as_udp : cases[i / 4].as_tcp,
		    overlay_catch_loop(&overlay, &frame, 0), "case %zu", i);
	}
}

static void
receive_oversize(uint16_t flags)
{
	struct frame frame = {data,
	    inet_frame_make(data,
		&(struct inet_frame){
		    .udp = true, .fragment = flags, .payload = MTU + 100})};

	frame_decode(&frame);
	ATF_CHECK(overlay_handle_oversize(&overlay, &frame, 0));
}

TEST(frame_is_fragmented_unless_its_sender_can_be_notified)
{
	const uint16_t dont_fragment = 0x4000;

	overlay.pool = packet_pool_new(2);
	receive_oversize(dont_fragment);
	ATF_CHECK(
	    calls("overlay_route_send") == 1 && calls("coalesce_flush") == 0);
	receive_oversize(0);
	ATF_CHECK_EQ(2, calls("coalesce_flush"));
	/* The error would teach the peer that the receiver is on this host. */
	failing = "mactable_lookup";
	receive_oversize(dont_fragment);
	ATF_CHECK(
	    calls("overlay_route_send") == 0 && calls("coalesce_flush") == 2);
	ATF_CHECK(longest <= FRAME_ETHERNET + MTU);
	packet_pool_free(overlay.pool);
}
