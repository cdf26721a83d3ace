/*
 * Predicts what the policies of a dry run would do to a recorded flow.
 *
 * A flow covers too many connections to evaluate them all, so it is sampled.
 * judge_begin() collects each label, port and address at which any current or
 * new policy could change its verdict. A flow's samples are the combinations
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
 * judge_tried() returns the worst outcome of all pairs, in the order of enum
 * outcome. BREAKS becomes BREAKS_SOME if another pair passes. The outcome is at
 * least UNCERTAIN if a workload has more than JUDGE_PODS_MAX kinds of pods.
 */

#include <stdlib.h>
#include <string.h>

#include "common/array.h"
#include "common/sort.h"
#include "weaved/kube/flows/judge.h"
#include "weaved/kube/flows/workload.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/labels.h"
#include "weaved/kube/policy/networks.h"
#include "weaved/kube/policy/object.h"
#include "weaved/kube/policy/tiers.h"

#define MARKS_MAX (1u << 21) /* elements in each array of struct judge */
#define SAMPLES_MAX 16384 /* most connections evaluated for one flow */

/* One of the connections that a flow stands for. */
struct sample {
	const struct flow *flow;
	const struct pod *pods[DIRECTIONS];
	struct ipaddr addr; /* address of the END_ADDRESSES */
	uint16_t port;
};

enum passage {
	REFUSED,
	BY_NAME, /* depends on DNS answers, which are not recorded */
	PASSES
};

struct tally {
	size_t judged, passing, broken, named;
	json_t *reasons; /* why the first broken sample is refused */
};

static int compare_texts(const void *, const void *);
static int compare_ports(const void *, const void *);
static int compare_addrs(const void *, const void *);
static void sort_marks(
    void *, size_t *, size_t, int (*)(const void *, const void *));
static void mark_span(struct judge *, struct span);
static void mark_term(struct judge *, const struct term *);
static void mark_namespace(struct judge *, struct namespace *);
static void mark_tiers(struct judge *, const struct cluster *);
static bool is_marked(const struct judge *, const struct term *);
static struct term *pod_signature(const struct judge *, const struct pod *);
static void find_pods(const struct judge *, struct stand_in *);
static json_t *name_decider(const struct opinion *);
static void add_deciders(const struct connection *, bool, json_t *);
static void add_reasons(const struct connection *, json_t *);
static enum passage passes(
    const struct judge *, const struct sample *, bool, json_t *);
static void try_sample(
    const struct judge *, const struct sample *, struct tally *);
static uint32_t next_port(const struct judge *, const struct sample *);
static bool next_addr(const struct judge *, struct sample *);
static bool seen_breaks(const struct judge *, struct sample);
static enum outcome try_pods(
    const struct judge *, struct sample, struct tally *);
static bool choose_pods(struct sample *, size_t);
static struct sample last_sample(const struct flow *);

#define MARK(judge, array, value)                                  \
	do {                                                       \
		__typeof__((judge)->array) slot = ARRAY_APPEND(    \
		    (judge)->array, (judge)->n##array, MARKS_MAX); \
		if (slot != NULL)                                  \
			*slot = (value);                           \
		else                                               \
			(judge)->failed = true;                    \
	} while (0)

static int
compare_texts(const void *left, const void *right)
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
mark_span(struct judge *judge, struct span span)
{
	MARK(judge, addrs, span.low);
	MARK(judge, addrs, span_next(span.high));
}

static void
mark_term(struct judge *judge, const struct term *term)
{
	const struct policy_range *networks;
	const struct range *ports;
	size_t n;

	if (term->kind == TERM_TEXT) {
		MARK(judge, texts, (uintptr_t)term);
	} else if (term->kind == TERM_PORTS) {
		for (ports = ports_ranges(term, &n); n > 0; n--, ports++) {
			MARK(judge, ports, ports->first);
			MARK(judge, ports, ports->last + 1);
		}
	} else if (term->kind == TERM_NETWORKS || term->kind == TERM_NETWORKS6)
		for (networks = networks_ranges(term, &n); n-- > 0;)
			mark_span(judge,
			    (struct span){networks[n].first, networks[n].last});
	for (uint32_t i = 0; i < term->nparts; i++)
		mark_term(judge, term->parts[i]);
}

static void
mark_namespace(struct judge *judge, struct namespace *namespace)
{
	struct policy *policy;

	RB_FOREACH(policy, policy_tree, &namespace->policies) {
		mark_term(judge, policy->spec.pods);
		for (enum direction i = 0; i < DIRECTIONS; i++)
			mark_term(judge, policy->spec.rules[i]);
	}
}

static void
mark_tiers(struct judge *judge, const struct cluster *cluster)
{
	const struct tiered *policy;

	TAILQ_FOREACH(policy, &cluster->tiers, entry) {
		mark_term(judge, policy->spec.sure);
		mark_term(judge, policy->spec.maybe);
		for (enum direction i = 0; i < DIRECTIONS; i++)
			mark_term(judge, policy->spec.rules[i]);
	}
}

bool
judge_begin(struct judge *judge, struct flows *flows, struct tried *tried)
{
	struct terms *terms = flows->cluster->terms;
	struct namespace namespace;
	const char *marked = "";
	struct term *name;
	struct end *end;

	*judge = (struct judge){flows, tried};
	RB_FOREACH(end, end_tree, &flows->ends) {
		end->made = NULL;
		if (strcmp(end->namespace, marked) == 0)
			continue;
		if ((name = term_text(terms, marked = end->namespace)) == NULL)
			return false;
		namespace = tried_present(flows->cluster, name);
		mark_namespace(judge, &namespace);
		term_drop(terms, name);
	}
	mark_tiers(judge, flows->cluster);
	for (size_t i = 0; tried != NULL && i < tried->nnamespaces; i++)
		mark_namespace(judge, &tried->namespaces[i]);
	if (tried != NULL && tried->has_tiers)
		mark_tiers(judge, &tried->cluster);
	for (size_t i = 0; i < ZONE_NETWORKS; i++)
		mark_span(judge, flows->zones.networks[i]);
	sort_marks(
	    judge->texts, &judge->ntexts, sizeof(*judge->texts), compare_texts);
	sort_marks(
	    judge->ports, &judge->nports, sizeof(*judge->ports), compare_ports);
	sort_marks(
	    judge->addrs, &judge->naddrs, sizeof(*judge->addrs), compare_addrs);
	return !judge->failed;
}

void
judge_end(struct judge *judge)
{
	struct terms *terms = judge->flows->cluster->terms;
	struct stand_in *stand_in;

	while ((stand_in = judge->stand_ins) != NULL) {
		judge->stand_ins = stand_in->next;
		pod_clear(terms, &stand_in->last);
		term_drop(terms, stand_in->namespaces[0].name);
		json_decref(stand_in->shown);
		free(stand_in);
	}
	free(judge->texts);
	free(judge->ports);
	free(judge->addrs);
}

static bool
is_marked(const struct judge *judge, const struct term *text)
{
	const size_t i =
	    ARRAY_PLACE(judge->texts, judge->ntexts, (uintptr_t)text);

	return i < judge->ntexts && judge->texts[i] == (uintptr_t)text;
}

/*
 * Returns an interned signature of the pod's labels and named ports. All
 * policies treat pods with the same signature alike.
 */
static struct term *
pod_signature(const struct judge *judge, const struct pod *pod)
{
	struct draft draft = {judge->flows->cluster->terms};

	draft_add(&draft, term_keep(pod->ports));
	if (labels_unknown(pod->labels))
		draft_add(&draft, term_keep(pod->labels));
	for (uint32_t i = 0; i < pod->labels->nparts; i++) {
		struct term *label = pod->labels->parts[i];

		if (is_marked(judge, label->parts[0]))
			draft_add(&draft,
			    term_keep(is_marked(judge, label->parts[1])
				    ? label
				    : label->parts[0]));
	}
	draft_sort(&draft);
	return draft_finish(&draft, TERM_VALUES);
}

static void
find_pods(const struct judge *judge, struct stand_in *stand_in)
{
	struct terms *terms = judge->flows->cluster->terms;
	struct term *known[JUDGE_PODS_MAX], *signature;
	struct pod *pod;
	size_t n = 0, i;

	RB_FOREACH(pod, pod_tree, &stand_in->namespaces[0].pods) {
		if (pod->address == NULL || !workload_has(stand_in->shown, pod))
			continue;
		signature = pod_signature(judge, pod);
		for (i = 0; i < n && known[i] != signature;)
			i++;
		stand_in->more |= signature == NULL || i == JUDGE_PODS_MAX;
		if (i < n || stand_in->more) {
			term_drop(terms, signature);
			continue;
		}
		known[n] = signature;
		stand_in->pods[n++] = pod;
	}
	for (stand_in->npods = n; n > 0;)
		term_drop(terms, known[--n]);
}

struct stand_in *
judge_stand_in(struct judge *judge, struct end *end)
{
	struct cluster *cluster = judge->flows->cluster;
	struct stand_in *stand_in = end->made;
	const struct namespace *tried;
	struct namespace *namespaces;
	const char *addr;
	json_t *json;
	bool good;

	if (stand_in != NULL ||
	    (stand_in = calloc(1, sizeof(*stand_in))) == NULL)
		return stand_in;
	stand_in->next = judge->stand_ins;
	judge->stand_ins = stand_in;
	namespaces = stand_in->namespaces;
	json = json_loads(end->pod, 0, NULL);
	good = json != NULL && pod_parse(cluster, json, &stand_in->last);
	json_decref(json);
	stand_in->shown = json_loads(end->shown, 0, NULL);
	namespaces[0].name = term_text(cluster->terms, end->namespace);
	if (!good || stand_in->shown == NULL || namespaces[0].name == NULL)
		return NULL;
	namespaces[0] = tried_present(cluster, namespaces[0].name);
	stand_in->last.namespace = &namespaces[0];
	if (judge->tried != NULL) {
		tried = tried_namespace(judge->tried, end->namespace);
		namespaces[1] = tried != NULL ? *tried : namespaces[0];
		namespaces[1].cluster = &judge->tried->cluster;
	}
	addr = json_string_value(json_object_get(stand_in->shown, "Address"));
	if (addr != NULL)
		ipaddr_parse(addr, &stand_in->addr);
	find_pods(judge, stand_in);
	if (stand_in->npods == 0)
		stand_in->pods[stand_in->npods++] = &stand_in->last;
	return end->made = stand_in;
}

/* Names the cluster policy's rule that decided, or returns NULL if none did. */
static json_t *
name_decider(const struct opinion *opinion)
{
	const struct decider *last = verdict_decider(opinion);

	if (last == NULL)
		return NULL;
	return json_sprintf("rule %u of ClusterNetworkPolicy %s",
	    tier_rule(last->rule)->number, last->policy->name);
}

/* Adds the rules of cluster policies that have led to this outcome. */
static void
add_deciders(
    const struct connection *connection, bool allowed, json_t *deciders)
{
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct opinion opinion = verdict_side(connection, i);
		json_t *name;

		if ((opinion.verdict < VERDICT_REFUSED) == allowed &&
		    (name = name_decider(&opinion)) != NULL)
			json_object_set_new(deciders,
			    i == INGRESS ? "Ingress" : "Egress", name);
	}
}

/*
 * Adds the sides that refuse, each with the denying rule or with the policies
 * that isolate its pod.
 */
static void
add_reasons(const struct connection *connection, json_t *reasons)
{
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct pod *pod = verdict_party(connection, i)->pod;
		const struct opinion opinion = verdict_side(connection, i);
		const bool denied = opinion.verdict == VERDICT_DENIED;
		struct policy *policy;
		json_t *names;

		if (pod == NULL || opinion.verdict < VERDICT_REFUSED)
			continue;
		names = json_array();
		if (denied)
			json_array_append_new(names, name_decider(&opinion));
		RB_FOREACH(policy, policy_tree, &pod->namespace->policies)
			if (!denied && json_array_size(names) < 8 &&
			    policy_isolates(policy, pod, i))
				json_array_append_new(names,
				    json_sprintf("%s/%s",
					term_string(pod->namespace->name),
					policy->name));
		json_object_set_new(
		    reasons, i == INGRESS ? "Ingress" : "Egress", names);
	}
}

/*
 * Evaluates a connection with or without the file's policies. "reasons" may be
 * NULL; it gets IsolatedBy with the file, and DecidedBy without the file.
 */
static enum passage
passes(const struct judge *judge, const struct sample *sample, bool with_file,
    json_t *reasons)
{
	static struct address claimed;
	const struct cluster *cluster = judge->flows->cluster;
	const struct flow *flow = sample->flow;
	struct connection connection = {
	    .protocol = flow->is.protocol, .port = sample->port};
	struct pod pods[DIRECTIONS];
	struct decider named = {0};
	bool good;

	for (enum direction i = 0; i < DIRECTIONS; i++) {
		struct party *party =
		    i == INGRESS ? &connection.server : &connection.client;
		struct stand_in *stand_in = flow->ends[i]->made;
		const enum end_kind kind = flow->ends[i]->kind;

		pods[i] = *sample->pods[i];
		pods[i].namespace = &stand_in->namespaces[with_file];
		pods[i].host_network = kind == END_NODE;
		pods[i].node = kind == END_NODE || flow->is.own_node
		    ? cluster->node
		    : NULL;
		pods[i].address = kind == END_WORKLOAD && !flow->is.further[i]
		    ? &claimed
		    : NULL;
		pods[i].held = 1;
		*party = explain_party(cluster,
		    kind == END_ADDRESSES ? sample->addr : flow->last_addrs[i]);
		party->pod = kind != END_ADDRESSES ? &pods[i] : NULL;
		/*
		 * An ipBlock with either address of a node admits the node's
		 * bridge.
		 */
		party->bridge = stand_in->addr;
	}
	good = verdict_passes(&connection);
	if (!good && flow->is.passed)
		named = verdict_side(&connection, EGRESS).named;
	if (named.rule != NULL) {
		if (!with_file && reasons != NULL)
			json_object_set_new(reasons, "Egress",
			    json_sprintf(
				"domainNames of ClusterNetworkPolicy %s",
				named.policy->name));
		return BY_NAME;
	}
	if (!with_file && reasons != NULL)
		add_deciders(&connection, good, reasons);
	else if (!good && reasons != NULL)
		add_reasons(&connection, reasons);
	return good ? PASSES : REFUSED;
}

static void
try_sample(
    const struct judge *judge, const struct sample *sample, struct tally *tally)
{
	const enum passage now = passes(judge, sample, false, NULL);
	enum passage then;

	tally->judged++;
	if (now == REFUSED)
		return;
	tally->passing++;
	then = passes(judge, sample, true,
	    json_object_size(tally->reasons) == 0 ? tally->reasons : NULL);
	tally->broken += then == REFUSED;
	/* No NetworkPolicy can refuse what the tier Admin accepts. */
	tally->named +=
	    then == BY_NAME && (now == PASSES || judge->tried->has_tiers);
}

/* Returns the next higher port that a policy may treat differently. */
static uint32_t
next_port(const struct judge *judge, const struct sample *sample)
{
	const struct term *named = sample->pods[INGRESS]->ports;
	const size_t at =
	    ARRAY_PLACE(judge->ports, judge->nports, sample->port + 1u);
	uint32_t next = at < judge->nports ? judge->ports[at] : UINT32_MAX;

	for (uint32_t i = 0; i < named->nparts; i++) {
		const struct pod_port *number = term_data(named->parts[i]);
		const uint32_t port =
		    number->port + (number->port == sample->port);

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
next_addr(const struct judge *judge, struct sample *sample)
{
	const struct flow *flow = sample->flow;
	size_t low = 0, high = judge->naddrs;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (ipaddr_compare(judge->addrs[middle], sample->addr) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < judge->naddrs &&
	    ipaddr_compare(judge->addrs[low], flow->span.high) <= 0;
	    low++) {
		sample->addr = judge->addrs[low];
		if (flow->is.zone == ZONE_ANY ||
		    flow->is.zone ==
			zone_of(&judge->flows->zones, sample->addr))
			return true;
	}
	return false;
}

/*
 * Returns true if the file breaks a connection that was actually observed,
 * rather than one that merely lies within the flow's ranges.
 */
static bool
seen_breaks(const struct judge *judge, struct sample sample)
{
	const struct flow *flow = sample.flow;
	struct tally tally = {0};

	try_sample(judge, &sample, &tally);
	if (flow->is.zone == ZONE_ANY ||
	    (flow->port != flow->end_port &&
		!ipaddr_equal(flow->span.low, flow->span.high)))
		return tally.broken > 0;
	for (int i = 0; i < 2; i++) {
		sample.addr = i == 0 ? flow->span.low : flow->span.high;
		sample.port = i == 0 ? flow->port : flow->end_port;
		try_sample(judge, &sample, &tally);
	}
	return tally.broken > 0;
}

/* Tries all ports and addresses of a flow between the sample's two pods. */
static enum outcome
try_pods(const struct judge *judge, struct sample last, struct tally *tally)
{
	const struct flow *flow = last.flow;
	struct sample sample = last;

	tally->passing = tally->broken = tally->named = 0;
	for (uint32_t port = flow->port; port <= flow->end_port;
	    port = next_port(judge, &sample)) {
		sample.port = (uint16_t)port;
		sample.addr = flow->span.low;
		do {
			if (tally->judged == SAMPLES_MAX)
				return OUTCOME_UNCERTAIN;
			try_sample(judge, &sample, tally);
		} while (next_addr(judge, &sample));
	}
	if (tally->broken == 0 && tally->named > 0)
		return OUTCOME_UNCERTAIN;
	if (tally->broken == 0)
		return tally->passing > 0 ? OUTCOME_PASSES
					  : OUTCOME_REFUSED_NOW;
	/* The policies may admit the unknown pod by its labels. */
	if (flow->is.zone == ZONE_PODS)
		return OUTCOME_UNCERTAIN;
	if (tally->broken == tally->passing)
		return OUTCOME_BREAKS;
	return seen_breaks(judge, last) ? OUTCOME_BREAKS_SOME
					: OUTCOME_UNCERTAIN;
}

/* Chooses the pair of pods with this number. Returns false after the last. */
static bool
choose_pods(struct sample *sample, size_t number)
{
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct stand_in *stand_in = sample->flow->ends[i]->made;

		sample->pods[i] = stand_in->pods[number % stand_in->npods];
		number /= stand_in->npods;
	}
	return number == 0;
}

static struct sample
last_sample(const struct flow *flow)
{
	const enum direction outside = flow_outside(flow);

	return (struct sample){flow,
	    .addr = outside != DIRECTIONS ? flow->last_addrs[outside]
					  : flow->span.low,
	    flow->last_port};
}

bool
judge_present(
    const struct judge *judge, const struct flow *flow, json_t *deciders)
{
	struct sample sample = last_sample(flow);

	for (size_t i = 0; choose_pods(&sample, i); i++) {
		json_object_clear(deciders);
		if (passes(judge, &sample, false, deciders) != REFUSED)
			return true;
	}
	return false;
}

enum outcome
judge_tried(const struct judge *judge, const struct flow *flow, json_t *reasons)
{
	const struct stand_in *client = flow->ends[EGRESS]->made,
			      *server = flow->ends[INGRESS]->made;
	enum outcome worst = client->more || server->more ? OUTCOME_UNCERTAIN
							  : OUTCOME_REFUSED_NOW;
	struct sample sample = last_sample(flow);
	struct tally tally = {.reasons = reasons};
	bool spared = false;

	for (size_t i = 0; choose_pods(&sample, i); i++) {
		const enum outcome outcome = try_pods(judge, sample, &tally);

		spared |= outcome == OUTCOME_PASSES;
		worst = outcome > worst ? outcome : worst;
	}
	return worst == OUTCOME_BREAKS && spared ? OUTCOME_BREAKS_SOME : worst;
}
