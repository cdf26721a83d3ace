/*
 * Daemons that run as nodes of a Kubernetes cluster. A fake API server runs on
 * a host of its own.
 */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/ctl.h"
#include "regress/lib/kubeapi.h"
#include "regress/lib/net.h"
#include "regress/lib/process.h"
#include "regress/lib/takeover.h"
#include "regress/lib/web.h"
#include "weaved/kube/peers.h"
#include "weaved/weaved.h"

#define RANGE "10.32.0.0/24"

static struct kubeapi *cluster(struct net **, size_t);
static void cluster_start(struct net *);
static void set_nodes(struct kubeapi *, struct net *);
static bool has_target(struct host *, const char *);
static size_t count_targets(struct host *);
static size_t count_log(struct host *, const char *);
static unsigned allocate(struct host *, const char *);
static long owned(struct host *, const struct host *);
static void conflict_first(void *);

static char output[65536];

/*
 * Makes the first host the API server, and the others cluster nodes with IPAM.
 */
static struct kubeapi *
cluster(struct net **net, size_t nodes)
{
	struct kubeapi *api;
	struct host *host;

	*net = net_new(NET_ENCRYPTED);
	api = kubeapi_new(net_host(*net));
	for (size_t i = 0; i < nodes; i++) {
		host = net_host(*net);
		kubeapi_option(api, host);
		host_option(host, "ipalloc-range", RANGE);
	}
	return api;
}

static void
cluster_start(struct net *net)
{
	for (size_t i = 1; i < net->nhosts; i++)
		host_start(&net->hosts[i]);
}

static void
set_nodes(struct kubeapi *api, struct net *net)
{
	char name[16];

	for (size_t i = 1; i < net->nhosts; i++) {
		snprintf(name, sizeof(name), "host%d", net->hosts[i].number);
		kubeapi_node(api, name, net->hosts[i].address);
	}
}

static bool
has_target(struct host *host, const char *address)
{
	char line[32];

	snprintf(line, sizeof(line), "%s\n", address);
	return host_ctl(host, output, sizeof(output), "status targets") == 0 &&
	    strstr(output, line) != NULL;
}

static size_t
count_targets(struct host *host)
{
	size_t n = 0;

	if (host_ctl(host, output, sizeof(output), "status targets") != 0)
		return SIZE_MAX;
	for (const char *c = output; *c != '\0'; c++)
		n += *c == '\n';
	return n;
}

static size_t
count_log(struct host *host, const char *text)
{
	size_t n = 0;
	FILE *f = fopen(host->log, "re");

	ATF_REQUIRE(f != NULL);
	while (fgets(output, sizeof(output), f) != NULL)
		n += strstr(output, text) != NULL;
	fclose(f);
	return n;
}

/* Returns the last byte of the new address, or 0 if there is none. */
static unsigned
allocate(struct host *host, const char *id)
{
	char line[128];
	unsigned last = 0;

	snprintf(line, sizeof(line), "ip allocate %s", id);
	if (host_ctl(host, output, sizeof(output), line) != 0)
		return 0;
	return sscanf(output, "10.32.0.%u/24", &last) == 1 ? last : 0;
}

/*
 * Returns how many addresses the second host owns, as the first host reports.
 * Returns -1 if the first host does not know the second one.
 */
static long
owned(struct host *host, const struct host *other)
{
	json_t *report = host_show(host, "status ipam"), *row;
	const char *name;
	long n = -1;
	size_t i;

	json_array_foreach(json_object_get(report, "Peers"), i, row) {
		name = json_string_value(json_object_get(row, "Name"));
		if (name != NULL && strcmp(name, other->name) == 0)
			n = (long)json_integer_value(
			    json_object_get(row, "IPs"));
	}
	json_decref(report);
	return n;
}

ATF_TC_WITHOUT_HEAD(nodes_become_targets);
ATF_TC_BODY(nodes_become_targets, tc)
{
	struct kubeapi *api;
	struct net *net;

	api = cluster(&net, 3);
	set_nodes(api, net);
	cluster_start(net);
	for (size_t i = 1; i < 4; i++)
		for (size_t j = 1; j < 4; j++)
			NET_WAIT(60,
			    i == j ||
				host_connected(&net->hosts[i], &net->hosts[j]));
	ATF_CHECK(!has_target(&net->hosts[1], net->hosts[1].address));
	ATF_CHECK_EQ(2, count_targets(&net->hosts[1]));

	kubeapi_node(api, "other", "10.77.0.99");
	NET_WAIT(30, has_target(&net->hosts[1], "10.77.0.99"));
	kubeapi_node(api, "other", "10.77.0.98");
	NET_WAIT(30, has_target(&net->hosts[1], "10.77.0.98"));
	ATF_CHECK(!has_target(&net->hosts[1], "10.77.0.99"));
	kubeapi_node(api, "other", NULL);
	NET_WAIT(30, !has_target(&net->hosts[1], "10.77.0.98"));

	/* An internal address that no node can have is not dialled. */
	kubeapi_node(api, "evil1", "127.0.0.1");
	kubeapi_node(api, "evil2", "224.0.0.1");
	kubeapi_node(api, "evil3", "0.0.0.0");
	kubeapi_node(api, "last", "10.77.0.97");
	NET_WAIT(30, has_target(&net->hosts[1], "10.77.0.97"));
	/*
	 * The nodes evil1 to evil3 also have an external address, the same for
	 * all three. It is dialled, because their internal addresses are
	 * invalid.
	 */
	ATF_CHECK_EQ(4, count_targets(&net->hosts[1]));
	ATF_CHECK(has_target(&net->hosts[1], "198.51.100.1"));
	net_check(net);
}

/* Peers that the operator configured stay when their node is deleted. */
ATF_TC_WITHOUT_HEAD(operators_targets_stay);
ATF_TC_BODY(operators_targets_stay, tc)
{
	struct kubeapi *api;
	struct host *host;
	struct net *net;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	kubeapi_node(api, "a", "10.77.0.90");
	kubeapi_node(api, "b", "10.77.0.91");
	host_peer(host, "10.77.0.90");
	host_start(host);
	NET_WAIT(30, has_target(host, "10.77.0.91"));
	kubeapi_node(api, "a", NULL);
	kubeapi_node(api, "b", NULL);
	NET_WAIT(30, !has_target(host, "10.77.0.91"));
	ATF_CHECK(has_target(host, "10.77.0.90"));
}

/*
 * If a node changes while one of the daemon's processes is down, the change is
 * noticed after the restart.
 */
ATF_TC_WITHOUT_HEAD(children_come_back);
ATF_TC_BODY(children_come_back, tc)
{
	static const char *const names[] = {"kube", "control", "engine"};
	struct kubeapi *api;
	struct host *host;
	struct net *net;
	char address[16];
	pid_t pid;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	kubeapi_node(api, "a", "10.77.0.80");
	host_start(host);
	NET_WAIT(30, has_target(host, "10.77.0.80"));
	for (unsigned i = 0; i < 3; i++) {
		ATF_REQUIRE((pid = host_process(host, names[i])) > 0);
		kubeapi_pause(api);
		ATF_REQUIRE(kill(pid, SIGKILL) == 0);
		snprintf(address, sizeof(address), "10.77.0.%u", 81 + i);
		kubeapi_node(api, "a", address);
		NET_WAIT(20, host_process(host, names[i]) != pid);
		kubeapi_resume(api);
		NET_WAIT(90, has_target(host, address));
		NET_WAIT(30, count_targets(host) == 1);
	}
}

ATF_TC_WITHOUT_HEAD(many_pages);
ATF_TC_BODY(many_pages, tc)
{
	struct kubeapi *api;
	struct net *net;
	char name[16], address[16];

	api = cluster(&net, 1);
	set_nodes(api, net);
	for (unsigned i = 0; i < 180; i++) {
		snprintf(name, sizeof(name), "n%u", i);
		snprintf(address, sizeof(address), "10.78.0.%u", i + 1);
		kubeapi_node(api, name, address);
	}
	cluster_start(net);
	NET_WAIT(60, count_targets(&net->hosts[1]) == 180);
	ATF_CHECK(kubeapi_get(api, KUBEAPI_LISTS) >= 4);
}

/*
 * The kube process survives whatever the server sends. When the server works
 * again, the list of nodes becomes correct again.
 */
ATF_TC_WITHOUT_HEAD(server_misbehaves);
ATF_TC_BODY(server_misbehaves, tc)
{
	static const struct {
		enum kubeapi_fault fault;
		const char *said;
	} faults[] = {
	    {KUBEAPI_GONE, "the API server answered 410: too old"},
	    {KUBEAPI_GONE_EVENT, "the API server has discarded changes"},
	    {KUBEAPI_GARBAGE, "nodes: the API server's answer is not a"},
	    {KUBEAPI_DEEP, "nodes: the API server's answer is not a"},
	    {KUBEAPI_HUGE, "larger than 64 MiB"},
	    {KUBEAPI_HANG_UP, "nodes: transfer closed"},
	    {KUBEAPI_ERROR, "the API server answered 500: etcd is on fire"},
	};
	struct kubeapi *api;
	struct host *host;
	struct net *net;
	char address[16];
	pid_t pid;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	kubeapi_node(api, "a", "10.77.0.80");
	host_start(host);
	NET_WAIT(30, has_target(host, "10.77.0.80"));
	ATF_REQUIRE((pid = host_process(host, "kube")) > 0);
	for (unsigned i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
		kubeapi_set_fault(api, faults[i].fault);
		/* The first two are routine, and so are only logged. */
		NET_WAIT(90,
		    i < 2 ? host_log_has(host, faults[i].said)
			  : host_doctor_says(host, faults[i].said));
		snprintf(address, sizeof(address), "10.77.0.%u", 100 + i);
		kubeapi_node(api, "a", address);
		kubeapi_set_fault(api, KUBEAPI_FINE);
		NET_WAIT(150, has_target(host, address));
		ATF_CHECK_EQ(1, count_targets(host));
	}
	ATF_CHECK_EQ(pid, host_process(host, "kube"));
	ATF_CHECK(process_rss(pid) < 200 * 1024);
}

/* The kube process ends a request if the answer takes too long. */
ATF_TC_WITHOUT_HEAD(slow_server);
ATF_TC_BODY(slow_server, tc)
{
	struct kubeapi *api;
	struct host *host;
	struct net *net;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	kubeapi_node(api, "a", "10.77.0.80");
	kubeapi_set_fault(api, KUBEAPI_SLOW);
	host_start(host);
	NET_WAIT(90, host_log_has(host, "timed out"));
	kubeapi_set_fault(api, KUBEAPI_FINE);
	NET_WAIT(90, has_target(host, "10.77.0.80"));
}

/*
 * If the server vanishes without closing its connections, the kube process
 * notices that soon. Otherwise it would wait for changes that never come.
 */
ATF_TC_WITHOUT_HEAD(server_vanishes);
ATF_TC_BODY(server_vanishes, tc)
{
	struct kubeapi *api;
	struct host *host;
	struct net *net;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	host_start(host);
	NET_WAIT(30, kubeapi_get(api, KUBEAPI_WATCHES) > 0);
	net_cut(&net->hosts[0], host);
	NET_WAIT(60, host_log_has(host, "cannot read the nodes"));
	kubeapi_node(api, "a", "10.77.0.80");
	net_heal(net);
	NET_WAIT(60, has_target(host, "10.77.0.80"));
}

ATF_TC_WITHOUT_HEAD(token_rotates);
ATF_TC_BODY(token_rotates, tc)
{
	struct kubeapi *api;
	struct host *host;
	struct net *net;
	unsigned denied;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	kubeapi_node(api, "a", "10.77.0.80");
	host_start(host);
	NET_WAIT(30, has_target(host, "10.77.0.80"));
	/* The old token becomes invalid before the new one is written. */
	denied = kubeapi_get(api, KUBEAPI_DENIED);
	kubeapi_set_token(api, "second-token", false);
	NET_WAIT(60, kubeapi_get(api, KUBEAPI_DENIED) > denied);
	kubeapi_node(api, "a", "10.77.0.81");
	kubeapi_set_token(api, "third-token", true);
	NET_WAIT(90, has_target(host, "10.77.0.81"));
	ATF_CHECK(!host_log_has(host, "first-token"));
	ATF_CHECK(!host_log_has(host, "third-token"));
	ATF_CHECK(process_memory_has(
		      host_process(host, "kube"), "third-token", 11) > 0);
	ATF_CHECK_EQ(0,
	    process_memory_has(
		host_process(host, "engine"), "third-token", 11));
}

/*
 * A busy server says when it allows the next try, and the daemon waits that
 * long. Otherwise its first retry would come within a second.
 */
ATF_TC_WITHOUT_HEAD(busy_server);
ATF_TC_BODY(busy_server, tc)
{
	struct kubeapi *api;
	struct host *host;
	struct net *net;
	char text[64];

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	kubeapi_node(api, "other", "10.77.0.80");
	kubeapi_set_fault(api, KUBEAPI_BUSY);
	host_start(host);
	snprintf(text, sizeof(text), "answered 429; trying again in %d s",
	    KUBEAPI_BUSY_SECONDS + 1);
	NET_WAIT(30, host_log_has(host, text));
	kubeapi_set_fault(api, KUBEAPI_FINE);
	NET_WAIT(60, has_target(host, "10.77.0.80"));
	ATF_CHECK_EQ(1, count_log(host, "nodes: the API server answered 429"));
}

/*
 * The token is sent only to a server whose certificate was signed by the
 * account's CA.
 */
ATF_TC_WITHOUT_HEAD(wrong_ca_is_refused);
ATF_TC_BODY(wrong_ca_is_refused, tc)
{
	struct kubeapi *api;
	struct host *host;
	struct net *net;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	kubeapi_spoil_ca(api);
	host_start(host);
	NET_WAIT(30, host_log_has(host, "SSL certificate problem"));
	ATF_CHECK_EQ(0, kubeapi_get(api, KUBEAPI_CONNECTIONS));
}

ATF_TC_WITHOUT_HEAD(wrong_name_is_refused);
ATF_TC_BODY(wrong_name_is_refused, tc)
{
	struct kubeapi *api;
	struct host *host;
	struct net *net;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	net_run(net->hosts[0].ns, "ip address add 10.77.0.200/16 dev u0");
	kubeapi_listen(api, "10.77.0.200");
	host_option(host, "kubernetes-api", "10.77.0.200:%d", KUBEAPI_PORT);
	host_start(host);
	NET_WAIT(30, host_log_has(host, "no alternative certificate subject"));
	ATF_CHECK_EQ(0, kubeapi_get(api, KUBEAPI_CONNECTIONS));
}

ATF_TC_WITHOUT_HEAD(condition_is_set);
ATF_TC_BODY(condition_is_set, tc)
{
	struct kubeapi *api;
	struct net *net;

	/*
	 * IPAM starts only if a majority of the nodes runs: here two of three.
	 */
	api = cluster(&net, 2);
	set_nodes(api, net);
	kubeapi_node(api, "other", "10.77.0.80");
	cluster_start(net);
	NET_WAIT(60, kubeapi_available(api, "host2"));
	NET_WAIT(60, kubeapi_available(api, "host3"));
	ATF_CHECK(!kubeapi_available(api, "other"));
	ATF_CHECK_EQ(2, kubeapi_get(api, KUBEAPI_PATCHES));
	/*
	 * If somebody sets the condition NetworkUnavailable, the daemon clears
	 * it again.
	 */
	kubeapi_node(api, "host2", NULL);
	kubeapi_set_unavailable(api, "host2");
	NET_WAIT(60, kubeapi_available(api, "host2"));
}

/* Returns the last byte of the bridge's address, or 0 if it has none. */
static unsigned
bridge_address(struct host *host)
{
	char path[256], line[128] = "";
	unsigned last = 0;
	FILE *f;

	snprintf(path, sizeof(path), "%s/bridge", host->directory);
	net_run(host->ns, "ip -4 -o address show dev weave >%s", path);
	ATF_REQUIRE((f = fopen(path, "re")) != NULL);
	if (fgets(line, sizeof(line), f) != NULL)
		ATF_REQUIRE_MSG(strstr(line, "inet 10.32.0.") != NULL &&
			sscanf(strstr(line, "inet "), "inet 10.32.0.%u/24",
			    &last) == 1,
		    "%s", line);
	ATF_REQUIRE_MSG(fgets(line, sizeof(line), f) == NULL,
	    "the bridge has a second address: %s", line);
	fclose(f);
	return last;
}

/*
 * A node without pods reaches the pods of other nodes as soon as Kubernetes
 * knows that the network of this node is available.
 */
ATF_TC_WITHOUT_HEAD(node_without_pods);
ATF_TC_BODY(node_without_pods, tc)
{
	struct host *a, *b;
	struct kubeapi *api;
	struct net *net;
	struct pod *pod;
	unsigned had, last;

	api = cluster(&net, 2);
	a = &net->hosts[1];
	b = &net->hosts[2];
	set_nodes(api, net);
	cluster_start(net);
	NET_WAIT(90, kubeapi_available(api, "host2"));
	ATF_CHECK((had = bridge_address(a)) != 0);
	NET_WAIT(90, (last = allocate(b, "pod")) != 0);
	pod = net_pod(b, 1376);
	net_run(pod->ns,
	    "ip address flush dev eth0 && "
	    "ip address add 10.32.0.%u/24 dev eth0",
	    last);
	NET_WAIT(30,
	    net_try(a->ns, "ping -c1 -W1 10.32.0.%u >/dev/null", last) == 0);
	/* After a restart the node has the same address. */
	host_stop(a);
	host_start(a);
	ATF_CHECK_EQ(had, bridge_address(a));
	/*
	 * "weavectl hide" removes the host's address until the daemon restarts.
	 */
	ATF_CHECK_EQ(0, host_ctl(a, output, sizeof(output), "hide"));
	ATF_CHECK_EQ(0, bridge_address(a));
	host_stop(a);
	host_start(a);
	NET_WAIT(60, bridge_address(a) != 0);
	net_check(net);
}

#define FORWARD "nft list chain ip filter FORWARD"

/*
 * Docker makes the host drop forwarded packets. On a Kubernetes node, the
 * daemon adds rules that accept the pods' packets. These rules must have a form
 * that iptables-nft can read, because otherwise it refuses the whole table. The
 * bridge may have a name that is a keyword of nft(8).
 */
ATF_TC_WITHOUT_HEAD(docker_drops);
ATF_TC_BODY(docker_drops, tc)
{
	struct kubeapi *api;
	struct host *host;
	struct net *net;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	host_option(host, "bridge", "bridge");
	net_run(host->ns,
	    "iptables-nft -P FORWARD DROP && "
	    "iptables-nft -A FORWARD -s 192.0.2.1 -j DROP");
	host_start(host);
	NET_WAIT(20, net_try(host->ns, FORWARD " | grep -q oifname") == 0);
	net_run(host->ns,
	    "iptables-nft -S FORWARD | tr '\\n' ' ' | grep -F -- "
	    "'-P FORWARD DROP -A FORWARD -s 192.0.2.1/32 -j DROP "
	    "-A FORWARD -i bridge -j ACCEPT -A FORWARD -o bridge -j ACCEPT'");
	/* Simulate a restart of Docker, which removes weaved's rules. */
	net_run(host->ns, "iptables-nft -F FORWARD");
	NET_WAIT(20, net_try(host->ns, FORWARD " | grep -q oifname") == 0);
	ATF_CHECK(!host_log_has(host, cause_words(CAUSE_CHAIN_DROPS)));
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(host, output, sizeof(output), "reset"), "%s", output);
	net_run(host->ns, "! " FORWARD " | grep ifname");
}

/*
 * The kube process reads the daemon's status, and must accept one that contains
 * a warning about the host.
 */
ATF_TC_WITHOUT_HEAD(host_has_warnings);
ATF_TC_BODY(host_has_warnings, tc)
{
	struct kubeapi *api;
	struct host *host;
	struct net *net;
	pid_t control;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	host_option(host, "expose", "10.32.0.9/24");
	set_nodes(api, net);
	kubeapi_pause(api);
	net_run(host->ns, "echo 0 >/proc/sys/net/ipv4/ip_forward");
	host_start(host);
	NET_WAIT(30, host_log_has(host, cause_words(CAUSE_NO_FORWARDING)));
	control = host_process(host, "control");
	kubeapi_resume(api);
	NET_WAIT(60, kubeapi_available(api, "host2"));
	ATF_CHECK_EQ(control, host_process(host, "control"));
}

/*
 * No host allocates addresses before it knows the list of nodes, because only
 * the list tells how many hosts must agree on who owns which addresses.
 */
ATF_TC_WITHOUT_HEAD(election_waits);
ATF_TC_BODY(election_waits, tc)
{
	struct kubeapi *api;
	struct host *a, *b;
	struct net *net;

	api = cluster(&net, 2);
	a = &net->hosts[1];
	b = &net->hosts[2];
	set_nodes(api, net);
	kubeapi_pause(api);
	cluster_start(net);
	ATF_CHECK_EQ(
	    1, host_ctl(a, output, sizeof(output), "-w 1 ip allocate x"));
	ATF_CHECK_MSG(strstr(output, cause_words(CAUSE_IPAM_MEMBERS)) != NULL,
	    "%s", output);
	kubeapi_resume(api);
	NET_WAIT(90, allocate(a, "x") != 0);
	NET_WAIT(90, allocate(b, "y") != 0);
	ATF_CHECK(allocate(a, "x") != allocate(b, "y"));
	ATF_CHECK(host_log_has(a, "2 peers must agree") ||
	    host_log_has(b, "2 peers must agree"));
	ATF_CHECK(!host_log_has(a, "1 peers must agree") &&
	    !host_log_has(b, "1 peers must agree"));
}

/*
 * When a node is gone, exactly one of the other nodes takes over its addresses.
 */
ATF_TC_WITHOUT_HEAD(reclaimed_once);
ATF_TC_BODY(reclaimed_once, tc)
{
	struct host *a, *b, *c;
	struct kubeapi *api;
	struct net *net;
	size_t takers;

	api = cluster(&net, 3);
	a = &net->hosts[1];
	b = &net->hosts[2];
	c = &net->hosts[3];
	set_nodes(api, net);
	cluster_start(net);
	NET_WAIT(90, allocate(a, "x") != 0);
	NET_WAIT(90, allocate(b, "y") != 0);
	NET_WAIT(90, allocate(c, "z") != 0);
	NET_WAIT(60, kubeapi_has_peer(api, a->name, "host2"));
	NET_WAIT(60, kubeapi_has_peer(api, b->name, "host3"));
	NET_WAIT(60, kubeapi_has_peer(api, c->name, "host4"));
	NET_WAIT(60, owned(a, c) > 0);

	/*
	 * While the peer still runs, it keeps its addresses, even if its Node
	 * object was deleted.
	 */
	kubeapi_node(api, "host4", NULL);
	NET_WAIT(60, !has_target(a, c->address) && !has_target(b, c->address));
	ATF_CHECK(owned(a, c) > 0);
	host_kill(c, SIGKILL);
	NET_WAIT(200, !kubeapi_has_peer(api, c->name, NULL));
	NET_WAIT(60, owned(a, c) <= 0 && owned(b, c) <= 0);
	takers = count_log(a, "taking over its addresses") +
	    count_log(b, "taking over its addresses");
	ATF_CHECK_EQ(1, takers);
	/*
	 * Before one of the hosts took over the addresses of node c, it asked
	 * the API server whether that node still exists.
	 */
	ATF_CHECK(kubeapi_get(api, KUBEAPI_ASKED) > 0);
	ATF_CHECK_EQ(256, owned(a, a) + owned(a, b));
	ATF_CHECK(kubeapi_has_peer(api, a->name, NULL));
	ATF_CHECK(kubeapi_has_peer(api, b->name, NULL));
}

/*
 * A node that was removed from the cluster's list of peers starts IPAM afresh
 * when it comes back. It does not use its former addresses, neither for pods
 * nor for its bridge.
 */
ATF_TC_WITHOUT_HEAD(taken_out_begins_anew);
ATF_TC_BODY(taken_out_begins_anew, tc)
{
	struct host *a, *b;
	struct kubeapi *api;
	struct net *net;
	unsigned had, bridge, now;
	char line[64];

	api = cluster(&net, 2);
	a = &net->hosts[1];
	b = &net->hosts[2];
	set_nodes(api, net);
	cluster_start(net);
	NET_WAIT(90, allocate(a, "x") != 0);
	NET_WAIT(90, (had = allocate(b, "y")) != 0);
	NET_WAIT(60, (bridge = bridge_address(b)) != 0);
	NET_WAIT(60, kubeapi_has_peer(api, b->name, "host3"));
	NET_WAIT(60, owned(a, b) > 0);
	host_kill(b, SIGKILL);
	kubeapi_node(api, "host3", NULL);
	NET_WAIT(200, !kubeapi_has_peer(api, b->name, NULL));
	ATF_CHECK_EQ(256, owned(a, a));
	snprintf(line, sizeof(line), "ip claim pod 10.32.0.%u/24", bridge);
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(a, output, sizeof(output), line), "%s", output);
	/*
	 * Host a allocates most of the addresses, including those that host b
	 * had allocated before it was removed.
	 */
	for (unsigned i = 0; i < 200; i++) {
		char id[16];

		snprintf(id, sizeof(id), "i%u", i);
		ATF_REQUIRE(allocate(a, id) != 0);
	}
	kubeapi_node(api, "host3", b->address);
	host_start(b);
	NET_WAIT(60, host_log_has(b, "IPAM starts without those"));
	NET_WAIT(60, kubeapi_has_peer(api, b->name, "host3"));
	NET_WAIT(90, allocate(b, "new") != 0);
	for (unsigned i = 0; i < 200; i++) {
		char id[16];

		snprintf(id, sizeof(id), "i%u", i);
		ATF_CHECK(allocate(a, id) != allocate(b, "new"));
	}
	NET_WAIT(60, (now = bridge_address(b)) != 0);
	ATF_CHECK(now != bridge);
}

/*
 * If the cluster's list of peers says that a Weave router takes over the
 * addresses of a removed peer, weaved leaves them to that router, unless the
 * router itself is missing from the list.
 */
ATF_TC_WITHOUT_HEAD(others_take);
ATF_TC_BODY(others_take, tc)
{
	static const char map[] =
	    "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{"
	    "\"name\":\"weave-net\",\"namespace\":\"kube-system\",\"uid\":"
	    "\"11111111-2222-4333-8444-555555555555\",\"labels\":{\"k\":\"v\"},"
	    "\"annotations\":{\"kube-peers.weave.works/peers\":"
	    "\"{\\\"Peers\\\":[{\\\"PeerName\\\":\\\"8a:00:00:00:00:01\\\","
	    "\\\"NodeName\\\":\\\"gone1\\\"},"
	    "{\\\"PeerName\\\":\\\"8a:00:00:00:00:02\\\","
	    "\\\"NodeName\\\":\\\"gone2\\\"},"
	    "{\\\"PeerName\\\":\\\"8a:00:00:00:00:03\\\","
	    "\\\"NodeName\\\":\\\"gone3\\\"},"
	    "{\\\"PeerName\\\":\\\"8a:00:00:00:00:09\\\","
	    "\\\"NodeName\\\":\\\"router\\\"}]}\","
	    "\"kube-peers.weave.works/8a_00_00_00_00_01\":"
	    "\"8a:00:00:00:00:09\","
	    "\"kube-peers.weave.works/8a_00_00_00_00_03\":"
	    "\"8a:00:00:00:00:08\"}},\"data\":{\"x\":\"y\"}}";
	struct kubeapi *api;
	struct host *host;
	struct net *net;
	json_t *now;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	/*
	 * The cluster has two nodes, but no daemon runs on the one named
	 * "router". By default, IPAM would wait until the daemons of both nodes
	 * agree, so let one daemon decide alone.
	 */
	host_option(host, "ipalloc-init", "consensus=1");
	kubeapi_node(api, "router", "10.77.0.80");
	kubeapi_set_map(api, json_loads(map, 0, NULL));
	host_start(host);
	NET_WAIT(60, kubeapi_has_peer(api, host->name, "host2"));
	NET_WAIT(60, allocate(host, "x") != 0);
	/*
	 * gone2 and gone3 owned nothing and are removed from the list. gone1
	 * stays, because the annotations say that the node "router" takes over
	 * its addresses.
	 */
	NET_WAIT(120, !kubeapi_has_peer(api, "8a:00:00:00:00:02", NULL));
	NET_WAIT(120, !kubeapi_has_peer(api, "8a:00:00:00:00:03", NULL));
	ATF_CHECK(kubeapi_has_peer(api, "8a:00:00:00:00:01", "gone1"));
	now = kubeapi_map(api);
	ATF_CHECK_STREQ("y",
	    json_string_value(
		json_object_get(json_object_get(now, "data"), "x")));
	ATF_CHECK_STREQ("v",
	    json_string_value(json_object_get(
		json_object_get(json_object_get(now, "metadata"), "labels"),
		"k")));
	json_decref(now);
}

/*
 * Kubernetes limits the size of the peer list. The daemon warns before the list
 * has no room for new nodes.
 */
ATF_TC_WITHOUT_HEAD(list_is_nearly_full);
ATF_TC_BODY(list_is_nearly_full, tc)
{
	const char *text = cause_words(CAUSE_PEERS_FULL);
	static char filler[PEERS_NOTES_MAX / 5 * 4];
	struct kubeapi *api;
	struct host *host;
	struct net *net;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	memset(filler, 'x', sizeof(filler) - 1);
	kubeapi_set_map(api,
	    json_pack("{s:s, s:{s:s, s:s, s:{s:s}}}", "kind", "ConfigMap",
		"metadata", "name", "weave-net", "namespace", "kube-system",
		"annotations", "filler", filler));
	host_start(host);
	NET_WAIT(60, host_log_has(host, text));
	NET_WAIT(60,
	    host_ctl(host, output, sizeof(output), "status") == 0 &&
		strstr(output, text) != NULL);
	NET_WAIT(60, allocate(host, "x") != 0);
}

/* Returns true if one of the last ten lines of the log has this text. */
static bool
log_ends_with(struct host *host, const char *text)
{
	char lines[10][1024] = {""};
	FILE *f = fopen(host->log, "re");
	bool found = false;
	size_t n = 0;

	ATF_REQUIRE(f != NULL);
	while (fgets(lines[n % 10], sizeof(lines[0]), f) != NULL)
		n++;
	fclose(f);
	for (size_t i = 0; i < 10; i++)
		found |= strstr(lines[i], text) != NULL;
	return found;
}

/*
 * "kubectl logs -l name=weave-net | grep -i encrypt" searches only the last ten
 * lines of each pod's log. So these lines must contain the state of the mesh,
 * however much is logged.
 */
ATF_TC_WITHOUT_HEAD(state_is_repeated);
ATF_TC_BODY(state_is_repeated, tc)
{
	static const char state[] =
	    "Encryption enabled, established connections: 1, of these encrypted: 1";
	struct kubeapi *api;
	struct host *host;
	struct net *net;
	size_t n;

	api = cluster(&net, 2);
	set_nodes(api, net);
	host = &net->hosts[1];
	cluster_start(net);
	NET_WAIT(60, log_ends_with(host, state));
	n = count_log(host, state);
	for (unsigned i = 0; i < 12; i++)
		ATF_REQUIRE_EQ(
		    0, host_ctl(host, output, sizeof(output), "reload"));
	NET_WAIT(30, log_ends_with(host, state));
	ATF_CHECK(count_log(host, state) > n);
}

/* The log names what has no effect in the ConfigMap of Weave Net's guides. */
ATF_TC_WITHOUT_HEAD(unused_settings_are_named);
ATF_TC_BODY(unused_settings_are_named, tc)
{
	static const char *const texts[][2] = {
	    {"{\"fastdp\": true, \"encryption\": false, \"mtu\": 1}",
		"does not use \"encryption\", \"mtu\";"},
	    {"{\"fastdp\": \"yes\"}", "does not use \"fastdp\";"},
	    {"fastdp: true", "does not use the text"},
	};
	struct kubeapi *api;
	struct host *host;
	struct net *net;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		kubeapi_set_map(api,
		    json_pack("{s:s, s:{s:s}, s:{s:s}}", "kind", "ConfigMap",
			"metadata", "name", "weave-net", "data",
			"weave-net-config", texts[i][0]));
		host_start(host);
		NET_WAIT(60, allocate(host, "x") != 0);
		ATF_CHECK_EQ(1, count_log(host, texts[i][1]));
		ATF_CHECK(!host_log_has(host, "Encryption disabled"));
		host_stop(host);
	}
}

static struct kubeapi *contested;

/*
 * Changes the ConfigMap just before a PUT, so that the PUT conflicts. Does so
 * for the first *arg PUTs.
 */
static void
conflict_first(void *arg)
{
	unsigned *left = arg;

	if (*left == 0)
		return;
	(*left)--;
	kubeapi_set_map(contested, kubeapi_map(contested));
}

ATF_TC_WITHOUT_HEAD(conflicts_are_retried);
ATF_TC_BODY(conflicts_are_retried, tc)
{
	static unsigned left = 3;
	struct host *host;
	struct net *net;

	contested = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(contested, net);
	kubeapi_on_put(contested, conflict_first, &left);
	host_start(host);
	NET_WAIT(120, kubeapi_has_peer(contested, host->name, "host2"));
	ATF_CHECK(kubeapi_get(contested, KUBEAPI_CONFLICTS) >= 3);
}

#define CONTAINER \
	"0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static void
write_result(const char *directory, const char *name, const char *text)
{
	char path[256];

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	net_write_file(path, text);
}

/* Pods that Weave Net started keep their addresses. */
ATF_TC_WITHOUT_HEAD(running_pods_are_claimed);
ATF_TC_BODY(running_pods_are_claimed, tc)
{
	static const char result[] =
	    "{\"kind\":\"cniCacheV1\",\"containerId\":\"%s\","
	    "\"ifName\":\"eth0\",\"networkName\":\"weave\",\"result\":"
	    "{\"cniVersion\":\"0.3.0\",\"ips\":[{\"version\":\"4\","
	    "\"address\":\"%s\"}]}}";
	static const char *const places[] = {"results", "cache/results"};
	char text[1024], line[256];
	struct kubeapi *api;
	struct host *host;
	struct net *net;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	host_start(host);
	snprintf(text, sizeof(text), result, CONTAINER, "10.32.0.100/24");
	write_result(host->directory, "weave-a-eth0", text);
	snprintf(text, sizeof(text), result, "other", "192.0.2.7/24");
	write_result(host->directory, "weave-b-eth0", text);
	write_result(host->directory, "garbage", "{\"kind\": [[[");
	write_result(host->directory, "empty", "");
	snprintf(line, sizeof(line), "claim %s", host->directory);
	NET_WAIT(60, host_ctl(host, output, sizeof(output), line) == 0);
	ATF_CHECK_STREQ(CONTAINER " 10.32.0.100\n", output);
	/*
	 * A repeated claim changes nothing, and the address is given to no
	 * other container.
	 */
	ATF_CHECK_EQ(0, host_ctl(host, output, sizeof(output), line));
	ATF_CHECK(allocate(host, "x") != 100);
	ATF_CHECK_EQ(100, allocate(host, CONTAINER));
	ATF_CHECK_EQ(
	    0, host_ctl(host, output, sizeof(output), "claim /nonexistent"));
	/*
	 * Test the two directories below /var/lib/cni where runtimes save the
	 * results of plugins: that of most runtimes, and that of a kubelet with
	 * Docker.
	 */
	snprintf(text, sizeof(text), result, "kubelet", "10.32.0.77/24");
	write_result(host->directory, "weave-c-eth0", text);
	for (unsigned i = 0; i < 2; i++)
		net_run(host->ns,
		    "unshare -m sh -ec 'mount -t tmpfs none /var/lib; "
		    "mkdir -p /var/lib/cni/%s; "
		    "mount --bind %s /var/lib/cni/%s; %s -s %s/ctl claim' | "
		    "grep -q 'kubelet 10.32.0.77$'",
		    places[i], host->directory, places[i],
		    net_program("weavectl"), host->directory);
	/*
	 * weavectl must refuse a directory with too many files. If it ignored
	 * some of them, IPAM could give the addresses in those files to other
	 * pods.
	 */
	net_run(host->ns, "cd %s && seq 10000 | xargs touch", host->directory);
	ATF_CHECK(host_ctl(host, output, sizeof(output), line) != 0);
	ATF_CHECK(strstr(output, "too many files for weavectl") != NULL);
}

/*
 * The test has taken the place of the control process. Waits for the next
 * request from the kube process, and returns the pipe on which it came.
 */
static struct imsgbuf *
next_question(struct takeover *control, struct imsg *imsg)
{
	struct pollfd fds[TAKEOVER_PIPES_MAX];

	for (size_t i = 0; i < control->nothers; i++)
		fds[i] =
		    (struct pollfd){imsgbuf_fd(control->others[i]), POLLIN, 0};
	ATF_REQUIRE(poll(fds, control->nothers, 60000) > 0);
	for (size_t i = 0; i < control->nothers; i++)
		if (fds[i].revents != 0) {
			ATF_REQUIRE(takeover_get(control->others[i], imsg));
			return control->others[i];
		}
	atf_tc_fail("nobody asks");
}

/*
 * While the engine is away, the kube process repeats its request, but at most
 * about once a second.
 */
ATF_TC_WITHOUT_HEAD(engine_is_away);
ATF_TC_BODY(engine_is_away, tc)
{
	const struct ctl_end busy = {.status = 1, .text = "it is starting"};
	struct takeover control;
	struct imsgbuf *pipe;
	struct kubeapi *api;
	uint64_t answered = 0;
	struct host *host;
	struct net *net;
	struct imsg imsg;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	kubeapi_pause(api);
	host_start(host);
	NET_WAIT(30, host_log_has(host, "nodes: "));
	control = takeover_begin(host_process(host, "control"));
	kubeapi_resume(api);
	for (unsigned i = 0; i < 3; i++) {
		pipe = next_question(&control, &imsg);
		ATF_REQUIRE_EQ(CTL_SHOW, imsg.hdr.type);
		ATF_CHECK(i == 0 || net_now() - answered >= 900);
		ATF_REQUIRE(imsg_compose(pipe, CTL_END, imsg.hdr.id, -1, &busy,
				sizeof(busy)) == 0);
		answered = net_now();
		ATF_REQUIRE(imsgbuf_write(pipe) != -1);
		imsg_free(&imsg);
	}
	takeover_end(&control);
}

/*
 * If the daemon's list of addresses to dial is full, so that the daemon refuses
 * a node's address, the kube process sends that address again later.
 */
ATF_TC_WITHOUT_HEAD(refused_target_is_sent_again);
ATF_TC_BODY(refused_target_is_sent_again, tc)
{
	const struct ctl_end refusal = {.status = 1, .text = "it is full"};
	const struct ctl_end *answer, done = {0};
	struct takeover control;
	struct imsgbuf *pipe;
	struct kubeapi *api;
	struct host *host;
	struct net *net;
	struct imsg imsg;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	kubeapi_node(api, "other", "10.77.0.80");
	kubeapi_pause(api);
	host_start(host);
	NET_WAIT(30, host_log_has(host, "nodes: "));
	control = takeover_begin(host_process(host, "control"));
	kubeapi_resume(api);
	for (unsigned refused = 0; refused < 2;) {
		pipe = next_question(&control, &imsg);
		answer = imsg.hdr.type == CTL_CONNECT ? &refusal : &done;
		refused += imsg.hdr.type == CTL_CONNECT;
		ATF_REQUIRE(imsg_compose(pipe, CTL_END, imsg.hdr.id, -1, answer,
				sizeof(*answer)) == 0);
		ATF_REQUIRE(imsgbuf_write(pipe) != -1);
		imsg_free(&imsg);
	}
	ATF_CHECK(host_log_has(host, "10.77.0.80: it is full"));
	takeover_end(&control);
}

/*
 * If the kube process reports that another process has misbehaved, the parent
 * restarts that process. But if the kube process has no pipe to that process,
 * the report must be false, so the parent restarts the kube process itself.
 */
ATF_TC_WITHOUT_HEAD(distrusts_control_alone);
ATF_TC_BODY(distrusts_control_alone, tc)
{
	static const enum proc_id procs[] = {PROC_ENGINE, PROC_HTTP, PROC_KUBE};
	struct imsg_pipe message;
	struct kubeapi *api;
	struct takeover kube;
	struct host *host;
	struct net *net;
	pid_t engine;

	api = cluster(&net, 1);
	host = &net->hosts[1];
	set_nodes(api, net);
	host_start(host);
	engine = host_process(host, "engine");
	for (size_t i = 0; i < 3; i++) {
		NET_WAIT(60, host_process(host, "kube") > 0);
		kube = takeover_begin(host_process(host, "kube"));
		message.proc = procs[i];
		takeover_send(
		    kube.parent, IMSG_DISTRUST, &message, sizeof(message));
		NET_WAIT(60, host_process(host, "kube") != kube.pid);
		takeover_end(&kube);
	}
	ATF_CHECK_EQ(engine, host_process(host, "engine"));
}

/*
 * If expect-npc is set on a host outside the Kubernetes cluster, the daemon
 * warns that it enforces no network policies, but works otherwise.
 */
ATF_TC_WITHOUT_HEAD(policies_are_missed);
ATF_TC_BODY(policies_are_missed, tc)
{
	const char *text = cause_words(CAUSE_NO_POLICIES);
	struct kubeapi *api;
	struct host *host;
	struct net *net;

	api = cluster(&net, 1);
	set_nodes(api, net);
	host_option(&net->hosts[1], "expect-npc", "yes");
	host = net_host(net);
	host_option(host, "expect-npc", "yes");
	host_option(host, "metrics", "127.0.0.1:6782");
	host_peer(host, net->hosts[1].address);
	cluster_start(net);
	NET_WAIT(60, host_connected(host, &net->hosts[1]));
	ATF_CHECK(host_log_has(host, text));
	ATF_CHECK_EQ(0, host_ctl(host, output, sizeof(output), "status"));
	ATF_CHECK_MSG(strstr(output, text) != NULL, "%s", output);
	ATF_CHECK_EQ(1,
	    web_metric(
		web_get(host, "127.0.0.1:6782", "/metrics"), "weaved_warning"));
	/*
	 * The other host is a node of the cluster and enforces network
	 * policies, so it does not give this warning.
	 */
	ATF_CHECK(!host_log_has(&net->hosts[1], text));
	ATF_CHECK_EQ(
	    0, host_ctl(&net->hosts[1], output, sizeof(output), "status"));
	ATF_CHECK_MSG(strstr(output, text) == NULL, "%s", output);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, nodes_become_targets);
	ATF_TP_ADD_TC(tp, operators_targets_stay);
	ATF_TP_ADD_TC(tp, children_come_back);
	ATF_TP_ADD_TC(tp, many_pages);
	ATF_TP_ADD_TC(tp, server_misbehaves);
	ATF_TP_ADD_TC(tp, slow_server);
	ATF_TP_ADD_TC(tp, server_vanishes);
	ATF_TP_ADD_TC(tp, busy_server);
	ATF_TP_ADD_TC(tp, token_rotates);
	ATF_TP_ADD_TC(tp, wrong_ca_is_refused);
	ATF_TP_ADD_TC(tp, wrong_name_is_refused);
	ATF_TP_ADD_TC(tp, condition_is_set);
	ATF_TP_ADD_TC(tp, docker_drops);
	ATF_TP_ADD_TC(tp, node_without_pods);
	ATF_TP_ADD_TC(tp, host_has_warnings);
	ATF_TP_ADD_TC(tp, election_waits);
	ATF_TP_ADD_TC(tp, reclaimed_once);
	ATF_TP_ADD_TC(tp, taken_out_begins_anew);
	ATF_TP_ADD_TC(tp, others_take);
	ATF_TP_ADD_TC(tp, list_is_nearly_full);
	ATF_TP_ADD_TC(tp, state_is_repeated);
	ATF_TP_ADD_TC(tp, unused_settings_are_named);
	ATF_TP_ADD_TC(tp, conflicts_are_retried);
	ATF_TP_ADD_TC(tp, running_pods_are_claimed);
	ATF_TP_ADD_TC(tp, engine_is_away);
	ATF_TP_ADD_TC(tp, refused_target_is_sent_again);
	ATF_TP_ADD_TC(tp, distrusts_control_alone);
	ATF_TP_ADD_TC(tp, policies_are_missed);
	return atf_no_error();
}
