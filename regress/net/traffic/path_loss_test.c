/*
 * While hosts are running, the paths between them begin to lose packets: only
 * large packets, all UDP packets, or all packets. During each fault, "weavectl
 * doctor" names it.
 */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/addr.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define LIMIT (1300 - 86)
#define WHOLE (1500 - 86)

static bool doctor_finds(struct host *, const char *, const char *);
static struct net *three_hosts(void);

/*
 * Returns true if "weavectl doctor" on the host has a line for this check with
 * these words. The line is only a note while another host relays well.
 */
static bool
doctor_finds(struct host *host, const char *check, const char *words)
{
	char buf[8192], start[32], *line, *rest = buf;
	int result;

	net_enter(host->ns);
	result = host_ctl(host, buf, sizeof(buf), "doctor");
	net_leave(host->net);
	fprintf(stderr, "%s: doctor exits %d:\n%s", host->name, result, buf);
	snprintf(start, sizeof(start), "%-8s %s ",
	    result == 1 ? "problem" : "note", check);
	while ((line = strsep(&rest, "\n")) != NULL)
		if (strncmp(line, start, strlen(start)) == 0 &&
		    strstr(line, words) != NULL)
			return true;
	return false;
}

/* Returns true if an IPv6 datagram arrives unchanged. */
static bool
sends_ipv6(struct pod *from, struct pod *to, size_t size)
{
	struct sockaddr_in6 sin = {
	    .sin6_family = AF_INET6, .sin6_port = htons(TRAFFIC_PORT)};
	int out = traffic_socket(from->net, from->ns, AF_INET6, SOCK_DGRAM, 0);
	int in = traffic_socket(to->net, to->ns, AF_INET6, SOCK_DGRAM, 0);
	struct pollfd readable = {.fd = in, .events = POLLIN};
	char buf[2000] = "", address[32];
	ssize_t n = -1;

	ATF_REQUIRE(bind(in, (struct sockaddr *)&sin, sizeof(sin)) == 0);
	snprintf(address, sizeof(address), "fd00::%d", to->number);
	ATF_REQUIRE(inet_pton(AF_INET6, address, &sin.sin6_addr) == 1);
	sendto(out, buf, size, 0, (struct sockaddr *)&sin, sizeof(sin));
	if (poll(&readable, 1, 500) == 1)
		n = recv(in, buf, sizeof(buf), 0);
	close(in);
	close(out);
	return n == (ssize_t)size;
}

/*
 * If the underlay silently drops all packets above 1400 bytes, IPv6 in the pod
 * must learn a smaller MTU. A limit of 1300 bytes, as in the next test, would
 * leave an MTU below 1280, which IPv6 does not accept.
 */
TEST(ipv6_learns_mtu_of_black_hole)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	for (struct pod *pod = pair.x; pod <= pair.y; pod++)
		net_run(pod->ns,
		    "echo 0 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6 && "
		    "ip addr add fd00::%d/64 dev eth0 nodad",
		    pod->number);
	NET_WAIT(sends_ipv6(pair.x, pair.y, PAIR_MTU - 48));
	net_set_hole(pair.b, 1400);
	NET_WAIT(sends_ipv6(pair.x, pair.y, PAIR_MTU - 48));
	NET_WAIT(sends_ipv6(pair.y, pair.x, PAIR_MTU - 48));
}

TEST(mtu_black_hole_is_found_and_heals)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	NET_WAIT(host_sum(pair.a, "mtu") == WHOLE);
	net_set_hole(pair.b, 1300);
	NET_WAIT(pod_exchanges_tcp(pair.x, pair.y, 500000));
	NET_WAIT(host_sum(pair.a, "mtu") == LIMIT);
	NET_WAIT(host_sum(pair.b, "mtu") == LIMIT);
	NET_WAIT(doctor_finds(pair.a, "mtu", "without an ICMP message"));
	NET_WAIT(doctor_finds(pair.b, "mtu", "without an ICMP message"));
	NET_WAIT(pod_pings(pair.x, pair.y, PAIR_MTU - 28));
	net_set_hole(pair.b, 0);
	NET_WAIT(host_sum(pair.a, "mtu") == WHOLE);
	NET_WAIT(host_sum(pair.b, "mtu") == WHOLE);
	net_check(pair.net);
}

static struct net *
three_hosts(void)
{
	struct net *net = net_new(NET_ENCRYPTED);

	for (int i = 0; i < 3; i++) {
		struct host *host = net_host(net);

		if (i > 0)
			host_peer(host, net->hosts[0].address);
	}
	return net;
}

/*
 * Nodes connect even if a path drops large packets without an ICMP message.
 * Long nicknames make the gossip messages larger than what this path lets
 * through.
 */
TEST(control_connection_crosses_black_hole)
{
	struct net *net = three_hosts();

	for (int i = 0; i < 3; i++)
		host_option(&net->hosts[i], "nickname", "%0200d", i);
	net_set_hole(&net->hosts[2], 600);
	for (int i = 0; i < 3; i++)
		host_start(&net->hosts[i]);
	NET_WAIT(net_full_mesh(net));
}

/*
 * UDP no longer passes between two hosts, in one or both directions. The third
 * host relays their frames until UDP passes again.
 */
static void
udp_stops(bool both)
{
	struct net *net = three_hosts();
	struct host *a = &net->hosts[0], *b = &net->hosts[1];

	for (int i = 0; i < 3; i++)
		host_start(&net->hosts[i]);
	for (int i = 0; i < 3; i++)
		net_pod(&net->hosts[i], PAIR_MTU);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(net_pings_all(net));
	net_cut_udp(a, b);
	if (both)
		net_cut_udp(b, a);
	NET_WAIT(doctor_finds(a, "udp", "no longer reach the peer"));
	NET_WAIT(doctor_finds(
	    b, "udp", both ? "reach" : "no UDP packet from the peer"));
	NET_WAIT(pod_pings(&net->pods[0], &net->pods[1], 56));
	ATF_CHECK_EQ(1, host_connections(a, "pending", b));
	ATF_CHECK(host_has_cause(a, CAUSE_UDP_SENT));
	NET_WAIT(host_connections(b, "pending", a) == 1);
	NET_WAIT(pod_exchanges_tcp(&net->pods[0], &net->pods[1], 100000));
	net_heal(net);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(net_pings_all(net));
	net_check(net);
}

TEST(relay_takes_over_if_udp_stops_both_ways)
{
	udp_stops(true);
}

TEST(relay_takes_over_if_udp_stops_one_way)
{
	udp_stops(false);
}

/* If nothing reaches the peer, "weavectl doctor" must not blame UDP. */
TEST(total_loss_is_not_blamed_on_udp)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	net_cut(pair.a, pair.b);
	NET_WAIT(doctor_finds(pair.a, "connection", "host is up"));
	ATF_CHECK(!doctor_finds(pair.a, "udp", ""));
	NET_WAIT(host_has_cause(pair.b, CAUSE_SILENT));
}

/* If the peer's daemon hangs for a while, the log must not blame UDP either. */
TEST(hung_peer_is_not_blamed_on_udp)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	pid_t engine;

	pair_start(&pair, PAIR_MTU);
	ATF_REQUIRE((engine = host_process(pair.b, "engine")) > 0);
	ATF_REQUIRE(kill(engine, SIGSTOP) == 0);
	NET_WAIT(!pod_pings(pair.x, pair.y, 56) &&
	    host_has_cause(pair.a, CAUSE_SILENT));
	ATF_REQUIRE(kill(engine, SIGCONT) == 0);
	pair_require(&pair);
	ATF_CHECK(host_log_has(pair.a, cause_words(CAUSE_SILENT)));
	ATF_CHECK(!host_log_has(pair.a, cause_words(CAUSE_UDP_SENT)));
	ATF_CHECK(!host_log_has(pair.a, cause_words(CAUSE_UDP_RECEIVED)));
	net_check(pair.net);
}

/*
 * After an outage, TCP recovers later than UDP. As soon as UDP works, pods must
 * find each other by ARP, even if there is no third host that could relay.
 */
TEST(arp_works_before_tcp_recovers)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	net_run(pair.b->ns,
	    "nft 'add table ip slow; add chain ip slow in { type filter hook "
	    "input priority 0; }; add rule ip slow in meta l4proto tcp drop'");
	net_cut(pair.a, pair.b);
	NET_WAIT(!pod_pings(pair.x, pair.y, 56) &&
	    host_connections(pair.a, "pending", pair.b) == 1);
	NET_WAIT(!pod_pings(pair.y, pair.x, 56) &&
	    host_connections(pair.b, "pending", pair.a) == 1);
	net_heal(pair.net);
	net_run(pair.x->ns, "ip neigh flush dev eth0");
	net_run(pair.y->ns, "ip neigh flush dev eth0");
	NET_WAIT(pod_pings(pair.x, pair.y, 56));
	ATF_CHECK(!host_log_has(pair.a, "connection deleted"));
}

/*
 * Only host b learns that the connection has ended. When it dials again, host a
 * must not keep it out because of the old connection.
 */
TEST(redial_replaces_half_open_connection)
{
	static const char rules[] =
	    "nft 'add table ip lost; flush table ip lost; add chain ip lost "
	    "out { type filter hook output priority 0; }; add rule ip lost out "
	    "tcp sport %d %s'";
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct endpoint at;
	json_t *rows;

	pair_start(&pair, PAIR_MTU);
	rows = host_show(pair.a, "status connections");
	ATF_REQUIRE(endpoint_parse(json_string_value(json_object_get(
				       json_array_get(rows, 0), "Address")),
	    &at));
	json_decref(rows);
	net_run(pair.b->ns, rules, at.port, "reject with tcp reset");
	NET_WAIT(host_has_cause(pair.b, CAUSE_LOST));
	net_run(pair.b->ns, rules, at.port, "drop");
	NET_WAIT(host_connected(pair.b, pair.a));
	NET_WAIT(pod_pings(pair.x, pair.y, 56));
}
