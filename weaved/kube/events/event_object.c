/*
 * The message is for people. The annotation weaved/refusal is for "kubectl
 * weave": it has the JSON of "weavectl policy denied", and what "policy
 * suggest" needs of a flow. The chart's admission policy allows only Events of
 * this form.
 */
#include <netinet/in.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "weaved/kube/events/event_object.h"
#include "weaved/kube/flows/workload.h"

#define MESSAGE_MAX 1024 /* as in events.k8s.io, bytes */
#define NAME_STEM_MAX 200 /* how much of the pod's name the Event's name has */
#define LABELS_BYTES_MAX 2048 /* beyond this, only naming labels are given */

/* What the Event for the pod at "side" has so far. */
struct draft {
	const struct refusal *refusal;
	enum direction side;
	char message[MESSAGE_MAX];
	json_t *details;
};

static const struct side_words {
	const char *name, *end, *isolated_by, *cluster_rules, *refused_by;
	uint8_t flag;
} words[DIRECTIONS] = {
    [EGRESS] = {"Egress", "the client", "ClientIsolatedBy",
	"EgressClusterRules", "RefusedByEgress", CTL_DENIED_BY_EGRESS},
    [INGRESS] = {"Ingress", "the server", "ServerIsolatedBy",
	"IngressClusterRules", "RefusedByIngress", CTL_DENIED_BY_INGRESS},
};

const char *
event_pod_uid(const struct pod *pod, char text[EVENT_UID_STRLEN])
{
	static const uint8_t unknown[sizeof(pod->uid)];
	static const char digits[] = "0123456789abcdef";
	char *at = text;

	if (memcmp(pod->uid, unknown, sizeof(unknown)) != 0)
		for (size_t i = 0; i < sizeof(pod->uid); i++) {
			if (i == 4 || i == 6 || i == 8 || i == 10)
				*at++ = '-';
			*at++ = digits[pod->uid[i] >> 4];
			*at++ = digits[pod->uid[i] & 15];
		}
	*at = '\0';
	return text;
}

__attribute__((format(printf, 2, 3))) static void
say(struct draft *draft, const char *format, ...)
{
	const size_t len = strlen(draft->message);
	va_list ap;

	va_start(ap, format);
	vsnprintf(draft->message + len, MESSAGE_MAX - len, format, ap);
	va_end(ap);
}

/* Returns true if this end is a pod in the namespace of the Event. */
static bool
is_own(const struct draft *draft, enum direction end)
{
	const struct conn_end *ends = draft->refusal->ends;

	return ends[end].pod != NULL &&
	    ends[end].pod->namespace == ends[draft->side].pod->namespace;
}

/* Returns the text of the evaluation's note of this kind, or NULL. */
static const char *
find_note(const struct evaluation *evaluation, enum ctl_note kind)
{
	for (size_t i = 0; i < evaluation->n; i++)
		if (evaluation->rows[i].type == CTL_POLICY_NOTE &&
		    evaluation->rows[i].note.kind == kind)
			return evaluation->rows[i].note.text;
	return NULL;
}

static bool
is_naming_label(const char *key)
{
	for (size_t i = 0; workload_name_labels[i] != NULL; i++)
		if (strcmp(key, workload_name_labels[i]) == 0)
			return true;
	return strcmp(key, "app.kubernetes.io/instance") == 0 ||
	    strcmp(key, "app.kubernetes.io/component") == 0;
}

static json_t *
describe_pod(const struct pod *pod, bool own)
{
	json_t *workload = workload_describe(pod), *value;
	json_t *labels = json_object_get(workload, "Labels");
	const char *key;
	void *next;

	if (own &&
	    json_dumpb(labels, NULL, 0, JSON_COMPACT) <= LABELS_BYTES_MAX)
		return workload;
	json_object_foreach_safe(labels, next, key, value)
	{
		if (!is_naming_label(key))
			json_object_del(labels, key);
	}
	/* Without an owner, the workload may be named by any other label. */
	if (pod->owner == NULL && json_object_size(labels) == 0)
		json_object_set_new(workload, "Name",
		    json_sprintf("%s/%s", intern_string(pod->namespace->name),
			pod->name));
	return workload;
}

/* Describes an end as "weavectl policy flows" does. */
static json_t *
describe_end(const struct draft *draft, enum direction side)
{
	const struct conn_end *end = &draft->refusal->ends[side];
	const struct subnet range = draft->refusal->cluster->range;
	const struct node_addresses *node = end->node;
	char addr[IPADDR_STRLEN];

	if (end->pod != NULL)
		return describe_pod(end->pod, is_own(draft, side));
	/* An ipBlock with a node's address admits the node's bridge, too. */
	ipaddr_format(
	    node != NULL && side == EGRESS ? node->addr : conn_end_address(end),
	    addr);
	if (node != NULL)
		return json_pack("{s:s+, s:s, s:s}", "Name", "node ",
		    intern_string(node->node), "Node",
		    intern_string(node->node), "Address", addr);
	if (range.len != 0 && subnet_contains(range, end->addr))
		return json_pack("{s:s+, s:s, s:b}", "Name", "unknown pod ",
		    addr, "Address", addr, "Unlisted", true);
	return json_pack("{s:s, s:s}", "Name", addr, "Address", addr);
}

/* Names the other end and the port. Only the client learns its DNS name. */
static void
add_connection(struct draft *draft)
{
	const struct evaluation *evaluation = draft->refusal->evaluation;
	const struct ctl_denial *denial = &evaluation->denial;
	const struct conn_end *ends = draft->refusal->ends;
	const enum direction peer = draft->side == EGRESS ? INGRESS : EGRESS;
	const char *protocol = denials_protocol_name(denial->protocol);
	const char *domain = peer == INGRESS && ends[peer].pod == NULL
	    ? find_note(evaluation, CTL_NOTE_NAME)
	    : NULL;
	char addrs[DIRECTIONS][IPADDR_STRLEN];

	for (enum direction i = 0; i < DIRECTIONS; i++)
		ipaddr_format(conn_end_address(&ends[i]), addrs[i]);
	say(draft, "Refused connection %s ", peer == INGRESS ? "to" : "from");
	if (ends[peer].pod != NULL)
		say(draft, "%s (%s)",
		    peer == INGRESS ? denial->server : denial->client,
		    addrs[peer]);
	else if (ends[peer].node != NULL)
		say(draft, "node %s (%s)", intern_string(ends[peer].node->node),
		    addrs[peer]);
	else if (domain != NULL)
		say(draft, "%s (%s)", domain, addrs[peer]);
	else
		say(draft, "%s", addrs[peer]);
	say(draft, "%s port %u/%s.", peer == INGRESS ? "" : " to", denial->port,
	    protocol);
	/* clang-format off */
	draft->details = json_pack(
	    "{s:s, s:s, s:s, s:s, s:s*, s:i, s:s, s:b, s:o, s:o, s:{}}",
	    "Client", denial->client,
	    "ClientAddress", addrs[EGRESS],
	    "Server", denial->server,
	    "ServerAddress", addrs[INGRESS],
	    "ServerName", domain,
	    "Port", (int)denial->port,
	    "Protocol", protocol,
	    "IPv6", ipaddr_is_set(ends[EGRESS].ipv6),
	    "ClientWorkload", describe_end(draft, EGRESS),
	    "ServerWorkload", describe_end(draft, INGRESS),
	    "Refusers");
	/* clang-format on */
}

/*
 * Names the rule or the policies that refuse at an end in the Event's
 * namespace. Returns their kind, for the member Refusers.
 */
static const char *
add_policies(struct draft *draft, enum direction end)
{
	const struct evaluation *evaluation = draft->refusal->evaluation;
	json_t *names = json_array();
	const char *kind = "Limit";

	for (const struct denial_row *row = evaluation->rows;
	    row < evaluation->rows + evaluation->n; row++) {
		const struct ctl_decider *rule = &row->decider;

		if (row->position != (end == INGRESS))
			continue;
		if (row->type == CTL_DECIDER && rule->action == CTL_DENY) {
			say(draft, "denied by rule %u of the cluster policy %s",
			    rule->rule, rule->policy);
			json_object_set_new(draft->details,
			    words[end].cluster_rules,
			    json_pack("[{s:s, s:i, s:s}]", "Action", "Deny",
				"Rule", (int)rule->rule, "Policy",
				rule->policy));
			kind = rule->baseline ? "Baseline" : "Admin";
		} else if (row->type == CTL_POLICY_NOTE &&
		    row->note.kind == CTL_NOTE_ISOLATED) {
			say(draft, "%s%s",
			    json_array_size(names) == 0
				? "no policy admits it; isolated by "
				: ", ",
			    row->note.text);
			json_array_append_new(
			    names, json_string(row->note.text));
			json_object_set(
			    draft->details, words[end].isolated_by, names);
			kind = "NetworkPolicy";
		}
	}
	json_decref(names);
	if (strcmp(kind, "Limit") == 0)
		say(draft, "the namespace's policies exceed a limit of weaved");
	return kind;
}

/*
 * Says why this end refuses, if it does. A packet that the client's egress has
 * dropped tells nothing about a server in another namespace.
 */
static void
add_refuser(struct draft *draft, enum direction end)
{
	const struct evaluation *evaluation = draft->refusal->evaluation;
	const uint8_t refused_by = evaluation->denial.refused_by;
	const bool has_dropped =
	    end == EGRESS || !(refused_by & CTL_DENIED_BY_EGRESS);
	const bool refuses = (refused_by & words[end].flag) &&
	    (has_dropped || is_own(draft, end));
	const char *kind = "OtherNamespace", *dns;

	json_object_set_new(
	    draft->details, words[end].refused_by, json_boolean(refuses));
	if (!refuses)
		return;
	say(draft, " %s of %s: ", words[end].name,
	    end == draft->side ? "this pod" : words[end].end);
	if (is_own(draft, end))
		kind = add_policies(draft, end);
	else
		say(draft, "refused there, in another namespace");
	json_object_set_new(json_object_get(draft->details, "Refusers"),
	    words[end].name, json_string(kind));
	if (end == EGRESS && draft->side == EGRESS &&
	    (dns = find_note(evaluation, CTL_NOTE_DNS)) != NULL) {
		say(draft, "; %s", dns);
		json_object_set_new(draft->details, "DNS", json_string(dns));
	}
	say(draft, ".");
}

json_t *
event_object(const struct refusal *refusal, enum direction side, uint64_t id,
    bool combined)
{
	const struct pod *pod = refusal->ends[side].pod;
	const char *namespace = intern_string(pod->namespace->name);
	struct draft draft = {refusal, side};
	char uid[EVENT_UID_STRLEN], *details;
	json_t *event;

	/* These are the words of Kubernetes' own components. */
	if (combined)
		say(&draft, "(combined from similar events): ");
	add_connection(&draft);
	add_refuser(&draft, EGRESS);
	add_refuser(&draft, INGRESS);
	json_object_set_new(draft.details, "Combined", json_boolean(combined));
	details = json_dumps(draft.details, JSON_COMPACT);
	/* clang-format off */
	event = json_pack(
	    "{s:s, s:s, s:{s:o, s:s, s:{s:s}}, s:{s:s, s:s, s:s, s:s, s:s}, s:s, s:s, s:s, s:{s:s, s:s}}",
	    "apiVersion", "v1",
	    "kind", "Event",
	    "metadata",
		"name", json_sprintf("%.*s.%016llx", NAME_STEM_MAX, pod->name,
		    (unsigned long long)id),
		"namespace", namespace,
		"annotations", "weaved/refusal", details,
	    "involvedObject",
		"apiVersion", "v1",
		"kind", "Pod",
		"namespace", namespace,
		"name", pod->name,
		"uid", event_pod_uid(pod, uid),
	    "type", "Warning",
	    "reason", "RefusedByPolicy",
	    "message", draft.message,
	    "source",
		"component", "weaved",
		"host", intern_string(refusal->cluster->node));
	/* clang-format on */
	free(details);
	json_decref(draft.details);
	return event;
}
