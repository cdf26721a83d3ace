/* How a connection finds the MTU of its path. */
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "regress/lib/fakes/overlays.h"
#include "regress/lib/test.h"
#include "weaved/engine/frame/checksum.h"
#include "weaved/engine/sleeve/pmtu.h"
#include "weaved/engine/sleeve/sleeve.h"

static bool
hole_found(void)
{
	return describe(1, 2).mtu == 1238 && describe(2, 1).mtu == 1238;
}

OVERLAY_TEST(
    search_finds_mtu_of_black_hole, "search to 1238 behind a hole at 1300")
{
	uint8_t frame[2000], got[2000];
	size_t len, whole = 0;

	world_start();
	proxy_start();
	world.hole = 1300 - 28;
	world_connect(1, 2, false, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	ATF_REQUIRE(run_until(hole_found, 60000));
	run_for(10000);
	ATF_CHECK(hole_found());

	/*
	 * The overlay sends a large packet to test whether IP fragments arrive.
	 * The proxy drops that packet, because it is longer than world.hole. So
	 * the overlay fragments the pods' packets itself.
	 */
	pods_exchange_arp();
	len = make_ipv4(frame, 1, 2, 1376, false);
	tap_send(1, frame, len);
	converge();
	while ((len = tap_get(2, got, sizeof(got))) != 0) {
		ATF_CHECK(len <= 1238 + FRAME_ETHERNET);
		whole += len - FRAME_ETHERNET - 20;
	}
	ATF_CHECK_EQ(1376 - 20, whole);

	/*
	 * If TCP with "don't fragment" (DF) is too long, its sender is told the
	 * MTU. A datagram with DF, to all or to one, is fragmented instead. It
	 * gets a new IP identification, because pods set it to 0 with DF.
	 */
	len = make_ipv4(frame, 1, 2, 1376, true);
	frame[FRAME_ETHERNET + 9] = IPPROTO_TCP;
	tap_send(1, frame, len);
	converge();
	ATF_CHECK_EQ(0, tap_get(2, got, sizeof(got)));
	ATF_REQUIRE_EQ(
	    FRAME_ETHERNET + 20 + 8 + 28, tap_get(1, got, sizeof(got)));
	ATF_CHECK_EQ(0, memcmp(got + FRAME_ETHERNET + 20, "\3\4", 2));
	ATF_CHECK_EQ(
	    1238, got[FRAME_ETHERNET + 26] << 8 | got[FRAME_ETHERNET + 27]);
	for (uint8_t id = 0; id < 3; id++) {
		len = make_ipv4(frame, 1, id == 2 ? 2 : 0, 1376, true);
		tap_send(1, frame, len);
		converge();
		ATF_CHECK_EQ(0, tap_get(1, got, sizeof(got)));
		ATF_CHECK_EQ(
		    FRAME_ETHERNET + 20 + 1216, tap_get(2, got, sizeof(got)));
		ATF_CHECK_EQ(id, got[FRAME_ETHERNET + 5]);
		ATF_CHECK_EQ(0x20, got[FRAME_ETHERNET + 6]);
		ATF_CHECK_EQ(
		    FRAME_ETHERNET + 20 + 140, tap_get(2, got, sizeof(got)));
		ATF_CHECK_EQ(id, got[FRAME_ETHERNET + 5]);
		ATF_CHECK_EQ(0, got[FRAME_ETHERNET + 6]);
	}
}

OVERLAY_TEST(
    oversized_broadcast_is_dropped, "is dropped if no datagram can hold it")
{
	static uint8_t frame[65500];

	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	make_ipv4(frame, 1, 0, 100, false);
	frame[12] = 0x88;
	tap_send(1, frame, sizeof(frame));
	converge();
	ATF_CHECK_EQ(1, drops(1, NAME(2), "too_big_broadcast").count);
}

static bool
below_hole(void)
{
	return describe(1, 2).mtu == 1214;
}

static bool
above_hole(void)
{
	return describe(1, 2).mtu == 1414;
}

static bool
fits_hole(void)
{
	return describe(1, 2).mtu <= 1214;
}

OVERLAY_TEST(mtu_falls_and_rises_with_black_hole,
    "found in seconds, its end in half a minute")
{
	uint8_t frame[2000];
	size_t len = make_ipv4(frame, 1, 0, 1300, true);

	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	ATF_REQUIRE(above_hole());
	world.hole = 1300 - 28;
	tap_send(1, frame, len);
	converge();
	ATF_CHECK(run_until(fits_hole, 4000));
	ATF_CHECK(run_until(below_hole, 30000));
	run_for(100000);
	ATF_CHECK(below_hole());
	ATF_CHECK_EQ(CAUSE_NONE, world.nodes[1].suspect);
	world.hole = SIZE_MAX;
	ATF_CHECK(run_until(above_hole, 35000));
}

OVERLAY_TEST(
    mtu_recovers_after_outage, "nor is an outage taken for a hole for long")
{
	world_start();
	proxy_start();
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(290000);
	ATF_REQUIRE(above_hole());
	/*
	 * Every five minutes, node 1 tests whether large packets still pass.
	 * The next such test falls into this outage and gets no answer, so node
	 * 1 reduces its MTU. After the outage, the MTU must grow again.
	 */
	world.mute = true;
	run_for(30000);
	world.mute = false;
	ATF_CHECK(run_until(above_hole, 45000));
}

/* Connects hosts whose links have 9000 bytes, over a path that has less. */
static void
jumbo_start(size_t path)
{
	struct ifreq lo = {.ifr_name = "lo", .ifr_mtu = 9000};

	world_start();
	ATF_REQUIRE_EQ(0, ioctl(world.nodes[1].df, SIOCSIFMTU, &lo));
	proxy_start();
	world.hole = path - 28;
	world_connect(1, 2, true, &proxy_endpoint);
	ATF_REQUIRE(run_until(both_established, 400));
}

OVERLAY_TEST(fitting_frames_arrive_during_search,
    "frames that fit the path arrive during the search")
{
	uint8_t frame[2000];

	jumbo_start(1500);
	for (int i = 0; i < 60; i++) {
		size_t len = make_ipv4(frame, 1, 2, 1300, i % 2 == 0);

		pods_exchange_arp();
		for (int j = 0; j < 3; j++)
			tap_send(1, frame, len);
		converge();
		for (int j = 0; j < 3; j++)
			ATF_REQUIRE_EQ(len, tap_get(2, frame, sizeof(frame)));
		run_for(100);
		ATF_REQUIRE(i < 26 || above_hole());
	}
}

OVERLAY_TEST(
    mtu_fits_after_one_lost_probe, "the MTU in use fits after one lost test")
{
	jumbo_start(1300);
	ATF_CHECK(run_until(fits_hole, 2600));
	ATF_CHECK(run_until(below_hole, 30000));
}

static bool
wide_found(void)
{
	return describe(1, 2).mtu == 4000 - 86;
}

OVERLAY_TEST(
    mtu_rises_when_path_widens, "also to a size below that of the link")
{
	jumbo_start(1300);
	run_for(30000);
	ATF_REQUIRE(below_hole());
	world.hole = 1500 - 28;
	ATF_CHECK(run_until(above_hole, 35000));
	run_for(10000);
	world.hole = 4000 - 28;
	ATF_CHECK(run_until(wide_found, 70000));
}

/* Pods remember a smaller MTU for minutes, so they must never hear of one. */
TEST(jumbo_search_reports_no_smaller_mtu)
{
	struct pmtu pmtu;
	bool ended;

	pmtu_init(&pmtu, 28, 58);
	ATF_REQUIRE(pmtu_path(&pmtu, 9000, 0));
	for (int i = 0; i < 2; i++) {
		ATF_CHECK_EQ(8914, pmtu.mtu);
		pmtu_acknowledged(&pmtu, pmtu_tick(&pmtu, 0, &ended), 0);
	}
	ATF_CHECK(pmtu_is_done(&pmtu));
	ATF_CHECK_EQ(8914, pmtu.mtu);
	ATF_CHECK_EQ(9000 - 28, pmtu_sure_payload(&pmtu));
}

/*
 * Sends an ICMP error "fragmentation needed" for a packet from node 1 to node
 * 2, as an attacker could.
 */
static void
send_too_big(uint16_t mtu)
{
	uint8_t icmp[8 + 20 + 8] = {3, 4, 0, 0, 0, 0, (uint8_t)(mtu >> 8),
	    (uint8_t)mtu, 0x45, 0, 0x05, 0xdc, 0, 0, 0x40, 0, 64, 17, 0, 0, 127,
	    0, 0, 1, 127, 0, 0, 2, PORT >> 8, PORT & 0xff, PORT >> 8,
	    PORT & 0xff, 0x05, 0xc8};
	struct sockaddr_in to = address(LOOPBACK + 1, 0);
	int fd = socket(AF_INET, SOCK_RAW, IPPROTO_ICMP);

	ATF_REQUIRE(fd != -1);
	checksum_put(icmp + 2, checksum_add(0, icmp, sizeof(icmp)), false);
	ATF_REQUIRE_EQ((ssize_t)sizeof(icmp),
	    sendto(
		fd, icmp, sizeof(icmp), 0, (struct sockaddr *)&to, sizeof(to)));
	close(fd);
}

OVERLAY_TEST(icmp_cannot_make_mtu_tiny, "no ICMP error makes the MTU tiny")
{
	world_start();
	world_connect(1, 2, true, NULL);
	ATF_REQUIRE(run_until(both_established, 400));
	run_for(5000);
	ATF_REQUIRE(above_hole());
	send_too_big(100);
	run_for(5000);
	/* The kernel accepts no path MTU below 552. */
	ATF_CHECK_EQ(552 - 86, describe(1, 2).mtu);
}

static void
discard(void *arg, bool df, struct packet *packet, struct sleeve_result *result,
    uint64_t now)
{
	packet_put(arg, packet);
}

/*
 * Anybody can forge ICMP errors with path MTUs that fall one by one. Each of
 * them makes us find another MTU.
 */
TEST(falling_icmp_mtus_are_survived)
{
	static const uint32_t pod_mtu = 1376;
	const struct sleeve_ops none = {.send = discard};
	const struct sleeve_conf conf = {.ours = 1,
	    .peer = 2,
	    .pod_mtu = &pod_mtu,
	    .remote = {IPADDR4(1), 1}};
	struct overlay_counters counters = {0};
	struct packet_pool *pool = packet_pool_new(8);
	struct sleeve *sleeve =
	    sleeve_new(&conf, &none, pool, &pool, &counters);
	uint64_t before = log_lines(), now = 5000;
	uint8_t mtu[2];

	sleeve_confirm(sleeve, now);
	for (uint32_t path = 1500; path > 1000; path--, now++) {
		sleeve_path_mtu(sleeve, path, now);
		sleeve_tick(sleeve, now);
		mtu[0] = (uint8_t)((path - 62) >> 8);
		mtu[1] = (uint8_t)(path - 62);
		sleeve_control(sleeve, SLEEVE_MTU_VERIFIED, mtu, 2, now);
		ATF_REQUIRE_EQ(path - 62, sleeve_mtu(sleeve));
	}
	ATF_CHECK_MSG(
	    log_lines() - before <= 1, "%lu lines", log_lines() - before);
	sleeve_free(sleeve);
	packet_pool_free(pool);
}

/*
 * The search for the MTU tries the same sizes as the original router was
 * observed to try (protocol-weave.md 7.5).
 */
TEST(search_tries_sizes_of_weave_net)
{
	static const uint32_t want[] = {
	    1438, 995, 1216, 1327, 1271, 1243, 1229, 1236, 1239, 1237, 1238};
	struct pmtu pmtu;
	uint64_t now = 0;
	uint32_t mtu;
	bool ended;

	pmtu_init(&pmtu, 28, 34);
	ATF_CHECK_EQ(65507, pmtu_payload(&pmtu));
	ATF_REQUIRE(pmtu_path(&pmtu, 1500, now));
	ATF_CHECK_EQ(1472, pmtu_payload(&pmtu));
	for (size_t i = 0; i < sizeof(want) / sizeof(want[0]); i++) {
		for (int try = 0; try < 8; try++) {
			mtu = pmtu_tick(&pmtu, now, &ended);
			ATF_REQUIRE_EQ(want[i], mtu);
			ATF_CHECK_EQ(0, pmtu_tick(&pmtu, pmtu.due - 1, &ended));
			/* An acknowledgement for another size is ignored. */
			ATF_CHECK(!pmtu_acknowledged(&pmtu, mtu + 1, now));
			if (mtu <= 1238) {
				pmtu_acknowledged(&pmtu, mtu, now);
				break;
			}
			ATF_CHECK_EQ(now + (10u << try), pmtu.due);
			now = pmtu.due;
		}
	}
	ATF_CHECK_EQ(PMTU_IDLE, pmtu.state);
	ATF_CHECK_EQ(1238, pmtu.mtu);
	/*
	 * A path MTU above the current one changes nothing; a lower one
	 * restarts the search.
	 */
	ATF_CHECK(!pmtu_path(&pmtu, 1400, now));
	ATF_CHECK(pmtu_path(&pmtu, 1280, now));
	ATF_CHECK_EQ(1218, pmtu.mtu);
}

/*
 * The search works even if the path MTU is smaller than the packet size that
 * the search assumes to be safe.
 */
TEST(search_handles_path_below_safe_size)
{
	struct pmtu pmtu;
	bool ended;

	pmtu_init(&pmtu, 28, 58);
	ATF_REQUIRE(pmtu_path(&pmtu, 576, 0));
	ATF_CHECK_EQ(490, pmtu_tick(&pmtu, 0, &ended));
	ATF_CHECK(pmtu_acknowledged(&pmtu, 490, 0));
	ATF_CHECK_EQ(490, pmtu.mtu);
	ATF_CHECK(!pmtu_hole(&pmtu, 0));
	ATF_REQUIRE(pmtu_path(&pmtu, 1, 0));
	ATF_CHECK(pmtu.mtu >= FRAME_FRAGMENT_MIN);
}

/*
 * If packets get lost although they are smaller than the size that the search
 * assumes to be safe, a second search is needed.
 */
TEST(second_search_finds_hole_below_safe_size)
{
	struct pmtu pmtu;
	uint64_t now = 0;
	uint32_t mtu;
	bool ended;

	pmtu_init(&pmtu, 28, 58);
	ATF_REQUIRE(pmtu_path(&pmtu, 1500, now));
	for (int searches = 0; searches < 2; searches++) {
		while (!pmtu_is_done(&pmtu)) {
			now = pmtu.due;
			mtu = pmtu_tick(&pmtu, now, &ended);
			if (mtu != 0 && mtu <= 600 - 86)
				pmtu_acknowledged(&pmtu, mtu, now);
		}
		ATF_CHECK_EQ(searches == 0 ? 552 : 600 - 86, pmtu.mtu);
		ATF_CHECK(pmtu_hole(&pmtu, now));
	}
}

TEST(rising_path_mtu_does_not_end_a_search)
{
	struct pmtu pmtu;

	pmtu_init(&pmtu, 28, 44);
	ATF_REQUIRE(pmtu_path(&pmtu, 1300, 1000));
	ATF_CHECK(!pmtu_path(&pmtu, 1400, 1000));
	ATF_CHECK_EQ(PMTU_SEARCH, pmtu.state);
}
