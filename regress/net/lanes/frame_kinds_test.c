/* Every kind of path and of frame, through hosts with four lanes. */
#include <sys/socket.h>

#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/lanes.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"

#define OVERHEAD 86 /* bytes, see protocol-weave.md 7.1 */

/* The router between the hosts is a third host, without a daemon. */
LANES_CASES(lanes_follow_falling_mtu)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct host *router = net_host(pair.net);
	struct load *load;

	net_run(router->ns,
	    "sysctl -qw net.ipv4.ip_forward=1 "
	    "net.ipv4.conf.all.send_redirects=0 "
	    "net.ipv4.conf.u0.send_redirects=0");
	net_run(pair.a->ns, "ip route add %s via %s", pair.b->address,
	    router->address);
	load = lanes_start(&pair);
	net_run(router->ns, "ip route add %s dev u0 mtu lock 1280",
	    pair.b->address);
	NET_WAIT(host_sum(pair.a, "mtu") == 1280 - OVERHEAD);
	lanes_require_pair(&pair, load);
	NET_WAIT(pod_pings(pair.x, pair.y, 4000));
	lanes_finish(pair.net, load);
}

/* Sets the send buffers of the engine's UDP sockets, bytes. */
static void
set_buffers(struct host *host, int size)
{
	pid_t engine = host_process(host, "engine");
	int next = 0, n = 0, s, protocol;

	test_require_real_root();
	while ((s = process_next_fd(engine, &next)) != -1) {
		socklen_t len = sizeof(protocol);

		n += getsockopt(s, SOL_SOCKET, SO_PROTOCOL, &protocol, &len) ==
			0 &&
		    protocol == IPPROTO_UDP &&
		    setsockopt(s, SOL_SOCKET, SO_SNDBUFFORCE, &size,
			sizeof(size)) == 0;
		close(s);
	}
	ATF_REQUIRE(n >= 4);
}

/*
 * Packets in the queue of a slow link count against their sockets. The buffers
 * are made small, because a daemon with little processor time would need so
 * long to fill them that it would first give up the path.
 */
LANES_CASES(lanes_recover_from_full_socket)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load = lanes_start(&pair);

	set_buffers(pair.a, 16384);
	net_run(pair.a->ns,
	    "tc qdisc add dev u0 root tbf rate 10mbit burst 16k limit 200m");
	NET_WAIT((load_burst(pair.x, pair.y->address, 1300, 50),
	    host_counter(pair.a, "overlay.drop.socket_full") > 0));
	set_buffers(pair.a, 1 << 22);
	net_run(pair.a->ns,
	    "tc qdisc change dev u0 root tbf rate 10gbit burst 1m limit 200m");
	NET_WAIT(load_passes(load));
	/*
	 * Any processor may take a packet from a qdisc, and a veth queues it on
	 * that processor. So the link itself can reorder a flow.
	 */
	net_run(pair.a->ns, "tc qdisc delete dev u0 root");
	lanes_require_pair(&pair, load);
	lanes_finish(pair.net, load);
}

/* Host 1 is between hosts 2 and 3. Pod i is on host i. */
static struct net *
line(enum net_cipher cipher, const char *fast)
{
	struct net *net = net_new(cipher);

	for (size_t i = 0; i < 3; i++) {
		struct host *host = net_host(net);

		lanes_option(host, 4);
		host_option(host, "discovery", "no");
		host_option(host, "fast-path", "%s", fast);
		/*
		 * Only two epochs of keys are kept. So a lane that gets no CPU
		 * for a whole interval loses the packets in its socket.
		 */
		host_option(host, "rekey-interval", "8");
		if (i > 0)
			host_peer(host, net->hosts[0].address);
		host_start(host);
		net_pod(host, PAIR_MTU);
	}
	NET_WAIT(net_pings_all(net));
	return net;
}

static void
require_broadcasts(struct net *net, struct load *load)
{
	int in[2] = {traffic_udp(&net->pods[0], TRAFFIC_PORT),
	    traffic_udp(&net->pods[2], TRAFFIC_PORT)};
	size_t got[2] = {0, 0};

	load_burst(&net->pods[1], "10.32.255.255", 500, 1);
	for (size_t i = 0; i < 2; i++)
		NET_WAIT((got[i] += traffic_drain(in[i])) >= LOAD_FLOWS);
	load_require_in_order(load);
	for (size_t i = 0; i < 2; i++)
		ATF_CHECK_EQ(LOAD_FLOWS, got[i] + traffic_drain(in[i]));
}

static void
relay(enum net_cipher cipher)
{
	struct net *net = line(cipher, "no");
	struct load *load = load_start(&net->pods[1], &net->pods[2]);

	if (cipher == NET_ENCRYPTED)
		NET_WAIT(says(&net->hosts[1], "peer list",
		    "host3  sealed through host1"));
	NET_WAIT(lanes_send_from(&net->hosts[1], load, LANES_FOUR));
	NET_WAIT(lanes_send_from(&net->hosts[2], load, LANES_FOUR));
	lanes_require(&net->hosts[0], load, LANES_FOUR);
	if (cipher == NET_ENCRYPTED)
		NET_WAIT(host_counter(&net->hosts[1], "mesh.rekeys") > 0);
	require_broadcasts(net, load);
	lanes_finish(net, load);
}

LANES_CASES(relay_passes_sealed_frames)
{
	relay(NET_ENCRYPTED);
}

/* Without a password, the relay sees the frames, and no fast path is used. */
LANES_CASES(relay_passes_plain_frames)
{
	relay(NET_PLAIN);
}

LANES_CASES(frames_pass_by_tcp)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load;

	net_cut_udp(pair.a, pair.b);
	net_cut_udp(pair.b, pair.a);
	host_start(pair.a);
	host_start(pair.b);
	load = load_start(net_pod(pair.a, PAIR_MTU), net_pod(pair.b, PAIR_MTU));
	NET_WAIT(load_passes(load));
	ATF_CHECK(says(pair.a, "status connections", ", by TCP"));
	net_heal(pair.net);
	lanes_require_pair(&pair, load);
	lanes_finish(pair.net, load);
}

/* The kernel carries the load, and leaves broadcasts to the lanes. */
LANES_CASES(lanes_carry_broadcasts_beside_fast_path)
{
	struct net *net = line(NET_PLAIN, "auto");
	struct load *load = load_start(&net->pods[0], &net->pods[1]);

	for (size_t i = 0; i < net->nhosts; i++)
		host_await_fast(&net->hosts[i]);
	load_forgive(load);
	require_broadcasts(net, load);
	lanes_finish(net, load);
}

LANES_CASES(bench_does_not_reorder_traffic)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load = lanes_start(&pair);
	json_t *result = host_show(pair.a, "bench host2 1 10");
	json_int_t sent, received;

	ATF_REQUIRE(result != NULL &&
	    json_unpack(result, "{s:I, s:I}", "Sent", &sent, "Received",
		&received) == 0);
	ATF_CHECK(received > sent / 2 && received <= sent);
	json_decref(result);
	load_require_in_order(load);
	lanes_finish(pair.net, load);
}
