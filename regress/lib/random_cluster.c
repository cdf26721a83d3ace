#include <netinet/in.h>

#include <atf-c.h>
#include <stdio.h>

#include "common/addr.h"
#include "regress/lib/random_cluster.h"
#include "regress/lib/random_policies.h"
#include "weaved/kube/policy/compile.h"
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
} pods[PODS_MAX_HERE];
static size_t npods;

static void put(const struct watch_kind *, json_t *);
static json_t *object(const char *, unsigned);
static void put_namespace(void);
static void put_pod(size_t);
static void put_policy(void);
static struct party party(uint32_t);

/* Puts a Kubernetes object into each node's copy of the cluster. */
static void
put(const struct watch_kind *kind, json_t *json)
{
	ATF_REQUIRE(json != NULL);
	for (int i = 0; i < RANDOM_NODES; i++)
		ATF_REQUIRE(
		    kind->put(nodes[i].cluster, json) != WATCH_LEFT_OUT);
	json_decref(json);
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

/* Adds or changes pod i, which always stays in the same namespace. */
static void
put_pod(size_t i)
{
	json_t *pod = object(namespaces[i % 3], (unsigned)i);
	char text[IPV4_STRLEN];

	json_object_set_new(pod, "spec",
	    json_pack("{s:s, s:b, s:[{s:[{s:s, s:i}]}]}", "nodeName",
		names[pods[i].node], "hostNetwork", pods[i].host_network,
		"containers", "ports", "name", "web", "containerPort",
		80 + random_pick(3)));
	json_object_set_new(pod, "status",
	    json_pack("{s:s, s:s}", "phase", "Running", "podIP",
		ipv4_format(pods[i].addr, text)));
	put(&pods_watch, pod);
}

static void
put_policy(void)
{
	json_t *policy =
	    object(namespaces[random_pick(3)], random_pick(POLICIES));

	if (random_pick(4) == 0) {
		for (int i = 0; i < RANDOM_NODES; i++)
			policies_watch.remove(nodes[i].cluster, policy);
		json_decref(policy);
		return;
	}
	json_object_set_new(policy, "spec", random_spec());
	put(&policies_watch, policy);
}

void
random_cluster_make(uint32_t seed, const struct twins *twins)
{
	random_seed(seed);
	npods = 0;
	for (int i = 0; i < RANDOM_NODES; i++) {
		ATF_REQUIRE((nodes[i].cluster = cluster_new(names[i])) != NULL);
		nodes[i].cluster->twins = *twins;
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
}

void
random_cluster_add(uint32_t addr, unsigned node, bool host_network)
{
	ATF_REQUIRE(npods < PODS_MAX_HERE);
	pods[npods].addr = addr;
	pods[npods].node = node;
	pods[npods].host_network = host_network;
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
static struct party
party(uint32_t addr)
{
	const struct cluster *cluster = nodes[0].cluster;
	char name[16];

	for (size_t i = 0; i < npods; i++)
		if (pods[i].addr == addr && pods[i].host_network) {
			snprintf(name, sizeof(name), "%zu", i);
			return (struct party){
			    cluster_pod(cluster, namespaces[i % 3], name),
			    addr};
		}
	return (struct party){cluster_pod_at(cluster, addr), addr};
}

bool
random_cluster_passes(
    uint32_t client, uint32_t server, uint16_t port, bool udp, bool ipv6)
{
	const struct twins *twins = &nodes[0].cluster->twins;
	struct connection connection = {party(client), party(server),
	    udp ? IPPROTO_UDP : IPPROTO_TCP, port};

	if (ipv6) {
		memcpy(&connection.client.ipv6,
		    twin_of(twins, client, 32).bytes, 16);
		memcpy(&connection.server.ipv6,
		    twin_of(twins, server, 32).bytes, 16);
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
}
