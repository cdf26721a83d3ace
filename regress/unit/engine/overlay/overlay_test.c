/* Checks that protect the overlay from its peers and from its own threads. */
#include <sys/socket.h>

#include <poll.h>
#include <string.h>

#include "common/clock.h"
#include "regress/lib/fakes/overlays.h"
#include "regress/lib/test.h"
#include "weaved/engine/frame/inet.h"
#include "weaved/engine/overlay/overlay_internal.h"
#include "weaved/engine/sleeve/sleeve_packet.h"

static struct overlay *overlay;

static bool
urgent(const struct mesh *mesh)
{
	return true;
}

static void
connect_to_1(uint32_t id, bool has_key, bool shortcut)
{
	const struct mesh_link link = {.peer = NAME(1),
	    .uid = UID,
	    .has_key = has_key,
	    .shortcut = shortcut,
	    .has_overlays = true,
	    .overlays = "sleeve",
	    .offered = "sleeve"};

	ATF_REQUIRE_EQ(CAUSE_NONE, overlay_prepare(overlay, id, &link));
	overlay_confirm(overlay, id, world.now);
}

/* Sends an unencrypted datagram of node 1 with one frame. */
static void
send_frame(uint32_t to, uint64_t first, uint64_t last)
{
	uint8_t bytes[200], *at = bytes + SLEEVE_PLAIN_HEADER;
	size_t len = make_ipv4(at + SLEEVE_FRAME_HEADER, 1, 2, 100, false);
	struct sockaddr_in sin = address(to, PORT);

	peer_id_put(NAME(1), bytes);
	peer_id_put(first, at);
	peer_id_put(last, at + PEER_ID_LEN);
	be16enc(at + 12, len);
	len += SLEEVE_PLAIN_HEADER + SLEEVE_FRAME_HEADER;
	ATF_REQUIRE_EQ((ssize_t)len,
	    sendto(world.nodes[1].df, bytes, len, 0, (struct sockaddr *)&sin,
		sizeof(sin)));
}

/* Returns true if node 2 delivers or relays such a frame. */
static bool
takes(uint64_t first, uint64_t last)
{
	uint64_t relayed = overlay->counters.relayed;
	uint8_t frame[200];

	send_frame(LOOPBACK + 2, first, last);
	converge();
	return tap_get(2, frame, sizeof(frame)) != 0 ||
	    overlay->counters.relayed != relayed;
}

OVERLAY_TEST(shortcut_brings_only_frames_of_peer,
    "a connection also brings those of others")
{
	world_start();
	overlay = world.nodes[2].overlay;
	connect_to_1(1, false, false);
	ATF_CHECK(takes(NAME(3), NAME(2)));
	ATF_CHECK(takes(NAME(1), NAME(3)));
	overlay_stop(overlay, 1);
	connect_to_1(1, false, true);
	ATF_CHECK(takes(NAME(1), NAME(2)));
	ATF_CHECK(!takes(NAME(3), NAME(2)));
	ATF_CHECK(!takes(NAME(1), NAME(3)));
}

/*
 * Node 1 sends node 3 a frame with these names, directly or sealed through
 * node 2. Returns true if it arrives at the node "last".
 */
static bool
arrives(bool sealed, int first, int last)
{
	struct overlay *sender = world.nodes[1].overlay;
	struct overlay_conn *conn = overlay_conn_of_peer(sender, NAME(3));
	uint8_t bytes[200];
	struct frame frame = {bytes, make_ipv4(bytes, first, last, 100, false),
	    NAME(first), NAME(last)};

	tap_drain();
	frame_decode(&frame);
	sleeve_set_fallback(conn->sleeve, sealed ? 1300 : 0, world.now);
	sleeve_send(conn->sleeve, &frame, world.now);
	overlay_conn_mark_dirty(conn);
	overlay_end_batch(sender, world.now);
	converge();
	return tap_get(last, bytes, sizeof(bytes)) != 0;
}

OVERLAY_TEST(outer_frame_brings_only_frames_of_peer,
    "a direct datagram also brings those of others")
{
	world.line = true;
	world_start();
	for (int i = 1; i <= NODES; i++)
		world_connect(i, i % NODES + 1, true, NULL);
	run_for(5000);
	ATF_CHECK(arrives(false, 2, 3));
	ATF_CHECK(arrives(false, 1, 2));
	overlay_recv_message(
	    world.nodes[1].overlay, 3, WIRE_DATAGRAM, NULL, 0, world.now);
	ATF_CHECK(arrives(true, 1, 3));
	ATF_CHECK(!arrives(true, 2, 3));
	ATF_CHECK(!arrives(true, 1, 2));
}

/*
 * A lane calls wake() when it gives up the lock. So this does what the event
 * loop may do while the lane decrypts: it replaces the connection.
 */
static void
replace_connection(struct mesh *mesh, unsigned lane)
{
	if (overlay_conn_find(overlay, 1) != NULL) {
		connect_to_1(2, true, false);
		overlay_stop(overlay, 1);
	}
}

OVERLAY_TEST(packet_is_dropped_if_connection_ends_during_decryption,
    "the packets are dropped, not handled")
{
	const struct overlay_conf conf = {NAME(4), PORT, 1500, .threads = 1};
	static const struct overlay_ops ops = {
	    .urgent = urgent, .wake = replace_connection};
	int fd;

	world_start();
	ATF_REQUIRE(
	    (overlay = overlay_new(&conf, &ops, NULL, world.now)) != NULL);
	fd = udp_socket(LOOPBACK + 4, PORT, IP_PMTUDISC_DO);
	overlay_set_fd(overlay, 1, LANE_DF, fd);
	/* With several lanes, the overlay reads the real clock. */
	world.now = clock_ms(CLOCK_MONOTONIC);
	connect_to_1(1, true, false);
	send_frame(LOOPBACK + 4, NAME(1), NAME(4));
	ATF_REQUIRE_EQ(1, poll(&(struct pollfd){fd, POLLIN, 0}, 1, -1));
	lane_udp_readable(overlay_lane(overlay, 1), world.now);
	ATF_CHECK_EQ(1, overlay->counters.drop[DROP_UNKNOWN_NAME]);
	ATF_CHECK_EQ(0, overlay->counters.drop[DROP_BAD_PACKET]);
	overlay_free(overlay);
}

static bool
own_packet(struct mesh *mesh, bool tcp, struct endpoint from,
    struct endpoint to, uint64_t now)
{
	return true;
}

OVERLAY_TEST(truncated_packet_is_no_loop, "both ports must be in the frame")
{
	const struct overlay_conf conf = {NAME(2), PORT, 1500};
	static const struct overlay_ops ops = {.own_packet = own_packet};
	uint8_t bytes[38] = {[12] = 8, 0, 0x45, [23] = INET_UDP};
	struct frame frame = {.data = bytes, .len = sizeof(bytes)};

	world_start();
	ATF_REQUIRE(
	    (overlay = overlay_new(&conf, &ops, NULL, world.now)) != NULL);
	peer_id_put(NAME(2), bytes + FRAME_MAC);
	be16enc(bytes + 34, PORT);
	ATF_CHECK(overlay_catch_loop(overlay, &frame, world.now));
	frame.len--;
	ATF_CHECK(!overlay_catch_loop(overlay, &frame, world.now));
	overlay_free(overlay);
}
