/*
 * User data must not starve anything else. Under a flood of small packets,
 * which lasts SOAK_SECONDS, connections stay up, and hosts still learn when
 * another one joins or leaves the mesh. If a peer is slow or stuck, only
 * packets for that peer are lost.
 */
#include <sys/socket.h>
#include <sys/wait.h>

#include <arpa/inet.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/traffic/cleartext.h"

#define SECONDS 10
#define SMALL 64
#define LARGE 1300
/*
 * number of large packets sent every 10 ms; this is 20 Mbit/s, so a queue
 * overflows only if the link is slow or the receiver is stopped
 */
#define BATCH 20
#define PINGS 100
#define EXCHANGED 2000000
#define SLOW_QUEUE 20 /* length of the slow link's queue, packets */

/* Hosts a, b and c; b and c dial a. */
struct fair {
	struct net *net;
	struct host *a, *b, *c;
	struct pod *x, *y, *z; /* pods on hosts a, b and c */
};

static struct fair fair_new(void);
static void fair_start(struct fair *);
static void flood_send(struct pod *, struct pod *, size_t, bool)
    __attribute__((noreturn));
static pid_t flood_start(struct pod *, struct pod *, size_t, bool);
static void flood_stop(pid_t);
static uint64_t fair_drops(struct host *, const struct host *);
static size_t fair_peers(struct host *);
static void fair_third(struct fair *);

static struct fair
fair_new(void)
{
	struct fair fair = {.net = net_new(NET_ENCRYPTED)};

	fair.a = net_host(fair.net);
	fair.b = net_host(fair.net);
	fair.c = net_host(fair.net);
	host_peer(fair.b, fair.a->address);
	host_peer(fair.c, fair.a->address);
	return fair;
}

static void
fair_start(struct fair *fair)
{
	host_start(fair->a);
	host_start(fair->b);
	fair->x = net_pod(fair->a, 1376);
	fair->y = net_pod(fair->b, 1376);
	NET_WAIT(host_connected(fair->a, fair->b));
	NET_WAIT(net_pings_all(fair->net));
}

/*
 * Sends packets as fast as the kernel accepts them or, if "ratelimited" is
 * true, BATCH packets every 10 ms.
 */
static void
flood_send(struct pod *from, struct pod *to, size_t size, bool ratelimited)
{
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(TRAFFIC_PORT)};
	uint8_t packet[LARGE];
	int s = traffic_udp(from, 0);

	watch_fill(packet, sizeof(packet));
	inet_pton(AF_INET, to->address, &sin.sin_addr);
	for (unsigned i = 1;; i++) {
		sendto(
		    s, packet, size, 0, (struct sockaddr *)&sin, sizeof(sin));
		if (ratelimited && i % BATCH == 0)
			usleep(10000);
	}
}

static pid_t
flood_start(struct pod *from, struct pod *to, size_t size, bool ratelimited)
{
	pid_t pid = net_fork();

	if (pid == 0)
		flood_send(from, to, size, ratelimited);
	return pid;
}

static void
flood_stop(pid_t pid)
{
	ATF_REQUIRE(kill(pid, SIGKILL) == 0 && waitpid(pid, NULL, 0) == pid);
}

/*
 * Returns how many packets the first host has dropped on its connection to the
 * second.
 */
static uint64_t
fair_drops(struct host *host, const struct host *other)
{
	json_t *rows = host_show(host, "status connections"), *row;
	uint64_t drops = UINT64_MAX;
	const char *name;
	size_t i;

	json_array_foreach(rows, i, row) {
		name = json_string_value(json_object_get(row, "Name"));
		if (name != NULL && strcmp(name, other->name) == 0)
			drops = (uint64_t)json_integer_value(
			    json_object_get(row, "Drops"));
	}
	json_decref(rows);
	ATF_REQUIRE_MSG(drops != UINT64_MAX, "no row of the connection");
	return drops;
}

static size_t
fair_peers(struct host *host)
{
	json_t *rows = host_show(host, "status peers");
	size_t n = json_array_size(rows);

	json_decref(rows);
	return n;
}

TEST(flood_does_not_starve_control_traffic)
{
	const char *text = getenv("SOAK_SECONDS");
	unsigned seconds = text != NULL ? (unsigned)atoi(text) : SECONDS;
	struct fair fair = fair_new();
	pid_t there, back;
	uint64_t before, end;
	int to;

	fair_start(&fair);
	to = traffic_udp(fair.y, TRAFFIC_PORT);
	before = host_counter(fair.a, "mesh.terminations");
	there = flood_start(fair.x, fair.y, SMALL, false);
	back = flood_start(fair.y, fair.x, SMALL, false);
	end = net_now() + seconds * UINT64_C(1000);
	do {
		/*
		 * Host b learns of host c from host a, and connects to host c
		 * by TCP and by the overlay.
		 */
		host_start(fair.c);
		NET_WAIT(host_connected(fair.a, fair.c) &&
		    host_connected(fair.c, fair.b) &&
		    host_connected(fair.b, fair.c));
		ATF_CHECK_EQ(3, fair_peers(fair.b));
		host_stop(fair.c);
		NET_WAIT(fair_peers(fair.a) == 2 && fair_peers(fair.b) == 2);
		ATF_REQUIRE(traffic_drain(to) > 0);
	} while (net_now() < end);
	ATF_CHECK(host_connected(fair.a, fair.b));
	ATF_CHECK(host_connected(fair.b, fair.a));
	flood_stop(there);
	flood_stop(back);
	printf("%" PRIu64 " frames of the pod\n",
	    host_counter(fair.a, "overlay.tap.frames_in"));
	/* Only the connections with host c have ended. */
	ATF_CHECK(!host_has_cause(fair.a, CAUSE_TIMEOUT));
	ATF_CHECK(!host_has_cause(fair.b, CAUSE_TIMEOUT));
	ATF_CHECK(host_counter(fair.a, "mesh.terminations") > before);
	close(to);
	NET_WAIT(net_pings_all(fair.net));
	net_check(fair.net);
}

/*
 * Requires that no traffic between hosts a and c is lost, whatever happens to
 * host b.
 */
static void
fair_third(struct fair *fair)
{
	uint64_t there = fair_drops(fair->a, fair->c);
	uint64_t back = fair_drops(fair->c, fair->a);

	for (int i = 0; i < PINGS; i++)
		ATF_REQUIRE_MSG(
		    pod_pings(fair->x, fair->z, SMALL), "ping %d is lost", i);
	ATF_CHECK_EQ(there, fair_drops(fair->a, fair->c));
	ATF_CHECK_EQ(back, fair_drops(fair->c, fair->a));
	/* TCP can fill a queue by itself while the engine waits for a CPU. */
	ATF_CHECK(pod_exchanges_tcp(fair->x, fair->z, EXCHANGED));
}

/*
 * If the engine of host b is stopped, traffic between hosts a and c loses
 * nothing.
 */
TEST(stopped_peer_harms_no_other)
{
	struct fair fair = fair_new();
	pid_t flood, engine;

	fair_start(&fair);
	host_start(fair.c);
	fair.z = net_pod(fair.c, 1376);
	NET_WAIT(net_full_mesh(fair.net));
	NET_WAIT(net_pings_all(fair.net));
	ATF_REQUIRE((engine = host_process(fair.b, "engine")) > 0);
	flood = flood_start(fair.x, fair.y, LARGE, true);
	ATF_REQUIRE(kill(engine, SIGSTOP) == 0);
	fair_third(&fair);
	ATF_REQUIRE(kill(engine, SIGCONT) == 0);
	flood_stop(flood);
	NET_WAIT(net_pings_all(fair.net));
	ATF_CHECK_EQ(engine, host_process(fair.b, "engine"));
	net_check(fair.net);
}

/*
 * The link from a to b is slow and has a short queue in a's kernel. While that
 * queue is full, only packets for b are dropped. They are counted as
 * "socket_full".
 */
TEST(slow_link_drops_only_its_own_packets)
{
	struct fair fair = fair_new();
	uint64_t before;
	pid_t flood;

	if (net_try(fair.a->ns,
		"tc qdisc add dev u0 root handle 1: htb default 10") != 0)
		atf_tc_skip("this kernel has no htb");
	net_run(fair.a->ns,
	    "tc class add dev u0 parent 1: classid 1:10 htb rate 10gbit quantum 60000 && "
	    "tc class add dev u0 parent 1: classid 1:20 htb rate 4mbit quantum 60000 && "
	    "tc qdisc add dev u0 parent 1:20 pfifo limit %d && "
	    "nft 'table ip slow { chain out { "
	    "type filter hook output priority 0; "
	    "udp dport %d ip daddr %s meta priority set 0x10020; }; }'",
	    SLOW_QUEUE, NET_PORT, fair.b->address);
	fair_start(&fair);
	host_start(fair.c);
	fair.z = net_pod(fair.c, 1376);
	NET_WAIT(net_full_mesh(fair.net));
	NET_WAIT(net_pings_all(fair.net));
	before = host_counter(fair.a, "overlay.drop.socket_full");
	flood = flood_start(fair.x, fair.y, LARGE, true);
	NET_WAIT(
	    host_counter(fair.a, "overlay.drop.socket_full") > before + 100);
	fair_third(&fair);
	ATF_CHECK(fair_drops(fair.a, fair.b) > 100);
	ATF_CHECK(host_connected(fair.a, fair.b));
	flood_stop(flood);
	NET_WAIT(net_pings_all(fair.net));
	net_check(fair.net);
}
