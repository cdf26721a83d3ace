/*
 * The records of flows and refusals, filled by real packets. Two namespaces of
 * the kernel have the addresses of all clients and of all servers. For the API
 * server, each address is a pod, and only the servers run on this node.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <unistd.h>

#include "regress/lib/clients/web.h"
#include "regress/lib/kube/kube_net.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/net/sizes/sizes_fixture.h"

#define CLIENTS 150 /* from 10.32.100.1 on */
#define SERVERS 120 /* from 10.32.200.1 on */

static struct objects *objects;
static struct pod *clients;

static void
add_pod(int namespace, const char *kind, int i, const char *node, int subnet)
{
	objects_add(objects, "pods",
	    json_pack("{s:{s:o, s:o, s:{s:o}}, s:{s:s}, s:{s:o}}", "metadata",
		"namespace", json_sprintf("n%d", namespace), "name",
		json_sprintf("%s%d", kind, i), "labels", "app",
		json_sprintf("%s%d", kind, i), "spec", "nodeName", node,
		"status", "podIP", json_sprintf("10.32.%d.%d", subnet, 1 + i)));
}

static json_t *
deny_all(int namespace)
{
	return json_pack("{s:s, s:s, s:{s:o, s:s}, s:{s:{}}}", "apiVersion",
	    "networking.k8s.io/v1", "kind", "NetworkPolicy", "metadata",
	    "namespace", json_sprintf("n%d", namespace), "name", "deny", "spec",
	    "podSelector");
}

static struct pod *
add_addresses(struct host *host, int subnet, int n)
{
	struct pod *pod = net_pod(host, 1376);

	net_run(pod->ns,
	    "seq %d | sed 's|.*|address add 10.32.%d.&/16 dev eth0|' | ip -batch -",
	    n, subnet);
	return pod;
}

/* Spreads the pods over so many namespaces. */
static struct host *
start_node(int namespaces, bool refuses)
{
	const struct kube_net it = kube_net_new(1);
	struct host *host = &it.net->hosts[1];
	const uint8_t *mac;

	objects = kubeapi_objects(it.api);
	for (int i = 0; i < namespaces; i++) {
		objects_add(objects, "namespaces",
		    json_pack("{s:{s:o}}", "metadata", "name",
			json_sprintf("n%d", i)));
		if (refuses)
			objects_add(objects, "networkpolicies", deny_all(i));
	}
	for (int i = 0; i < CLIENTS; i++)
		add_pod(i % namespaces, "client", i, "other", 100);
	for (int i = 0; i < SERVERS; i++)
		add_pod(i % namespaces, "server", i, "host2", 200);
	host_option(host, "ipalloc-range", "10.32.0.0/16");
	host_option(host, "expose", "10.32.250.1/16");
	host_option(host, "expect-npc", "yes");
	host_option(host, "flows", "yes");
	host_option(host, "flow-trail", "yes");
	host_option(host, "metrics", "127.0.0.1:6782");
	host_start(host);
	clients = add_addresses(host, 100, CLIENTS);
	mac = add_addresses(host, 200, SERVERS)->mac;
	/* Without ARP, no first packet waits or is lost. */
	net_run(clients->ns,
	    "seq %d | sed 's|.*|neigh add 10.32.200.& dev eth0 lladdr %x:%x:%x:%x:%x:%x|' | ip -batch -",
	    SERVERS, mac[0], mac[1], mac[2], mac[3], mac[4], mac[5]);
	NET_WAIT(says(host, "policy", "Status: in force\n") &&
	    says(host, "policy flows", "Recorded for"));
	return host;
}

/* Lets a client send a datagram to each of the first servers. */
static void
send_from(int client, uint32_t servers, int port)
{
	struct sockaddr_in at = {
	    AF_INET, 0, {htonl(0x0a206401 + (uint32_t)client)}};
	const int s =
	    traffic_socket(clients->net, clients->ns, AF_INET, SOCK_DGRAM, 0);

	ATF_REQUIRE(bind(s, (struct sockaddr *)&at, sizeof(at)) == 0);
	at.sin_port = htons((uint16_t)port);
	for (uint32_t i = 0; i < servers; i++) {
		at.sin_addr.s_addr = htonl(0x0a20c801 + i);
		sendto(s, "x", 1, 0, (struct sockaddr *)&at, sizeof(at));
	}
	close(s);
}

static void
send_all(int first_client, int n)
{
	for (int i = first_client; i < first_client + n; i++)
		send_from(i, SERVERS, 5000);
}

/* On a busy machine, the list omits what misses its deadline. */
static long
count_flows(struct host *host)
{
	return filter_printed(
	    host, "-j policy flows", "jq '(.Flows | length) + .Omitted'");
}

static long expected_flows;

static void
check_flows(struct host *host)
{
	NET_WAIT(count_flows(host) == expected_flows);
	ATF_CHECK(
	    count_printed(host, "policy flows", "has too many flows") > 0);
}

/* Tries a file of "size" bytes, with a policy for each of n namespaces. */
static int
try(struct host *host, int n, int size)
{
	json_t *items = json_array();
	char path[256];

	for (int i = 0; i < n; i++)
		json_array_append_new(items, deny_all(i));
	snprintf(path, sizeof(path), "%s/tried.json", host->directory);
	ATF_REQUIRE(json_dump_file(json_pack("{s:s, s:s, s:o}", "apiVersion",
				       "v1", "kind", "List", "items", items),
			path, 0) == 0);
	net_run(host->ns, "printf \"%%$((%d - $(wc -c <%s)))s\" '' >>%s", size,
	    path, path);
	return weavectl_format(host, "policy try -f %s >/dev/null", path);
}

TEST(node_records_16384_flows_and_tries_the_largest_file)
{
	struct host *host = start_node(SERVERS, false);

	send_all(0, CLIENTS);
	expected_flows = 16384;
	NET_WAIT(
	    net_try(host->ns,
		"test $(grep -c 'server[0-9]' %s) -ge 2000 && grep -q LeftOut %s",
		host->log, host->log) == 0);
	check_twice(host, check_flows);
	ATF_CHECK_EQ_MSG(1, try(host, 100, 1 << 20), "%s", printed);
	ATF_CHECK_EQ(2, try(host, 100, (1 << 20) + 1));
	ATF_CHECK_EQ(2, try(host, 101, 1 << 20));
	require_intact(host);
}

TEST(namespace_has_4096_flows)
{
	struct host *host = start_node(1, false);

	send_all(0, 40);
	expected_flows = 4096;
	check_twice(host, check_flows);
}

TEST(refused_flows_take_half_of_the_room)
{
	struct host *host = start_node(1, true);

	send_all(0, 40);
	NET_WAIT(count_flows(host) == 2048);
	require_intact(host);
}

static void
check_folded(struct host *host)
{
	NET_WAIT(count_printed(host, "-j policy flows", "\"EndPort\"") > 0);
	ATF_CHECK(count_flows(host) <= 64);
}

TEST(flows_of_two_workloads_fold_beyond_64)
{
	struct host *host = start_node(1, false);

	for (int i = 1; i <= 64; i++)
		send_from(0, 1, 100 * i);
	NET_WAIT(count_flows(host) == 64);
	ATF_CHECK_EQ(0, count_printed(host, "-j policy flows", "\"EndPort\""));
	send_from(0, 1, 6500);
	check_twice(host, check_folded);
}

/* Adds a pod with this index to the workload of client 0. */
static void
add_replica(int i)
{
	objects_put(objects, "pods",
	    json_pack("{s:{s:s, s:o, s:{s:s, s:o}}, s:{s:s}, s:{s:o}}",
		"metadata", "namespace", "n0", "name",
		json_sprintf("replica%d", i), "labels", "app", "client0",
		"apps.kubernetes.io/pod-index", json_sprintf("%d", i), "spec",
		"nodeName", "other", "status", "podIP",
		json_sprintf("10.32.101.%d", i)));
}

/* Tries a policy that admits all pods, but names each index. */
static bool
try_says(struct host *host, const char *text)
{
	static const char policy[] =
	    "{\"apiVersion\": \"networking.k8s.io/v1\", \"kind\": \"NetworkPolicy\", "
	    "\"metadata\": {\"namespace\": \"n0\", \"name\": \"all\"}, "
	    "\"spec\": {\"podSelector\": {}, \"ingress\": [{\"from\": [{\"podSelector\": {}}, "
	    "{\"podSelector\": {\"matchExpressions\": [{\"key\": \"apps.kubernetes.io/pod-index\", "
	    "\"operator\": \"In\", \"values\": [\"1\", \"2\", \"3\", \"4\", \"5\", \"6\", \"7\", \"8\", "
	    "\"9\", \"10\", \"11\", \"12\", \"13\", \"14\", \"15\", \"16\"]}]}}]}]}}";
	char path[256];

	snprintf(path, sizeof(path), "%s/tried.json", host->directory);
	net_write_file(path, policy);
	weavectl_format(host, "policy try -f %s", path);
	return strstr(printed, text) != NULL;
}

static void
check_sure(struct host *host)
{
	NET_WAIT(try_says(host, "\n0 flows would be refused"));
}

TEST(policy_try_judges_16_different_pods_of_a_workload)
{
	struct host *host = start_node(1, false);

	for (int i = 1; i < 16; i++)
		add_replica(i);
	send_from(0, 1, 5000);
	check_twice(host, check_sure);
	add_replica(16);
	NET_WAIT(try_says(host, "some flows stand for several pods"));
	require_intact(host);
}

/* Sums the numbers that sed's expression makes of the lines of the log. */
static long
sum_logged(struct host *host, const char *expression)
{
	char command[512];

	snprintf(command, sizeof(command),
	    "sed -n '%s' %s | awk '{ n += $1 } END { print n + 0 }'",
	    expression, host->log);
	return number_printed(host, command);
}

#define TRAIL_OF(client) "s|^{.*\"Client\":\"n0/" client "\".*|1|p"
#define LEFT_OUT \
	"s|.*\"LeftOut\":\\([0-9]*\\),\"Workload\":\"n0/client0\".*|\\1|p"

/* Adds 600 flows of client 0, and waits until the node has read them. */
static void
send_600_flows(struct host *host, int round)
{
	for (int i = 0; i < 5; i++)
		send_from(0, SERVERS, 5000 + 5 * round + i);
	NET_WAIT(count_flows(host) == 600 * (round + 1));
}

/* The node counts whole seconds, so it may be one ahead. */
static void
check_trail(struct host *host, long least, uint64_t begun)
{
	long lines;

	NET_WAIT((lines = sum_logged(host, TRAIL_OF("client0"))) >= least);
	ATF_CHECK(lines <= 500 + 5 * (long)((net_now() - begun) / 1000 + 2));
}

TEST(trail_has_500_lines_of_a_workload_and_then_5_a_second)
{
	struct host *host = start_node(1, false);
	const uint64_t begun = net_now();
	uint64_t used_up;
	long seconds;

	send_600_flows(host, 0);
	used_up = net_now();
	check_trail(host, 500, begun);
	NET_WAIT(sum_logged(host, LEFT_OUT) > 0);
	NET_WAIT((seconds = (long)(net_now() - used_up) / 1000) >= 5);
	send_600_flows(host, 1);
	check_trail(host, 500 + 5 * seconds, begun);
	send_from(1, SERVERS, 5000);
	NET_WAIT(count_flows(host) == 1200 + SERVERS);
	NET_WAIT(sum_logged(host, TRAIL_OF("client1")) == SERVERS);
	require_intact(host);
}

#define REFUSALS_OF(client) "s|.* refused n0/" client " to .*|1|p"
#define OMITTED "s|.* refused \\([0-9]*\\) more connections.*|\\1|p"

TEST(log_has_100_refusals_in_10_seconds_and_20_of_a_client)
{
	struct host *host = start_node(1, true);
	long omitted;

	/* The line that counts the rest begins the next ten seconds. */
	send_from(0, SERVERS, 5000);
	weavectl_require(host, "policy denied");
	NET_WAIT(sum_logged(host, REFUSALS_OF("client0")) +
		(omitted = sum_logged(host, OMITTED)) ==
	    SERVERS);
	send_from(1, SERVERS, 5000);
	NET_WAIT(
	    count_printed(host, "policy denied", "/client1 to") == SERVERS);
	for (int i = 10; i < 20; i++)
		send_from(i, 12, 5000);
	weavectl_require(host, "policy denied");
	NET_WAIT(sum_logged(host, OMITTED) > omitted);
	ATF_CHECK_EQ(20, sum_logged(host, REFUSALS_OF("client1")));
	ATF_CHECK_EQ(80, sum_logged(host, REFUSALS_OF("client1[0-9]")));
	ATF_CHECK_EQ(100 + 40, sum_logged(host, OMITTED) - omitted);
	require_intact(host);
}

static bool
has_saved_refusals(struct host *host, int n)
{
	return net_try(host->ns,
		   "test $(grep -o '\"10.32.100[^,]*,[^,]*' %s/state/refusals | sort -u | wc -l) -ge %d",
		   host->directory, n) == 0;
}

static void
check_refusals(struct host *host)
{
	NET_WAIT(
	    count_printed(host, "policy denied", "/client[0-9]* to") > 1000);
}

/* The kernel's record of one minute holds half of what the node remembers. */
TEST(node_remembers_4096_refusals_of_110_namespaces)
{
	struct host *host = start_node(SERVERS, true);
	int next = 0;

	send_all(0, 20);
	NET_WAIT(WARNS(host, DENIALS_FULL) &&
	    host_log_has(host, "more connections; see"));
	NET_WAIT(
	    net_try(host->ns,
		"test $(curl -s --noproxy '*' http://127.0.0.1:6782/metrics | grep -o 'namespace=\"n[0-9]*\"' | sort -u | wc -l) = 110") ==
	    0);
	NET_WAIT_LONG(300,
	    (send_all(20 + next++ % 6 * 20, 20),
		has_saved_refusals(host, 4097)));
	check_twice(host, check_refusals);
}
