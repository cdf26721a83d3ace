/*
 * netcfg obeys the messages about network policies: the kernel admits exactly
 * the connections that the rules name, on one node and between two nodes.
 * Nothing disturbs connections that stay allowed.
 */
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/addr.h"
#include "regress/lib/cni.h"
#include "regress/lib/enforced.h"
#include "regress/lib/kubeapi.h"
#include "regress/lib/pair.h"
#include "regress/lib/process.h"
#include "regress/lib/takeover.h"
#include "regress/lib/traffic.h"
#include "weaved/weaved.h"

#define PORT 80
#define OTHER_PORT 8080

/* Two nodes; a and b are pods of the first one, c is on the second. */
struct cluster {
	struct net *net;
	struct node *one, *two;
	struct station *a, *b, *c;
};

static struct cluster
cluster_make(bool guarded)
{
	struct cluster it = {.net = net_new(NET_PLAIN)};
	const struct station *all[5];

	it.one = node_new(it.net);
	it.two = node_new(it.net);
	it.a = node_pod(it.one);
	it.b = node_pod(it.one);
	it.c = node_pod(it.two);
	all[0] = it.a;
	all[1] = it.b;
	all[2] = it.c;
	all[3] = &it.one->self;
	all[4] = &it.two->self;
	for (size_t i = 0; i < 5; i++) {
		station_listen(it.net, all[i], PORT);
		station_listen(it.net, all[i], OTHER_PORT);
	}
	if (guarded)
		nodes_guard();
	stations_await(it.net, PORT);
	return it;
}

/* The guard is on, as in a new installation. */
static struct cluster
cluster_new(void)
{
	return cluster_make(true);
}

/* Starts both nodes without any policy. */
static void
cluster_start(struct cluster *it)
{
	struct node *nodes[] = {it->one, it->two};

	for (int i = 0; i < 2; i++) {
		node_enforce(nodes[i]);
		node_begin(nodes[i], true);
		ATF_REQUIRE_EQ(0, node_commit(nodes[i]));
	}
}

/*
 * Requires that both TCP and UDP pass if "allowed" is true, and that neither
 * passes if it is false.
 */
static void
require(const struct cluster *it, const struct station *from,
    const struct station *to, uint16_t port, bool allowed)
{
	struct attempt attempts[2];

	for (int i = 0; i < 2; i++)
		attempts[i] = (struct attempt){.from = from,
		    .addr = to->addr,
		    .port = port,
		    .udp = i == 1,
		    .allowed = allowed};
	ATF_CHECK_EQ_MSG(0, attempts_run(it->net, attempts, 2),
	    "%08x to %08x port %u should be %s; TCP %d, UDP %d", from->addr,
	    to->addr, port, allowed ? "allowed" : "refused", attempts[0].done,
	    attempts[1].done);
}

/* Without policies, everybody reaches everybody. */
ATF_TC_WITHOUT_HEAD(open);
ATF_TC_BODY(open, tc)
{
	struct cluster it = cluster_new();

	cluster_start(&it);
	require(&it, it.a, it.b, PORT, true);
	require(&it, it.a, it.c, PORT, true);
	require(&it, it.c, it.a, PORT, true);
	require(&it, it.a, &it.one->self, PORT, true);
	require(&it, &it.one->self, it.a, PORT, true);
}

/*
 * If the chain for connections to a pod has no rules, only the pod's own node
 * can connect to the pod.
 */
ATF_TC_WITHOUT_HEAD(ingress);
ATF_TC_BODY(ingress, tc)
{
	struct cluster it = cluster_new();
	const struct policy_rule tcp = {.protocol = IPPROTO_TCP,
	    .peers = 1,
	    .nports = 2,
	    .ports = {{1, 1}, {PORT, OTHER_PORT - 1}}};
	struct attempt udp = {
	    .from = it.c, .addr = it.a->addr, .port = PORT, .udp = true};

	cluster_start(&it);
	node_begin(it.one, false);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.b, it.a, PORT, false);
	require(&it, it.c, it.a, PORT, false);
	require(&it, &it.two->self, it.a, PORT, false);
	require(&it, &it.one->self, it.a, PORT, true);
	require(&it, it.a, it.b, PORT, true);
	require(&it, it.a, it.c, PORT, true);
	require(&it, it.a, &it.two->self, PORT, true);

	/*
	 * Replace the pod's chain with one that allows TCP from the addresses
	 * in set 1.
	 */
	node_begin(it.one, false);
	node_set(it.one, 1, POLICY_ADDRESSES);
	node_chain(it.one, 2, false, &tcp, 1);
	node_isolate(it.one, it.a->addr, 2, 0);
	node_send(it.one, POLICY_CHAIN_GONE, &(struct policy_number){1}, 4);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.c, it.a, PORT, false);
	node_begin(it.one, false);
	node_member(it.one, 1, it.c->addr, it.c->addr, 0, false);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	ATF_CHECK_EQ(0, attempts_run(it.net, &udp, 1));
	require(&it, it.c, it.a, OTHER_PORT, false);
	require(&it, it.b, it.a, PORT, false);
	udp.udp = false;
	udp.allowed = true;
	ATF_CHECK_EQ(0, attempts_run(it.net, &udp, 1));

	node_begin(it.one, false);
	node_isolate(it.one, it.a->addr, 0, 0);
	node_send(it.one, POLICY_CHAIN_GONE, &(struct policy_number){2}, 4);
	node_send(it.one, POLICY_SET_GONE, &(struct policy_number){1}, 4);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.b, it.a, PORT, true);
}

/* A pod may reach its own node, itself, and what its rules name. */
ATF_TC_WITHOUT_HEAD(egress);
ATF_TC_BODY(egress, tc)
{
	struct cluster it = cluster_new();
	struct policy_rule rules[] = {
	    {.peers = 1}, {.protocol = IPPROTO_TCP, .servers = 2}};
	struct attempt named = {.from = it.a, .addr = it.c->addr, .port = PORT};

	cluster_start(&it);
	node_begin(it.one, false);
	node_set(it.one, 1, POLICY_NETWORKS);
	node_set(it.one, 2, POLICY_ADDRESS_PORTS);
	node_member(it.one, 1, it.b->addr, it.b->addr, 0, false);
	node_member(it.one, 1, 0x0b000000, UINT32_MAX, 0, false);
	node_member(it.one, 2, it.c->addr, it.c->addr, OTHER_PORT, false);
	node_chain(it.one, 1, true, rules, 2);
	node_isolate(it.one, it.a->addr, 0, 1);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.a, it.b, PORT, true);
	require(&it, it.b, it.a, PORT, true);
	require(&it, it.c, it.a, PORT, true);
	require(&it, it.a, &it.one->self, PORT, true);
	require(&it, it.a, &it.two->self, PORT, false);
	ATF_CHECK_EQ(0, attempts_run(it.net, &named, 1));
	named.port = OTHER_PORT;
	named.allowed = true;
	ATF_CHECK_EQ(0, attempts_run(it.net, &named, 1));
}

/*
 * Until the kube process has sent the policies, pods can reach only their own
 * node. If the netcfg process restarts, the old rules stay in force until the
 * kube process has sent the policies again.
 */
ATF_TC_WITHOUT_HEAD(restart);
ATF_TC_BODY(restart, tc)
{
	struct cluster it = cluster_new();

	node_enforce(it.one);
	NET_WAIT(10, (node_read(it.one), it.one->state.closed));
	require(&it, it.a, it.b, PORT, false);
	require(&it, it.c, it.b, PORT, false);
	require(&it, it.a, &it.two->self, PORT, false);
	require(&it, it.a, &it.one->self, PORT, true);
	require(&it, &it.one->self, it.b, PORT, true);
	node_begin(it.one, true);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.a, it.b, PORT, true);
	require(&it, it.b, it.a, PORT, false);

	node_cease(it.one);
	node_enforce(it.one);
	require(&it, it.a, it.b, PORT, true);
	require(&it, it.b, it.a, PORT, false);
	node_begin(it.one, true);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.b->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.a, it.b, PORT, false);
	require(&it, it.b, it.a, PORT, true);
	ATF_CHECK_EQ(0,
	    net_try(it.one->self.ns,
		"test $(nft list tables inet | grep -c network-policy) = 1"));
}

/* The daemon restores rules that another program removes or changes. */
ATF_TC_WITHOUT_HEAD(flushed);
ATF_TC_BODY(flushed, tc)
{
	static const char *const commands[] = {"nft flush ruleset",
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft flush map inet $t ingress"};
	struct cluster it = cluster_new();

	cluster_start(&it);
	node_begin(it.one, false);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	for (uint32_t i = 0; i < 2; i++) {
		net_run(it.one->self.ns, "%s", commands[i]);
		NET_WAIT(10, (node_read(it.one), it.one->state.restored > i));
		require(&it, it.b, it.a, PORT, false);
		require(&it, it.a, it.b, PORT, true);
	}
	/*
	 * Remove the rules. The kernel refuses to remove a rule that does not
	 * exist, so this also checks that netcfg has restored them.
	 */
	node_begin(it.one, false);
	node_isolate(it.one, it.a->addr, 0, 0);
	node_send(it.one, POLICY_CHAIN_GONE, &(struct policy_number){1}, 4);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.b, it.a, PORT, true);
	node_read(it.one);
	ATF_CHECK_EQ(0, it.one->state.refused);
}

/*
 * If the kernel drops messages about changed rules, the daemon makes its rules
 * again, because another program may have changed them. It does not report a
 * change, because it cannot know whether there was one.
 */
ATF_TC_WITHOUT_HEAD(lost_messages);
ATF_TC_BODY(lost_messages, tc)
{
	struct cluster it = cluster_new();

	cluster_start(&it);
	node_begin(it.one, false);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	net_lose_messages(it.one->self.ns, it.one->pid, "many",
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft flush map inet $t ingress");
	NET_WAIT(60,
	    net_try(it.one->self.ns,
		"nft list ruleset | grep -A5 'map ingress' | grep -q 10.32") ==
		0);
	require(&it, it.b, it.a, PORT, false);
	require(&it, it.a, it.b, PORT, true);
	node_read(it.one);
	ATF_CHECK_EQ(0, it.one->state.restored);
}

/*
 * Even while another program keeps changing the rules, the policies that the
 * kube process sends take effect.
 */
ATF_TC_WITHOUT_HEAD(disputed);
ATF_TC_BODY(disputed, tc)
{
	struct cluster it = cluster_new();
	pid_t pid;

	cluster_start(&it);
	if ((pid = net_fork()) == 0) {
		net_enter(it.one->self.ns);
		execlp("sh", "sh", "-c",
		    "t=weaved-weave-network-policy; while sleep 0.2; do "
		    "for i in 1 2; do nft \"add chain inet $t-$i other; "
		    "delete chain inet $t-$i other\" 2>/dev/null; done; done",
		    NULL);
		_exit(1);
	}
	NET_WAIT(20, (node_read(it.one), it.one->state.restored > 0));
	/*
	 * These 50 changes take longer than the 0.2 s for which the other
	 * program sleeps. So the other program changes the rules in the
	 * meantime.
	 */
	for (int i = 0; i < 50; i++) {
		node_begin(it.one, true);
		node_chain(it.one, 1, false, NULL, 0);
		node_isolate(it.one, it.a->addr, 1, 0);
		ATF_REQUIRE_EQ(0, node_commit(it.one));
	}
	require(&it, it.b, it.a, PORT, false);
	kill(pid, SIGKILL);
}

/*
 * Removes the rules that block new connections of all pods, waits until netcfg
 * has restored them, and removes them again. This time netcfg waits for
 * DISPUTE_MS, one second, before it restores them.
 */
static void
flush_closed(struct cluster *it)
{
	node_enforce(it->one);
	NET_WAIT(10, (node_read(it->one), it->one->state.closed));
	net_run(it->one->self.ns, "nft flush ruleset");
	NET_WAIT(10,
	    net_try(it->one->self.ns,
		"nft list tables inet | grep -q network-policy") == 0);
	net_run(it->one->self.ns, "nft flush ruleset");
}

/*
 * Another program has removed the rules that block new connections of all pods.
 * Before netcfg restores these rules, the first policies come. From then on,
 * netcfg must enforce the policies, and no longer block all pods.
 */
ATF_TC_WITHOUT_HEAD(flushed_first);
ATF_TC_BODY(flushed_first, tc)
{
	struct cluster it = cluster_new();

	flush_closed(&it);
	node_begin(it.one, true);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.b, it.a, PORT, false);
	require(&it, it.a, it.b, PORT, true);
}

/*
 * Until the first policies come, netcfg blocks new connections of all pods.
 * Another program has removed the rules that do so. Before netcfg restores
 * them, it learns that the kube process has no right to read policies. As no
 * policies will come then, netcfg must not block the pods again.
 */
ATF_TC_WITHOUT_HEAD(flushed_forbidden);
ATF_TC_BODY(flushed_forbidden, tc)
{
	struct cluster it = cluster_new();

	flush_closed(&it);
	node_send(it.one, POLICY_FORBIDDEN, NULL, 0);
	NET_WAIT(10, (node_read(it.one), !it.one->state.closed));
	/*
	 * If netcfg wrongly blocked the pods again, it would do so within a
	 * second. Wait a little longer than that.
	 */
	usleep(1200000);
	require(&it, it.a, it.b, PORT, true);
}

/*
 * Takes the place of the host's kube process, and returns its pipe to the
 * netcfg process. The kube process has four pipes, in no certain order.
 */
static struct node
kube_take_over(struct host *host, struct takeover *kube)
{
	struct stat pipe;

	NET_WAIT(60,
	    process_descriptors(host_process(host, "kube"), "socket:") >= 4);
	*kube = takeover_begin(host_process(host, "kube"));
	for (size_t i = 0; i < kube->nothers; i++)
		if (fstat(imsgbuf_fd(kube->others[i]), &pipe) == 0 &&
		    net_try(host->ns, "ss -Hxp | grep pid=%d, | grep -qw %lu",
			host_process(host, "netcfg"),
			(unsigned long)pipe.st_ino) == 0)
			return (struct node){.pipe = kube->others[i]};
	atf_tc_fail("no pipe to netcfg");
}

/* Isolates this pod and no other. */
static void
isolate_alone(struct node *node, const struct pod *pod)
{
	uint32_t addr;

	ATF_REQUIRE(ipv4_parse(pod->address, &addr));
	node_begin(node, true);
	node_chain(node, 1, false, NULL, 0);
	node_isolate(node, addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(node));
}

static bool
has_table(const struct host *host)
{
	return net_try(host->ns,
		   "nft list tables inet | grep -q network-policy") == 0;
}

/*
 * The test takes the place of the kube process and sends policies to the netcfg
 * process, which can enforce them in spite of its sandbox. The rules stay in
 * force when netcfg or the daemon ends. They are removed when a daemon starts
 * that expects no policies.
 */
ATF_TC_WITHOUT_HEAD(daemon);
ATF_TC_BODY(daemon, tc)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct takeover kube;
	struct node node;
	struct pod *other;
	pid_t netcfg;

	pair_option_all(&pair);
	pair_start(&pair, PAIR_MTU);
	other = net_pod(pair.a, PAIR_MTU);
	NET_WAIT(20, pod_pings(other, pair.x, 56));
	node = kube_take_over(pair.a, &kube);
	isolate_alone(&node, pair.x);
	ATF_CHECK(!pod_pings(other, pair.x, 56));
	ATF_CHECK(!pod_pings(pair.y, pair.x, 56));
	ATF_CHECK(pod_pings(pair.x, pair.y, 56));

	netcfg = host_process(pair.a, "netcfg");
	kill(netcfg, SIGKILL);
	NET_WAIT(20,
	    host_process(pair.a, "netcfg") > 0 &&
		host_process(pair.a, "netcfg") != netcfg);
	ATF_CHECK(!pod_pings(pair.y, pair.x, 56));
	takeover_end(&kube);
	host_stop(pair.a);
	ATF_CHECK(!pod_pings(other, pair.x, 56));

	/*
	 * A daemon that does not expect policies removes the rules, which opens
	 * the pods. It also removes a table that was only partly built.
	 */
	net_run(pair.a->ns,
	    "for t in weaved-weave-network-policy-1 weaved-weave-network-policy-2; do "
	    "nft add table inet $t && nft add chain inet $t refuse; done");
	host_option(pair.a, "expect-npc", "no");
	host_start(pair.a);
	NET_WAIT(20, pod_pings(other, pair.x, 56));
	ATF_CHECK(!has_table(pair.a));
}

ATF_TC_WITHOUT_HEAD(reset);
ATF_TC_BODY(reset, tc)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct takeover kube;
	struct node node;
	char out[1024];

	pair_option_all(&pair);
	pair_start(&pair, PAIR_MTU);
	node = kube_take_over(pair.a, &kube);
	isolate_alone(&node, pair.x);
	ATF_CHECK(has_table(pair.a));
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(pair.a, out, sizeof(out), "reset"), "%s", out);
	ATF_CHECK(!has_table(pair.a));
}

/* Starts a host on which the test takes the place of the kube process. */
static struct host *
host_with_policies(struct takeover *kube, struct node *node)
{
	const struct imsg_kube_member alone = {.nodes = 1, .list = "1"};
	struct host *host = net_host(net_new(NET_PLAIN));

	host_option(host, "ipalloc-range", "10.32.0.0/24");
	host_option(host, "ipalloc-init", "consensus=1");
	host_option(host, "kubernetes", "yes");
	host_option(host, "kubernetes-api", "127.0.0.1:6443");
	host_option(host, "kubernetes-account", "%s", host->directory);
	host_option(host, "expect-npc", "yes");
	host_option(host, "guard", "yes");
	host_start(host);
	*node = kube_take_over(host, kube);
	/* IPAM waits for this message from the kube process. */
	takeover_send(kube->parent, IMSG_KUBE_MEMBER, &alone, sizeof(alone));
	return host;
}

/*
 * A new pod is blocked before it gets an interface, and stays blocked until the
 * kube process has decided about it. A container that is not a pod of
 * Kubernetes is not blocked.
 */
ATF_TC_WITHOUT_HEAD(new_pod);
ATF_TC_BODY(new_pod, tc)
{
	struct pod *x, *y, *z;
	struct takeover kube;
	struct policy_number known;
	struct node node;
	struct host *host = host_with_policies(&kube, &node);

	x = cni_pod(host, "c1");
	isolate_alone(&node, x);
	y = cni_pod_named(host, "c2", "y");
	z = cni_pod(host, "c3");
	ATF_CHECK(!pod_pings(y, z, 56));
	ATF_CHECK(!pod_pings(z, y, 56));
	ATF_CHECK(pod_pings(x, z, 56));
	ATF_CHECK_EQ(0,
	    net_try(host->ns, "ping -q -c 1 -W 5 %s >/dev/null", y->address));
	/* Pod y stays blocked even when all rules are replaced. */
	isolate_alone(&node, x);
	ATF_CHECK(!pod_pings(z, y, 56));
	ATF_REQUIRE(ipv4_parse(y->address, &known.number));
	node_begin(&node, false);
	node_send(&node, POLICY_KNOWN, &known, sizeof(known));
	ATF_REQUIRE_EQ(0, node_commit(&node));
	ATF_CHECK(pod_pings(z, y, 56));
	ATF_CHECK(pod_pings(y, z, 56));
}

/*
 * The address of a new pod is blocked until the kube process decides about the
 * pod. If the pod ends before that, a container outside Kubernetes that gets
 * the address next is not blocked.
 */
ATF_TC_WITHOUT_HEAD(address_returns);
ATF_TC_BODY(address_returns, tc)
{
	struct cni_call call = {.command = "DEL",
	    .container = "c2",
	    .ifname = "eth0",
	    .conf = CNI_CONF,
	    .more = {"CNI_ARGS=K8S_POD_NAMESPACE=shop;K8S_POD_NAME=y"}};
	struct pod *x, *y, *next;
	struct takeover kube;
	struct node node;

	call.host = host_with_policies(&kube, &node);
	x = cni_pod(call.host, "c1");
	isolate_alone(&node, x);
	y = cni_pod_named(call.host, "c2", "y");
	ATF_CHECK(!pod_pings(x, y, 56));
	call.netns = cni_netns(y->ns);
	ATF_REQUIRE_EQ(0, cni_run(&call)->status);
	/* The same container id gets the same address again. */
	next = cni_pod(call.host, "c2");
	ATF_CHECK_STREQ(y->address, next->address);
	ATF_CHECK(pod_pings(x, next, 56));
}

/*
 * A new pod gets the address of a pod that ended while the kube process was
 * restarting. It stays blocked until the kube process decides about this pod.
 */
ATF_TC_WITHOUT_HEAD(old_address_returns);
ATF_TC_BODY(old_address_returns, tc)
{
	struct cni_call call = {.command = "DEL",
	    .container = "c1",
	    .ifname = "eth0",
	    .conf = CNI_CONF};
	struct policy_begin begin = {.whole = 1, .awaited = 1};
	struct policy_number known = {0};
	struct pod *x, *y, *next;
	struct takeover kube;
	struct node node;

	call.host = host_with_policies(&kube, &node);
	x = cni_pod(call.host, "c1");
	y = cni_pod(call.host, "c2");
	isolate_alone(&node, x);
	call.netns = cni_netns(x->ns);
	ATF_REQUIRE_EQ(0, cni_run(&call)->status);
	begin.serial = ++node.serial;
	node_send(&node, POLICY_BEGIN, &begin, sizeof(begin));
	ATF_REQUIRE_EQ(0, node_commit(&node));
	next = cni_pod_named(call.host, "c1", "next");
	ATF_CHECK_STREQ(x->address, next->address);
	for (int i = 0; i < 2; i++) {
		ATF_CHECK(!pod_pings(y, next, 56));
		node_begin(&node, false);
		node_send(&node, POLICY_KNOWN, &known, sizeof(known));
		ATF_REQUIRE_EQ(0, node_commit(&node));
		ATF_REQUIRE(ipv4_parse(next->address, &known.number));
	}
	ATF_CHECK(pod_pings(y, next, 56));
}

/* Refused connections are listed and counted. */
ATF_TC_WITHOUT_HEAD(denied);
ATF_TC_BODY(denied, tc)
{
	struct cluster it = cluster_new();

	cluster_start(&it);
	node_begin(it.one, false);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	node_ask_denied(it.one);
	ATF_CHECK_EQ(0, it.one->ndenied);
	require(&it, it.c, it.a, PORT, false);
	node_ask_denied(it.one);
	ATF_REQUIRE_EQ_MSG(2, it.one->ndenied, "%zu", it.one->ndenied);
	for (size_t i = 0; i < 2; i++) {
		ATF_CHECK_EQ(it.c->addr, ipaddr_ipv4(it.one->denied[i].client));
		ATF_CHECK_EQ(it.a->addr, ipaddr_ipv4(it.one->denied[i].server));
		ATF_CHECK_EQ(PORT, it.one->denied[i].port);
		ATF_CHECK(it.one->denied[i].packets > 0);
		ATF_CHECK(it.one->denied[i].ago < 60);
	}
	ATF_CHECK_EQ(IPPROTO_TCP + IPPROTO_UDP,
	    it.one->denied[0].protocol + it.one->denied[1].protocol);
	NET_WAIT(20, (node_read(it.one), it.one->state.blocked >= 2));
}

struct flow {
	int client, server;
};

/* Opens an unused port on the station "to", and connects "from" to it. */
static struct flow
flow_open(const struct cluster *it, const struct station *from,
    const struct station *to, int type)
{
	static uint16_t port = 20000;
	const struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_port = htons(++port),
	    .sin_addr.s_addr = htonl(to->addr)};
	struct flow flow;
	int s = traffic_socket(it->net, to->ns, AF_INET, type, 0);

	flow.client = traffic_socket(it->net, from->ns, AF_INET, type, 0);
	ATF_REQUIRE(bind(s, (const struct sockaddr *)&sin, sizeof(sin)) == 0);
	ATF_REQUIRE(type == SOCK_DGRAM || listen(s, 1) == 0);
	ATF_REQUIRE(connect(flow.client, (const struct sockaddr *)&sin,
			sizeof(sin)) == 0);
	flow.server = type == SOCK_DGRAM ? s : accept(s, NULL, NULL);
	ATF_REQUIRE(flow.server != -1);
	return flow;
}

static bool
flow_passes(const struct flow *flow)
{
	char byte = 0;

	ATF_REQUIRE(send(flow->client, &byte, 1, 0) == 1);
	let_packets_pass();
	return recv(flow->server, &byte, 1, MSG_DONTWAIT) == 1;
}

/*
 * A changed policy also applies to established connections. A connection that
 * is now forbidden stops at its next packet, and continues if it is soon
 * allowed again.
 */
ATF_TC_WITHOUT_HEAD(established);
ATF_TC_BODY(established, tc)
{
	const struct policy_rule rule = {.peers = 1};
	struct cluster it = cluster_new();
	struct flow flows[4];
	char byte;

	cluster_start(&it);
	node_begin(it.one, false);
	node_set(it.one, 1, POLICY_ADDRESSES);
	node_member(it.one, 1, it.b->addr, it.b->addr, 0, false);
	node_member(it.one, 1, it.c->addr, it.c->addr, 0, false);
	node_chain(it.one, 1, false, &rule, 1);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	flows[0] = flow_open(&it, it.b, it.a, SOCK_DGRAM);
	flows[1] = flow_open(&it, it.b, it.a, SOCK_STREAM);
	flows[2] = flow_open(&it, it.c, it.a, SOCK_DGRAM);
	flows[3] = flow_open(&it, it.c, it.a, SOCK_STREAM);
	for (int i = 0; i < 4; i++)
		ATF_CHECK(flow_passes(&flows[i]));
	node_begin(it.one, false);
	node_member(it.one, 1, it.b->addr, it.b->addr, 0, true);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	for (int i = 0; i < 4; i++)
		ATF_CHECK_EQ_MSG(i > 1, flow_passes(&flows[i]), "flow %d", i);
	node_begin(it.one, false);
	node_member(it.one, 1, it.b->addr, it.b->addr, 0, false);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	ATF_CHECK(flow_passes(&flows[0]));
	/* TCP sends the refused byte again. */
	ATF_CHECK_EQ(1, recv(flows[1].server, &byte, 1, 0));
}

/* Starts a process that sends numbered datagrams until it is killed. */
static pid_t
stream_start(const struct flow *flow)
{
	pid_t pid = net_fork();

	if (pid > 0)
		return pid;
	for (uint32_t number = 0;; number++) {
		send(flow->client, &number, sizeof(number), 0);
		usleep(500);
	}
}

/* Reads what has come. Fails if a datagram is missing. */
static void
stream_check(const struct flow *flow, uint32_t *next)
{
	uint32_t number;

	while (recv(flow->server, &number, sizeof(number), MSG_DONTWAIT) ==
	    sizeof(number)) {
		ATF_REQUIRE_EQ_MSG(*next, number,
		    "datagrams %u to %u are missing", *next, number - 1);
		*next = number + 1;
	}
}

/* Makes a change that still lets pod b send to pod a. */
static void
disturb(struct cluster *it, uint32_t i)
{
	const struct policy_rule rule = {.peers = 1};

	if (i % 30 == 29) {
		node_cease(it->one);
		node_enforce(it->one);
	}
	if (i % 50 == 10)
		net_run(it->one->self.ns, "nft flush ruleset");
	node_begin(it->one, i % 10 == 9);
	if (i % 10 == 9) {
		node_set(it->one, 1, POLICY_ADDRESSES);
		node_member(it->one, 1, it->b->addr, it->b->addr, 0, false);
	}
	/* Replace the chain with a new one that has the same rule. */
	node_chain(it->one, i + 2, false, &rule, 1);
	node_isolate(it->one, it->a->addr, i + 2, 0);
	if (i % 10 != 9)
		node_send(it->one, POLICY_CHAIN_GONE,
		    &(struct policy_number){i + 1}, 4);
	node_member(it->one, 1, i + 1, i + 1, 0, false);
	ATF_REQUIRE_EQ(0, node_commit(it->one));
}

/*
 * Constant traffic that the policies allow loses no packet when the policies
 * change, when netcfg restarts, or when somebody removes the rules.
 */
ATF_TC_WITHOUT_HEAD(undisturbed);
ATF_TC_BODY(undisturbed, tc)
{
	const struct policy_rule rule = {.peers = 1};
	struct cluster it = cluster_new();
	uint32_t next = 0, before;
	struct flow flow;
	pid_t sender;

	cluster_start(&it);
	node_begin(it.one, false);
	node_set(it.one, 1, POLICY_ADDRESSES);
	node_member(it.one, 1, it.b->addr, it.b->addr, 0, false);
	node_chain(it.one, 1, false, &rule, 1);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	flow = flow_open(&it, it.b, it.a, SOCK_DGRAM);
	sender = stream_start(&flow);
	for (uint32_t i = 0; i < 100; i++) {
		disturb(&it, i);
		before = next;
		NET_WAIT(10, (stream_check(&flow, &next), next > before));
	}
	kill(sender, SIGKILL);
	printf("%u datagrams\n", next);
}

/*
 * If the kernel refuses a change, because the change removes something that is
 * already gone, the netcfg process replaces all rules. It reports the refusal
 * to the kube process, which need not do anything.
 */
ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
{
	struct cluster it = cluster_new();

	it.one->deaf = true;
	cluster_start(&it);
	node_begin(it.one, false);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	node_isolate(it.one, it.b->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	net_run(it.one->self.ns,
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft flush map inet $t ingress");
	require(&it, it.c, it.b, PORT, true);
	node_begin(it.one, false);
	node_isolate(it.one, it.a->addr, 0, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	ATF_CHECK_EQ(1, it.one->state.refused);
	ATF_CHECK_EQ(1, it.one->state.enforced);
	require(&it, it.c, it.a, PORT, true);
	require(&it, it.c, it.b, PORT, false);
}

/*
 * At its start, netcfg blocks new connections of all pods until it gets
 * policies. If the API server does not let the kube process read policies,
 * netcfg ends this block. Policies that netcfg has already received stay in
 * force.
 */
ATF_TC_WITHOUT_HEAD(forbidden);
ATF_TC_BODY(forbidden, tc)
{
	struct cluster it = cluster_new();

	node_enforce(it.one);
	NET_WAIT(10, (node_read(it.one), it.one->state.closed));
	node_send(it.one, POLICY_FORBIDDEN, NULL, 0);
	NET_WAIT(10, (node_read(it.one), !it.one->state.closed));
	require(&it, it.a, it.b, PORT, true);
	node_begin(it.one, true);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.b->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	node_send(it.one, POLICY_FORBIDDEN, NULL, 0);
	node_ask_denied(it.one);
	require(&it, it.a, it.b, PORT, false);
}

/*
 * No policy names the IPv6 addresses of pods. On a node with isolated pods, all
 * IPv6 connections between pods are blocked, so that none can get around the
 * policies.
 */
ATF_TC_WITHOUT_HEAD(ipv6);
ATF_TC_BODY(ipv6, tc)
{
	/* The guard would refuse addresses that the pods give themselves. */
	struct cluster it = cluster_make(false);
	const struct station *pods[] = {it.a, it.b, it.c};
	struct sockaddr_in6 to = {
	    .sin6_family = AF_INET6, .sin6_port = htons(PORT + 1)};
	int client, server;
	char byte = 0;

	for (int i = 0; i < 3; i++)
		net_run(pods[i]->ns,
		    "sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0 && "
		    "ip address add fd00::%d/64 dev eth0 nodad",
		    i + 1);
	ATF_REQUIRE(inet_pton(AF_INET6, "fd00::1", &to.sin6_addr) == 1);
	server = traffic_socket(it.net, it.a->ns, AF_INET6, SOCK_DGRAM, 0);
	client = traffic_socket(it.net, it.c->ns, AF_INET6, SOCK_DGRAM, 0);
	ATF_REQUIRE(bind(server, (struct sockaddr *)&to, sizeof(to)) == 0);
	ATF_REQUIRE(connect(client, (struct sockaddr *)&to, sizeof(to)) == 0);
	cluster_start(&it);
	NET_WAIT(10,
	    send(client, &byte, 1, 0) == 1 &&
		(let_packets_pass(),
		    recv(server, &byte, 1, MSG_DONTWAIT) == 1));
	node_begin(it.one, false);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	while (recv(server, &byte, 1, MSG_DONTWAIT) == 1)
		;
	ATF_REQUIRE(send(client, &byte, 1, 0) == 1);
	let_packets_pass();
	ATF_CHECK_EQ(-1, recv(server, &byte, 1, MSG_DONTWAIT));
	/* Pods that are not isolated still answer ICMPv6. */
	net_run(it.c->ns, "ping -q -c 1 -W 10 fd00::2 >/dev/null");
	ATF_CHECK(
	    net_try(it.c->ns, "ping -q -c 1 -W 1 fd00::1 >/dev/null") != 0);
}

/* A reload starts or stops the enforcement if "expect-npc" has changed. */
ATF_TC_WITHOUT_HEAD(reloaded);
ATF_TC_BODY(reloaded, tc)
{
	static const char *const values[] = {"no", "yes", "no"};
	struct pair pair = pair_new(NET_ENCRYPTED);
	char file[256], text[1024], out[1024];

	snprintf(file, sizeof(file), "%s/reloaded.conf", pair.a->directory);
	kubeapi_option(kubeapi_new(pair.b), pair.a);
	for (int i = 0; i < 3; i++) {
		snprintf(text, sizeof(text), "expect-npc: %s\n", values[i]);
		net_write_file(file, text);
		if (i == 0) {
			pair.a->file = file;
			pair_start(&pair, PAIR_MTU);
		} else
			ATF_REQUIRE_EQ_MSG(0,
			    host_ctl(pair.a, out, sizeof(out), "reload"), "%s",
			    out);
		NET_WAIT(20, has_table(pair.a) == (i == 1));
	}
	NET_WAIT(20, pod_pings(pair.x, pair.y, 56));
}

/*
 * The daemon turns on the kernel setting that lets firewall rules see packets
 * between pods of one host. If it cannot, it warns.
 */
ATF_TC_WITHOUT_HEAD(bypassed);
ATF_TC_BODY(bypassed, tc)
{
	static const char setting[] = "net.bridge.bridge-nf-call-iptables";
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_option_all(&pair);
	net_run(pair.a->ns, "sysctl -qw %s=0", setting);
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(
	    20, net_try(pair.a->ns, "test $(sysctl -n %s) = 1", setting) == 0);
	ATF_CHECK(!host_has_cause(pair.a, CAUSE_POLICIES_BYPASSED));
	host_stop(pair.a);
	net_enter(pair.a->ns);
	ATF_REQUIRE(
	    mount("tmpfs", "/proc/sys/net/bridge", "tmpfs", 0, NULL) == 0);
	net_leave(pair.net);
	host_start(pair.a);
	NET_WAIT(20, host_has_cause(pair.a, CAUSE_POLICIES_BYPASSED));
}

static bool
status_has(struct host *host, const char *text)
{
	char out[8192];

	ATF_REQUIRE_EQ(0, host_ctl(host, out, sizeof(out), "status"));
	return strstr(out, text) != NULL;
}

/*
 * Status and doctor warn while the kernel refuses the table for broadcasts and
 * VLAN tags. Here it does so because another program owns that table.
 */
ATF_TC_WITHOUT_HEAD(ports_refused);
ATF_TC_BODY(ports_refused, tc)
{
	static const char warning[] = "broadcasts, multicasts";
	struct pair pair = pair_new(NET_ENCRYPTED);
	FILE *owner;

	net_enter(pair.a->ns);
	owner = popen("exec nft -i >/dev/null", "we");
	net_leave(pair.net);
	ATF_REQUIRE(owner != NULL);
	fputs("add table bridge weaved-weave-network-ports { flags owner; }\n",
	    owner);
	fflush(owner);
	NET_WAIT(10,
	    net_try(pair.a->ns, "nft list ruleset | grep -q 'flags owner'") ==
		0);
	pair_option_all(&pair);
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(20, status_has(pair.a, warning));
	ATF_CHECK(host_doctor_says(pair.a, warning));
	fputs("quit\n", owner);
	pclose(owner);
	NET_WAIT(20, !status_has(pair.a, warning));
}

/*
 * If netcfg blocks a new pod, the pod stays blocked after a restart of netcfg.
 * The block also stops packets that the kernel's connection tracking ignores.
 */
ATF_TC_WITHOUT_HEAD(waiting);
ATF_TC_BODY(waiting, tc)
{
	struct cluster it = cluster_new();
	struct policy_number known = {it.a->addr};

	cluster_start(&it);
	node_cease(it.one);
	net_run(it.one->self.ns,
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft add element inet $t waiting { 10.32.1.9, 10.32.1.1 }");
	node_enforce(it.one);
	node_begin(it.one, true);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.b, it.a, PORT, false);
	require(&it, it.a, it.c, PORT, false);
	require(&it, it.b, it.c, PORT, true);
	net_run(it.one->self.ns,
	    "nft 'add table ip other; add chain ip other untracked "
	    "{ type filter hook prerouting priority raw; }; "
	    "add rule ip other untracked notrack'");
	require(&it, it.b, it.a, PORT, false);
	require(&it, it.a, it.c, PORT, false);
	node_begin(it.one, false);
	node_send(it.one, POLICY_KNOWN, &known, sizeof(known));
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.b, it.a, PORT, true);
}

/*
 * After a restart, the kube process does not know a new pod's address until the
 * API server reports it. Until then, the kube process cannot send the pod's
 * rules, so netcfg blocks the pod.
 */
ATF_TC_WITHOUT_HEAD(unreported);
ATF_TC_BODY(unreported, tc)
{
	struct cluster it = cluster_new();
	const struct policy_number a = {it.a->addr}, b = {it.b->addr};
	struct policy_begin begin = {.whole = 1, .awaited = 1};

	cluster_start(&it);
	node_begin(it.one, false);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	node_isolate(it.one, it.b->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	node_cease(it.one);
	node_enforce(it.one);
	/* No policy selects pod b any more. */
	begin.serial = ++it.one->serial;
	node_send(it.one, POLICY_BEGIN, &begin, sizeof(begin));
	node_send(it.one, POLICY_KNOWN, &b, sizeof(b));
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.c, it.a, PORT, false);
	require(&it, it.c, it.b, PORT, true);
	node_begin(it.one, false);
	node_send(it.one, POLICY_KNOWN, &a, sizeof(a));
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.c, it.a, PORT, true);
}

/*
 * If a pod has gone while the kube process restarted, its address is blocked
 * only until the kube process knows the addresses of all pods. Until then, the
 * address also stays blocked if netcfg restarts.
 */
ATF_TC_WITHOUT_HEAD(old_address);
ATF_TC_BODY(old_address, tc)
{
	const struct policy_begin begin = {1, .whole = 1, .awaited = 1};
	const struct policy_number all = {0};
	struct cluster it = cluster_new();

	cluster_start(&it);
	node_begin(it.one, false);
	node_chain(it.one, 1, false, NULL, 0);
	node_isolate(it.one, it.a->addr, 1, 0);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	it.one->serial = begin.serial;
	node_send(it.one, POLICY_BEGIN, &begin, sizeof(begin));
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.c, it.a, PORT, false);
	node_cease(it.one);
	/* netcfg blocks a new pod, b, when it gets its address. */
	net_run(it.one->self.ns,
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft add element inet $t waiting { 10.32.1.2 }");
	node_enforce(it.one);
	node_begin(it.one, true);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.c, it.a, PORT, false);
	require(&it, it.c, it.b, PORT, false);
	node_begin(it.one, false);
	node_send(it.one, POLICY_KNOWN, &all, sizeof(all));
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	require(&it, it.c, it.a, PORT, true);
	require(&it, it.c, it.b, PORT, false);
}

/* kube can cancel a change by beginning to send everything again. */
ATF_TC_WITHOUT_HEAD(cancelled);
ATF_TC_BODY(cancelled, tc)
{
	struct cluster it = cluster_new();

	cluster_start(&it);
	for (int whole = 0; whole < 2; whole++) {
		node_begin(it.one, whole != 0);
		node_chain(it.one, 9, false, NULL, 0);
		node_isolate(it.one, it.a->addr, 9, 0);
		node_begin(it.one, true);
		node_chain(it.one, 1, false, NULL, 0);
		node_isolate(it.one, it.b->addr, 1, 0);
		ATF_REQUIRE_EQ(0, node_commit(it.one));
		require(&it, it.c, it.a, PORT, true);
		require(&it, it.c, it.b, PORT, false);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, cancelled);
	ATF_TP_ADD_TC(tp, unreported);
	ATF_TP_ADD_TC(tp, old_address);
	ATF_TP_ADD_TC(tp, waiting);
	ATF_TP_ADD_TC(tp, refused);
	ATF_TP_ADD_TC(tp, forbidden);
	ATF_TP_ADD_TC(tp, ipv6);
	ATF_TP_ADD_TC(tp, reloaded);
	ATF_TP_ADD_TC(tp, bypassed);
	ATF_TP_ADD_TC(tp, ports_refused);
	ATF_TP_ADD_TC(tp, established);
	ATF_TP_ADD_TC(tp, undisturbed);
	ATF_TP_ADD_TC(tp, denied);
	ATF_TP_ADD_TC(tp, new_pod);
	ATF_TP_ADD_TC(tp, address_returns);
	ATF_TP_ADD_TC(tp, old_address_returns);
	ATF_TP_ADD_TC(tp, daemon);
	ATF_TP_ADD_TC(tp, reset);
	ATF_TP_ADD_TC(tp, open);
	ATF_TP_ADD_TC(tp, ingress);
	ATF_TP_ADD_TC(tp, egress);
	ATF_TP_ADD_TC(tp, restart);
	ATF_TP_ADD_TC(tp, flushed);
	ATF_TP_ADD_TC(tp, lost_messages);
	ATF_TP_ADD_TC(tp, disputed);
	ATF_TP_ADD_TC(tp, flushed_first);
	ATF_TP_ADD_TC(tp, flushed_forbidden);
	return atf_no_error();
}
