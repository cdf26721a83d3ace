/* A connection refuses repeated, unencrypted and malformed packets. */
#include <sys/socket.h>

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/fakes/overlays.h"
#include "regress/lib/test.h"
#include "weaved/engine/sleeve/sleeve.h"

OVERLAY_TEST(replayed_packets_are_dropped_and_counted,
    "nothing sent twice is delivered or moves the address")
{
	struct sockaddr_in to = address(LOOPBACK + 2, PORT);
	uint8_t frame[2000], got[2000];
	struct ctl_connection row;
	struct drop_arg counted;
	size_t len, before;
	int attacker;

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(30000);
	for (int i = 0; i < 50; i++) {
		len = make_ipv4(frame, 1, 0, 200, i % 2 == 0);
		tap_send(1, frame, len);
		converge();
	}
	tap_drain();
	before = world.nrecord;
	attacker = udp_socket(LOOPBACK + 66, 6666, IP_PMTUDISC_DONT);
	for (size_t i = 0; i < before; i++) {
		sendto(attacker, world.record[i].data, world.record[i].len, 0,
		    (struct sockaddr *)&to, sizeof(to));
		converge();
	}
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	/*
	 * Up to two of the original datagrams were lost, because node 2 was not
	 * ready yet. The copies of these do not count as replays.
	 */
	row = describe(2, 1);
	ATF_CHECK(row.replays >= before - 2);
	ATF_CHECK(before > 50);
	counted = drops(2, NAME(1), "replay");
	ATF_CHECK_EQ(row.replays, counted.count);
	ATF_CHECK_EQ(row.drops, counted.sum);
	close(attacker);
}

/*
 * Sends a frame to node 2 in the name of node 1, unencrypted and from another
 * address.
 */
static void
send_clear(const uint8_t *frame, size_t len)
{
	struct packet *packet = calloc(1, sizeof(*packet));
	struct sockaddr_in to = address(LOOPBACK + 2, PORT);
	int attacker = udp_socket(UNKNOWN_SRC, 6666, IP_PMTUDISC_DONT);

	packet_reset(packet);
	ATF_REQUIRE(sleeve_packet_begin(packet, false));
	memcpy(sleeve_packet_add(packet, NAME(1), NAME(2), len), frame, len);
	ATF_REQUIRE(packet_end_datagram(packet));
	sleeve_packet_plain(packet, NAME(1));
	sendto(attacker, packet->data, packet->len, 0, (struct sockaddr *)&to,
	    sizeof(to));
	converge();
	close(attacker);
	free(packet);
}

OVERLAY_TEST(encrypted_connection_refuses_cleartext,
    "an encrypted connection takes none")
{
	uint8_t frame[2000], got[2000];
	uint64_t bad;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	bad = describe(2, 1).bad_packets;
	send_clear(frame, make_ipv4(frame, 1, 0, 200, true));
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(bad + 1, describe(2, 1).bad_packets);
	ATF_CHECK_EQ(0, counter(2, "overlay.address_changes"));
}

OVERLAY_TEST(cleartext_is_accepted_only_from_trusted_address,
    "where it is trusted, only from there")
{
	uint8_t frame[2000], heartbeat[22] = {0}, got[2000];
	size_t len;

	world.trusted = true;
	world_start();
	world_connect(1, 2, false, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	len = make_ipv4(frame, 1, 0, 200, true);
	tap_send(1, frame, len);
	converge();
	ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
	send_clear(frame, len);
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK_EQ(1, describe(2, 1).bad_packets);
	/*
	 * An unencrypted heartbeat from another address does not change the
	 * address that we use for the peer.
	 */
	for (int i = 0; i < 8; i++)
		heartbeat[14 + i] = (uint8_t)(UID >> (56 - 8 * i));
	send_clear(heartbeat, sizeof(heartbeat));
	ATF_CHECK_EQ(0, counter(2, "overlay.address_changes"));
}

OVERLAY_TEST(random_packets_are_harmless,
    "garbage on the socket and in control messages")
{
	struct sockaddr_in to = address(LOOPBACK + 2, PORT);
	uint8_t junk[2000], got[2000];
	size_t len;
	int attacker;

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	attacker = udp_socket(LOOPBACK + 66, 6666, IP_PMTUDISC_DONT);
	for (unsigned i = 0; i < 20000; i++) {
		randombytes_buf(junk, sizeof(junk));
		if (i % 2 == 0)
			peer_id_put(NAME(1), junk);
		len = randombytes_uniform(i % 3 == 0 ? 40 : sizeof(junk));
		sendto(
		    attacker, junk, len, 0, (struct sockaddr *)&to, sizeof(to));
		converge();
		overlay_recv_message(world.nodes[2].overlay, i % 4, junk[0],
		    junk + 1, len % 8, world.now);
	}
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_CHECK(describe(2, 1).bad_packets > 9000);
	len = make_ipv4(junk, 1, 0, 100, false);
	tap_send(1, junk, len);
	converge();
	ATF_CHECK_EQ(len, tap_get(2, got, sizeof(got)));
	close(attacker);
}

OVERLAY_TEST(short_frame_is_counted_unless_empty, "empty frames are padding")
{
	const uint8_t frame[5] = {2};

	world_start();
	world_connect(1, 2, false, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	send_clear(frame, 0);
	ATF_CHECK_EQ(0, drops(2, NAME(1), "short_frame").count);
	send_clear(frame, sizeof(frame));
	ATF_CHECK_EQ(1, drops(2, NAME(1), "short_frame").count);
}
