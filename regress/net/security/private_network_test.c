/*
 * Two hosts send frames in clear through their private network, and each has a
 * public uplink, too. The private network fails for a while.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/test.h"

static int lan;

/* The underlay, which the test watches, plays the public network. */
static struct pair
two_networks(enum net_cipher cipher)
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
		    "ip address add 192.168.%d.1/16 dev lan && "
		    "ip link set lan up",
		    i);
		if (cipher == NET_ENCRYPTED)
			host_option(host, "trusted-subnets", "192.168.0.0/16");
		host->npeers = 0;
	}
	return pair;
}

static void
cut(void)
{
	net_run(lan,
	    "nft 'table bridge cut { chain c { "
	    "type filter hook forward priority 0; policy drop; }; }'");
}

static struct pair
cut_private(enum net_cipher cipher)
{
	struct pair pair = two_networks(cipher);

	host_peer(pair.b, "192.168.1.1");
	pair_start(&pair, PAIR_MTU);
	cut();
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

TEST(cleartext_never_takes_public_network)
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
TEST(public_network_is_used_only_encrypted)
{
	struct pair pair = cut_private(NET_ENCRYPTED);

	ATF_CHECK(host_log_has(pair.a, "frames are not encrypted"));
	NET_WAIT(pod_pings(pair.x, pair.y, 100));
	net_check(pair.net);
}

static bool
is_private(struct host *host)
{
	return net_try(host->ns,
		   "%s -s %s/ctl status connections | grep -q '192.168.*established'",
		   net_program("weavectl"), host->directory) == 0;
}

/* A third host has only the public network, and tells the addresses there. */
TEST(discovered_public_address_is_not_used)
{
	struct pair pair = two_networks(NET_PLAIN);
	struct host *third = net_host(pair.net);
	char out[256];

	host_peer(pair.b, "192.168.1.1");
	pair_start(&pair, PAIR_MTU);
	host_peer(third, pair.a->address);
	host_peer(third, pair.b->address);
	host_start(third);
	NET_WAIT(net_full_mesh(pair.net));
	host_stop(pair.a);
	cut();
	host_start(pair.a);
	NET_WAIT(host_has_cause(pair.b, CAUSE_OTHER_NETWORK));
	net_run(lan, "nft delete table bridge cut");
	NET_WAIT(is_private(pair.a));

	/* After a restart, the host with the target remembers nothing. */
	for (int i = 0; i < 3; i++) {
		host_stop(pair.b);
		cut();
		host_start(pair.b);
		host_ctl(third, out, sizeof(out), "connect 10.77.0.2");
		NET_WAIT(host_connected(pair.b, pair.a));
		net_run(lan, "nft delete table bridge cut");
		NET_WAIT(is_private(pair.b));
	}
}

/* The InternalIPs are so far apart that they suggest no common network. */
static struct pair
two_nodes(enum net_cipher cipher)
{
	static char json[2][256];
	struct pair pair = two_networks(cipher);
	struct kubeapi *api = kubeapi_new(net_host(pair.net));

	for (int i = 0; i < 2; i++) {
		struct host *host = i == 0 ? pair.a : pair.b;
		const char *name = i == 0 ? "host1" : "host2";

		snprintf(json[i], sizeof(json[i]),
		    "{\"status\":{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"192.168.%d.1\"},"
		    "{\"type\":\"ExternalIP\",\"address\":\"%s\"}]}}",
		    i + 1, host->address);
		kubeapi_option(api, host);
		kubeapi_node(api, name, host->address);
		kubeapi_node_has(api, name, json[i]);
	}
	return pair;
}

/* Kube looks at the connections every 4 s, and shows nothing of that. */
static void
keep_pinging(struct pair *pair)
{
	for (uint64_t begun = net_now(); net_now() < begun + 9000;
	    net_pause_since(begun))
		pod_pings(pair->x, pair->y, 100);
}

TEST(rebooted_node_sends_no_cleartext)
{
	struct pair pair = two_nodes(NET_PLAIN);

	pair_start(&pair, PAIR_MTU);
	keep_pinging(&pair);
	host_stop(pair.b);
	cut();
	host_start(pair.b);
	NET_WAIT(pod_pings(pair.x, pair.y, 100) ||
	    host_has_cause(pair.a, CAUSE_OTHER_NETWORK));
	net_run(lan, "nft delete table bridge cut");
	NET_WAIT(pod_pings(pair.x, pair.y, 100));
	ATF_CHECK_EQ(0, watch_result(pair.net->watch).clear);
}

/* Neither node has seen the private network work before. */
static void
nodes_return(enum net_cipher cipher)
{
	struct pair pair = two_nodes(cipher);

	cut();
	pair_start(&pair, PAIR_MTU);
	net_run(lan, "nft delete table bridge cut");
	NET_WAIT(is_private(pair.a) && is_private(pair.b));
	NET_WAIT(pod_pings(pair.x, pair.y, 100));
}

TEST(new_nodes_return_to_private_network)
{
	nodes_return(NET_ENCRYPTED);
}

TEST(plain_nodes_return_to_private_network)
{
	nodes_return(NET_PLAIN);
}

/*
 * The private network fails while a host may reboot, for SOAK_SECONDS or once.
 * SOAK_SEED chooses the events, the source of addresses, and the encryption.
 */
TEST(random_outages_leak_no_cleartext)
{
	const char *length = getenv("SOAK_SECONDS"),
		   *given = getenv("SOAK_SEED");
	uint64_t end =
	    net_now() + (length == NULL ? 0 : (uint64_t)atoi(length) * 1000);
	int seed = given != NULL ? atoi(given) : length != NULL ? getpid() : 3;
	enum net_cipher cipher = seed % 4 == 0 ? NET_ENCRYPTED : NET_PLAIN;
	struct pair pair =
	    seed % 3 == 0 ? two_networks(cipher) : two_nodes(cipher);

	printf("SOAK_SEED=%d\n", seed);
	srand48(seed);
	if (seed % 3 == 0)
		host_peer(pair.b, "192.168.1.1");
	pair_start(&pair, PAIR_MTU);
	do {
		struct host *host = lrand48() % 2 == 0 ? pair.a : pair.b;
		long event = lrand48() % 3;

		keep_pinging(&pair);
		if (event == 1)
			host_stop(host);
		cut();
		if (event == 2)
			host_stop(host);
		if (event != 0)
			host_start(host);
		for (long i = lrand48() % 2; i < 2; i++)
			keep_pinging(&pair);
		net_run(lan, "nft delete table bridge cut");
		NET_WAIT(pod_pings(pair.x, pair.y, 100));
		ATF_REQUIRE_EQ(0, watch_result(pair.net->watch).clear);
	} while (net_now() < end);
}
