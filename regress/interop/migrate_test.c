/*
 * Follows migrate-kubernetes.md, as far as its steps
 * concern the nodes: a mesh of original Weave routers changes to weaved, host
 * by host, while the pods keep running, and finally drops the old protocol.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/hosts/weaver.h"

#define RANGE "10.32.0.0/24"
#define HOSTS 3
#define MTU 1376

static char output[65536];

/*
 * Asks the original Weave router on this host for an address. Returns N of
 * 10.32.0.N, or 0 if that fails.
 */
static unsigned
router_allocate(struct host *host, const char *id)
{
	unsigned last = 0;
	char path[128];

	snprintf(path, sizeof(path), "/ip/%s", id);
	if (!weaver_http(host, "POST", path, output, sizeof(output)))
		return 0;
	return sscanf(output, "10.32.0.%u/24", &last) == 1 ? last : 0;
}

static unsigned
weaved_allocate(struct host *host, const char *id)
{
	unsigned last = 0;
	char line[128];

	snprintf(line, sizeof(line), "-w 5 ip allocate %s", id);
	if (host_ctl(host, output, sizeof(output), line) != 0)
		return 0;
	return sscanf(output, "10.32.0.%u/24", &last) == 1 ? last : 0;
}

/*
 * Asks one host how many addresses each host owns. The result is -1 for a host
 * that the asked host does not know.
 */
static void
ring_of(struct host *host, long owned[HOSTS])
{
	json_t *report = host_show(host, "status ipam"), *row;
	size_t i;

	for (size_t h = 0; h < HOSTS; h++)
		owned[h] = -1;
	json_array_foreach(json_object_get(report, "Peers"), i, row)
		for (size_t h = 0; h < HOSTS; h++)
			if (strcmp(host->net->hosts[h].name,
				json_string_value(
				    json_object_get(row, "Name"))) == 0)
				owned[h] = (long)json_integer_value(
				    json_object_get(row, "IPs"));
	json_decref(report);
}

static bool
ring_is(struct host *host, const long wanted[HOSTS])
{
	long owned[HOSTS];

	ring_of(host, owned);
	return memcmp(owned, wanted, sizeof(owned)) == 0;
}

/* Returns a container ID of the length that runtimes use. */
static const char *
container(size_t host)
{
	static char id[65];

	snprintf(id, sizeof(id), "%064zx", host + 0xc0de00);
	return id;
}

/*
 * Writes the result that the runtime caches for a container that Weave Net's
 * plugin attached.
 */
static void
result_keep(struct host *host, const char *id, unsigned last)
{
	static const char format[] =
	    "{\"kind\":\"cniCacheV1\",\"containerId\":\"%s\","
	    "\"ifName\":\"eth0\",\"networkName\":\"weave\",\"result\":"
	    "{\"cniVersion\":\"0.3.0\",\"ips\":[{\"version\":\"4\","
	    "\"address\":\"10.32.0.%u/24\"}]}}";
	char path[256], text[1024];

	net_run(host->ns, "mkdir -p %s/results", host->directory);
	snprintf(path, sizeof(path), "%s/results/weave-%s-eth0",
	    host->directory, id);
	snprintf(text, sizeof(text), format, id, last);
	net_write_file(path, text);
}

/*
 * Starts weaved in place of the Weave router, with neither a configured name
 * nor saved state.
 */
static void
become_weaved(struct host *host, const char *protocol)
{
	host->kind = HOST_WEAVED;
	host->noptions = 0;
	host_option(host, "nickname", "host%d", host->number);
	host_option(host, "control-socket", "%s/ctl", host->directory);
	host_option(host, "state-directory", "%s/state", host->directory);
	host_option(host, "log", "debug");
	host_option(host, "ipalloc-range", RANGE);
	host_option(host, "protocol", "%s", protocol);
	host_option(host, "guard", "yes");
	host_start(host);
}

/*
 * Returns true if weaved has removed the router's chains, the rules that jump
 * to them and the one that drops packets to pods.
 */
static bool
rules_removed(struct host *host)
{
	return net_try(host->ns,
		   "(iptables -S; iptables -t nat -S) | "
		   "grep -e '-o weave -j DROP' -e WEAVE >&2") != 0;
}

/*
 * Requires that weaved is the same peer with the same ranges as the router that
 * it replaced, and knows the owner of each address.
 */
static void
moved(struct host *host, size_t h, const unsigned had[HOSTS],
    const long ring[HOSTS])
{
	char line[256];
	unsigned fresh;

	snprintf(line, sizeof(line), "Our name is %s(", host->name);
	ATF_CHECK_MSG(host_log_has(host, line), "another name than %s", line);
	NET_WAIT(net_full_mesh(host->net));
	NET_WAIT(ring_is(host, ring));
	snprintf(
	    line, sizeof(line), "migrate claim %s/results", host->directory);
	NET_WAIT(host_ctl(host, output, sizeof(output), line) == 0);
	NET_WAIT(weaved_allocate(host, container(h)) == had[h]);
	NET_WAIT((fresh = weaved_allocate(host, "new")) != 0);
	for (size_t i = 0; i < HOSTS; i++)
		ATF_CHECK(fresh != had[i]);
	NET_WAIT(net_pings_all(host->net));
}

TEST(cluster_migrates_node_by_node)
{
	unsigned had[HOSTS];
	long ring[HOSTS];
	struct host *host;
	struct pod *pod;
	struct net *net;

	weaver_required();
	net = net_new(NET_ENCRYPTED);
	for (size_t i = 0; i < HOSTS; i++) {
		host = weaver_host(net);
		host_option(host, "ipalloc-range", RANGE);
		host_option(host, "ipalloc-init", "consensus=%d", HOSTS);
		host_option(host, "expect-npc", "true");
		for (size_t j = 0; j < i; j++)
			host_peer(host, net->hosts[j].address);
	}
	for (size_t i = 0; i < HOSTS; i++)
		host_start(&net->hosts[i]);
	NET_WAIT(net_full_mesh(net));
	for (size_t i = 0; i < HOSTS; i++) {
		host = &net->hosts[i];
		/*
		 * Add the rules that Weave Net's policy controller makes in a
		 * cluster without policies.
		 */
		net_run(host->ns,
		    "iptables -A WEAVE-NPC -j ACCEPT && "
		    "iptables -A WEAVE-NPC-EGRESS -j RETURN");
		NET_WAIT((had[i] = router_allocate(host, container(i))) != 0);
		result_keep(host, container(i), had[i]);
		pod = net_pod(host, MTU);
		snprintf(
		    pod->address, sizeof(pod->address), "10.32.0.%u", had[i]);
		net_run(pod->ns,
		    "ip -4 address flush eth0 && ip address add %s/16 dev eth0",
		    pod->address);
		net_run(host->ns,
		    "ip link set p%zu down && ip link set p%zu name vethwepl0000000 up",
		    i + 1, i + 1);
	}
	NET_WAIT(net_pings_all(net));

	/* Do what the guide says in "Move each node". */
	for (size_t i = 0; i < HOSTS; i++) {
		host = &net->hosts[i];
		host_kill(host, SIGTERM);
		become_weaved(host, "mixed");
		NET_WAIT(net_full_mesh(net));
		if (i == 0)
			NET_WAIT((ring_of(host, ring),
			    ring[0] > 0 && ring[0] + ring[1] + ring[2] == 256));
		moved(host, i, had, ring);
		ATF_CHECK(rules_removed(host));
		NET_WAIT(net_pings_all(net));
		ATF_CHECK(!guarded_poses(
		    &net->pods[i], "10.32.0.99", &net->pods[(i + 1) % HOSTS]));
		/* weaved has removed the router's port from the bridge. */
		ATF_CHECK(
		    net_try(host->ns,
			"ip link show vethwe-bridge >/dev/null 2>&1") != 0);
	}
	/* Do what the guide says in "Finish". */
	for (size_t i = 0; i < HOSTS; i++) {
		host = &net->hosts[i];
		host_stop(host);
		become_weaved(host, "hardened");
		moved(host, i, had, ring);
	}
	for (size_t i = 0; i < HOSTS; i++)
		ATF_CHECK_EQ(2 * 3, host_sum(&net->hosts[i], "Version"));
	net_check(net);
}

/*
 * Does what the guide says in "Go back to Weave Net". Afterwards, each
 * container must still have the address that weaved assigned to it, even if
 * Weave Net had assigned this address to a container that no longer exists.
 */
TEST(return_to_weave_net_keeps_addresses)
{
	unsigned first, second, ended;
	struct host *host, router;
	char line[256];

	weaver_required();
	host = weaver_host(net_new(NET_ENCRYPTED));
	host_option(host, "ipalloc-range", RANGE);
	host_option(host, "ipalloc-init", "consensus=1");
	router = *host;
	host_start(host);
	NET_WAIT((ended = router_allocate(host, container(0))) != 0);
	host_kill(host, SIGTERM);
	become_weaved(host, "mixed");
	NET_WAIT((first = weaved_allocate(host, container(1))) != 0);
	second = weaved_allocate(host, container(2));
	ATF_CHECK_EQ(ended, first);
	result_keep(host, container(1), first);
	result_keep(host, container(2), second);
	host_stop(host);

	host->kind = router.kind;
	host->noptions = router.noptions;
	memcpy(host->options, router.options, sizeof(host->options));
	host_start(host);
	ATF_REQUIRE(setenv("WEAVE_HTTP_ADDR", "127.0.0.1:6785", 1) == 0);
	snprintf(line, sizeof(line), "migrate claim --weave-net %s/results",
	    host->directory);
	for (int i = 0; i < 2; i++) {
		net_enter(host->ns);
		ATF_CHECK_EQ_MSG(0,
		    host_ctl(host, output, sizeof(output), line), "%s", output);
		net_leave(host->net);
	}
	ATF_CHECK_EQ(first, router_allocate(host, container(1)));
	ATF_CHECK_EQ(second, router_allocate(host, container(2)));
	ended = router_allocate(host, "new");
	ATF_CHECK(ended != 0 && ended != first && ended != second);
}
