/* The status notices faults although no pod sends and nobody runs a test. */
#include "regress/net/status/diagnose_fixture.h"

#define UNDO "nft delete table ip t"

static const struct fault {
	const char *name;
	enum cause cause;
	const char *shell, *undo, *words;
} faults[] = {
    {"dropped_tcp_warns", CAUSE_HEALTH_BRIDGE,
	RULE("ip", "forward", "ip daddr 10.32.0.0/12 tcp dport > 0 drop"), UNDO,
	"fails: TCP packets"},
    {"dropped_large_packets_warn", CAUSE_HEALTH_BRIDGE,
	RULE("ip", "forward", "meta length > 1375 drop"), UNDO,
	"full-size UDP"},
    {"nat_between_pods_warns", CAUSE_HEALTH_SOURCE,
	"nft 'table ip t { chain c { type nat hook postrouting priority 0; oifname weave masquerade; }; }'",
	UNDO, "pods to 10.32.0.1"},
    {"silent_gateway_warns", CAUSE_HEALTH_GATEWAY,
	RULE("ip", "input", "ip daddr 10.32.0.1 drop"), UNDO,
	"gateway 10.32.0.1"},
    {"ignored_arp_warns", CAUSE_HEALTH_GATEWAY,
	"sysctl -qw net.ipv4.conf.all.arp_ignore=8",
	"sysctl -qw net.ipv4.conf.all.arp_ignore=0", "does not answer ARP"},
    {"rejected_dns_warns", CAUSE_HEALTH_DNS,
	RULE("ip", "input", "udp dport 53 reject"), UNDO, "10.77.0.1:53"},
    {"reset_by_firewall_warns", CAUSE_HEALTH_TARGET,
	RULE("ip", "forward", "oifname u0 tcp dport 80 reject with tcp reset"),
	UNDO, "run: weavectl doctor " OUTSIDE ":80"},
    {"taken_port_name_warns", CAUSE_HEALTH_PORT,
	"ip link set weave-hc down && ip link set weave-hc name x && "
	"ip link add weave-hc type bridge && ip link delete x",
	"ip link delete weave-hc", "cannot make its port weave-hc"},
    {"route_warning_names_route", CAUSE_POD_ROUTE,
	"ip route add blackhole 10.32.0.2/31", "ip route delete 10.32.0.2/31",
	"pod 10.32.0.2, for which it has the route blackhole 10.32.0.2/31 table 254"},
};

static void
comes_and_goes(const atf_tc_t *tc)
{
	const struct fault *fault = faults;

	while (strcmp(fault->name, atf_tc_get_ident(tc)) != 0)
		fault++;
	begin(false);
	net_run(a->ns, "%s", fault->shell);
	NET_WAIT(says(a, "status", 0, fault->words));
	ATF_CHECK_MSG(
	    strstr(out, cause_words(fault->cause)) != NULL, "%s", out);
	net_run(a->ns, "%s", fault->undo);
	NET_WAIT(says(a, "status", 0, "ok: "));
}

/* Five resets of the outside connection mean that four rounds were judged. */
TEST(unusual_but_healthy_host_stays_ok)
{
	begin(false);
	net_run(a->ns,
	    "nft 'table inet t { chain c { type filter hook prerouting priority 0; icmp type echo-request drop; "
	    "tcp dport 80 tcp flags rst counter; }; chain f { type filter hook forward priority 0; policy drop; "
	    "ct state established accept; iifname { lo, weave } accept; }; }'");
	NET_WAIT_LONG(120,
	    net_try(a->ns, "nft list table inet t | grep -q 'packets [5-9]'") ==
		0);
	ATF_CHECK(says(a, "status", 0, "ok: "));
	ATF_CHECK(!host_log_has(a, "health check"));
	ATF_CHECK(!host_log_has(a, "drops forwarded"));
	net_run(outside->ns, "! ss -Htn | grep :80");
}

TEST(port_is_hidden_restored_and_optional)
{
	begin(false);
	net_run(a->ns, "ip link show master weave | grep -q weave-hc");
	ATF_CHECK(!says(a, "pod list", 0, "weave-hc"));
	ATF_CHECK(!says(a, "pod guard", 0, "weave-hc"));
	ATF_CHECK(!says(a, "ip list", 0, "10.32.0.0"));
	net_run(a->ns, "ip link delete weave-hc");
	NET_WAIT(
	    net_try(a->ns,
		"bridge fdb show dev weave-hc 2>&1 | grep -q ^0a:68") == 0);
	ATF_CHECK(!says(a, "report", 0, "0a:68:"));
	host_stop(a);
	host_option(a, "health-check", "no");
	host_start(a);
	NET_WAIT(says(a, "ip expose", 0, "10.32."));
	net_run(a->ns, "! ip link | grep weave-hc");
}

static void
drop_ipv6(const char *range)
{
	net = net_new(NET_ENCRYPTED);
	a = guarded_host(net, 1);
	host_option(a, "ipalloc-range", "%s", range);
	net_run(a->ns,
	    "sysctl -qw net.ipv6.conf.default.disable_ipv6=0 && " RULE(
		"ip6", "forward", "tcp dport 8080 drop"));
	host_start(a);
	NET_WAIT(says(a, "status", 0, "fails: IPv6 packets"));
	net_run(a->ns, "nft delete table ip6 t");
	NET_WAIT(says(a, "status", 0, "ok: "));
}

TEST(dropped_ipv6_in_dual_stack_warns)
{
	drop_ipv6("10.32.0.0/12,fd00:32::/64");
}

TEST(dropped_ipv6_without_ipv4_warns)
{
	drop_ipv6("fd00:32::/108");
}

/* Without the health check's verdict, a warning would be a guess. */
TEST(firewall_for_other_subnet_warns)
{
	begin(false);
	net_run(a->ns,
	    RULE("ip", "forward", "policy drop; ip saddr 10.99.0.0/16 accept"));
	NET_WAIT(says(a, "status", 0, "chain c of table ip t drops forwarded"));
	ATF_CHECK(!host_log_has(a, "health check"));
}

static bool
query_warns(const char *name)
{
	net_try(
	    a->ns, "dig +tries=1 +time=1 @%s %s >/dev/null", a->address, name);
	return says(a, "status", 0, "no upstream name server answers");
}

TEST(silent_upstream_server_warns)
{
	begin(false);
	NET_WAIT(query_warns("example.org"));
	NET_WAIT_LONG(60, says(a, "status", 0, "ok: "));
}

/* The server answers only queries as short as that for the root. */
TEST(one_broken_domain_never_warns)
{
	const struct sockaddr_in any = {AF_INET, htons(53)};
	struct sockaddr from;
	uint8_t query[512];
	int fd;

	begin(false);
	fd = traffic_socket(net, outside->ns, AF_INET, SOCK_DGRAM, 0);
	ATF_REQUIRE(bind(fd, (const struct sockaddr *)&any, sizeof(any)) == 0);
	for (int probes = 0; probes < 15;) {
		ATF_REQUIRE(!query_warns("broken.example"));
		while (recvfrom(fd, query, sizeof(query), MSG_DONTWAIT, &from,
			   &(socklen_t){sizeof(from)}) > 0) {
			if (query[12] != 0)
				continue;
			query[2] |= 0x80;
			sendto(fd, query, 17, 0, &from, sizeof(from));
			probes++;
		}
	}
}

/* The daemons' own pings are small, and pass. */
TEST(loss_of_large_packets_warns)
{
	begin(true);
	NET_WAIT(pod_pings(web, db, 56));
	net_run(b->ns,
	    RULE("ip", "input",
		"udp dport 6783 meta length 900-1200 numgen inc mod 2 0 drop"));
	if (net_fork() == 0)
		_exit(net_try(
		    web->ns, "ping -qi 0.02 -s 900 -w 200 %s", db->address));
	NET_WAIT(says(a, "status", 0, "loses packets again and again"));
	ATF_CHECK_MSG(says(a, "doctor host2", 1, "loss 4") ||
		strstr(out, "loss 5") != NULL,
	    "%s", out);
	net_run(b->ns, UNDO);
	NET_WAIT(says(a, "status", 0, "ok: "));
}

TEST(flapping_mac_warns)
{
	int clones[2];

	begin(true);
	for (int i = 0; i < 2; i++) {
		clones[i] = net_namespace(net);
		net_run(a[i].ns,
		    "ip link add vm mtu 1376 master weave up type veth peer name eth0 address 02:00:00:00:00:99 netns %s",
		    net_path(clones[i]));
		net_run(clones[i],
		    "ip address add 10.9.0.1/24 dev eth0 && ip link set eth0 up");
	}
	NET_WAIT(
	    net_try(clones[0],
		"ping -bqc 1 -W 0.01 -I eth0 255.255.255.255 >/dev/null 2>&1") >=
		0 &&
	    net_try(clones[1],
		"ping -bqc 1 -W 0.01 -I eth0 255.255.255.255 >/dev/null 2>&1") >=
		0 &&
	    says(a, "status", 0, "02:00:00:00:00:99 keeps moving"));
	NET_WAIT(!says(a, "status", 0, "keeps moving"));
}

TEST(flapping_peer_warns)
{
	begin(true);
	for (int i = 0; i < 4; i++) {
		ATF_CHECK(!says(a, "status", 0, "keeps dropping"));
		host_kill(b, 9);
		NET_WAIT(!says(a, "peer topology", 0, "host2"));
		host_start(b);
		NET_WAIT(host_connected(a, b));
	}
	NET_WAIT(says(a, "status", 0, "keeps dropping"));
	NET_WAIT_LONG(70, !says(a, "status", 0, "keeps dropping"));
}

TEST(address_warning_ends_when_owner_returns)
{
	net = net_new(NET_ENCRYPTED);
	a = guarded_host(net, 2);
	b = guarded_host(net, 2);
	host_peer(b, a->address);
	for (struct host *host = a; host <= b; host++) {
		host_option(host, "ipalloc-range", "10.32.0.0/29");
		host_start(host);
	}
	NET_WAIT(says(b, "ip allocate far", 0, ""));
	for (int i = 0; i < 3; i++) {
		char command[32];

		snprintf(command, sizeof(command), "ip allocate x%d", i);
		ATF_REQUIRE(says(a, command, 0, ""));
	}
	net_cut(a, b);
	ATF_REQUIRE(!says(a, "-w 1 ip allocate y", 0, ""));
	NET_WAIT(says(a, "status", 0, "got no address"));
	NET_WAIT_LONG(120, says(a, "status", 0, "unreachable host"));
	net_heal(net);
	NET_WAIT(
	    host_connected(a, b) && !says(a, "status", 0, "got no address"));
}

TEST_SETUP()
{
	for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
		test_add(faults[i].name, NULL, comes_and_goes, NULL);
}
