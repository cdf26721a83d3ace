/*
 * A pod routes between the overlay and a VPN, without translating addresses:
 *
 *	far 100.64.0.2 -- router -- host a == host b -- pod
 */
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

/* Lets a namespace answer only pings from this source. */
static void
expect_from(int ns, const char *source)
{
	net_run(ns,
	    "nft 'add table t; add chain t c { type filter hook input priority "
	    "0; }; add rule t c icmp type echo-request ip saddr != %s drop'",
	    source);
}

TEST(routed_packets_keep_their_source)
{
	struct pair pair = pair_new(NET_PLAIN);
	int far = net_namespace(pair.net);

	host_option(pair.a, "expose", "10.32.9.1/12");
	host_option(pair.b, "expose", "10.32.9.2/12");
	pair_start(&pair, PAIR_MTU);
	pair_require(&pair);
	for (size_t i = 0; i < 2; i++) {
		int ns = pair.net->hosts[i].ns;

		if (net_try(ns,
			"sysctl -qw net.bridge.bridge-nf-call-iptables=1") != 0)
			atf_tc_skip("no br_netfilter");
		NET_WAIT(
		    net_try(ns, "nft list ruleset | grep -q masquerade") == 0);
	}
	net_run(pair.x->ns,
	    "sysctl -qw net.ipv4.ip_forward=1 && "
	    "ip link add vpn up type veth peer name e0 netns %s && "
	    "ip addr add 100.64.0.1/24 dev vpn",
	    net_path(far));
	net_run(far,
	    "ip addr add 100.64.0.2/24 dev e0 && ip link set e0 up && "
	    "ip route add default via 100.64.0.1");
	net_run(
	    pair.y->ns, "ip route add 100.64.0.0/24 via %s", pair.x->address);
	expect_from(pair.y->ns, "100.64.0.2");
	expect_from(far, pair.y->address);
	NET_WAIT(
	    net_try(far, "ping -qc1 -W1 %s >/dev/null", pair.y->address) == 0);
	NET_WAIT(
	    net_try(pair.y->ns, "ping -qc1 -W1 100.64.0.2 >/dev/null") == 0);
	/* What the host itself sends from another address is masqueraded. */
	net_run(pair.y->ns, "nft flush ruleset");
	expect_from(pair.y->ns, "10.32.9.1");
	NET_WAIT(net_try(pair.a->ns, "ping -qc1 -W1 -I %s %s >/dev/null",
		     pair.a->address, pair.y->address) == 0);
}
