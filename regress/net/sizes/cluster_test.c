/* One node in the largest cluster, with the largest objects. */
#include <stdlib.h>

#include "common/ctl_policy.h"
#include "regress/lib/hosts/guarded.h"
#include "regress/lib/kube/kube_net.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/net/sizes/sizes_fixture.h"

#define TIERS "clusternetworkpolicies"
#define IN_FORCE(host) says(host, "policy", "Status: in force\n")
#define INCOMPLETE(host) says(host, "policy", "not all in force")

static struct kubeapi *api;
static struct objects *objects;
static struct pod *client, *server;

static json_t *
metadata(json_t *namespace, json_t *name)
{
	return json_pack("{s:o*, s:o}", "namespace", namespace, "name", name);
}

static json_t *
local_pod(const struct pod *pod, const char *name)
{
	return json_pack("{s:{s:s, s:s, s:{s:s}}, s:{s:s}, s:{s:s}}",
	    "metadata", "namespace", "n0", "name", name, "labels", "app", name,
	    "spec", "nodeName", "host2", "status", "podIP", pod->address);
}

/* Takes over "rules". */
static json_t *
server_policy(const char *name, json_t *rules)
{
	return json_pack("{s:o, s:{s:{s:{s:s}}, s:o}}", "metadata",
	    metadata(json_string("n0"), json_string(name)), "spec",
	    "podSelector", "matchLabels", "app", "server", "ingress", rules);
}

static json_t *
make_namespace(int i)
{
	return json_pack(
	    "{s:o}", "metadata", metadata(NULL, json_sprintf("n%d", i)));
}

/* The node has the pods "client" and "server", in the namespace n0. */
static struct host *
start_node(void)
{
	const struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];

	objects = kubeapi_objects(api = it.api);
	objects_define_tiers(objects, true);
	objects_put(objects, "namespaces", make_namespace(0));
	host_option(host, "ipalloc-range", "10.32.0.0/12");
	host_option(host, "expose", "10.32.250.1/16");
	host_option(host, "expect-npc", "yes");
	host_option(host, "guard", "yes");
	host_start(host);
	client = net_pod(host, 1376);
	server = net_pod(host, 1376);
	objects_put(objects, "pods", local_pod(client, "client"));
	objects_put(objects, "pods", local_pod(server, "server"));
	NET_WAIT(IN_FORCE(host) && pod_sends_udp(client, server, 100));
	return host;
}

static json_t *
make_pod(int i)
{
	return json_pack("{s:o, s:{s:s}, s:{s:o}}", "metadata",
	    metadata(json_sprintf("n%d", i % 10000), json_sprintf("p%d", i)),
	    "spec", "nodeName", "other", "status", "podIP",
	    json_sprintf("10.%d.%d.%d", 40 + (i >> 16), i >> 8 & 255, i & 255));
}

static json_t *
make_policy(int i)
{
	return json_pack("{s:o, s:{s:{}}}", "metadata",
	    metadata(
		json_sprintf("n%d", 1 + i / 10000), json_sprintf("p%d", i)),
	    "spec", "podSelector");
}

static json_t *
make_cluster_policy(int i)
{
	return json_pack(
	    "{s:o, s:{s:s, s:i, s:{s:{}}, s:[{s:s, s:[{s:{}}], s:[{s:{s:{s:i}}}]}]}}",
	    "metadata", metadata(NULL, json_sprintf("c%d", i)), "spec", "tier",
	    "Admin", "priority", i % 1000, "subject", "namespaces", "ingress",
	    "action", "Deny", "from", "namespaces", "protocols", "udp",
	    "destinationPort", "number", TRAFFIC_PORT + 999 - i);
}

static const struct {
	const char *list;
	int first, limit; /* start_node() has made those before "first" */
	json_t *(*make)(int);
	const char *named; /* in the warning about one more */
} lists[] = {
    {"namespaces", 1, 10000, make_namespace, "list of namespaces"},
    {"pods", 2, 150000, make_pod, "list of pods"},
    {"networkpolicies", 0, 50000, make_policy, "list of network policies"},
    {TIERS, 0, 1000, make_cluster_policy, "list of cluster"},
};
#define LISTS (sizeof(lists) / sizeof(lists[0]))

static void
check_cluster(struct host *host)
{
	NET_WAIT_LONG(300,
	    says(host, "policy",
		"Policies: 50000, in a cluster of 150000 pods and 10000 namespaces") &&
		says(host, "policy", "1000 in the tier Admin") &&
		IN_FORCE(host));
	/* The last of the cluster's policies refuses this port. */
	NET_WAIT(!pod_sends_udp(client, server, 100));
	ATF_CHECK(pod_pings(client, server, 56));
}

TEST(node_follows_the_largest_cluster_and_names_what_exceeds_it)
{
	struct host *host = start_node();

	for (size_t k = 0; k < LISTS; k++)
		for (int i = lists[k].first; i < lists[k].limit; i++)
			objects_add(objects, lists[k].list, lists[k].make(i));
	check_twice(host, check_cluster);
	for (size_t k = 0; k < LISTS; k++) {
		objects_add(
		    objects, lists[k].list, lists[k].make(lists[k].limit));
		NET_WAIT(host_log_has(host, lists[k].named));
	}
	NET_WAIT(INCOMPLETE(host) && WARNS(host, OBJECT_IGNORED) &&
	    pod_pings(client, server, 56));
	require_intact(host);
}

static json_t *
labels(int n)
{
	json_t *all = json_object();
	char key[16];

	for (int i = 0; i < n; i++) {
		snprintf(key, sizeof(key), "k%d", i);
		json_object_set_new(all, key, json_string("v"));
	}
	return all;
}

static void
put_labelled(const char *list, json_t *object, int n)
{
	json_object_set_new(
	    json_object_get(object, "metadata"), "labels", labels(n));
	objects_put(objects, list, object);
}

static void
put_pod_labels(int n)
{
	put_labelled("pods", make_pod(0), n);
}

static void
put_namespace_labels(int n)
{
	put_labelled("namespaces", make_namespace(1), n);
}

static void
put_conditions(int n)
{
	objects_put(objects, "networkpolicies",
	    server_policy("conditions",
		json_pack("[{s:[{s:{s:o}}]}]", "from", "podSelector",
		    "matchLabels", labels(n))));
}

static void
put_named_ports(int n)
{
	json_t *pod = make_pod(1), *ports = json_array();

	for (int i = 0; i < n; i++)
		json_array_append_new(ports,
		    json_pack("{s:o, s:i}", "name", json_sprintf("p%d", i),
			"containerPort", 1 + i));
	json_object_set_new(json_object_get(pod, "spec"), "containers",
	    json_pack("[{s:o}]", "ports", ports));
	objects_put(objects, "pods", pod);
}

/* Puts a policy of a little under n times 64 KiB. */
static void
put_large_policy(int n)
{
	json_t *values = json_array();

	for (int i = 0; i < n * 1024 - 64; i++)
		json_array_append_new(values, json_sprintf("%061d", i));
	objects_put(objects, "networkpolicies",
	    server_policy("large",
		json_pack("[{s:[{s:{s:[{s:s, s:s, s:o}]}}]}]", "from",
		    "podSelector", "matchExpressions", "key", "app", "operator",
		    "In", "values", values)));
}

static void
put_policies_of_namespace(int n)
{
	static int have;

	for (; have < n; have++) {
		json_t *policy = make_policy(have);

		json_object_set_new(json_object_get(policy, "metadata"),
		    "namespace", json_string("n1"));
		objects_add(objects, "networkpolicies", policy);
	}
}

static void
check_in_force(struct host *host)
{
	NET_WAIT(
	    says(host, "policy", "Policies: 10002, in a cluster of 4 pods") &&
	    IN_FORCE(host));
	NET_WAIT(!pod_sends_udp(client, server, 100));
}

TEST(largest_objects_are_in_force_and_larger_ones_are_named)
{
	static const struct {
		void (*put)(int);
		int limit;
	} parts[] = {{put_pod_labels, 512}, {put_namespace_labels, 512},
	    {put_conditions, 512}, {put_named_ports, 256},
	    {put_large_policy, 64}, {put_policies_of_namespace, 10000}};
	const size_t n = sizeof(parts) / sizeof(parts[0]);
	struct host *host = start_node();

	for (size_t i = 0; i < n; i++)
		parts[i].put(parts[i].limit);
	check_twice(host, check_in_force);
	for (size_t i = 0; i < n; i++) {
		printf("part %zu\n", i);
		NET_WAIT(IN_FORCE(host));
		parts[i].put(parts[i].limit + 1);
		NET_WAIT(INCOMPLETE(host) && WARNS(host, OBJECT_IGNORED));
		parts[i].put(parts[i].limit);
	}
	require_intact(host);
}

static void
check_admitted(struct host *host)
{
	NET_WAIT_LONG(300,
	    IN_FORCE(host) && says(host, "policy", "IsolatedPods: 1 ") &&
		!pod_pings(client, server, 56) &&
		pod_sends_udp(client, server, 100));
}

static void
check_refused(struct host *host)
{
	NET_WAIT_LONG(300,
	    says(host, "policy", "Refused: n0") &&
		!pod_sends_udp(client, server, 100));
	require_intact(host);
}

/* Each rule has this peer and its own port. Only the last admits the client. */
static json_t *
rule(json_t *peer, int i, int n)
{
	return json_pack("{s:[o], s:[{s:s, s:i}]}", "from", peer, "ports",
	    "protocol", i == n - 1 ? "UDP" : "TCP", "port",
	    i == n - 1 ? TRAFFIC_PORT : 1 + i % 65535);
}

static void
put_rules(int n, int blocks)
{
	for (int part = 0; part * 16384 < n; part++) {
		json_t *rules = json_array();
		char name[16];

		for (int i = part * 16384; i < n && i < (part + 1) * 16384;
		    i++) {
			const int block = (n - 1 - i) % blocks;

			json_array_append_new(rules,
			    rule(
				json_pack("{s:{s:o}}", "ipBlock", "cidr",
				    block == 0 ? json_string("10.32.0.0/12")
					       : json_sprintf("9.%d.%d.1/32",
						     block / 256, block % 256)),
				i, n));
		}
		snprintf(name, sizeof(name), "rules%d", part);
		objects_put(
		    objects, "networkpolicies", server_policy(name, rules));
	}
}

TEST(node_has_room_for_65536_rules_with_16384_lists)
{
	struct host *host = start_node();

	put_rules(65536, 16384);
	check_twice(host, check_admitted);
	put_rules(65537, 16384);
	check_refused(host);
}

/* Each selector matches all 1,024 pods of the namespace. */
static void
put_selectors(int n)
{
	json_t *rules = json_array();

	for (int i = 0; i < n; i++)
		json_array_append_new(rules,
		    rule(json_pack("{s:{s:[{s:o, s:s}]}}", "podSelector",
			     "matchExpressions", "key", json_sprintf("k%d", i),
			     "operator", "DoesNotExist"),
			i, n));
	objects_put(
	    objects, "networkpolicies", server_policy("selectors", rules));
}

TEST(selectors_match_1048576_addresses)
{
	struct host *host = start_node();

	for (int i = 2; i < 1024; i++) {
		json_t *pod = make_pod(2 * i);

		json_object_set_new(json_object_get(pod, "metadata"),
		    "namespace", json_string("n0"));
		objects_add(objects, "pods", pod);
	}
	put_selectors(1024);
	check_twice(host, check_admitted);
	put_selectors(1025);
	check_refused(host);
}

static void
put_exempt(int i)
{
	json_t *namespace = make_namespace(i);

	json_object_set_new(json_object_get(namespace, "metadata"),
	    "annotations", json_pack("{s:s}", CTL_GUARD_ANNOTATION, "no"));
	objects_put(objects, "namespaces", namespace);
}

static void
check_exempt(struct host *host)
{
	NET_WAIT(
	    strcmp(guarded_text(host, "n250/free", "State"), "annotated") == 0);
}

TEST(guard_exempts_250_namespaces)
{
	struct host *host = start_node();

	for (int i = 1; i <= 250; i++)
		put_exempt(i);
	objects_put(objects, "pods",
	    json_pack("{s:o, s:{s:s}}", "metadata",
		metadata(json_string("n250"), json_string("free")), "spec",
		"nodeName", "host2"));
	cni_pod_with(host, "free", "n250", "free", CNI_CONF);
	check_twice(host, check_exempt);
	ATF_CHECK(!WARNS(host, OBJECT_IGNORED));
	put_exempt(251);
	NET_WAIT(WARNS(host, OBJECT_IGNORED));
}

static void
check_nodes(struct host *host)
{
	NET_WAIT(host_log_has(host, "the cluster has 2900 nodes"));
	NET_WAIT(kubeapi_has_peer(api, host->name, "host2") &&
	    WARNS(host, PEERS_FULL));
	NET_WAIT(count_printed(host, "peer targets", "10\\.79\\.") > 0);
	NET_WAIT(
	    net_try(host->ns,
		"test $(nft list ruleset | grep -o '10\\.79\\.' | wc -l) = 2899") ==
	    0);
}

/* No route leads to the other nodes. Their names are as long as in EC2. */
TEST(node_joins_a_cluster_of_2900)
{
	const struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];
	json_t *peers = json_array();

	api = it.api;
	for (int i = 0; i < 2899; i++) {
		char name[64], address[16];

		snprintf(name, sizeof(name),
		    "ip-10-179-%03d-%03d.eu-west-1.compute.internal", i / 250,
		    i % 250);
		snprintf(address, sizeof(address), "10.79.%d.%d", i / 250,
		    1 + i % 250);
		kubeapi_node(api, name, address);
		json_array_append_new(peers,
		    json_pack("{s:o, s:s}", "PeerName",
			json_sprintf("5a:00:00:01:%02x:%02x", i / 256, i % 256),
			"NodeName", name));
	}
	kubeapi_set_map(api,
	    json_pack("{s:s, s:{s:s, s:s, s:{s:s}}}", "kind", "ConfigMap",
		"metadata", "name", "weave-net", "namespace", "kube-system",
		"annotations", "kube-peers.weave.works/peers",
		json_dumps(json_pack("{s:o}", "Peers", peers), JSON_COMPACT)));
	host_option(host, "metrics", "0.0.0.0:6782");
	host_start(host);
	check_twice(host, check_nodes);
}

/* Gives a node n labels, which take "bytes" as JSON. One is role=client. */
static void
put_node(const char *name, const char *address, int n, int bytes)
{
	json_t *all = labels(n - 1), *value;
	const char *key;
	int missing, left = n - 1;

	missing = bytes -
	    (int)(json_dumpb(all, NULL, 0, JSON_COMPACT) +
		strlen(",\"role\":\"client\""));
	json_object_foreach(all, key, value) {
		const int more = missing / left--;
		char text[64];

		snprintf(text, sizeof(text), "%0*d", 1 + more, 0);
		json_string_set(value, text);
		missing -= more;
	}
	json_object_set_new(all, "role", json_string("client"));
	kubeapi_node(api, name, address);
	kubeapi_node_has(api, name,
	    json_dumps(json_pack("{s:{s:s, s:o}}", "metadata", "name", name,
			   "labels", all),
		0));
}

static void
check_node_labels(struct host *host)
{
	NET_WAIT(says(
	    host, "policy explain n0/client 10.79.0.1:80", "allowed\n  from"));
	NET_WAIT(says(
	    host, "policy explain n0/client 10.79.0.2:80", "refused\n  from"));
	NET_WAIT(says(
	    host, "policy explain n0/client 10.79.0.3:80", "refused\n  from"));
}

TEST(selector_admits_a_node_with_512_labels_of_16_kib)
{
	struct host *host = start_node();

	put_node("largest", "10.79.0.1", 512, 16384);
	put_node("too-many", "10.79.0.2", 513, 16384);
	put_node("too-long", "10.79.0.3", 512, 16385);
	objects_put(objects, TIERS,
	    json_pack(
		"{s:{s:s}, s:{s:s, s:i, s:{s:{}}, s:[{s:s, s:[{s:{s:{s:s}}}]}, {s:s, s:[{s:[s]}]}]}}",
		"metadata", "name", "nodes", "spec", "tier", "Admin",
		"priority", 1, "subject", "namespaces", "egress", "action",
		"Accept", "to", "nodes", "matchLabels", "role", "client",
		"action", "Deny", "to", "networks", "10.79.0.0/16"));
	check_twice(host, check_node_labels);
}

static void
check_node_targets(struct host *host)
{
	NET_WAIT_LONG(
	    180, count_printed(host, "peer targets", "10\\.79\\.") == 8);
	ATF_CHECK(kube_has_target(host, "10.79.0.1") &&
	    kube_has_target(host, "10.79.0.10"));
}

/* Host 1 drops the packets, as if the node were in another network. */
TEST(silent_node_is_dialled_at_8_addresses)
{
	const struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];
	json_t *addresses = json_array();

	for (int i = 1; i <= 10; i++)
		json_array_append_new(addresses,
		    json_pack("{s:s, s:o}", "type",
			i == 10 ? "ExternalIP" : "InternalIP", "address",
			json_sprintf("10.79.0.%d", i)));
	net_run(host->ns, "ip route add 10.79.0.0/16 via 10.77.0.1");
	host_start(host);
	kubeapi_node(it.api, "far", "10.79.0.1");
	kubeapi_node_has(it.api, "far",
	    json_dumps(
		json_pack("{s:{s:o}}", "status", "addresses", addresses), 0));
	check_twice(host, check_node_targets);
}
