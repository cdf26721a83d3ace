/* How a daemon notices, and adds to, the firewall rules that its host has. */
#include "regress/lib/test.h"
#include "regress/net/pods/host_fixture.h"

/*
 * Without weaved, a host accepts a false router advertisement. The next tests
 * require that weaved prevents this.
 */
TEST(unprotected_host_accepts_rogue_advertisement)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	struct pod *pod;

	enable_ipv6(host->ns);
	net_run(host->ns,
	    "ip link add weave type bridge && "
	    "ip link set weave up");
	pod = net_pod(host, PAIR_MTU);
	enable_ipv6(pod->ns);
	NET_WAIT(advertise(pod) && is_moved(host->ns, "weave"));
}

/*
 * The daemon listens only on the mesh port and, if configured, on the HTTP
 * address. So pods and neighbours can reach nothing else, however packets are
 * routed. They cannot reach the control socket, because it is a file.
 */
TEST(only_mesh_and_http_ports_listen)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);

	host_option(host, "metrics", "127.0.0.1:6782");
	host_start(host);
	net_run(host->ns,
	    "ss -Hlntu | awk '{ print $1, $5 }' | LC_ALL=C sort -u "
	    ">%s/sockets",
	    host->directory);
	net_run(host->ns,
	    "printf '%%s\\n' 'tcp *:%d' 'tcp 127.0.0.1:6782' "
	    "'udp *:%d' | diff - %s/sockets",
	    NET_PORT, NET_PORT, host->directory);
	/* There are no raw or packet sockets, and no abstract UNIX sockets. */
	net_run(host->ns, "test -z \"$(ss -Hlaw; ss -Hla0)\"");
	net_run(host->ns, "! ss -Hlx | grep -q ' @'");
	net_run(host->ns, "test \"$(stat -c '%%a %%u' %s/ctl)\" = '660 0'",
	    host->directory);
}

/*
 * The rules of Weave Net 2.8.1 with its policy controller, and rules of others,
 * one of which is about the bridge. $i is the iptables program to run.
 */
static const char rules[] =
    "for c in NPC NPC-EGRESS NPC-DEFAULT CANARY; do $i -N WEAVE-$c; done; "
    "$i -N OTHER; $i -A OTHER -s 192.0.2.1 -j DROP; "
    "$i -A INPUT -i weave -j WEAVE-NPC-EGRESS; "
    "$i -A FORWARD -i weave -m comment --comment \"NOTE: this must go before "
    "'-j KUBE-FORWARD'\" -j WEAVE-NPC-EGRESS; "
    "$i -A FORWARD -o weave -j WEAVE-NPC; "
    "$i -A FORWARD -o weave -m state --state NEW -j NFLOG --nflog-group 86; "
    "$i -A FORWARD -o weave -j DROP; "
    "$i -A FORWARD -i weave ! -o weave -j ACCEPT; "
    "$i -A FORWARD -o weave -m conntrack --ctstate RELATED,ESTABLISHED "
    "-j ACCEPT; "
    "$i -A FORWARD -i weave -d 169.254.169.254 -j DROP; "
    "$i -A FORWARD -j OTHER; "
    "$i -A WEAVE-NPC -m state --state RELATED,ESTABLISHED -j ACCEPT; "
    "$i -A WEAVE-NPC -m state --state NEW -j WEAVE-NPC-DEFAULT; "
    "$i -t nat -N WEAVE; $i -t nat -A POSTROUTING -j WEAVE; "
    "$i -t nat -A WEAVE -s 10.32.0.0/12 -d 224.0.0.0/4 -j RETURN";
/* What weaved leaves of these rules in the table "filter". */
static const char rest[] =
    "-N OTHER\n"
    "-A FORWARD -i weave ! -o weave -j ACCEPT\n"
    "-A FORWARD -o weave -m conntrack --ctstate RELATED,ESTABLISHED -j "
    "ACCEPT\n"
    "-A FORWARD -d 169.254.169.254/32 -i weave -j DROP\n"
    "-A FORWARD -j OTHER\n"
    "-A OTHER -s 192.0.2.1/32 -j DROP\n";

/*
 * A host takes over from Weave Net, whose rules drop packets to new pods. The
 * daemon removes these rules and says so. All other rules stay.
 */
static void
takes_over(const char *program, bool drops)
{
	struct pair pair = pair_new(NET_PLAIN);
	char output[8192], wanted[1024];
	const char *drop = drops ? "DROP" : "ACCEPT";

	net_run(pair.a->ns, "i=%s; set -e; %s; $i -P FORWARD %s", program,
	    rules, drop);
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(host_ctl(pair.a, output, sizeof(output), "status") == 0 &&
	    strstr(output, "Warning") == NULL);
	ATF_CHECK_MSG(
	    strstr(output, cause_words(CAUSE_MOVED)) != NULL, "%s", output);
	snprintf(wanted, sizeof(wanted),
	    "-P INPUT ACCEPT\n-P FORWARD %s\n-P OUTPUT ACCEPT\n%.9s%s%s", drop,
	    rest, drops ? "-A FORWARD -o weave -j ACCEPT\n" : "", rest + 9);
	snprintf(output, sizeof(output), "%s/wanted", pair.a->directory);
	net_write_file(output, wanted);
	net_run(pair.a->ns, "%s -S | diff %s - >&2", program, output);
	net_run(pair.a->ns, "! %s -t nat -S | grep WEAVE >&2", program);
	/*
	 * This message is only a notice, which "weavectl doctor" must not
	 * report as a problem.
	 */
	ATF_CHECK(!host_doctor_says(pair.a, cause_words(CAUSE_MOVED)));
	/* "weavectl reset" also removes the rules about the bridge. */
	ATF_CHECK_EQ(0, host_ctl(pair.a, output, sizeof(output), "reset"));
	NET_WAIT(host_ended(pair.a) != -1);
	net_run(pair.a->ns, "! %s -S | grep -w weave >&2", program);
	net_run(
	    pair.a->ns, "%s -S | grep -q -- '-A FORWARD -j OTHER'", program);
}

TEST(nft_rules_of_weave_net_are_removed)
{
	takes_over("iptables-nft", false);
}

TEST(legacy_rules_of_weave_net_are_removed)
{
	takes_over("iptables-legacy", false);
}

/*
 * Docker makes the chain FORWARD drop packets by default, so packets to pods
 * need a rule that accepts them. Weave Net has left a rule that drops them. The
 * daemon does not remove that rule, but changes it into one that accepts them.
 */
TEST(legacy_drop_rule_of_weave_net_becomes_accept)
{
	takes_over("iptables-legacy", true);
}

/*
 * If rules of Weave Net appear while the daemon runs, they are reported
 * together with a command that removes them. "weavectl reset" removes them as
 * well.
 */
TEST(rules_of_weave_net_are_reported_and_reset)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	char output[8192];

	host_start(host);
	net_run(host->ns,
	    "nft 'table ip filter { chain WEAVE-NPC { drop; }; "
	    "chain WEAVE-NPC-EGRESS { jump WEAVE-NPC; }; "
	    "chain FORWARD { type filter hook forward priority filter; "
	    "iifname \"weave\" counter jump WEAVE-NPC-EGRESS; "
	    "oifname \"weave\" counter jump WEAVE-NPC; "
	    "oifname \"weave\" counter drop; tcp dport 7 drop; }; }; "
	    "table ip nat { chain WEAVE { masquerade; }; chain POSTROUTING { "
	    "type nat hook postrouting priority srcnat; jump WEAVE; }; }'");
	/* A rule that uses an extension of iptables must not hide them. */
	net_run(host->ns,
	    "iptables-nft -A WEAVE-NPC -m mark --mark 0x40000/0x40000 "
	    "-m comment --comment weave -j RETURN");
	NET_WAIT(host_ctl(host, output, sizeof(output), "status") == 0 &&
	    strstr(output, cause_words(CAUSE_WEAVE_FILTER)) != NULL);
	ATF_CHECK_MSG(
	    strstr(output, "iptables -S | sed") != NULL, "%s", output);
	ATF_CHECK_MSG(strstr(output, "| xargs -rL1 iptables -t nat") != NULL,
	    "%s", output);
	/* If somebody removes the rules, the daemon notices by itself. */
	net_run(host->ns, "nft flush chain ip nat POSTROUTING");
	NET_WAIT(host_ctl(host, output, sizeof(output), "status") == 0 &&
	    strstr(output, "-t nat") == NULL);
	ATF_CHECK(host_log_has(host, "resolved: "));
	ATF_CHECK_EQ(0, host_ctl(host, output, sizeof(output), "reset"));
	NET_WAIT(host_ended(host) != -1);
	ATF_CHECK(net_try(host->ns, "nft list ruleset | grep -qi weave") != 0);
	ATF_CHECK_EQ(0,
	    net_try(host->ns,
		"nft list chain ip filter FORWARD | grep -q 'dport 7'"));
}

/*
 * Other programs, such as kube-proxy, can change so many rules at once that the
 * kernel drops some of its messages to netcfg. netcfg must not take that for a
 * change of its own table.
 *
 * The test must wait until netcfg has checked its table. So it also adds a
 * chain that drops packets: netcfg warns about that chain, but only after it
 * has checked its table.
 */
TEST(lost_notifications_are_no_tampering)
{
	static const char restored[] =
	    "another program changed table weaved-weave; restored it";
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);

	host_start(host);
	net_lose_messages(host->ns, host_process(host, "netcfg"), "first",
	    "nft add chain inet first forward "
	    "'{ type filter hook forward priority 0; policy drop; }'");
	NET_WAIT(host_log_has(host, cause_words(CAUSE_CHAIN_DROPS)));
	ATF_CHECK(!host_log_has(host, restored));
	net_lose_messages(host->ns, host_process(host, "netcfg"), "second",
	    "nft delete table inet weaved-weave");
	NET_WAIT(host_log_has(host, restored));
	net_run(host->ns, "nft list table inet weaved-weave >/dev/null");
}

/* Docker starts after the daemon, and is the first to use iptables-legacy. */
TEST(later_legacy_firewall_is_noticed)
{
	struct host *host = net_host(net_new(NET_PLAIN));
	char output[8192];

	net_run(host->ns, "sysctl -qw net.bridge.bridge-nf-call-iptables=1");
	host_start(host);
	ATF_REQUIRE_EQ(0, host_ctl(host, output, sizeof(output), "status"));
	net_run(host->ns,
	    "! grep filter /proc/net/ip_tables_names && iptables-legacy -P FORWARD DROP");
	NET_WAIT(host_ctl(host, output, sizeof(output), "status") == 0 &&
	    strstr(output, "iptables-legacy") != NULL);
}
