/*
 * What network policies are made of, in any order (steps.h): objects of a
 * malicious API server as JSON, and the messages of other nodes and processes.
 * Each message for the netcfg process and each row for a client must be valid.
 * If everything is compiled again, as after a restart of netcfg, the same
 * number of pods must be isolated. The pods also go to the check of this node's
 * ports.
 */
#include <sys/socket.h>

#include "common/log.h"
#include "regress/fuzz/steps.h"
#include "weaved/kube/policy/announced.h"
#include "weaved/kube/policy/dns/answers.h"
#include "weaved/kube/policy/compile/compile.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/denials.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/local_pods.h"
#include "weaved/netcfg/scope/scope.h"
#include "weaved/ipc/policy.h"

#define GRACE 60 /* policy-dns-grace, s */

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
	ANNOUNCEMENT, /* of a pod's address, by the node "there" */
	DNS_ANSWER, /* struct learned */
	REFUSAL, /* struct policy_denied */
	SCOPE_NODES, /* struct policy_nodes, as netcfg gets it */
	WAIT, /* one byte: seconds */
	KINDS
};

static struct {
	struct cluster *cluster;
	struct compiler *compiler;
	struct nodes *nodes;
	struct local_pods *local_pods;
	bool begun;
	/* ms; never goes back, because refusals and answers outlive an input */
	uint64_t now;
} it = {.now = 1};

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
	explain_denial(it.cluster, &denied, it.now, on_row, NULL);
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
take_object(const struct step *step)
{
	static const struct watch_kind *const kinds[] = {
	    &pods_watch, &namespaces_watch, &policies_watch};
	const enum kind kind = step->kind;
	json_t *object = json_loadb(step->data, step->len, 0, NULL);

	if (object == NULL)
		return;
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

/* A node can give an address only to a pod that runs on it. */
static void
take_announcement(const struct step *step)
{
	struct pod_address said;
	const struct pod *pod;

	if (!pod_address_decode(&said, step->data, step->len))
		return;
	strlcpy(said.node, "there", sizeof(said.node));
	require(announced_take(it.cluster, &said));
	pod = cluster_pod(it.cluster, said.namespace, said.name);
	require(pod == NULL || pod->announced == 0 ||
	    strcmp(intern_string(pod->node), said.node) == 0);
}

static void
take_dns_answer(const struct step *step)
{
	struct learned learned;

	step_fill(step, &learned, sizeof(learned));
	if (!domain_learned_valid(&learned))
		return;
	answers_add(&learned, GRACE, it.now);
	compiler_note_answer(it.compiler, &learned);
	if (learned.naddrs > 0)
		require(answers_find(learned.client,
			    learned.addrs[learned.naddrs - 1]) != NULL);
}

static void
take_refusal(const struct step *step)
{
	struct policy_denied denied;

	step_fill(step, &denied, sizeof(denied));
	denials_take(it.cluster, &denied, it.now);
}

/* netcfg is not configured, and so leaves the kernel alone. */
static void
take_scope_nodes(const struct step *step)
{
	static struct policy_nodes list;
	const size_t len = MIN(step->len, sizeof(list));

	step_fill(step, &list, len);
	if (policy_valid(POLICY_NODES, &list, len))
		scope_take_nodes(&list);
}

static void
pass_time(const struct step *step)
{
	uint8_t seconds;

	step_fill(step, &seconds, sizeof(seconds));
	it.now += UINT64_C(1000) * seconds;
	denials_tick(it.cluster, it.now);
	denials_list(it.now, SIZE_MAX, on_row, NULL);
}

static void
take(const struct step *step)
{
	switch (step->kind) {
	case COMPILE:
		compile();
		break;
	case LIST_PODS:
		pods_watch.begin(it.cluster);
		pods_watch.end(it.cluster);
		local_pods_watch.begin(it.local_pods);
		local_pods_watch.end(it.local_pods);
		break;
	case ANNOUNCEMENT:
		take_announcement(step);
		break;
	case DNS_ANSWER:
		take_dns_answer(step);
		break;
	case REFUSAL:
		take_refusal(step);
		break;
	case SCOPE_NODES:
		take_scope_nodes(step);
		break;
	case WAIT:
		pass_time(step);
		break;
	default:
		take_object(step);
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
	steps_run(data, size, KINDS, take);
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
