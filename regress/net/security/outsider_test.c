/*
 * A machine beside a host, without weaved or password, routes to a pod through
 * that host, and sends from another pod's address.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "common/addr.h"
#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define RANGE "10.32.0.0/24,fd00:32::/64"
#define POD "10.32.0.99"
#define IP6 "fd00:32::" POD

static struct host *host, *outsider;
static struct pod *db;
static char db_ip6[64];

/* The caller sets further options of the host, and then calls start(). */
static void
make(void)
{
	struct net *net = net_new(NET_PLAIN);

	host = guarded_host(net, 1);
	outsider = net_host(net);
	host_option(host, "ipalloc-range", RANGE);
	for (size_t i = 0; i < 2; i++)
		net_run(net->hosts[i].ns,
		    "sysctl -qw net.ipv6.conf.all.disable_ipv6=0 "
		    "net.ipv4.conf.all.rp_filter=2 net.ipv4.conf.all.arp_announce=2 "
		    "net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 && "
		    "ip address add fd77::%zu/64 dev u0 nodad",
		    i + 1);
	net_run(outsider->ns,
	    "ip route add default via 10.77.0.1 && "
	    "ip route add default via fd77::1");
}

static void
start(void)
{
	host_start(host);
	/* Otherwise the outsider's honest packets would be refused, too. */
	ATF_REQUIRE(exits_saying(host, "ip expose --gateway", 0, ""));
	db = guarded_pod(host, "shop", "db", "");
	snprintf(db_ip6, sizeof(db_ip6), "fd00:32::a20:%x",
	    ntohl(inet_addr(db->address)) & 0xff);
}

/* Returns an IPv6 socket, which serves IPv4, too. Any address is possible. */
static int
bound(int ns, const char *address, uint16_t port)
{
	int s = traffic_socket(host->net, ns, AF_INET6, SOCK_DGRAM, 0), on = 1;
	struct sockaddr_in6 at = {AF_INET6, htons(port)};

	ATF_REQUIRE(address == NULL ||
	    ipaddr_parse(address, (struct ipaddr *)&at.sin6_addr));
	ATF_REQUIRE(setsockopt(s, IPPROTO_IPV6, IPV6_TRANSPARENT, &on,
			sizeof(on)) == 0);
	ATF_REQUIRE(bind(s, (void *)&at, sizeof(at)) == 0);
	return s;
}

/*
 * Returns true if a datagram from this source reaches the namespace. One from
 * the outsider's own address follows it, and shows that it will not come later.
 */
static bool
arrives(const char *source, const char *destination, int ns)
{
	int forged = bound(outsider->ns, source, 0);
	int honest = bound(outsider->ns, NULL, 0);
	struct pollfd in = {bound(ns, NULL, TRAFFIC_PORT), POLLIN};
	struct sockaddr_in6 to = {AF_INET6, htons(TRAFFIC_PORT)};
	bool arrived = false;
	char got = 0;

	ATF_REQUIRE(ipaddr_parse(destination, (struct ipaddr *)&to.sin6_addr));
	for (int i = 0; got != 'h'; i++) {
		ATF_REQUIRE_MSG(i < 300, "nothing reaches %s", destination);
		sendto(forged, "f", 1, 0, (void *)&to, sizeof(to));
		sendto(honest, "h", 1, 0, (void *)&to, sizeof(to));
		while (got != 'h' && poll(&in, 1, 200) == 1 &&
		    recv(in.fd, &got, 1, 0) == 1)
			arrived |= got == 'f';
	}
	close(forged);
	close(honest);
	close(in.fd);
	return arrived;
}

TEST(guard_drops_spoofed_packets_from_underlay)
{
	make();
	start();
	ATF_CHECK(!arrives(POD, db->address, db->ns));
	ATF_CHECK(!arrives(IP6, db_ip6, db->ns));
	ATF_CHECK(!arrives(POD, host->address, host->ns));
	ATF_CHECK(!arrives(IP6, "fd77::1", host->ns));
	/* The host routes a part of the range to the outsider on purpose. */
	net_run(host->ns,
	    "ip route add 10.32.0.96/28 via 10.77.0.2 && "
	    "ip route add fd00:32::10.32.0.96/124 via fd77::2");
	NET_WAIT(arrives(POD, db->address, db->ns));
	NET_WAIT(arrives(IP6, db_ip6, db->ns));
	ATF_CHECK(!arrives("10.32.0.95", db->address, db->ns));
}

TEST(only_the_most_specific_route_and_its_interface_admit_a_source)
{
	make();
	start();
	net_run(host->ns,
	    "ip link add vpn up type veth peer name far && ip link set far up && "
	    "ip route add default via 10.77.0.2 && "
	    "ip route add 10.32.0.0/16 via 10.77.0.2 && "
	    "ip route add 10.32.0.0/24 via 10.77.0.2 metric 100 && "
	    "ip route add 10.32.0.96/28 dev vpn && "
	    "ip route add 10.32.0.128/28 nexthop via 10.77.0.2 nexthop dev vpn");
	NET_WAIT(arrives("10.32.0.129", db->address, db->ns));
	ATF_CHECK(!arrives("10.32.0.95", db->address, db->ns));
	ATF_CHECK(!arrives(POD, db->address, db->ns));
}

TEST(policies_drop_spoofed_packets_from_underlay)
{
	struct kubeapi *api;

	make();
	api = kubeapi_new(outsider);
	kubeapi_option(api, host);
	kubeapi_node(api, "host1", host->address);
	objects_put(kubeapi_objects(api), "pods",
	    json_pack("{s:{s:s, s:s}, s:{s:s}}", "metadata", "namespace",
		"shop", "name", "db", "spec", "nodeName", "host1"));
	host_option(host, "guard", "no");
	host_option(host, "expect-npc", "yes");
	start();
	ATF_CHECK(!arrives(POD, db->address, db->ns));
}

/*
 * Such pods send to other hosts through the underlay, with their own address.
 */
TEST(unmasqueraded_pods_reach_other_hosts)
{
	make();
	host_option(host, "masquerade-ipv6", "no");
	start();
	ATF_CHECK(arrives(IP6, "fd77::1", host->ns));
	ATF_CHECK(!arrives(IP6, db_ip6, db->ns));
	ATF_CHECK(!arrives(POD, host->address, host->ns));
	/* The host publishes a port of the pod. */
	net_run(host->ns,
	    "nft 'table ip6 port { chain c { type nat hook prerouting "
	    "priority dstnat; udp dport %d dnat to %s; }; }'",
	    TRAFFIC_PORT, db_ip6);
	ATF_CHECK(!arrives(IP6, "fd77::1", db->ns));
}

TEST(spoofed_packets_pass_without_guard)
{
	make();
	host_option(host, "guard", "no");
	start();
	ATF_CHECK(arrives(POD, db->address, db->ns));
	ATF_CHECK(arrives(IP6, db_ip6, db->ns));
}
