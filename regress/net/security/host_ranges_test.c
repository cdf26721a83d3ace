/* Three hosts with a file of host-ranges: host N has 10.32.N.0/24. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define SAYS(host, cause) says(host, "status", cause_words(CAUSE_##cause))
#define REFUSES(host, command, cause) \
	ATF_CHECK(says(host, command, cause_words(CAUSE_##cause)))

static struct net *net;
static struct host *one, *two, *three;
static char file[160];

static bool
is_well(struct host *host)
{
	return host_ctl(host, printed, sizeof(printed), "doctor") == 0;
}

static void
grant(struct host *host, const char *subnet)
{
	net_run(host->ns, "%s -s %s/ctl ip range %s >>%s",
	    net_program("weavectl"), host->directory, subnet, file);
}

/* Runs sed(1) on the file, and lets all hosts read it again. */
static void
edit(const char *script)
{
	net_run(one->ns, "sed -i '%s' %s", script, file);
	for (struct host *host = one; host <= three; host++)
		ATF_REQUIRE_EQ(0,
		    host_ctl(host, printed, sizeof(printed), "config reload"));
}

/* The hosts 1 and 3 dial host 2. Only the first "ranged" have the setting. */
static void
begin(int ranged, bool apart)
{
	char subnet[32];

	net = net_new(NET_ENCRYPTED);
	one = net_host(net), two = net_host(net), three = net_host(net);
	snprintf(file, sizeof(file), "%s/ranges", net->directory);
	net_write_file(file, "");
	if (apart)
		net_cut(one, three);
	for (struct host *host = one; host <= three; host++) {
		net_run(host->ns,
		    "sysctl -qw net.ipv4.ip_forward=1 "
		    "net.ipv6.conf.all.forwarding=1 "
		    "net.ipv6.conf.default.disable_ipv6=0");
		host_option(host, "ipalloc-range", "10.32.0.0/12,fd00:32::/64");
		if (host->number <= ranged)
			host_option(host, "host-ranges", "%s", file);
		if (host != two)
			host_peer(host, two->address);
		host_start(host);
		snprintf(subnet, sizeof(subnet), "10.32.%d.0/24", host->number);
		grant(host, subnet);
	}
	edit("");
	NET_WAIT(host_connections(two, "established", NULL) == 2);
}

static bool
pings(int ns, const char *address)
{
	return net_try(ns, "ping -qc 1 -W 1 %s >/dev/null", address) == 0;
}

static void
detach(struct pod *pod, const char *name)
{
	const struct cni_call call = {.host = pod->host,
	    .command = "DEL",
	    .container = name,
	    .ifname = "eth0",
	    .netns = cni_netns(pod->ns),
	    .conf = CNI_CONF};

	ATF_REQUIRE_EQ(0, cni_run(&call)->status);
}

TEST(ranges_work_through_relay)
{
	struct pod *a, *c;

	begin(3, true);
	a = cni_pod(one, "a");
	c = cni_pod(three, "c");
	ATF_CHECK_STREQ("10.32.1.0", a->address);
	ATF_CHECK_STREQ("10.32.3.0", c->address);
	NET_WAIT(pod_pings(a, c, 56));
	NET_WAIT(pings(a->ns, "fd00:32::10.32.3.0"));
	ATF_CHECK(pod_exchanges_tcp(a, c, 1 << 20));
	NET_WAIT(pod_pings(a, c, 4000));
	NET_WAIT(pod_sends_group(a, c, "255.255.255.255", 100));
	ATF_CHECK(says(one, "doctor 10.32.3.0", "belongs to"));
	ATF_CHECK(says(one, "config compliance", "3 in force, 1 of this host"));
	ATF_CHECK(says(one, "-j config compliance", "\"HostRanges\""));
	REFUSES(one, "ip claim x 10.32.2.9/12", ADDRESS_NOT_ASSIGNED);
	REFUSES(one, "rmpeer 5a:00:00:00:00:09", IPAM_ASSIGNED);
	/* A new engine gets the table in force, not an unfinished one. */
	net_run(one->ns, "cp %s %s.good", file, file);
	net_write_file(file, "");
	kill(host_process(one, "engine"), SIGKILL);
	NET_WAIT(says(one, "ip allocate y", "10.32.1.2/12"));
	NET_WAIT(pod_pings(a, c, 56));
	net_run(one->ns, "cp %s.good %s", file, file);
	NET_WAIT(is_well(two) && is_well(three));
	net_run(three->ns,
	    "%s -s %s/ctl reset 2>&1 | head -n 1 | grep ^removed",
	    net_program("weavectl"), three->directory);
	net_check(net);
}

/* Host 3 has no host-ranges, and its pod takes both addresses of pod b. */
TEST(host_cannot_use_foreign_addresses)
{
	struct pod *a, *b, *c;

	begin(2, false);
	a = cni_pod(one, "a");
	b = cni_pod(two, "b");
	c = net_pod(three, 1376);
	strlcpy(c->address, "10.32.3.7", sizeof(c->address));
	net_run(c->ns,
	    "ip address flush eth0 && ip address add 10.32.3.7/12 dev eth0");
	ATF_CHECK(!guarded_poses(c, b->address, a));
	NET_WAIT(SAYS(one, RANGES_SOURCE));
	net_run(c->ns,
	    "ip link set eth0 address 02:77:0a:20:02:00 && "
	    "ip address add 10.32.2.0/12 dev eth0 && ip neigh flush all");
	NET_WAIT(pings(c->ns, "-I 10.32.3.7 10.32.1.0"));
	ATF_CHECK(!pings(c->ns, "-I 10.32.2.0 10.32.1.0"));
	NET_WAIT(pod_sends_udp(a, b, 100));
	ATF_CHECK(host_counter(one, "overlay.drop.not_its_own") > 0);
}

/* A machine that has the name and the password of host 2, but not its key. */
TEST(impostor_without_key_gets_no_packets)
{
	struct pod *a, *b;

	begin(3, false);
	a = cni_pod(one, "a");
	b = cni_pod(two, "b");
	NET_WAIT(pod_pings(a, b, 56));
	host_stop(two);
	net_run(two->ns, "rm %s/state/host-key", two->directory);
	host_start(two);
	NET_WAIT(SAYS(one, RANGES_OTHER_KEY) && SAYS(two, RANGES_OTHER_KEY));
	ATF_CHECK(!pod_pings(a, b, 56));
	ATF_CHECK(host_counter(one, "overlay.drop.no_owner") > 0);
	edit("/^10.32.2/d");
	grant(two, "10.32.2.0/24");
	edit("");
	NET_WAIT(pod_pings(a, b, 56) && !SAYS(one, RANGES_OTHER_KEY));
}

/* The announcement of the new pod does not reach host 1. */
TEST(reused_address_works_without_announcement)
{
	struct pod *a, *old, *new;

	begin(3, true);
	edit("s,^10.32.3.0/24,10.32.3.0/31,");
	a = cni_pod(one, "a");
	old = cni_pod(three, "old");
	net_run(a->ns,
	    "ip neigh replace %s dev eth0 nud permanent "
	    "lladdr %02x:%02x:%02x:%02x:%02x:%02x",
	    old->address, old->mac[0], old->mac[1], old->mac[2], old->mac[3],
	    old->mac[4], old->mac[5]);
	detach(old, "old");
	new = cni_pod(three, "new");
	ATF_CHECK_STREQ(old->address, new->address);
	NET_WAIT(pod_pings(a, new, 56));
}

/* A namespace has kept the MAC address of an address that it has given up. */
TEST(stale_mac_of_namespace_is_handled)
{
	static const char *const steps[] = {"attach 10.32.1.5/12",
	    "attach 10.32.1.6/12", "detach 10.32.1.5/12",
	    "attach 10.32.1.5/12"};
	int ns[2];

	begin(3, false);
	for (size_t i = 0; i < 2; i++)
		ns[i] = net_namespace(net);
	for (size_t i = 0; i < 4; i++)
		net_run(one->ns, "%s -s %s/ctl %s %s", net_program("weavectl"),
		    one->directory, steps[i], net_path(ns[i == 3]));
	net_run(ns[0], "ip link | grep -q 02:77:0a:20:01:05");
	net_run(ns[1], "! ip link | grep -q 02:77:0a:20:01:05");
	NET_WAIT(pings(ns[1], "10.32.1.6"));
}

/* MetalLB announces a load balancer's address on every interface. */
TEST(gratuitous_arp_for_a_foreign_address_is_no_finding)
{
	uint64_t dropped;

	begin(3, false);
	net_run(one->ns, "ip address add 192.168.5.1/32 dev weave");
	dropped = host_counter(one, "overlay.drop.local_source");
	net_try(one->ns,
	    "busybox arping -U -c 2 -I weave -s 192.168.5.1 192.168.5.1");
	NET_WAIT(host_counter(one, "overlay.drop.local_source") > dropped);
	ATF_CHECK(!SAYS(one, RANGES_LOCAL_SOURCE));
	NET_WAIT(!pings(one->ns, "-r -I weave 192.168.5.2") &&
	    SAYS(one, RANGES_LOCAL_SOURCE));
}

/* A line that is removed or unreadable, and a LAN that a host routes. */
TEST(edited_ranges_take_effect)
{
	struct pod *a, *b;

	begin(3, false);
	a = cni_pod(one, "a");
	b = cni_pod(two, "b");
	net_run(two->ns, "ip address add 192.168.5.1/24 dev lo");
	/* The CNI plugin has given the bridge this address. */
	net_run(a->ns, "ip route add 192.168.5.0/24 via 10.32.2.1");
	NET_WAIT(!pings(a->ns, "192.168.5.1") && SAYS(one, RANGES_NO_OWNER));
	grant(two, "192.168.5.0/24");
	edit("");
	NET_WAIT(pings(a->ns, "192.168.5.1"));
	ATF_CHECK(!SAYS(one, RANGES_NO_OWNER));
	net_run(one->ns, "mv %s %s.away", file, file);
	host_ctl(one, printed, sizeof(printed), "config reload");
	ATF_CHECK(SAYS(one, RANGES_UNREAD));
	NET_WAIT(pod_pings(a, b, 56));
	net_run(one->ns, "mv %s.away %s", file, file);
	edit("/host2/d");
	NET_WAIT(SAYS(two, RANGES_NONE) && SAYS(one, RANGES_UNLISTED));
	ATF_CHECK(!pod_pings(a, b, 56));
}

static void
restart_all(const char *ranges)
{
	for (struct host *host = one; host <= three; host++) {
		host_stop(host);
		host_option(host, "host-ranges", "%s", ranges);
	}
	for (struct host *host = one; host <= three; host++)
		host_start(host);
}

/* The hosts share a ring first, and again in the end. */
TEST(switching_on_and_off_keeps_addresses_unique)
{
	struct pod *a, *c;

	begin(0, false);
	NET_WAIT(net_full_mesh(net));
	cni_pod(one, "first");
	cni_pod(three, "outside");
	restart_all(file);
	a = cni_pod(one, "a");
	c = cni_pod(three, "c");
	NET_WAIT(pod_pings(a, c, 56));
	ATF_CHECK(SAYS(three, RANGES_OUTSIDE));
	ATF_CHECK(!pod_pings(a, &net->pods[1], 56));
	restart_all("no");
	NET_WAIT(net_full_mesh(net));
	cni_pod(one, "x");
	cni_pod(three, "y");
	/* Addresses that were in no range have an owner again. */
	NET_WAIT(host_ctl(one, printed, sizeof(printed),
		     "-w 5 ip claim z 10.44.0.9/12") == 0);
	NET_WAIT(net_pings_all(net));
	for (size_t i = 0; i < net->npods; i++)
		for (size_t j = 0; j < i; j++)
			ATF_CHECK(strcmp(net->pods[i].address,
				      net->pods[j].address) != 0);
	NET_WAIT(is_well(one) && is_well(two) && is_well(three));
}
