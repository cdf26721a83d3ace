/*
 * A new pod is blocked until the kube process has decided which policies apply
 * to it, and no longer.
 */
#include "common/addr.h"
#include "common/client/ctlip.h"
#include "regress/lib/clients/cni.h"
#include "regress/lib/kube/played_kube.h"
#include "regress/lib/kube/policy_scene.h"
#include "regress/lib/hosts/table_owner.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "weaved/weaved.h"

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
TEST(new_pod_waits_for_its_rules)
{
	struct pod *x, *y, *z;
	struct takeover kube;
	uint32_t addr, port;
	struct node node;
	struct host *host = host_with_policies(&kube, &node);

	x = cni_pod(host, "c1");
	isolate_alone(&node, x);
	y = cni_pod_named(host, "c2", "y");
	node_read(&node);
	port = node.new_port;
	z = cni_pod(host, "c3");
	ATF_CHECK(!pod_pings(y, z, 56));
	ATF_CHECK(!pod_pings(z, y, 56));
	ATF_CHECK(pod_pings(x, z, 56));
	ATF_CHECK_EQ(0,
	    net_try(host->ns, "ping -q -c 1 -W 5 %s >/dev/null", y->address));
	/* Pod y stays blocked even when all rules are replaced. */
	isolate_alone(&node, x);
	ATF_CHECK(!pod_pings(z, y, 56));
	ATF_REQUIRE(ipv4_parse(y->address, &addr));
	node_begin(&node, false);
	node_known(&node, addr);
	ATF_REQUIRE_EQ(0, node_commit(&node));
	ATF_CHECK_MSG(!pod_pings(z, y, 56), "the port is blocked, too");
	ATF_CHECK(!pod_pings(y, z, 56));
	node_begin(&node, false);
	node_known(&node, port);
	ATF_REQUIRE_EQ(0, node_commit(&node));
	ATF_CHECK(pod_pings(z, y, 56));
	ATF_CHECK(pod_pings(y, z, 56));
}

/*
 * The address of a new pod is blocked until the kube process decides about the
 * pod. If the pod ends before that, a container outside Kubernetes that gets
 * the address next is not blocked.
 */
TEST(reused_address_does_not_stay_blocked)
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
 * If netcfg blocks a new pod, the pod stays blocked after a restart of netcfg.
 * The block also stops packets that the kernel's connection tracking ignores.
 */
TEST(new_pod_stays_blocked_across_restart)
{
	struct scene it = scene_new();
	struct policy_number known = {it.a->addr};

	scene_start(&it);
	node_cease(it.one);
	net_run(it.one->self.ns,
	    "t=$(nft list tables inet | grep -o weaved.*) && "
	    "nft add element inet $t waiting { 10.32.1.9, 10.32.1.1 }");
	node_enforce(it.one);
	node_begin(it.one, true);
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	scene_require(&it, it.b, it.a, PORT, false);
	scene_require(&it, it.a, it.c, PORT, false);
	scene_require(&it, it.b, it.c, PORT, true);
	net_run(it.one->self.ns,
	    "nft 'add table ip other; add chain ip other untracked "
	    "{ type filter hook prerouting priority raw; }; "
	    "add rule ip other untracked notrack'");
	scene_require(&it, it.b, it.a, PORT, false);
	scene_require(&it, it.a, it.c, PORT, false);
	node_begin(it.one, false);
	node_send(it.one, POLICY_KNOWN, &known, sizeof(known));
	ATF_REQUIRE_EQ(0, node_commit(it.one));
	scene_require(&it, it.b, it.a, PORT, true);
}

/*
 * kube has decided about pod x, but the table with its rules is not in force
 * yet. So x stays blocked, also when the last other address stops waiting.
 */
TEST(pod_stays_blocked_during_rebuild)
{
	const uint32_t other = 0x0a2000f0;
	char why[CTLCLIENT_ERROR_MAX], path[256];
	struct ctlip_status status;
	struct ctlclient *daemon;
	struct takeover kube;
	struct node node;
	struct host *host = host_with_policies(&kube, &node);
	struct pod *x = cni_pod(host, "c1"), *y = cni_pod(host, "c2");
	uint32_t addr;
	FILE *owner;

	node_begin(&node, true);
	ATF_REQUIRE_EQ(0, node_commit(&node));
	ATF_REQUIRE(ipv4_parse(x->address, &addr));
	snprintf(path, sizeof(path), "%s/ctl", host->directory);
	daemon = ctlclient_open(path, "test", 60000, why);
	ATF_REQUIRE_MSG(daemon != NULL &&
		ctlip_status(daemon, &status, why) == 0 &&
		ctlip_set_open(daemon, addr, false, why) == 0 &&
		ctlip_set_open(daemon, other, false, why) == 0,
	    "%s", why);
	owner = table_own(host->net, host->ns,
	    net_try(host->ns, "nft list tables | grep -q policy-1") == 0
		? "inet weaved-weave-network-policy-2"
		: "inet weaved-weave-network-policy-1");
	node_begin(&node, true);
	node_chain(&node, 1, false, NULL, 0);
	node_isolate(&node, addr, 1, 0);
	node_known(&node, addr);
	ATF_REQUIRE(node_commit(&node) != 0);
	ATF_REQUIRE_EQ(0, ctlip_set_open(daemon, other, true, why));
	ATF_CHECK(!pod_pings(y, x, 56));
	pclose(owner);
	ctlclient_close(daemon);
}
