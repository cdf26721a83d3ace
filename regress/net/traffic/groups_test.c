/* Broadcasts and multicasts reach the hosts that need them. */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

/* Returns how many ARP requests for the address have come to the socket. */
static unsigned
requests(int s, const char *address)
{
	in_addr_t target = inet_addr(address);
	uint8_t frame[128];
	unsigned count = 0;

	while (recv(s, frame, sizeof(frame), MSG_DONTWAIT) >= 42)
		count += frame[21] == 1 && memcmp(frame + 38, &target, 4) == 0;
	return count;
}

/*
 * A third host does not see the request for a pod's address, but the request
 * for an address that is in use away from its owner.
 */
TEST(arp_request_goes_only_to_owner)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct pod *pods[3];
	int third;

	for (int i = 0; i < 3; i++) {
		struct host *host = net_host(net);

		host_option(host, "ipalloc-range", "10.32.0.0/16");
		host_option(host, "ipalloc-init", "seed=%s,%s,%s",
		    "5a:00:00:00:00:01", "5a:00:00:00:00:02",
		    "5a:00:00:00:00:03");
		if (i > 0)
			host_peer(host, net->hosts[0].address);
		host_start(host);
	}
	NET_WAIT(net_full_mesh(net));
	pods[0] = cni_pod(&net->hosts[0], "asks");
	pods[1] = cni_pod(&net->hosts[1], "answers");
	pods[2] = net_pod(&net->hosts[2], 1376);
	net_run(pods[2]->ns, "ip address flush dev eth0");
	strlcpy(pods[2]->address, "10.32.100.1", sizeof(pods[2]->address));
	net_run(pods[2]->ns, "ip address add 10.32.100.1/16 dev eth0");
	third = traffic_socket(
	    net, pods[2]->ns, AF_PACKET, SOCK_RAW, htons(ETH_P_ARP));
	NET_WAIT(pod_pings(pods[1], pods[2], 56));
	NET_WAIT(pod_pings(pods[0], pods[2], 56));
	ATF_CHECK(requests(third, pods[2]->address) >= 2);
	NET_WAIT(pod_pings(pods[0], pods[1], 56));
	NET_WAIT(pod_pings(pods[0], pods[2], 56));
	ATF_CHECK_EQ(0, requests(third, pods[1]->address));
	close(third);
}

/*
 * The sending pod is a querier that asks rarely, and the receiver stays a
 * member of its group while the sender's daemon restarts.
 */
TEST(multicast_survives_restart_with_slow_querier)
{
	/* IGMP: a general query, to be answered within 0.1 s */
	static const uint8_t query[8] = {0x11, 1, 0xee, 0xfe};
	const struct sockaddr_in all = {.sin_family = AF_INET,
	    .sin_addr.s_addr = htonl(INADDR_ALLHOSTS_GROUP)};
	struct pair pair = pair_new(NET_ENCRYPTED);
	int s;

	pair_start(&pair, PAIR_MTU);
	net_run(pair.y->ns, "ip address add 239.1.1.1/32 dev eth0 autojoin");
	net_run(pair.x->ns, "ip route add 224.0.0.0/4 dev eth0");
	s = traffic_socket(
	    pair.net, pair.x->ns, AF_INET, SOCK_RAW, IPPROTO_IGMP);
	ATF_REQUIRE(sendto(s, query, sizeof(query), 0,
			(const struct sockaddr *)&all, sizeof(all)) != -1);
	NET_WAIT(pod_sends_group(pair.x, pair.y, "239.1.1.1", 100));
	/* The receiver would otherwise repeat its first report by chance. */
	net_run(pair.y->ns,
	    "nft 'add table ip t; add chain ip t c { type filter hook output "
	    "priority 0; }; add rule ip t c ip protocol igmp drop'");
	host_stop(pair.a);
	host_start(pair.a);
	pair_require(&pair);
	NET_WAIT(pod_sends_group(pair.x, pair.y, "239.1.1.1", 100));
	close(s);
}
