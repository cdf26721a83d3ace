/*
 * The daemon beside other programs' firewalls (rulesets.sh). It neither crashes
 * nor harms them, and each command that it prints as a cure does cure.
 */
#include <sys/mount.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/pair.h"
#include "regress/net/firewall/firewall_fixture.h"

/* Writes the other programs' rules to a file. */
static void
describe(const struct host *host, const char *file)
{
	net_run(host->ns,
	    "{ nft list chains | sed -n 's/^\\(table.*\\) {/\\1/p' | "
	    "grep -v ' weaved-\\| other$' | while read -r t; do "
	    "nft -s list $t || exit; done; iptables-nft -S; } | "
	    "grep -v 'ifname \"weave\" counter accept\\|[io] weave -j ACCEPT' "
	    ">%s/%s",
	    host->directory, file);
}

/*
 * A node with network policies starts beside a firewall. After this many cures
 * its pods communicate, until a policy forbids it.
 */
static void
beside(const char *name, int cures)
{
	struct net *net = net_new(NET_PLAIN);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct host *host = net_host(net);
	struct pod *x, *y;
	/* These test source addresses, so the health check must decide. */
	const bool checked =
	    strcmp(name, "debian") == 0 || strcmp(name, "expressions") == 0;
	int cured = 0;

	if (strcmp(name, "ufw") == 0 || strcmp(name, "firewalld") == 0)
		unpack(host);
	load(host, name);
	describe(host, "before");
	kubeapi_option(api, host);
	kubeapi_node(api, "host2", host->address);
	host_option(host, "expect-npc", "yes");
	host_option(host, "expose", GATEWAY "/16");
	if (checked)
		host_option(host, "ipalloc-range", "10.32.0.0/16");
	host_start(host);
	NET_WAIT(kubeapi_available(api, "host2"));
	NET_WAIT(!checked ||
	    host_ctl(host, (char[256]){0}, 256, "ip allocate x 10.32.8.0/24") ==
		0);
	x = net_pod(host, PAIR_MTU);
	y = net_pod(host, PAIR_MTU);
	describe(host, "after");
	net_run(host->ns, "cd %s && test -s before && diff before after >&2",
	    host->directory);
	NET_WAIT((cured += cure(host)) >= cures);
	ATF_CHECK_EQ(cures, cured);
	NET_WAIT(pod_sends_udp(x, y, 100));
	net_run(x->ns, "ping -qc1 -W20 " GATEWAY " >/dev/null");
	objects_put(kubeapi_objects(api), "pods",
	    json_pack("{s:{s:s, s:s}, s:{s:s}, s:{s:s}}", "metadata",
		"namespace", "shop", "name", "y", "spec", "nodeName", "host2",
		"status", "podIP", y->address));
	objects_put(kubeapi_objects(api), "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:{}}}", "metadata", "namespace",
		"shop", "name", "closed", "spec", "podSelector"));
	NET_WAIT(!pod_sends_udp(x, y, 100));
	ATF_CHECK(pod_sends_udp(y, x, 100));
	net_run(host->ns, "iptables-nft -S >/dev/null");
}

#define BESIDE(name, cures)             \
	TEST(pods_talk_beside_##name)   \
	{                               \
		beside(#name, (cures)); \
	}

BESIDE(debian, 1)
BESIDE(firewalld, 1)
BESIDE(ufw, 1)
BESIDE(docker, 0)
BESIDE(docker_legacy, 1)
BESIDE(rejecting, 2)
BESIDE(rejecting_legacy, 1)
BESIDE(proxy_iptables, 0)
BESIDE(proxy_nftables, 0)
BESIDE(expressions, 2)
BESIDE(newer_nft, 0)

/*
 * Without Kubernetes, pods on a host with Docker reach each other and the
 * outside, but the outside still cannot reach them. The firewall comes later
 * than the daemon, as when Docker is installed.
 */
TEST(pods_pass_docker_firewall_outwards_only)
{
	struct pair pair = pair_new(NET_PLAIN);
	struct host *outside = net_host(pair.net);
	char output[1024];

	pair_start(&pair, PAIR_MTU);
	load(pair.a, "docker");
	pair_require(&pair);
	ATF_REQUIRE_EQ(0,
	    host_ctl(pair.a, output, sizeof(output), "expose " GATEWAY "/16"));
	net_run(pair.x->ns, "ip route add default via " GATEWAY);
	net_run(
	    outside->ns, "ip route add 10.32.0.0/16 via %s", pair.a->address);
	NET_WAIT(net_try(pair.x->ns, "ping -qc1 -W1 %s >/dev/null",
		     outside->address) == 0);
	ATF_CHECK(net_try(outside->ns, "ping -qc1 -W1 %s >/dev/null",
		      pair.x->address) != 0);
	ATF_CHECK_EQ(0, cure(pair.a));
	/* A restart adds no rule a second time. */
	host_stop(pair.a);
	host_start(pair.a);
	net_run(pair.a->ns,
	    "test \"$(iptables-nft -S FORWARD | grep weave)\" = '"
	    "-A FORWARD -i weave -j ACCEPT\n"
	    "-A FORWARD -o weave -m conntrack --ctstate RELATED,ESTABLISHED "
	    "-j ACCEPT\n"
	    "-A FORWARD -o weave -m conntrack --ctstate DNAT -j ACCEPT'");
	ATF_CHECK_EQ(0, host_ctl(pair.a, output, sizeof(output), "reset"));
	net_run(pair.a->ns, "! iptables-nft -S | grep weave");
}

/*
 * The outside reaches what the host redirects to a pod, but not the pod's own
 * address. "rules" are added to the rule set before the daemon starts.
 */
static void
publish(const char *name, const char *rules, int cures)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net), *outside = net_host(net);
	struct pod *pod;

	load(host, name);
	net_run(host->ns, "%s", rules);
	host_option(host, "expose", GATEWAY "/16");
	host_start(host);
	pod = net_pod(host, PAIR_MTU);
	net_run(host->ns,
	    "nft 'table ip published { chain c { type nat hook prerouting priority dstnat; "
	    "ip daddr 192.0.2.1 dnat to %s; }; }'",
	    pod->address);
	net_run(outside->ns, "ip route add default via %s", host->address);
	ATF_CHECK_EQ(cures, cure(host));
	NET_WAIT(
	    net_try(outside->ns, "ping -qc1 -W1 192.0.2.1 >/dev/null") == 0);
	ATF_CHECK(net_try(outside->ns, "ping -qc1 -W1 %s >/dev/null",
		      pod->address) != 0);
}

/* An older weaved has left these rules. */
TEST(published_port_works_beside_old_rules)
{
	publish("docker",
	    "iptables-nft -A FORWARD -i weave -j ACCEPT && iptables-nft -A FORWARD "
	    "-o weave -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
	    0);
}

TEST(published_port_passes_legacy_firewall)
{
	publish("docker_legacy", ":", 1);
}

TEST(published_port_passes_nft_firewall)
{
	publish("proxy_nftables",
	    "nft 'table inet wall { chain c { type filter hook forward priority 0; policy drop; }; }'",
	    1);
}

/* The daemon adds no rules to a table other than "filter". */
TEST(mangle_table_is_reported_but_not_changed)
{
	struct pair pair = pair_new(NET_PLAIN);

	pair_start(&pair, PAIR_MTU);
	load(pair.a, "proxy_iptables");
	net_run(pair.a->ns, "iptables-nft -t mangle -P FORWARD DROP");
	NET_WAIT(host_has_cause(pair.a, CAUSE_IPTABLES_DROPS));
	ATF_CHECK(!pod_pings(pair.x, pair.y, 56));
	ATF_CHECK_EQ(1, cure(pair.a));
	pair_require(&pair);
}

/* The kernel's settings that a node needs. */
TEST(missing_kernel_settings_are_reported)
{
	struct net *net = net_new(NET_PLAIN);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct host *host = net_host(net);

	/* The advice writes there, and must leave the machine's files alone. */
	ATF_REQUIRE(mount("tmpfs", "/etc/sysctl.d", "tmpfs", 0, NULL) == 0);
	net_run(host->ns,
	    "sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.default.disable_ipv6=0");
	kubeapi_option(api, host);
	kubeapi_node(api, "host2", host->address);
	host_option(host, "ipalloc-range", "10.32.0.0/24,fd00:32::/64");
	host_start(host);
	NET_WAIT(host_has_cause(host, CAUSE_NO_FORWARDING6));
	ATF_CHECK_EQ(2, cure(host));
	net_run(
	    host->ns, "[ $(grep -c forward /etc/sysctl.d/weaved.conf) = 2 ]");
}

/* Rules of Weave Net that appear while the daemon runs. */
TEST(late_weave_net_rules_are_reported)
{
	struct pair pair = pair_new(NET_PLAIN);

	pair_start(&pair, PAIR_MTU);
	load(pair.a, "proxy_iptables");
	net_run(pair.a->ns,
	    "set -e; i=iptables; $i -N WEAVE-NPC; $i -A FORWARD -o weave -m "
	    "comment --comment \"NOTE: this must go before '-j KUBE-FORWARD'\" "
	    "-j WEAVE-NPC; $i -A FORWARD -o weave -j DROP; $i -t nat -N WEAVE; "
	    "$i -t nat -A POSTROUTING -j WEAVE");
	NET_WAIT(host_has_cause(pair.a, CAUSE_WEAVE_NAT));
	ATF_CHECK(!pod_pings(pair.x, pair.y, 56));
	ATF_CHECK_EQ(2, cure(pair.a));
	pair_require(&pair);
}

/*
 * A host of both families beside the real program with its defaults. Once pods
 * get through, by "allow" or else by the status's advice, no warning is left
 * after the time of three failed health checks.
 */
static void
stays_quiet_beside(const char *name, const char *allow)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = guarded_host(net, 1), *outside = net_host(net);
	struct pod *x, *y;
	char text[4096];
	uint64_t since;

	unpack(host);
	net_run(host->ns,
	    "sysctl -qw net.ipv6.conf.default.disable_ipv6=0 net.ipv6.conf.all.forwarding=1");
	load(host, name);
	host_option(host, "ipalloc-range", "10.32.0.0/12,fd00:32::/64");
	host_start(host);
	x = guarded_pod(host, "shop", "x", "");
	y = guarded_pod(host, "shop", "y", "");
	if (allow != NULL)
		net_run(host->ns, "%s", allow);
	NET_WAIT(
	    (allow != NULL || cure(host) >= 0) && pod_sends_udp(x, y, 100));
	NET_WAIT(net_try(x->ns, "ping -qc1 -W1 fd00:32::a20:%x >/dev/null",
		     (unsigned)atoi(strrchr(y->address, '.') + 1)) == 0);
	net_run(x->ns, "ping -qc1 -W5 %s >/dev/null", outside->address);
	for (since = net_now(); net_now() - since < 30000;)
		sleep(1);
	net_run(host->ns, "bridge fdb show dev weave-hc | grep -q ^0a:68");
	ATF_CHECK_MSG(host_ctl(host, text, sizeof(text), "status") == 0 &&
		strstr(text, "Warning") == NULL,
	    "%s", text);
	ATF_CHECK_MSG(
	    host_ctl(host, text, sizeof(text), "doctor") == 0, "%s", text);
}

TEST(firewalld_defaults_raise_no_alarm)
{
	stays_quiet_beside("firewalld", NULL);
}

TEST(firewalld_zone_for_sources_raises_no_alarm)
{
	stays_quiet_beside("firewalld",
	    "firewall-cmd -q --zone=trusted --add-source=10.32.0.0/12 --add-source=fd00:32::/64");
}

TEST(ufw_defaults_raise_no_alarm)
{
	stays_quiet_beside("ufw", NULL);
}

/* A container queries the name server by Docker's bridge. */
static void
docker_dns_beside(const char *name)
{
	static const char query[] =
	    "dig -r +tries=1 +time=1 @172.18.0.1 localhost";
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	int container = net_namespace(net);
	char command[CAUSE_TEXT_MAX];

	if (strcmp(name, "ufw") == 0) {
		unpack(host);
		load(host, name);
	} else
		net_run(host->ns, "iptables-nft -P INPUT DROP");
	net_run(host->ns,
	    "ip link add docker_gwbridge up type bridge && ip address add 172.18.0.1/16 dev docker_gwbridge && "
	    "ip link add gw up master docker_gwbridge type veth peer name eth1 netns %s",
	    net_path(container));
	net_run(container,
	    "ip link set eth1 up && ip address add 172.18.0.2/16 dev eth1");
	host_option(host, "ipalloc-range", "10.32.0.0/16");
	host_option(host, "dns", "172.18.0.1:53");
	host_option(host, "dns-upstream", "127.0.0.2:53");
	host_option(host, "docker", "yes");
	host_option(host, "docker-directory", "%s", host->directory);
	host_start(host);
	NET_WAIT(find_cure(host, command));
	ATF_CHECK(strncmp(command, name, strlen(name)) == 0);
	ATF_CHECK(net_try(container, "%s", query) != 0);
	ATF_CHECK_EQ(1, cure(host));
	NET_WAIT(net_try(container, "%s", query) == 0);
	net_run(container, "%s +tcp", query);
	net_run(host->ns, "iptables-nft -S INPUT");
	if (strcmp(name, "ufw") == 0)
		return;
	/* A rule for the port alone is enough, too. */
	net_run(host->ns, "iptables-nft -F INPUT");
	NET_WAIT(find_cure(host, command));
	net_run(host->ns, "iptables-nft -A INPUT -p udp --dport 53 -j ACCEPT");
	NET_WAIT(!find_cure(host, command));
}

TEST(advice_lets_docker_dns_pass)
{
	docker_dns_beside("nft");
}

TEST(ufw_advice_lets_docker_dns_pass)
{
	docker_dns_beside("ufw");
}
