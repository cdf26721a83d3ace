/* The status notices faults although no pod sends and nobody runs a test. */
#include <arpa/inet.h>
#include <signal.h>
#include <stdlib.h>

#include "regress/net/status/diagnose_fixture.h"

static char scratch[16384];

#define UNDO "nft delete table ip t"
#define ADD_LAN                                             \
	"ip link add lan up type veth peer name switch && " \
	"ip link set switch up && ip address add 192.168.5.1/24 dev lan"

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
    {"ignored_arp_warns", CAUSE_HEALTH_GATEWAY,
	"sysctl -qw net.ipv4.conf.all.arp_ignore=8",
	"sysctl -qw net.ipv4.conf.all.arp_ignore=0",
	"gateway 10.32.0.1 does not answer ARP"},
    {"rejected_dns_warns", CAUSE_HEALTH_DNS,
	RULE("ip", "input", "udp dport 53 reject"), UNDO, "10.77.0.1:53"},
    {"input_chain_without_dns_warns", CAUSE_INPUT_DROPS,
	RULE("ip", "input", "policy drop; tcp dport 22 accept"), UNDO,
	"chain c of table ip t drops packets that pods"},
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
    {"vpn_route_for_other_pods_warns", CAUSE_RANGE_DIVERTED,
	"ip route add 10.32.0.128/25 dev u0 table 52 && ip rule add lookup 52",
	"ip rule delete lookup 52",
	"in 10.32.0.128/25, for which it has the route 10.32.0.128/25 dev u0 table 52"},
    {"rule_for_other_pods_warns", CAUSE_RANGE_DIVERTED,
	"ip rule add pref 9 to 10.32.0.128/26 prohibit && "
	"ip address add 10.32.0.128/32 dev lo",
	"ip rule delete pref 9", "the ip rule prohibit 10.32.0.128/26 pref 9"},
    {"diverted_subnet_without_local_pod_warns", CAUSE_RANGE_DIVERTED,
	"ip link show master weave | grep -o 'vethwe[^@]*' | xargs -n 1 ip link delete && "
	"ip route add 10.32.0.0/16 dev u0 table 52 && ip rule add lookup 52",
	"ip rule delete lookup 52",
	"in 10.32.0.0/24, for which it has the route"},
    {"bridge_without_forwarding_warns", CAUSE_NO_FORWARDING,
	"sysctl -qw net.ipv4.conf.weave.forwarding=0",
	"echo net/ipv4/conf/weave/forwarding=1 | sysctl -p -",
	"run: echo net/ipv4/conf/weave/forwarding=1 |"},
    {"uplink_without_forwarding_warns", CAUSE_UPLINK_NO_FORWARDING,
	"ip route replace default dev u0 && "
	"sysctl -qw net.ipv4.conf.u0.forwarding=0",
	"echo net/ipv4/conf/u0/forwarding=1 | sysctl -p -",
	"run: echo net/ipv4/conf/u0/forwarding=1 |"},
    {"lan_without_forwarding_warns", CAUSE_UPLINK_NO_FORWARDING,
	ADD_LAN " && sysctl -qw net.ipv4.conf.lan.forwarding=0",
	"ip rule add iif weave to 192.168.5.0/24 prohibit",
	"run: echo net/ipv4/conf/lan/forwarding=1 |"},
    {"rule_for_answers_warns", CAUSE_ANSWERS_DIVERTED,
	ADD_LAN " && ip route add default dev lan table 100 && "
		"ip rule add iif lan lookup 100",
	"ip rule delete lookup 100",
	"from lan do not reach pods, because they take the route 0.0.0.0/0 dev lan table 100"},
};

static void
comes_and_goes(const atf_tc_t *tc)
{
	const struct fault *fault = faults;

	while (strcmp(fault->name, atf_tc_get_ident(tc)) != 0)
		fault++;
	begin(false);
	net_run(a->ns, "%s", fault->shell);
	NET_WAIT(exits_saying(a, "status", 0, fault->words));
	ATF_CHECK_MSG(
	    strstr(printed, cause_words(fault->cause)) != NULL, "%s", printed);
	/* The advice names the rule, and does not repeat itself. */
	if (strstr(printed, "; weavectl test shows") != NULL)
		ATF_CHECK_MSG(
		    exits_saying(a, "test", 1, "in chain c of table ip t") &&
			strstr(printed, "weavectl test") == NULL,
		    "%s", printed);
	net_run(a->ns, "%s", fault->undo);
	NET_WAIT(exits_saying(a, "status", 0, "ok: "));
}

/* Five resets of the outside connection mean that four rounds were judged. */
TEST(unusual_but_healthy_host_stays_ok)
{
	begin(false);
	net_run(a->ns,
	    "nft 'table inet t { chain c { type filter hook prerouting priority 0; icmp type echo-request drop; "
	    "tcp flags == syn tcp option maxseg missing drop; "
	    "tcp dport 80 tcp flags rst counter; }; chain f { type filter hook forward priority 0; policy drop; "
	    "ct state established accept; iifname { lo, weave } accept; }; }'");
	NET_WAIT_LONG(120,
	    net_try(a->ns, "nft list table inet t | grep -q 'packets [5-9]'") ==
		0);
	ATF_CHECK(exits_saying(a, "status", 0, "ok: "));
	ATF_CHECK(!host_log_has(a, "health check"));
	ATF_CHECK(!host_log_has(a, "drops forwarded"));
	net_run(outside->ns, "! ss -Htn | grep :80");
}

TEST(forwarding_for_each_interface_is_enough)
{
	begin(false);
	/* That LAN stays closed on purpose. */
	net_run(a->ns, ADD_LAN " && sysctl -qw net.ipv4.ip_forward=0");
	NET_WAIT(
	    exits_saying(a, "status", 0, cause_words(CAUSE_NO_FORWARDING)));
	net_run(a->ns,
	    "sysctl -qw net.ipv4.conf.weave.forwarding=1 net.ipv4.conf.u0.forwarding=1");
	NET_WAIT(exits_saying(a, "status", 0, "ok: "));
	ATF_CHECK_MSG(
	    exits_saying(a, "doctor " OUTSIDE ":80", 0, "this host forwards"),
	    "%s", printed);
}

static bool
has_port(void)
{
	return net_try(a->ns, "ip link show master weave | grep -q weave-hc") ==
	    0;
}

TEST(port_is_hidden_and_restored)
{
	begin(false);
	NET_WAIT(has_port());
	ATF_CHECK(!exits_saying(a, "pod list", 0, "weave-hc"));
	ATF_CHECK(!exits_saying(a, "pod guard", 0, "weave-hc"));
	ATF_CHECK(!exits_saying(a, "ip list", 0, "10.32.0.32"));
	net_run(a->ns, "ip link delete weave-hc");
	NET_WAIT(
	    net_try(a->ns,
		"bridge fdb show dev weave-hc 2>&1 | grep -q ^0a:68") == 0);
	ATF_CHECK(!exits_saying(a, "report", 0, "0a:68:"));
}

static bool
has_sent(void)
{
	return net_try(a->ns, "ip neigh | grep -q ' 0a:68:'") == 0;
}

TEST(check_survives_each_process)
{
	static const char *const names[] = {"health", "netcfg", "engine"};

	begin(false);
	for (size_t i = 0; i < 3; i++) {
		const pid_t old = host_process(a, names[i]);

		ATF_REQUIRE(old > 0 && kill(old, SIGKILL) == 0);
		NET_WAIT(host_process(a, names[i]) > 0 &&
		    host_process(a, names[i]) != old);
		net_run(a->ns, "ip neigh flush all");
		NET_WAIT(has_sent());
	}
	ATF_CHECK(!host_log_has(a, "health check"));
}

static void
start_alone(const char *range, const char *file)
{
	static char path[160];

	net = net_new(NET_ENCRYPTED);
	a = guarded_host(net, 1);
	snprintf(path, sizeof(path), "%s/conf", a->directory);
	net_write_file(a->file = path, file);
	net_run(a->ns, "sysctl -qw net.ipv4.ip_forward=1");
	host_option(a, "ipalloc-range", "%s", range);
	host_start(a);
}

static void
reload(const char *file)
{
	net_write_file(a->file, file);
	ATF_REQUIRE_MSG(exits_saying(a, "config reload", 0, ""), "%s", printed);
}

TEST(check_that_is_off_has_no_process_and_no_device)
{
	start_alone("10.32.0.0/12", "health-check: no\n");
	for (int i = 0; i < 2; i++) {
		NET_WAIT(host_process(a, "health") == 0 &&
		    net_try(a->ns, "ip link | grep -q weave-hc") != 0);
		reload("health-check: yes\n");
		NET_WAIT(host_process(a, "health") > 0 && has_port());
		reload("health-check: no\n");
	}
	ATF_CHECK(!host_log_has(a, "the health process"));
}

TEST(unused_target_gets_note)
{
	start_alone("10.32.0.0/30", "health-target: " OUTSIDE "\n");
	NET_WAIT(exits_saying(a, "status", 0,
	    "Note: health-target " OUTSIDE
	    ":443 is not checked, because this host is no gateway"));
	NET_WAIT(exits_saying(a, "ip expose", 0, ""));
	NET_WAIT(exits_saying(a, "status", 0, "two free addresses"));
	reload("health-target: " OUTSIDE "\nhealth-check: no\n");
	NET_WAIT(exits_saying(a, "status", 0, "because health-check is off"));
	reload("health-check: no\n");
	NET_WAIT(!exits_saying(a, "status", 0, "health-target"));
}

/* The check has used the last addresses, but pods get them and are reached. */
TEST(pods_get_every_address_of_tiny_range)
{
	start_alone("10.32.0.0/29", "");
	NET_WAIT(exits_saying(a, "ip expose", 0, "10.32.0.1/29"));
	NET_WAIT(has_sent());
	net_run(a->ns, "ip neigh | grep -q '^10.32.0.6 .* 0a:68:'");
	for (int i = 0; i < 5; i++) {
		struct pod *pod =
		    guarded_pod(a, "shop", (char[]){'a' + i, 0}, "");

		net_run(a->ns, "ping -qc 1 -W 2 %s >/dev/null", pod->address);
	}
	ATF_CHECK(!has_sent());
}

static void
full_size_is(int mtu)
{
	char file[32];

	snprintf(file, sizeof(file), "mtu: %d\n", mtu);
	start_alone("10.32.0.0/12", file);
	net_run(a->ns,
	    RULE("ip", "forward", "ip length %d udp sport 8080 counter"), mtu);
	NET_WAIT(exits_saying(a, "ip allocate x", 0, ""));
	NET_WAIT(
	    net_try(a->ns, "nft list table ip t | grep -q 'packets 0'") != 0);
}

TEST(probe_has_jumbo_mtu)
{
	full_size_is(8916);
}

TEST(probe_has_largest_mtu)
{
	full_size_is(65521);
}

/* The chain seems to drop all, but the probes show that it does not. */
TEST(probes_overrule_misread_chain)
{
	start_alone("10.32.0.0/12", "");
	NET_WAIT(exits_saying(a, "ip allocate x", 0, ""));
	net_run(a->ns,
	    RULE("ip", "forward",
		"policy drop; meta l4proto { tcp, udp } accept"));
	NET_WAIT(host_log_has(a, "drops forwarded"));
	NET_WAIT(exits_saying(a, "status", 0, "ok: "));
	net_run(a->ns, "nft flush table ip t");
	NET_WAIT(exits_saying(a, "status", 0, "drops forwarded"));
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
	NET_WAIT(exits_saying(a, "ip allocate x", 0, ""));
	NET_WAIT(exits_saying(a, "status", 0, "fails: IPv6 packets"));
	net_run(a->ns, "nft delete table ip6 t");
	NET_WAIT(exits_saying(a, "status", 0, "ok: "));
}

TEST(dropped_ipv6_in_dual_stack_warns)
{
	drop_ipv6("10.32.0.0/12,fd00:32::/64");
}

TEST(dropped_ipv6_without_ipv4_warns)
{
	drop_ipv6("fd00:32::/108");
}

static void
start_with_ipv6_pod(const char *range)
{
	net = net_new(NET_ENCRYPTED);
	a = guarded_host(net, 1);
	host_option(a, "ipalloc-range", "%s", range);
	net_run(a->ns,
	    "sysctl -qw net.ipv6.conf.default.disable_ipv6=0 "
	    "net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1");
	host_start(a);
	NET_WAIT(exits_saying(a, "ip expose", 0, ""));
	guarded_pod(a, "shop", "web", "");
}

static void
block_ipv6_route(const char *range)
{
	start_with_ipv6_pod(range);
	net_run(a->ns, "ip -6 rule add to fd00:32::/64 prohibit");
	NET_WAIT(
	    exits_saying(a, "status", 0, "does not reach its pod fd00:32:"));
	net_run(a->ns, "ip -6 rule delete to fd00:32::/64 prohibit");
	NET_WAIT(exits_saying(a, "status", 0, "ok: "));
}

TEST(blocked_ipv6_route_in_dual_stack_warns)
{
	block_ipv6_route("10.32.0.0/12,fd00:32::/64");
}

TEST(blocked_ipv6_route_without_ipv4_warns)
{
	block_ipv6_route("fd00:32::/108");
}

TEST(restored_routes_go_away_with_their_address)
{
	start_with_ipv6_pod("10.32.0.0/12,fd00:32::/64");
	net_run(a->ns,
	    "ip route flush dev weave && ip -6 route flush root fd00::/16");
	NET_WAIT(host_log_has(a, "had lost the route for 10.32.") &&
	    host_log_has(a, "had lost the route for fd00:32:"));
	net_run(a->ns,
	    "ip route | grep '^10.32.0.0/12 dev weave' | grep -v metric && "
	    "ip -6 route | grep '^fd00:32:.* dev weave.* metric 256'");
	ATF_REQUIRE(exits_saying(a, "ip hide", 0, ""));
	net_run(a->ns,
	    "! { ip route; ip -6 route; } | grep -E '^(10.32.|fd00:32:)'");
}

TEST(ipv6_switched_off_on_bridge_warns)
{
	start_with_ipv6_pod("10.32.0.0/12,fd00:32::/64");
	net_run(a->ns, "sysctl -qw net.ipv6.conf.weave.disable_ipv6=1");
	NET_WAIT(
	    exits_saying(a, "status", 0, "does not reach its pod fd00:32:"));
	net_run(a->ns, "sysctl -qw net.ipv6.conf.weave.disable_ipv6=0");
	NET_WAIT(exits_saying(a, "status", 0, "ok: "));
}

/* Without the health check's verdict, a warning would be a guess. */
TEST(firewall_for_other_subnet_warns)
{
	begin(false);
	net_run(a->ns,
	    RULE("ip", "forward", "policy drop; ip saddr 10.99.0.0/16 accept"));
	NET_WAIT(exits_saying(
	    a, "status", 0, "chain c of table ip t drops forwarded"));
	ATF_CHECK(!host_log_has(a, "health check"));
}

static bool
query_warns(const char *name)
{
	net_try(
	    a->ns, "dig +tries=1 +time=1 @%s %s >/dev/null", a->address, name);
	return exits_saying(a, "status", 0, "no upstream name server answers");
}

TEST(silent_upstream_server_warns)
{
	begin(false);
	NET_WAIT(query_warns("example.org"));
	NET_WAIT_LONG(60, exits_saying(a, "status", 0, "ok: "));
}

/* Twice the time after which a silent server is a warning. */
static void
queries_never_warn(void)
{
	const uint64_t begun = net_now();

	host_start(a);
	NET_WAIT(exits_saying(a, "status", 0, "ok: "));
	while (net_now() - begun < 20000) {
		ATF_REQUIRE(!query_warns("example.org"));
		net_pause_since(begun);
	}
}

/* The daemon skips its own address, so it has no upstream server. */
TEST(host_without_name_server_never_warns)
{
	begin(false);
	host_stop(a);
	host_option(a, "dns-upstream", "%s:53", a->address);
	queries_never_warn();
}

TEST(silent_server_without_health_check_never_warns)
{
	begin(false);
	host_stop(a);
	host_option(a, "health-check", "no");
	queries_never_warn();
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
	NET_WAIT(exits_saying(a, "status", 0, "loses packets again and again"));
	ATF_CHECK_MSG(exits_saying(a, "doctor host2", 1, "loss 4") ||
		strstr(printed, "loss 5") != NULL,
	    "%s", printed);
	net_run(b->ns, UNDO);
	NET_WAIT(exits_saying(a, "status", 0, "ok: "));
}

/* Sends by TCP from host a to host b as fast as it can, and never returns. */
static void
back_up(uint16_t port)
{
	const struct sockaddr_in at = {
	    AF_INET, htons(port), {inet_addr(b->address)}};
	const int server = traffic_socket(net, b->ns, AF_INET, SOCK_STREAM, 0);
	const int client = traffic_socket(net, a->ns, AF_INET, SOCK_STREAM, 0);
	int taken = -1;

	ATF_REQUIRE(
	    bind(server, (const struct sockaddr *)&at, sizeof(at)) == 0 &&
	    listen(server, 1) == 0);
	(void)!connect(client, (const struct sockaddr *)&at, sizeof(at));
	NET_WAIT((taken = accept(server, NULL, NULL)) != -1);
	for (;; usleep(20000)) {
		send(client, scratch, sizeof(scratch), MSG_DONTWAIT);
		recv(taken, scratch, sizeof(scratch), MSG_DONTWAIT);
	}
}

/* A queue shows only as a rise of the RTT, so weaved needs a lower sample. */
static bool
knows_idle_rtt(void)
{
	const char *figure;
	char *unit;

	pod_pings(web, db, 56);
	weavectl(a, "doctor host2");
	if ((figure = strstr(printed, "; round trip ")) == NULL)
		return false;
	return strtod(figure + strlen("; round trip "), &unit) < 30 &&
	    strncmp(unit, " ms", 3) == 0;
}

/* The queue is so short that it drops the daemons' pings, too. */
TEST(backup_on_slow_link_never_warns)
{
	uint64_t begun;

	begin(true);
	NET_WAIT(knows_idle_rtt());
	net_run(net->underlay,
	    "tc qdisc add dev h2 root handle 1: tbf rate 4mbit burst 16kb limit 99999 && "
	    "tc qdisc add dev h2 parent 1:1 pfifo limit 30");
	for (uint16_t port = 9000; port < 9016; port++)
		if (net_fork() == 0)
			back_up(port);
	for (begun = net_now(); net_now() - begun < 45000; usleep(200000)) {
		pod_pings(web, db, 56);
		ATF_REQUIRE_MSG(!exits_saying(a, "status", 0, "loses packets"),
		    "%s", printed);
	}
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
	    exits_saying(a, "status", 0, "02:00:00:00:00:99 keeps moving"));
	NET_WAIT(!exits_saying(a, "status", 0, "keeps moving"));
}

TEST(flapping_peer_warns)
{
	begin(true);
	/* If both dial, the loser's end can count as one more departure. */
	net_run(a->ns,
	    "nft 'table ip t { chain c { type filter hook output priority 0; "
	    "tcp dport 6783 drop; }; }'");
	for (int i = 0; i < 4; i++) {
		ATF_CHECK(!exits_saying(a, "status", 0, "keeps dropping"));
		host_kill(b, 9);
		NET_WAIT(!exits_saying(a, "peer topology", 0, "host2"));
		host_start(b);
		NET_WAIT(host_connected(a, b));
	}
	NET_WAIT(exits_saying(a, "status", 0, "keeps dropping"));
	NET_WAIT_LONG(70, !exits_saying(a, "status", 0, "keeps dropping"));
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
	NET_WAIT(exits_saying(b, "ip allocate far", 0, ""));
	for (int i = 0; i < 3; i++) {
		char command[32];

		snprintf(command, sizeof(command), "ip allocate x%d", i);
		ATF_REQUIRE(exits_saying(a, command, 0, ""));
	}
	net_cut(a, b);
	ATF_REQUIRE(!exits_saying(a, "-w 1 ip allocate y", 0, ""));
	NET_WAIT(exits_saying(a, "status", 0, "got no address"));
	NET_WAIT_LONG(120, exits_saying(a, "status", 0, "unreachable host"));
	net_heal(net);
	NET_WAIT(host_connected(a, b) &&
	    !exits_saying(a, "status", 0, "got no address"));
}

TEST_SETUP()
{
	for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
		test_add(faults[i].name, NULL, comes_and_goes, NULL);
}
