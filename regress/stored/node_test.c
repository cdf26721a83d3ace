/*
 * Today's daemon opens what a node of Kubernetes has stored, in each format.
 * README.md describes that node. Host 1 is the API server, the DNS server and
 * all other machines outside the cluster.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kube_net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/dns_answer.h"
#include "regress/lib/traffic/traffic.h"

#define SCRIPT "$WEAVED_SRCDIR/regress/stored/files.py"
#define POD_CIDR(n) "\"spec\":{\"podCIDRs\":[\"10.32." #n ".0/24\"]}"
#define MANY 20 /* outside addresses; format 4 merges those beyond 16 */

static struct kube_net it;
static struct host *outside, *node, *other;
static struct objects *objects;

static void
begin(void)
{
	it = kube_net_new(2);
	outside = it.net->hosts, node = outside + 1, other = outside + 2;
	objects = kubeapi_objects(it.api);
	objects_define_tiers(objects, true);
	objects_put(objects, "namespaces",
	    json_pack("{s:{s:s}}", "metadata", "name", "shop"));
	for (struct host *host = node; host <= other; host++) {
		host_option(host, "expect-npc", "yes");
		host_option(host, "flows", "yes");
		host_option(host, "policy-dns", "%s/32", outside->address);
	}
}

/* A pod of a StatefulSet. "revision" may be NULL. */
static void
put_pod(const struct host *host, const char *name, const char *address,
    const char *revision)
{
	objects_put(objects, "pods",
	    json_pack(
		"{s:{s:s, s:s, s:{s:s, s:s, s:s*}, s:[{s:s, s:s, s:s, s:b}]}, "
		"s:{s:o}, s:{s:s, s:s}}",
		"metadata", "namespace", "shop", "name", name, "labels", "app",
		name, "version", "1", "controller-revision-hash", revision,
		"ownerReferences", "apiVersion", "apps/v1", "kind",
		"StatefulSet", "name", name, "controller", true, "spec",
		"nodeName", json_sprintf("host%d", host->number), "status",
		"phase", "Running", "podIP", address));
}

static void
put_policy_with_names(void)
{
	objects_put(objects, "clusternetworkpolicies",
	    json_pack("{s:s, s:s, s:{s:s}, s:{s:s, s:i, s:{s:{}}, "
		      "s:[{s:s, s:[{s:[s]}]}]}}",
		"apiVersion", "policy.networking.k8s.io/v1alpha2", "kind",
		"ClusterNetworkPolicy", "metadata", "name", "names", "spec",
		"tier", "Admin", "priority", 1, "subject", "namespaces",
		"egress", "action", "Accept", "to", "domainNames",
		"*.good.test"));
}

static void
use_pod_cidrs(void)
{
	kubeapi_node_has(it.api, "host2", "{" POD_CIDR(2) "}");
	kubeapi_node_has(it.api, "host3", "{" POD_CIDR(3) "}");
	for (struct host *host = node; host <= other; host++) {
		host_option(host, "ipalloc-range", "10.32.0.0/12");
		host_option(host, "host-ranges", "kubernetes");
	}
}

/* Recording. */

static struct pod *
start_pod(struct host *host, const char *name)
{
	struct pod *pod;

	put_pod(host, name, "", NULL);
	pod = cni_pod_named(host, name, name);
	put_pod(host, name, pod->address, NULL);
	return pod;
}

/* Returns the socket, which has sent one datagram. */
static int
send_from(const struct pod *pod, const char *address, uint16_t port)
{
	const int s = traffic_socket(it.net, pod->ns, AF_INET, SOCK_DGRAM, 0);
	const struct sockaddr_in to = {
	    AF_INET, htons(port), {inet_addr(address)}};

	sendto(s, "?", 1, 0, (const struct sockaddr *)&to, sizeof(to));
	return s;
}

static bool
has_saved(const char *file, const char *text)
{
	return net_try(node->ns, "grep -qsF '%s' %s/state/%s", text,
		   node->directory, file) == 0;
}

static void
resolve_name(const struct pod *pod)
{
	const int server =
	    traffic_socket(it.net, outside->ns, AF_INET, SOCK_DGRAM, 0);
	struct sockaddr_in at = {AF_INET, htons(53)};
	socklen_t len = sizeof(at);
	struct dns_message answer;
	char byte;

	ATF_REQUIRE(bind(server, (struct sockaddr *)&at, len) == 0);
	message_begin(&answer, "www.good.test");
	message_add(&answer, "www.good.test", 3600, "198.18.2.1");
	put_policy_with_names();
	NET_WAIT(
	    net_try(node->ns,
		"grep -qs 6783 /proc/net/netfilter/nfnetlink_queue") == 0 &&
	    says(node, "policy", "Status: in force\n"));
	send_from(pod, outside->address, 53);
	ATF_REQUIRE(
	    recvfrom(server, &byte, 1, 0, (struct sockaddr *)&at, &len) == 1);
	sendto(server, answer.data, answer.len, 0, (struct sockaddr *)&at, len);
	NET_WAIT(has_saved("dns-answers", "198.18.2.1"));
}

static void
make_flows(struct pod *web, struct pod *db)
{
	struct pod *job = start_pod(other, "job"),
		   *log = start_pod(other, "log");
	char address[16];

	NET_WAIT(pod_sends_udp(web, db, 100) && pod_sends_udp(job, log, 100) &&
	    says(node, "policy flows", "shop/web") &&
	    says(other, "policy flows", "shop/job"));
	send_from(web, node->address, 10250);
	send_from(web, "198.18.0.9", 443);
	for (int i = 1; i <= MANY; i++) {
		snprintf(address, sizeof(address), "198.18.1.%d", i);
		send_from(db, address, 123);
	}
	NET_WAIT_LONG(120, has_saved("flows", ",17,123,"));
	NET_WAIT_LONG(120, has_saved("flows", "shop/job"));
}

static void
make_refusal(struct pod *web, struct pod *db)
{
	objects_put(objects, "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:{s:{s:s}}, s:[s]}}", "metadata",
		"namespace", "shop", "name", "closed", "spec", "podSelector",
		"matchLabels", "app", "web", "policyTypes", "Ingress"));
	NET_WAIT(close(send_from(db, web->address, 5555)) == 0 &&
	    says(node, "policy denied", "5555"));
}

/* Returns the folder of the format: $RECORD_INTO, or a temporary one. */
static const char *
save_node(const char *name)
{
	const char *wanted = getenv("RECORD_INTO");
	const char *format = wanted != NULL ? wanted : it.net->directory;

	host_stop(node);
	host_stop(other);
	net_run(node->ns, SCRIPT " save %s/state %s/%s", node->directory,
	    format, name);
	return format;
}

static const char *
record_node(void)
{
	struct pod *web, *db;

	net_run(outside->ns, "ip route add local 198.18.0.0/15 dev lo");
	net_run(node->ns,
	    "sysctl -qw net.ipv4.ip_forward=1 && ip route add default via %s",
	    outside->address);
	host_option(node, "ipalloc-init", "seed=%s", node->name);
	host_option(other, "ipalloc-init", "seed=%s", node->name);
	host_start(node);
	NET_WAIT(kubeapi_has_bridge(it.api, "host2"));
	web = start_pod(node, "web");
	db = start_pod(node, "db");
	host_start(other);
	NET_WAIT(kubeapi_available(it.api, "host3"));
	resolve_name(web);
	make_flows(web, db);
	make_refusal(web, db);
	return save_node("node");
}

static const char *
record_node_with_range(void)
{
	kube_net_start(&it);
	NET_WAIT(kubeapi_available(it.api, "host2") &&
	    kubeapi_available(it.api, "host3"));
	weavectl_await(node, "ip claim blue 10.32.2.50/12");
	NET_WAIT(has_saved("ranges", other->name));
	return save_node("node-with-range");
}

/* Opening. "format" is a number, and "folder" has that format's files. */

static void
restore_node(const char *folder, const char *name)
{
	net_run(node->ns,
	    "ip link delete weave 2>/dev/null; cd %s && rm -rf state && " SCRIPT
	    " restore %s/%s state",
	    node->directory, folder, name);
}

/* Returns the flows as lines "CLIENT SERVER PORT", with a newline before. */
static const char *
flows(void)
{
	weavectl(node,
	    "policy flows | sed -E 's/^CLIENT.*//; s,/udp.*,,; s/  +/ /g'");
	return printed;
}

static void
check_flows(int format)
{
	NET_WAIT(strstr(flows(), "\nshop/web shop/db 7777\n") != NULL);
	CHECK_HAS(printed, "\nshop/web node host2 10250\n");
	CHECK_HAS(printed, "\nshop/web 198.18.0.9 443\n");
	CHECK_HAS(printed, "\nshop/db 198.18.1.1 123\n");
	CHECK_HAS(printed, "\nshop/db 198.18.1.20 123\n");
	CHECK_HAS_IF(format == 4, printed, "\nshop/db other addresses 123\n");
	/* The other node is gone, so this one adopts its record. */
	if (format >= 5)
		NET_WAIT(strstr(flows(), "\nshop/job shop/log 7777\n") != NULL);
}

/* The recorded workload db must stand for its pod of today, of revision 2. */
static void
check_workload(void)
{
	char path[192];

	snprintf(path, sizeof(path), "%s/policy.json", node->directory);
	net_write_file(path,
	    "{\"apiVersion\": \"networking.k8s.io/v1\", \"kind\": \"NetworkPolicy\", "
	    "\"metadata\": {\"namespace\": \"shop\", \"name\": \"closed\"}, "
	    "\"spec\": {\"podSelector\": {\"matchLabels\": {\"controller-revision-hash\": \"2\"}}}}");
	NET_WAIT(weavectl_format(node, "policy try -f %s", path) == 1);
	CHECK_HAS(printed, "7777");
}

static void
open_node(int format, const char *folder)
{
	kubeapi_node(it.api, "host3", NULL);
	put_policy_with_names();
	/* The node remembers that it was in the list, and enters it again. */
	kubeapi_set_map(it.api, NULL);
	restore_node(folder, "node");
	host_start(node);
	NET_WAIT(host_log_has(node, "was removed from the cluster's list") &&
	    kubeapi_has_peer(it.api, node->name, "host2"));
	host_stop(node);

	restore_node(folder, "node");
	host_start(node);
	put_pod(node, "db", "", "2");
	put_pod(node, "web", "", NULL);
	ATF_CHECK_STREQ("10.32.0.3", cni_pod_named(node, "db", "db")->address);
	ATF_CHECK_STREQ(
	    "10.32.0.2", cni_pod_named(node, "web", "web")->address);
	put_pod(node, "db", "10.32.0.3", "2");
	put_pod(node, "web", "10.32.0.2", NULL);
	net_run(node->ns, "ip address show weave | grep -qF 10.32.0.1/24");
	if (format >= 4) {
		check_flows(format);
		check_workload();
	}
	if (format >= 8)
		NET_WAIT(says(node, "policy names",
		    "www.good.test 198.18.2.1 for shop/web"));
	if (format >= 12)
		NET_WAIT(says(node, "policy denied", "5555"));
}

/* Without the API server, only the file can tell of the other node's range. */
static void
open_node_with_range(const char *folder)
{
	restore_node(folder, "node-with-range");
	kubeapi_pause(it.api);
	host_start(node);
	NET_WAIT(says(node, "ip list blue", "10.32.2.50/12"));
	NET_WAIT(
	    says(node, "ip owners | tr -s ' '", "5a:00:00:00:00:03 256 IPs"));
}

#define FOLDER(format) "$WEAVED_SRCDIR/regress/stored/" #format
#define NODE(format)                                \
	TEST(node_of_format_##format##_opens_whole) \
	{                                           \
		begin();                            \
		open_node(format, FOLDER(format));  \
	}
#define NODE_AND_RANGE(format)                        \
	NODE(format)                                  \
	TEST(range_of_format_##format##_opens_whole)  \
	{                                             \
		begin();                              \
		use_pod_cidrs();                      \
		open_node_with_range(FOLDER(format)); \
	}

NODE(1)
NODE(2)
NODE(3)
NODE(4)
NODE_AND_RANGE(5)
NODE_AND_RANGE(6)
NODE_AND_RANGE(7)
NODE_AND_RANGE(8)
NODE_AND_RANGE(9)
NODE_AND_RANGE(10)
NODE_AND_RANGE(11)
NODE_AND_RANGE(12)

TEST(node_of_today_opens_whole)
{
	begin();
	open_node(INT_MAX, record_node());
}

TEST(range_of_today_opens_whole)
{
	begin();
	use_pod_cidrs();
	open_node_with_range(record_node_with_range());
}
