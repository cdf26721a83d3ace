/*
 * Two hosts send frames in clear through their private network, and each has a
 * public uplink, too. The private network fails for a while.
 */
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

static int lan;

/* The underlay, which the test watches, plays the public network. */
static struct pair
cut_private(enum net_cipher cipher)
{
	struct pair pair = pair_new(cipher);
	struct host *hosts[2] = {pair.a, pair.b};

	lan = net_namespace(pair.net);
	net_run(lan, "ip link add lan up type bridge");
	for (int i = 1; i <= 2; i++) {
		struct host *host = hosts[i - 1];

		net_run(lan,
		    "ip link add h%d up master lan type veth "
		    "peer name lan netns %s",
		    i, net_path(host->ns));
		net_run(host->ns,
		    "ip address add 192.168.9.%d/24 dev lan && "
		    "ip link set lan up",
		    i);
		if (cipher == NET_ENCRYPTED)
			host_option(host, "trusted-subnets", "192.168.9.0/24");
		host->npeers = 0;
	}
	host_peer(pair.b, "192.168.9.1");
	pair_start(&pair, PAIR_MTU);
	net_run(lan,
	    "nft 'table bridge cut { chain c { "
	    "type filter hook forward priority 0; policy drop; }; }'");
	return pair;
}

/* Each ping shows the hosts that frames wait for a path. */
static bool
has_dialled_again(struct pair *pair)
{
	return pod_pings(pair->x, pair->y, 100) ||
	    net_try(pair->b->ns,
		"nft list counter ip count dials | "
		"grep -q 'packets [0-5] '") != 0;
}

TEST(plain)
{
	struct pair pair = cut_private(NET_PLAIN);

	net_run(pair.b->ns,
	    "nft 'table ip count { counter dials { }; chain c { "
	    "type filter hook output priority 0; "
	    "tcp dport 6783 tcp flags == syn counter name dials; }; }'");
	NET_WAIT(has_dialled_again(&pair));
	net_run(lan, "nft delete table bridge cut");
	NET_WAIT(pod_pings(pair.x, pair.y, 100));
	ATF_CHECK_EQ(0, watch_result(pair.net->watch).clear);
}

/* These hosts may take the public network, because they encrypt there. */
TEST(trusted)
{
	struct pair pair = cut_private(NET_ENCRYPTED);

	ATF_CHECK(host_log_has(pair.a, "frames are not encrypted"));
	NET_WAIT(pod_pings(pair.x, pair.y, 100));
	net_check(pair.net);
}
