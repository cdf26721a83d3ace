/* The overlay works in short turns, and flows share them fairly. */
#include <sys/socket.h>

#include <string.h>

#include "regress/lib/test.h"
#include "regress/lib/traffic/inet_frames.h"
#include "regress/lib/fakes/overlays.h"
#include "regress/lib/fakes/seeded.h"

/* With a random seed, two flows would now and then share a queue. */
TEST_SETUP()
{
	seeded_init(1);
}

OVERLAY_TEST(
    broadcast_counts_for_each_receiver, "a frame for two takes as long as two")
{
	uint64_t before, taken[2];
	int size = 8 << 20;

	test_require_real_root();
	super_start(true, NULL);
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[1].tap_far, SOL_SOCKET, SO_SNDBUFFORCE,
		&size, sizeof(size)));
	for (int group = 0; group < 2; group++) {
		before = counter(1, "overlay.tap.frames_in");
		tap_send_supers(14, 52000, group == 1);
		lane_tap_readable(world.nodes[1].lane, world.now);
		taken[group] = counter(1, "overlay.tap.frames_in") - before;
		while (counter(1, "overlay.tap.frames_in") < before + 14)
			lane_tap_readable(world.nodes[1].lane, world.now);
	}
	ATF_CHECK_MSG(taken[0] == 14 && taken[1] <= 11,
	    "%lu frames for one, %lu for both", taken[0], taken[1]);
}

/*
 * A pod that can write raw frames may ask for segments of a single byte. Each
 * of them costs headers and work, so other pods must not wait for many at once.
 */
OVERLAY_TEST(
    tiny_segments_shorten_turn, "the headers of tiny segments count for a turn")
{
	static uint8_t super[INET_FRAME_MAX];
	struct inet_frame whole = {
	    .flags = 0x10, .fragment = 0x4000, .payload = 2000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1);
	size_t len = inet_frame_make(super, &whole);
	uint64_t taken;

	super_start(true, NULL);
	taken = counter(1, "overlay.tap.frames_in");
	for (int i = 0; i < 20; i++)
		tap_send_super(1, &header, super, len);
	lane_tap_readable(world.nodes[1].lane, world.now);
	taken = counter(1, "overlay.tap.frames_in") - taken;
	ATF_CHECK_MSG(
	    taken <= 10, "%lu frames, each with 2000 segments", taken);
}

/*
 * Receives once at node 2. Returns how many frames it has written to its TAP.
 */
static uint64_t
receive_once(void)
{
	uint64_t before = counter(2, "overlay.tap.frames_out");

	lane_udp_readable(world.nodes[2].lane, world.now);
	return counter(2, "overlay.tap.frames_out") - before;
}

/*
 * A datagram can contain dozens of tiny frames. With VLAN tags, they cannot be
 * joined, so each one is written alone.
 */
OVERLAY_TEST(tiny_frames_are_received_in_small_steps,
    "many tiny frames are received in small steps")
{
	static uint8_t super[INET_FRAME_MAX];
	struct inet_frame whole = {.flags = 0x10, .tags = 1, .payload = 2000};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1);
	size_t len = inet_frame_make(super, &whole);
	uint64_t before, frames;
	int size = 256 << 20;

	test_require_real_root();
	super_start(true, NULL);
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[2].tap, SOL_SOCKET, SO_SNDBUFFORCE, &size,
		sizeof(size)));
	before = counter(2, "overlay.tap.frames_out");
	for (int i = 0; i < 30; i++) {
		tap_send_super(1, &header, super, len);
		lane_tap_readable(world.nodes[1].lane, world.now);
	}
	/* The node learns from the first step how small the frames are. */
	receive_once();
	for (int i = 0; i < 3; i++) {
		frames = receive_once();
		ATF_CHECK_MSG(frames < 5000, "%lu frames", frames);
	}
	run_for(10);
	ATF_CHECK_EQ(before + 30 * 2000, counter(2, "overlay.tap.frames_out"));
}

/*
 * Makes received frames wait for the TAP of node 1. They hold all packet
 * buffers except those that the node keeps free.
 */
static void
fill_remote(void)
{
	static uint8_t super[INET_FRAME_MAX];
	struct inet_frame whole = {
	    .flags = 0x10, .fragment = 0x4000, .payload = 12 * 1300};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1300);
	size_t len = inet_frame_make(super, &whole);

	memcpy(super, (uint8_t[]){2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2}, 12);
	for (int batch = 0; batch < 40; batch++) {
		for (int i = 0; i < 32; i++) {
			tap_send_super(2, &header, super, len);
			lane_tap_readable(world.nodes[2].lane, world.now);
		}
		lane_udp_readable(world.nodes[1].lane, world.now);
		tap_drain();
	}
}

OVERLAY_TEST(backlog_leaves_buffers_for_sending,
    "frames are sent even if many others wait")
{
	static uint8_t super[INET_FRAME_MAX];
	struct inet_frame whole = {
	    .flags = 0x10, .fragment = 0x4000, .payload = 2600};
	struct virtio_net_hdr header = inet_frame_header(&whole, 1300);
	size_t len = inet_frame_make(super, &whole);
	uint64_t before;
	int size = 4 << 20;

	test_require_real_root();
	super_start(true, NULL);
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[1].tap_far, SOL_SOCKET, SO_SNDBUFFORCE,
		&size, sizeof(size)));
	fill_remote();
	before = counter(1, "overlay.tap.frames_in");
	for (int i = 0; i < 90; i++)
		tap_send_super(1, &header, super, len);
	lane_tap_readable(world.nodes[1].lane, world.now);
	run_for(10);
	ATF_CHECK_EQ(before + 90, counter(1, "overlay.tap.frames_in"));
	ATF_CHECK_EQ(0, counter(1, "overlay.drop.no_buffer"));
}

OVERLAY_TEST(turn_reads_at_most_100_frames,
    "no turn is longer than 100 frames of the TAP")
{
	uint8_t frame[2000];
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_exchange_arp();
	len = make_ipv4(frame, 1, 2, 60, true);
	for (int i = 0; i < 150; i++)
		tap_send(1, frame, len);
	lane_tap_readable(world.nodes[1].lane, world.now);
	ATF_CHECK_EQ(0, world.nodes[1].yielded);
	ATF_CHECK_EQ(100 + 1, counter(1, "overlay.tap.frames_in"));
	lane_tap_readable(world.nodes[1].lane, world.now);
	ATF_CHECK_EQ(150 + 1, counter(1, "overlay.tap.frames_in"));
}

OVERLAY_TEST(sparse_flow_shortens_turns,
    "turns are short while a sparse flow passes others")
{
	int large = 8 << 20;
	uint8_t bulk[2000], sparse[2000];
	size_t len, short_len, before;

	test_require_real_root();
	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_exchange_arp();
	len = make_ipv4(bulk, 1, 2, 1300, true);
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[1].tap_far, SOL_SOCKET, SO_SNDBUFFORCE,
		&large, sizeof(large)));
	short_len = make_ipv4(sparse, 3, 2, 60, true);
	for (int i = 0; i < 180; i++)
		tap_send(1, bulk, len);
	tap_send(1, sparse, short_len);
	lane_tap_readable(world.nodes[1].lane, world.now);
	before = counter(1, "overlay.tap.frames_in");
	lane_tap_readable(world.nodes[1].lane, world.now);
	ATF_CHECK_EQ(
	    before + 32 * 1024 / len + 1, counter(1, "overlay.tap.frames_in"));
	before = counter(1, "overlay.tap.frames_in");
	world.now += 200;
	lane_tap_readable(world.nodes[1].lane, world.now);
	ATF_CHECK(
	    counter(1, "overlay.tap.frames_in") > before + 32 * 1024 / len + 1);
}

OVERLAY_TEST(lane_yields_among_many_frames,
    "receivers of many frames get a turn among them")
{
	struct node *node = &world.nodes[2];
	uint8_t frame[2000];
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_exchange_arp();
	len = make_ipv4(frame, 1, 2, 60, true);
	for (int i = 0; i < 150; i++)
		tap_send(1, frame, len);
	lane_tap_readable(world.nodes[1].lane, world.now);
	lane_tap_readable(world.nodes[1].lane, world.now);
	node->yielded = 0;
	converge();
	ATF_CHECK_EQ(150 + 1, counter(2, "overlay.tap.frames_out"));
	ATF_CHECK(node->yielded >= 2 && node->yielded <= 5);
}

/* Returns true if one of the next "few" frames belongs to the sparse flow. */
static bool
sparse_early(int node, size_t few)
{
	uint8_t frame[65536];
	size_t len;

	for (size_t i = 0; i < few; i++) {
		len = tap_get(node, frame, sizeof(frame));
		ATF_REQUIRE(len != 0);
		if (frame[11] == 3)
			return true;
	}
	return false;
}

OVERLAY_TEST(sparse_flow_overtakes_at_sender,
    "a flow does not wait for another one's window")
{
	uint8_t frame[2000];
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_exchange_arp();
	len = make_ipv4(frame, 1, 2, 60, true);
	for (int i = 0; i < 180; i++)
		tap_send(1, frame, len);
	len = make_ipv4(frame, 3, 2, 60, true);
	tap_send(1, frame, len);
	lane_tap_readable(world.nodes[1].lane, world.now);
	lane_udp_readable(world.nodes[2].lane, world.now);
	ATF_CHECK(sparse_early(2, 40));
	/* The remaining frames are handled without another event. */
	tap_drain();
	run_for(1);
	ATF_CHECK_EQ(181 + 1, counter(1, "overlay.tap.frames_in"));
	ATF_CHECK_EQ(181 + 1, counter(2, "overlay.tap.frames_out"));
}

OVERLAY_TEST(sparse_flow_overtakes_at_receiver, "nor where the frames arrive")
{
	int large = 8 << 20;
	uint8_t frame[2000];
	size_t len;

	test_require_real_root();
	world.offloads = OFFLOAD_UDP_SEND | OFFLOAD_UDP_RECEIVE;
	world_start();
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[2].df, SOL_SOCKET, SO_RCVBUFFORCE, &large,
		sizeof(large)));
	ATF_REQUIRE_EQ(0,
	    setsockopt(world.nodes[2].tap, SOL_SOCKET, SO_SNDBUFFORCE, &large,
		sizeof(large)));
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_exchange_arp();
	for (int i = 0; i < 1200; i++) {
		len = make_ipv4(frame, i == 1199 ? 3 : 1, 2, 1300, true);
		tap_send(1, frame, len);
		if (i % 45 == 44 || i == 1199)
			lane_tap_readable(world.nodes[1].lane, world.now);
	}
	lane_udp_readable(world.nodes[2].lane, world.now);
	ATF_CHECK(counter(2, "overlay.tap.frames_out") < 900);
	ATF_CHECK(sparse_early(2, 50));
	tap_drain();
	run_for(1);
	ATF_CHECK_EQ(1200 + 1, counter(2, "overlay.tap.frames_out"));
}
