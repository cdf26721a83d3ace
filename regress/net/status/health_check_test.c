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
