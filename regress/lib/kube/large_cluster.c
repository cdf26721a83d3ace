#include <atf-c.h>
#include <jansson.h>
#include <stdio.h>

#include "common/addr.h"
#include "regress/lib/kube/large_cluster.h"
#include "weaved/kube/policy/pod_ports.h"
#include "weaved/kube/policy/compile/compile.h"

#define NAMESPACES 100
#define OURS 100 /* one pod in 100 is on our node */
#define PER_NAMESPACE 10 /* number of policies in each namespace */

static struct cluster *cluster;
static struct compiler *compiler;
static uint32_t first[2];

static void put(const struct watch_kind *, json_t *);
static json_t *metadata(unsigned, unsigned);

static void
put(const struct watch_kind *kind, json_t *json)
{
	ATF_REQUIRE(json != NULL);
	ATF_REQUIRE(kind->put(cluster, json) != WATCH_LEFT_OUT);
	json_decref(json);
}

static json_t *
metadata(unsigned namespace, unsigned name)
{
	char text[2][16];

	snprintf(text[0], sizeof(text[0]), "n%u", namespace);
	snprintf(text[1], sizeof(text[1]), "%u", name);
	return json_pack("{s:s, s:s, s:s}", "namespace", text[0], "name",
	    text[1], "creationTimestamp", "2026-01-01T00:00:00Z");
}

void
large_cluster_relabel(unsigned pod, unsigned label)
{
	json_t *meta = metadata(pod % NAMESPACES, pod);
	char app[16], addr[IPV4_STRLEN];

	snprintf(app, sizeof(app), "%u", label);
	json_object_set_new(meta, "labels", json_pack("{s:s}", "app", app));
	put(&pods_watch,
	    json_pack("{s:o, s:{s:s}, s:{s:s, s:s}}", "metadata", meta, "spec",
		"nodeName", pod / NAMESPACES % OURS == 0 ? "here" : "there",
		"status", "phase", "Running", "podIP",
		ipv4_format(pod < 2 ? first[pod] : 0x0a210000 + pod, addr)));
}

/*
 * Each policy isolates all pods of its namespace. On one TCP port, it admits
 * the pods that have a certain label, from the namespace itself and from ten
 * others. UDP port 7777 is allowed to and from everywhere.
 */
static void
put_policy(unsigned number, unsigned namespaces)
{
	json_t *policy = metadata(number % namespaces, number);
	char app[16], team[16];

	snprintf(app, sizeof(app), "%u", number / namespaces % 10);
	snprintf(team, sizeof(team), "%u", (number + number / namespaces) % 10);
	put(&policies_watch,
	    json_pack("{s:o, s:{s:{}, s:[s, s], s:[{s:[{s:{s:{s:s}}}, "
		      "{s:{s:{s:s}}, s:{s:{s:s}}}], s:[{s:i}]}, "
		      "{s:[{s:s, s:i}]}], "
		      "s:[{s:[{s:{s:{s:s}}}]}, {s:[{s:s, s:i}]}]}}",
		"metadata", policy, "spec", "podSelector", "policyTypes",
		"Ingress", "Egress", "ingress", "from", "podSelector",
		"matchLabels", "app", app, "podSelector", "matchLabels", "app",
		app, "namespaceSelector", "matchLabels", "team", team, "ports",
		"port", 7000 + number % 50, "ports", "protocol", "UDP", "port",
		7777, "egress", "to", "namespaceSelector", "matchLabels",
		"team", team, "ports", "protocol", "UDP", "port", 7777));
}

void
large_cluster_make(unsigned policies, const uint32_t addrs[2])
{
	char name[16], team[16];

	first[0] = addrs[0];
	first[1] = addrs[1];
	ATF_REQUIRE((cluster = cluster_new("here")) != NULL);
	for (unsigned i = 0; i < NAMESPACES; i++) {
		snprintf(name, sizeof(name), "n%u", i);
		snprintf(team, sizeof(team), "%u", i % 10);
		put(&namespaces_watch,
		    json_pack("{s:{s:s, s:{s:s}}}", "metadata", "name", name,
			"labels", "team", team));
	}
	for (unsigned i = 0; i < LARGE_PODS; i++)
		large_cluster_relabel(i, i / NAMESPACES % 10);
	for (unsigned i = 0; i < policies; i++)
		put_policy(i, policies / PER_NAMESPACE);
}

void
large_cluster_port(const struct policy_port *port)
{
	ATF_REQUIRE(pod_ports_put(cluster, port));
}

bool
large_cluster_send(
    void (*send)(void *arg, uint32_t type, const void *data, size_t len),
    void *arg)
{
	uint32_t serial;
	bool failed;

	if (compiler == NULL)
		compiler = compiler_new(cluster, send, arg);
	ATF_REQUIRE(compiler != NULL);
	serial = compiler_run(compiler, &failed);
	ATF_REQUIRE(!failed);
	return serial != 0;
}

void
large_cluster_free(void)
{
	compiler_free(compiler);
	cluster_free(cluster);
	compiler = NULL;
}
