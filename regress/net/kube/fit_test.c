/*
 * The daemon fits the cluster that it is put into, or says why it does not: the
 * cluster's ranges, nodes of other kinds, and pods on another network.
 */
#include <stdio.h>
#include <string.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/hosts/ipv6.h"
#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"

static struct net *net;
static struct kubeapi *api;
static struct host *host;

static struct host *
add_node(void)
{
	struct host *node = net_host(net);
	char name[16];

	kubeapi_option(api, node);
	host_option(node, "ipalloc-range", "10.32.0.0/12");
	snprintf(name, sizeof(name), "host%d", node->number);
	kubeapi_node(api, name, node->address);
	net_run(node->ns, "sysctl -qw net.ipv4.ip_forward=1");
	return node;
}

static void
begin(void)
{
	net = net_new(NET_PLAIN);
	api = kubeapi_new(net_host(net));
	host = add_node();
}

static bool
is_well(void)
{
	return host_ctl(host, printed, sizeof(printed), "doctor") == 0;
}

static bool
starts(const char *service, const char *range)
{
	static char variable[96];

	snprintf(
	    variable, sizeof(variable), "KUBERNETES_SERVICE_HOST=%s", service);
	host->environment = variable;
	host_option(host, "ipalloc-range", "%s", range);
	host_launch(host);
	NET_WAIT(host_ended(host) != -1 || says(host, "status", "Version"));
	return host->pid != 0;
}

TEST(range_with_service_address_is_refused)
{
	begin();
	ATF_REQUIRE(!starts("10.43.0.1", "10.32.0.0/12"));
	ATF_CHECK(host_log_has(host,
	    "weaved: the Service address 10.43.0.1 is inside ipalloc-range 10.32.0.0/12"));
	ATF_REQUIRE(!starts("10.47.255.254", "10.32.0.0/12"));
	ATF_REQUIRE(!starts("fd00:32::a20:1", "10.32.0.0/12,fd00:32::/64"));
	/* Pods reach what is outside their subnet through the node. */
	host_option(host, "ipalloc-default-subnet", "10.42.0.0/16");
	ATF_REQUIRE(starts("10.43.0.1", "10.32.0.0/12"));
	NET_WAIT(says(host, "ip allocate x", "10.42."));
	NET_WAIT(is_well());
	host_stop(host);
	/* A node that has pods is not taken down. */
	ATF_REQUIRE(starts("10.42.7.1", "10.32.0.0/12"));
	NET_WAIT(host_doctor_says(host, "Service address 10.42.7.1"));
}

static void
set_cidrs(const char *json, const char *named)
{
	kubeapi_node_has(api, "host2", json);
	NET_WAIT(says(host, "doctor", named == NULL ? "podCIDR" : named) ==
	    (named != NULL));
	NET_WAIT(is_well());
}

#define CIDRS(list) "{\"spec\":{\"podCIDRs\":[" list "]}}"

/* This is only a note, because kube-proxy may not know the cluster's range. */
TEST(foreign_pod_cidr_is_a_note)
{
	begin();
	host_start(host);
	set_cidrs(CIDRS("\"10.244.1.0/24\""), "podCIDR 10.244.1.0/24");
	ATF_CHECK(strstr(printed, "IPVS") != NULL);
	ATF_CHECK(says(host, "status", "10.244.1.0/24"));
	set_cidrs(CIDRS("\"10.47.255.0/24\""), NULL);
	set_cidrs(CIDRS("\"10.48.0.0/24\""), "podCIDR 10.48.0.0/24");
	set_cidrs(CIDRS("\"garbage\",7"), NULL);
	kubeapi_node_has(
	    api, "host2", CIDRS("\"10.32.0.0/24\",\"fd00:1::/64\""));
	NET_WAIT(host_doctor_says(host, "this node has IPv6"));
}

TEST(missing_plugin_is_reported)
{
	begin();
	kubeapi_node_has(api, "host2",
	    "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"False\","
	    "\"message\":\"container runtime network not ready: "
	    "NetworkReady=false reason:NetworkPluginNotReady\"}]}}");
	host_start(host);
	NET_WAIT(host_doctor_says(host, "weave-cni"));
	kubeapi_node_has(api, "host2",
	    "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"False\","
	    "\"message\":\"PLEG is not healthy\"}]}}");
	NET_WAIT(is_well());
}

/* Nodes that cannot run weaved are not dialled, and IPAM waits for none. */
TEST(nodes_without_weaved_are_ignored)
{
	static const char *const nodes[][3] = {
	    {"windows", "10.77.0.80",
		"{\"metadata\":{\"labels\":{\"kubernetes.io/os\":\"windows\"}}}"},
	    {"virtual", "10.77.0.81",
		"{\"metadata\":{\"labels\":{\"kubernetes.io/os\":\"linux\",\"type\":\"virtual-kubelet\"}}}"},
	    {"fargate", "10.77.0.82",
		"{\"metadata\":{\"labels\":{\"eks.amazonaws.com/compute-type\":\"fargate\"}}}"},
	};

	begin();
	for (size_t i = 0; i < 3; i++) {
		kubeapi_node(api, nodes[i][0], nodes[i][1]);
		kubeapi_node_has(api, nodes[i][0], nodes[i][2]);
	}
	host_start(host);
	NET_WAIT(says(host, "status", "Status: ready"));
	ATF_CHECK(says(host, "ip allocate x", "10.32."));
	kubeapi_node_has(api, "windows",
	    "{\"metadata\":{\"labels\":{\"kubernetes.io/os\":\"linux\"}}}");
	NET_WAIT(says(host, "status targets", "10.77.0.80"));
	ATF_CHECK_STREQ("10.77.0.80\n", printed);
}

static void
list_pod(const char *name, const char *address)
{
	objects_put(kubeapi_objects(api), "pods",
	    json_pack("{s:{s:s, s:s}, s:{s:s}, s:{s:s, s:[{s:s}]}}", "metadata",
		"namespace", "shop", "name", name, "spec", "nodeName", "host2",
		"status", "phase", "Running", "podIPs", "ip", address));
}

/*
 * The pod "old" is like those that Weave Net attached: its port has no record.
 * The other network has given "stray" an address that one of our pods has, too.
 */
TEST(pods_of_other_network_are_named)
{
	struct pod *web, *old;

	begin();
	/* The pod comes first, so that the daemon finds its address in use. */
	net_run(host->ns, "ip link add weave up type bridge");
	old = net_pod(host, 1376);
	host_start(host);
	NET_WAIT(host_log_has(host, "to reach pods"));
	web = cni_pod_named(host, "c1", "web");
	ATF_REQUIRE(strcmp(old->address, web->address) != 0);
	list_pod("old", old->address);
	list_pod("web", web->address);
	list_pod("stray", web->address);
	NET_WAIT(host_doctor_says(host, "neither encrypted nor isolated"));
	ATF_CHECK(says(host, "status", "shop/stray (10.32."));
	ATF_CHECK_MSG(strstr(printed, " more;") == NULL, "%s", printed);
	ATF_CHECK(host_log_has(host, "shop/stray"));
	objects_delete(kubeapi_objects(api), "pods", "shop", "stray");
	NET_WAIT(is_well());
}

/* Without the right to list pods, a note says what weaved cannot know. */
TEST(unreadable_pods_are_a_note)
{
	begin();
	kubeapi_set_fault(api, KUBEAPI_FORBIDDEN);
	/* With the guard, the kube process would watch namespaces, too. */
	host_option(host, "guard", "no");
	host_start(host);
	NET_WAIT(says(host, "doctor", "does not let it list pods"));
	NET_WAIT(is_well());
	ATF_CHECK(!host_log_has(host, "cannot read"));
	kubeapi_set_fault(api, KUBEAPI_FINE);
	NET_WAIT(!says(host, "doctor", "list pods"));
}

/* Only the other node dials, so that its connection is listed as inbound. */
TEST(deleted_node_raises_no_warning)
{
	struct host *other;

	begin();
	host_start(host);
	NET_WAIT(says(host, "ip allocate x", "10.32."));
	other = add_node();
	net_run(other->ns,
	    "nft 'add table t; add chain t c { type filter hook input priority "
	    "0; }; add rule t c tcp dport 6783 reject with tcp reset'");
	host_start(other);
	NET_WAIT(host_connected(host, other));
	host_stop(other);
	NET_WAIT(!is_well());
	kubeapi_node(api, "host3", NULL);
	NET_WAIT(is_well());
}

/* With Kubernetes a node finishes by itself, so asking for that is no error. */
TEST(second_finish_is_no_error)
{
	net = net_new(NET_ENCRYPTED);
	api = kubeapi_new(net_host(net));
	host_start(host = add_node());
	ATF_CHECK_EQ_MSG(0,
	    host_ctl(host, printed, sizeof(printed), "password finish"), "%s",
	    printed);
}

/* The nodes' internal addresses lead nowhere. The status must not mind that. */
TEST(external_addresses_connect_nodes)
{
	static char json[2][256];
	struct host *nodes[2];

	begin();
	nodes[0] = host;
	nodes[1] = add_node();
	for (int i = 0; i < 2; i++) {
		snprintf(json[i], sizeof(json[i]),
		    "{\"status\":{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"192.168.%d.2\"},"
		    "{\"type\":\"ExternalIP\",\"address\":\"%s\"}]}}",
		    i, nodes[i]->address);
		kubeapi_node_has(api, i == 0 ? "host2" : "host3", json[i]);
	}
	host_start(nodes[0]);
	host_start(nodes[1]);
	NET_WAIT(host_connected(nodes[0], nodes[1]));
	for (int i = 0; i < 2; i++) {
		host = nodes[i];
		NET_WAIT(says(host, "status", "ok: 1 peer is connected"));
		NET_WAIT(says(host, "status targets", nodes[1 - i]->address));
	}
}

static bool
bridge_has(const char *addresses)
{
	return net_try(host->ns,
		   "ip -o address show weave scope global | awk '{ print $4 }' | "
		   "LC_ALL=C sort | xargs | grep -x '%s'",
		   addresses) == 0;
}

static void
restart_with(const char *range)
{
	host_stop(host);
	host_option(host, "ipalloc-range", "%s", range);
	host_start(host);
}

/*
 * The node's former address stays only as long as pods need it as their
 * gateway. The operator's address stays.
 */
TEST(old_gateway_stays_while_pods_need_it)
{
	int pod;

	begin();
	host_start(host);
	NET_WAIT(bridge_has("10.32.0.1/12"));
	ATF_REQUIRE(says(host, "expose 192.168.9.1/24", "192.168.9.1"));
	pod = net_namespace(net);
	net_run(host->ns, "%s -s %s/ctl attach %s", net_program("weavectl"),
	    host->directory, net_path(pod));
	restart_with("10.64.0.0/16");
	NET_WAIT(bridge_has("10.32.0.1/12 10.64.0.1/16 192.168.9.1/24"));
	NET_WAIT(says(host, "status", "previous ipalloc-range"));
	net_run(pod, "ping -c 1 -w 30 10.32.0.1 && ip link delete ethwe");
	NET_WAIT(bridge_has("10.64.0.1/16 192.168.9.1/24"));
	ATF_CHECK(!says(host, "status", "previous ipalloc-range"));
	restart_with("10.64.0.0/14");
	NET_WAIT(bridge_has("10.64.0.1/14 192.168.9.1/24"));
	restart_with("10.32.0.0/12");
	NET_WAIT(bridge_has("10.32.0.1/12 192.168.9.1/24"));
}

/* Each of the operator's addresses differs from a twin in one respect. */
#define OPERATORS "fd00:7::1/64 fd00:8::2/108"

TEST(new_prefix_replaces_only_our_addresses)
{
	int pod;

	begin();
	host_ipv6(host, false);
	host_option(host, "ipalloc-range", "10.32.0.0/12,fd00:1::/64");
	host_start(host);
	NET_WAIT(bridge_has("10.32.0.1/12 fd00:1::a20:1/108"));
	net_run(host->ns,
	    "for a in " OPERATORS "; do ip address add $a dev weave; done");
	pod = net_namespace(net);
	net_run(pod, "sysctl -qw net.ipv6.conf.default.disable_ipv6=0");
	net_run(host->ns, "%s -s %s/ctl attach %s", net_program("weavectl"),
	    host->directory, net_path(pod));
	restart_with("10.32.0.0/12,fd00:2::/64");
	NET_WAIT(says(host, "status", "keeps fd00:1::a20:1/108"));
	net_run(pod,
	    "ping -c 1 -w 30 fd00:1::a20:1 && "
	    "ip -6 address flush dev ethwe scope global");
	restart_with("10.32.0.0/12,fd00:2::/64");
	NET_WAIT(bridge_has("10.32.0.1/12 fd00:2::a20:1/108 " OPERATORS));
	NET_WAIT(!says(host, "status", "previous ipalloc-range"));
	net_run(pod, "ip link delete ethwe");
	restart_with("10.64.0.0/16,fd00:2::/64");
	NET_WAIT(bridge_has("10.64.0.1/16 fd00:2::a40:1/112 " OPERATORS));
	restart_with("fd00:3::/64");
	NET_WAIT(bridge_has("fd00:3::a20:1/108 " OPERATORS));
	restart_with("fd00:4::/64");
	NET_WAIT(bridge_has("fd00:4::a20:1/108 " OPERATORS));
}
