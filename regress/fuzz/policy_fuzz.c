/*
 * Objects of a malicious API server, from which network policies are compiled.
 * The input is a list of objects, each with one byte for what happens to it
 * (see enum kind), a length of two bytes, and that many bytes of JSON. Each
 * message for the netcfg process must be valid. If everything is compiled
 * again, as after a restart of that process, the same number of pods must be
 * isolated. The pods also go to the check of this node's ports.
 */
#include <sys/socket.h>

#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "weaved/kube/policy/compile/compile.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/local_pods.h"
#include "weaved/shared/policy.h"

#define STEPS_MAX 200

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

enum kind {
	PUT_POD,
	PUT_NAMESPACE,
	PUT_POLICY,
	REMOVE_POD,
	REMOVE_NAMESPACE,
	REMOVE_POLICY,
	LIST_PODS, /* an empty list of pods, which removes all pods */
	COMPILE,
	PUT_TIERED,
	REMOVE_TIERED,
	PUT_NODE,
	KINDS
};

static struct {
	struct cluster *cluster;
	struct compiler *compiler;
	struct nodes *nodes;
	struct local_pods *local_pods;
	bool begun;
} it;

static void
require(bool good)
{
	if (!good)
		abort();
}

static void
on_send(void *arg, uint32_t type, const void *data, size_t len)
{
	require(policy_valid(type, data, len));
	require(it.begun == (type != POLICY_BEGIN));
	it.begun = type != POLICY_COMMIT;
}

static void
compile(void)
{
	bool failed;

	compiler_run(it.compiler, &failed);
	require(!failed && !it.begun);
}

static void
on_row(void *arg, uint32_t type, const void *row, size_t len)
{
	require(ctl_valid(type, row, len));
}

/*
 * Asks about two connections whether policies allow them. Most inputs of the
 * fuzzer contain the pods at the ends of these connections.
 */
static void
ask(void)
{
	const struct ctl_explain question = {
	    .client = "a/a", .server = "10.32.0.1", .port = 80, .protocol = 6};
	const struct policy_denied denied = {
	    IPADDR4(0x0a200001), IPADDR4(0x0a200002)};
	struct reason why;

	explain(it.cluster, &question, on_row, NULL, &why);
	explain_denial(it.cluster, &denied, 0, on_row, NULL);
}

/* A pod that is missing twice gets a warning, whose detail is plain text. */
static void
peer_snapshot(void)
{
	static const struct ctl_port ports[] = {
	    {.name = "a/a"}, {.address = "10.32.0.2"}};
	struct reason why;

	for (int i = 0; i < 2; i++) {
		local_pods_begin(it.local_pods, 1);
		local_pods_port(it.local_pods, &ports[0]);
		local_pods_port(it.local_pods, &ports[1]);
		local_pods_end(it.local_pods);
	}
	require(local_pods_due(it.local_pods) > LOCAL_PODS_AGAIN_MS);
	local_pods_warn(it.local_pods, &why);
	for (const char *c = why.detail; *c != '\0'; c++)
		require(*c >= ' ' && *c < 127);
}

static void
step(enum kind kind, const char *data, size_t len)
{
	static const struct watch_kind *const kinds[] = {
	    &pods_watch, &namespaces_watch, &policies_watch};
	json_t *object;

	if (kind == COMPILE)
		compile();
	else if (kind == LIST_PODS) {
		pods_watch.begin(it.cluster);
		pods_watch.end(it.cluster);
		local_pods_watch.begin(it.local_pods);
		local_pods_watch.end(it.local_pods);
	} else if ((object = json_loadb(data, len, 0, NULL)) != NULL) {
		if (kind == PUT_NODE) {
			nodes_watch.put(it.nodes, object);
			require(tiers_set_nodes(it.cluster, it.nodes));
		} else if (kind == PUT_TIERED)
			tiers_watch.put(it.cluster, object);
		else if (kind == REMOVE_TIERED)
			tiers_watch.remove(it.cluster, object);
		else if (kind < REMOVE_POD)
			kinds[kind]->put(it.cluster, object);
		else
			kinds[kind - REMOVE_POD]->remove(it.cluster, object);
		if (kind == PUT_POD)
			local_pods_watch.put(it.local_pods, object);
		else if (kind == REMOVE_POD)
			local_pods_watch.remove(it.local_pods, object);
		json_decref(object);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	size_t isolated;

	log_set_level(LOGLEVEL_ERROR);
	it.cluster = cluster_new("here");
	it.nodes = nodes_new("here");
	it.local_pods = local_pods_new("here");
	require(
	    it.cluster != NULL && it.nodes != NULL && it.local_pods != NULL);
	require(tiers_set_nodes(it.cluster, it.nodes));
	it.cluster->ip6map =
	    (struct ip6map){0x0a200000, 12, 0, {AF_INET6, 64, {0xfd}}};
	it.compiler = compiler_new(it.cluster, on_send, NULL);
	require(it.compiler != NULL);
	it.begun = false;
	for (unsigned i = 0; i < STEPS_MAX && size >= 3; i++) {
		size_t len = (size_t)data[1] << 8 | data[2];

		if (len > size - 3)
			len = size - 3;
		step(data[0] % KINDS, (const char *)data + 3, len);
		data += 3 + len;
		size -= 3 + len;
	}
	compile();
	ask();
	peer_snapshot();
	isolated = compiler_isolated(it.compiler);
	compiler_restart(it.compiler);
	compile();
	require(isolated == compiler_isolated(it.compiler));
	compiler_free(it.compiler);
	cluster_free(it.cluster);
	nodes_free(it.nodes);
	local_pods_free(it.local_pods);
	return 0;
}
