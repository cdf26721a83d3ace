#include <netinet/in.h>

#include <atf-c.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/addr.h"
#include "common/array.h"
#include "regress/lib/kube/random_cluster.h"
#include "regress/lib/kube/random_policies.h"
#include "weaved/kube/policy/pod_ports.h"
#include "weaved/kube/policy/compile/compile.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/policy/verdict.h"

#define PODS_MAX_HERE 64
#define POLICIES 3 /* maximum number of policies in each namespace */

static const char *const names[RANDOM_NODES] = {"one", "two"};
static const char *const namespaces[] = {"x", "y", "z"};

static struct {
	struct cluster *cluster;
	struct compiler *compiler;
} nodes[RANDOM_NODES];

static struct {
	uint32_t addr;
	unsigned node;
	bool host_network; /* the pod uses its node's network and address */
	enum random_stage stage;
	unsigned year; /* of its creation */
} pods[PODS_MAX_HERE];
static size_t npods;
static struct nodes *listed; /* NULL without tiers */
/* the cluster as it would be if all pods were running */
static struct cluster *ideal;
/* what has been put and removed, for random_cluster_restart() */
static struct change {
	const struct watch_kind *kind;
	json_t *json;
	bool removed;
} *changes;
static size_t nchanges;

static void apply(struct cluster *, struct change);
static void send_nodes(const struct watch_kind *, json_t *, bool);
static json_t *pod_object(size_t, unsigned, const char *);
static void put(const struct watch_kind *, json_t *);
static json_t *object(const char *, unsigned);
static void put_namespace(void);
static void put_pod(size_t);
static void put_policy(void);
static void put_tiered(void);
static void put_node(size_t);
static struct conn_end conn_end(uint32_t);

static void
apply(struct cluster *cluster, struct change change)
{
	ATF_REQUIRE(change.json != NULL);
	if (change.removed)
		change.kind->remove(cluster, change.json);
	else
		ATF_REQUIRE(
		    change.kind->put(cluster, change.json) != WATCH_LEFT_OUT);
}

/* Changes each node's copy of the cluster. Takes over "json". */
static void
send_nodes(const struct watch_kind *kind, json_t *json, bool removed)
{
	struct change *change = ARRAY_APPEND(changes, nchanges, SIZE_MAX);

	ATF_REQUIRE(change != NULL);
	*change = (struct change){kind, json, removed};
	for (int i = 0; i < RANDOM_NODES; i++)
		apply(nodes[i].cluster, *change);
}

/* Puts a Kubernetes object into all copies of the cluster. */
static void
put(const struct watch_kind *kind, json_t *json)
{
	apply(ideal, (struct change){kind, json});
	send_nodes(kind, json, false);
}

static json_t *
object(const char *namespace, unsigned number)
{
	char name[16];

	snprintf(name, sizeof(name), "%u", number);
	return json_pack("{s:{s:s, s:s, s:o, s:s}}", "metadata", "name", name,
	    "namespace", namespace, "labels", random_labels(),
	    "creationTimestamp", "2026-01-01T00:00:00Z");
}

static void
put_namespace(void)
{
	put(&namespaces_watch,
	    json_pack("{s:{s:s, s:o}}", "metadata", "name",
		namespaces[random_pick(3)], "labels", random_labels()));
}

/* Returns pod i with new labels. It always stays in the same namespace. */
static json_t *
pod_object(size_t i, unsigned node, const char *phase)
{
	json_t *pod = object(namespaces[i % 3], (unsigned)i);
	char text[IPV4_STRLEN];

	json_object_set_new(json_object_get(pod, "metadata"),
	    "creationTimestamp",
	    json_sprintf("%u-01-01T00:00:00Z", 2000 + pods[i].year));
	json_object_set_new(pod, "spec",
	    json_pack("{s:s, s:b, s:[{s:[{s:s, s:i}]}]}", "nodeName",
		names[node], "hostNetwork", pods[i].host_network, "containers",
		"ports", "name", "web", "containerPort", 80 + random_pick(3)));
	json_object_set_new(pod, "status",
	    json_pack("{s:s, s:s}", "phase", phase, "podIP",
		ipv4_format(pods[i].addr, text)));
	return pod;
}

static void
put_pod(size_t i)
{
	if (pods[i].stage == RANDOM_RUNNING)
		put(&pods_watch, pod_object(i, pods[i].node, "Running"));
}

void
random_cluster_stage(size_t i, enum random_stage stage)
{
	json_t *pod, *status;

	pods[i].stage = stage;
	pods[i].year += stage == RANDOM_PENDING || stage == RANDOM_REPLACED;
	pod =
	    pod_object(i, pods[i].node ^ (stage == RANDOM_REPLACED), "Running");
	if (stage < RANDOM_DELETED)
		apply(ideal, (struct change){&pods_watch, pod});
	status = json_object_get(pod, "status");
	if (stage == RANDOM_FINISHED)
		json_object_set_new(status, "phase", json_string("Succeeded"));
	else if (stage != RANDOM_RUNNING)
		json_object_del(status, "podIP");
	send_nodes(&pods_watch, pod, stage == RANDOM_DELETED);
}

void
random_cluster_port(unsigned node, const struct policy_port *port)
{
	ATF_REQUIRE(pod_ports_put(nodes[node].cluster, port));
}

void
random_cluster_restart(unsigned node)
{
	compiler_free(nodes[node].compiler);
	cluster_free(nodes[node].cluster);
	nodes[node].compiler = NULL;
	ATF_REQUIRE((nodes[node].cluster = cluster_new(names[node])) != NULL);
	nodes[node].cluster->ip6map = ideal->ip6map;
	for (size_t i = 0; i < nchanges; i++)
		apply(nodes[node].cluster, changes[i]);
}

void
random_cluster_resend(unsigned node)
{
	if (nodes[node].compiler != NULL)
		compiler_restart(nodes[node].compiler);
}

bool
random_cluster_admits(
    size_t i, bool egress, struct ipaddr peer, uint8_t protocol, uint16_t port)
{
	struct conn_end own = {
	    cluster_pod_at(ideal, pods[i].addr), pods[i].addr};
	struct conn_end other = explain_conn_end(nodes[0].cluster, peer);
	struct connection connection;

	/* Each copy of the cluster has its own terms. */
	if (other.pod != NULL)
		other.pod = cluster_pod_at(ideal, other.addr);
	connection = (struct connection){
	    egress ? own : other, egress ? other : own, protocol, port};
	return verdict_side(&connection, egress ? EGRESS : INGRESS).verdict !=
	    VERDICT_REFUSED;
}

bool
random_cluster_isolates(size_t i)
{
	const struct connection connection = {
	    .server = {cluster_pod_at(ideal, pods[i].addr), pods[i].addr}};

	return verdict_side(&connection, INGRESS).verdict != VERDICT_NO_POLICY;
}

static void
put_policy(void)
{
	json_t *policy =
	    object(namespaces[random_pick(3)], random_pick(POLICIES));

	if (random_pick(4) == 0) {
		policies_watch.remove(ideal, policy);
		send_nodes(&policies_watch, policy, true);
		return;
	}
	json_object_set_new(policy, "spec", random_spec());
	put(&policies_watch, policy);
}

void
random_cluster_use_tiers(void)
{
	ATF_REQUIRE((listed = nodes_new("")) != NULL);
}

static void
put_tiered(void)
{
	json_t *policy = object("", random_pick(POLICIES));

	if (random_pick(3) == 0) {
		tiers_watch.remove(ideal, policy);
		send_nodes(&tiers_watch, policy, true);
		return;
	}
	json_object_set_new(policy, "spec", random_tier_spec());
	put(&tiers_watch, policy);
}

/* Gives new labels to the node whose network pod i uses. */
static void
put_node(size_t i)
{
	const struct ipnet addr6 = ip6_embed(&ideal->ip6map, pods[i].addr, 32);
	json_t *node = object("", pods[i].node);
	char four[IPV4_STRLEN], six[IPNET_STRLEN];

	json_object_set_new(node, "status",
	    json_pack("{s:[{s:s, s:s}, {s:s, s:s}]}", "addresses", "type",
		"InternalIP", "address", ipv4_format(pods[i].addr, four),
		"type", "InternalIP", "address",
		addr6.family == 0 ? "name"
				  : ipnet_format_address(&addr6, six)));
	nodes_watch.put(listed, node);
	json_decref(node);
	for (int j = 0; j < RANDOM_NODES; j++)
		ATF_REQUIRE(node_addresses_set(nodes[j].cluster, listed) &&
		    tiers_set_nodes(nodes[j].cluster, listed));
}

void
random_cluster_make(uint32_t seed, const struct ip6map *ip6map)
{
	random_seed(seed);
	npods = 0;
	ATF_REQUIRE((ideal = cluster_new("")) != NULL);
	ideal->ip6map = *ip6map;
	for (int i = 0; i < RANDOM_NODES; i++) {
		ATF_REQUIRE((nodes[i].cluster = cluster_new(names[i])) != NULL);
		nodes[i].cluster->ip6map = *ip6map;
		nodes[i].cluster->range = (struct subnet){0x0a200000, 22};
		nodes[i].compiler = NULL;
	}
	random_cluster_change();
}

void
random_cluster_change(void)
{
	for (unsigned i = random_pick(3); i > 0; i--)
		put_namespace();
	for (unsigned i = random_pick(4); i > 0 && npods > 0; i--)
		put_pod(random_pick((unsigned)npods));
	for (unsigned i = random_pick(5) + 1; i > 0; i--)
		put_policy();
	if (listed == NULL)
		return;
	for (unsigned i = random_pick(4); i > 0; i--)
		put_tiered();
	for (size_t i = 0; i < npods; i++)
		if (pods[i].host_network && random_pick(2) == 0)
			put_node(i);
}

void
random_cluster_add(uint32_t addr, unsigned node, bool host_network)
{
	ATF_REQUIRE(npods < PODS_MAX_HERE);
	pods[npods].stage = RANDOM_RUNNING;
	pods[npods].year = 0;
	pods[npods].addr = addr;
	pods[npods].node = node;
	pods[npods].host_network = host_network;
	if (listed != NULL && host_network)
		put_node(npods);
	put_pod(npods++);
}

bool
random_cluster_send(unsigned node,
    void (*send)(void *arg, uint32_t type, const void *data, size_t len),
    void *arg)
{
	uint32_t serial;
	bool failed;

	if (nodes[node].compiler == NULL)
		nodes[node].compiler =
		    compiler_new(nodes[node].cluster, send, arg);
	ATF_REQUIRE(nodes[node].compiler != NULL);
	serial = compiler_run(nodes[node].compiler, &failed);
	ATF_REQUIRE(!failed);
	return serial != 0;
}

/*
 * Returns the address and the pod that has it. Looks in the array "pods" for
 * pods that use their node's network, because cluster_pod_at() does not find
 * them.
 */
static struct conn_end
conn_end(uint32_t addr)
{
	const struct cluster *cluster = nodes[0].cluster;
	char name[16];

	for (size_t i = 0; i < npods; i++)
		if (pods[i].addr == addr && pods[i].host_network) {
			snprintf(name, sizeof(name), "%zu", i);
			return (struct conn_end){
			    cluster_pod(cluster, namespaces[i % 3], name),
			    addr};
		}
	return (struct conn_end){cluster_pod_at(cluster, addr), addr};
}

bool
random_cluster_passes(
    uint32_t client, uint32_t server, uint16_t port, bool udp, bool ipv6)
{
	const struct ip6map *ip6map = &nodes[0].cluster->ip6map;
	struct connection connection = {conn_end(client), conn_end(server),
	    udp ? IPPROTO_UDP : IPPROTO_TCP, port};

	if (ipv6) {
		memcpy(&connection.client.ipv6,
		    ip6_embed(ip6map, client, 32).bytes, 16);
		memcpy(&connection.server.ipv6,
		    ip6_embed(ip6map, server, 32).bytes, 16);
	}
	return verdict_passes(&connection);
}

void
random_cluster_free(void)
{
	for (int i = 0; i < RANDOM_NODES; i++) {
		compiler_free(nodes[i].compiler);
		cluster_free(nodes[i].cluster);
	}
	cluster_free(ideal);
	while (nchanges > 0)
		json_decref(changes[--nchanges].json);
	free(changes);
	changes = NULL;
}
