#include "weaved/kube/flows/deciders.h"
#include "weaved/kube/policy/tiers.h"

#define REASONS_MAX 8 /* most isolating policies named for one side */

/* Names the cluster policy's rule that decided, or returns NULL if none did. */
static json_t *
name_decider(const struct side *side)
{
	const struct decider *last = verdict_decider(side);

	if (last == NULL)
		return NULL;
	return json_sprintf("rule %u of ClusterNetworkPolicy %s",
	    tier_rule(last->rule)->number, last->policy->name);
}

void
deciders_add_rules(
    const struct connection *connection, bool refused, json_t *deciders)
{
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct side side = verdict_side(connection, i);
		json_t *name;

		if (verdict_refuses(side.verdict) != refused)
			continue;
		if ((name = name_decider(&side)) != NULL)
			json_object_set_new(deciders,
			    i == INGRESS ? "Ingress" : "Egress", name);
	}
}

/* Appends the names of the policies that isolate the pod, up to a limit. */
static void
add_isolating(const struct pod *pod, enum direction direction, json_t *names)
{
	struct policy *policy;

	RB_FOREACH(policy, policy_tree, &pod->namespace->policies)
		if (json_array_size(names) < REASONS_MAX &&
		    policy_isolates(policy, pod, direction))
			json_array_append_new(names,
			    json_sprintf("%s/%s",
				intern_string(pod->namespace->name),
				policy->name));
}

void
deciders_add_refusers(const struct connection *connection, json_t *reasons)
{
	for (enum direction i = 0; i < DIRECTIONS; i++) {
		const struct pod *pod = verdict_conn_end(connection, i)->pod;
		const struct side side = verdict_side(connection, i);
		json_t *names;

		if (pod == NULL || !verdict_refuses(side.verdict))
			continue;
		names = json_array();
		if (side.verdict == VERDICT_DENIED)
			json_array_append_new(names, name_decider(&side));
		else
			add_isolating(pod, i, names);
		json_object_set_new(
		    reasons, i == INGRESS ? "Ingress" : "Egress", names);
	}
}

json_t *
deciders_name_domains(const struct decider *rule)
{
	return json_sprintf(
	    "domainNames of ClusterNetworkPolicy %s", rule->policy->name);
}

/* Returns the names of the policies that isolate the pod, or NULL. */
static json_t *
join_isolating(const struct pod *pod, enum direction direction)
{
	json_t *names = json_array(), *joined = NULL, *name, *longer;
	size_t i;

	add_isolating(pod, direction, names);
	json_array_foreach(names, i, name) {
		longer = i == 0
		    ? json_incref(name)
		    : json_sprintf("%s, %s",
			  joined != NULL ? json_string_value(joined) : "",
			  json_string_value(name));
		json_decref(joined);
		joined = longer;
	}
	json_decref(names);
	return joined;
}

json_t *
deciders_name(
    const struct connection *connection, enum direction direction, bool passed)
{
	const struct side side = verdict_side(connection, direction);
	const bool refuses = verdict_refuses(side.verdict);

	if (passed && refuses && side.named.rule != NULL)
		return deciders_name_domains(&side.named);
	if (passed == refuses)
		return NULL;
	if (side.policy != NULL)
		return json_sprintf("%s/%s",
		    intern_string(side.policy->namespace->name),
		    side.policy->name);
	if (side.verdict == VERDICT_REFUSED)
		return join_isolating(
		    verdict_conn_end(connection, direction)->pod, direction);
	return name_decider(&side);
}
