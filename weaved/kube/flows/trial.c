#include <sys/param.h>

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "weaved/kube/policy/explain.h"
#include "weaved/kube/policy/object.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/flows/trial.h"

#define NAMESPACES_TRIED_MAX 100

/* A namespace of the file, as it would be with the file's policies. */
struct tried {
	struct namespace namespace;
	size_t flows; /* number of its flows that pass now */
	/* what its policies would have; see is_uncertain() */
	uint32_t changing_labels;
	bool except;
};

/* The pod that represents an end of a flow when the flow is judged. */
struct stand_in {
	struct pod pod;
	struct namespace namespace; /* a copy of the present one */
	struct tried *tried; /* NULL if the file does not name the namespace */
	struct stand_in *next;
};

struct trial {
	struct cluster *cluster;
	struct tried tried[NAMESPACES_TRIED_MAX];
	size_t ntried;
	struct stand_in *stand_ins;
	json_int_t uncertain;
};

static struct namespace copy_namespace(const struct trial *, struct term *);
static struct tried *find_tried(struct trial *, const char *);
static const char *add_policy(struct trial *, const json_t *);
static uint32_t changing_labels(const struct term *);
static bool add_present(struct trial *, struct tried *);
static const char *read_file(struct trial *, const char *, size_t);
static struct stand_in *stand_in_for(struct trial *, struct end *);
static void finish(struct trial *);
static bool passes(const struct trial *, const struct flow *, bool, json_t *);
static json_t *name_decider(const struct opinion *);
static void add_deciders(const struct connection *, bool, json_t *);
static void add_reasons(const struct connection *, json_t *);
static void print_flow(
    const struct flow *, bool, const char *, json_t *, int64_t, FILE *);
static void print_line(json_t *, FILE *);
static bool is_uncertain(const struct flow *, const struct tried *);
static bool judge(struct trial *, const struct flow *, int64_t, FILE *);

/* Returns a shallow copy, or an empty namespace if the cluster lacks it. */
static struct namespace copy_namespace(
    const struct trial *trial, struct term *name)
{
	struct namespace key = {.cluster = trial->cluster, .name = name};
	const struct namespace *found =
	    RB_FIND(namespace_tree, &trial->cluster->namespaces, &key);

	return found != NULL ? *found : key;
}

static struct tried *
find_tried(struct trial *trial, const char *name)
{
	for (size_t i = 0; i < trial->ntried; i++)
		if (strcmp(term_string(trial->tried[i].namespace.name), name) ==
		    0)
			return &trial->tried[i];
	return NULL;
}

/* Returns NULL, or what is wrong. */
static const char *
add_policy(struct trial *trial, const json_t *object)
{
	const char *kind = json_string_value(json_object_get(object, "kind"));
	const char *version =
	    json_string_value(json_object_get(object, "apiVersion"));
	const char *in = object_name(object, "namespace"),
		   *name = object_name(object, "name");
	const json_t *spec = json_object_get(object, "spec");
	struct terms *terms = trial->cluster->terms;
	struct policy *policy;
	struct tried *tried;
	struct term *term;
	char *text;

	if (kind == NULL || strcmp(kind, "NetworkPolicy") != 0 ||
	    version == NULL || strcmp(version, "networking.k8s.io/v1") != 0 ||
	    !json_is_object(spec))
		return "the file may have only NetworkPolicies of networking.k8s.io/v1";
	if (in == NULL || name == NULL)
		return "each policy needs a name and a namespace";
	if ((tried = find_tried(trial, in)) == NULL) {
		if (trial->ntried == NAMESPACES_TRIED_MAX ||
		    (term = term_text(terms, in)) == NULL)
			return "the file has policies of more than 100 namespaces";
		tried = &trial->tried[trial->ntried++];
		tried->namespace = copy_namespace(trial, term);
		RB_INIT(&tried->namespace.policies);
	}
	if ((text = json_dumps(spec, JSON_COMPACT)) == NULL)
		return "no memory";
	tried->changing_labels |= flows_changing_labels(text);
	tried->except |= strstr(text, "\"except\":[\"") != NULL;
	free(text);
	if ((policy = calloc(1, sizeof(*policy) + strlen(name) + 1)) == NULL)
		return "no memory";
	policy->name = memcpy(policy + 1, name, strlen(name));
	policy->namespace = &tried->namespace;
	if (RB_INSERT(policy_tree, &tried->namespace.policies, policy) !=
	    NULL) {
		free(policy);
		return "the file has two policies with the same name";
	}
	return spec_parse(terms, tried->namespace.name, spec, &policy->spec)
	    ? NULL
	    : "no memory";
}

/* Like flows_changing_labels(), for a part of a policy, or NULL. */
static uint32_t
changing_labels(const struct term *term)
{
	uint32_t found = 0;
	char quoted[64];

	if (term != NULL && term->kind == TERM_TEXT) {
		snprintf(quoted, sizeof(quoted), "\"%s\"", term_string(term));
		return flows_changing_labels(quoted);
	}
	for (uint32_t i = 0; term != NULL && i < term->nparts; i++)
		found |= changing_labels(term->parts[i]);
	return found;
}

/* Adds copies of the present policies, except those that the file replaces. */
static bool
add_present(struct trial *trial, struct tried *tried)
{
	struct namespace present = copy_namespace(trial, tried->namespace.name);
	struct policy *policy, *copy;

	RB_FOREACH(policy, policy_tree, &present.policies) {
		if (RB_FIND(policy_tree, &tried->namespace.policies, policy) !=
		    NULL)
			continue;
		if ((copy = malloc(sizeof(*copy))) == NULL)
			return false;
		*copy = *policy;
		tried->changing_labels |=
		    changing_labels(term_keep(copy->spec.pods));
		for (enum direction i = 0; i < DIRECTIONS; i++)
			tried->changing_labels |=
			    changing_labels(term_keep(copy->spec.rules[i]));
		RB_INSERT(policy_tree, &tried->namespace.policies, copy);
	}
	return true;
}

/* Takes one policy or a List. Returns NULL, or what is wrong. */
static const char *
read_file(struct trial *trial, const char *file, size_t len)
{
	json_t *root = json_loadb(file, len, JSON_REJECT_DUPLICATES, NULL);
	const json_t *items = json_object_get(root, "items");
	const char *error = NULL;

	if (root == NULL)
		return "the file is no JSON; kubectl weave policy try also takes YAML";
	if (items == NULL)
		error = add_policy(trial, root);
	for (size_t i = 0; error == NULL && i < json_array_size(items); i++)
		error = add_policy(trial, json_array_get(items, i));
	json_decref(root);
	for (size_t i = 0; error == NULL && i < trial->ntried; i++)
		if (!add_present(trial, &trial->tried[i]))
			error = "no memory";
	return error == NULL && trial->ntried == 0 ? "the file has no policy"
						   : error;
}

/*
 * Returns NULL if there is no memory. A workload's pod counts as one of our
 * node, because a node at the other end can only have talked to such a pod.
 */
static struct stand_in *
stand_in_for(struct trial *trial, struct end *end)
{
	struct stand_in *stand_in = end->made;
	struct terms *terms = trial->cluster->terms;
	json_t *json;
	bool good;

	if (stand_in != NULL ||
	    (stand_in = calloc(1, sizeof(*stand_in))) == NULL)
		return stand_in;
	stand_in->next = trial->stand_ins;
	trial->stand_ins = stand_in;
	json = json_loads(end->pod, 0, NULL);
	good = json != NULL && pod_parse(trial->cluster, json, &stand_in->pod);
	json_decref(json);
	stand_in->namespace.name = term_text(terms, end->namespace);
	if (!good || stand_in->namespace.name == NULL)
		return NULL;
	stand_in->namespace = copy_namespace(trial, stand_in->namespace.name);
	stand_in->tried = find_tried(trial, end->namespace);
	return end->made = stand_in;
}

static void
finish(struct trial *trial)
{
	struct terms *terms = trial->cluster->terms;
	struct stand_in *stand_in;
	struct policy *policy;

	while ((stand_in = trial->stand_ins) != NULL) {
		trial->stand_ins = stand_in->next;
		pod_clear(terms, &stand_in->pod);
		term_drop(terms, stand_in->namespace.name);
		free(stand_in);
	}
	for (size_t i = 0; i < trial->ntried; i++) {
		struct namespace *namespace = &trial->tried[i].namespace;

		while ((policy = RB_ROOT(&namespace->policies)) != NULL) {
			RB_REMOVE(policy_tree, &namespace->policies, policy);
			spec_clear(terms, &policy->spec);
			free(policy);
		}
		term_drop(terms, namespace->name);
	}
	free(trial);
}

/* Returns NULL unless a rule of a cluster policy has had the last word. */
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

/* Adds the sides that refuse, each with the policies that isolate its pod. */
static void
add_reasons(const struct connection *connection, json_t *reasons)
{
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct pod *pod = verdict_party(connection, i)->pod;
		const struct opinion opinion = verdict_side(connection, i);
		struct policy *policy;
		json_t *names;

		if (pod == NULL || opinion.verdict < VERDICT_REFUSED)
			continue;
		names = json_array();
		if (opinion.verdict == VERDICT_DENIED)
			json_array_append_new(names, name_decider(&opinion));
		RB_FOREACH(policy, policy_tree, &pod->namespace->policies)
			if (json_array_size(names) < 8 &&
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
 * Judges the flow with or without the file's policies. "reasons" may be NULL;
 * it gets IsolatedBy with the file, and DecidedBy without the file. With the
 * file, END_OTHERS passes only if a very low and a very high address do, too.
 */
static bool
passes(const struct trial *trial, const struct flow *flow, bool with_file,
    json_t *reasons)
{
	static struct address claimed;
	struct connection connection = {
	    .protocol = flow->protocol, .port = flow->port};
	struct party *others = NULL;
	struct pod pods[DIRECTIONS];
	bool good;

	for (enum direction i = 0; i < DIRECTIONS; i++) {
		struct party *party =
		    i == INGRESS ? &connection.server : &connection.client;
		struct stand_in *stand_in = flow->ends[i]->made;
		const enum end_kind kind = flow->ends[i]->kind;
		const struct bridge *node = kind == END_NODE
		    ? flows_node(trial->cluster, flow->last_addrs[i])
		    : NULL;

		pods[i] = stand_in->pod;
		pods[i].namespace = with_file && stand_in->tried != NULL
		    ? &stand_in->tried->namespace
		    : &stand_in->namespace;
		pods[i].node = node != NULL ? node->node : trial->cluster->node;
		pods[i].host_network = node != NULL;
		pods[i].address =
		    kind == END_WORKLOAD && !flow->further[i] ? &claimed : NULL;
		pods[i].held = 1;
		*party = explain_party(trial->cluster, flow->last_addrs[i]);
		party->pod =
		    kind == END_WORKLOAD || node != NULL ? &pods[i] : NULL;
		/* Both addresses of a node admit its bridge. */
		party->bridge = node != NULL ? node->addr : (struct ipaddr){0};
		others = kind == END_OTHERS ? party : others;
	}
	good = verdict_passes(&connection);
	for (int i = 0; good && with_file && others != NULL && i < 2; i++) {
		others->addr = i == 0 ? 1 : UINT32_MAX;
		if (flow->ipv6)
			others->ipv6 =
			    (struct ipaddr){{i == 0 ? 0x20 : 0xfe, 1}};
		good = verdict_passes(&connection);
	}
	if (!with_file && reasons != NULL)
		add_deciders(&connection, good, reasons);
	else if (!good && reasons != NULL)
		add_reasons(&connection, reasons);
	return good;
}

/* Frees the object. */
static void
print_line(json_t *object, FILE *out)
{
	json_dumpf(object, out, JSON_COMPACT);
	fputc('\n', out);
	json_decref(object);
}

static void
print_flow(const struct flow *flow, bool allowed, const char *key,
    json_t *reasons, int64_t now, FILE *out)
{
	fprintf(out,
	    "{\"Client\":%s,\"Server\":%s,\"Port\":%u,\"Protocol\":\"%s\",\"IPv6\":%s,"
	    "\"FirstSecondsAgo\":%lld,\"SecondsAgo\":%lld,\"Passed\":%s,\"Allowed\":%s",
	    flow->ends[EGRESS]->shown, flow->ends[INGRESS]->shown, flow->port,
	    flow->protocol == IPPROTO_TCP       ? "tcp"
		: flow->protocol == IPPROTO_UDP ? "udp"
						: "sctp",
	    flow->ipv6 ? "true" : "false", (long long)MAX(now - flow->first, 0),
	    (long long)MAX(now - flow->last, 0),
	    flow->passed ? "true" : "false", allowed ? "true" : "false");
	if (json_object_size(reasons) > 0) {
		fprintf(out, ",\"%s\":", key);
		json_dumpf(reasons, out, JSON_COMPACT);
	}
	fputs("}\n", out);
}

/*
 * A flow can stand for several pods or addresses, but only the last is known.
 * Returns true if the policies of this namespace may tell them apart.
 */
static bool
is_uncertain(const struct flow *flow, const struct tried *tried)
{
	for (enum direction i = 0; tried != NULL && i < DIRECTIONS; i++)
		if ((tried->except && flow->ends[i]->kind == END_OTHERS) ||
		    (tried->changing_labels != 0 &&
			(tried->changing_labels &
			    flows_changing_labels(flow->ends[i]->pod)) != 0))
			return true;
	return false;
}

/* Prints the flow if the answer needs it. Returns true if it passes now. */
static bool
judge(struct trial *trial, const struct flow *flow, int64_t now, FILE *out)
{
	const struct stand_in *client = flow->ends[EGRESS]->made,
			      *server = flow->ends[INGRESS]->made;
	json_t *reasons = trial->ntried == 0 ? json_object() : NULL;
	const bool allowed = passes(trial, flow, false, reasons);

	if (trial->ntried == 0)
		print_flow(flow, allowed, "DecidedBy", reasons, now, out);
	json_decref(reasons);
	if (!allowed || !flow->passed)
		return false;
	if (client->tried != NULL)
		client->tried->flows++;
	if (server->tried != NULL && server->tried != client->tried)
		server->tried->flows++;
	if (client->tried == NULL && server->tried == NULL)
		return true;
	reasons = json_object();
	if (!passes(trial, flow, true, reasons))
		print_flow(flow, true, "IsolatedBy", reasons, now, out);
	else if (is_uncertain(flow, client->tried) ||
	    is_uncertain(flow, server->tried))
		trial->uncertain++;
	json_decref(reasons);
	return true;
}

void
trial_fail(const char *error, FILE *out)
{
	print_line(json_pack("{s:s}", "Error", error), out);
}

void
trial_run(
    struct flows *flows, const char *file, size_t len, int64_t now, FILE *out)
{
	const uint64_t until = clock_ms(CLOCK_MONOTONIC) + TRIAL_MS;
	struct trial *trial = calloc(1, sizeof(*trial));
	json_int_t passing = 0, omitted = 0;
	const char *error;
	json_t *namespaces;
	struct flow *flow;
	struct end *end;

	if (trial == NULL) {
		trial_fail("no memory", out);
		return;
	}
	trial->cluster = flows->cluster;
	if (file != NULL && (error = read_file(trial, file, len)) != NULL) {
		trial_fail(error, out);
		finish(trial);
		return;
	}
	RB_FOREACH(end, end_tree, &flows->ends)
		end->made = NULL;
	RB_FOREACH(flow, flow_tree, &flows->all) {
		if (flow->last == 0)
			continue;
		if (ftell(out) > (long)TRIAL_BYTES_MAX ||
		    clock_ms(CLOCK_MONOTONIC) > until ||
		    stand_in_for(trial, flow->ends[EGRESS]) == NULL ||
		    stand_in_for(trial, flow->ends[INGRESS]) == NULL)
			omitted++;
		else
			passing += judge(trial, flow, now, out);
	}
	namespaces = json_object();
	for (size_t i = 0; i < trial->ntried; i++)
		json_object_set_new(namespaces,
		    term_string(trial->tried[i].namespace.name),
		    json_integer((json_int_t)trial->tried[i].flows));
	print_line(
	    json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:o}", "RecordedSeconds",
		(json_int_t)MAX(now - flows->since, 0), "Passing", passing,
		"Uncertain", trial->uncertain, "Omitted", omitted, "Lost",
		(json_int_t)flows->lost, "LostSecondsAgo",
		(json_int_t)(flows->lost > 0 ? MAX(now - flows->lost_at, 0)
					     : 0),
		"Namespaces", namespaces),
	    out);
	finish(trial);
}
