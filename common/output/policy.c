/*
 * Prints the answers of "weavectl policy status", "explain", "denied" and
 * "names", as text and as JSON.
 *
 * "explain" has a CTL_END_VERDICT for each end of one connection, and "denied"
 * has a CTL_DENIAL for each connection. Further rows add details about one end:
 *
 *   CTL_POLICY_ADDRESS  its IPv6 address
 *   CTL_SELECTING       a NetworkPolicy that isolates it
 *   CTL_DECIDER         a matching rule of a cluster policy
 *   CTL_DOMAIN_RULE     a rule with domainNames
 *   CTL_POLICY_NOTE     a sentence, a DNS name or an isolating policy
 *
 * These rows name the end by its "position": 0 and 1 are client and server of
 * the first connection, 2 and 3 those of the second, and so on. In "explain",
 * the field "ingress" (0 or 1) is therefore the position.
 */
#include <netinet/in.h>

#include <jansson.h>
#include <string.h>

#include "common/addr.h"
#include "common/output/policy.h"
#include "common/output/text.h"

#define NO_ADDRESS "0.0.0.0"
#define ENDS 2 /* positions for each connection: the client, then the server */

static json_t *json_clean(const char *);

static const struct {
	const char *word; /* the verdict in JSON */
	const char *sentence;
} verdicts[CTL_VERDICT_MAX] = {
    [CTL_VERDICT_NO_POD] = {"no-pod",
	"allowed, because policies apply only to running pods"},
    [CTL_VERDICT_HOST_NETWORK] = {"host-network",
	"allowed, because the pod uses the network of its node"},
    [CTL_VERDICT_NO_POLICY] = {"no-policy",
	"allowed, because no policy isolates the pod"},
    [CTL_VERDICT_ITSELF] = {"itself",
	"allowed, because the pod talks to itself"},
    [CTL_VERDICT_OWN_NODE] = {"own-node",
	"allowed, because the other end is the pod's own node"},
    [CTL_VERDICT_ADMITTED] = {"admitted", "allowed"},
    [CTL_VERDICT_REFUSED] = {"refused", "refused, because no rule allows it"},
    [CTL_VERDICT_NO_ROOM] = {"no-room",
	"refused, because the policies of the pod's namespace need too much "
	"room on this host"},
    [CTL_VERDICT_DENIED] = {"denied", "refused"},
};

static const struct {
	const char *word; /* the state in JSON */
	const char *sentence;
} states[CTL_NETPOL_STATES] = {
    [CTL_NETPOL_OFF] = {"off", "off"},
    [CTL_NETPOL_READING] = {"reading",
	"weaved is reading the cluster's pods and policies; the previous rules "
	"stay in force meanwhile"},
    [CTL_NETPOL_FORBIDDEN] = {"forbidden",
	"not in force: the API server does not let weaved read pods or "
	"policies; apply the Kubernetes manifest of this weaved version"},
    [CTL_NETPOL_ENFORCED] = {"enforced", "in force"},
    [CTL_NETPOL_REFUSED] = {"refused",
	"the kernel refused the last change, so the rules from before that "
	"change stay in force"},
    [CTL_NETPOL_BYPASSED] = {"bypassed",
	"not in force: packets between pods bypass the firewall rules; "
	"weavectl status says how to correct this"},
    [CTL_NETPOL_INCOMPLETE] = {"incomplete",
	"not all in force: weaved ignores some of the cluster's policies, pods "
	"or namespaces; its log says why"},
    [CTL_NETPOL_NO_ROOM] = {"no-room",
	"in force, except in namespaces whose policies need too much room; "
	"isolated pods there can have no connections"},
    [CTL_NETPOL_UNCONFIRMED] = {"unconfirmed",
	"not confirmed: the last change may not have reached the kernel, and "
	"older rules may apply; see the warnings of weavectl status"},
};

const char *
output_policies_state(const struct ctl_netpol *row)
{
	return row->state < CTL_NETPOL_STATES ? states[row->state].word
					      : "unknown";
}

const char *
output_policies_sentence(
    const struct ctl_netpol *row, char buf[OUTPUT_POLICIES_MAX])
{
	char moment[TEXT_TIME_MAX];
	int len;

	if (row == NULL)
		return "off; the setting expect-npc turns them on";
	len = snprintf(buf, OUTPUT_POLICIES_MAX, "%s",
	    row->state < CTL_NETPOL_STATES ? states[row->state].sentence
					   : "unknown");
	if (row->outdated_since != 0)
		snprintf(buf + len, OUTPUT_POLICIES_MAX - (size_t)len,
		    "; may be outdated: weaved has not been able to read "
		    "changes from the API server since %s",
		    text_time_utc((time_t)row->outdated_since, moment));
	return buf;
}

void
output_policies_text(const struct report *report, FILE *out)
{
	const struct ctl_netpol *row = report->rows[CTL_NETPOL].data;
	char moment[TEXT_TIME_MAX], status[OUTPUT_POLICIES_MAX];
	const struct ctl_tiers *tiers = report->rows[CTL_TIERS].data;
	char refused[TEXT_CLEAN_MAX];

	fprintf(out, "        Service: policy\n         Status: %s\n",
	    output_policies_sentence(row, status));
	if (row == NULL)
		return;
	if (row->closed)
		fprintf(out,
		    "       Warning: new connections of pods are refused until "
		    "the policies are known\n");
	if (row->refused[0] != '\0')
		fprintf(out, "        Refused: %s\n",
		    text_clean(row->refused, refused));
	/* Before everything has been read, these numbers would be too low. */
	if (row->state != CTL_NETPOL_READING && row->policies == 0)
		fprintf(out,
		    "   IsolatedPods: %u on this host\n"
		    "       Policies: 0, in a cluster of %u namespaces\n",
		    row->isolated, row->namespaces);
	else if (row->state != CTL_NETPOL_READING)
		fprintf(out,
		    "   IsolatedPods: %u on this host\n"
		    "       Policies: %u, in a cluster of %u pods and %u "
		    "namespaces\n",
		    row->isolated, row->policies, row->pods, row->namespaces);
	if (tiers != NULL && tiers->admin + tiers->baseline > 0)
		fprintf(out,
		    "ClusterPolicies: %u in the tier Admin, %u in Baseline\n",
		    tiers->admin, tiers->baseline);
	if (row->changed != 0)
		fprintf(out, "     LastChange: %s\n",
		    text_time_utc((time_t)row->changed, moment));
	if (row->errors > 0)
		fprintf(out,
		    "         Errors: %u changes refused by the kernel\n",
		    row->errors);
	if (row->restored > 0)
		fprintf(out,
		    "       Restored: %u times, after another program had "
		    "removed the rules\n",
		    row->restored);
}

/* Returns a list of the names that ", " separates in this text. */
static json_t *
json_names(const char *text)
{
	char clean[TEXT_CLEAN_MAX], *next = clean, *name;
	json_t *list = json_array();

	text_clean(text, clean);
	while ((name = strsep(&next, ", ")) != NULL)
		if (name[0] != '\0')
			json_array_append_new(list, json_string(name));
	return list;
}

json_t *
output_policies_json(const struct report *report)
{
	const struct ctl_netpol *row = report->rows[CTL_NETPOL].data;
	char moment[TEXT_TIME_MAX] = "", outdated[TEXT_TIME_MAX] = "";
	const struct ctl_tiers *tiers = report->rows[CTL_TIERS].data;

	if (row == NULL)
		return json_null();
	if (row->changed != 0)
		text_time_utc((time_t)row->changed, moment);
	if (row->outdated_since != 0)
		text_time_utc((time_t)row->outdated_since, outdated);
	/* clang-format off */
	return json_pack(
	    "{s:s, s:b, s:i, s:i, s:i, s:i, s:s, s:i, s:i, s:I, s:s, s:o, s:o*}",
	    "State", output_policies_state(row),
	    "Closed", row->closed != 0,
	    "IsolatedPods", (int)row->isolated,
	    "Policies", (int)row->policies,
	    "Pods", (int)row->pods,
	    "Namespaces", (int)row->namespaces,
	    "LastChange", moment,
	    "Errors", (int)row->errors,
	    "Restored", (int)row->restored,
	    "BlockedPackets", (json_int_t)row->blocked,
	    "OutdatedSince", outdated,
	    "RefusedNamespaces", json_names(row->refused),
	    "ClusterPolicies",
		tiers == NULL ? NULL : json_pack("{s:i, s:i}",
		    "Admin", (int)tiers->admin,
		    "Baseline", (int)tiers->baseline));
	/* clang-format on */
}

const char *
output_verdict_word(uint32_t verdict)
{
	return verdict < CTL_VERDICT_MAX ? verdicts[verdict].word : "refused";
}

bool
output_verdict_refuses(uint32_t verdict)
{
	return verdict == CTL_VERDICT_REFUSED ||
	    verdict == CTL_VERDICT_NO_ROOM || verdict == CTL_VERDICT_DENIED ||
	    verdict >= CTL_VERDICT_MAX;
}

/* Returns true if neither end refuses the connection. */
static bool
is_allowed(const struct report *report)
{
	const struct ctl_end_verdict *row;

	REPORT_FOREACH(row, report, CTL_END_VERDICT)
		if (output_verdict_refuses(row->verdict))
			return false;
	return true;
}

/* Writes an end's IPv6 address if the report has one, otherwise "ipv4". */
static const char *
address_of(const struct report *report, uint32_t position, uint32_t ipv4,
    char buf[IPADDR_STRLEN])
{
	const struct ctl_policy_address *row;
	struct ipaddr addr;

	REPORT_FOREACH(row, report, CTL_POLICY_ADDRESS)
		if (row->position == position) {
			memcpy(addr.bytes, row->addr, sizeof(addr.bytes));
			return ipaddr_format(addr, buf);
		}
	return ipv4_format(ipv4, buf);
}

/* Writes "NAMESPACE/NAME (ADDRESS)" for a pod, otherwise only the address. */
static void
describe_end(const struct report *report, const struct ctl_end_verdict *row,
    char *text, size_t size)
{
	char addr[IPADDR_STRLEN], clean[TEXT_CLEAN_MAX];

	address_of(report, row->ingress, row->addr, addr);
	text_clean(row->object, clean);
	/* Without policies, the address of another node's pod is unknown. */
	if (strcmp(addr, NO_ADDRESS) == 0 &&
	    row->verdict != CTL_VERDICT_NO_POLICY && strchr(clean, '/') != NULL)
		snprintf(text, size, "%s (no address yet)", clean);
	else if (strcmp(addr, NO_ADDRESS) == 0 || strcmp(addr, clean) == 0)
		snprintf(text, size, "%s", clean);
	else
		snprintf(text, size, "%s (%s)", clean, addr);
}

/* Prints the NetworkPolicies that isolate this end. */
static void
print_selecting(const struct report *report,
    const struct ctl_end_verdict *verdict, FILE *out)
{
	const struct ctl_selecting *row;
	char clean[TEXT_CLEAN_MAX];
	bool any = false;

	REPORT_FOREACH(row, report, CTL_SELECTING) {
		if (row->ingress != verdict->ingress)
			continue;
		fprintf(out, "%s%s", any ? ", " : "    isolated by ",
		    text_clean(row->policy, clean));
		any = true;
	}
	if (any)
		fputc('\n', out);
}

/* Names a rule of a cluster policy, without ending the line. */
static void
print_decider(const struct ctl_decider *row, FILE *out)
{
	char clean[TEXT_CLEAN_MAX];

	fprintf(out, "%s rule %u", row->position % ENDS ? "ingress" : "egress",
	    row->rule);
	if (row->name[0] != '\0')
		fprintf(out, " (%s)", text_clean(row->name, clean));
	fprintf(out, " of the cluster policy %s, tier %s%s",
	    text_clean(row->policy, clean),
	    row->baseline ? "Baseline" : "Admin",
	    row->uncertain ? ", because the rule or labels are not understood"
			   : "");
}

/*
 * Prints the rule with domainNames if the verdict depends
 * on whether DNS has given the address ("uncertain").
 */
static void
print_domain_rule(const struct report *report, uint32_t position, FILE *out)
{
	const struct ctl_decider *row;
	char clean[TEXT_CLEAN_MAX];

	REPORT_FOREACH(row, report, CTL_DOMAIN_RULE)
		if (row->position == position && row->uncertain)
			fprintf(out,
			    "    but allowed while DNS gives this address for the domainNames "
			    "of the cluster policy %s; ask with the server's name\n",
			    text_clean(row->policy, clean));
}

/*
 * Returns the rule with domainNames for this end of a connection, or NULL. For
 * "position", see struct ctl_policy_address.
 */
static json_t *
json_domain_rule(const struct report *report, uint32_t position)
{
	const struct ctl_decider *row;

	REPORT_FOREACH(row, report, CTL_DOMAIN_RULE)
		if (row->position == position)
			return json_pack("{s:o, s:i, s:b}", "Policy",
			    json_clean(row->policy), "Rule", (int)row->rule,
			    "InDoubt", row->uncertain);
	return NULL;
}

/* Returns the first note of this kind, or NULL. */
static const char *
note_of(const struct report *report, uint32_t position, enum ctl_note kind,
    char clean[TEXT_CLEAN_MAX])
{
	const struct ctl_policy_note *row;

	REPORT_FOREACH(row, report, CTL_POLICY_NOTE)
		if (row->position == position && row->kind == kind)
			return text_clean(row->text, clean);
	return NULL;
}

static void
print_notes(const struct report *report, uint32_t position, enum ctl_note kind,
    const char *before, FILE *out)
{
	const struct ctl_policy_note *row;
	char clean[TEXT_CLEAN_MAX];

	REPORT_FOREACH(row, report, CTL_POLICY_NOTE)
		if (row->position == position && row->kind == kind)
			fprintf(out, "    %s%s\n", before,
			    text_clean(row->text, clean));
}

static json_t *
json_note(const struct report *report, uint32_t position, enum ctl_note kind)
{
	char clean[TEXT_CLEAN_MAX];

	return note_of(report, position, kind, clean) != NULL
	    ? json_string(clean)
	    : NULL;
}

/* Returns the NetworkPolicies that isolate this end, or NULL. */
static json_t *
json_isolating(const struct report *report, uint32_t position)
{
	const struct ctl_policy_note *row;
	json_t *list = NULL;

	REPORT_FOREACH(row, report, CTL_POLICY_NOTE) {
		if (row->position != position || row->kind != CTL_NOTE_ISOLATED)
			continue;
		if (list == NULL)
			list = json_array();
		json_array_append_new(list, json_clean(row->text));
	}
	return list;
}

/* Prints the line with one end's verdict, and the rule that has decided. */
static void
print_verdict(
    const struct report *report, const struct ctl_end_verdict *row, FILE *out)
{
	char end[TEXT_CLEAN_MAX + 64], clean[TEXT_CLEAN_MAX];
	const struct ctl_decider *decider;
	bool has_decider = false;

	describe_end(report, row, end, sizeof(end));
	fprintf(out, "  %s %s: ", row->ingress ? "to" : "from", end);
	if (note_of(report, row->ingress, CTL_NOTE_GROUP, clean) != NULL) {
		fprintf(out, "%s\n", clean);
		return;
	}
	if (row->verdict < CTL_VERDICT_MAX)
		fputs(verdicts[row->verdict].sentence, out);
	/* The address may be a service's; weaved knows only pods. */
	if (row->verdict == CTL_VERDICT_NO_POD && row->ingress &&
	    report->rows[CTL_DOMAIN_RULE].count == 0)
		fputs("; for a service, name one of its pods", out);
	REPORT_FOREACH(decider, report, CTL_DECIDER)
		if (decider->position == row->ingress &&
		    decider->action != CTL_PASS) {
			fputs(" by ", out);
			print_decider(decider, out);
			has_decider = true;
		}
	if (row->rule != 0 && !has_decider)
		fprintf(out, " by %s rule %u of %s",
		    row->ingress ? "ingress" : "egress", row->rule,
		    text_clean(row->policy, clean));
	fputc('\n', out);
}

void
output_verdicts_text(const struct report *report, FILE *out)
{
	const struct ctl_decider *decider;
	const struct ctl_end_verdict *row;

	fprintf(out, "%s\n", is_allowed(report) ? "allowed" : "refused");
	REPORT_FOREACH(row, report, CTL_END_VERDICT) {
		print_verdict(report, row, out);
		REPORT_FOREACH(decider, report, CTL_DECIDER)
			if (decider->position == row->ingress &&
			    decider->action == CTL_PASS) {
				fputs("    passed on by ", out);
				print_decider(decider, out);
				fputc('\n', out);
			}
		print_selecting(report, row, out);
		print_domain_rule(report, row->ingress, out);
		print_notes(report, row->ingress, CTL_NOTE_DNS, "", out);
		print_notes(report, row->ingress, CTL_NOTE_FAMILY, "", out);
		/* The client is a pod (NAMESPACE/NAME) without an address. */
		if (!row->ingress && row->addr == 0 &&
		    strchr(row->object, '/') != NULL && !is_allowed(report))
			fputs(
			    "    no selector admits the pod until the kubelet reports "
			    "its address, which is after its postStart hooks\n",
			    out);
	}
}

static json_t *
json_clean(const char *text)
{
	char clean[TEXT_CLEAN_MAX];

	return json_string(text_clean(text, clean));
}

static const char *
action_name(uint32_t action)
{
	if (action == CTL_ACCEPT)
		return "Accept";
	return action == CTL_PASS ? "Pass" : "Deny";
}

/*
 * Returns the cluster policy rules that match at this end of a connection, or
 * NULL.
 */
static json_t *
json_deciders(const struct report *report, uint32_t position)
{
	const struct ctl_decider *row;
	json_t *list = NULL;

	REPORT_FOREACH(row, report, CTL_DECIDER) {
		if (row->position != position)
			continue;
		if (list == NULL)
			list = json_array();
		/* clang-format off */
		json_array_append_new(list,
		    json_pack("{s:o, s:s, s:i, s:o, s:s, s:b}",
			"Policy", json_clean(row->policy),
			"Tier", row->baseline ? "Baseline" : "Admin",
			"Rule", (int)row->rule,
			"Name", json_clean(row->name),
			"Action", action_name(row->action),
			"InDoubt", row->uncertain));
		/* clang-format on */
	}
	return list;
}

static json_t *
json_verdict(const struct report *report, const struct ctl_end_verdict *verdict)
{
	json_t *selecting = json_array();
	const struct ctl_selecting *row;
	char addr[IPADDR_STRLEN];

	address_of(report, verdict->ingress, verdict->addr, addr);
	REPORT_FOREACH(row, report, CTL_SELECTING)
		if (row->ingress == verdict->ingress)
			json_array_append_new(
			    selecting, json_clean(row->policy));
	/* clang-format off */
	return json_pack(
	    "{s:o, s:s, s:s, s:o, s:i, s:o, s:o*, s:o*, s:o*, s:o*, s:o*}",
	    "Name", json_clean(verdict->object),
	    "Address", strcmp(addr, NO_ADDRESS) == 0 ? "" : addr,
	    "Verdict", output_verdict_word(verdict->verdict),
	    "Policy", json_clean(verdict->policy),
	    "Rule", (int)verdict->rule,
	    "IsolatedBy", selecting,
	    "ClusterRules", json_deciders(report, verdict->ingress),
	    "DomainRule", json_domain_rule(report, verdict->ingress),
	    "DNS", json_note(report, verdict->ingress, CTL_NOTE_DNS),
	    "Group", json_note(report, verdict->ingress, CTL_NOTE_GROUP),
	    "OtherFamily",
		json_note(report, verdict->ingress, CTL_NOTE_FAMILY));
	/* clang-format on */
}

json_t *
output_verdicts_json(const struct report *report)
{
	json_t *root = json_pack("{s:b}", "Allowed", is_allowed(report));
	const struct ctl_end_verdict *row;

	REPORT_FOREACH(row, report, CTL_END_VERDICT)
		json_object_set_new(root, row->ingress ? "Server" : "Client",
		    json_verdict(report, row));
	return root;
}

static const char *
protocol_name(uint8_t protocol)
{
	switch (protocol) {
	case IPPROTO_TCP:
		return "tcp";
	case IPPROTO_UDP:
		return "udp";
	case IPPROTO_SCTP:
		return "sctp";
	default:
		return "other";
	}
}

/*
 * Says which side's policies refused the connection. The policies may have
 * changed before weaved evaluated it, so perhaps neither side refuses it.
 */
static const char *
refusing_side_text(const struct ctl_denial *row)
{
	const bool egress = (row->refused_by & CTL_DENIED_BY_EGRESS) != 0;
	const bool ingress = (row->refused_by & CTL_DENIED_BY_INGRESS) != 0;

	if (egress && ingress)
		return "egress policies of the client and ingress policies of the server";
	if (egress)
		return "egress policies of the client";
	if (ingress)
		return "ingress policies of the server";
	return "policies that have changed since";
}

/* Returns since when the list of refusals is complete, or NULL if unknown. */
static const char *
complete_since(const struct report *report, char buf[TEXT_TIME_MAX])
{
	const struct ctl_denied_period *row =
	    report->rows[CTL_DENIED_PERIOD].data;

	return row != NULL ? text_time_utc(report->now - row->seconds, buf)
			   : NULL;
}

void
output_denials_text(const struct report *report, FILE *out)
{
	char client[TEXT_CLEAN_MAX], server[TEXT_CLEAN_MAX], age[TEXT_AGE_MAX];
	char since[TEXT_TIME_MAX];
	const struct ctl_decider *decider;
	const struct ctl_denial *row;
	uint32_t at_client = 0; /* position of the client */

	REPORT_FOREACH(row, report, CTL_DENIAL) {
		const bool ipv6 = strchr(row->server, ':') != NULL;
		const uint32_t at_server = at_client + 1;

		fprintf(out,
		    "%s to %s%s%s:%u/%s: %llu packet%s, the last %s ago, refused "
		    "by %s\n",
		    text_clean(row->client, client), ipv6 ? "[" : "",
		    text_clean(row->server, server), ipv6 ? "]" : "", row->port,
		    protocol_name(row->protocol),
		    (unsigned long long)row->packets,
		    row->packets == 1 ? "" : "s", text_age(row->ago, age),
		    refusing_side_text(row));
		REPORT_FOREACH(decider, report, CTL_DECIDER)
			if ((decider->position == at_client ||
				decider->position == at_server) &&
			    decider->action == CTL_DENY) {
				fputs("    denied by ", out);
				print_decider(decider, out);
				fputc('\n', out);
			}
		print_notes(report, at_client, CTL_NOTE_ISOLATED,
		    "the client is isolated by ", out);
		print_notes(report, at_server, CTL_NOTE_ISOLATED,
		    "the server is isolated by ", out);
		print_notes(report, at_server, CTL_NOTE_NAME,
		    "the client looked up ", out);
		print_notes(report, at_client, CTL_NOTE_DNS, "", out);
		at_client += ENDS;
	}
	if (complete_since(report, since) != NULL)
		fprintf(out, "The list is complete since %s.\n", since);
}

json_t *
output_denials_json(const struct report *report)
{
	char client[IPADDR_STRLEN], server[IPADDR_STRLEN];
	const struct ctl_denial *row;
	json_t *rows = json_array();
	uint32_t at_client = 0; /* position of the client */

	REPORT_FOREACH(row, report, CTL_DENIAL) {
		const uint32_t at_server = at_client + 1;

		address_of(report, at_client, row->client_addr, client);
		address_of(report, at_server, row->server_addr, server);
		/* clang-format off */
		json_array_append_new(rows,
		    json_pack(
			"{s:o, s:s, s:o, s:s, s:i, s:s, s:I, s:i, s:b, s:b, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*}",
			"Client", json_clean(row->client),
			"ClientAddress", client,
			"Server", json_clean(row->server),
			"ServerAddress", server,
			"Port", (int)row->port,
			"Protocol", protocol_name(row->protocol),
			"Packets", (json_int_t)row->packets,
			"SecondsAgo", (int)row->ago,
			"RefusedByEgress",
			    row->refused_by & CTL_DENIED_BY_EGRESS,
			"RefusedByIngress",
			    row->refused_by & CTL_DENIED_BY_INGRESS,
			"EgressClusterRules", json_deciders(report, at_client),
			"IngressClusterRules", json_deciders(report, at_server),
			"DomainRule", json_domain_rule(report, at_client),
			"ServerName",
			    json_note(report, at_server, CTL_NOTE_NAME),
			"DNS", json_note(report, at_client, CTL_NOTE_DNS),
			"ClientIsolatedBy", json_isolating(report, at_client),
			"ServerIsolatedBy", json_isolating(report, at_server)));
		/* clang-format on */
		at_client += ENDS;
	}
	return rows;
}

json_t *
output_denials_period_json(const struct report *report)
{
	char since[TEXT_TIME_MAX];

	return json_pack("{s:s?, s:o}", "Since", complete_since(report, since),
	    "Refusals", output_denials_json(report));
}

void
output_answers_text(const struct report *report, FILE *out)
{
	char name[TEXT_CLEAN_MAX], client[TEXT_CLEAN_MAX], text[IPADDR_STRLEN];
	const struct ctl_answer *row;
	struct ipaddr addr;

	REPORT_FOREACH(row, report, CTL_ANSWER) {
		memcpy(addr.bytes, row->addr, sizeof(addr.bytes));
		fprintf(out, "%s %s for %s, %u s left%s\n",
		    text_clean(row->name, name), ipaddr_format(addr, text),
		    text_clean(row->client, client), row->left,
		    row->matched ? "" : ", in no domainNames");
	}
}

json_t *
output_answers_json(const struct report *report)
{
	const struct ctl_answer *row;
	json_t *rows = json_array();
	char text[IPADDR_STRLEN];
	struct ipaddr addr;

	REPORT_FOREACH(row, report, CTL_ANSWER) {
		memcpy(addr.bytes, row->addr, sizeof(addr.bytes));
		json_array_append_new(rows,
		    json_pack("{s:o, s:s, s:o, s:I, s:b}", "Name",
			json_clean(row->name), "Address",
			ipaddr_format(addr, text), "Client",
			json_clean(row->client), "SecondsLeft",
			(json_int_t)row->left, "Matched", row->matched != 0));
	}
	return rows;
}
