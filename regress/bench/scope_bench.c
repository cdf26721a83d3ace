/*
 * Measures one TCP connection between two nodes with "encryption-scope:
 * node-to-node": from pod to pod, pod to node and node to node, in turns.
 * Prints lines "scope-KIND tcp1 GBIT/S". Needs root and iperf3.
 *
 *   scope_bench throughput
 */
#include <stdio.h>
#include <string.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/kube/kube_net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define ROUNDS 15

static bool
is_covered(struct host *host)
{
	char out[8192];

	host_ctl(host, out, sizeof(out), "status");
	return strstr(out, "node-to-node, with 1 of 1") != NULL;
}

static void
measure(const char *kind, int client, int server, const char *address)
{
	net_run(server, "iperf3 -s -1 -D");
	NET_WAIT(net_try(server, "ss -ltn | grep -q :5201") == 0);
	net_run(client,
	    "iperf3 -c %s -t 1 -J | jq -r '\"scope-%s tcp1 "
	    "\\(.end.sum_received.bits_per_second / 1e9)\"'",
	    address, kind);
	NET_WAIT(net_try(server, "ss -ltn | grep -q :5201") != 0);
}

TEST(throughput)
{
	const struct kube_net it = kube_net_new(2);
	struct host *a = &it.net->hosts[1], *b = a + 1;
	struct pod *client, *server;

	for (struct host *host = a; host <= b; host++) {
		net_run(host->ns, "sysctl -qw net.ipv4.ip_forward=1");
		host_option(host, "encryption-scope", "node-to-node");
		host_option(host, "guard", "yes");
	}
	kube_net_start(&it);
	NET_WAIT(is_covered(a) && is_covered(b));
	client = cni_pod(a, "client");
	server = cni_pod(b, "server");
	NET_WAIT(pod_pings(client, server, 56));
	for (int i = 0; i < ROUNDS; i++) {
		measure("pod-to-pod", client->ns, server->ns, server->address);
		measure("pod-to-node", client->ns, b->ns, b->address);
		measure("node-to-node", a->ns, b->ns, b->address);
	}
}
