/*
 * The guard as operators meet it: its exceptions, what it reports, and what it
 * survives. guard_random_test.c tests its rules.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <netinet/udp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/net/netlink.h"
#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/old_kernel.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/hosts/table_owner.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/clients/web.h"
#include "weaved/netcfg/nft/nft.h"

#define OTHER "10.32.0.99" /* an address that no pod was given */
#define TABLE "bridge weaved-guard-weave"
#define NEW_MAC "02:00:00:00:00:42"

static struct host *host;
static struct pod *web, *db;

static void
begin(const char *key, const char *value)
{
	host = guarded_host(net_new(NET_ENCRYPTED), 1);
	if (key != NULL)
		host_option(host, key, "%s", value);
	host_start(host);
	web = guarded_pod(host, "shop", "web", "");
	db = guarded_pod(host, "shop", "db", "");
}

static bool
is(const char *name, const char *state)
{
	return strcmp(guarded_text(host, name, "State"), state) == 0;
}

static struct pod *
new_pod(const char *address)
{
	struct net *net = host->net;
	struct pod *pod = &net->pods[net->npods++];

	*pod = (struct pod){.net = net, .host = host, .ns = net_namespace(net)};
	strlcpy(pod->address, address, sizeof(pod->address));
	return pod;
}

/* Makes a pod as another program does, with a port of this name. */
static struct pod *
other_pod(const char *port, const char *address)
{
	struct pod *pod = new_pod(address);

	net_run(host->ns,
	    "ip link add %s type veth peer name eth0 netns %s && "
	    "ip link set %s master weave up",
	    port, net_path(pod->ns), port);
	net_run(pod->ns, "ip addr add %s/24 dev eth0 && ip link set eth0 up",
	    address);
	return pod;
}

static void
restart(const char *guard)
{
	host_stop(host);
	host_option(host, "guard", "%s", guard);
	host_start(host);
}

TEST(status_and_metrics_show_refusals)
{
	static const char *const commands[] = {
	    "status", "policy", "config compliance"};

	begin("metrics", "127.0.0.1:6782");
	for (size_t i = 0; i < 2; i++)
		net_run(host->net->pods[i].ns,
		    "sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0");
	NET_WAIT(pod_exchanges_tcp(web, db, 100000));
	NET_WAIT(pod_pings(web, db, 5000));
	NET_WAIT(
	    net_try(web->ns,
		"ping -qLc1 -W1 -Mdont -s3000 ff02::1%%eth0 >/dev/null 2>&1") ==
	    0);
	ATF_CHECK_MSG(
	    !exits_saying(host, "pod guard", 0, "Refused"), "%s", printed);
	ATF_CHECK(!guarded_poses(web, OTHER, db));
	ATF_CHECK_EQ(1, guarded_number(host, "shop/web", "Refused.address"));
	ATF_CHECK_EQ(0, guarded_number(host, "shop/db", "Refused.address"));
	ATF_CHECK(exits_saying(host, "pod guard", 0, "shop/web") &&
	    exits_saying(host, "pod guard", 0, "posed as " OTHER));
	NET_WAIT(host_log_has(host, "frames of pod shop/web"));
	NET_WAIT(
	    web_metric(web_get(host, "127.0.0.1:6782", "/metrics"),
		"weaved_guard_refused_frames_total{reason=\"address\"}") == 1);
	for (size_t i = 0; i < 3; i++)
		ATF_CHECK_MSG(exits_saying(host, commands[i], 0,
				  "Guard: on for 2 of this host's 2"),
		    "%s", printed);
	restart("no");
	for (size_t i = 0; i < 3; i++)
		ATF_CHECK_MSG(
		    exits_saying(host, commands[i], 0, "Guard: off: pods"),
		    "%s", printed);
}

/* Ignores multicast, because the daemon's IGMP queries reach every pod. */
static size_t
count_unicast(int fd)
{
	uint8_t first;
	size_t n = 0;

	while (recv(fd, &first, 1, MSG_DONTWAIT) == 1)
		n += (first & 1) == 0;
	return n;
}

/* A pod that takes its neighbour's MAC address gets none of its frames. */
TEST(stolen_mac_attracts_no_frames)
{
	struct sockaddr_ll link = {AF_PACKET, htons(ETH_P_IP)};
	struct pod *thief;
	const uint8_t *m;
	char keys[128];
	int fd;

	begin(NULL, NULL);
	m = db->mac;
	thief = guarded_pod(host, "shop", "thief", "");
	net_run(thief->ns,
	    "ip link set eth0 address %02x:%02x:%02x:%02x:%02x:%02x", m[0],
	    m[1], m[2], m[3], m[4], m[5]);
	ATF_CHECK(!pod_pings(thief, web, 56));
	ATF_CHECK(guarded_number(host, "shop/thief", "Refused.mac") > 0);
	fd = traffic_socket(host->net, thief->ns, AF_PACKET, SOCK_RAW, 0);
	ATF_REQUIRE(bind(fd, (void *)&link, sizeof(link)) == 0);
	/* Nor does it get frames for an address unknown to the bridge. */
	net_run(web->ns,
	    "ip neigh add " OTHER " lladdr " NEW_MAC " dev eth0 && "
	    "! ping -qc1 -W0.05 " OTHER " >/dev/null");
	NET_WAIT(pod_pings(web, db, 56));
	ATF_CHECK_EQ(0, count_unicast(fd));
	/* Asking the runtime for that address does not help either. */
	snprintf(keys, sizeof(keys),
	    ", \"runtimeConfig\": {\"mac\": \"%02x:%02x:%02x:%02x:%02x:%02x\"}",
	    m[0], m[1], m[2], m[3], m[4], m[5]);
	guarded_pod(host, "shop", "twin", keys);
	ATF_CHECK(pod_pings(web, db, 56));
}

/* Usually, frames to this group skip the bridge's hooks and reach the host. */
TEST(reserved_group_does_not_bypass_guard)
{
	begin(NULL, NULL);
	net_run(web->ns,
	    "ip neigh add " OTHER " lladdr 01:80:c2:00:00:0e dev eth0 && "
	    "! ping -qc1 -W0.05 " OTHER " >/dev/null");
	NET_WAIT(guarded_number(host, "shop/web", "Refused.protocol") == 1);
}

/* What a pod gives itself never counts, whatever is restarted or removed. */
TEST(self_assigned_address_never_counts)
{
	begin(NULL, NULL);
	net_run(web->ns, "ip addr add " OTHER "/24 dev eth0");
	host_stop(host);
	ATF_CHECK(!guarded_poses(web, OTHER, db));
	net_run(host->ns, "nft flush ruleset");
	host_start(host);
	ATF_CHECK(!guarded_poses(web, OTHER, db));
	ATF_REQUIRE(kill(host_process(host, "netcfg"), SIGKILL) == 0);
	ATF_CHECK(!guarded_poses(web, OTHER, db));
	NET_WAIT(is("shop/web", "guarded"));
	net_run(host->ns, "nft flush ruleset");
	NET_WAIT(!guarded_poses(web, OTHER, db));
	net_run(host->ns, "ip link delete weave");
	ATF_CHECK(!guarded_poses(web, OTHER, db));
	NET_WAIT(
	    net_try(host->ns,
		"test $(bridge fdb | grep -v vlan | grep -c 'vethwe.*sticky master') = 2 && "
		"test $(bridge -d link | grep -c 'learning off flood off') = "
		"2") == 0);
	ATF_REQUIRE_EQ(0, weavectl(host, "reset"));
	net_run(host->ns, "! nft list tables | grep guard");
}

/* netcfg is stopped, so it cannot have restored the table. */
TEST(guard_survives_flush_ruleset)
{
	begin(NULL, NULL);
	net_enter(host->ns);
	if (!nft_open() || !nft_can_own())
		atf_tc_skip(
		    "this kernel has no tables that outlive their owner");
	net_leave(host->net);
	ATF_REQUIRE(kill(host_process(host, "netcfg"), SIGSTOP) == 0);
	net_run(host->ns, "nft flush ruleset");
	ATF_CHECK(!guarded_poses(web, OTHER, db));
	ATF_REQUIRE(kill(host_process(host, "netcfg"), SIGCONT) == 0);
}

/* Another program changes the guard's table, and no other. */
TEST(changed_table_is_restored_on_older_kernel)
{
	static const char *const changes[] = {"delete table " TABLE,
	    "flush chain " TABLE " sources", "flush set " TABLE " ports",
	    "insert rule " TABLE " sources accept"};

	old_kernel_imitate("6.1");
	begin(NULL, NULL);
	for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
		net_run(host->ns, "nft %s", changes[i]);
		NET_WAIT(!guarded_poses(web, OTHER, db));
		NET_WAIT(pod_pings(web, db, 56));
	}
}

/* Only netcfg can know whether the kernel still has the rules. */
TEST(status_needs_netcfg_to_confirm)
{
	pid_t netcfg;

	begin(NULL, NULL);
	netcfg = host_process(host, "netcfg");
	ATF_REQUIRE(kill(netcfg, SIGSTOP) == 0);
	NET_WAIT(exits_saying(host, "status", 0, "Guard: on, but not"));
	ATF_REQUIRE(kill(netcfg, SIGCONT) == 0);
	NET_WAIT(exits_saying(host, "status", 0, "Guard: on for 2"));
}

/* Pods that ran before the guard, also those of Weave Net, and the way back. */
TEST(running_pods_are_adopted)
{
	struct pod *old, *machine;

	begin("guard", "no");
	old = other_pod("vethwepl0123456", "10.32.0.50");
	machine = other_pod("vnet0", "10.32.0.51");
	ATF_CHECK(
	    guarded_poses(web, OTHER, db) && guarded_poses(old, OTHER, db));
	restart("yes");
	ATF_CHECK(!guarded_poses(web, OTHER, db));
	net_run(old->ns, "ip addr add " OTHER "/24 dev eth0");
	restart("yes");
	ATF_CHECK(!guarded_poses(old, OTHER, db));
	ATF_CHECK(guarded_poses(machine, OTHER, db) && is("vnet0", "foreign"));
	ATF_CHECK(
	    exits_saying(host, "pod guard", 0, "weaved did not attach it"));
	/* A pod has no address if it has given it to its virtual machine. */
	net_run(host->ns,
	    "ip link add vethwepl1234567 master weave type veth peer name eth0 netns %s",
	    net_path(new_pod("")->ns));
	NET_WAIT(is("vethwepl1234567", "guarded"));
	restart("no");
	ATF_CHECK(guarded_poses(web, OTHER, db));
	net_run(host->ns,
	    "! { nft list tables; bridge fdb; bridge -d link; } | "
	    "grep 'weaved-guard\\|vethwe.*sticky\\|learning off'");
}

TEST(reload_switches_guard)
{
	char path[192];

	host = net_host(net_new(NET_ENCRYPTED));
	snprintf(path, sizeof(path), "%s/conf", host->directory);
	net_write_file(path, "guard: no\n");
	host->file = path;
	host_start(host);
	web = other_pod("vethwepl0123456", "10.32.0.50");
	db = other_pod("vethwepl1234567", "10.32.0.51");
	net_write_file(path, "guard: yes\n");
	ATF_REQUIRE_EQ(0, weavectl(host, "config reload"));
	NET_WAIT(!guarded_poses(web, OTHER, db));
	net_write_file(path, "guard: no\n");
	ATF_REQUIRE_EQ(0, weavectl(host, "config reload"));
	NET_WAIT(guarded_poses(web, OTHER, db));
}

/* An exception that was granted while the guard was off holds when it is on. */
TEST(exemption_granted_while_off_holds)
{
	struct pod *router, *attached;

	begin("guard", "no");
	router = guarded_pod(host, "shop", "router", ", \"guard\": false");
	restart("yes");
	ATF_CHECK(
	    guarded_poses(router, OTHER, db) && is("shop/router", "exempt"));
	attached = new_pod("10.32.0.60");
	ATF_REQUIRE_EQ(0,
	    weavectl_format(
		host, "attach 10.32.0.60/24 %s", cni_netns(attached->ns)));
	ATF_CHECK(!guarded_poses(attached, OTHER, db));
	ATF_REQUIRE_EQ(0,
	    weavectl_format(
		host, "attach " OTHER "/24 %s", cni_netns(attached->ns)));
	ATF_CHECK(guarded_poses(attached, OTHER, db));
	ATF_REQUIRE_EQ(0,
	    weavectl_format(
		host, "detach " OTHER "/24 %s", cni_netns(attached->ns)));
	ATF_CHECK(!guarded_poses(attached, OTHER, db));
	ATF_REQUIRE_EQ(0,
	    weavectl_format(host, "attach --no-guard 10.32.0.60/24 %s",
		cni_netns(attached->ns)));
	ATF_CHECK(guarded_poses(attached, OTHER, db));
	ATF_CHECK(
	    exits_saying(host, "pod guard", 0, "on for 2 of this host's 4"));
	ATF_CHECK(weavectl(host, "attach --no-guard") != 0);
}

static void
annotate(struct kubeapi *api, const char *namespace, const char *value)
{
	objects_put(kubeapi_objects(api), "namespaces",
	    json_pack("{s:{s:s, s:{s:s*}}}", "metadata", "name", namespace,
		"annotations", "weaved/guard", value));
}

TEST(namespace_annotation_exempts_pods)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct pod *router, *old;
	char path[192];

	host = net_host(net);
	kubeapi_option(api, host);
	host_option(host, "guard", "yes");
	host_option(host, "ipalloc-range", "10.32.0.0/24");
	kubeapi_node(api, "host2", host->address);
	annotate(api, "shop", "yes");
	annotate(api, "routers", "no");
	host_start(host);
	web = guarded_pod(host, "shop", "web", "");
	db = guarded_pod(host, "shop", "db", "");
	guarded_pod(host, "routers", "first", "");
	NET_WAIT(is("routers/first", "annotated"));
	router = guarded_pod(host, "routers", "second", "");
	ATF_CHECK(guarded_poses(router, OTHER, db));
	ATF_CHECK(!guarded_poses(web, OTHER, db));
	/* The runtime knows the namespace of a pod that Weave Net attached. */
	old = other_pod("vethwepl0123456", "10.32.0.50");
	NET_WAIT(!guarded_poses(old, OTHER, db));
	snprintf(path, sizeof(path), "%s/result", host->directory);
	net_write_file(path,
	    "{\"kind\": \"cniCacheV1\", \"networkName\": \"weave\", "
	    "\"ifName\": \"eth0\", \"containerId\": \"0123456789\", "
	    "\"cniArgs\": [[\"K8S_POD_NAMESPACE\", \"routers\"], "
	    "[\"K8S_POD_NAME\", \"old\"]], "
	    "\"result\": {\"ips\": [{\"address\": \"10.32.0.50/24\"}]}}");
	ATF_REQUIRE_EQ_MSG(0,
	    weavectl_format(host, "migrate claim %s", host->directory), "%s",
	    printed);
	NET_WAIT(guarded_poses(old, OTHER, db));
	/* The exception holds while the API server is away. */
	kubeapi_pause(api);
	restart("yes");
	ATF_CHECK(guarded_poses(router, OTHER, db));
	kubeapi_resume(api);
	annotate(api, "routers", NULL);
	NET_WAIT(!guarded_poses(router, OTHER, db));
	ATF_REQUIRE(kill(host_process(host, "netcfg"), SIGKILL) == 0);
	annotate(api, "shop", "no");
	NET_WAIT(guarded_poses(web, OTHER, db));
}

/* Only the exempt namespaces count towards the limit of 250. */
TEST(only_exempt_namespaces_count)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct kubeapi *api = kubeapi_new(net_host(net));
	char name[16];

	host = net_host(net);
	kubeapi_option(api, host);
	host_option(host, "guard", "yes");
	host_option(host, "ipalloc-range", "10.32.0.0/24");
	kubeapi_node(api, "host2", host->address);
	for (unsigned i = 0; i < 1100; i++) {
		snprintf(name, sizeof(name), "team%u", i);
		annotate(api, name, NULL);
	}
	annotate(api, "routers", "no");
	host_start(host);
	guarded_pod(host, "routers", "first", "");
	NET_WAIT(is("routers/first", "annotated"));
}

/* The budget of one pod is neither another pod's nor that of its own ARP. */
TEST(budgets_are_per_pod_and_spare_arp)
{
	struct sockaddr_in all = {
	    AF_INET, htons(TRAFFIC_PORT), {INADDR_BROADCAST}};
	uint64_t begun;
	size_t got = 0;
	int in, out, on = 1;

	begin("guard-broadcasts", "10");
	in = traffic_udp(db, TRAFFIC_PORT);
	out = traffic_udp(web, 0);
	ATF_REQUIRE(
	    setsockopt(out, SOL_SOCKET, SO_BROADCAST, &on, sizeof(on)) == 0);
	begun = net_now();
	for (size_t i = 0; i < 2000; i++) {
		ATF_REQUIRE(
		    sendto(out, "x", 1, 0, (void *)&all, sizeof(all)) == 1);
		got += traffic_drain(in);
	}
	ATF_CHECK_MSG(got >= 50 && got <= 52 + (net_now() - begun) / 100,
	    "%zu arrived", got);
	close(in);
	ATF_CHECK(guarded_number(host, "shop/web", "Refused.broadcast") > 1000);
	ATF_CHECK(pod_pings(web, db, 56));
	ATF_CHECK(pod_sends_group(db, web, "10.32.0.255", 100));
}

/* With segmentation offload, a few frames carry far more than their budget. */
TEST(offloaded_frames_count_by_bytes)
{
	struct sockaddr_in all = {
	    AF_INET, htons(TRAFFIC_PORT), {INADDR_BROADCAST}};
	static const char data[60000];
	int out, on = 1, segment = 1000;

	begin("guard-broadcasts", "10");
	out = traffic_udp(web, 0);
	ATF_REQUIRE(
	    setsockopt(out, SOL_SOCKET, SO_BROADCAST, &on, sizeof(on)) == 0);
	ATF_REQUIRE(setsockopt(out, SOL_UDP, UDP_SEGMENT, &segment,
			sizeof(segment)) == 0);
	for (size_t i = 0; i < 20; i++)
		ATF_REQUIRE(sendto(out, data, sizeof(data), 0, (void *)&all,
				sizeof(all)) > 0);
	ATF_CHECK(guarded_number(host, "shop/web", "Refused.broadcast") >= 10);
}

/* Pods reach a service at its address, also if they serve it themselves. */
TEST(hairpin_to_own_service_passes)
{
	struct pod service;

	begin(NULL, NULL);
	if (access("/proc/sys/net/bridge", F_OK) == -1)
		atf_tc_skip("no br_netfilter");
	net_run(host->ns,
	    "sysctl -qw net.ipv4.ip_forward=1 "
	    "net.bridge.bridge-nf-call-iptables=1 && "
	    "nft 'table ip service { chain in { type nat hook prerouting "
	    "priority dstnat; ip daddr 10.96.0.1 dnat to %s; }; "
	    "chain out { type nat hook postrouting priority srcnat; "
	    "ip saddr %s ct status dnat masquerade; }; }'",
	    db->address, db->address);
	service = *db;
	strlcpy(service.address, "10.96.0.1", sizeof(service.address));
	NET_WAIT(pod_pings(web, &service, 56));
	NET_WAIT(pod_pings(db, &service, 56));
	ATF_CHECK_MSG(
	    !exits_saying(host, "pod guard", 0, "Refused"), "%s", printed);
}

/* A later plugin changes the MAC address; the runtime's CHECK confirms it. */
TEST(mac_from_chained_plugin_is_accepted)
{
	struct cni_call call = {
	    .command = "CHECK", .container = "web", .ifname = "eth0"};
	char conf[512];

	begin(NULL, NULL);
	net_run(web->ns, "ip link set eth0 address " NEW_MAC);
	ATF_CHECK(!pod_pings(web, db, 56));
	snprintf(conf, sizeof(conf),
	    "{\"cniVersion\": \"1.0.0\", \"name\": \"weave\", "
	    "\"type\": \"weave-net\", \"prevResult\": {\"interfaces\": [{\"name\": "
	    "\"eth0\", \"mac\": \"" NEW_MAC "\", \"sandbox\": \"/x\"}], "
	    "\"ips\": [{\"address\": \"%s/24\", \"interface\": 0}]}}",
	    web->address);
	call.host = host;
	call.netns = cni_netns(web->ns);
	call.conf = conf;
	ATF_REQUIRE_EQ(0, cni_run(&call)->status);
	NET_WAIT(pod_pings(web, db, 56));
	NET_WAIT(
	    net_try(host->ns,
		"test $(bridge fdb | grep -v vlan | grep -c 'vethwe.*sticky') = 2") ==
	    0);
	net_run(web->ns, "ip link set eth0 address 02:00:00:00:00:44");
	ATF_CHECK_EQ(102, cni_run(&call)->code);
	/* "tuning" also takes the address from CNI_ARGS. */
	call.command = "ADD";
	call.conf = CNI_CONF;
	call.more[0] = "CNI_ARGS=IgnoreUnknown=1;MAC=02:00:00:00:00:43";
	ATF_CHECK_STREQ("02:00:00:00:00:43",
	    cni_text(cni_run(&call)->root, "interfaces.2.mac"));
}

/* While netcfg has not answered, the port is down, whatever the pod does. */
TEST(port_is_down_until_guarded)
{
	struct cni_call call = {.command = "ADD",
	    .container = "new",
	    .ifname = "eth0",
	    .conf = CNI_CONF};
	struct pod *pod;
	pid_t netcfg, plugin;

	begin(NULL, NULL);
	pod = new_pod("");
	call.host = host;
	call.netns = cni_netns(pod->ns);
	netcfg = host_process(host, "netcfg");
	ATF_REQUIRE(kill(netcfg, SIGSTOP) == 0);
	plugin = cni_start(&call);
	NET_WAIT(net_try(host->ns,
		     "test $(bridge link | grep -c vethwepl) = 3") == 0);
	net_run(pod->ns, "ip link set eth0 up && ip link | grep -q NO-CARRIER");
	ATF_REQUIRE(kill(netcfg, SIGKILL) == 0);
	ATF_CHECK_EQ(11, cni_wait(plugin)->code); /* try again later */
	net_run(pod->ns, "! ip link show eth0 2>/dev/null");
}

/*
 * A pod whose kernel would choose a random link-local address gets the usual
 * one. If it takes a random one later, that is refused, but is no posing.
 */
TEST(pod_gets_usual_link_local_address)
{
	static const char ping[] =
	    "ping -qLc1 -W0.2 ff02::1%%eth0 >/dev/null 2>&1";
	struct pod *pod;

	begin(NULL, NULL);
	pod = new_pod("");
	net_run(db->ns,
	    "sysctl -qw net.ipv6.conf.eth0.accept_dad=0 net.ipv6.conf.eth0.disable_ipv6=0");
	net_run(pod->ns,
	    "sysctl -qw net.ipv6.conf.default.addr_gen_mode=3 "
	    "net.ipv6.conf.default.disable_ipv6=0");
	ATF_REQUIRE_EQ(0,
	    cni_run(&(struct cni_call){host, NULL, "ADD", "c", "eth0",
			cni_netns(pod->ns), CNI_CONF,
			{"CNI_ARGS=K8S_POD_NAME=random"}})
		->status);
	NET_WAIT(net_try(pod->ns, ping) == 0);
	ATF_CHECK_MSG(
	    !exits_saying(host, "pod guard", 0, "Refused"), "%s", printed);
	net_run(pod->ns,
	    "ip link set eth0 down && sysctl -qw net.ipv6.conf.eth0.addr_gen_mode=3 && "
	    "ip link set eth0 up");
	NET_WAIT(
	    net_try(pod->ns,
		"ip -6 address show dev eth0 -tentative | grep -q fe80") == 0);
	ATF_CHECK(net_try(pod->ns, ping) != 0);
	ATF_CHECK(guarded_number(host, "random", "Refused.protocol") > 0);
	ATF_CHECK_EQ(0, guarded_number(host, "random", "Refused.address"));
	ATF_CHECK_EQ(0, guarded_number(host, "random", "Refused.neighbour"));
	ATF_CHECK_MSG(
	    !exits_saying(host, "pod guard", 0, "posed as"), "%s", printed);
}

/* A pod with the bridge's MAC address could pose as the host. */
TEST(pod_cannot_use_bridge_mac)
{
	struct netlink_link bridge;
	struct netlink *netlink;
	const uint8_t *m = bridge.mac;
	struct pod *pod;
	char keys[128];

	begin(NULL, NULL);
	ATF_REQUIRE((netlink = netlink_open(host->ns)) != NULL &&
	    netlink_get_link(netlink, "weave", &bridge) == 0);
	netlink_close(netlink);
	snprintf(keys, sizeof(keys),
	    ", \"runtimeConfig\": {\"mac\": \"%02x:%02x:%02x:%02x:%02x:%02x\"}",
	    m[0], m[1], m[2], m[3], m[4], m[5]);
	pod = guarded_pod(host, "shop", "twin", keys);
	ATF_CHECK(!pod_pings(pod, web, 56));
	ATF_CHECK(guarded_number(host, "shop/twin", "Refused.mac") > 0);
	net_run(host->ns, "ping -qc1 -W20 %s >/dev/null", web->address);
}

/* No pod starts while the kernel refuses the table, which has an owner. */
TEST(no_pod_starts_without_table)
{
	struct cni_call call = {.command = "ADD",
	    .container = "c",
	    .ifname = "eth0",
	    .conf = CNI_CONF};
	char table[64];
	FILE *owner;

	call.host = host = guarded_host(net_new(NET_ENCRYPTED), 1);
	snprintf(table, sizeof(table), "%s weaved-guard-weave",
	    old_kernel_port_family());
	owner = table_own(host->net, host->ns, table);
	host_start(host);
	call.netns = cni_netns(new_pod("")->ns);
	ATF_CHECK_EQ(11, cni_run(&call)->code); /* try again later */
	net_run(host->ns, "! ip link | grep vethwepl");
	pclose(owner);
	NET_WAIT(cni_run(&call)->status == 0);
}

/* Another link has a name that the port's note needs, so the kernel refuses. */
TEST(refused_label_fails_attachment)
{
	struct pod *old;

	begin("guard", "no");
	old = other_pod("vethwepl0123456", "10.32.0.50");
	net_run(host->ns,
	    "ip link add other type bridge && ip link property add dev other altname "
	    "weaved.$(ip -o link show vethwepl0123456 | cut -d: -f1).address=10.32.0.50");
	restart("yes");
	NET_WAIT(
	    exits_saying(host, "status", 0, "vethwepl0123456: File exists"));
	ATF_CHECK(!guarded_poses(web, OTHER, db));
	net_run(host->ns, "ip link delete other");
	NET_WAIT(
	    !exits_saying(host, "status", 0, "vethwepl0123456: File exists"));
	ATF_CHECK(!guarded_poses(old, OTHER, db));
}

TEST(forgery_of_the_plugins_test_is_refused_but_raises_no_alert)
{
	struct pod *tester;

	begin("metrics", "127.0.0.1:6782");
	tester = guarded_pod(host, "weave-test-01abef", "client", "");
	ATF_CHECK(!guarded_poses(tester, OTHER, db));
	NET_WAIT(host_log_has(host, "frames of pod weave-test-01abef/client"));
	ATF_CHECK(!guarded_poses(web, OTHER, db));
	NET_WAIT(
	    web_metric(web_get(host, "127.0.0.1:6782", "/metrics"),
		"weaved_guard_refused_frames_total{reason=\"address\"}") > 0);
	ATF_CHECK_EQ(1,
	    web_metric(web_get(host, "127.0.0.1:6782", "/metrics"),
		"weaved_guard_refused_frames_total{reason=\"address\"}"));
}
