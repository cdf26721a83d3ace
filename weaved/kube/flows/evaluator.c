/*
 * Predicts what the policies of a dry run would do to a recorded flow.
 *
 * A flow covers too many connections to evaluate them all, so it is sampled.
 * evaluator_begin() collects each label, port and address at which any current
 * or new policy could change its verdict. A flow's samples are the combinations
 * of: a client pod and a server pod for each distinct pod_signature(), and the
 * first port and address of each interval between those boundaries.
 *
 * Each sample is evaluated with the current policies and, unless they refuse
 * it, with the new ones. It is "broken" if only the new ones refuse it. For one
 * pair of pods, try_pods() takes the first rule that applies:
 *
 *  1. UNCERTAIN if the flow needs more than SAMPLES_MAX samples.
 *  2. If no sample is broken:
 *     UNCERTAIN if the new policies make one depend on DNS answers,
 *     PASSES if any sample passes now,
 *     REFUSED_NOW otherwise.
 *  3. UNCERTAIN if one end is an unknown pod (ZONE_PODS), because the new
 *     policies may admit it by labels that we do not have.
 *  4. BREAKS if all samples that pass now are broken.
 *  5. BREAKS_SOME if a connection that was really observed is broken.
 *  6. UNCERTAIN otherwise: folding may have added the broken ports or
 *     addresses to the flow's ranges, although no pod ever used them.
 *
 * evaluate_dry_run() returns the worst outcome of all pairs, in the order of
 * enum outcome. BREAKS becomes BREAKS_SOME if another pair passes. The outcome
 * is at least UNCERTAIN if a workload has more than EVALUATOR_PODS_MAX kinds of
 * pods.
 *
 * The record has a multicast's group, but not who listens. So
 * evaluate_listeners() tries each running pod as the server.
 */

#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/sort.h"
#include "weaved/kube/flows/deciders.h"
#include "weaved/kube/flows/evaluator.h"
#include "weaved/kube/flows/rule_diff.h"
#include "weaved/kube/flows/workload.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/kube/policy/node_addresses.h"
#include "weaved/kube/policy/object.h"
#include "weaved/kube/policy/tiers.h"

#define MARKS_MAX (1u << 21) /* elements in each array of struct evaluator */
#define SAMPLES_MAX 16384 /* most connections evaluated for one flow */

/* The policies to evaluate; also the index into stand_in->namespaces. */
enum policy_version {
	CURRENT,
	DRY_RUN
};

/* One of the connections that a flow stands for. */
struct sample {
	const struct flow *flow;
	const struct pod *pods[DIRECTIONS];
	struct ipaddr addr; /* address of the END_ADDRESSES */
	uint16_t port;
};

enum sample_verdict {
	REFUSED,
	BY_NAME, /* depends on DNS answers, which are not recorded */
	PASSES
};

/*
 * Counts the samples of a flow. Of those that are "passing" now, the dry run
 * makes the "broken" ones REFUSED, and the "by_name" ones BY_NAME. It lets the
 * "opened" ones pass, which are REFUSED now.
 */
struct tally {
	size_t evaluated, passing, broken, by_name, opened;
	json_t *reasons; /* why the first broken sample is refused */
};

/*
 * Appends a "mark" to an array of the evaluator. A mark is a value at which a
 * verdict may change.
 */
#define MARK(evaluator, array, value)                                      \
	do {                                                               \
		__typeof__((evaluator)->array) slot = ARRAY_APPEND(        \
		    (evaluator)->array, (evaluator)->n##array, MARKS_MAX); \
		if (slot != NULL)                                          \
			*slot = (value);                                   \
		else                                                       \
			(evaluator)->failed = true;                        \
	} while (0)

static int
compare_pointers(const void *left, const void *right)
{
	const uint64_t *a = left, *b = right;

	return (*a > *b) - (*a < *b);
}

static int
compare_ports(const void *left, const void *right)
{
	const uint32_t *a = left, *b = right;

	return (*a > *b) - (*a < *b);
}

static int
compare_addrs(const void *left, const void *right)
{
	return memcmp(left, right, sizeof(struct ipaddr));
}

/* Sorts the marks, and removes duplicates. */
static void
sort_marks(void *marks, size_t *n, size_t size,
    int (*compare)(const void *, const void *))
{
	char *bytes = marks;
	size_t kept = 0;

	sort_array(marks, *n, size, compare);
	for (size_t i = 0; i < *n; i++)
		if (kept == 0 ||
		    compare(bytes + (kept - 1) * size, bytes + i * size) != 0)
			memmove(bytes + kept++ * size, bytes + i * size, size);
	*n = kept;
}

static void
mark_addr_range(struct evaluator *evaluator, struct addr_range addr_range)
{
	MARK(evaluator, addrs, addr_range.low);
	MARK(evaluator, addrs, addr_after(addr_range.high));
}

/*
 * Marks all label texts, port ranges and address ranges in a part of a policy.
 */
static void
mark_intern(struct evaluator *evaluator, const struct intern *intern)
{
	const struct policy_range *networks;
	const struct interval *ports;
	size_t n;

	if (intern->kind == INTERN_TEXT) {
		MARK(evaluator, texts, (uintptr_t)intern);
	} else if (intern->kind == INTERN_PORTS) {
		for (ports = ports_ranges(intern, &n); n > 0; n--, ports++) {
			MARK(evaluator, ports, ports->first);
			MARK(evaluator, ports, ports->last + 1);
		}
	} else if (intern->kind == INTERN_NETWORKS ||
	    intern->kind == INTERN_NETWORKS6)
		for (networks = networks_ranges(intern, &n); n-- > 0;)
			mark_addr_range(evaluator,
			    (struct addr_range){
				networks[n].first, networks[n].last});
	for (uint32_t i = 0; i < intern->nparts; i++)
		mark_intern(evaluator, intern->parts[i]);
}

static void
mark_namespace(struct evaluator *evaluator, struct namespace *namespace)
{
	struct policy *policy;

	RB_FOREACH(policy, policy_tree, &namespace->policies) {
		mark_intern(evaluator, policy->spec.pods);
		for (enum direction i = 0; i < DIRECTIONS; i++)
			mark_intern(evaluator, policy->spec.rules[i]);
	}
}

static void
mark_tiers(struct evaluator *evaluator, const struct cluster *cluster)
{
	const struct tiered *policy;

	TAILQ_FOREACH(policy, &cluster->tiers, entry) {
		mark_intern(evaluator, policy->spec.sure);
		mark_intern(evaluator, policy->spec.maybe);
		for (enum direction i = 0; i < DIRECTIONS; i++)
			mark_intern(evaluator, policy->spec.rules[i]);
	}
}

/* Marks the policies of all namespaces with flows. Fails without memory. */
static bool
mark_recorded_namespaces(struct evaluator *evaluator)
{
	struct flows *flows = evaluator->flows;
	struct interns *interns = flows->cluster->interns;
	struct namespace namespace;
	const char *last_namespace = "";
	struct intern *name;
	struct end *end;

	RB_FOREACH(end, end_tree, &flows->ends) {
		if (strcmp(end->namespace, last_namespace) == 0)
			continue;
		last_namespace = end->namespace;
		if ((name = intern_text(interns, last_namespace)) == NULL)
			return false;
		namespace = dry_run_real_namespace(flows->cluster, name);
		mark_namespace(evaluator, &namespace);
		intern_unref(interns, name);
	}
	return true;
}

/* Marks all namespaces if a flow goes to a group, as any pod may listen. */
static void
mark_listeners(struct evaluator *evaluator)
{
	struct flows *flows = evaluator->flows;
	struct namespace *namespace;
	struct flow *flow;

	RB_FOREACH(flow, flow_tree, &flows->all)
		if (flows_is_to_group(flows, flow))
			break;
	if (flow == NULL)
		return;
	RB_FOREACH(namespace, namespace_tree, &flows->cluster->namespaces)
		mark_namespace(evaluator, namespace);
}

bool
evaluator_begin(
    struct evaluator *evaluator, struct flows *flows, struct dry_run *dry_run)
{
	struct end *end;

	*evaluator = (struct evaluator){flows, dry_run};
	RB_FOREACH(end, end_tree, &flows->ends)
		end->scratch = NULL; /* no end has a stand-in yet */
	if (!mark_recorded_namespaces(evaluator))
		return false;
	mark_listeners(evaluator);
	mark_tiers(evaluator, flows->cluster);
	for (size_t i = 0; dry_run != NULL && i < dry_run->nnamespaces; i++)
		mark_namespace(evaluator, &dry_run->namespaces[i]);
	if (dry_run != NULL && dry_run->has_tiers)
		mark_tiers(evaluator, &dry_run->cluster);
	for (size_t i = 0; i < ZONE_NETWORKS; i++)
		mark_addr_range(evaluator, flows->zones.networks[i]);
	sort_marks(evaluator->texts, &evaluator->ntexts,
	    sizeof(*evaluator->texts), compare_pointers);
	sort_marks(evaluator->ports, &evaluator->nports,
	    sizeof(*evaluator->ports), compare_ports);
	sort_marks(evaluator->addrs, &evaluator->naddrs,
	    sizeof(*evaluator->addrs), compare_addrs);
	return !evaluator->failed;
}

void
evaluator_end(struct evaluator *evaluator)
{
	struct interns *interns = evaluator->flows->cluster->interns;
	struct stand_in *stand_in;

	while ((stand_in = evaluator->stand_ins) != NULL) {
		evaluator->stand_ins = stand_in->next;
		pod_clear(interns, &stand_in->last);
		intern_unref(interns, stand_in->namespaces[CURRENT].name);
		json_decref(stand_in->shown);
		free(stand_in);
	}
	free(evaluator->texts);
	free(evaluator->ports);
	free(evaluator->addrs);
}

static bool
is_marked(const struct evaluator *evaluator, const struct intern *text)
{
	const size_t i = ARRAY_LOWER_BOUND(
	    evaluator->texts, evaluator->ntexts, (uintptr_t)text);

	return i < evaluator->ntexts && evaluator->texts[i] == (uintptr_t)text;
}

/* Returns how many marks are not above this address. */
static size_t
addr_interval(const struct evaluator *evaluator, struct ipaddr addr)
{
	size_t low = 0, high = evaluator->naddrs;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (ipaddr_compare(evaluator->addrs[middle], addr) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* The IPv6 address is unset if pods have none. */
static struct ipaddr
main_addr(const struct cluster *cluster, const struct pod *pod, bool ipv6)
{
	const struct ipnet net = ip6_embed(&cluster->ip6map, pod_addr(pod), 32);

	return ipv6 ? ipnet_address(&net) : ipaddr_from_ipv4(pod_addr(pod));
}

/*
 * Returns an interned signature of the pod's addresses, labels and named ports.
 * All policies treat pods with the same signature alike.
 */
static struct intern *
pod_signature(const struct evaluator *evaluator, const struct pod *pod)
{
	const struct cluster *cluster = evaluator->flows->cluster;
	const size_t intervals[] = {
	    addr_interval(evaluator, main_addr(cluster, pod, false)),
	    addr_interval(evaluator, main_addr(cluster, pod, true))};
	struct builder builder = {cluster->interns};

	builder_add_data(&builder, intervals, sizeof(intervals));
	builder_add(&builder, intern_ref(pod->ports));
	if (labels_unknown(pod->labels))
		builder_add(&builder, intern_ref(pod->labels));
	for (uint32_t i = 0; i < pod->labels->nparts; i++) {
		struct intern *label = pod->labels->parts[i];
		struct intern *key = label->parts[0], *value = label->parts[1];

		if (!is_marked(evaluator, key))
			continue;
		/* Values that no policy names are all treated alike. */
		builder_add(&builder,
		    intern_ref(is_marked(evaluator, value) ? label : key));
	}
	builder_sort(&builder);
	return builder_finish(&builder, INTERN_VALUES);
}

/* Gives the stand-in one running pod of its workload for each signature. */
static void
collect_pods(const struct evaluator *evaluator, struct stand_in *stand_in)
{
	struct interns *interns = evaluator->flows->cluster->interns;
	struct intern *known[EVALUATOR_PODS_MAX], *signature;
	struct pod *pod;
	size_t n = 0, i;
	bool is_duplicate;

	RB_FOREACH(pod, pod_tree, &stand_in->namespaces[CURRENT].pods) {
		if (pod->address == NULL || !workload_has(stand_in->shown, pod))
			continue;
		signature = pod_signature(evaluator, pod);
		for (i = 0; i < n; i++)
			if (known[i] == signature)
				break;
		is_duplicate = i < n;
		if (signature == NULL ||
		    (!is_duplicate && n == EVALUATOR_PODS_MAX))
			stand_in->more = true;
		if (is_duplicate || stand_in->more) {
			intern_unref(interns, signature);
			continue;
		}
		known[n] = signature;
		stand_in->pods[n++] = pod;
	}
	stand_in->npods = n;
	while (n > 0)
		intern_unref(interns, known[--n]);
}

/*
 * Copies a namespace as it is in the dry run. Returns false if the file has no
 * policy that could select its pods.
 */
static bool
copy_as_tried(struct dry_run *dry_run, const struct namespace *current,
    struct namespace *copy)
{
	const struct namespace *changed =
	    dry_run_namespace(dry_run, intern_string(current->name));

	*copy = changed != NULL ? *changed : *current;
	copy->cluster = &dry_run->cluster;
	return changed != NULL || dry_run->has_tiers;
}

/*
 * Returns the pod that the workload's next run will have, or NULL unless the
 * dry run has the workload's CronJob. That pod keeps the labels of the
 * "recorded" one that do not come from a template.
 */
static json_t *
next_run(
    const struct dry_run *dry_run, const json_t *shown, const json_t *recorded)
{
	const char *kind = workload_owner_kind(shown);
	const char *name = json_string_value(json_object_get(shown, "Name"));
	json_t *pod, *labels;

	if (dry_run == NULL || name == NULL || kind == NULL ||
	    strcmp(kind, "CronJob") != 0)
		return NULL;
	pod = json_deep_copy(json_object_get(dry_run->cron_jobs, name));
	labels = json_object_get(json_object_get(pod, "metadata"), "labels");
	for (const char *const *key = workload_volatile_labels; *key != NULL;
	    key++)
		if (json_object_get(labels, *key) == NULL)
			json_object_set(labels, *key,
			    json_object_get(
				json_object_get(
				    json_object_get(recorded, "metadata"),
				    "labels"),
				*key));
	return pod;
}

/*
 * Returns the end's stand-in, and makes it on the first call: parses the
 * recorded pod, copies the namespace as it is now and as in the dry run, and
 * collects the running pods. evaluator_end() also frees a stand-in that is
 * incomplete.
 */
struct stand_in *
evaluator_stand_in(struct evaluator *evaluator, struct end *end)
{
	struct cluster *cluster = evaluator->flows->cluster;
	struct stand_in *stand_in = end->scratch;
	struct namespace *namespaces;
	const char *addr;
	json_t *json, *template;
	bool good, has_template;

	if (stand_in != NULL)
		return stand_in;
	if ((stand_in = calloc(1, sizeof(*stand_in))) == NULL)
		return NULL;
	stand_in->next = evaluator->stand_ins;
	evaluator->stand_ins = stand_in;
	namespaces = stand_in->namespaces;
	stand_in->shown = json_loads(end->shown, 0, NULL);
	json = json_loads(end->pod, 0, NULL);
	template = next_run(evaluator->dry_run, stand_in->shown, json);
	has_template = template != NULL;
	good = json != NULL &&
	    pod_parse(cluster, has_template ? template : json, &stand_in->last);
	json_decref(json);
	json_decref(template);
	namespaces[CURRENT].name =
	    intern_text(cluster->interns, end->namespace);
	if (!good || stand_in->shown == NULL ||
	    namespaces[CURRENT].name == NULL)
		return NULL;
	namespaces[CURRENT] =
	    dry_run_real_namespace(cluster, namespaces[CURRENT].name);
	stand_in->last.namespace = &namespaces[CURRENT];
	if (evaluator->dry_run != NULL)
		copy_as_tried(evaluator->dry_run, &namespaces[CURRENT],
		    &namespaces[DRY_RUN]);
	addr = json_string_value(json_object_get(stand_in->shown, "Address"));
	if (addr != NULL)
		ipaddr_parse(addr, &stand_in->addr);
	collect_pods(evaluator, stand_in);
	if (stand_in->npods == 0 || has_template)
		stand_in->pods[stand_in->npods++] = &stand_in->last;
	end->scratch = stand_in;
	return stand_in;
}

/*
 * Returns one end of the sample's connection. The result may point to *pod,
 * which gets a copy of the sample's pod, placed as the flow has recorded it.
 */
static struct conn_end
sample_conn_end(const struct cluster *cluster, const struct sample *sample,
    enum direction side, enum policy_version version, struct pod *pod)
{
	/* A placeholder: the verdict only asks whether a pod has an address. */
	static struct address claimed;
	const struct flow *flow = sample->flow;
	struct stand_in *stand_in = flow->ends[side]->scratch;
	const enum end_kind kind = flow->ends[side]->kind;
	const bool is_node =
	    kind == END_NODE || (kind == END_ADDRESSES && flow->is.own_node);
	const bool on_our_node = is_node || flow->is.own_node;
	const bool at_main_address =
	    kind == END_WORKLOAD && !flow->is.further[side];
	struct ipaddr addr = flow->last_addrs[side];
	struct conn_end conn_end;

	*pod = *sample->pods[side];
	if (kind == END_ADDRESSES)
		addr = sample->addr;
	else if (at_main_address && pod->address != NULL)
		addr = main_addr(cluster, pod, ipaddr_is_ipv6(addr));
	pod->namespace = &stand_in->namespaces[version];
	pod->host_network = is_node;
	pod->node = on_our_node ? cluster->node : NULL;
	pod->address = at_main_address ? &claimed : NULL;
	pod->held = 1;
	conn_end = explain_conn_end(cluster, addr);
	conn_end.pod = kind == END_WORKLOAD || is_node ? pod : NULL;
	/* An ipBlock with either address of a node admits the node's bridge. */
	conn_end.bridge = stand_in->addr;
	conn_end.node = node_addresses_find(cluster, stand_in->addr);
	return conn_end;
}

/*
 * Evaluates a sample with the current policies or with those of the dry run.
 * Unless "reasons" is NULL, adds to it the deciding rules in the first case,
 * and the refusing policies in the second.
 */
static enum sample_verdict
evaluate_sample(const struct evaluator *evaluator, const struct sample *sample,
    enum policy_version version, json_t *reasons)
{
	const struct cluster *cluster = evaluator->flows->cluster;
	const struct flow *flow = sample->flow;
	struct connection connection = {
	    .protocol = flow->is.protocol, .port = sample->port};
	struct pod client, server;
	struct decider domain_rule = {0};
	bool passes;

	connection.server =
	    sample_conn_end(cluster, sample, INGRESS, version, &server);
	connection.client =
	    sample_conn_end(cluster, sample, EGRESS, version, &client);
	passes = verdict_passes(&connection);
	if (!passes && flow->is.passed)
		domain_rule = verdict_side(&connection, EGRESS).named;
	if (domain_rule.rule != NULL) {
		if (version == CURRENT && reasons != NULL)
			json_object_set_new(reasons, "Egress",
			    deciders_name_domains(&domain_rule));
		return BY_NAME;
	}
	if (version == CURRENT && reasons != NULL)
		deciders_add_rules(&connection, !passes, reasons);
	else if (!passes && reasons != NULL)
		deciders_add_refusers(&connection, reasons);
	return passes ? PASSES : REFUSED;
}

/* Returns true if the dry run changes the client's rules in the tier Admin. */
static bool
admin_egress_changes(
    const struct evaluator *evaluator, const struct sample *sample)
{
	const struct cluster *cluster = evaluator->flows->cluster;
	struct pod current, tried;

	sample_conn_end(cluster, sample, EGRESS, CURRENT, &current);
	sample_conn_end(cluster, sample, EGRESS, DRY_RUN, &tried);
	return rule_diff_in_tier(&current, &tried, EGRESS, false);
}

/* Evaluates a sample with both versions of the policies, and counts it. */
static void
try_sample(const struct evaluator *evaluator, const struct sample *sample,
    struct tally *tally)
{
	const enum sample_verdict before =
	    evaluate_sample(evaluator, sample, CURRENT, NULL);
	enum sample_verdict after;

	tally->evaluated++;
	if (before == REFUSED) {
		if (evaluate_sample(evaluator, sample, DRY_RUN, NULL) == PASSES)
			tally->opened++;
		return;
	}
	tally->passing++;
	after = evaluate_sample(evaluator, sample, DRY_RUN,
	    json_object_size(tally->reasons) == 0 ? tally->reasons : NULL);
	if (after == REFUSED)
		tally->broken++;
	/* No NetworkPolicy can refuse what the tier Admin accepts. */
	if (after == BY_NAME &&
	    (before == PASSES || admin_egress_changes(evaluator, sample)))
		tally->by_name++;
}

/* Returns the next higher port that a policy may treat differently. */
static uint32_t
next_port(const struct evaluator *evaluator, const struct sample *sample)
{
	const struct intern *named_ports = sample->pods[INGRESS]->ports;
	const size_t at = ARRAY_LOWER_BOUND(
	    evaluator->ports, evaluator->nports, sample->port + 1u);
	uint32_t next =
	    at < evaluator->nports ? evaluator->ports[at] : UINT32_MAX;

	for (uint32_t i = 0; i < named_ports->nparts; i++) {
		const struct pod_port *number =
		    intern_data(named_ports->parts[i]);
		/* The verdict may change at a named port, and after it. */
		const uint32_t port = number->port == sample->port
		    ? number->port + 1u
		    : number->port;

		if (port > sample->port && port < next)
			next = port;
	}
	return next;
}

/*
 * Like next_port(), for addresses: advances sample->addr. Returns false at the
 * end of the flow's range.
 */
static bool
next_addr(const struct evaluator *evaluator, struct sample *sample)
{
	const struct flow *flow = sample->flow;
	size_t low = addr_interval(evaluator, sample->addr);

	for (; low < evaluator->naddrs &&
	    ipaddr_compare(evaluator->addrs[low], flow->addr_range.high) <= 0;
	    low++) {
		sample->addr = evaluator->addrs[low];
		if (flow->is.zone == ZONE_ANY ||
		    flow->is.zone ==
			zone_of(&evaluator->flows->zones, sample->addr))
			return true;
	}
	return false;
}

/*
 * Returns true if the dry run breaks a connection that was actually observed,
 * rather than one that merely lies within the flow's ranges. "sample" is the
 * last connection. The bounds of a range were observed too, but if both ports
 * and addresses are ranges, it is unknown in which combination.
 */
static bool
observed_breaks(const struct evaluator *evaluator, struct sample sample)
{
	const struct flow *flow = sample.flow;
	const bool both_are_ranges = flow->port != flow->end_port &&
	    !ipaddr_equal(flow->addr_range.low, flow->addr_range.high);
	struct tally tally = {0};

	try_sample(evaluator, &sample, &tally);
	if (flow->is.zone != ZONE_ANY && !both_are_ranges) {
		sample.addr = flow->addr_range.low;
		sample.port = flow->port;
		try_sample(evaluator, &sample, &tally);
		sample.addr = flow->addr_range.high;
		sample.port = flow->end_port;
		try_sample(evaluator, &sample, &tally);
	}
	return tally.broken > 0;
}

/* Tries all ports and addresses of a flow between the sample's two pods. */
static enum outcome
try_pods(
    const struct evaluator *evaluator, struct sample last, struct tally *tally)
{
	const struct flow *flow = last.flow;
	struct sample sample = last;

	tally->passing = tally->broken = tally->by_name = 0;
	for (uint32_t port = flow->port; port <= flow->end_port;
	    port = next_port(evaluator, &sample)) {
		sample.port = (uint16_t)port;
		sample.addr = flow->addr_range.low;
		do {
			if (tally->evaluated == SAMPLES_MAX)
				return OUTCOME_UNCERTAIN;
			try_sample(evaluator, &sample, tally);
		} while (next_addr(evaluator, &sample));
	}
	if (tally->broken == 0 && tally->by_name > 0)
		return OUTCOME_UNCERTAIN;
	if (tally->broken == 0)
		return tally->passing > 0 ? OUTCOME_PASSES
					  : OUTCOME_REFUSED_NOW;
	/* The policies may admit the unknown pod by its labels. */
	if (flow->is.zone == ZONE_PODS)
		return OUTCOME_UNCERTAIN;
	if (tally->broken == tally->passing)
		return OUTCOME_BREAKS;
	return observed_breaks(evaluator, last) ? OUTCOME_BREAKS_SOME
						: OUTCOME_UNCERTAIN;
}

/* Chooses the pair of pods with this number. Returns false after the last. */
static bool
choose_pods(struct sample *sample, size_t number)
{
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct stand_in *stand_in =
		    sample->flow->ends[i]->scratch;

		sample->pods[i] = stand_in->pods[number % stand_in->npods];
		number /= stand_in->npods;
	}
	return number == 0;
}

/* Returns the flow's most recent connection, without its pods. */
static struct sample
last_sample(const struct flow *flow)
{
	const enum direction outside = flow_outside(flow);

	return (struct sample){flow,
	    .addr = outside != DIRECTIONS ? flow->last_addrs[outside]
					  : flow->addr_range.low,
	    flow->last_port};
}

enum outcome
evaluate_present(const struct evaluator *evaluator, const struct flow *flow,
    json_t *deciders)
{
	struct sample sample = last_sample(flow);
	enum sample_verdict sample_verdict = REFUSED;

	for (size_t i = 0; sample_verdict == REFUSED && choose_pods(&sample, i);
	    i++) {
		json_object_clear(deciders);
		sample_verdict =
		    evaluate_sample(evaluator, &sample, CURRENT, deciders);
	}
	if (sample_verdict == REFUSED)
		return OUTCOME_REFUSED_NOW;
	return sample_verdict == PASSES ? OUTCOME_PASSES : OUTCOME_UNCERTAIN;
}

json_t *
evaluate_refusers(const struct evaluator *evaluator, const struct flow *flow)
{
	const struct cluster *cluster = evaluator->flows->cluster;
	struct sample sample = last_sample(flow);
	struct connection connection = {
	    .protocol = flow->is.protocol, .port = sample.port};
	json_t *refusers = json_object();
	struct pod client, server;

	choose_pods(&sample, 0);
	connection.client =
	    sample_conn_end(cluster, &sample, EGRESS, CURRENT, &client);
	connection.server =
	    sample_conn_end(cluster, &sample, INGRESS, CURRENT, &server);
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct side side = verdict_side(&connection, i);
		const char *tier =
		    side.tiers[1].rule != NULL ? "Baseline" : "Admin";

		if (verdict_refuses(side.verdict))
			json_object_set_new(refusers,
			    i == INGRESS ? "Ingress" : "Egress",
			    json_string(side.verdict == VERDICT_DENIED
				    ? tier
				    : "NetworkPolicy"));
	}
	return refusers;
}

enum outcome
evaluate_dry_run(
    const struct evaluator *evaluator, const struct flow *flow, json_t *reasons)
{
	const struct stand_in *client = flow->ends[EGRESS]->scratch,
			      *server = flow->ends[INGRESS]->scratch;
	enum outcome worst = client->more || server->more ? OUTCOME_UNCERTAIN
							  : OUTCOME_REFUSED_NOW;
	struct sample sample = last_sample(flow);
	struct tally tally = {.reasons = reasons};
	bool any_passes = false;

	for (size_t i = 0; choose_pods(&sample, i); i++) {
		const enum outcome outcome =
		    try_pods(evaluator, sample, &tally);

		any_passes |= outcome == OUTCOME_PASSES;
		worst = outcome > worst ? outcome : worst;
	}
	return worst == OUTCOME_BREAKS && any_passes ? OUTCOME_BREAKS_SOME
						     : worst;
}

bool
evaluate_opens(const struct evaluator *evaluator, const struct flow *flow)
{
	struct sample sample = last_sample(flow);
	struct tally tally = {0};

	for (size_t i = 0; tally.opened == 0 && choose_pods(&sample, i); i++)
		try_pods(evaluator, sample, &tally);
	return tally.opened > 0;
}

/* Evaluates the ingress of the sample's server, as a pod of "namespace". */
static bool
listener_admits(const struct cluster *cluster, const struct sample *sample,
    struct namespace *namespace)
{
	struct pod sender, listener = *sample->pods[INGRESS];
	const struct connection connection = {
	    .client =
		sample_conn_end(cluster, sample, EGRESS, CURRENT, &sender),
	    .server = {&listener, pod_addr(&listener)},
	    .protocol = sample->flow->is.protocol,
	    .port = sample->port,
	};

	listener.namespace = namespace;
	return !verdict_refuses(verdict_side(&connection, INGRESS).verdict);
}

/*
 * Does evaluate_listeners() for one pod, with all senders and ports. "tried" is
 * the pod's namespace in a dry run, and otherwise NULL.
 */
static bool
listener_refuses(const struct evaluator *evaluator, const struct flow *flow,
    const struct pod *pod, struct namespace *tried)
{
	const struct cluster *cluster = evaluator->flows->cluster;
	struct sample sample = last_sample(flow);
	bool admits;

	for (size_t i = 0; choose_pods(&sample, i); i++) {
		sample.pods[INGRESS] = pod;
		for (uint32_t port = flow->port; port <= flow->end_port;
		    port = next_port(evaluator, &sample)) {
			sample.port = (uint16_t)port;
			admits =
			    listener_admits(cluster, &sample, pod->namespace);
			if (tried == NULL && !admits)
				return true;
			if (tried != NULL && admits &&
			    !listener_admits(cluster, &sample, tried))
				return true;
		}
	}
	return false;
}

bool
evaluate_listeners(const struct evaluator *evaluator, const struct flow *flow)
{
	struct cluster *cluster = evaluator->flows->cluster;
	struct namespace *namespace, copy;
	struct namespace *tried = evaluator->dry_run != NULL ? &copy : NULL;
	struct pod *pod;

	if (!flows_is_to_group(evaluator->flows, flow))
		return false;
	RB_FOREACH(namespace, namespace_tree, &cluster->namespaces) {
		if (tried != NULL &&
		    !copy_as_tried(evaluator->dry_run, namespace, tried))
			continue;
		RB_FOREACH(pod, pod_tree, &namespace->pods)
			if (listener_refuses(evaluator, flow, pod, tried))
				return true;
	}
	return false;
}

bool
evaluator_lacks_namespace(const struct flow *flow)
{
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct stand_in *stand_in = flow->ends[i]->scratch;
		const struct namespace *namespace =
		    &stand_in->namespaces[CURRENT];

		if (flow->ends[i]->kind == END_WORKLOAD &&
		    namespace->labels == NULL && RB_EMPTY(&namespace->pods))
			return true;
	}
	return false;
}

/* Returns true if a cluster policy with "nodes" may select one of the pods. */
static bool
has_node_rules(const struct cluster *cluster, const struct stand_in *client)
{
	const struct tiered *policy;

	TAILQ_FOREACH(policy, &cluster->tiers, entry)
		for (size_t i = 0;
		    policy->spec.needs_nodes && i < client->npods; i++)
			if (peers_have(policy->spec.maybe, client->pods[i]))
				return true;
	return false;
}

bool
evaluator_lacks_node(const struct evaluator *evaluator, const struct flow *flow)
{
	const struct cluster *cluster = evaluator->flows->cluster;
	const struct stand_in *client = flow->ends[EGRESS]->scratch,
			      *server = flow->ends[INGRESS]->scratch;

	if (!flows_is_merged_nodes(server->shown) &&
	    !flows_is_deleted_node(cluster, server->shown))
		return false;
	return has_node_rules(cluster, client) ||
	    (evaluator->dry_run != NULL &&
		has_node_rules(&evaluator->dry_run->cluster, client));
}

bool
evaluator_may_restrict(
    const struct evaluator *evaluator, const struct flow *flow)
{
	for (enum direction side = 0; side < DIRECTIONS; side++) {
		struct stand_in *stand_in = flow->ends[side]->scratch;

		if (flow->ends[side]->kind != END_WORKLOAD)
			continue;
		for (size_t i = 0; i < stand_in->npods; i++) {
			struct pod current = *stand_in->pods[i],
				   tried = current;

			current.namespace = &stand_in->namespaces[CURRENT];
			tried.namespace = &stand_in->namespaces[DRY_RUN];
			if (rule_diff_may_restrict(
				evaluator->dry_run, &current, &tried, side))
				return true;
		}
	}
	return false;
}
