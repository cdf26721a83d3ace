/* After a failed probe, doctor names the rule, route or counter. */
#include "regress/net/status/diagnose_fixture.h"

#define NAT(rule)                                                                   \
	"nft 'table ip t { chain c { type nat hook prerouting priority -100; " rule \
	"; }; }'"

enum place {
	HOST,
	CLIENT,
	SERVER
};

/* The output must have "words", and "more" unless that is NULL. */
static const struct fault {
	const char *name;
	enum place place;
	const char *shell, *command;
	int status;
	const char *words, *more;
} faults[] = {
    {"conditional_rule_is_quoted", HOST,
	RULE("ip", "forward", "ip saddr 10.32.0.0/24 drop"), "doctor web cache",
	1,
	"; on this host, the rule 'ip saddr 10.32.0.0/24 drop' in chain c of table ip t drops the packet\n"},
    {"dropped_answer_is_told_apart", HOST,
	RULE("bridge", "forward", "tcp sport 80 drop"), "doctor web cache:80",
	1, "answers a ping, but not at TCP port 80",
	"'tcp sport 80 drop' in chain c of table bridge t drops the answer\n"},
    {"policy_in_server_is_named", SERVER, RULE("inet", "input", "policy drop"),
	"doctor web cache", 1,
	"in the server, the policy in chain c of table inet t drops the packet\n"},
    {"rule_in_client_is_named", CLIENT,
	RULE("inet", "output", "tcp dport 80 reject with tcp reset"),
	"doctor web cache:80/tcp", 1,
	"in the client, the rule 'tcp dport 80 reject with tcp reset'",
	"drops the packet\n"},
    {"closed_port_blames_no_rule", HOST,
	RULE("inet", "forward", "udp dport 81 drop"), "doctor web cache:81", 1,
	"refuses TCP port 81; check that a program listens"},
    {"ingress_rule_is_named", SERVER,
	RULE("netdev", "ingress device eth0", "meta length > 900 drop"),
	"doctor web cache", 1, "but none of 1376 bytes",
	"'meta length > 900 drop' in chain c of table netdev t"},
    {"flooded_arp_is_traced", HOST, RULE("bridge", "forward", "policy drop"),
	"doctor web cache", 1, "the policy in chain c of table bridge t"},
    {"dropped_arp_is_traced", HOST,
	RULE("bridge", "prerouting", "ether type arp drop"), "doctor web cache",
	1, "'ether type arp drop' in chain c of table bridge t"},
    {"nat_rule_is_named", HOST, NAT("tcp dport 80 dnat to 10.77.0.99"),
	"doctor web cache:80", 1,
	"the rule 'tcp dport 80 dnat to 10.77.0.99' in chain c of table ip t translates the packet to ",
	"> 10.77.0.99"},
    {"redirect_on_host_replaces_guess", HOST,
	NAT("ip daddr " OUTSIDE " tcp dport 80 redirect to :15001"),
	"doctor web " OUTSIDE ":80", 1,
	"refuses TCP port 80; on this host, the rule 'ip daddr " OUTSIDE,
	"translates the packet to 10.32.0.2 > 10.32.0.1:15001\n"},
    {"redirect_in_server_replaces_guess", SERVER,
	NAT("tcp dport 80 redirect to :15001"), "doctor cache:80", 1,
	"refuses TCP port 80; in the server, the rule 'tcp dport 80 redirect to :15001'",
	"translates the packet to 10.32.0.1 > 10.32.0.3:15001\n"},
    {"masquerading_leaves_guess", HOST,
	"nft 'table ip t { chain c { type nat hook postrouting priority 0; masquerade; }; }'",
	"doctor web " OUTSIDE ":81", 1, "check that a program listens"},
    {"legacy_reject_replaces_guess", SERVER,
	"iptables-legacy -A INPUT -p tcp -j REJECT --reject-with tcp-reset",
	"doctor web cache:80", 1,
	"--reject-with tcp-reset' has risen meanwhile\n"},
    {"blackhole_route_is_named", HOST,
	"ip route add blackhole 10.32.0.0/25 && ip route add blackhole 10.0.0.0/8",
	"doctor web", 1,
	"on this host, packets for 10.32.0.2 take the route blackhole 10.32.0.0/25 table 254\n"},
    {"other_table_is_named", HOST,
	"ip route add 10.32.0.0/11 dev u0 table 520 && ip rule add lookup 520",
	"doctor web " OUTSIDE ":80", 1,
	"10.32.0.2 take the route 10.32.0.0/11 dev u0 table 520, which does not lead to the bridge\n"},
    {"ip_rule_in_client_is_named", CLIENT,
	"ip rule add pref 7 to 10.32.0.3 prohibit", "doctor web cache", 1,
	"in the client, packets for 10.32.0.3 take the ip rule prohibit 10.32.0.3/32 pref 7\n"},
    {"missing_route_back_is_named", SERVER, "ip route flush dev eth0",
	"doctor web cache", 1,
	"in the server, there is no route to 10.32.0.2\n"},
    {"tc_filter_shows_in_counter", SERVER, TC_DROP("eth0", "ingress"),
	"doctor web cache", 1,
	"in the server, the counter 'qdisc clsact dropped' at eth0 has risen"},
    {"legacy_rule_shows_in_counter", HOST,
	"iptables-legacy -A FORWARD -d 10.32.0.9 -j DROP && "
	"iptables-legacy -A FORWARD -d 10.32.0.3 -j DROP",
	"doctor web cache", 1,
	"on this host, the counter 'iptables-legacy-save: -A FORWARD -d 10.32.0.3/32 -j DROP' has risen"},
    {"equal_legacy_rules_do_not_rise", HOST,
	"iptables-legacy -A FORWARD -d 10.32.0.9 -j DROP && "
	"iptables-legacy -A FORWARD -d 10.32.0.9 -j DROP -c 999 0 && "
	"iptables-legacy -A FORWARD -d 10.32.0.3 -j DROP",
	"doctor web cache", 1, "-d 10.32.0.3/32 -j DROP' has risen"},
    {"legacy_policy_shows_in_counter", SERVER, "iptables-legacy -P INPUT DROP",
	"doctor web cache", 1,
	"in the server, the counter 'iptables-legacy-save: policy DROP of INPUT' has risen"},
    {"reverse_path_filter_shows_in_counter", SERVER,
	"ping -qc 1 10.32.0.2 && ip link add v9 up type veth && ip link set veth0 up && ip route add 10.32.0.2 dev v9 && "
	"ip neigh add 10.32.0.2 lladdr 2:0:0:0:0:1 dev v9 && sysctl -qw net.ipv4.conf.all.rp_filter=1",
	"doctor web cache", 1,
	"in the server, the counter 'TcpExt: IPReversePathFilter' has risen"},
    {"ipsec_policy_shows_in_counter", SERVER,
	"ip xfrm policy add dir in src 10.32.0.2 action block",
	"doctor web cache", 1,
	"in the server, the counter 'XfrmInPolBlock' has risen"},
    {"wrong_neighbour_entry_is_named", CLIENT,
	"ip neigh replace 10.32.0.3 lladdr 2:0:0:0:0:1 dev eth0",
	"doctor web cache", 1,
	"in the client, ip neigh has 02:00:00:00:00:01 for 10.32.0.3, but ARP is answered by"},
    {"lookup_by_host_is_not_ok", HOST, ":", "doctor web localhost:1", 1,
	"unknown  dns        this host has resolved the name"},
    {"outside_is_tried_from_new_pod", HOST, ":", "doctor " OUTSIDE ":80", 0,
	"ok       masquerade " OUTSIDE
	" accepts the connection, tried from a new pod\n"},
    {"uplink_without_forwarding_is_named", HOST,
	"sysctl -qw net.ipv4.conf.u0.forwarding=0", "doctor " OUTSIDE ":80", 1,
	"that arrive by u0; see its sysctls"},
    {"missing_masquerade_shows", HOST,
	"nft 'table ip t { chain c { type filter hook prerouting priority -300; notrack; }; }'",
	"doctor " OUTSIDE ":80", 1,
	"the packet leaves by u0 with the source 10.32.0.2",
	"look for a notrack rule"},
    {"full_size_to_outside_is_tried", HOST,
	RULE("ip", "forward", "meta length > 900 drop"),
	"doctor " OUTSIDE ":80", 1, "but none of 1376 bytes",
	"'meta length > 900 drop'"},
    {"udp_answer_is_ok", HOST, ":", "doctor web 10.77.0.1:53/udp", 0,
	"ok       answer     10.77.0.1 answers at UDP port 53\n"},
    {"udp_refusal_is_problem", HOST, ":", "doctor web cache:81/udp", 1,
	"refuses UDP port 81", "check that a program listens"},
    {"udp_drop_is_named", HOST, RULE("ip", "forward", "udp dport 81 drop"),
	"doctor web cache:81/udp", 1, "does not answer at UDP port 81",
	"'udp dport 81 drop'"},
    {"doctor_alone_tries_gateway", HOST,
	RULE("bridge", "input", "ether type arp drop"), "doctor", 1,
	"problem  gateway    10.32.0.1 does not answer",
	"'ether type arp drop'"},
    {"gateway_need_not_answer_ping", HOST,
	RULE("ip", "input", "ip daddr 10.32.0.1 drop"), "test", 0,
	"unknown  gateway    10.32.0.1 answers ARP, but no ping",
	"'ip daddr 10.32.0.1 drop'"},
    {"doctor_alone_accepts_tcp_without_ping", HOST,
	RULE("ip", "prerouting", "icmp type echo-request drop"), "doctor", 0,
	"no problem found"},
    {"test_names_rule", HOST, RULE("ip", "forward", "tcp dport 8080 drop"),
	"test", 1,
	"TCP to port 8080 of a second pod of this host fails: Connection timed out",
	"'tcp dport 8080 drop'"},
};

static void
is_diagnosed(const atf_tc_t *tc)
{
	const struct fault *fault = faults;

	while (strcmp(fault->name, atf_tc_get_ident(tc)) != 0)
		fault++;
	if (strstr(fault->shell, "xfrm") != NULL &&
	    access("/proc/net/xfrm_stat", R_OK) == -1)
		atf_tc_skip("this kernel has no IPsec statistics");
	begin(false);
	listen_at(cache->ns, 80);
	/* Otherwise its warning may come after doctor's last line. */
	host_stop(a);
	host_option(a, "health-check", "no");
	host_start(a);
	NET_WAIT(exits_saying(a, "status", 0, "ok: ") &&
	    exits_saying(a, "ip expose", 0, ""));
	net_run((int[]){a->ns, web->ns, cache->ns}[fault->place], "%s",
	    fault->shell);
	ATF_REQUIRE_MSG(
	    exits_saying(a, fault->command, fault->status, fault->words) &&
		(fault->more == NULL || strstr(printed, fault->more) != NULL),
	    "%s", printed);
	ATF_CHECK_MSG(
	    strstr(printed, "ok       firewall") == NULL, "%s", printed);
	for (size_t i = 0; i < 3; i++)
		net_run((int[]){a->ns, web->ns, cache->ns}[i],
		    "! nft list tables | grep trace");
}

/* Runs the command that doctor prints on host a, for a rule on host b. */
static void
follow_advice(const char *client, const char *port, const char *rule)
{
	char command[128];

	net_run(b->ns,
	    "nft 'table ip t; flush table ip t' && " RULE(
		"ip", "forward", "ct state established accept; %s"),
	    rule);
	snprintf(command, sizeof(command), "doctor %s%s%s", client, db->address,
	    port);
	host_ctl(a, printed, sizeof(printed), command);
	ATF_REQUIRE_MSG(strstr(printed, "; run weavectl ") != NULL &&
		sscanf(strstr(printed, "; run weavectl "),
		    "; run weavectl %[^\n]", command) == 1 &&
		strstr(command, " on host2") != NULL,
	    "%s", printed);
	*strstr(command, " on host2") = '\0';
	ATF_CHECK_MSG(
	    exits_saying(b, command, 1, rule), "%s\n%s", command, printed);
}

static void
begin_both(void)
{
	begin(true);
	listen_at(db->ns, 80);
	NET_WAIT(pod_pings(web, db, 56));
}

TEST(advice_for_other_host_finds_rule_about_client)
{
	begin_both();
	follow_advice("web ", "", "ip saddr 10.32.0.2 drop");
}

TEST(advice_for_other_host_finds_rule_about_port)
{
	begin_both();
	follow_advice("web ", ":80", "ip saddr 10.32.0.2 tcp dport 80 drop");
	follow_advice("web ", ":80", "tcp dport 80 reject with tcp reset");
	follow_advice("web ", ":81/udp", "udp dport 81 drop");
	follow_advice("", ":80", "ip saddr 10.32.0.1 tcp dport 80 drop");
}

TEST(posing_pod_blames_nothing_and_leaves_client_its_address)
{
	char command[64];

	begin_both();
	net_run(b->ns, RULE("ip", "forward", "ip saddr 10.32.0.3 drop"));
	snprintf(
	    command, sizeof(command), "doctor 10.32.0.2 %s:80", db->address);
	ATF_CHECK_MSG(
	    exits_saying(b, command, 0, "a new pod has sent in place of") &&
		strstr(printed, "answers reach this host") != NULL,
	    "%s", printed);
	ATF_CHECK(pod_pings(web, db, 56));
}

/* The rule turns every other answer into SERVFAIL, as from a busy server. */
TEST(test_repeats_query_that_has_failed)
{
	begin(false);
	net_run(a->ns,
	    "nft 'table ip t { chain c { type filter hook output priority 0; "
	    "udp sport 53 numgen inc mod 2 0 @th,92,4 set 2 udp checksum set 0 counter; }; }'");
	ATF_CHECK_MSG(exits_saying(a, "test", 0, "resolves the second pod"),
	    "%s", printed);
	net_run(a->ns, "nft list table ip t | grep -q 'packets 1 '");
}

/* The temporary pods are in the default subnet, outside that of the gateway. */
TEST(gateway_in_smaller_subnet_is_no_problem)
{
	begin(false);
	ATF_REQUIRE(exits_saying(a, "ip hide", 0, ""));
	ATF_REQUIRE(exits_saying(a, "ip expose 10.32.0.249/29", 0, ""));
	ATF_CHECK_MSG(
	    exits_saying(a, "test", 0, "second pod's name for this host"), "%s",
	    printed);
}

/* As with Docker, the default route is on another interface than the mesh. */
TEST(client_reaches_outside_by_its_other_interface)
{
	begin(false);
	net_run(a->ns, "ip address add 172.17.0.1/32 dev lo");
	net_run(web->ns,
	    "ip link add other up type veth peer name docker0 netns %d && "
	    "ip address add 172.17.0.2/24 dev other && "
	    "ip route replace default via 172.17.0.1",
	    (int)a->pid);
	net_run(a->ns,
	    "ip link set docker0 up && ip route add 172.17.0.0/24 dev docker0");
	net_run(outside->ns, "ip route add 172.17.0.0/24 via %s", a->address);
	ATF_CHECK_MSG(exits_saying(a, "doctor 10.32.0.2 " OUTSIDE ":80", 0,
			  "accepts the connection"),
	    "%s", printed);
}

TEST(other_port_of_a_peer_is_tried)
{
	begin(true);
	ATF_CHECK_MSG(
	    exits_saying(a, "doctor 10.77.0.2:81", 1, "refuses TCP port 81"),
	    "%s", printed);
	ATF_CHECK_MSG(
	    exits_saying(a, "doctor 10.77.0.2:6783", 0, "established"), "%s",
	    printed);
}

TEST(gateway_on_another_host_is_suspected)
{
	begin(true);
	net_run(db->ns, "ip route replace default via 10.32.0.1");
	net_run(a->ns, "sysctl -qw net.ipv4.ip_forward=0");
	ATF_CHECK_MSG(exits_saying(b, "doctor db " OUTSIDE ":80", 1,
			  "gateway is another host"),
	    "%s", printed);
	ATF_CHECK_MSG(strstr(printed, "notrack") == NULL, "%s", printed);
}

TEST(killed_doctor_leaves_no_trace)
{
	begin(false);
	net_run(cache->ns, TC_DROP("eth0", "ingress"));
	net_run(a->ns,
	    "%s -s %s/ctl doctor web cache & until nft list tables | grep -q trace; do kill -0 $! || exit 1; done; "
	    "kill -9 $!; wait",
	    net_program("weavectl"), a->directory);
	NET_WAIT(net_try(a->ns, "nft list tables | grep -q trace") != 0);
}

TEST(doctor_does_not_change_next_address)
{
	begin(false);
	ATF_REQUIRE_MSG(
	    exits_saying(a, "doctor " OUTSIDE ":80", 0, "from a new pod"), "%s",
	    printed);
	ATF_CHECK(!exits_saying(a, "ip list", 0, "netns"));
	ATF_CHECK_MSG(
	    exits_saying(a, "ip allocate x", 0, "10.32.0.4"), "%s", printed);
}

TEST_SETUP()
{
	for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++)
		test_add(faults[i].name, NULL, is_diagnosed, NULL);
}
