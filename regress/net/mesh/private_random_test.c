/*
 * One-way flows run while daemons restart or crash and machines move, in a
 * random mesh. No host may see a flow of which it has neither end. The variable
 * PRIVATE_SEED repeats a run, or tries another.
 *
 * In a tree, connections are not encrypted, so the spies also see what a relay
 * can read. A ring has encrypted connections, and two paths to each host.
 */
#include <sys/mman.h>
#include <sys/socket.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/private.h"

#define HOSTS 5
#define SENDERS 3
#define MACHINES 2 /* receivers; the second is reached as a router would be */
#define FLOWS ((size_t)SENDERS * MACHINES)
#define ROUTED "192.168.9.2"
#define EVENTS 12
#define PAUSE 20000 /* between two datagrams of a flow, us */

enum event {
	RESTART,
	CRASH,
	MOVE,
	KINDS
};

static struct net *net;
static struct pod *senders[SENDERS], *machines[MACHINES];
static struct private_flow *flows; /* shared with the sending process */
static int spies[HOSTS];
static unsigned seed;

static size_t
draw(size_t n)
{
	return (size_t)rand_r(&seed) % n;
}

/* By IPAM all addresses belong to the first host, wherever they are. */
static void
make_hosts(bool ring)
{
	net = net_new(NET_ENCRYPTED);
	for (size_t i = 0; i < HOSTS; i++) {
		struct host *host = ring
		    ? net_host(net)
		    : private_host(net, i == 0 ? NULL : &net->hosts[draw(i)]);

		host_option(host, "discovery", "no");
		host_option(host, "workers", "%zu", 1 + draw(2));
		host_option(host, "ipalloc-range", "10.32.0.0/16");
		host_option(
		    host, "ipalloc-init", "seed=%s", net->hosts[0].name);
		spies[i] = private_spy(host);
	}
	for (size_t i = 0; i < HOSTS; i++) {
		if (ring)
			host_peer(&net->hosts[i],
			    net->hosts[(i + 1) % HOSTS].address);
		host_start(&net->hosts[i]);
	}
	ATF_REQUIRE_EQ(0,
	    host_ctl(net->hosts, (char[256]){0}, 256,
		"ip claim other 10.32.9.9/16"));
}

static void
start_flows(void)
{
	flows = mmap(NULL, FLOWS * sizeof(*flows), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	ATF_REQUIRE(flows != MAP_FAILED);
	for (size_t i = 0; i < MACHINES; i++)
		machines[i] = net_pod(&net->hosts[draw(HOSTS)], PAIR_MTU);
	net_run(machines[1]->ns,
	    "ip address add " ROUTED " dev lo && "
	    "sysctl -qw net.ipv4.conf.all.arp_ignore=1");
	for (size_t i = 0; i < SENDERS; i++) {
		struct pod *pod = net_pod(&net->hosts[draw(HOSTS)], PAIR_MTU);

		senders[i] = pod;
		net_run(pod->ns, "ip route add " ROUTED " via %s",
		    machines[1]->address);
		for (size_t to = 0; to < MACHINES; to++) {
			private_neighbour(
			    pod, machines[to]->address, machines[to]);
			flows[i * MACHINES + to] =
			    private_open(pod, machines[to]->ns,
				to == 0 ? machines[to]->address : ROUTED);
		}
	}
	if (net_fork() != 0)
		return;
	for (;; usleep(PAUSE))
		for (size_t i = 0; i < FLOWS; i++)
			private_send(&flows[i], 1);
}

/*
 * Returns true if the flow has delivered this datagram or a later one. A
 * machine that has moved keeps announcing itself meanwhile.
 */
static bool
has_delivered(struct private_flow *flow, uint32_t number, struct pod *moved)
{
	if (moved != NULL)
		pod_broadcasts(moved, moved, 1);
	private_receive(flow);
	return flow->next > number;
}

/* Waits until all flows pass again. Returns how many datagrams are missing. */
static uint32_t
settle(struct pod *moved)
{
	uint32_t lost = 0;

	for (size_t i = 0; i < FLOWS; i++) {
		uint32_t number = flows[i].sent;

		NET_WAIT(has_delivered(&flows[i], number, moved));
		lost += flows[i].next - flows[i].received;
	}
	return lost;
}

/* "moved" has been at the host "from" during this event, unless it is NULL. */
static void
check_spies(const struct pod *moved, const struct host *from)
{
	for (size_t i = 0; i < HOSTS; i++) {
		const struct host *host = &net->hosts[i];
		uint32_t seen = private_seen(spies[i]);

		for (size_t n = 0; n < FLOWS; n++) {
			const struct pod *to = machines[n % MACHINES];
			bool is_end = host == senders[n / MACHINES]->host ||
			    host == to->host || (to == moved && host == from);

			ATF_REQUIRE_MSG(is_end || (seen >> n & 1) == 0,
			    "host%d has read flow %zu", host->number, n);
		}
	}
}

static void
play_event(enum event event)
{
	struct host *host = &net->hosts[draw(HOSTS)], *from = NULL;
	struct pod *moved = NULL;

	if (event == MOVE) {
		moved = machines[draw(MACHINES)];
		from = moved->host;
		pod_move(moved, host);
	} else {
		host_kill(host, event == CRASH ? SIGKILL : SIGTERM);
		host_start(host);
	}
	printf("%s host%d: ",
	    (const char *[]){"restart of", "crash of", "move to"}[event],
	    host->number);
	printf("%u lost so far\n", settle(moved));
	check_spies(moved, from);
}

static void
play(unsigned first_seed, bool ring)
{
	const char *given = getenv("PRIVATE_SEED");
	uint32_t sent = 0, lost;

	seed = given != NULL ? (unsigned)strtoul(given, NULL, 10) : first_seed;
	printf("seed %u\n", seed);
	make_hosts(ring);
	start_flows();
	settle(NULL);
	check_spies(NULL, NULL);
	for (int i = 0; i < EVENTS; i++)
		play_event(i < KINDS ? (enum event)i : (enum event)draw(KINDS));
	lost = settle(NULL);
	for (size_t i = 0; i < FLOWS; i++)
		sent += flows[i].next;
	printf("%u of %u datagrams were lost\n", lost, sent);
	/* A flow loses frames only while a host on its path is away. */
	ATF_CHECK(lost < sent / 2);
}

TEST_WITH(no_third_host_reads_a_flow_in_a_tree, "timeout", "600")
{
	play(1, false);
}

TEST_WITH(no_third_host_reads_a_flow_in_a_ring, "timeout", "600")
{
	play(2, true);
}
