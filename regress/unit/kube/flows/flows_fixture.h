/* A record of flows in a small cluster. JSON is written with single quotes. */
#ifndef UNIT_KUBE_FLOWS_FLOWS_FIXTURE_H
#define UNIT_KUBE_FLOWS_FLOWS_FIXTURE_H

#include <netinet/in.h>

#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "regress/lib/test.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/flows/evaluator.h"
#include "weaved/kube/flows/flow_query.h"

#define ADDR(n) (0x0a200000u + (n))
#define OUTSIDE(n) (0xc6120000u + (n))
#define NOW 1800000000
#define RANGE ((struct subnet){ADDR(0), 12})
#define IP(a, b, c, d) ((uint32_t)(a) << 24 | (b) << 16 | (c) << 8 | (d))
#define FROM(peer) \
	POLICY("x", "{'podSelector': {}, 'ingress': [{'from': [" peer "]}]}")
#define BLOCK(block) FROM("{'ipBlock': {'cidr': " block "}}")
#define DENY POLICY("x", "{'podSelector': {}}")
#define POLICY(namespace, spec)                                                  \
	"{'apiVersion': 'networking.k8s.io/v1', 'kind': 'NetworkPolicy', "       \
	"'metadata': {'name': 'p', 'namespace': '" namespace "'}, 'spec': " spec \
							     "}"

static struct cluster *cluster;
static struct flows *flows;
static char *text;

/* Returns a copy with double quotes for the single ones. */
static inline char *
quoted(const char *json)
{
	static char copy[1024];

	strlcpy(copy, json, sizeof(copy));
	for (char *quote = copy; (quote = strchr(quote, '\'')) != NULL;)
		*quote = '"';
	return copy;
}

static inline void
put(const struct watch_kind *kind, json_t *json)
{
	ATF_REQUIRE(kind->put(cluster, json) != WATCH_LEFT_OUT);
	json_decref(json);
}

/* "n" is 0 for a pod that has lost its address. */
static inline void
put_pod(const char *namespace, const char *name, const char *app, unsigned n)
{
	put(&pods_watch,
	    json_pack("{s:{s:s, s:s, s:{s:s, s:s}}, s:{s:s}, s:{s:s, s:o}}",
		"metadata", "namespace", namespace, "name", name, "labels",
		"app", app, "pod-template-hash", name, "spec", "nodeName",
		"here", "status", "phase", n == 0 ? "Succeeded" : "Running",
		"podIP", n == 0 ? json_null() : json_sprintf("10.32.0.%u", n)));
}

static inline void
pod_ends(const struct pod *pod)
{
	flows_pod_unclaimed(flows, pod, NOW);
}

static inline void
node_ends(const struct node_addresses *node)
{
	flows_node_ends(flows, node, NOW);
}

static inline void
begin(void)
{
	log_set_level(LOGLEVEL_ERROR);
	ATF_REQUIRE((cluster = cluster_new("here")) != NULL);
	ATF_REQUIRE((flows = flows_new(cluster, RANGE, NOW - 100)) != NULL);
	cluster->on_unclaim = pod_ends;
	cluster->on_node_gone = node_ends;
	put_pod("x", "web-1", "web", 1);
	put_pod("x", "db-1", "db", 2);
}

static inline void
end(void)
{
	cluster->on_unclaim = NULL;
	cluster->on_node_gone = NULL;
	flows_free(flows);
	cluster_free(cluster);
	free(text);
}

static inline void
remember(
    uint32_t client, uint32_t server, unsigned port, bool passed, int64_t at)
{
	flows_resolve(flows,
	    &(struct policy_denied){ipaddr_from_ipv4(client),
		ipaddr_from_ipv4(server), 0, (uint16_t)port, IPPROTO_TCP},
	    passed, at);
}

/* Runs a trial, and returns how often the answer has this text. */
static inline size_t
count(const char *file, const char *wanted)
{
	size_t len, n = 0;
	FILE *out;

	free(text);
	ATF_REQUIRE((out = open_memstream(&text, &len)) != NULL);
	flow_query_run(flows, file != NULL ? quoted(file) : NULL,
	    file != NULL ? strlen(file) : 0, NOW, out);
	fclose(out);
	wanted = quoted(wanted);
	for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;)
		n += strstr(line, wanted) != NULL;
	return n;
}

/* Returns what "policy try" makes of the file. */
static inline const char *
verdict(const char *file)
{
	ATF_REQUIRE_EQ(0, count(file, "'Error'"));
	if (count(file, "'Partly'") > 0)
		return "partly";
	if (count(file, "'IsolatedBy'") > 0)
		return "refused";
	return count(file, "'Uncertain':0,'Omitted':0,'Lost':0") > 0 &&
		count(file, "'Waiting':0") > 0
	    ? "harmless"
	    : "cannot tell";
}

static inline json_t *
parsed(const char *json)
{
	json_t *object = json_loads(quoted(json), 0, NULL);

	ATF_REQUIRE(object != NULL);
	return object;
}

/* Puts a pod with the address n, whose controller is "KIND/NAME". */
static inline void
put_owned(const char *owner, const char *labels, unsigned n)
{
	const char *slash = strchr(owner, '/');

	put(&pods_watch,
	    json_pack(
		"{s:{s:s, s:o, s:o, s:[{s:s%, s:s, s:b}]}, s:{s:s}, s:{s:o}}",
		"metadata", "namespace", "x", "name", json_sprintf("p%u", n),
		"labels", parsed(labels), "ownerReferences", "kind", owner,
		(size_t)(slash - owner), "name", slash + 1, "controller", true,
		"spec", "nodeName", "here", "status", "podIP",
		json_sprintf("10.32.0.%u", n)));
}

#endif
