/*
 * By default only its receiver reads a unicast frame, and that costs no frame.
 * Pod x sends, and pod y receives:
 *
 *	x -- left -- hub -- right -- y
 *	              |
 *	            third
 */
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/lanes.h"
#include "regress/lib/hosts/releases.h"
#include "regress/lib/traffic/private.h"

#define BURST 100
#define LANE_FLOWS 12
#define RAW_TYPE 0x88b6 /* an EtherType for experiments */

static struct net *net;
static struct host *hub, *left, *right, *third;
static struct pod *x, *y;
static int hub_spy, third_spy;

static void
begin(void)
{
	net = net_new(NET_ENCRYPTED);
	hub = private_host(net, NULL);
	left = private_host(net, hub);
	right = private_host(net, hub);
	third = private_host(net, hub);
	hub_spy = private_spy(hub);
	third_spy = private_spy(third);
}

/* Returns true if the host has a route to each of the three others. */
static bool
reaches_all(struct host *host)
{
	json_t *root = host_show(host, "peer list"), *peer;
	const char *kind;
	size_t i, count = 0;

	json_array_foreach(json_object_get(root, "Hosts"), i, peer)
		count += json_unpack(
			     peer, "{s:{s:s}}", "Path", "Kind", &kind) == 0 &&
		    strcmp(kind, "none") != 0;
	json_decref(root);
	return count == 3;
}

static void
await_routes(void)
{
	for (size_t i = 0; i < net->nhosts; i++)
		NET_WAIT(reaches_all(&net->hosts[i]));
}

/* Starts the daemons that do not run yet. No pod has sent a frame then. */
static void
start(struct host *of_y)
{
	for (size_t i = 0; i < net->nhosts; i++)
		if (net->hosts[i].pid == 0)
			host_start(&net->hosts[i]);
	x = net_pod(left, PAIR_MTU);
	y = net_pod(of_y, PAIR_MTU);
	private_neighbour(x, y->address, y);
	await_routes();
}

static void
restart(struct host *host)
{
	host_stop(host);
	host_start(host);
	await_routes();
}

static void
check_unread(void)
{
	ATF_CHECK_EQ(0, private_seen(hub_spy));
	ATF_CHECK_EQ(0, private_seen(third_spy));
}

static void
add_ipv6(struct pod *pod)
{
	net_run(pod->ns,
	    "cd /proc/sys/net/ipv6/conf/eth0 && echo 0 >router_solicitations && "
	    "echo 0 >accept_dad && echo 0 >disable_ipv6 && "
	    "ip address add fd00::%d/64 dev eth0",
	    pod->number);
}

/* The control for all other cases: the spies can see what they look for. */
TEST(other_hosts_read_first_frames_without_sealed_only)
{
	struct private_flow flow;

	begin();
	host_option(left, "sealed-only", "no");
	start(right);
	flow = private_open(x, y->ns, y->address);
	private_require(&flow, BURST);
	ATF_CHECK(private_seen(hub_spy) != 0);
	NET_WAIT(private_seen(third_spy) != 0);
}

/* Like a silent virtual machine, pod y has never sent a frame. */
TEST(first_frames_reach_silent_receiver_unread)
{
	struct private_flow flow;

	begin();
	start(right);
	flow = private_open(x, y->ns, y->address);
	private_require(&flow, BURST);
	check_unread();
}

/* The flows go on while the keys are agreed, which the frozen hub delays. */
LANES_CASES(waiting_frames_keep_their_order_in_four_lanes)
{
	struct private_flow flows[LANE_FLOWS];
	pid_t engine;

	begin();
	for (size_t i = 0; i < net->nhosts; i++)
		host_option(&net->hosts[i], "workers", "4");
	start(right);
	for (size_t i = 0; i < LANE_FLOWS; i++)
		flows[i] = private_open(x, y->ns, y->address);
	engine = host_process(hub, "engine");
	kill(engine, SIGSTOP);
	for (size_t i = 0; i < LANE_FLOWS; i++)
		private_send(&flows[i], 10);
	kill(engine, SIGCONT);
	while (private_receive(&flows[0]) == 0 && flows[0].sent < BURST) {
		for (size_t i = 0; i < LANE_FLOWS; i++)
			private_send(&flows[i], 1);
		usleep(2000); /* the rate of the flows */
	}
	for (size_t i = 0; i < LANE_FLOWS; i++)
		private_require(&flows[i], 10);
	check_unread();
}

/* Both daemons have forgotten the MAC address, and no pod repeats its ARP. */
static void
require_after_restarts(struct private_flow flow)
{
	private_require(&flow, 1);
	restart(right);
	restart(left);
	private_require(&flow, BURST);
	check_unread();
}

/* By IPAM, the address belongs to the third host. */
TEST(restart_shows_no_stream_to_floating_address)
{
	begin();
	for (size_t i = 0; i < net->nhosts; i++) {
		host_option(&net->hosts[i], "ipalloc-range", "10.32.0.0/16");
		host_option(
		    &net->hosts[i], "ipalloc-init", "seed=%s", third->name);
	}
	start(right);
	ATF_REQUIRE_EQ(0,
	    host_ctl(
		third, (char[256]){0}, 256, "ip claim other 10.32.9.9/16"));
	require_after_restarts(private_open(x, y->ns, y->address));
}

/* The receiver's firewall lets nothing but neighbour discovery out. */
TEST(restart_shows_no_stream_of_ipv6)
{
	begin();
	start(right);
	add_ipv6(x);
	add_ipv6(y);
	private_neighbour(x, "fd00::2", y);
	net_run(y->ns,
	    "nft 'table inet f { chain o { type filter hook output priority 0; "
	    "policy drop; icmpv6 type nd-neighbor-advert accept; }; }'");
	require_after_restarts(private_open(x, y->ns, "fd00::2"));
}

/* Makes pod y a router, and returns the namespace behind it. */
static int
add_lan(void)
{
	int lan = net_namespace(net);

	add_ipv6(x);
	add_ipv6(y);
	net_run(y->ns,
	    "ip link add lan up type veth peer name lan netns %s && "
	    "sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 "
	    "net.ipv6.conf.lan.accept_dad=0 net.ipv6.conf.lan.disable_ipv6=0 && "
	    "ip address add 192.168.9.1/24 dev lan && "
	    "ip address add fd09::1/64 dev lan",
	    net_path(lan));
	net_run(lan,
	    "sysctl -qw net.ipv6.conf.lan.accept_dad=0 "
	    "net.ipv6.conf.lan.disable_ipv6=0 && ip link set lan up && "
	    "ip address add 192.168.9.2/24 dev lan && "
	    "ip address add fd09::2/64 dev lan && "
	    "ip route add default via 192.168.9.1");
	private_neighbour(x, "fd00::2", y);
	net_run(x->ns,
	    "ip route add 192.168.9.2 via %s && ip route add fd09::2 via fd00::2",
	    y->address);
	return lan;
}

TEST(restart_shows_no_stream_through_router)
{
	int lan;

	begin();
	start(right);
	lan = add_lan();
	require_after_restarts(private_open(x, lan, "192.168.9.2"));
	require_after_restarts(private_open(x, lan, "fd09::2"));
}

/* No kernel answers for this protocol, so the receiver's daemon must. */
TEST(raw_frames_arrive_after_restart)
{
	struct traffic_frame frame = {.type = RAW_TYPE, .size = 100};

	begin();
	start(right);
	frame.to = y->mac;
	NET_WAIT(pod_pings(y, x, 56));
	restart(left);
	NET_WAIT(pod_sends_frame(x, y, &frame));
}

TEST(frames_for_vanished_receiver_go_nowhere)
{
	struct private_flow flow;

	begin();
	start(right);
	flow = private_open(x, y->ns, y->address);
	net_run(y->ns, "ip link set eth0 down");
	private_send(&flow, BURST);
	NET_WAIT(host_counter(left, "overlay.drop.unknown_mac") == BURST);
	check_unread();
}

static void
released_relay_and_receiver_lose_nothing(const char *commit)
{
	int lan;

	begin();
	host_start_release(hub, commit);
	host_start_release(right, commit);
	start(right);
	lan = add_lan();
	for (int routed = 0; routed < 2; routed++) {
		struct private_flow flow = private_open(x, routed ? lan : y->ns,
		    routed ? "192.168.9.2" : y->address);

		restart(left);
		private_require(&flow, BURST);
	}
	check_unread();
}
RELEASES(RELEASE_CASE, released_relay_and_receiver_lose_nothing)

static void
released_sender_loses_nothing(const char *commit)
{
	struct private_flow flow;

	begin();
	host_start_release(left, commit);
	start(right);
	flow = private_open(x, y->ns, y->address);
	private_require(&flow, BURST);
	check_unread();
}
RELEASES(RELEASE_CASE, released_sender_loses_nothing)
