/* IPv6 of pods over a narrow path that drops the hosts' fragments. */
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define HEADERS 48 /* of IPv6 and of an echo request, bytes */

static void
give_address(struct pod *pod, int number)
{
	net_run(pod->ns,
	    "sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0 && "
	    "ip address add fd00::%d/64 dev eth0 nodad",
	    number);
}

static bool
pings(struct pod *from, const char *to, int size)
{
	return net_try(from->ns, "ping -qc1 -W1 -I eth0 -s %d %s >/dev/null",
		   size - HEADERS, to) == 0;
}

static void
drop_fragments(struct host *host)
{
	net_run(host->ns,
	    "nft 'table ip narrow { chain c { type filter hook prerouting "
	    "priority -450; iifname u0 ip frag-off & 0x3fff != 0 drop; }; }'");
}

static struct pair
start(int underlay, int mtu_of_b)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	net_set_mtu(pair.net, underlay);
	drop_fragments(pair.a);
	drop_fragments(pair.b);
	host_option(pair.b, "mtu", "%d", mtu_of_b);
	host_start(pair.a);
	host_start(pair.b);
	pair.x = net_pod(pair.a, PAIR_MTU);
	pair.y = net_pod(pair.b, mtu_of_b);
	give_address(pair.x, 1);
	give_address(pair.y, 2);
	NET_WAIT(pings(pair.x, "fd00::2", 100));
	return pair;
}

static bool
knows_mtu(struct pod *pod, const char *to, int mtu)
{
	return net_try(pod->ns, "ip route get %s oif eth0 | grep -q 'mtu %d'",
		   to, mtu) == 0;
}

TEST(ipv6_crosses_path_below_1280)
{
	struct pair pair = start(1280, PAIR_MTU);

	NET_WAIT(pings(pair.x, "fd00::2", 1280));
	NET_WAIT(pings(pair.y, "fd00::1", PAIR_MTU));
	NET_WAIT(pings(pair.x, "fd00::2", 5000)); /* the pod's fragments */
}

/* Pod y's group has no other member. */
static void
multicast(struct pair pair, int mtu)
{
	net_run(pair.y->ns, "ip address add ff05::7/128 dev eth0 autojoin");
	NET_WAIT(pings(pair.x, "ff05::7", 100));
	/* The first packet arrives, too, although its sender is told. */
	net_try(pair.x->ns, "ping -qc1 -W1 -I eth0 -s %d ff05::7 >/dev/null",
	    PAIR_MTU - HEADERS);
	NET_WAIT(
	    net_try(pair.y->ns,
		"grep -q 'Ip6ReasmOKs.*[1-9][0-9]*$' /proc/net/snmp6") == 0);
	NET_WAIT(knows_mtu(pair.x, "ff05::7", mtu));
	NET_WAIT(pings(pair.x, "fd00::2", PAIR_MTU));
	ATF_CHECK(knows_mtu(pair.x, "fd00::2", mtu));
}

TEST(multicast_crosses_narrow_path)
{
	multicast(start(1400, PAIR_MTU), 1400 - 86);
}

TEST(multicast_reaches_pod_with_small_mtu)
{
	multicast(start(1500, 1300), 1300);
}
