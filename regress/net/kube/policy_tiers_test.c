/*
 * Replays steps that were derived from the conformance suite of
 * kubernetes-sigs/network-policy-api. Their file is not part of this project,
 * and the test is skipped without it. Each probe must end as the suite expects,
 * both in the kernel and in "weavectl policy explain".
 *
 * The JSON has "namespaces", "pods" and "tests", each with "name" and "steps":
 *
 *	["put", OBJECT]		@POD@ in an object is that pod's address
 *	["delete", OBJECT]
 *	["label", NAMESPACE, LABELS]
 *	["probe", CLIENT, SERVER, PROTOCOL, PORT, ALLOWED]
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/kube/enforced.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/vectors/vectors.h"

/* Both the tests' library and kube have a struct pod. */
#define pod kube_pod
#include "weaved/kube/policy/compile/compile.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/tiers.h"
#undef pod

#define NODES 2
#define PODS 16

static const char *const names[NODES] = {"one", "two"};

static struct {
	struct net *net;
	struct nodes *listed;
	struct node *nodes[NODES];
	struct cluster *clusters[NODES];
	struct compiler *compilers[NODES];
	json_t *pods;
	const struct station *stations[PODS];
	bool allowed; /* by the rows of the last explanation */
} it;

static const char *
text_of(const json_t *object, const char *key)
{
	return json_string_value(json_object_get(object, key));
}

static const char *
text_at(const json_t *array, size_t i)
{
	return json_string_value(json_array_get(array, i));
}

static size_t
pod_named(const char *name, size_t len)
{
	const json_t *pod;
	size_t i;

	json_array_foreach(it.pods, i, pod)
		if (strlen(text_of(pod, "name")) == len &&
		    strncmp(text_of(pod, "name"), name, len) == 0)
			return i;
	atf_tc_fail("no pod %s", name);
}

/* Takes over "object". */
static void
change(const struct watch_kind *kind, json_t *object, bool removed)
{
	bool failed;

	ATF_REQUIRE(object != NULL);
	for (size_t i = 0; i < NODES; i++) {
		if (removed)
			kind->remove(it.clusters[i], object);
		else
			ATF_REQUIRE(kind->put(it.clusters[i], object) !=
			    WATCH_LEFT_OUT);
		ATF_REQUIRE(tiers_unsupported(it.clusters[i]) == NULL);
		if (compiler_run(it.compilers[i], &failed) != 0)
			ATF_REQUIRE_EQ(0, node_commit(it.nodes[i]));
	}
	json_decref(object);
}

/* The API server gives each namespace its name as a label. */
static void
label(const char *name, json_t *labels)
{
	json_object_set_new(
	    labels, "kubernetes.io/metadata.name", json_string(name));
	change(&namespaces_watch,
	    json_pack(
		"{s:{s:s, s:O}}", "metadata", "name", name, "labels", labels),
	    false);
}

/* Returns a copy in which each @POD@ is that pod's address. */
static json_t *
with_addresses(const json_t *object)
{
	char *text = json_dumps(object, 0), *rest = text, *copy,
	     addr[IPV4_STRLEN];
	size_t size;
	FILE *out = open_memstream(&copy, &size);
	json_t *result;

	for (bool name = false; rest != NULL; name = !name) {
		const char *part = strsep(&rest, "@");

		fputs(name
			? ipv4_format(
			      it.stations[pod_named(part, strlen(part))]->addr,
			      addr)
			: part,
		    out);
	}
	fclose(out);
	result = json_loads(copy, 0, NULL);
	free(copy);
	free(text);
	return result;
}

static void
add_pod(size_t i, json_t *pod)
{
	char addr[IPV4_STRLEN];

	change(&pods_watch,
	    json_pack("{s:O, s:{s:s, s:O, s:[{s:O}]}, s:{s:s}}", "metadata",
		pod, "spec", "nodeName", names[i % NODES], "hostNetwork",
		json_object_get(pod, "hostNetwork"), "containers", "ports",
		json_object_get(pod, "ports"), "status", "podIP",
		ipv4_format(it.stations[i]->addr, addr)),
	    false);
}

/* Pods whose name ends in 0 are on the first node, the others on the second. */
static void
begin(json_t *suite)
{
	static const uint16_t ports[] = {
	    80, 8080, 53, 5353, 36363, 36364, 36365, 36367};
	char addr[IPV4_STRLEN];
	json_t *item;
	size_t i;

	it.net = net_new(NET_PLAIN);
	it.listed = nodes_new("");
	it.pods = json_object_get(suite, "pods");
	ATF_REQUIRE(json_array_size(it.pods) <= PODS);
	for (i = 0; i < NODES; i++) {
		it.nodes[i] = node_new(it.net);
		item = json_pack("{s:{s:s, s:{s:s}}, s:{s:[{s:s}]}}",
		    "metadata", "name", names[i], "labels", "kubernetes.io/os",
		    "linux", "status", "addresses", "address",
		    ipv4_format(it.nodes[i]->self.addr, addr));
		nodes_watch.put(it.listed, item);
		json_decref(item);
	}
	json_array_foreach(it.pods, i, item) {
		bool host = json_is_true(json_object_get(item, "hostNetwork"));

		it.stations[i] = host ? &it.nodes[i % NODES]->self
				      : node_pod(it.nodes[i % NODES]);
		for (size_t j = 0; j < 4; j++)
			station_listen(
			    it.net, it.stations[i], ports[4 * host + j]);
		if (host)
			station_listen(it.net, it.stations[i], 80);
	}
	stations_await(it.net, 80);
	for (i = 0; i < NODES; i++) {
		node_enforce(it.nodes[i]);
		it.clusters[i] = cluster_new(names[i]);
		it.compilers[i] =
		    compiler_new(it.clusters[i], node_relay, it.nodes[i]);
		ATF_REQUIRE(tiers_set_nodes(it.clusters[i], it.listed));
	}
	json_array_foreach(json_object_get(suite, "namespaces"), i, item) {
		item = json_object_get(item, "metadata");
		label(text_of(item, "name"), json_object_get(item, "labels"));
	}
	json_array_foreach(it.pods, i, item)
		add_pod(i, item);
}

/* The kernel may have no SCTP, so this sends only an association's INIT. */
static bool
sctp_arrives(const struct attempt *attempt, const struct station *server)
{
	static uint16_t source = 20000;
	const struct sockaddr_in to = {AF_INET, 0, {htonl(server->addr)}};
	uint8_t packet[32] = {source >> 8, source & 0xff, attempt->port >> 8,
	    attempt->port & 0xff, [12] = 1, [15] = 20, [19] = 1, [22] = 8,
	    [25] = 1, [27] = 1};
	int out = traffic_socket(
	    it.net, attempt->from->ns, AF_INET, SOCK_RAW, IPPROTO_SCTP);
	struct pollfd in = {
	    traffic_socket(it.net, server->ns, AF_INET, SOCK_RAW, IPPROTO_SCTP),
	    POLLIN};
	uint32_t crc = UINT32_MAX;
	bool arrived;

	source++;
	for (size_t i = 0; i < 8 * sizeof(packet); i++)
		crc = crc >> 1 ^
		    ((crc ^ packet[i / 8] >> i % 8) & 1 ? 0x82f63b78 : 0);
	for (size_t i = 0; i < 4; i++)
		packet[8 + i] = (uint8_t)(~crc >> 8 * i);
	sendto(out, packet, sizeof(packet), 0, (const struct sockaddr *)&to,
	    sizeof(to));
	let_packets_pass();
	arrived = poll(&in, 1, attempt->allowed ? 60000 : 0) == 1;
	close(out);
	close(in.fd);
	return arrived;
}

static void
record_row(void *arg, uint32_t type, const void *row, size_t len)
{
	const struct ctl_end_verdict *side = row;

	it.allowed &=
	    type != CTL_END_VERDICT || side->verdict < CTL_VERDICT_REFUSED;
}

static void
probe(const json_t *step, const char *test, size_t number)
{
	const char *protocol = text_at(step, 3);
	struct attempt attempt = {
	    .port = (uint16_t)json_integer_value(json_array_get(step, 4)),
	    .udp = strcmp(protocol, "udp") == 0,
	    .allowed = json_is_true(json_array_get(step, 5))};
	struct ctl_explain question = {.port = attempt.port,
	    .protocol = attempt.udp            ? IPPROTO_UDP
		: strcmp(protocol, "tcp") == 0 ? IPPROTO_TCP
					       : IPPROTO_SCTP};
	const struct station *ends[2];
	struct reason why;

	for (size_t i = 0; i < 2; i++) {
		const char *name = text_at(step, 1 + i);
		size_t pod = pod_named(name, strlen(name));

		ends[i] = it.stations[pod];
		snprintf(i == 0 ? question.client : question.server,
		    CTL_OBJECT_MAX, "%s/%s",
		    text_of(json_array_get(it.pods, pod), "namespace"), name);
	}
	attempt.from = ends[0];
	attempt.addr = ends[1]->addr;
	if (question.protocol == IPPROTO_SCTP)
		attempt.done = sctp_arrives(&attempt, ends[1]);
	else
		attempts_run(it.net, &attempt, 1);
	it.allowed = true;
	explain(it.clusters[0], &question, record_row, NULL, &why);
	ATF_REQUIRE_EQ(CAUSE_NONE, why.cause);
	ATF_REQUIRE_MSG(
	    attempt.done == attempt.allowed && it.allowed == attempt.allowed,
	    "%s, step %zu: expected %d, kernel %d, explain %d", test, number,
	    attempt.allowed, attempt.done, it.allowed);
}

TEST(conformance_suite_verdicts_hold)
{
	json_t *suite = vectors_load_public("suites/cluster-policy-steps.json");
	json_t *test, *step, *object;
	const char *verb;
	size_t i, j, probes = 0;

	begin(suite);
	json_array_foreach(json_object_get(suite, "tests"), i, test)
		json_array_foreach(json_object_get(test, "steps"), j, step) {
			verb = text_at(step, 0);
			object = json_array_get(step, 1);
			if (strcmp(verb, "probe") == 0) {
				probe(step, text_of(test, "name"), j + 1);
				probes++;
			} else if (strcmp(verb, "label") == 0)
				label(
				    text_at(step, 1), json_array_get(step, 2));
			else
				change(strcmp(text_of(object, "kind"),
					   "NetworkPolicy") == 0
					? &policies_watch
					: &tiers_watch,
				    with_addresses(object),
				    strcmp(verb, "delete") == 0);
		}
	printf("%zu probes in %zu tests\n", probes, i);
	ATF_CHECK(probes > 0);
	json_decref(suite);
}
