/*
 * Network policies, from the API server to the packet that is refused. The API
 * server is a fake one, and runs on a host of its own.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/hosts/net.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/clients/web.h"

static struct {
	struct kubeapi *api;
	struct objects *objects;
	struct net *net;
} it;

/* Makes host 1 the API server. Adds this many nodes that enforce policies. */
static void
begin(enum net_cipher cipher, size_t nodes)
{
	struct host *host;
	char name[16];

	it.net = net_new(cipher);
	it.api = kubeapi_new(net_host(it.net));
	it.objects = kubeapi_objects(it.api);
	for (size_t i = 0; i < nodes; i++) {
		host = net_host(it.net);
		kubeapi_option(it.api, host);
		host_option(host, "expect-npc", "yes");
		host_option(host, "guard", "yes");
		snprintf(name, sizeof(name), "host%d", host->number);
		kubeapi_node(it.api, name, host->address);
	}
	objects_put(it.objects, "namespaces",
	    json_pack("{s:{s:s, s:{}}}", "metadata", "name", "shop", "labels"));
}

/*
 * Adds a pod to the API server's list, in the namespace "shop" and with the
 * label app=NAME.
 */
static void
put_pod(const struct pod *pod, const char *name)
{
	char node[16];

	snprintf(node, sizeof(node), "host%d", pod->host->number);
	objects_put(it.objects, "pods",
	    json_pack("{s:{s:s, s:s, s:{s:s}}, s:{s:s}, s:{s:s, s:s}}",
		"metadata", "namespace", "shop", "name", name, "labels", "app",
		name, "spec", "nodeName", node, "status", "phase", "Running",
		"podIP", pod->address));
}

/*
 * Isolates the pods with the label app=APP, except for connections that the
 * rules allow. NULL stands for no rules.
 */
static void
put_policy(const char *name, const char *app, json_t *rules)
{
	objects_put(it.objects, "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:{s:{s:s}}, s:o}}", "metadata",
		"namespace", "shop", "name", name, "spec", "podSelector",
		"matchLabels", "app", app, "ingress",
		rules == NULL ? json_array() : rules));
}

/* One policy on one node. */
TEST(one_policy_holds_on_one_node)
{
	struct pod *web, *db, *other;
	struct host *host;

	begin(NET_ENCRYPTED, 1);
	host = &it.net->hosts[1];
	host_start(host);
	web = net_pod(host, 1376);
	db = net_pod(host, 1376);
	other = net_pod(host, 1376);
	put_pod(web, "web");
	put_pod(db, "db");
	put_pod(other, "other");
	NET_WAIT(pod_sends_udp(web, db, 100));
	put_policy("closed", "db", NULL);
	NET_WAIT(!pod_sends_udp(web, db, 100));
	ATF_CHECK(pod_sends_udp(db, web, 100));
	put_policy("web", "db",
	    json_pack("[{s:[{s:{s:{s:s}}}]}]", "from", "podSelector",
		"matchLabels", "app", "web"));
	NET_WAIT(pod_sends_udp(web, db, 100));
	ATF_CHECK(!pod_sends_udp(other, db, 100));
	objects_delete(it.objects, "networkpolicies", "shop", "web");
	NET_WAIT(!pod_sends_udp(web, db, 100));
	objects_delete(it.objects, "networkpolicies", "shop", "closed");
	NET_WAIT(pod_sends_udp(other, db, 100));
}

/*
 * Policies still apply, and a service can still be reached at its address, if
 * the kernel carries the frames between the nodes, without the daemon.
 */
TEST(policies_hold_on_fast_path)
{
	struct host *a, *b;
	struct pod *web, *db;

	begin(NET_PLAIN, 2);
	a = &it.net->hosts[1];
	b = &it.net->hosts[2];
	host_option(a, "expose", "10.32.1.1/16");
	host_start(a);
	host_start(b);
	web = net_pod(a, 1376);
	db = net_pod(b, 1376);
	put_pod(web, "web");
	put_pod(db, "db");
	host_await_fast(a);
	host_await_fast(b);
	NET_WAIT(pod_pings(web, db, 56));
	net_run(web->ns, "ip route add 10.96.0.0/16 via 10.32.1.1");
	net_run(a->ns,
	    "sysctl -qw net.ipv4.ip_forward=1 && "
	    "nft 'table ip service { chain c { type nat hook prerouting "
	    "priority dstnat; ip daddr 10.96.0.1 dnat to %s; }; }'",
	    db->address);
	NET_WAIT(net_try(web->ns, "ping -qc1 -W1 10.96.0.1 >/dev/null") == 0);
	put_policy("closed", "db", NULL);
	NET_WAIT(!pod_pings(web, db, 56));
	ATF_CHECK(!pod_sends_udp(web, db, 100));
	ATF_CHECK(net_try(web->ns, "ping -qc1 -W1 10.96.0.1 >/dev/null") != 0);
	ATF_CHECK(pod_pings(db, web, 56));
	ATF_CHECK(host_uses(a, "fastdp"));
	objects_delete(it.objects, "networkpolicies", "shop", "closed");
	NET_WAIT(pod_pings(web, db, 56));
}

/*
 * The daemon says whether policies are in force, which policy forbids a
 * connection, and which connections were refused.
 */
TEST(daemon_explains_refusals)
{
	struct pod *web, *db;
	struct host *host;
	char line[128];

	begin(NET_ENCRYPTED, 1);
	host = &it.net->hosts[1];
	host_option(host, "metrics", "127.0.0.1:6782");
	host_start(host);
	web = net_pod(host, 1376);
	db = net_pod(host, 1376);
	put_pod(web, "web");
	put_pod(db, "db");
	NET_WAIT(pod_sends_udp(web, db, 100));
	put_policy("closed", "db", NULL);
	NET_WAIT(!pod_sends_udp(web, db, 100));
	NET_WAIT(
	    exits_saying(host, "policy", 0, "IsolatedPods: 1 on this host"));
	ATF_CHECK(exits_saying(host, "policy", 0, "Status: in force"));
	ATF_CHECK(exits_saying(host, "status", 0, "Service: policy"));
	ATF_CHECK(exits_saying(host, "policy explain shop/web shop/db:7777/udp",
	    0, "isolated by shop/closed"));
	ATF_CHECK(exits_saying(
	    host, "policy explain shop/web shop/db", 0, "refused"));
	ATF_CHECK(exits_saying(
	    host, "policy explain shop/db shop/web:80", 0, "allowed"));
	snprintf(
	    line, sizeof(line), "policy explain 192.0.2.1 %s:1", db->address);
	ATF_CHECK(exits_saying(host, line, 0, "to shop/db"));
	ATF_CHECK(
	    !exits_saying(host, "policy explain shop/web shop/none", 0, ""));
	NET_WAIT(exits_saying(
	    host, "policy denied", 0, "shop/web to shop/db:7777/udp"));
	ATF_CHECK_EQ(1,
	    web_metric(web_get(host, "127.0.0.1:6782", "/metrics"),
		"weaved_policies_isolated_pods"));
}

/*
 * When ADD of the plugin returns, the policies hold for the new pod, although
 * the API server does not know its address yet. After DEL, these policies do
 * not apply to the next pod that gets the same address.
 */
TEST(policies_hold_when_add_returns)
{
	struct cni_call call = {.command = "DEL",
	    .container = "c3",
	    .ifname = "eth0",
	    .conf = CNI_CONF,
	    .more = {"CNI_ARGS=K8S_POD_NAMESPACE=shop;K8S_POD_NAME=db"}};
	struct pod nowhere = {.address = ""}, *web, *db, *other, *next;
	struct host *host;

	begin(NET_ENCRYPTED, 1);
	host = call.host = &it.net->hosts[1];
	nowhere.host = host;
	host_option(host, "ipalloc-range", "10.32.0.0/24");
	host_start(host);
	NET_WAIT(host_log_has(host, "divided the addresses"));
	put_pod(&nowhere, "db");
	put_policy("web", "db",
	    json_pack("[{s:[{s:{s:{s:s}}}]}]", "from", "podSelector",
		"matchLabels", "app", "web"));
	web = cni_pod(host, "c1");
	other = cni_pod(host, "c2");
	put_pod(web, "web");
	NET_WAIT(exits_saying(host, "policy", 0, "Status: in force"));
	db = cni_pod_named(host, "c3", "db");
	ATF_CHECK(!pod_sends_udp(other, db, 100));
	NET_WAIT(pod_sends_udp(web, db, 100));
	ATF_CHECK(!pod_sends_udp(other, db, 100));

	call.netns = cni_netns(db->ns);
	ATF_REQUIRE_EQ(0, cni_run(&call)->status);
	next = cni_pod(host, "c3");
	ATF_CHECK_STREQ(db->address, next->address);
	ATF_CHECK(pod_sends_udp(other, next, 100));
}

/*
 * The policies of one namespace need more room than there is. Its isolated pods
 * can have no connections, and policies of other namespaces still change.
 */
TEST(oversized_namespace_harms_only_itself)
{
	json_t *rules = json_array();
	struct pod *web, *db, *greedy;
	struct host *host;
	char cidr[32];

	begin(NET_ENCRYPTED, 1);
	host = &it.net->hosts[1];
	host_start(host);
	web = net_pod(host, 1376);
	db = net_pod(host, 1376);
	greedy = net_pod(host, 1376);
	put_pod(web, "web");
	put_pod(db, "db");
	for (unsigned i = 0; i < 17000; i++) {
		snprintf(cidr, sizeof(cidr), "9.%u.%u.1/32", i / 256, i % 256);
		json_array_append_new(rules,
		    json_pack(
			"{s:[{s:{s:s}}]}", "from", "ipBlock", "cidr", cidr));
	}
	json_array_append_new(rules, json_object());
	objects_put(it.objects, "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:o}}", "metadata", "namespace",
		"greedy", "name", "large", "spec", "ingress", rules));
	objects_put(it.objects, "pods",
	    json_pack("{s:{s:s, s:s}, s:{s:s}, s:{s:s}}", "metadata",
		"namespace", "greedy", "name", "greedy", "spec", "nodeName",
		"host2", "status", "podIP", greedy->address));
	NET_WAIT(exits_saying(host, "policy", 0, "Refused: greedy"));
	NET_WAIT(!pod_sends_udp(web, greedy, 100));
	ATF_CHECK(pod_sends_udp(web, db, 100));
	put_policy("closed", "db", NULL);
	NET_WAIT(!pod_sends_udp(web, db, 100));
	objects_delete(it.objects, "networkpolicies", "greedy", "large");
	NET_WAIT(pod_sends_udp(web, greedy, 100));
	NET_WAIT(exits_saying(host, "policy", 0, "Status: in force\n"));
	ATF_CHECK(!pod_sends_udp(web, db, 100));
}

#define NAMESPACES 100
#define PODS 100 /* number of pods in each namespace */
#define POLICIES 10 /* number of policies in each namespace */
#define CHANGES 40
#define PROBE_PORT 7000
#define PROBE_MS 10 /* a datagram still missing after this time was refused */

/* Returns a Pod object of about 5 KB, a usual size in real clusters. */
static json_t *
large_pod(unsigned namespace, unsigned number)
{
	static char filler[3500];
	char in[16], name[64], app[8], addr[16], hash[16], node[16];

	memset(filler, 'x', sizeof(filler) - 1);
	snprintf(in, sizeof(in), "n%u", namespace);
	snprintf(name, sizeof(name), "app%u-%08x-%05u", number % 10,
	    namespace * 7919 + number % 10, number);
	snprintf(hash, sizeof(hash), "%08x", namespace * 7919 + number % 10);
	snprintf(app, sizeof(app), "app%u", number % 10);
	snprintf(addr, sizeof(addr), "10.33.%u.%u", namespace, number);
	snprintf(node, sizeof(node), number == 0 ? "host2" : "node%u", number);
	return json_pack(
	    "{s:{s:s, s:s, s:s, s:{s:s, s:s, s:s}, s:[{s:s, s:s}]},"
	    "s:{s:s, s:[{s:s, s:s, s:[{s:s, s:i}]}]}, s:{s:s, s:s}}",
	    "metadata", "namespace", in, "name", name, "creationTimestamp",
	    "2026-01-01T00:00:00Z", "labels", "app", app, "pod-template-hash",
	    hash, "team", number % 2 ? "red" : "blue", "managedFields",
	    "manager", "kubelet", "fieldsV1", filler, "spec", "nodeName", node,
	    "containers", "name", "main", "image", "registry.example/app:1.0",
	    "ports", "name", "web", "containerPort", 8000 + (int)(number % 3),
	    "status", "phase", "Running", "podIP", addr);
}

/*
 * Makes a policy that admits pods of its own namespace by their label "app",
 * pods of several namespaces by their label "team", and a range of addresses.
 */
static json_t *
large_policy(unsigned namespace, unsigned number)
{
	char in[16], name[16], app[8], peer[8], cidr[32];

	snprintf(in, sizeof(in), "n%u", namespace);
	snprintf(name, sizeof(name), "p%u", number);
	snprintf(app, sizeof(app), "app%u", number);
	snprintf(peer, sizeof(peer), "app%u", (number + 1) % 10);
	snprintf(cidr, sizeof(cidr), "192.0.%u.0/24", namespace);
	return json_pack("{s:{s:s, s:s}, s:{s:{s:{s:s}}, s:[{s:[{s:{s:{s:s}}},"
			 "{s:{s:{s:s}}, s:{s:{s:s}}}, {s:{s:s}}],"
			 "s:[{s:s}, {s:i}]}]}}",
	    "metadata", "namespace", in, "name", name, "spec", "podSelector",
	    "matchLabels", "app", app, "ingress", "from", "podSelector",
	    "matchLabels", "app", peer, "namespaceSelector", "matchLabels",
	    "part", number % 2 ? "front" : "back", "podSelector", "matchLabels",
	    "team", "red", "ipBlock", "cidr", cidr, "ports", "port", "web",
	    "port", 9000);
}

static void
fill_cluster(void)
{
	char name[16];

	for (unsigned i = 0; i < NAMESPACES; i++) {
		snprintf(name, sizeof(name), "n%u", i);
		objects_add(it.objects, "namespaces",
		    json_pack("{s:{s:s, s:{s:s}}}", "metadata", "name", name,
			"labels", "part", i % 10 ? "back" : "front"));
		for (unsigned j = 0; j < PODS; j++)
			objects_add(it.objects, "pods", large_pod(i, j));
		for (unsigned j = 0; j < POLICIES; j++)
			objects_add(
			    it.objects, "networkpolicies", large_policy(i, j));
	}
}

/* Returns the value of a field in /proc/PID/status, in KiB. */
static long
memory(struct host *host, const char *process, const char *field)
{
	char text[64];

	process_status(host_process(host, process), field, text, sizeof(text));
	return strtol(text, NULL, 10);
}

/* Sends the server a datagram. Returns true if it arrives at once. */
static bool
probe(int from, int to, const struct pod *server)
{
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(PROBE_PORT)};
	struct pollfd pollfd = {to, POLLIN, 0};

	inet_pton(AF_INET, server->address, &sin.sin_addr);
	traffic_drain(to);
	/* An error of sendto(2) also means that the datagram was refused. */
	if (sendto(from, "?", 1, 0, (struct sockaddr *)&sin, sizeof(sin)) != 1)
		return false;
	return poll(&pollfd, 1, PROBE_MS) == 1;
}

/*
 * If "pass" is true, returns how long it takes until a probe passes, ms.
 * Otherwise returns the time until the first of two failures in a row.
 */
static unsigned
time_until(bool pass, int from, int to, const struct pod *server)
{
	uint64_t start = net_now(), since = 0, now;

	for (unsigned same = 0; same < (pass ? 1 : 2);) {
		now = net_now();
		ATF_REQUIRE_MSG(now - start < 60000, "no change in 60 s");
		if (probe(from, to, server) != pass) {
			same = 0;
			continue;
		}
		if (same++ == 0)
			since = now;
	}
	return (unsigned)(since - start);
}

static int
compare_times(const void *a, const void *b)
{
	const unsigned *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/*
 * A cluster of 10,000 pods with 1,000 policies. Prints how long the first sync
 * and single changes take, and how much memory that needs. The limits of this
 * test are far higher than the figures in performance.md, because the
 * machine may be busy.
 */
TEST(ten_thousand_pods_sync_within_limits)
{
	unsigned times[CHANGES];
	struct pod *web, *db;
	struct host *host;
	uint64_t start;
	int from, to;

	begin(NET_ENCRYPTED, 1);
	host = &it.net->hosts[1];
	fill_cluster();
	start = net_now();
	host_start(host);
	NET_WAIT(exits_saying(host, "policy", 0, "Status: in force"));
	printf("first sync, with the start of the daemon: %llu ms\n",
	    (unsigned long long)(net_now() - start));
	web = net_pod(host, 1376);
	db = net_pod(host, 1376);
	put_pod(web, "web");
	put_pod(db, "db");
	from = traffic_udp(web, 0);
	to = traffic_udp(db, PROBE_PORT);
	time_until(true, from, to, db);
	for (unsigned i = 0; i < CHANGES; i++) {
		if (i % 2 == 0)
			put_policy("closed", "db", NULL);
		else
			objects_delete(
			    it.objects, "networkpolicies", "shop", "closed");
		times[i] = time_until(i % 2 == 1, from, to, db);
	}
	qsort(times, CHANGES, sizeof(times[0]), compare_times);
	printf("change in force: median %u ms, worst %u ms\n",
	    times[CHANGES / 2], times[CHANGES - 1]);
	printf("memory now (most): kube %ld (%ld) KiB, netcfg %ld (%ld) KiB\n",
	    memory(host, "kube", "VmRSS"), memory(host, "kube", "VmHWM"),
	    memory(host, "netcfg", "VmRSS"), memory(host, "netcfg", "VmHWM"));
	ATF_CHECK(times[CHANGES / 2] < 1000);
	ATF_CHECK(process_fits(memory(host, "kube", "VmRSS"), 80 * 1024));
}

/* One pod sends packets to another, without a break, until "over" is set. */
static struct {
	struct pod *server;
	int from;
	int to;
	atomic_bool over;
	unsigned sent;
	unsigned received;
} stream;

static void *
stream_main(void *arg)
{
	const struct timespec pause = {.tv_nsec = 2000000};
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(PROBE_PORT)};

	inet_pton(AF_INET, stream.server->address, &sin.sin_addr);
	while (!stream.over) {
		stream.sent += sendto(stream.from, "?", 1, 0,
				   (struct sockaddr *)&sin, sizeof(sin)) == 1;
		nanosleep(&pause, NULL);
		stream.received += (unsigned)traffic_drain(stream.to);
	}
	return NULL;
}

/*
 * Connections that stay allowed lose no packets when policies change, the
 * daemon restarts, another program removes the rules, or the API server does
 * not answer.
 */
TEST(allowed_connections_lose_no_packet)
{
	/* The API server does not answer for at least this many seconds. */
	const char *away = getenv("SOAK_SECONDS");
	struct pod *web, *db, *other;
	struct host *host;
	pthread_t thread;
	uint64_t over;
	char name[16];

	begin(NET_ENCRYPTED, 1);
	host = &it.net->hosts[1];
	host_start(host);
	web = net_pod(host, 1376);
	stream.server = db = net_pod(host, 1376);
	other = net_pod(host, 1376);
	put_pod(web, "web");
	put_pod(db, "db");
	put_pod(other, "other");
	put_policy("web", "db",
	    json_pack("[{s:[{s:{s:{s:s}}}]}]", "from", "podSelector",
		"matchLabels", "app", "web"));
	NET_WAIT(pod_sends_udp(web, db, 100));
	NET_WAIT(!pod_sends_udp(other, db, 100));
	stream.from = traffic_udp(web, 0);
	stream.to = traffic_udp(db, PROBE_PORT);
	ATF_REQUIRE_EQ(0, pthread_create(&thread, NULL, stream_main, NULL));
	for (unsigned i = 0; i < 100; i++) {
		snprintf(name, sizeof(name), "p%u", i % 7);
		if (i % 3 == 2)
			objects_delete(
			    it.objects, "networkpolicies", "shop", name);
		else
			put_policy(name, i % 2 ? "db" : "web", NULL);
		net_pause();
	}
	for (unsigned i = 0; i < 3; i++) {
		host_stop(host);
		ATF_CHECK(!pod_sends_udp(other, db, 100));
		host_start(host);
		NET_WAIT(exits_saying(host, "policy", 0, "Status: in force"));
	}
	kubeapi_pause(it.api);
	net_run(host->ns, "nft flush ruleset");
	NET_WAIT(!pod_sends_udp(other, db, 100));
	over = net_now() + (away == NULL ? 0 : strtoull(away, NULL, 10) * 1000);
	while (net_now() < over)
		net_pause();
	ATF_CHECK(!pod_sends_udp(other, db, 100));
	kubeapi_resume(it.api);
	stream.over = true;
	pthread_join(thread, NULL);
	NET_WAIT((stream.received += (unsigned)traffic_drain(stream.to)) >=
	    stream.sent);
	ATF_CHECK_EQ(stream.sent, stream.received);
	ATF_CHECK(stream.sent > 100);
}

TEST(pods_stay_blocked_until_policies_are_readable)
{
	struct pod *web, *db;
	struct host *host;

	begin(NET_ENCRYPTED, 1);
	kubeapi_set_fault(it.api, KUBEAPI_FORBIDDEN);
	host = &it.net->hosts[1];
	host_start(host);
	web = net_pod(host, 1376);
	db = net_pod(host, 1376);
	put_pod(web, "web");
	put_pod(db, "db");
	put_policy("closed", "db", NULL);
	NET_WAIT(says(host, "status", "it is forbidden"));
	for (const time_t end = time(NULL) + 10; time(NULL) < end;)
		ATF_REQUIRE(!pod_sends_udp(web, db, 100));
	ATF_CHECK(!pod_sends_udp(db, web, 100));
	kubeapi_set_fault(it.api, KUBEAPI_FINE);
	NET_WAIT_LONG(120, pod_sends_udp(db, web, 100));
	ATF_CHECK(!pod_sends_udp(web, db, 100));
}

/*
 * What the API server accepts stops no watch: a NUL character, megabytes of
 * annotations, or a network with leading zeros.
 */
TEST(odd_objects_stop_no_watch)
{
	static char large[5 << 20];
	struct pod *web, *db;
	struct host *host;

	begin(NET_PLAIN, 1);
	host = &it.net->hosts[1];
	objects_put(it.objects, "pods",
	    json_pack("{s:{s:s, s:s}, s:{s:s%}}", "metadata", "namespace",
		"shop", "name", "job", "status", "message", "a\0b", (size_t)3));
	host_start(host);
	web = net_pod(host, 1376);
	db = net_pod(host, 1376);
	NET_WAIT(exits_saying(host, "policy", 0, "Status: in force\n"));
	memset(large, '<', sizeof(large) - 1);
	objects_put(it.objects, "pods",
	    json_pack("{s:{s:s, s:s, s:{s:s}}}", "metadata", "namespace",
		"shop", "name", "large", "annotations", "a", large));
	put_pod(web, "web");
	put_pod(db, "db");
	put_policy("closed", "db", NULL);
	NET_WAIT(
	    exits_saying(host, "policy", 0, "IsolatedPods: 1 on this host"));
	NET_WAIT(!pod_sends_udp(web, db, 100));
	put_policy("zeros", "db",
	    json_pack("[{s:[{s:{s:s, s:[s]}}]}]", "from", "ipBlock", "cidr",
		"10.032.000.000/12", "except", "::ffff:10.047.0.0/112"));
	NET_WAIT(pod_sends_udp(web, db, 100));
	ATF_CHECK(exits_saying(
	    host, "policy explain 10.47.0.1 shop/db", 0, "refused"));
	ATF_CHECK(exits_saying(host, "policy", 0, "in a cluster of 4 pods"));
	ATF_CHECK(!host_log_has(host, "cannot read the pods"));
}

/* A watch that fails is named at once, but the node stays ready. */
TEST(failed_watch_is_named_but_node_is_ready)
{
	struct host *host;

	begin(NET_PLAIN, 1);
	host = &it.net->hosts[1];
	host_option(host, "metrics", "127.0.0.1:6782");
	host_start(host);
	NET_WAIT(exits_saying(host, "policy", 0, "Status: in force\n"));
	kubeapi_pause(it.api);
	NET_WAIT(
	    exits_saying(host, "status", 0, cause_words(CAUSE_WATCH_STUCK)));
	NET_WAIT(exits_saying(host, "policy", 0, "may be outdated"));
	ATF_CHECK(host_doctor_says(host, cause_words(CAUSE_WATCH_STUCK)));
	ATF_CHECK_EQ(200, web_get(host, "127.0.0.1:6782", "/readyz")->status);
	kubeapi_resume(it.api);
	NET_WAIT(exits_saying(host, "policy", 0, "Status: in force\n"));
	NET_WAIT(
	    !exits_saying(host, "status", 0, cause_words(CAUSE_WATCH_STUCK)));
}
