/*
 * Frames of pod x that wait on host a, until it knows their destination:
 *
 *	x -- a -- b -- c
 */
#include <sys/socket.h>

#include <linux/if_packet.h>
#include <net/if.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/net/sizes/sizes_fixture.h"

#define SMALL_FRAMES (4 * 1024 * 1024 / 256) /* that fill a worker's room */
#define SMALL 60 /* bytes */
#define EXCESS 100
#define WAIT_MS 5000

static struct pair pair;
static int raw; /* a packet socket in pod x */
static struct sockaddr_ll eth0 = {AF_PACKET};
static uint64_t sent;

static void
start_all(void)
{
	struct host *c;

	pair = pair_new(NET_ENCRYPTED);
	c = net_host(pair.net);
	host_option(pair.a, "sealed-only", "yes");
	host_option(pair.a, "workers", "1");
	for (struct host *host = pair.a; host <= c; host++)
		host_option(host, "discovery", "no");
	host_peer(c, pair.b->address);
	pair_start(&pair, PAIR_MTU);
	raw = traffic_socket(pair.net, pair.x->ns, AF_PACKET, SOCK_RAW, 0);
	net_enter(pair.x->ns);
	eth0.sll_ifindex = (int)if_nametoindex("eth0");
	net_leave(pair.net);
	host_start(c);
	NET_WAIT(says(pair.a, "peer list", "host3"));
}

/* Sends to a MAC address that nobody has, so slowly that the TAP loses none. */
static void
send_frame(int source, int destination, size_t len)
{
	const uint8_t frame[1300] = {2, 0, 0, 0, 1, (uint8_t)destination, 2, 0,
	    0, 0, 2, (uint8_t)source, 0x88, 0xb5};

	ATF_REQUIRE(sendto(raw, frame, len, 0, (struct sockaddr *)&eth0,
			sizeof(eth0)) > 0);
	if (++sent % 64 == 0)
		NET_WAIT(pod_sends_udp(pair.x, pair.y, 100));
}

static uint64_t
count_dropped(void)
{
	return host_counter(pair.a, "overlay.drop.unknown_mac");
}

/* Sends 24 MB from 4 sources to 16 destinations. */
TEST(waiting_frames_take_bounded_memory)
{
	uint64_t before;
	pid_t engine;

	start_all();
	before = process_rss(engine = host_process(pair.a, "engine"));
	for (int i = 0; i < 18432; i++)
		send_frame(i % 4, i / 4 % 16, 1300);
	ATF_CHECK(process_fits(process_rss(engine), before + 12 * 1024));
	NET_WAIT(count_dropped() == sent);
	require_intact(pair.a);
}

/*
 * Sends more than "share" frames, and one of another source to another
 * destination. Returns false if the machine was so slow that frames may have
 * expired before they were counted.
 */
static bool
check_share(int sources, int destinations, int share)
{
	const uint64_t before = sent, begun = net_now();
	uint64_t dropped;
	bool in_time;

	for (int i = 0; i < share + EXCESS; i++)
		send_frame(i % sources, i % destinations, SMALL);
	send_frame(sources, destinations, SMALL);
	NET_WAIT(count_dropped() >= before + EXCESS);
	dropped = count_dropped() - before;
	if ((in_time = net_now() - begun < WAIT_MS))
		ATF_CHECK_EQ_MSG(EXCESS, dropped, "%d", (int)dropped);
	NET_WAIT(count_dropped() == sent);
	ATF_CHECK(net_now() - begun >= WAIT_MS);
	return in_time;
}

TEST(one_source_gets_half_of_the_room)
{
	start_all();
	NET_WAIT(check_share(1, 16, SMALL_FRAMES / 2));
	require_intact(pair.a);
}

TEST(one_destination_gets_a_third_of_the_room)
{
	start_all();
	NET_WAIT(check_share(16, 1, SMALL_FRAMES / 3));
	require_intact(pair.a);
}
