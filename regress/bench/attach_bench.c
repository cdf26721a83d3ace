/*
 * Measures how long a runtime waits for ADD and DEL of one more pod: by weaved
 * with guard and policies, and by the plugins bridge and host-local. Prints
 * lines "weaved-PODS add MS" and the like. Needs root.
 *
 *   attach_bench times
 */
#include <sys/resource.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "regress/lib/clients/cni.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/test.h"

#define ROUNDS 15
#define PAUSE_US 200000 /* lets the daemon and the kernel finish their work */

struct side {
	const char *name;
	const char *program;
	struct host *host;
	char conf[512];
};

static struct objects *objects;

/* Runs the plugin for the pod with this number, and returns the time, ms. */
static double
run(const struct side *side, const char *command, unsigned pod, int ns)
{
	char id[16], args[96];
	const struct cni_call call = {side->host, side->program, command, id,
	    "eth0", cni_netns(ns), side->conf, {args}};
	const struct cni_answer *answer;
	uint64_t start = clock_us(CLOCK_MONOTONIC);

	snprintf(id, sizeof(id), "p%u", pod);
	snprintf(args, sizeof(args),
	    "CNI_ARGS=IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=%s",
	    id);
	answer = cni_run(&call);
	ATF_REQUIRE_MSG(answer->status == 0, "%s: %s", side->name, answer->msg);
	return (double)(clock_us(CLOCK_MONOTONIC) - start) / 1000;
}

/* Lists a new pod, as the scheduler does before the kubelet starts it. */
static unsigned
schedule(void)
{
	static unsigned last;
	char name[16];

	snprintf(name, sizeof(name), "p%u", ++last);
	objects_add(objects, "pods",
	    json_pack("{s:{s:s, s:s}, s:{s:s}}", "metadata", "namespace",
		"shop", "name", name, "spec", "nodeName", "host2"));
	return last;
}

static void
measure(struct net *net, const struct side *side, unsigned pods)
{
	unsigned pod = schedule();
	int ns = net_namespace(net);

	usleep(PAUSE_US);
	printf("%s-%u add %.2f\n", side->name, pods, run(side, "ADD", pod, ns));
	usleep(PAUSE_US);
	printf("%s-%u del %.2f\n", side->name, pods, run(side, "DEL", pod, ns));
	close(ns);
}

TEST(times)
{
	static const unsigned sizes[] = {1, 110, 1000};
	struct side sides[] = {
	    {"weaved", NULL, .conf = CNI_CONF}, {"bridge", "bridge"}};
	struct net *net = net_new(NET_PLAIN);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct host *host = sides[0].host = net_host(net);
	unsigned pods = 0;

	ATF_REQUIRE(
	    setrlimit(RLIMIT_NOFILE, &(struct rlimit){4096, 4096}) == 0);
	sides[1].host = net_host(net);
	snprintf(sides[1].conf, sizeof(sides[1].conf),
	    "{\"cniVersion\": \"1.0.0\", \"name\": \"b\", \"type\": \"bridge\", "
	    "\"isDefaultGateway\": true, \"hairpinMode\": true, \"ipam\": "
	    "{\"type\": \"host-local\", \"subnet\": \"10.32.0.0/16\", "
	    "\"dataDir\": \"%s\"}}",
	    sides[1].host->directory);
	objects = kubeapi_objects(api);
	objects_put(objects, "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:[{s:[{s:{}}]}]}}", "metadata",
		"namespace", "shop", "name", "own", "spec", "ingress", "from",
		"podSelector"));
	kubeapi_option(api, host);
	kubeapi_node(api, "host2", host->address);
	host_option(host, "expect-npc", "yes");
	host_option(host, "guard", "yes");
	host_option(host, "ipalloc-range", "10.32.0.0/12");
	host_start(host);
	NET_WAIT(host_log_has(host, "policies are in force"));
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		for (; pods < sizes[i]; pods++)
			for (size_t j = 0; j < 2; j++)
				run(&sides[j], "ADD", schedule(),
				    net_namespace(net));
		for (size_t j = 0; j < 2 * ROUNDS; j++)
			measure(net, &sides[j % 2], pods);
	}
}
