/*
 * A datagram that fits its pod's MTU arrives, in both families. Each datagram
 * is sent once, on a connected socket, where an ICMP error would cost another
 * one.
 */
#include <stdio.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/private.h"

#define HEADERS4 28 /* of IP and UDP or an echo request, bytes */
#define HEADERS6 48
#define JUMBO 8914

static void
add_ipv6(struct pod *pod)
{
	net_run(pod->ns,
	    "sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0 && "
	    "ip address replace fd00::%d/64 dev eth0 nodad",
	    pod->number);
}

static void
require_full_size(struct pod *from, struct pod *to)
{
	struct private_flow four, six;
	char address[16];

	add_ipv6(from);
	add_ipv6(to);
	snprintf(address, sizeof(address), "fd00::%d", to->number);
	NET_WAIT(pod_pings(from, to, 56));
	NET_WAIT(
	    net_try(from->ns, "ping -qc1 -W1 %s >/dev/null", address) == 0);
	four = private_open(from, to->ns, to->address);
	six = private_open(from, to->ns, address);
	four.size = (size_t)from->mtu - HEADERS4;
	six.size = (size_t)from->mtu - HEADERS6;
	private_require(&four, 10);
	private_require(&six, 10);
	/* The pod cuts these into fragments of its own MTU. */
	four.size = six.size = 20000;
	private_require(&four, 2);
	private_require(&six, 2);
}

TEST(full_size_datagrams_cross_sealed_path)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *hub = net_host(net), *a = net_host(net),
		    *b = net_host(net);
	struct pod *x, *y;

	host_peer(a, hub->address);
	host_peer(b, hub->address);
	net_cut(a, b);
	for (size_t i = 0; i < net->nhosts; i++) {
		host_start(&net->hosts[i]);
		/* Drop the hosts' own fragments, as many NATs do. */
		net_run(net->hosts[i].ns,
		    "nft 'table ip f { chain c { type filter hook prerouting "
		    "priority -450; iifname u0 ip frag-off & 0x3fff != 0 drop; }; }'");
	}
	x = net_pod(a, PAIR_MTU);
	y = net_pod(b, PAIR_MTU);
	require_full_size(x, y);
	NET_WAIT(pod_pings_df(x, y, PAIR_MTU - HEADERS4));
	ATF_CHECK_EQ(PAIR_MTU, pod_path_mtu(x, y));
	NET_WAIT(pod_exchanges_tcp(x, y, 500000));
}

static void
set_mtu(struct pair *pair, int mtu)
{
	char text[32];

	snprintf(text, sizeof(text), "mtu: %d\n", mtu);
	net_write_file(pair->a->file, text);
	for (struct host *host = pair->a; host <= pair->b; host++)
		if (host->pid != 0)
			ATF_REQUIRE_EQ(0,
			    host_ctl(
				host, (char[256]){0}, 256, "config reload"));
}

static struct pair
start_on_jumbo_links(enum net_cipher cipher, int mtu)
{
	static char file[256];
	struct pair pair = pair_new(cipher);

	snprintf(file, sizeof(file), "%s/weaved.conf", pair.net->directory);
	pair.a->file = pair.b->file = file;
	net_set_mtu(pair.net, 9000);
	set_mtu(&pair, mtu);
	pair_start(&pair, mtu);
	return pair;
}

static bool
has_mtu(struct host *host, int mtu)
{
	return net_try(host->ns,
		   "ip -o link show weave-tap | grep -q 'mtu %d '", mtu) == 0;
}

static void
raise_mtu(enum net_cipher cipher)
{
	struct pair pair = start_on_jumbo_links(cipher, PAIR_MTU);
	struct pod *new, *newer;

	set_mtu(&pair, JUMBO);
	NET_WAIT(has_mtu(pair.a, JUMBO) && has_mtu(pair.b, JUMBO));
	NET_WAIT(host_doctor_says(pair.b, "has the MTU 1376"));
	new = net_pod(pair.a, JUMBO);
	newer = net_pod(pair.b, JUMBO);
	if (cipher == NET_PLAIN) {
		host_await_fast(pair.a);
		host_await_fast(pair.b);
	}
	require_full_size(new, pair.y);
	NET_WAIT(pod_pings(new, pair.y, 2000));
	NET_WAIT(pod_exchanges_tcp(new, pair.y, 500000));
	/* The old pod does not slow TCP between new ones down. */
	NET_WAIT(pod_exchanges_tcp(new, newer, 500000));
	ATF_CHECK_EQ(JUMBO, pod_path_mtu(new, newer));
}

TEST(datagrams_reach_older_pod_after_larger_mtu)
{
	raise_mtu(NET_ENCRYPTED);
}

TEST(datagrams_reach_older_pod_by_fast_path)
{
	raise_mtu(NET_PLAIN);
}

TEST(datagrams_of_older_pod_arrive_after_smaller_mtu)
{
	struct pair pair = start_on_jumbo_links(NET_ENCRYPTED, JUMBO);

	set_mtu(&pair, PAIR_MTU);
	NET_WAIT(!pod_pings_df(pair.x, pair.y, JUMBO - HEADERS4));
	net_run(pair.x->ns, "ip route flush cache");
	require_full_size(pair.x, pair.y);
	require_full_size(pair.x, net_pod(pair.b, PAIR_MTU));
}
