/*
 * A pod, or an address of a host, moves to another host. The other pods still
 * reach it.
 */
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define ADDRESS "10.40.0.9"

TEST(moved_pod_stays_reachable)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a, *b, *c;
	struct pod *still, *mover;

	a = net_host(net);
	b = net_host(net);
	c = net_host(net);
	host_peer(b, a->address);
	host_peer(c, a->address);
	host_start(a);
	host_start(b);
	host_start(c);
	still = net_pod(a, 1376);
	mover = net_pod(b, 1376);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(net_pings_all(net));
	pod_move(mover, c);
	NET_WAIT(pod_pings(mover, still, 56));
	NET_WAIT(pod_pings(still, mover, 56));
	pod_move(mover, a);
	NET_WAIT(pod_pings(mover, still, 56));
	NET_WAIT(pod_pings(still, mover, 56));
	pod_move(mover, b);
	NET_WAIT(pod_pings(mover, still, 56));
	NET_WAIT(pod_pings(still, mover, 56));
	net_check(net);
}

/* Returns true if the pod's ARP entry for ADDRESS has this MAC address. */
static bool
knows_mac(const struct pod *pod, const char *mac)
{
	return net_try(pod->ns,
		   "ip neigh show " ADDRESS " | grep -q 'lladdr %s'", mac) == 0;
}

/*
 * An address moves from one host to another: "weavectl hide" removes it from
 * the first host, and "weavectl expose" adds it to the second.
 */
TEST(exposed_address_moves_between_hosts)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *from = net_host(net), *to = net_host(net), *swap;
	struct pod *neighbour;
	char output[512];

	host_peer(to, from->address);
	host_start(from);
	host_start(to);
	neighbour = net_pod(from, 1376);
	NET_WAIT(net_full_mesh(net));
	net_run(neighbour->ns, "ip address add 10.40.0.1/24 dev eth0");
	for (int i = 0; i < 3; i++) {
		net_enter(from->ns);
		ATF_REQUIRE(host_ctl(from, output, sizeof(output),
				"expose " ADDRESS "/24") == 0);
		net_leave(net);
		/*
		 * The neighbour still has the other host's MAC address for
		 * ADDRESS, and only an announcement corrects that.
		 */
		if (i > 0)
			NET_WAIT(knows_mac(neighbour, from->name));
		NET_WAIT(net_try(neighbour->ns,
			     "ping -qc1 -W1 " ADDRESS " >/dev/null") == 0);
		net_enter(from->ns);
		ATF_REQUIRE(host_ctl(from, output, sizeof(output),
				"hide " ADDRESS "/24") == 0);
		net_leave(net);
		swap = from;
		from = to;
		to = swap;
	}
	net_check(net);
}

/*
 * Two hosts have a pod with the same MAC address, as two VRRP routers have, or
 * a virtual machine before and after it migrates. Each pod hears the other, and
 * a third host follows every announcement. No frame is sent twice, so a MAC
 * address that is held at its former place fails the test.
 */
static void
shared_mac(enum net_cipher cipher)
{
	static const uint8_t all[6] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
	struct traffic_frame announcement = {all, 0x88b5, 0, 100}, unicast;
	struct net *net = net_new(cipher);
	struct pod *pods[3];

	for (int i = 0; i < 3; i++) {
		struct host *host = net_host(net);

		if (i > 0)
			host_peer(host, net->hosts[0].address);
		host_start(host);
		pods[i] = net_pod(host, 1376);
		net_run(pods[i]->ns,
		    "sysctl -qw net.ipv6.conf.eth0.disable_ipv6=1");
	}
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(net_pings_all(net));
	for (int i = 0; i < 3 && cipher == NET_PLAIN; i++)
		host_await_fast(&net->hosts[i]);
	for (int i = 0; i < 3; i++)
		net_run(pods[i]->ns, "ip address flush dev eth0");
	memcpy(pods[1]->mac, pods[0]->mac, sizeof(pods[1]->mac));
	net_run(pods[1]->ns, "ip link set eth0 address 0a:58:0a:20:00:01");
	unicast = (struct traffic_frame){pods[0]->mac, 0x88b5, 0, 100};
	for (int i = 0; i < 10; i++) {
		struct pod *master = pods[i % 2], *backup = pods[1 - i % 2];

		/* Equal frames from both places would look like a loop. */
		announcement.type = (uint16_t)(0x88b5 + i % 2);
		ATF_REQUIRE(pod_sends_frame(master, backup, &announcement));
		ATF_REQUIRE(pod_sends_frame(master, pods[2], &announcement));
		ATF_REQUIRE(pod_sends_frame(pods[2], master, &unicast));
	}
}

TEST(shared_mac_keeps_working)
{
	shared_mac(NET_ENCRYPTED);
}

TEST(shared_mac_keeps_working_on_fast_path)
{
	shared_mac(NET_PLAIN);
}
