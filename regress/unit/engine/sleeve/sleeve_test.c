/* What a connection carries, between complete overlays. */
#include <string.h>

#include "regress/lib/fakes/overlays.h"
#include "regress/lib/test.h"

OVERLAY_TEST(
    encrypted_connection_gets_mtu_1414, "heartbeats, establishment, MTU 1414")
{
	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	ATF_REQUIRE(run_until(mtu_found, 100));
	run_for(5000);
	ATF_CHECK_EQ(1414, describe(1, 2).mtu);
	ATF_CHECK_EQ(1414, describe(2, 1).mtu);
	ATF_CHECK_STREQ("sleeve", describe(1, 2).overlay);
	ATF_CHECK_EQ(1, describe(1, 2).encrypted);
	ATF_CHECK_EQ(0, describe(1, 2).bad_packets);
}

OVERLAY_TEST(
    unencrypted_connection_gets_mtu_1438, "the same without a key, MTU 1438")
{
	world_start();
	world_connect(1, 2, false, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	ATF_CHECK_EQ(1438, describe(1, 2).mtu);
	ATF_CHECK_EQ(1438, describe(2, 1).mtu);
	ATF_CHECK_EQ(0, describe(1, 2).encrypted);
}

OVERLAY_TEST(frames_of_all_sizes_arrive,
    "flooding, learning, unicast, sizes, no cleartext")
{
	uint8_t frame[2000], got[2000];
	size_t len;

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	for (size_t size = 28; size <= 1376; size += 61) {
		len = make_ipv4(frame, 1, 0, size, size % 2 == 0);
		tap_send(1, frame, len);
		converge();
		ATF_REQUIRE_EQ(len, tap_get(2, got, sizeof(got)));
		ATF_CHECK_EQ(0, memcmp(frame, got, len));
		for (size_t i = 0; i < world.nrecord && size > 60; i++)
			ATF_CHECK(
			    memmem(world.record[i].data, world.record[i].len,
				frame + 34, 20) == NULL);
	}
	/*
	 * Node 2 has learnt where the pod of node 1 is and answers by unicast.
	 */
	len = make_ipv4(frame, 2, 1, 100, true);
	tap_send(2, frame, len);
	converge();
	ATF_REQUIRE_EQ(len, tap_get(1, got, sizeof(got)));
	/*
	 * A frame between two pods of the same bridge is not sent to other
	 * nodes.
	 */
	len = make_ipv4(frame, 3, 1, 100, true);
	tap_send(1, frame, len);
	converge();
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(1, counter(1, "overlay.drop.local_local"));
	/*
	 * A pod cannot send a frame that looks like a special frame of the
	 * protocol.
	 */
	memset(frame, 0, 22);
	tap_send(1, frame, 22);
	converge();
	ATF_CHECK_EQ(1, counter(1, "overlay.drop.local_bad"));
	ATF_CHECK_EQ(0, counter(2, "overlay.drop.bad_special"));
}

OVERLAY_TEST(oversized_frames_arrive_whole_by_ip_fragments,
    "a trusted stack fragments what has no DF")
{
	uint8_t frame[2000], got[2000];
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	len = make_ipv4(frame, 1, 0, 1480, false);
	tap_send(1, frame, len);
	converge();
	ATF_REQUIRE_EQ(len, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(0, memcmp(frame, got, len));
	/*
	 * A broadcast with the flag "don't fragment" arrives as well. It is
	 * fragmented, because no ICMP error may answer a broadcast.
	 */
	len = make_ipv4(frame, 1, 0, 1480, true);
	tap_send(1, frame, len);
	converge();
	ATF_REQUIRE_EQ(len, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(0, tap_get(1, got, sizeof(got)));
	/* Frames that are not IPv4 arrive as well. */
	frame[12] = 0x86;
	frame[13] = 0xdd;
	tap_send(1, frame, len);
	converge();
	ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
}

/*
 * A pod can send UDP datagrams with and without "don't fragment" (DF) to the
 * same port, because its kernel sets DF only on those that fit into one packet.
 * All of them must arrive in the order in which they were sent.
 */
OVERLAY_TEST(df_and_non_df_stay_in_order,
    "frames with and without DF do not overtake each other")
{
	uint8_t frame[2000], got[2000];
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	for (size_t i = 0; i < 12; i++) {
		len = make_ipv4(frame, 1, 0, 100 + i, i % 4 < 2);
		tap_send(1, frame, len);
	}
	converge();
	for (size_t i = 0; i < 12; i++)
		ATF_CHECK_EQ(
		    FRAME_ETHERNET + 100 + i, tap_get(2, got, sizeof(got)));
}

OVERLAY_TEST(
    small_frames_share_a_datagram, "frames of one turn share a datagram")
{
	uint8_t frame[2000], got[2000];
	uint64_t before;
	size_t len;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	/* A test packet is sent together with the first frame after a pause. */
	len = make_ipv4(frame, 1, 0, 100, true);
	tap_send(1, frame, len);
	converge();
	tap_drain();
	before = describe(1, 2).packets_sent;
	for (int i = 0; i < 5; i++)
		tap_send(1, frame, len);
	lane_tap_readable(world.nodes[1].lane, world.now);
	ATF_CHECK_EQ(before + 1, describe(1, 2).packets_sent);
	converge();
	for (int i = 0; i < 5; i++)
		ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
	/* Three frames of 1000 bytes do not fit into one datagram. */
	before = describe(1, 2).packets_sent;
	len = make_ipv4(frame, 1, 0, 1000, true);
	for (int i = 0; i < 3; i++)
		tap_send(1, frame, len);
	converge();
	ATF_CHECK_EQ(before + 3, describe(1, 2).packets_sent);
	for (int i = 0; i < 3; i++)
		ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
}

OVERLAY_TEST(
    middle_host_relays_without_loops, "a middle node relays unicast and floods")
{
	uint8_t frame[2000], got[2000];
	size_t len;

	world_start();
	world.line = true;
	world_connect(1, 2, true, NULL);
	world_connect(2, 3, false, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	ATF_REQUIRE(world.nodes[3].established[2]);

	len = make_ipv4(frame, 1, 0, 300, false);
	tap_send(1, frame, len);
	converge();
	ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(len, tap_get(3, got, sizeof(got)));
	ATF_CHECK_EQ(0, tap_get(1, got, sizeof(got)));
	ATF_CHECK_EQ(0, tap_get(3, got, sizeof(got)));

	len = make_ipv4(frame, 3, 1, 300, true);
	tap_send(3, frame, len);
	converge();
	ATF_CHECK_EQ(len, tap_get(1, got, sizeof(got)));
	ATF_CHECK_EQ(0, memcmp(frame, got, len));
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(1, counter(2, "overlay.relayed"));

	/*
	 * Node 2 writes the broadcast of node 3's pod to node 2's bridge. If
	 * the same frame then comes from that bridge, a loop may have sent it
	 * back, so node 2 drops it.
	 */
	len = make_ipv4(frame, 3, 0, 60, false);
	tap_send(3, frame, len);
	converge();
	tap_drain();
	tap_send(2, frame, len);
	converge();
	ATF_CHECK_EQ(1, counter(2, "overlay.drop.local_conflict"));
	/*
	 * If the frame comes much later, all nodes accept that the pod has
	 * moved from node 3 to node 2.
	 */
	run_for(1000);
	tap_send(2, frame, len);
	converge();
	ATF_CHECK_EQ(1, counter(2, "overlay.drop.local_conflict"));
	for (int i = 1; i <= NODES; i++)
		ATF_CHECK_EQ(1, counter(i, "overlay.mac.moves"));
	ATF_CHECK_EQ(0, counter(2, "overlay.mac.local_moves"));
	ATF_CHECK_EQ(1, counter(3, "overlay.mac.local_moves"));
	ATF_CHECK_EQ(0, counter(2, "overlay.drop.loop"));
}

OVERLAY_TEST(peer_without_common_overlay_is_refused, "refused with a cause")
{
	struct mesh_link link = {
	    .peer = NAME(2), .has_overlays = true, .overlays = "awsvpc"};

	world_start();
	ATF_CHECK_EQ(CAUSE_NO_OVERLAY,
	    overlay_prepare(world.nodes[1].overlay, 2, &link));
	link.has_overlays = false;
	ATF_CHECK(
	    overlay_prepare(world.nodes[1].overlay, 2, &link) == CAUSE_NONE);
}
