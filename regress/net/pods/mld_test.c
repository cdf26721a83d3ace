/* Which MLD reports of a pod reach other hosts that do not snoop. */
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

static bool
has_received(const struct pod *pod, const char *chain)
{
	return net_try(pod->ns,
		   "nft list chain netdev t %s | grep -q 'packets [1-9]'",
		   chain) == 0;
}

TEST(solicited_node_reports_stay_on_host)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(pair.a, "multicast-snooping", "no");
	host_option(pair.b, "multicast-snooping", "no");
	pair_start(&pair, PAIR_MTU);
	for (int i = 0; i < 2; i++)
		net_run(pair.net->pods[i].ns,
		    "echo 0 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6");
	/* A report's first two groups begin at the bits 480 and 640. */
	net_run(pair.y->ns,
	    "nft 'table netdev t { chain near { counter; }; chain far { counter; }; "
	    "chain c { type filter hook ingress device eth0 priority 0; "
	    "ether daddr 33:33:00:00:00:16 @nh,576,32 0xff000001 jump near; "
	    "ether daddr 33:33:00:00:00:16 @nh,640,16 0xff05 jump far; }; }' && "
	    "ip address add fe80::2/64 dev eth0 nodad");
	net_run(pair.x->ns, "ip address add fe80::1/64 dev eth0");
	NET_WAIT(net_try(pair.y->ns, "ping -c 1 -W 1 fe80::1%%eth0") == 0);
	/* This report has a solicited-node group first, and must pass. */
	net_run(pair.x->ns, "ip address add ff05::7/128 dev eth0 autojoin");
	NET_WAIT(has_received(pair.y, "far"));
	ATF_CHECK(!has_received(pair.y, "near"));
}
