/*
 * With sealed-only, node 1 gives its relay, node 2, no unicast frame to read.
 * Its frames wait for their receiver's host, and for keys.
 */
#include "regress/lib/fakes/overlays.h"
#include "regress/lib/test.h"
#include "weaved/engine/frame/backlog.h"

#define LEN 200 /* of a pod's packet; probes are shorter */

static uint8_t frame[300], got[2000];

static void
begin(bool sealed_only)
{
	world.sealed_only[1] = sealed_only;
	world_start();
	world.line = true;
	world_connect(1, 2, true, NULL);
	world_connect(2, 3, true, NULL);
	run_for(5000);
	ATF_REQUIRE(both_established());
}

static void
send_numbered(int a, int b, uint8_t number)
{
	size_t len = make_ipv4(frame, a, b, LEN, false);

	frame[len - 1] = number;
	tap_send(a, frame, len);
	converge();
}

/* Returns how many packets have come to the node, and checks their order. */
static unsigned
count_packets(int node)
{
	unsigned count = 0;
	size_t len;

	while ((len = tap_get(node, got, sizeof(got))) != 0)
		if (len == FRAME_ETHERNET + LEN)
			ATF_CHECK_EQ(count++, got[len - 1]);
	return count;
}

/* Returns true if the frame from pod a for pod b arrives at that node. */
static bool
arrives(int a, int b, int node)
{
	tap_drain();
	send_numbered(a, b, 0);
	return count_packets(node) == 1;
}

/* Gives nodes 1 and 3 a connection, which the routes do not use. */
static void
connect_ends(bool encrypted)
{
	world_connect(1, 3, encrypted, NULL);
	overlay_recv_message(
	    world.nodes[1].overlay, 3, WIRE_DATAGRAM, NULL, 0, world.now);
}

OVERLAY_TEST(relays_get_flooded_frames_without_sealed_only,
    "without the setting, relays get such frames")
{
	begin(false);
	ATF_CHECK(arrives(1, 3, 2));
	ATF_REQUIRE(arrives(3, 0, 1));
	ATF_CHECK(arrives(1, 3, 3));
}

OVERLAY_TEST(frames_wait_for_their_mac_and_for_keys,
    "they go on in order, before a later frame and without a timer")
{
	begin(true);
	send_numbered(1, 3, 0);
	run_for(1000);
	send_numbered(3, 0, 0);
	tap_drain();
	send_numbered(1, 3, 1);
	run_for(1000);
	ATF_CHECK_EQ(0, count_packets(2) + count_packets(3));
	connect_ends(true);
	send_numbered(1, 3, 2);
	ATF_CHECK_EQ(3, count_packets(3));
	ATF_CHECK_EQ(0, count_packets(2));
}

OVERLAY_TEST(unknown_mac_is_not_flooded, "not even if no probe is answered")
{
	begin(true);
	send_numbered(1, 3, 0);
	run_for(BACKLOG_WAIT + 200);
	ATF_CHECK_EQ(0, count_packets(2) + count_packets(3));
	ATF_CHECK_EQ(1, counter(1, "overlay.drop.unknown_mac"));
	ATF_CHECK(arrives(1, 0, 3));
}

OVERLAY_TEST(frame_without_keys_is_dropped_unread,
    "a relay that withholds the keys only cuts the path")
{
	begin(true);
	ATF_REQUIRE(arrives(3, 0, 1));
	send_numbered(1, 3, 0);
	run_for(BACKLOG_WAIT + 200);
	ATF_CHECK_EQ(1, counter(1, "overlay.drop.readable"));
	ATF_CHECK_EQ(0, counter(2, "overlay.relayed"));
}

OVERLAY_TEST(peer_in_trusted_subnet_needs_no_keys,
    "its frames would be in clear on the direct path, too")
{
	begin(true);
	ATF_REQUIRE(arrives(3, 0, 1));
	connect_ends(false);
	ATF_CHECK(arrives(1, 3, 3));
}

OVERLAY_TEST(connection_that_cannot_seal_is_unused_with_yes,
    "a connection that cannot seal is as good as none")
{
	world.sealed_strictly = true;
	begin(true);
	ATF_REQUIRE(arrives(3, 0, 1));
	connect_ends(false);
	ATF_CHECK(!arrives(1, 3, 3));
	ATF_CHECK_EQ(0, counter(2, "overlay.relayed"));
}

/* Pod 2 moves behind node 3, and node 1 misses that. */
OVERLAY_TEST(receiver_floods_no_frame_of_sealing_sender,
    "even if the MAC address is not known to be on its bridge")
{
	begin(true);
	ATF_REQUIRE(arrives(2, 0, 1));
	tap_send(3, frame, make_ipv4(frame, 2, 9, LEN, false));
	world.line = false; /* so that node 2 does not pass this flood on */
	converge();
	world.line = true;
	ATF_CHECK(arrives(1, 2, 2));
	ATF_CHECK_EQ(0, count_packets(3));
}

OVERLAY_TEST(flood_of_other_sender_is_passed_on,
    "a relay with sealed-only cuts off no host that floods")
{
	world.sealed_only[2] = true;
	begin(false);
	ATF_CHECK(arrives(1, 3, 3));
}

OVERLAY_TEST(flood_of_other_sender_ends_at_relay_with_yes,
    "that value forbids all floods of unicast frames")
{
	world.sealed_only[2] = world.sealed_strictly = true;
	begin(false);
	ATF_CHECK(!arrives(1, 3, 3));
}
