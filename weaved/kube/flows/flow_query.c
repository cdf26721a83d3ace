/*
 * The record names each end of a flow, such as a workload, but policies select
 * pods. So each end has a "stand-in" (evaluator.h), which holds the pods that
 * are evaluated in its place, and the end's description for the answer.
 *
 * The answer has one line of JSON for each listed flow, and then summary().
 * visit_flow() serves two modes:
 *
 *    list     query->dry_run is NULL. list_flow() prints every flow.
 *    dry run  try_flow() prints only the flows that the file would break. The
 *             summary names the refused flows that it would open, and the
 *             workloads that each policy selects.
 */
#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/ctl_policy.h"
#include "weaved/kube/flows/evaluator.h"
#include "weaved/kube/flows/flow_query.h"
#include "weaved/kube/flows/workload.h"
#include "weaved/kube/policy/object.h"
#include "weaved/kube/policy/tiers.h"
#include "weaved/kube/policy/verdict.h"

/* approximate size of a listed flow without its server's name, bytes */
#define FLOW_OVERHEAD 200
#define LIST_ENTRIES_MAX \
	32 /* most entries in the JSON lists Selects and Doubts */

struct query {
	struct flows *flows;
	struct dry_run *dry_run; /* NULL if the flows are only listed */
	struct evaluator evaluator;
	int64_t now;
	uint64_t deadline; /* CLOCK_MONOTONIC, ms */
	FILE *out;
	json_int_t passing, uncertain, omitted; /* numbers of flows */
	/* the file's namespaces, each with its number of flows that pass now */
	json_t *namespaces;
	json_t *uncertain_flows, *from_own_node, *opened;
	size_t bytes; /* approximate length of from_own_node and opened */
};

/*
 * A policy of the file, and what it selects. Either "policy" or "tiered" is
 * set.
 */
struct selection {
	const struct policy *policy;
	const struct tiered *tiered;
	json_t *names; /* its keys are the selected workloads */
};

static json_t *summary(struct query *);

/* Prints the object as one line, and frees it. */
static void
print_line(json_t *object, FILE *out)
{
	json_dumpf(object, out, JSON_COMPACT);
	fputc('\n', out);
	json_decref(object);
}

static bool
past_deadline(const struct query *query)
{
	return clock_ms(CLOCK_MONOTONIC) > query->deadline;
}

/*
 * Returns true if the query is about this namespace's flows. A list is about
 * all.
 */
static bool
affects_namespace(const struct query *query, const char *namespace)
{
	return query->dry_run == NULL || query->dry_run->has_tiers ||
	    json_object_get(query->namespaces, namespace) != NULL;
}

/*
 * Returns true if "network" belongs to another zone than the flow, and is a
 * smaller part of the prefix around the flow's addresses.
 */
static bool
is_other_zone_inside(const struct zones *zones, struct addr_range network,
    const struct flow *flow)
{
	if (!ipaddr_is_set(network.high) ||
	    zone_of(zones, network.high) == flow->is.zone)
		return false;
	return addr_range_prefix_len(network) >
	    addr_range_prefix_len(flow->addr_range) &&
	    addr_range_covers(addr_range_prefix(flow->addr_range), network);
}

/*
 * Describes the addresses at one end of a flow. The member Except lists the
 * other zones inside the prefix, because their addresses are not part of the
 * flow.
 */
static json_t *
show_addresses(
    const struct query *query, const struct flow *flow, bool of_nodes)
{
	const struct zones *zones = &query->flows->zones;
	const bool single =
	    ipaddr_equal(flow->addr_range.low, flow->addr_range.high);
	const bool unlisted = flow->is.zone == ZONE_PODS;
	const char *whose = unlisted ? "unknown pod " : "";
	char text[IPNET_STRLEN], other[IPNET_STRLEN];
	json_t *except = json_array();

	if (single)
		ipaddr_format(flow->addr_range.low, text);
	else
		addr_range_format(flow->addr_range, text);
	for (size_t i = 0; !single && i < ZONE_NETWORKS; i++)
		if (is_other_zone_inside(zones, zones->networks[i], flow))
			json_array_append_new(except,
			    json_string(
				addr_range_format(zones->networks[i], other)));
	if (json_array_size(except) == 0) {
		json_decref(except);
		except = NULL;
	}
	return json_pack("{s:s+, s:s, s:o*, s:o*}", "Name",
	    of_nodes ? "deleted nodes " : whose, text,
	    single ? "Address" : "Network", text, "Except", except, "Unlisted",
	    unlisted ? json_true() : NULL);
}

/* Describes one end of a flow. visit_flow() has made its stand-in. */
static json_t *
show_end(const struct query *query, const struct flow *flow, int side)
{
	const struct stand_in *stand_in = flow->ends[side]->scratch;

	if (flow->ends[side]->kind == END_ADDRESSES &&
	    flow->is.zone != ZONE_ANY)
		return show_addresses(
		    query, flow, flows_is_merged_nodes(stand_in->shown));
	return json_incref(stand_in->shown);
}

static json_t *
show_flow(const struct query *query, const struct flow *flow, bool allowed)
{
	/* clang-format off */
	return json_pack(
	    "{s:o, s:o, s:i, s:o*, s:s, s:b, s:I, s:I, s:b, s:b}",
	    "Client", show_end(query, flow, EGRESS),
	    "Server", show_end(query, flow, INGRESS),
	    "Port", flow->port,
	    "EndPort",
		flow->end_port != flow->port ? json_integer(flow->end_port)
					     : NULL,
	    "Protocol", flow_protocol_name(flow),
	    "IPv6", flow->is.ipv6,
	    "FirstSecondsAgo", (json_int_t)MAX(query->now - flow->first, 0),
	    "SecondsAgo", (json_int_t)MAX(query->now - flow->last, 0),
	    "Passed", flow->is.passed,
	    "Allowed", allowed);
	/* clang-format on */
}

static void
list_flow(struct query *query, const struct flow *flow)
{
	json_t *deciders = json_object();
	const enum outcome outcome =
	    evaluate_present(&query->evaluator, flow, deciders);
	json_t *line = show_flow(query, flow, outcome == OUTCOME_PASSES);
	const char *unknown = NULL;

	if (outcome != OUTCOME_REFUSED_NOW && flow->is.passed)
		query->passing++;
	if (outcome == OUTCOME_UNCERTAIN)
		json_object_set(line, "DependsOnNames", json_true());
	if (flows_is_to_group(query->flows, flow))
		json_object_set(line, "Group", json_true());
	if (evaluator_lacks_namespace(flow))
		unknown = "its namespace was deleted";
	else if (evaluator_lacks_node(&query->evaluator, flow))
		unknown = "its node was deleted";
	else if (outcome == OUTCOME_PASSES &&
	    evaluate_listeners(&query->evaluator, flow))
		unknown =
		    "some pods refuse it, and its listeners are not recorded";
	if (unknown != NULL)
		json_object_set_new(line, "Doubt", json_string(unknown));
	else if (json_object_size(deciders) > 0)
		json_object_set(line, "DecidedBy", deciders);
	if (outcome == OUTCOME_REFUSED_NOW)
		json_object_set_new(line, "Refusers",
		    evaluate_refusers(&query->evaluator, flow));
	json_decref(deciders);
	print_line(line, query->out);
}

/* Counts a passing flow, if the file has a policy of this namespace. */
static void
count_passing(struct query *query, const char *namespace)
{
	json_t *count = json_object_get(query->namespaces, namespace);

	json_integer_set(count, json_integer_value(count) + 1);
}

/* Returns true if what was lost with a deleted object may alter the outcome. */
static bool
depends_on_deleted(const struct evaluator *evaluator, const struct flow *flow,
    enum outcome outcome)
{
	const struct stand_in *client = flow->ends[EGRESS]->scratch;

	if (evaluator_lacks_node(evaluator, flow))
		return true;
	/* A namespace's labels or a node's bridge might have been admitted. */
	return outcome != OUTCOME_PASSES &&
	    (evaluator_lacks_namespace(flow) ||
		flows_is_merged_nodes(client->shown));
}

/*
 * Returns what the dry run does to a flow. In namespaces that the dry run does
 * not affect, a flow passes unless the current policies refuse it, or it may
 * have listeners elsewhere.
 */
static enum outcome
dry_run_outcome(
    const struct query *query, const struct flow *flow, json_t *reasons)
{
	const struct evaluator *evaluator = &query->evaluator;
	enum outcome outcome = OUTCOME_PASSES;

	if (affects_namespace(query, flow->ends[EGRESS]->namespace) ||
	    affects_namespace(query, flow->ends[INGRESS]->namespace)) {
		outcome = evaluate_dry_run(evaluator, flow, reasons);
		if (depends_on_deleted(evaluator, flow, outcome) &&
		    evaluator_may_restrict(evaluator, flow))
			return OUTCOME_UNCERTAIN;
	} else if (evaluate_present(evaluator, flow, NULL) ==
	    OUTCOME_REFUSED_NOW)
		return OUTCOME_REFUSED_NOW;
	if (outcome == OUTCOME_PASSES && evaluate_listeners(evaluator, flow))
		return OUTCOME_UNCERTAIN;
	return outcome;
}

/* Notes a flow that is refused now, if the dry run would let it pass. */
static void
try_refused(struct query *query, const struct flow *flow)
{
	const struct end *client = flow->ends[EGRESS],
			 *server = flow->ends[INGRESS];

	if (!affects_namespace(query, client->namespace) &&
	    !affects_namespace(query, server->namespace))
		return;
	if (!evaluate_opens(&query->evaluator, flow))
		return;
	json_array_append_new(query->opened, show_flow(query, flow, false));
	query->bytes +=
	    strlen(client->shown) + strlen(server->shown) + FLOW_OVERHEAD;
}

/*
 * Evaluates a flow with the dry run's policies, and prints it if they break it.
 */
static void
try_flow(struct query *query, const struct flow *flow)
{
	const char *client = flow->ends[EGRESS]->namespace,
		   *server = flow->ends[INGRESS]->namespace;
	json_t *reasons = json_object(), *line;
	const enum outcome outcome = dry_run_outcome(query, flow, reasons);

	if (outcome != OUTCOME_REFUSED_NOW) {
		query->passing++;
		count_passing(query, server);
		if (strcmp(client, server) != 0)
			count_passing(query, client);
	} else
		try_refused(query, flow);
	if (outcome == OUTCOME_UNCERTAIN &&
	    query->uncertain++ < LIST_ENTRIES_MAX)
		json_array_append_new(
		    query->uncertain_flows, show_flow(query, flow, true));
	if (outcome == OUTCOME_BREAKS || outcome == OUTCOME_BREAKS_SOME) {
		line = show_flow(query, flow, true);
		json_object_set(line, "IsolatedBy", reasons);
		if (outcome == OUTCOME_BREAKS_SOME)
			json_object_set(line, "Partly", json_true());
		print_line(line, query->out);
	}
	json_decref(reasons);
}

/* Returns true if the policy selects the pod, and the list still has room. */
static bool
should_name(const struct selection *selection, const struct pod *pod)
{
	if (json_object_size(selection->names) == LIST_ENTRIES_MAX)
		return false;
	if (selection->tiered != NULL)
		return peers_have(selection->tiered->spec.maybe, pod);
	return selection->policy != NULL &&
	    pod->namespace->name == selection->policy->namespace->name &&
	    (policy_isolates(selection->policy, pod, INGRESS) ||
		policy_isolates(selection->policy, pod, EGRESS));
}

/*
 * Adds the selected workloads of a namespace. Skips further pods of the owner
 * that was added last.
 */
static void
add_running_workloads(struct selection *selection, struct namespace *namespace)
{
	const struct intern *last_owner = NULL;
	struct pod *pod;
	json_t *shown;

	RB_FOREACH(pod, pod_tree, &namespace->pods) {
		if (pod->host_network ||
		    (last_owner != NULL && pod->owner == last_owner) ||
		    !should_name(selection, pod))
			continue;
		last_owner = pod->owner;
		shown = workload_describe(pod);
		json_object_set(selection->names,
		    json_string_value(json_object_get(shown, "Name")),
		    json_true());
		json_decref(shown);
	}
}

/* If no pod of an end runs, its stand-in has only the last recorded pod. */
static bool
has_running_pod(const struct stand_in *stand_in)
{
	return stand_in->pods[0] != &stand_in->last;
}

/* Adds the selected workloads of the record that have no running pod. */
static void
add_ended_workloads(const struct query *query, struct selection *selection)
{
	for (const struct stand_in *stand_in = query->evaluator.stand_ins;
	    stand_in != NULL; stand_in = stand_in->next)
		if (!has_running_pod(stand_in) &&
		    json_object_get(stand_in->shown, "Namespace") != NULL &&
		    should_name(selection, &stand_in->last))
			json_object_set(selection->names,
			    json_string_value(
				json_object_get(stand_in->shown, "Name")),
			    json_true());
}

/* Adds the CronJobs whose next pod is selected, also if they have never run. */
static void
add_cron_jobs(const struct query *query, struct selection *selection)
{
	struct cluster *cluster = query->flows->cluster;
	const json_t *template;
	const char *name;

	json_object_foreach(query->dry_run->cron_jobs, name, template) {
		const char *in = object_name(template, "namespace");
		struct namespace *namespace =
		    in != NULL ? namespace_find(cluster, in) : NULL;
		struct pod pod;

		if (namespace == NULL ||
		    (selection->policy != NULL &&
			selection->policy->namespace->name != namespace->name))
			continue;
		if (pod_parse(cluster, template, &pod)) {
			pod.namespace = namespace;
			if (should_name(selection, &pod))
				json_object_set(
				    selection->names, name, json_true());
		}
		pod_clear(cluster->interns, &pod);
	}
}

/*
 * Names the running and the recorded workloads that a policy selects. "key" is
 * NAMESPACE/NAME for a NetworkPolicy, and only NAME for a cluster policy.
 */
static json_t *
workloads_of_policy(struct query *query, const char *key, const json_t *object)
{
	struct selection selection = {.names = json_object()};
	json_t *list = json_array(), *value;
	struct namespace *namespace;
	struct policy *policy;
	const char *name;

	if ((name = strchr(key, '/')) == NULL) {
		TAILQ_FOREACH(
		    selection.tiered, &query->dry_run->cluster.tiers, entry)
			if (strcmp(selection.tiered->name, key) == 0)
				break;
		RB_FOREACH(namespace, namespace_tree,
		    &query->flows->cluster->namespaces)
			add_running_workloads(&selection, namespace);
	} else {
		namespace = dry_run_namespace(
		    query->dry_run, object_name(object, "namespace"));
		RB_FOREACH(policy, policy_tree, &namespace->policies)
			if (strcmp(policy->name, name + 1) == 0)
				selection.policy = policy;
		add_running_workloads(&selection, namespace);
	}
	add_ended_workloads(query, &selection);
	add_cron_jobs(query, &selection);
	json_object_foreach(selection.names, name, value)
		json_array_append_new(list, json_string(name));
	json_decref(selection.names);
	return list;
}

/* Returns the workloads that each policy of the file selects. */
static json_t *
workloads_of_policies(struct query *query)
{
	json_t *all = json_object();
	const json_t *object;
	const char *key;

	json_object_foreach(query->dry_run->policies, key, object)
		if (past_deadline(query))
			query->omitted++;
		else if (!dry_run_deletes(object))
			json_object_set_new(
			    all, key, workloads_of_policy(query, key, object));
	return all;
}

/* Adds to the summary what the record has lost in the affected namespaces. */
static void
add_losses(const struct query *query, json_t *summary)
{
	json_t *list = json_array(), *loss, *namespaces, *namespace;
	json_int_t sum = 0, least_ago = 0, ago;
	const char *key;
	size_t i;

	json_object_foreach(query->flows->losses, key, loss) {
		bool is_relevant;

		namespaces = json_object_get(loss, "Namespaces");
		is_relevant = json_array_size(namespaces) == 0;
		json_array_foreach(namespaces, i, namespace)
			is_relevant |= affects_namespace(
			    query, json_string_value(namespace));
		if (!is_relevant)
			continue;
		ago = query->now -
		    json_integer_value(json_object_get(loss, "At"));
		ago = MAX(ago, 0);
		least_ago = sum == 0 ? ago : MIN(least_ago, ago);
		sum += json_integer_value(json_object_get(loss, "Lost"));
		json_array_append_new(list,
		    json_pack("{s:O, s:I, s:O, s:O}", "Lost",
			json_object_get(loss, "Lost"), "SecondsAgo", ago, "By",
			json_object_get(loss, "By"), "Namespaces", namespaces));
	}
	json_object_set_new(summary, "Lost", json_integer(sum));
	json_object_set_new(summary, "LostSecondsAgo", json_integer(least_ago));
	json_object_set_new(summary, "Losses", list);
}

/*
 * Returns the members of the summary that only a dry run has. Adds to
 * query->omitted if the deadline passes.
 */
static json_t *
dry_run_summary(struct query *query)
{
	const struct flows *flows = query->flows;
	json_t *selected = workloads_of_policies(query);
	json_int_t waiting = 0;

	for (size_t i = 0; i < flows->nwaiting; i++) {
		const char *namespace =
		    flows_waiting_namespace(flows, &flows->waiting[i]);

		if (namespace != NULL && affects_namespace(query, namespace))
			waiting++;
	}
	return json_pack("{s:O, s:o, s:O, s:I, s:I}", "Opens", query->opened,
	    "Selects", selected, "Doubts", query->uncertain_flows, "Waiting",
	    waiting, "LeftOut", (json_int_t)query->dry_run->left_out);
}

/* Returns the members of the summary that only a list of flows has. */
static json_t *
list_summary(const struct query *query)
{
	const struct addr_range *networks = query->flows->zones.networks;
	json_t *ranges = json_array();
	char text[IPNET_STRLEN];

	for (size_t i = 0; i < POD_NETWORKS; i++)
		if (ipaddr_is_set(networks[i].high))
			json_array_append_new(ranges,
			    json_string(addr_range_format(networks[i], text)));
	return json_pack("{s:O, s:o}", "FromOwnNode", query->from_own_node,
	    "PodRanges", ranges);
}

/*
 * Returns the last line of the answer: the members that both modes have, then
 * those of a dry run or a list.
 */
static json_t *
summary(struct query *query)
{
	/* This comes first, because it can raise query->omitted. */
	json_t *of_mode = query->dry_run != NULL ? dry_run_summary(query)
						 : list_summary(query);
	json_t *line = json_pack("{s:I, s:I, s:I, s:I}", "RecordedSeconds",
	    (json_int_t)MAX(query->now - query->flows->since, 0), "Passing",
	    query->passing, "Uncertain", query->uncertain, "Omitted",
	    query->omitted);

	add_losses(query, line);
	json_object_set(line, "Namespaces", query->namespaces);
	json_object_update(line, of_mode);
	json_decref(of_mode);
	return line;
}

void
flow_query_fail(const char *error, FILE *out)
{
	print_line(json_pack("{s:s}", "Error", error), out);
}

/* Returns true if the answer has used up its room or its time. */
static bool
is_exhausted(const struct query *query)
{
	return (size_t)ftell(query->out) + query->bytes >
	    FLOW_QUERY_BYTES_MAX ||
	    past_deadline(query);
}

/* Gives both ends of the flow a stand-in. Returns false if that fails. */
static bool
make_stand_ins(struct query *query, const struct flow *flow)
{
	struct evaluator *evaluator = &query->evaluator;

	return evaluator_stand_in(evaluator, flow->ends[EGRESS]) != NULL &&
	    evaluator_stand_in(evaluator, flow->ends[INGRESS]) != NULL;
}

/*
 * Lists or evaluates one flow. No policy can refuse a pod's own node, so flows
 * from that node are listed separately.
 */
static void
visit_flow(struct query *query, const struct flow *flow)
{
	if (ctl_is_test_namespace(flow->ends[EGRESS]->namespace) ||
	    ctl_is_test_namespace(flow->ends[INGRESS]->namespace))
		return;
	if (is_exhausted(query) || !make_stand_ins(query, flow)) {
		query->omitted++;
	} else if (flow->is.own_node && flow->ends[EGRESS]->kind == END_NODE) {
		if (query->dry_run != NULL || !flow->is.passed)
			return;
		json_array_append_new(
		    query->from_own_node, show_flow(query, flow, true));
		query->bytes +=
		    strlen(flow->ends[INGRESS]->shown) + FLOW_OVERHEAD;
	} else if (query->dry_run == NULL)
		list_flow(query, flow);
	else if (flow->is.passed)
		try_flow(query, flow);
	else
		try_refused(query, flow);
}

static void
answer(struct flows *flows, struct dry_run *dry_run, int64_t now, FILE *out)
{
	struct query query = {.flows = flows,
	    .dry_run = dry_run,
	    .now = now,
	    .deadline = clock_ms(CLOCK_MONOTONIC) + FLOW_QUERY_MS,
	    .out = out,
	    .namespaces = json_object(),
	    .uncertain_flows = json_array(),
	    .from_own_node = json_array(),
	    .opened = json_array()};
	struct flow *flow;

	for (size_t i = 0; dry_run != NULL && i < dry_run->nnamespaces; i++)
		json_object_set_new(query.namespaces,
		    intern_string(dry_run->namespaces[i].name),
		    json_integer(0));
	if (evaluator_begin(&query.evaluator, flows, dry_run)) {
		RB_FOREACH(flow, flow_tree, &flows->all)
			visit_flow(&query, flow);
		print_line(summary(&query), out);
	} else
		flow_query_fail("no memory", out);
	evaluator_end(&query.evaluator);
	json_decref(query.namespaces);
	json_decref(query.uncertain_flows);
	json_decref(query.from_own_node);
	json_decref(query.opened);
}

void
flow_query_run(
    struct flows *flows, const char *file, size_t len, int64_t now, FILE *out)
{
	struct dry_run *dry_run =
	    file != NULL ? calloc(1, sizeof(*dry_run)) : NULL;
	const char *error = file != NULL ? "no memory" : NULL;

	if (dry_run != NULL)
		error = dry_run_read(dry_run, flows->cluster, file, len);
	if (error != NULL)
		flow_query_fail(error, out);
	else
		answer(flows, dry_run, now, out);
	if (dry_run != NULL)
		dry_run_clear(dry_run);
	free(dry_run);
}
