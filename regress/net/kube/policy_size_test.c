/*
 * Measures network policies in a cluster of 10,000 pods: the time until the
 * first policies are in force, the time until a change is in force, the memory
 * of the netcfg process, and the time that each packet takes. "make bench" puts
 * the figures into a table.
 */
#include <sys/param.h>
#include <sys/socket.h>

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "regress/lib/kube/enforced.h"
#include "regress/lib/kube/full_record.h"
#include "regress/lib/kube/large_cluster.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define NETCFG_MAX 30720 /* KiB */
#define CHANGES 200
#define BATCH 50 /* packets on their way at a time */
#define ROUNDS 2000
#define PORT 7777
#define STREAM_PORT 7007
#define STREAM (4 << 20) /* bytes of TCP that are timed together */
#define BATCHES 15

static struct node *node;
static struct station *pods[2];

static double
now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

static void
send_message(void *arg, uint32_t type, const void *data, size_t len)
{
	if (type == POLICY_BEGIN)
		memcpy(&node->serial, data, sizeof(node->serial));
	if (type != POLICY_COMMIT)
		node_send(node, type, data, len);
}

static void
take_port(struct node *from, const struct policy_port *port)
{
	large_cluster_port(port);
}

/*
 * Sends netcfg the changes since the last call. Returns how many ms it takes
 * until they are in force, or 0 if there are no changes.
 */
static double
enforce(void)
{
	double begin = now_ms();

	if (!large_cluster_send(send_message, NULL))
		return 0;
	ATF_REQUIRE_EQ(0, node_commit(node));
	return now_ms() - begin;
}

static int
compare(const void *a, const void *b)
{
	const double *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/*
 * Sends UDP packets from one pod to the other in that many batches. Returns the
 * average time per packet in the fastest batch, ns.
 */
static double
packet_ns(int rounds)
{
	const struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_port = htons(PORT),
	    .sin_addr.s_addr = htonl(pods[1]->addr)};
	int client =
	    traffic_socket(node->net, pods[0]->ns, AF_INET, SOCK_DGRAM, 0);
	int server =
	    traffic_socket(node->net, pods[1]->ns, AF_INET, SOCK_DGRAM, 0);
	const struct timeval limit = {10, 0};
	double begin, best = 1e9, took;
	char byte;

	ATF_REQUIRE(
	    bind(server, (const struct sockaddr *)&sin, sizeof(sin)) == 0);
	ATF_REQUIRE(
	    connect(client, (const struct sockaddr *)&sin, sizeof(sin)) == 0);
	setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	for (int i = 0; i < rounds; i++) {
		begin = now_ms();
		for (int j = 0; j < BATCH; j++)
			ATF_REQUIRE(send(client, "x", 1, 0) == 1);
		for (int j = 0; j < BATCH; j++)
			ATF_REQUIRE(recv(server, &byte, 1, 0) == 1);
		took = (now_ms() - begin) * 1e6 / BATCH;
		if (took < best)
			best = took;
	}
	close(client);
	close(server);
	return best;
}

/*
 * Sends one TCP stream from one pod to the other, in that many pieces. Returns
 * the rate of the fastest piece, Mbit/s.
 */
static double
stream_rate(int pieces)
{
	static char buf[1 << 16];
	struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_port = htons(STREAM_PORT),
	    .sin_addr.s_addr = htonl(pods[1]->addr)};
	int client =
	    traffic_socket(node->net, pods[0]->ns, AF_INET, SOCK_STREAM, 0);
	int listener =
	    traffic_socket(node->net, pods[1]->ns, AF_INET, SOCK_STREAM, 0);
	double best = 0;
	int server;

	setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	ATF_REQUIRE(bind(listener, (struct sockaddr *)&sin, sizeof(sin)) == 0);
	ATF_REQUIRE(listen(listener, 1) == 0);
	ATF_REQUIRE(connect(client, (struct sockaddr *)&sin, sizeof(sin)) == 0);
	ATF_REQUIRE((server = accept(listener, NULL, NULL)) != -1);
	for (int i = 0; i < pieces; i++) {
		double begin = now_ms(), got = 0;
		ssize_t n;

		while (got < STREAM) {
			ATF_REQUIRE(now_ms() - begin < 10000);
			send(client, buf, sizeof(buf), MSG_DONTWAIT);
			n = recv(server, buf, sizeof(buf), MSG_DONTWAIT);
			got += n > 0 ? (double)n : 0;
		}
		best = MAX(best, got * 8 / 1000 / (now_ms() - begin));
	}
	close(server);
	close(client);
	close(listener);
	return best;
}

static void
measure(unsigned policies)
{
	const uint32_t addrs[] = {pods[0]->addr, pods[1]->addr};
	double changes[CHANGES], first;
	size_t n = 0;
	char peak[32];

	node_enforce(node);
	large_cluster_make(policies, addrs);
	node->on_port = take_port;
	node_request_denied(node);
	first = enforce();
	for (unsigned i = 0; i < CHANGES; i++) {
		/*
		 * The pods of one namespace lose their label one by one, then
		 * get it back.
		 */
		large_cluster_relabel(
		    i % 100 * 100, i < CHANGES / 2 ? 10 : i % 10);
		if ((changes[n] = enforce()) > 0)
			n++;
	}
	ATF_REQUIRE(n > CHANGES / 4);
	qsort(changes, n, sizeof(changes[0]), compare);
	ATF_REQUIRE(process_status(node->pid, "VmHWM", peak, sizeof(peak)));
	printf("policies %u\tfirst_ms %.0f\tchange_ms %.1f\tworst_ms %.1f\t"
	       "netcfg_kib %d\tpacket_ns %.0f\n",
	    policies, first, changes[n / 2], changes[n - 1], atoi(peak),
	    packet_ns(ROUNDS));
	ATF_CHECK(process_fits((uint64_t)atoi(peak), NETCFG_MAX));
	large_cluster_free();
	node_cease(node);
}

static void
make_node(void)
{
	node = node_new(net_new(NET_PLAIN));
	for (int i = 0; i < 2; i++) {
		pods[i] = node_pod(node);
		station_listen(node->net, pods[i], 80);
	}
	station_listen(node->net, &node->self, 80);
	stations_await(node->net, 80);
}

TEST(large_policy_sets_load)
{
	make_node();
	printf("policies 0\tpacket_ns %.0f\n", packet_ns(ROUNDS));
	measure(20);
	measure(1000);
}

/* What recording costs under 20 policies, measured in turns. */
TEST(flow_recording_passes_traffic)
{
	make_node();
	node_enforce(node);
	large_cluster_make(
	    20, (const uint32_t[]){pods[0]->addr, pods[1]->addr});
	/* With this label, the policies admit the first pod to STREAM_PORT. */
	large_cluster_relabel(0, 3);
	node->on_port = take_port;
	node_request_denied(node);
	enforce();
	for (int i = 0; i < 2 * BATCHES; i++) {
		const char *name = i % 2 ? "flows-on" : "flows-off";

		node_send(node,
		    i % 2 ? POLICY_FLOW_LOG_REQUEST : POLICY_FLOW_LOG_STOP,
		    NULL, 0);
		node_request_denied(node);
		printf("%s packet %.0f\n", name, packet_ns(ROUNDS / 10));
		printf("%s stream %.0f\n", name, stream_rate(ROUNDS / 50));
	}
	for (int tcp = 0; tcp < 2; tcp++)
		net_run(node->self.ns,
		    "nft list table inet weaved-weave-network-flows | "
		    "grep -q '%s . %d'",
		    tcp ? "tcp" : "udp", tcp ? STREAM_PORT : PORT);
	printf("flows-on try_ms %.0f\n", full_record_try_ms());
}
