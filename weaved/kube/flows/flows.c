#include <sys/param.h>

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/policy/attached.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/claims.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/flows/flows.h"
#include "weaved/kube/policy/labels.h"

#define END_MAX 8192 /* length of each text of an end, bytes */
#define ENDS_MAX (8u << 20) /* length of all these texts, bytes */
#define CRON_DIGITS 8 /* a CronJob appends the minutes since 1970 */
#define ENDED_SECONDS 120 /* how long an ended pod keeps its free address */

/* Labels that differ between the pods or releases of one workload. */
static const char *const changing[] = {"pod-template-hash",
    "pod-template-generation", "controller-revision-hash",
    "rollouts-pod-template-hash", "controller-uid", "job-name",
    "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name",
    "batch.kubernetes.io/job-completion-index",
    "statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index",
    "app.kubernetes.io/version", "helm.sh/chart", NULL};
/* Labels that name a workload, the best first. */
static const char *const naming[] = {
    "app.kubernetes.io/name", "app", "k8s-app", "name", "run", NULL};

static int end_compare(const struct end *, const struct end *);
static int flow_compare(const struct flow *, const struct flow *);
static char *dump(json_t *);
static int job_stem(const char *);
static json_t *workload_name(const struct pod *, json_t *, const char *);
static json_t *named_ports(const struct pod *);
static struct end *workload_end(struct flows *, const struct pod *);
static size_t find_ended(const struct flows *, uint32_t, int64_t);
static const struct pod *pod_at(const struct cluster *, uint32_t, bool *);
static bool resolve(struct flows *, struct flow *, enum direction);
static bool count(struct flows *, const struct flow *, int, json_int_t);
static struct flow *flow_get(struct flows *, const struct flow *);
static struct flow *counter_of(struct flows *, const struct flow *, bool);
static void flow_free(struct flows *, struct flow *);

RB_GENERATE(end_tree, end, entry, end_compare)
RB_GENERATE(flow_tree, flow, entry, flow_compare)

static int
end_compare(const struct end *a, const struct end *b)
{
	return a->shown == b->shown ? 0 : strcmp(a->shown, b->shown);
}

static int
flow_compare(const struct flow *a, const struct flow *b)
{
	int order;

	if ((order = end_compare(a->ends[EGRESS], b->ends[EGRESS])) != 0 ||
	    (order = end_compare(a->ends[INGRESS], b->ends[INGRESS])) != 0 ||
	    (order = a->port - b->port) != 0 ||
	    (order = a->protocol - b->protocol) != 0 ||
	    (order = a->ipv6 - b->ipv6) != 0)
		return order;
	return memcmp(a->further, b->further, sizeof(a->further));
}

struct flows *
flows_new(struct cluster *cluster, int64_t now)
{
	struct flows *flows = calloc(1, sizeof(*flows));

	if (flows == NULL || (flows->used = json_object()) == NULL) {
		free(flows);
		return NULL;
	}
	flows->cluster = cluster;
	flows->since = now;
	return flows;
}

void
flows_free(struct flows *flows)
{
	if (flows == NULL)
		return;
	while (!RB_EMPTY(&flows->all))
		flow_free(flows, RB_ROOT(&flows->all));
	for (size_t i = 0; i < FLOWS_ENDED_MAX; i++)
		flows_drop(flows, flows->ended[i].end);
	json_decref(flows->used);
	free(flows);
}

/* Frees the object. Returns NULL if its text is too long. */
static char *
dump(json_t *object)
{
	char *text = json_dumps(object, JSON_COMPACT | JSON_SORT_KEYS);

	json_decref(object);
	if (text == NULL || strlen(text) <= END_MAX)
		return text;
	free(text);
	return NULL;
}

struct end *
flows_end(struct flows *flows, json_t *shown, json_t *pod)
{
	const char *namespace =
	    json_string_value(json_object_get(shown, "Namespace"));
	struct end key = {.kind = namespace != NULL         ? END_WORKLOAD
		: json_object_get(shown, "Node") != NULL    ? END_NODE
		: json_object_get(shown, "Address") != NULL ? END_ADDRESS
							    : END_OTHERS};
	struct end *end = NULL;

	strlcpy(key.namespace, namespace != NULL ? namespace : "",
	    sizeof(key.namespace));
	key.shown = dump(shown);
	key.pod = dump(pod != NULL ? pod : json_object());
	if (key.shown != NULL && key.pod != NULL &&
	    flows->bytes + strlen(key.shown) + strlen(key.pod) <= ENDS_MAX &&
	    (end = RB_FIND(end_tree, &flows->ends, &key)) == NULL &&
	    (end = malloc(sizeof(*end))) != NULL) {
		*end = key;
		key.shown = end->pod = NULL;
		flows->bytes += strlen(end->shown);
		RB_INSERT(end_tree, &flows->ends, end);
	}
	free(key.shown);
	if (end == NULL) {
		free(key.pod);
		return NULL;
	}
	flows->bytes +=
	    strlen(key.pod) - (end->pod != NULL ? strlen(end->pod) : 0);
	free(end->pod);
	end->pod = key.pod;
	end->refs++;
	return end;
}

void
flows_drop(struct flows *flows, struct end *end)
{
	if (end == NULL || --end->refs > 0)
		return;
	RB_REMOVE(end_tree, &flows->ends, end);
	flows->bytes -= strlen(end->shown) + strlen(end->pod);
	free(end->shown);
	free(end->pod);
	free(end);
}

uint32_t
flows_changing_labels(const char *json)
{
	uint32_t found = 0;
	char quoted[64];

	for (size_t i = 0; changing[i] != NULL; i++) {
		snprintf(quoted, sizeof(quoted), "\"%s\"", changing[i]);
		if (strstr(json, quoted) != NULL)
			found |= 1u << i;
	}
	return found;
}

/* Returns the length of a Job's name without the time that CronJobs append. */
static int
job_stem(const char *job)
{
	const char *dash = strrchr(job, '-');
	const size_t digits = dash == NULL ? 0 : strspn(dash + 1, "0123456789");

	return (int)(digits >= CRON_DIGITS && dash[1 + digits] == '\0'
		? (size_t)(dash - job)
		: strlen(job));
}

/*
 * Without a lasting label, the runs of a CronJob are one workload, because they
 * would soon fill the record. Each other Job or pod is a workload of its own.
 */
static json_t *
workload_name(const struct pod *pod, json_t *lasting, const char *job)
{
	const char *namespace = term_string(pod->namespace->name);
	const char *part = json_string_value(
	    json_object_get(lasting, "app.kubernetes.io/component"));
	const char *key, *first = NULL;
	json_t *value;

	for (size_t i = 0; naming[i] != NULL; i++)
		if ((value = json_object_get(lasting, naming[i])) != NULL)
			return json_sprintf("%s/%s%s%s", namespace,
			    json_string_value(value), part != NULL ? "-" : "",
			    part != NULL ? part : "");
	json_object_foreach(lasting, key, value)
		if (first == NULL || strcmp(key, first) < 0)
			first = key;
	if (first == NULL && job != NULL)
		return json_sprintf("%s/%.*s", namespace, job_stem(job), job);
	return first == NULL
	    ? json_sprintf("%s/%s", namespace, pod->name)
	    : json_sprintf("%s/%s=%s", namespace, first,
		  json_string_value(json_object_get(lasting, first)));
}

static json_t *
named_ports(const struct pod *pod)
{
	json_t *ports = json_array();

	for (uint32_t i = 0; i < pod->ports->nparts; i++) {
		const struct term *port = pod->ports->parts[i];
		const struct pod_port *number = term_data(port);

		json_array_append_new(ports,
		    json_pack("{s:s, s:i, s:s}", "name",
			term_string(port->parts[0]), "containerPort",
			(int)number->port, "protocol",
			number->protocol == IPPROTO_TCP       ? "TCP"
			    : number->protocol == IPPROTO_UDP ? "UDP"
							      : "SCTP"));
	}
	return ports;
}

static struct end *
workload_end(struct flows *flows, const struct pod *pod)
{
	json_t *labels = json_object(), *lasting, *name;

	for (uint32_t i = 0; i < pod->labels->nparts; i++) {
		const struct term *label = pod->labels->parts[i];

		json_object_set_new(labels, term_string(label->parts[0]),
		    json_string(term_string(label->parts[1])));
	}
	lasting = json_copy(labels);
	for (size_t i = 0; changing[i] != NULL; i++)
		json_object_del(lasting, changing[i]);
	name = workload_name(pod, lasting,
	    json_string_value(json_object_get(labels, "job-name")));
	if (labels_unknown(pod->labels)) {
		json_decref(labels);
		labels = json_false();
	}
	return flows_end(flows,
	    json_pack("{s:o, s:s, s:o}", "Name", name, "Namespace",
		term_string(pod->namespace->name), "Labels", lasting),
	    json_pack("{s:{s:o}, s:{s:[{s:o}]}}", "metadata", "labels", labels,
		"spec", "containers", "ports", named_ports(pod)));
}

void
flows_pod_ends(struct flows *flows, const struct pod *pod, int64_t now)
{
	const size_t i = flows->next_ended++ % FLOWS_ENDED_MAX;

	flows_drop(flows, flows->ended[i].end);
	flows->ended[i].addr = pod_addr(pod);
	flows->ended[i].ours = pod_is_ours(flows->cluster, pod);
	flows->ended[i].at = now;
	flows->ended[i].end = workload_end(flows, pod);
}

/*
 * Finds the first pod that has lost this address after that time. Returns
 * FLOWS_ENDED_MAX if there is none.
 */
static size_t
find_ended(const struct flows *flows, uint32_t addr, int64_t after)
{
	size_t found = FLOWS_ENDED_MAX;

	for (size_t n = 1; n <= MIN(flows->next_ended, FLOWS_ENDED_MAX); n++) {
		const size_t i = (flows->next_ended - n) % FLOWS_ENDED_MAX;

		if (flows->ended[i].at <= after)
			break;
		if (flows->ended[i].addr == addr && flows->ended[i].end != NULL)
			found = i;
	}
	return found;
}

static const struct pod *
pod_at(const struct cluster *cluster, uint32_t addr, bool *ours)
{
	const struct address *key = address_find(cluster, addr);
	const struct pod *pod = NULL;

	*ours = key != NULL && !POLICY_IS_PORT(addr) &&
	    attached_subject(cluster, key, &pod);
	return pod;
}

const struct bridge *
flows_node(const struct cluster *cluster, struct ipaddr addr)
{
	const struct bridge *node = node_addresses_find(cluster, addr);

	for (size_t i = 0; node == NULL && i < cluster->nbridges; i++)
		if (ipaddr_equal(cluster->bridges[i].bridge, addr))
			node = &cluster->bridges[i];
	return node;
}

bool
flows_has_stranger(const struct flows *flows,
    const struct policy_denied *connection, struct subnet range)
{
	for (int i = 0; i < 2; i++) {
		const struct ipaddr addr =
		    i == 0 ? connection->client : connection->server;
		const uint32_t four = explain_party(flows->cluster, addr).addr;
		bool ours;

		if (subnet_contains(range, four) &&
		    pod_at(flows->cluster, four, &ours) == NULL &&
		    flows_node(flows->cluster, addr) == NULL)
			return true;
	}
	return false;
}

/*
 * Sets one end of the flow, or leaves it NULL if there is no room. Returns true
 * if that end is a pod of our node.
 */
static bool
resolve(struct flows *flows, struct flow *flow, enum direction side)
{
	const struct ipaddr addr = flow->last_addrs[side];
	const uint32_t four = explain_party(flows->cluster, addr).addr;
	const struct bridge *node;
	char text[IPADDR_STRLEN];
	bool ours;
	const struct pod *pod = pod_at(flows->cluster, four, &ours);
	size_t i = find_ended(flows, four,
	    pod != NULL && pod->address != NULL ? flow->last
						: flow->last - ENDED_SECONDS);

	if (i < FLOWS_ENDED_MAX) {
		(flow->ends[side] = flows->ended[i].end)->refs++;
		return flows->ended[i].ours;
	}
	if (pod != NULL) {
		flow->further[side] = pod_addr(pod) != four;
		flow->ends[side] = workload_end(flows, pod);
		return ours;
	}
	/* An ipBlock with a node's address admits the node's bridge, too. */
	node = flows_node(flows->cluster, addr);
	ipaddr_format(node != NULL && side == EGRESS ? node->addr : addr, text);
	flow->ends[side] = flows_end(flows,
	    node == NULL
		? json_pack("{s:s, s:s}", "Name", text, "Address", text)
		: json_pack("{s:s+, s:s, s:s}", "Name", "node ",
		      term_string(node->node), "Node", term_string(node->node),
		      "Address", text),
	    NULL);
	return false;
}

void
flows_note(struct flows *flows, const struct policy_denied *connection,
    bool passed, int64_t now)
{
	const struct bridge *node =
	    flows_node(flows->cluster, connection->client);
	struct flow flow = {.ipv6 = ipaddr_is_ipv6(connection->server),
	    .protocol = connection->protocol,
	    .port = connection->port,
	    .passed = passed,
	    .last_addrs = {
		[EGRESS] = connection->client, [INGRESS] = connection->server}};
	bool ours;

	if (ipaddr_equal(connection->client, connection->server))
		return;
	/* No policy can refuse our own node, as with the kubelet's probes. */
	if (node != NULL && node->node == flows->cluster->node &&
	    pod_at(flows->cluster, ipaddr_ipv4(connection->client), &ours) ==
		NULL)
		return;
	flow.first = flow.last = now - connection->ago;
	ours = resolve(flows, &flow, EGRESS);
	ours |= resolve(flows, &flow, INGRESS);
	if (ours &&
	    (flow.ends[EGRESS] == NULL || flow.ends[INGRESS] == NULL ||
		!flows_put(flows, &flow)) &&
	    passed)
		flows_lose(flows, 1, now);
	flows_drop(flows, flow.ends[EGRESS]);
	flows_drop(flows, flow.ends[INGRESS]);
}

void
flows_lose(struct flows *flows, uint64_t n, int64_t now)
{
	if (n == 0)
		return;
	flows->changed |= flows->lost == 0;
	flows->lost += n;
	flows->lost_at = now;
}

/*
 * Adds n to the flows of the namespace that causes this one. Does nothing and
 * returns false if that would make more than "most".
 */
static bool
count(struct flows *flows, const struct flow *flow, int n, json_int_t most)
{
	const char *namespace =
	    flow->ends[flow->ends[EGRESS]->kind == END_WORKLOAD ? EGRESS
								: INGRESS]
		->namespace;
	const json_int_t used =
	    json_integer_value(json_object_get(flows->used, namespace)) + n;

	return used <= most &&
	    (used == 0 ? json_object_del(flows->used, namespace)
		       : json_object_set_new_nocheck(
			     flows->used, namespace, json_integer(used))) == 0;
}

/* Refused flows get only half of the room, so that a scan displaces nothing. */
static struct flow *
flow_get(struct flows *flows, const struct flow *like)
{
	struct flow key = *like, *flow = RB_FIND(flow_tree, &flows->all, &key);
	const int part = like->passed ? 1 : 2;

	if (flow != NULL)
		return flow;
	if (flows->n >= (size_t)(FLOWS_MAX / part) ||
	    (flow = malloc(sizeof(*flow))) == NULL)
		return NULL;
	if (!count(flows, like, 1, FLOWS_EACH_MAX / part)) {
		free(flow);
		return NULL;
	}
	*flow = key;
	flow->first = flow->last = 0;
	flow->passed = false;
	flow->addresses = 0;
	flow->ends[EGRESS]->refs++;
	flow->ends[INGRESS]->refs++;
	RB_INSERT(flow_tree, &flows->all, flow);
	flows->n++;
	return flow;
}

/*
 * Returns the flow that has END_OTHERS in place of this one's END_ADDRESS, or
 * NULL. That flow counts the addresses.
 */
static struct flow *
counter_of(struct flows *flows, const struct flow *flow, bool make)
{
	const enum direction side =
	    flow->ends[EGRESS]->kind == END_ADDRESS ? EGRESS : INGRESS;
	struct flow key = *flow, *counter;

	if (flow->ends[side]->kind != END_ADDRESS ||
	    (key.ends[side] = flows_end(flows,
		 json_pack("{s:s}", "Name", "other addresses"), NULL)) == NULL)
		return NULL;
	counter = make ? flow_get(flows, &key)
		       : RB_FIND(flow_tree, &flows->all, &key);
	flows_drop(flows, key.ends[side]);
	return counter;
}

/*
 * Refused clients get only half of the addresses, and never stand for other
 * addresses that have passed. Otherwise a scan would hide the real clients.
 */
bool
flows_put(struct flows *flows, const struct flow *like)
{
	struct flow key = *like, *flow = RB_FIND(flow_tree, &flows->all, &key);
	struct flow *counter =
	    flow == NULL ? counter_of(flows, like, true) : NULL;

	if (counter != NULL &&
	    counter->addresses >= FLOWS_ADDRESSES_MAX / (like->passed ? 1 : 2))
		flow = counter;
	else if ((flow = flow_get(flows, like)) == NULL)
		return false;
	else if (counter != NULL)
		counter->addresses++;
	if (flow == counter && flow->passed && !like->passed)
		return true;
	flows->changed |= flow->last == 0 || (like->passed && !flow->passed);
	flow->passed |= like->passed;
	if (flow->first == 0)
		flow->first = like->first;
	if (like->last >= flow->last) {
		flow->last = like->last;
		memcpy(flow->last_addrs, like->last_addrs,
		    sizeof(flow->last_addrs));
	}
	return true;
}

static void
flow_free(struct flows *flows, struct flow *flow)
{
	RB_REMOVE(flow_tree, &flows->all, flow);
	flows->n--;
	count(flows, flow, -1, FLOWS_EACH_MAX);
	flows_drop(flows, flow->ends[EGRESS]);
	flows_drop(flows, flow->ends[INGRESS]);
	free(flow);
}

void
flows_expire(struct flows *flows, int64_t now)
{
	const int64_t oldest = now - FLOWS_KEEP_SECONDS;
	struct flow *flow, *next, *counter;

	RB_FOREACH_SAFE(flow, flow_tree, &flows->all, next) {
		if (flow->last >= oldest)
			continue;
		flow->first = flow->last = 0;
		if (flow->addresses > 0)
			continue;
		if ((counter = counter_of(flows, flow, false)) != NULL &&
		    counter->addresses > 0)
			counter->addresses--;
		flow_free(flows, flow);
	}
	flows->since = MAX(flows->since, oldest);
	if (flows->lost_at < oldest)
		flows->lost = 0;
}
