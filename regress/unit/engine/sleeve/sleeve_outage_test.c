/* How a connection notices that its path has changed or failed. */
#include <unistd.h>

#include "regress/lib/fakes/overlays.h"
#include "regress/lib/test.h"

static bool
suspect(void)
{
	return world.nodes[1].suspect == CAUSE_UDP_SENT;
}

static bool
trusted_again(void)
{
	return world.nodes[1].suspect == CAUSE_NONE &&
	    world.nodes[2].suspect == CAUSE_NONE;
}

OVERLAY_TEST(udp_outage_is_noticed_in_seconds,
    "noticed in seconds where frames are sent")
{
	uint8_t frame[2000];
	size_t len = make_ipv4(frame, 1, 2, 100, true);

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	pods_exchange_arp();
	run_for(60000);
	ATF_REQUIRE(trusted_again());
	world.mute = true;
	tap_send(1, frame, len);
	converge();
	ATF_CHECK(run_until(suspect, 4500));
	run_for(20000);
	ATF_CHECK(world.nodes[2].suspect != CAUSE_NONE);
	world.mute = false;
	ATF_CHECK(run_until(trusted_again, 3000));
	run_for(60000);
	ATF_CHECK(trusted_again());
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[1].failed);
}

static bool
probed_at(void)
{
	return world.nodes[1].suspect != CAUSE_NONE;
}

/* The answers to our tests come late, because TCP is late, and UDP works. */
OVERLAY_TEST(late_tcp_does_not_make_path_suspect,
    "no reason to avoid a path on which packets arrive")
{
	uint8_t frame[2000];

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	pods_exchange_arp();
	run_for(5000);
	world.tcp_stuck = true;
	for (int i = 0; i < 50; i++) {
		tap_send(1, frame, make_ipv4(frame, 1, 2, 100, true));
		tap_send(2, frame, make_ipv4(frame, 2, 1, 100, true));
		converge();
		ATF_CHECK(!run_until(probed_at, 100));
	}
	world.tcp_stuck = false;
	ATF_CHECK(!run_until(probed_at, 5000));
}

/* A peer that hangs answers neither UDP nor TCP. */
OVERLAY_TEST(hung_peer_is_reported_as_silent,
    "not mistaken for a path that loses UDP packets")
{
	uint8_t frame[2000];

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	pods_exchange_arp();
	run_for(5000);
	world.mute = world.tcp_stuck = true;
	tap_send(1, frame, make_ipv4(frame, 1, 2, 100, true));
	converge();
	ATF_CHECK(run_until(probed_at, 4500));
	ATF_CHECK_EQ(CAUSE_SILENT, world.nodes[1].suspect);
	world.mute = world.tcp_stuck = false;
	ATF_CHECK(run_until(trusted_again, 3000));
}

static bool
peer_moved(void)
{
	return counter(2, "overlay.address_changes") == 1;
}

OVERLAY_TEST(heartbeat_moves_peer_address,
    "a heartbeat from elsewhere moves the address")
{
	uint8_t frame[2000], got[2000];
	size_t len;

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	pods_exchange_arp();
	close(world.proxy[1]);
	world.proxy[1] = udp_socket(PROXY, 7002, IP_PMTUDISC_DONT);
	len = make_ipv4(frame, 2, 1, 100, true);
	tap_send(2, frame, len);
	converge();
	ATF_CHECK_EQ(0, tap_get(1, got, sizeof(got)));
	ATF_REQUIRE(run_until(peer_moved, 20000));
	tap_send(2, frame, len);
	converge();
	ATF_CHECK_EQ(len, tap_get(1, got, sizeof(got)));
}

/*
 * If more packets arrive than a host can handle, heartbeats get lost like all
 * others. The connection must not end while some packets of the peer arrive.
 */
OVERLAY_TEST(data_makes_up_for_lost_heartbeats,
    "other packets show that the peer is alive")
{
	uint8_t frame[200];

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	pods_exchange_arp();
	world.no_heartbeats = true;
	for (int i = 0; i < 20; i++) {
		tap_send(1, frame, make_ipv4(frame, 1, 2, 100, true));
		tap_send(2, frame, make_ipv4(frame, 2, 1, 100, true));
		run_for(5000);
	}
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[1].failed);
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[2].failed);
}

OVERLAY_TEST(silent_path_fails_after_a_minute,
    "60 s without a heartbeat end the connection")
{
	uint64_t due = 0;

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(100000);
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[1].failed);
	world.mute = true;
	run_for(48000);
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[2].failed);
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[1].failed);
	while (world.nodes[1].failed == CAUSE_NONE)
		due = overlay_tick(world.nodes[1].overlay, ++world.now);
	ATF_CHECK_EQ(world.now, due);
	run_for(3000);
	ATF_CHECK_EQ(CAUSE_OVERLAY, world.nodes[1].failed);
	ATF_CHECK_EQ(CAUSE_OVERLAY, world.nodes[2].failed);
	overlay_stop(world.nodes[1].overlay, 2);
	ATF_CHECK_STREQ("none", describe(1, 2).overlay);
}
