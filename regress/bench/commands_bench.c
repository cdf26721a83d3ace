/*
 * Measures the CPU time of each line of the file "commands", on a plain host
 * and on a node of Kubernetes. That is the time of the command's processes and
 * of its host's daemon together. Prints lines "SIZE LABEL MS". Needs root.
 *
 *   commands_bench usual_host|usual_node|tenfold_host|tenfold_node
 */
#include <sys/param.h>
#include <sys/resource.h>

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/addr.h"
#include "regress/lib/clients/cni.h"
#include "regress/lib/clients/docker.h"
#include "regress/lib/clients/web.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/tenants.h"
#include "regress/lib/test.h"

/* The usual size. */
#define HOSTS 3
#define HOST_PODS 20
#define NAMES 100
#define NODES 10
#define NAMESPACES 20
#define CLUSTER_PODS 1000
#define NODE_PODS 11
#define POLICIES 40
#define RULES 10 /* of each policy, at both sizes */

#define ROUNDS 3
#define SETTLE_US 50000 /* for what the daemon does after its answer */
#define CACHE_US 5100000 /* until HTTP has forgotten its last answers */
#define HTTP "127.0.0.1:6784"
#define RANGE "10.32.0.0/16"
#define REMOTE_POD(i) (0x0a208000u + (i)) /* in the upper half of RANGE */
/* "judge" is for commands whose exit status 1 is a verdict. */
#define PRELUDE                                              \
	"cd %s; PATH=%s:$PATH; SPARE=%s POD_A=%s POD_B=%s; " \
	"export WEAVED_CONTROL=$PWD/ctl; "                   \
	"ctl() { weavectl -s ctl \"$@\" >said 2>&1; }; "     \
	"judge() { ctl \"$@\" || [ $? = 1 ]; }; "            \
	"podman() { ./weave $1 $SPARE <podman.json >said 2>&1; }; "

static struct {
	const char *name;
	unsigned factor;
	struct net *net;
	struct kubeapi *api;
	struct host *host, *node;
	int spare; /* a namespace that commands may attach */
	char pods[2][IPV4_STRLEN]; /* addresses of two pods of "host" */
	char build[256];
} it;

static double
process_ms(pid_t pid)
{
	struct timespec used = {0};
	clockid_t clock;

	if (clock_getcpuclockid(pid, &clock) == 0)
		clock_gettime(clock, &used);
	return (double)used.tv_sec * 1e3 + (double)used.tv_nsec / 1e6;
}

static double
daemon_ms(const struct host *host)
{
	pid_t children[PROCESS_CHILDREN_MAX];
	double sum = process_ms(host->pid);

	for (size_t i = process_children(host->pid, children); i-- > 0;)
		sum += process_ms(children[i]);
	return sum;
}

/* Returns the time of the daemon, and of all commands that have ended. */
static double
used_ms(const struct host *host)
{
	struct rusage use;

	getrusage(RUSAGE_CHILDREN, &use);
	return daemon_ms(host) +
	    (double)(use.ru_utime.tv_sec + use.ru_stime.tv_sec) * 1e3 +
	    (double)(use.ru_utime.tv_usec + use.ru_stime.tv_usec) / 1e3;
}

static void
print(const char *label, double ms)
{
	printf("%s ", it.name);
	for (; *label != '\0'; label++)
		putchar(isalnum((unsigned char)*label) ? *label : '_');
	printf(" %.2f\n", ms);
	fflush(stdout);
}

/* Prints what "meter" has counted since it returned "before". */
static void
print_since(const char *label, double (*meter)(const struct host *),
    const struct host *host, double before)
{
	usleep(SETTLE_US);
	print(label, meter(host) - before);
}

static void
run_script(struct host *host, const char *script)
{
	ATF_REQUIRE_MSG(net_try(host->ns, PRELUDE "%s || { cat said; exit 1; }",
			    host->directory, it.build, net_path(it.spare),
			    it.pods[0], it.pods[1], script) == 0,
	    "%s", script);
}

static const struct cni_answer *
cni(struct host *host, const char *command, unsigned pod, int ns,
    const char *conf)
{
	char id[16], args[96];
	const struct cni_call call = {
	    host, NULL, command, id, "eth0", cni_netns(ns), conf, {args}};
	const struct cni_answer *answer;

	snprintf(id, sizeof(id), "local%u", pod);
	snprintf(args, sizeof(args),
	    "CNI_ARGS=IgnoreUnknown=1;K8S_POD_NAMESPACE=n%u;K8S_POD_NAME=%s",
	    pod % 10, id);
	answer = cni_run(&call);
	ATF_REQUIRE_MSG(answer->status == 0, "%s: %s", command, answer->msg);
	return answer;
}

static void
write_file(const struct host *host, const char *name, const char *text)
{
	char path[256];

	snprintf(path, sizeof(path), "%s/%s", host->directory, name);
	net_write_file(path, text);
}

static void
make_mesh(void)
{
	char script[128];

	for (unsigned i = 0; i < HOSTS * it.factor; i++) {
		struct host *host = docker_host(it.net, 1);

		host_option(host, "ipalloc-range", RANGE);
		host_option(
		    host, "ipalloc-init", i == 0 ? "consensus=1" : "observer");
		host_option(host, "dns", "%s:53", host->address);
		host_option(host, "log", "info");
		host_start(host);
	}
	it.host = &it.net->hosts[0];
	NET_WAIT_LONG(300, net_full_mesh(it.net));
	docker_start(it.host);
	for (unsigned i = 0; i < HOST_PODS * it.factor; i++) {
		const struct cni_answer *answer =
		    cni(it.host, "ADD", i, net_namespace(it.net), CNI_CONF);

		sscanf(cni_text(answer->root, "ips.0.address"), "%15[^/]",
		    it.pods[i % 2]);
	}
	for (size_t i = 1; i < it.net->nhosts; i++)
		weavectl_await(&it.net->hosts[i], "ip allocate x");
	snprintf(script, sizeof(script),
	    "for i in $(seq %u); do ctl dns add n$i 10.32.8.$((i %% 250 + 1)); done",
	    NAMES * it.factor);
	run_script(it.host, script);
	net_run(it.host->ns, "ln -s %s %s/weave", net_program("weave-net"),
	    it.host->directory);
	write_file(it.host, "podman.json",
	    "{\"container_id\": \"c1\", \"container_name\": \"db\", "
	    "\"network\": {\"name\": \"weave\"}, "
	    "\"network_options\": {\"interface_name\": \"eth0\"}}");
}

/* Returns one of the usual kinds of peers. Few of them are equal. */
static json_t *
random_peer(void)
{
	const int pick = rand();
	char app[16], team[16], net[24], hole[24];

	snprintf(app, sizeof(app), "a%u", (unsigned)rand() % (50 * it.factor));
	snprintf(team, sizeof(team), "t%d", rand() % 7);
	snprintf(net, sizeof(net), "11.%d.0.0/16", pick / 4 % 256);
	snprintf(
	    hole, sizeof(hole), "11.%d.%d.0/24", pick / 4 % 256, rand() % 256);
	switch (pick % 4) {
	case 0:
		return json_pack(
		    "{s:{s:{s:s}}}", "podSelector", "matchLabels", "app", app);
	case 1:
		return json_pack("{s:{s:{s:s}}, s:{s:{s:s}}}",
		    "namespaceSelector", "matchLabels", "team", team,
		    "podSelector", "matchLabels", "app", app);
	case 2:
		return json_pack("{s:{}, s:{s:[{s:s, s:s, s:[s, s]}]}}",
		    "namespaceSelector", "podSelector", "matchExpressions",
		    "key", "app", "operator", "In", "values", app, "a0");
	default:
		return json_pack(
		    "{s:{s:s, s:[s]}}", "ipBlock", "cidr", net, "except", hole);
	}
}

static void
add_policy(unsigned i)
{
	const bool egress = i % 3 == 0;
	json_t *rules = json_array();
	char namespace[16], name[16];

	for (int j = 0; j < RULES; j++)
		json_array_append_new(rules,
		    json_pack("{s:[o], s:[{s:i}, {s:i}, {s:s}]}",
			egress ? "to" : "from", random_peer(), "ports", "port",
			80, "port", 1024 + rand() % 9000, "port", "web"));
	snprintf(namespace, sizeof(namespace), "n%u", i % 10);
	snprintf(name, sizeof(name), "p%u", i);
	objects_add(kubeapi_objects(it.api), "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:o}}", "metadata", "namespace",
		namespace, "name", name, "spec", egress ? "egress" : "ingress",
		rules));
}

/* "addr" is 0 for a pod of our node, which the CNI plugin has yet to attach. */
static void
add_pod(unsigned i, uint32_t addr)
{
	const unsigned namespaces =
	    addr == 0 ? 10 : MAX(NAMESPACES * it.factor, 1);
	char namespace[16], name[16], app[16], node[16], text[IPV4_STRLEN];

	snprintf(namespace, sizeof(namespace), "n%u", i % namespaces);
	snprintf(name, sizeof(name), "%s%u", addr == 0 ? "local" : "far", i);
	snprintf(app, sizeof(app), "a%u", (unsigned)rand() % (50 * it.factor));
	snprintf(node, sizeof(node), "host%d", addr == 0 ? it.node->number : 0);
	objects_add(kubeapi_objects(it.api), "pods",
	    json_pack("{s:{s:s, s:s, s:{s:s}}, s:{s:s, s:[{s:[{s:s, s:i}]}]}, "
		      "s:{s:s*}}",
		"metadata", "namespace", namespace, "name", name, "labels",
		"app", app, "spec", "nodeName", node, "containers", "ports",
		"name", "web", "containerPort", 8080, "status", "podIP",
		addr != 0 ? ipv4_format(addr, text) : NULL));
}

static void
fill_cluster(void)
{
	char name[16], addr[IPV4_STRLEN];

	for (unsigned i = 0; i < NAMESPACES * it.factor; i++)
		tenants_put(it.api, "namespaces",
		    "{'metadata':{'name':'n%u','labels':{'team':'t%u'}}}", i,
		    i % 7);
	for (unsigned i = 0; i < CLUSTER_PODS * it.factor; i++)
		add_pod(i, REMOTE_POD(i));
	for (unsigned i = 0; i < NODE_PODS * it.factor + ROUNDS; i++)
		add_pod(i, 0);
	for (unsigned i = 0; i < POLICIES * it.factor; i++)
		add_policy(i);
	for (unsigned i = 0; i < 10; i++)
		tenants_put(it.api, "networkpolicies",
		    "{'metadata':{'namespace':'n%u','name':'udp'},'spec':{'egress':"
		    "[{'ports':[{'protocol':'UDP','port':80,'endPort':82}]}]}}",
		    i);
	host_start(it.node);
	NET_WAIT(host_log_has(it.node, "policies are in force"));
	weavectl_await(it.node, "policy flows");
	/* Each pod leaves flows. No far pod would answer its ARP requests. */
	for (unsigned i = 0; i < NODE_PODS * it.factor; i++) {
		const int ns = net_namespace(it.net);

		cni(it.node, "ADD", i, ns, CNI_CONF);
		net_run(ns,
		    "ip neigh add 10.32.127.1 lladdr 02:00:00:00:00:01 dev eth0 && "
		    "ip route add 10.32.128.0/17 via 10.32.127.1 && "
		    "bash -c 'for i in {1..20}; do "
		    "echo >/dev/udp/10.32.%u.$((i * 7))/$((i %% 4 + 80)); done; :'",
		    128 + i % 3);
	}
	/* These never answer, so they come after the node has its addresses. */
	for (unsigned i = 1; i < NODES * it.factor; i++) {
		snprintf(name, sizeof(name), "other%u", i);
		kubeapi_node(it.api, name, ipv4_format(0x0a4e0000 + i, addr));
	}
}

static void
make_cluster(void)
{
	it.api = kubeapi_new(net_host(it.net));
	it.node = tenants_ipam_node(it.api, it.net);
	host_option(it.node, "flows", "yes");
	host_option(it.node, "log", "info");
	host_option(it.node, "status", HTTP);
	write_file(it.node, "policy.json",
	    "{\"apiVersion\": \"networking.k8s.io/v1\", "
	    "\"kind\": \"NetworkPolicy\", \"spec\": {\"policyTypes\": [\"Egress\"]}, "
	    "\"metadata\": {\"namespace\": \"n1\", \"name\": \"none\"}}");
	fill_cluster();
}

static void
time_start(const char *label, struct host *host, const char *last_line)
{
	host_stop(host);
	host_start(host);
	NET_WAIT(last_line == NULL ? net_full_mesh(it.net)
				   : host_log_has(host, last_line));
	print_since(label, daemon_ms, host, 0);
}

static void
time_cni(unsigned round)
{
	const unsigned pod = NODE_PODS * it.factor + round;
	const int ns = net_namespace(it.net);
	double before = used_ms(it.node);
	json_t *conf = json_loads(CNI_CONF, 0, NULL);
	char *text;

	json_object_set(
	    conf, "prevResult", cni(it.node, "ADD", pod, ns, CNI_CONF)->root);
	print_since("CNI ADD", used_ms, it.node, before);
	text = json_dumps(conf, 0);
	before = used_ms(it.node);
	cni(it.node, "CHECK", pod, ns, text);
	print_since("CNI CHECK", used_ms, it.node, before);
	before = used_ms(it.node);
	cni(it.node, "DEL", pod, ns, text);
	print_since("CNI DEL", used_ms, it.node, before);
	free(text);
	json_decref(conf);
}

/* The test does Docker's part, so only the daemon's time counts. */
static void
time_docker(void)
{
	static struct container container;
	double before = daemon_ms(it.host);

	if (container.host == NULL)
		container_init(&container, it.host, "web", RANGE);
	ATF_REQUIRE_MSG(container_start(&container), "%s", docker_answer);
	print_since("Docker starts a container", daemon_ms, it.host, before);
	before = daemon_ms(it.host);
	container_stop(&container);
	print_since("Docker stops a container", daemon_ms, it.host, before);
}

static void
time_line(const char *where, const char *label, const char *script)
{
	const bool is_http = strcmp(where, "http") == 0;
	struct host *host =
	    is_http || strcmp(where, "node") == 0 ? it.node : it.host;
	const double daemon_before = daemon_ms(host), before = used_ms(host);
	char plain[128];

	snprintf(plain, sizeof(plain), "ctl %s", label);
	if (is_http)
		ATF_REQUIRE(web_get(host, HTTP, label)->status != 0);
	else
		run_script(host, script != NULL ? script : plain);
	usleep(SETTLE_US);
	/* "leave" ends the daemon, whose time is then unknown. */
	print(label,
	    used_ms(host) - before + MAX(0, daemon_before - daemon_ms(host)));
}

static void
time_lines(const char *wanted)
{
	char path[256], line[256];
	FILE *file;

	snprintf(path, sizeof(path), "%s/regress/bench/commands",
	    getenv("WEAVED_SRCDIR"));
	ATF_REQUIRE((file = fopen(path, "re")) != NULL);
	while (fgets(line, sizeof(line), file) != NULL) {
		char *rest = line;
		const char *where = strsep(&rest, "|");
		const char *label = strsep(&rest, "|\n");
		const char *script = strsep(&rest, "\n");

		if (strcmp(where, wanted) == 0)
			time_line(
			    where, label, *script != '\0' ? script : NULL);
	}
	fclose(file);
}

static void
begin(const char *name, unsigned factor)
{
	it.name = name;
	it.factor = factor;
	ATF_REQUIRE(
	    setrlimit(RLIMIT_NOFILE, &(struct rlimit){4096, 4096}) == 0);
	strlcpy(it.build, net_program(""), sizeof(it.build));
	it.net = net_new(NET_ENCRYPTED);
	it.spare = net_namespace(it.net);
}

static void
measure_host(void)
{
	make_mesh();
	for (unsigned i = 0; i < ROUNDS; i++) {
		time_start("start of a host", it.host, NULL);
		time_docker();
		time_lines("host");
	}
	time_lines("once");
	host_stop(&it.net->hosts[1]);
	NET_WAIT(!says(it.host, "peer topology", "(host2)"));
	time_lines("last");
}

static void
measure_node(void)
{
	make_cluster();
	for (unsigned i = 0; i < ROUNDS; i++) {
		time_cni(i);
		time_lines("node");
		usleep(CACHE_US);
		time_lines("http");
	}
	for (unsigned i = 0; i < ROUNDS; i++)
		time_start("start of a node", it.node, "policies are in force");
}

TEST(usual_host)
{
	begin("usual", 1);
	measure_host();
}

TEST(usual_node)
{
	begin("usual", 1);
	measure_node();
}

TEST(tenfold_host)
{
	begin("tenfold", 10);
	measure_host();
}

TEST(tenfold_node)
{
	begin("tenfold", 10);
	measure_node();
}
