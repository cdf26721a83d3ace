/*
 * ClusterNetworkPolicies in a daemon, from a fake API server to the packet. The
 * pods shop/web and shop/db run on one node, which listens on port 6782.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define TIERS "clusternetworkpolicies"

static struct kubeapi *api;
static struct objects *objects;
static struct host *host;
static struct pod *web, *db;
static bool dual_stack; /* and with flows */

static void
list_pod(const char *name)
{
	objects_put(objects, "pods",
	    json_pack("{s:{s:s, s:s, s:{s:s}}, s:{s:s}}", "metadata",
		"namespace", "shop", "name", name, "labels", "app", name,
		"spec", "nodeName", "host2"));
}

static void
begin(bool defined)
{
	struct net *net = net_new(NET_PLAIN);

	api = kubeapi_new(net_host(net));
	objects = kubeapi_objects(api);
	objects_define_tiers(objects, defined);
	objects_put(objects, "namespaces",
	    json_pack("{s:{s:s}}", "metadata", "name", "shop"));
	host = net_host(net);
	kubeapi_option(api, host);
	kubeapi_node(api, "host2", host->address);
	host_option(host, "expect-npc", "yes");
	host_option(host, "guard", "no"); /* a Deny must hold by itself */
	host_option(host, "ipalloc-range", "10.32.0.0/24");
	if (dual_stack) {
		net_run(host->ns,
		    "sysctl -qw net.ipv6.conf.default.disable_ipv6=0");
		host_option(host, "ipalloc-range", "10.32.0.0/24,fd00:32::/64");
		host_option(host, "flows", "yes");
	}
	host_option(host, "metrics", "0.0.0.0:6782");
	host_start(host);
	NET_WAIT(kubeapi_has_bridge(api, "host2"));
	list_pod("web");
	web = cni_pod_named(host, "web", "web");
	list_pod("db");
	db = cni_pod_named(host, "db", "db");
	NET_WAIT(pod_sends_udp(web, db, 100));
}

/* Gives web one rule for egress. */
static void
put_fence(const char *action, const char *peer)
{
	objects_put(objects, TIERS,
	    json_pack(
		"{s:{s:s}, s:{s:s, s:i, s:{s:{s:{s:{s:s}}}}, s:[{s:s, s:s, s:[o]}]}}",
		"metadata", "name", "fence", "spec", "tier", "Admin",
		"priority", 1, "subject", "pods", "podSelector", "matchLabels",
		"app", "web", "egress", "name", "stop", "action", action, "to",
		json_loads(peer, 0, NULL)));
}

static bool
has_rule(const char *text)
{
	return net_try(host->ns, "nft list ruleset | grep -q '%s'", text) == 0;
}

/* The kind comes later. A Deny holds against a NetworkPolicy that allows. */
TEST(deny_beats_network_policy)
{
	begin(false);
	ATF_CHECK(
	    !has_rule("chain node") && !host_log_has(host, "answered 404"));
	objects_put(objects, "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:[{}], s:[{}]}}", "metadata",
		"namespace", "shop", "name", "open", "spec", "ingress",
		"egress"));
	put_fence("Deny", "{\"namespaces\":{}}");
	objects_define_tiers(objects, true);
	NET_WAIT(!pod_sends_udp(web, db, 100));
	ATF_CHECK(pod_sends_udp(db, web, 100));
	NET_WAIT(
	    says(host, "policy", "ClusterPolicies: 1 in the tier Admin, 0"));
	ATF_CHECK(says(host, "-j policy", "\"Admin\": 1"));
	ATF_CHECK(says(host, "policy explain shop/web shop/db:80",
	    "refused by egress rule 1 (stop) of the cluster policy fence, tier Admin"));
	ATF_CHECK(says(host, "-j policy explain shop/web shop/db:80",
	    "\"Name\": \"stop\""));
	NET_WAIT(says(host, "policy denied", "denied by egress rule 1 (stop)"));
	ATF_CHECK(says(host, "-j policy denied", "EgressClusterRules"));

	/* A new process meets a server that lacks the kind for a moment. */
	objects_define_tiers(objects, false);
	ATF_REQUIRE(kill(host_process(host, "kube"), SIGKILL) == 0);
	NET_WAIT(says(host, "status", "answered 404"));
	ATF_CHECK(!pod_sends_udp(web, db, 100));
	NET_WAIT(pod_sends_udp(web, db, 100));
	NET_WAIT(
	    !has_rule("chain node") && !says(host, "status", "answered 404"));
}

/* Four answered SYNs mean that three rounds have been evaluated. */
TEST(health_check_passes_total_deny_unrecorded)
{
	dual_stack = true;
	begin(true);
	objects_put(objects, TIERS,
	    json_loads(
		"{\"metadata\":{\"name\":\"all\"},\"spec\":{\"tier\":\"Admin\",\"priority\":1,\"subject\":{\"namespaces\":{}},"
		"\"ingress\":[{\"action\":\"Deny\",\"from\":[{\"namespaces\":{}}]}],"
		"\"egress\":[{\"action\":\"Deny\",\"to\":[{\"networks\":[\"0.0.0.0/0\",\"::/0\"]}]}]}}",
		0, NULL));
	NET_WAIT(!pod_sends_udp(web, db, 100));
	net_run(host->ns,
	    "nft 'table bridge t { chain c { type filter hook forward priority 1000; "
	    "oifname weave-hc ip protocol tcp counter; oifname weave-hc ip6 nexthdr tcp counter; }; }'");
	NET_WAIT_LONG(120,
	    says(host, "status", "health check") ||
		net_try(host->ns,
		    "nft list table bridge t | grep -q 'packets [0-3] '") != 0);
	ATF_CHECK(!host_log_has(host, "health check"));
	ATF_CHECK_MSG(says(host, "-j policy flows", "7777") &&
		strstr(printed, "8080") == NULL,
	    "%s", printed);
	ATF_CHECK_MSG(!says(host, "-j policy denied", "8080"), "%s", printed);
	/* A pod that gets the check's address must not inherit its flows. */
	net_run(host->ns,
	    "seen=$(nft list set inet weaved-weave-network-flows seen) && ! echo $seen | grep 8080");
}

static bool
reaches_node(struct pod *pod, const char *address)
{
	return net_try(pod->ns, "curl -sfm 1 http://%s:6782/metrics >/dev/null",
		   address) == 0;
}

static void
add_link_local(int ns, const char *link, int number)
{
	net_run(ns,
	    "sysctl -qw net.ipv6.conf.%s.disable_ipv6=0 && ip addr add fe80::%d/64 dev %s nodad",
	    link, number, link);
}

static bool
pings_link_local(int number)
{
	return net_try(web->ns, "ping -qc1 -W1 fe80::%d%%eth0 >/dev/null",
		   number) == 0;
}

/* The node's other addresses are no way around a Deny, and probes go on. */
TEST(node_addresses_do_not_bypass_deny)
{
	const char *gateway = "$(ip route | awk '/default/ { print $3 }')";
	struct cni_call late;
	struct pod pod;
	pid_t plugin;

	begin(true);
	add_link_local(host->ns, "weave", 1);
	add_link_local(db->ns, "eth0", 2);
	add_link_local(web->ns, "eth0", 3);
	NET_WAIT(
	    reaches_node(web, host->address) && reaches_node(web, gateway));
	NET_WAIT(pings_link_local(1) && pings_link_local(2));
	objects_put(objects, "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:{s:{s:s}}, s:[s]}}", "metadata",
		"namespace", "shop", "name", "closed", "spec", "podSelector",
		"matchLabels", "app", "db", "policyTypes", "Egress"));
	put_fence("Deny", "{\"nodes\":{}}");
	NET_WAIT(says(host, "policy", "IsolatedPods: 2") &&
	    !reaches_node(web, host->address));
	ATF_CHECK(!reaches_node(web, gateway));
	ATF_CHECK(!pings_link_local(1));
	ATF_CHECK(!pings_link_local(2));
	NET_WAIT(pod_sends_udp(web, db, 100));
	NET_WAIT(reaches_node(db, host->address));
	NET_WAIT(net_try(host->ns, "ping -qc1 -W1 %s >/dev/null",
		     web->address) == 0);
	/* A pod that the API server does not list yet may be one like web. */
	late = (struct cni_call){host, .command = "ADD", .container = "late",
	    .ifname = "eth0",
	    .netns = cni_netns(pod.ns = net_namespace(host->net)),
	    .conf = CNI_CONF,
	    .more = {"CNI_ARGS=K8S_POD_NAMESPACE=shop;K8S_POD_NAME=late"}};
	plugin = cni_start(&late);
	NET_WAIT(net_try(pod.ns, "ip route | grep -q default") == 0);
	ATF_CHECK(!reaches_node(&pod, host->address));
	list_pod("late");
	ATF_CHECK_EQ(0, cni_wait(plugin)->status);
	NET_WAIT(reaches_node(&pod, host->address));
}

TEST(explain_mentions_start_hook)
{
	begin(true);
	list_pod("hook");
	objects_put(objects, "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{}}", "metadata", "namespace", "shop",
		"name", "closed", "spec"));
	NET_WAIT(
	    says(host, "policy explain shop/hook shop/db:80", "postStart"));
	ATF_CHECK(
	    !says(host, "policy explain shop/web shop/db:80", "postStart"));
}

TEST(doctor_names_unenforced_cluster_policy)
{
	begin(true);
	put_fence("Accept", "{\"domainNames\":[\"a.*.test\"]}");
	NET_WAIT(host_doctor_says(host, "ClusterNetworkPolicy fence"));
	objects_delete(objects, TIERS, NULL, "fence");
	NET_WAIT(!says(host, "status", "ClusterNetworkPolicy") &&
	    !has_rule("chain node"));
}

/* Restarts the daemon without its rules, as after a boot. */
static void
boot(void)
{
	host_stop(host);
	net_run(host->ns, "nft flush ruleset");
	host_start(host);
}

TEST(pods_stay_blocked_while_cluster_policies_are_forbidden)
{
	begin(true);
	kubeapi_set_fault(api, KUBEAPI_NO_TIERS);
	boot();
	NET_WAIT(says(host, "status", "cluster network policies: "));
	ATF_CHECK(!pod_sends_udp(web, db, 100));
	kubeapi_set_fault(api, KUBEAPI_FINE);
	NET_WAIT(pod_sends_udp(web, db, 100));
}

TEST(pods_stay_blocked_while_a_defined_kind_is_not_found)
{
	static const char name[] = TIERS ".policy.networking.k8s.io";

	begin(false);
	objects_put(objects, "customresourcedefinitions",
	    json_pack("{s:{s:s}, s:{s:[s]}}", "metadata", "name", name,
		"status", "storedVersions", "v1beta1"));
	boot();
	NET_WAIT(says(host, "status", "cluster network policies: "));
	ATF_CHECK(!pod_sends_udp(web, db, 100));
	objects_delete(objects, "customresourcedefinitions", NULL, name);
	NET_WAIT(pod_sends_udp(web, db, 100));
}

TEST(cluster_policies_are_read_in_either_version)
{
	static const char *const versions[] = {"v1beta1", "v1alpha2"};

	begin(true);
	put_fence("Deny", "{\"namespaces\":{}}");
	for (size_t i = 0; i < 2; i++) {
		objects_serve_tiers_as(objects, versions[i]);
		boot();
		NET_WAIT(pod_sends_udp(db, web, 100));
		ATF_CHECK_MSG(!pod_sends_udp(web, db, 100), "%s", versions[i]);
	}
	ATF_CHECK(!host_log_has(host, "answered 404"));
}

/* New connections lead to a server that works, as does the watch of pods. */
TEST(server_without_etcd_confirms_no_policies)
{
	struct pod *late;

	begin(true);
	kubeapi_lose_etcd(api);
	objects_put(objects, "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:{s:{s:s}}}}", "metadata",
		"namespace", "shop", "name", "late", "spec", "podSelector",
		"matchLabels", "app", "late"));
	list_pod("late");
	late = cni_pod_named(host, "late", "late");
	NET_WAIT(pod_sends_udp(late, web, 100));
	ATF_CHECK(!pod_sends_udp(web, late, 100));
}

/* The policies that the guide offers do what it says. */
TEST(example_policies_work_as_documented)
{
	json_t *list, *policy;
	size_t i;

	begin(true);
	net_run(host->ns,
	    "python3 -c \"import json, sys, yaml; "
	    "print(json.dumps([yaml.safe_load(part[4:]) for part in "
	    "sys.stdin.read().split(3 * chr(96)) if part[:4] == 'yaml']))\" "
	    "<%s/docs/guides/policies.md >examples",
	    getenv("WEAVED_SRCDIR"));
	list = json_load_file("examples", 0, NULL);
	ATF_REQUIRE_EQ(2, json_array_size(list));
	json_array_foreach(list, i, policy)
		objects_put(objects, TIERS, json_incref(policy));
	json_decref(list);
	NET_WAIT(says(host, "policy", "1 in the tier Admin, 1 in Baseline"));
	NET_WAIT(!pod_sends_udp(web, db, 100));
	objects_put(objects, "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:[{}], s:[{}]}}", "metadata",
		"namespace", "shop", "name", "open", "spec", "ingress",
		"egress"));
	NET_WAIT(pod_sends_udp(web, db, 100));
	ATF_CHECK(says(host, "policy explain shop/web 192.168.100.1",
	    "refused by egress rule 1 (management)"));
	ATF_CHECK(!says(host, "status", "ClusterNetworkPolicy"));
}

static void
put_for_db(const char *action)
{
	objects_put(objects, TIERS,
	    json_pack(
		"{s:{s:s}, s:{s:s, s:i, s:{s:{s:{s:{s:s}}}}, s:[{s:s, s:[{s:{s:{s:{s:s}}}}]}]}}",
		"metadata", "name", "closed", "spec", "tier", "Admin",
		"priority", 1, "subject", "pods", "podSelector", "matchLabels",
		"app", "db", "ingress", "action", action, "from", "pods",
		"podSelector", "matchLabels", "app", "web"));
}

static bool
pings_db(int ns, const char *source)
{
	return net_try(ns, "ping -qc1 -W1 -I %s %s >/dev/null", source,
		   db->address) == 0;
}

/* A Deny holds against a pod's second address, and a pod deleted by force. */
TEST(deny_covers_unknown_pod_addresses)
{
	const char *second = "10.32.0.200", *own = "10.32.0.201";
	struct pod *other;

	begin(true);
	list_pod("other");
	other = cni_pod_named(host, "other", "other");
	net_run(web->ns, "ip address add %s/24 dev eth0", second);
	net_run(host->ns, "ip address add %s/24 dev weave", own);
	put_for_db("Pass");
	NET_WAIT(says(host, "policy", "IsolatedPods: 1"));
	NET_WAIT(pings_db(web->ns, second));
	put_for_db("Deny");
	NET_WAIT(!pod_sends_udp(web, db, 100));
	ATF_CHECK(!pings_db(web->ns, second));
	NET_WAIT(pings_db(other->ns, other->address));
	/* The node's probes pass, also from an address that it has not told. */
	NET_WAIT(pings_db(host->ns, own));
	objects_delete(objects, "pods", "shop", "web");
	NET_WAIT(host_ctl(host, printed, sizeof(printed),
		     "policy explain shop/web shop/db:80") != 0);
	objects_delete(objects, "pods", "shop", "other");
	NET_WAIT(!pings_db(other->ns, other->address));
	ATF_CHECK(!pings_db(web->ns, web->address));
}
