/*
 * Random pods and network policies: the kernel admits exactly the connections
 * that are allowed according to "weavectl policy explain", over TCP and UDP, on
 * one node and between two, directly and through a service, by IPv4 and IPv6.
 */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/kube/enforced.h"
#include "regress/lib/kube/random_cluster.h"
#include "regress/lib/kube/random_life.h"
#include "regress/lib/test.h"

#define SEEDS 40
#define CHANGES 2 /* number of changes to each random cluster */
#define NODES 2
#define PODS 8 /* half of them on each node */
#define PORTS 3 /* ports 80, 81 and 82 */
#define SERVICES 0x0a600000 /* 10.96.0.0; pod 0's service is 10.96.0.1 */

static struct {
	struct net *net;
	struct ip6map ip6map;
	struct node *nodes[NODES];
	struct station *pods[PODS];
	bool tiers;
} it;

/*
 * On each node, makes a service for each pod, as kube-proxy does: packets to
 * the service's address go to the pod. If a pod calls its own service, it sees
 * the node as the client.
 */
static void
make_services(bool ipv6)
{
	const char *ip = ipv6 ? "ip6" : "ip",
		   *type = ipv6 ? "ipv6_addr" : "ipv4_addr";
	char text[4096] = "", addrs[PODS][IPADDR_STRLEN];
	size_t len = 0;

	for (unsigned i = 0; i < PODS; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len,
		    "%s%s%u : %s", i > 0 ? ", " : "",
		    ipv6 ? "fd00:32::a60:" : "10.96.0.", i + 1,
		    ipaddr_format(ipv6 ? station_ip6(it.pods[i]->addr)
				       : ipaddr_from_ipv4(it.pods[i]->addr),
			addrs[i]));
	for (int i = 0; i < NODES; i++) {
		net_run(it.nodes[i]->self.ns,
		    "ip route add %s dev weave && nft 'table %s nat { "
		    "map pods { type %s : %s; elements = { %s } }; "
		    "chain prerouting { type nat hook prerouting priority dstnat; "
		    "dnat to %s daddr map @pods; }; "
		    "chain output { type nat hook output priority -100; "
		    "dnat to %s daddr map @pods; }; }'",
		    ipv6 ? "fd00:32::a60:0/120" : "10.96.0.0/24", ip, type,
		    type, text, ip, ip);
		for (unsigned j = 0; j < PODS; j++)
			net_run(it.nodes[i]->self.ns,
			    "nft 'table %s nat { chain postrouting { type nat "
			    "hook postrouting priority srcnat; %s saddr %s "
			    "%s daddr %s masquerade; }; }'",
			    ip, ip, addrs[j], ip, addrs[j]);
	}
}

/* Makes the network, which all seeds share. */
static void
make_net(bool guarded)
{
	it.net = net_new(NET_PLAIN);
	for (int i = 0; i < NODES; i++) {
		it.nodes[i] = node_new(it.net);
		station_listen(it.net, &it.nodes[i]->self, 80);
	}
	for (int i = 0; i < PODS; i++) {
		it.pods[i] = node_pod(it.nodes[i % NODES]);
		for (uint16_t port = 80; port < 80 + PORTS; port++)
			station_listen(it.net, it.pods[i], port);
	}
	make_services(false);
	if (it.ip6map.prefix.family != 0)
		make_services(true);
	if (guarded)
		nodes_guard();
	stations_await(it.net, 80);
	for (int i = 0; i < NODES; i++)
		node_enforce(it.nodes[i]);
}

static void
make_cluster(uint32_t seed)
{
	random_cluster_make(seed, &it.ip6map);
	for (unsigned i = 0; i < PODS; i++)
		/*
		 * With tiers, a pod is often one that the cluster does not
		 * list.
		 */
		if (!it.tiers || i != seed % (2 * PODS))
			random_cluster_add(it.pods[i]->addr, i % NODES, false);
	for (unsigned i = 0; i < NODES; i++)
		random_cluster_add(it.nodes[i]->self.addr, i, true);
}

/* Makes the nodes enforce what has changed in the cluster. */
static void
enforce(void)
{
	for (unsigned i = 0; i < NODES; i++)
		if (random_cluster_send(i, node_relay, it.nodes[i]))
			ATF_REQUIRE_EQ(0, node_commit(it.nodes[i]));
}

/* Adds an attempt from each pod to each node. Returns their number. */
static size_t
to_nodes(struct attempt *attempts, int batch)
{
	for (int i = 0; i < PODS * NODES; i++) {
		struct attempt *to = &attempts[i];

		*to = (struct attempt){it.pods[i / NODES],
		    it.nodes[i % NODES]->self.addr, 80, .udp = batch % 2 == 1,
		    .ipv6 = it.ip6map.prefix.family != 0 && batch / 2 % 2 == 1};
		to->allowed = random_cluster_passes(
		    to->from->addr, to->addr, 80, to->udp, to->ipv6);
	}
	return (size_t)PODS * NODES;
}

/*
 * Tries to reach each port of each pod from all pods and nodes, over TCP and
 * UDP. One of these two attempts goes directly to the pod, the other through
 * the pod's service; in the next call, it is the other way round. If pods have
 * twins, the family changes every other call. An attempt must succeed if, and
 * only if, the policies allow it.
 */
static void
compare(uint32_t seed)
{
	static struct attempt
	    attempts[(PODS + NODES) * PODS * PORTS * 2 + PODS * NODES];
	static int batch;
	size_t n = 0, allowed = 0;

	batch++;
	for (int i = 0; i < PODS + NODES; i++)
		for (int j = 0; j < PODS * PORTS * 2; j++) {
			const struct station *client =
			    i < PODS ? it.pods[i] : &it.nodes[i - PODS]->self;
			int server = j / 2 / PORTS;
			uint16_t port = (uint16_t)(80 + j / 2 % PORTS);
			bool udp = j % 2 == 1;
			bool ipv6 = it.ip6map.prefix.family != 0 &&
			    (i + batch / 2) % 2 == 1;
			bool service = (i + j + batch) % 2 == 1;

			attempts[n++] = (struct attempt){.from = client,
			    .addr = service ? SERVICES + 1 + (uint32_t)server
					    : it.pods[server]->addr,
			    .port = port,
			    .udp = udp,
			    .ipv6 = ipv6,
			    .allowed = (i == server && !service) ||
				random_cluster_passes(client->addr,
				    it.pods[server]->addr, port, udp, ipv6)};
			allowed += attempts[n - 1].allowed;
		}
	if (it.tiers)
		n += to_nodes(attempts + n, batch);
	if (attempts_run(it.net, attempts, n) > 0)
		for (size_t i = 0; i < n; i++)
			if (attempts[i].done != attempts[i].allowed)
				printf("%08x to %08x:%u/%s%s should be %s\n",
				    attempts[i].from->addr, attempts[i].addr,
				    attempts[i].port,
				    attempts[i].udp ? "udp" : "tcp",
				    attempts[i].ipv6 ? "6" : "",
				    attempts[i].allowed ? "allowed"
							: "refused");
	for (size_t i = 0; i < n; i++)
		ATF_REQUIRE_MSG(
		    attempts[i].done == attempts[i].allowed, "seed %u", seed);
	if (seed % 25 == 0)
		printf("seed %u: %zu of %zu allowed\n", seed, allowed, n);
}

static void
run(uint32_t from, bool guarded)
{
	const char *first = getenv("POLICY_SEED");

	if (first != NULL)
		from = (uint32_t)atoi(first);
	make_net(guarded);
	for (uint32_t seed = from; seed < from + SEEDS; seed++) {
		make_cluster(seed);
		for (int i = 0; i <= CHANGES; i++) {
			if (i > 0)
				random_cluster_change();
			enforce();
			compare(seed);
		}
		random_cluster_free();
	}
}

TEST(kernel_agrees_with_evaluator)
{
	run(1, false);
}

TEST(kernel_agrees_in_both_families)
{
	it.ip6map = *nodes_use_ipv6();
	run(1 + SEEDS, false);
}

TEST(kernel_agrees_with_model_under_guard)
{
	it.ip6map = *nodes_use_ipv6();
	run(1 + 2 * SEEDS, true);
}

TEST(kernel_agrees_with_model_as_pods_churn)
{
	const char *first = getenv("POLICY_SEED");

	random_life_run(first != NULL ? (uint32_t)atoi(first) : 1, SEEDS / 5);
}

TEST(kernel_agrees_with_model_for_tiers)
{
	it.ip6map = *nodes_use_ipv6();
	it.tiers = true;
	random_cluster_use_tiers();
	run(1 + 3 * SEEDS, true);
}
