/* Pods with IPv6 addresses, beside their IPv4 addresses or alone. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/ipv6.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define BOTH "10.32.0.0/12,fd00:32::/64"
#define ALONE "fd00:32::/64"
#define PING "ping -c 1 -W 1 %s >/dev/null 2>&1"

static void
prepare(struct host *host, const char *range)
{
	host_ipv6(host, false);
	net_run(host->ns,
	    "sysctl -qw net.ipv4.ip_forward=1 "
	    "net.ipv6.conf.all.forwarding=1");
	host_option(host, "ipalloc-range", "%s", range);
}

static struct host *
one_host(const char *range)
{
	struct host *host = net_host(net_new(NET_PLAIN));

	prepare(host, range);
	host_option(host, "ipalloc-init", "consensus=1");
	host_option(host, "guard", "yes");
	host_start(host);
	return host;
}

/* Calls the plugin. "more" has further members of the configuration. */
static const struct cni_answer *
run(struct host *host, const char *command, const char *id, int ns,
    const char *more)
{
	char conf[4096];

	snprintf(conf, sizeof(conf),
	    "{\"cniVersion\": \"1.1.0\", \"name\": \"weave\", "
	    "\"type\": \"weave-net\"%s}",
	    more);
	return cni_run(&(struct cni_call){.host = host,
	    .command = command,
	    .container = id,
	    .ifname = "eth0",
	    .netns = cni_netns(ns),
	    .conf = conf});
}

/* Adds a pod, checks it, and writes its last address to "address". */
static int
add(struct host *host, const char *id, size_t count, char address[64])
{
	int ns = net_namespace(host->net);
	const struct cni_answer *answer = run(host, "ADD", id, ns, "");
	char more[3072], *text;

	ATF_REQUIRE_MSG(answer->status == 0, "%s", answer->msg);
	ATF_REQUIRE_EQ(count, json_array_size(cni_get(answer->root, "ips")));
	ATF_CHECK_EQ(count, json_array_size(cni_get(answer->root, "routes")));
	strlcpy(address,
	    cni_text(
		answer->root, count == 1 ? "ips.0.address" : "ips.1.address"),
	    64);
	ATF_CHECK_MATCH("^fd00:32::a2.:[0-9a-f]*/108$", address);
	address[strcspn(address, "/")] = '\0';
	net_run(ns, "grep -qx 0 /proc/sys/net/ipv6/conf/eth0/accept_ra");
	text = json_dumps(answer->root, 0);
	snprintf(more, sizeof(more), ", \"prevResult\": %s", text);
	free(text);
	answer = run(host, "CHECK", id, ns, more);
	ATF_CHECK_MSG(answer->status == 0, "%s", answer->msg);
	return ns;
}

/*
 * Pods reach each other and their host. They reach a third host, which has no
 * route to them, only while they are masqueraded.
 */
static void
two_hosts(const char *range, size_t count)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *outside = net_host(pair.net);
	char first[64], second[64];
	int x;

	host_ipv6(outside, false);
	prepare(pair.a, range);
	prepare(pair.b, range);
	host_option(pair.a, "no-masq-local", "yes");
	host_option(pair.a, "guard", "yes");
	host_option(pair.a, "ipalloc-init", "consensus=2");
	host_start(pair.a);
	host_start(pair.b);
	x = add(pair.a, "x", count, first);
	add(pair.b, "y", count, second);
	NET_WAIT(net_try(x, PING, second) == 0);
	NET_WAIT(net_try(pair.b->ns, PING, first) == 0);
	NET_WAIT(net_try(x, PING, "fd77::3") == 0);
	ATF_CHECK_EQ(count == 2,
	    net_try(x, "ip -4 address show eth0 | grep -q inet") == 0);
	/* The guard admits only the pod's own twin. */
	net_run(x, "ip address add fd00:32::a20:999/108 dev eth0 nodad");
	ATF_CHECK(
	    net_try(x, "ping -c 1 -W 0.5 -I fd00:32::a20:999 %s >/dev/null",
		second) != 0);
	net_run(x, "ip address delete fd00:32::a20:999/108 dev eth0");
	ATF_CHECK(says(pair.a, "status", range));
	ATF_CHECK(says(pair.a, "ip list", first));
	ATF_CHECK(says(pair.a, "ps", first));
	ATF_CHECK_EQ_MSG(0, weavectl(pair.a, "doctor"), "%s", printed);

	net_run(pair.a->ns, "ip -6 address flush dev weave scope global");
	NET_WAIT(net_try(pair.a->ns, PING, second) == 0);
	host_stop(pair.a);
	host_option(pair.a, "masquerade-ipv6", "no");
	host_start(pair.a);
	NET_WAIT(net_try(x, PING, second) == 0);
	ATF_CHECK(net_try(x, PING, "fd77::3") != 0);
	net_run(outside->ns, "ip route add " ALONE " via fd77::1");
	NET_WAIT(net_try(x, PING, "fd77::3") == 0);

	ATF_CHECK_EQ(0,
	    run(pair.a, "GC", NULL, x, ", \"cni.dev/valid-attachments\": []")
		->status);
	ATF_CHECK(!says(pair.a, "ip list", first));
}

TEST(dual_stack_pods_reach_each_other)
{
	two_hosts(BOTH, 2);
}

TEST(ipv6_only_pods_reach_each_other)
{
	two_hosts(ALONE, 1);
}

/* Commands and the runtime may name a twin in place of its address. */
TEST(commands_accept_mapped_ipv6_addresses)
{
	struct host *host = one_host(BOTH);
	int ns = net_namespace(host->net), pod = net_namespace(host->net);
	const struct cni_answer *answer;
	char line[256];

	ATF_CHECK(says(host, "expose fd00:32::a20:9/108",
	    "10.32.0.9/12 fd00:32::a20:9/108"));
	snprintf(line, sizeof(line),
	    "attach fd00:32::a20:7/108 10.32.0.8/12 %s", cni_netns(ns));
	ATF_CHECK_MSG(
	    says(host, line, "10.32.0.7/12 fd00:32::a20:7/108 10.32.0.8/12"),
	    "%s", printed);
	NET_WAIT(net_try(ns, PING, "fd00:32::a20:9") == 0);
	snprintf(line, sizeof(line), "detach 10.32.0.7/12 %s", cni_netns(ns));
	ATF_CHECK_MSG(says(host, line, "fd00:32::a20:7/108"), "%s", printed);
	net_run(
	    ns, "ip address | grep -q a20:8/ && ! ip address | grep a20:7/");
	ATF_CHECK(says(host, "ip claim x fd00:32::1/108", "mapped to IPv6"));
	ATF_CHECK_EQ(0, weavectl(host, "hide fd00:32::a20:9"));
	net_run(host->ns, "! ip address show weave | grep fd00:32");

	answer = run(host, "ADD", "x", pod,
	    ", \"runtimeConfig\": {\"ips\": [\"fd00:32::1\"]}");
	ATF_CHECK_MATCH("fd00:32::1 is not an address", answer->msg);
	answer = run(host, "ADD", "x", pod,
	    ", \"runtimeConfig\": {\"ips\": "
	    "[\"fd00:32::a20:5\", \"10.32.0.5\"]}");
	ATF_REQUIRE_MSG(answer->status == 0, "%s", answer->msg);
	ATF_CHECK_EQ(2, json_array_size(cni_get(answer->root, "ips")));
	ATF_CHECK_STREQ(
	    "fd00:32::a20:5/108", cni_text(answer->root, "ips.1.address"));
}

/* With IPv6 alone, only the twins show which addresses are in use. */
TEST(ipv6_addresses_show_what_is_in_use)
{
	struct host *host = one_host(ALONE);
	char first[64], second[64];
	int x = add(host, "x", 1, first);

	host_stop(host);
	net_run(host->ns, "rm -r %s/state", host->directory);
	net_run(host->ns, "ip route add 10.32.0.0/16 dev u0");
	host_start(host);
	add(host, "y", 1, second);
	ATF_CHECK(strcmp(first, second) != 0);
	NET_WAIT(net_try(x, PING, second) == 0);
}

TEST(wrong_ipv6_setup_is_reported)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	prepare(pair.a, BOTH);
	prepare(pair.b, "10.32.0.0/12");
	net_run(pair.a->ns, "sysctl -qw net.ipv6.conf.all.forwarding=0");
	host_option(pair.a, "expose", "10.32.0.1/12");
	host_start(pair.a);
	host_start(pair.b);
	net_pod(pair.a, 1376);
	NET_WAIT(host_doctor_says(pair.a, "accept_ra=2"));
	NET_WAIT(host_doctor_says(pair.b, "but " BOTH " on"));
}

/* On a narrow path, pods learn its MTU by IPv6 as they do by IPv4. */
TEST(pods_learn_path_mtu_by_ipv6)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	char first[64], second[64];
	int x;

	prepare(pair.a, BOTH);
	prepare(pair.b, BOTH);
	host_option(pair.a, "ipalloc-init", "consensus=2");
	host_option(pair.a, "mtu", "1376");
	host_option(pair.b, "mtu", "1376");
	net_set_mtu(pair.net, 1400);
	host_start(pair.a);
	host_start(pair.b);
	x = add(pair.a, "x", 2, first);
	add(pair.b, "y", 2, second);
	NET_WAIT(net_try(x,
		     "ping -c 1 -W 1 -s 1328 %s >/dev/null; "
		     "ip route get %s | grep -q 'mtu 1314'",
		     second, second) == 0);
	NET_WAIT(
	    net_try(x, "ping -c 1 -W 1 -s 1328 %s >/dev/null", second) == 0);
}

/* Status and doctor name the range that the cluster needs. */
TEST(status_names_range_that_cluster_needs)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct host *host = net_host(net);

	kubeapi_option(api, host);
	prepare(host, ALONE);
	kubeapi_node(api, "host2", host->address);
	host_start(host);
	NET_WAIT(host_doctor_says(host, "(IPALLOC_RANGE) to " BOTH));
	ATF_CHECK(says(host, "status", "IPALLOC_RANGE"));
	kubeapi_node(api, "host2", "fd77::2");
	NET_WAIT(!says(host, "status", "IPALLOC_RANGE"));
	host_stop(host);
	host_option(host, "ipalloc-range", "10.32.0.0/12");
	host_start(host);
	NET_WAIT(host_doctor_says(host, "(IPALLOC_RANGE) to " ALONE));
}

/* However narrow the host's link is, pods get an MTU that IPv6 accepts. */
TEST(automatic_mtu_suits_ipv6)
{
	struct host *host = net_host(net_new(NET_PLAIN));
	char address[64];

	prepare(host, BOTH);
	net_set_mtu(host->net, 1300);
	host_option(host, "ipalloc-init", "consensus=1");
	host_option(host, "mtu", "auto");
	host_start(host);
	NET_WAIT(host_log_has(host, "new pods get the MTU 1280"));
	net_run(add(host, "x", 2, address),
	    "ip link show eth0 | grep -q 'mtu 1280'");
	NET_WAIT(net_try(host->ns, PING, address) == 0);
}
