/*
 * "weavectl policy flows" lists recorded flows; "weavectl policy try" is a dry
 * run of policies against them. The daemon evaluates the flows and answers in
 * JSON, so this file only filters and formats that answer. Its main members are
 * (weavectl(8) has all):
 *
 *   Flows           all flows; for "try", those that would be refused
 *   Lost, Losses    packets or connections that were not recorded: sum and list
 *   Omitted         number of flows that the answer leaves out
 *
 * and for "try":
 *
 *   Opens           flows that are refused now, and would pass
 *   Selects         for each policy, the workloads that it selects
 *   Passing         number of flows that pass now
 *   Namespaces      the same, for each policy's namespace
 *   Waiting         number of connections whose pods are not listed yet
 *   Uncertain       number of flows without a sure verdict
 *   Doubts          the first of those flows
 *   LeftOut         number of objects in the file that are no policies
 */
#include <sys/param.h>

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "common/ctl_flows.h"
#include "common/output/text.h"
#include "weavectl/command.h"

#define ANSWER_MS 30000 /* timeout of a request */
#define PORT_TEXT_MAX 32
#define PORT_WIDTH_MIN 11 /* of the column PORT */
#define RULE_PREFIX "rule " /* a cluster policy's Deny is "rule N of ..." */
#define NAMES_SHOWN 8 /* maximum number of workloads listed per policy */
/* exit statuses of "policy try" */
#define EXIT_WOULD_REFUSE 1
#define EXIT_UNCERTAIN 2

static const char *
take_text(void *file, uint32_t type, const void *row, size_t len)
{
	if (type == CTL_FLOWS_TEXT)
		fputs(((const struct ctl_flows_text *)row)->text, file);
	return NULL;
}

/*
 * The answer has one JSON object per line: the flows, and last a summary.
 * Returns the summary, with the flows added as its member "Flows".
 */
static json_t *
parse_answer(char *text)
{
	json_t *flows = json_array(), *last = json_object();
	bool has_line = false;
	const char *line;

	while ((line = strsep(&text, "\n")) != NULL && *line != '\0') {
		/* Another line follows "last", so "last" is not the summary. */
		if (has_line)
			json_array_append_new(flows, last);
		else
			json_decref(last);
		has_line = true;
		last = json_loads(line, 0, NULL);
		if (last == NULL)
			break;
	}
	if (json_object_set_new(last, "Flows", flows) == 0)
		return last;
	json_decref(last);
	return json_pack("{s:s}", "Error", "weaved sent a malformed answer");
}

/* Returns the parsed answer, or NULL. Sets "why" if the request has failed. */
static json_t *
fetch_answer(struct call *call, const struct ctl_flows *request, char *why)
{
	json_t *answer = NULL;
	char *text = NULL;
	size_t len;
	FILE *file = open_memstream(&text, &len);
	int result;

	if (file == NULL)
		return NULL;
	result = ctlclient_query(call->link, CTL_FLOWS, request,
	    sizeof(*request), take_text, file, why);
	if (fclose(file) == 0 && result == 0)
		answer = parse_answer(text);
	free(text);
	return answer;
}

/* Sends a request. On failure, prints an error and returns NULL. */
static json_t *
query_flows(struct call *call, const struct ctl_flows *request)
{
	char why[CTLCLIENT_ERROR_MAX] = "no memory", clean[TEXT_CLEAN_MAX];
	const char *error = why;
	json_t *answer;

	if (call_connect(call, ANSWER_MS) == NULL)
		return NULL;
	answer = fetch_answer(call, request, why);
	if (answer != NULL)
		error = json_string_value(json_object_get(answer, "Error"));
	if (error == NULL)
		return answer;
	print_error("%s", text_clean(error, clean));
	json_decref(answer);
	return NULL;
}

static json_int_t
member_int(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

/*
 * Returns a string member, sanitized for printing, or "" if it is missing. For
 * a member that is an object, such as "Client", returns its "Name".
 */
static const char *
member_text(const json_t *object, const char *key, char buf[TEXT_CLEAN_MAX])
{
	const json_t *value = json_object_get(object, key);
	const char *text = json_string_value(
	    json_is_object(value) ? json_object_get(value, "Name") : value);

	return text_clean(text != NULL ? text : "", buf);
}

static bool
is_in_namespace(const json_t *workload, const char *namespace)
{
	char text[TEXT_CLEAN_MAX];

	return strcmp(member_text(workload, "Namespace", text), namespace) == 0;
}

/*
 * Returns true if a flow, or an entry of "Losses", concerns the namespace. Only
 * a loss has "Namespaces"; if that is empty, it may concern any. So may a
 * flow to a group.
 */
static bool
concerns_namespace(const json_t *flow, const char *namespace)
{
	const json_t *namespaces = json_object_get(flow, "Namespaces"), *one;
	size_t i;

	json_array_foreach(namespaces, i, one)
		if (json_is_string(one) &&
		    strcmp(json_string_value(one), namespace) == 0)
			return true;
	if (namespaces != NULL)
		return json_array_size(namespaces) == 0;
	return json_is_true(json_object_get(flow, "Group")) ||
	    is_in_namespace(json_object_get(flow, "Client"), namespace) ||
	    is_in_namespace(json_object_get(flow, "Server"), namespace);
}

/*
 * Removes from a list of the answer what is older than "seconds", or concerns
 * only other namespaces, unless "namespace" is NULL. Subtracts removed losses
 * from the total "Lost".
 */
static void
filter_list(
    json_t *answer, const char *key, const char *namespace, uint64_t seconds)
{
	json_t *kept = json_array(), *item;
	json_int_t lost = member_int(answer, "Lost");
	size_t i;

	json_array_foreach(json_object_get(answer, key), i, item)
		if ((uint64_t)member_int(item, "SecondsAgo") <= seconds &&
		    (namespace == NULL || concerns_namespace(item, namespace)))
			json_array_append(kept, item);
		else
			lost -= member_int(item, "Lost");
	json_object_set_new(answer, key, kept);
	json_object_set_new(answer, "Lost", json_integer(lost));
}

static const char *
port_of(const json_t *flow, char buf[PORT_TEXT_MAX])
{
	char protocol[TEXT_CLEAN_MAX], end[16] = "";

	if (member_int(flow, "EndPort") != 0)
		snprintf(end, sizeof(end), "-%u",
		    (unsigned)member_int(flow, "EndPort"));
	snprintf(buf, PORT_TEXT_MAX, "%u%s/%.4s%s",
	    (unsigned)member_int(flow, "Port"), end,
	    member_text(flow, "Protocol", protocol),
	    json_is_true(json_object_get(flow, "IPv6")) ? "6" : "");
	return buf;
}

static void
print_flow(const json_t *flow, FILE *out)
{
	char client[TEXT_CLEAN_MAX], server[TEXT_CLEAN_MAX],
	    port[PORT_TEXT_MAX];

	fprintf(out, "%s to %s:%s", member_text(flow, "Client", client),
	    member_text(flow, "Server", server), port_of(flow, port));
}

/* Prints the deciding rules at the end of a flow's line. */
static void
print_deciding_rules(const json_t *deciders, const char *before)
{
	char text[TEXT_CLEAN_MAX];

	if (*member_text(deciders, "Egress", text) != '\0') {
		printf("%segress %s", before, text);
		before = " and ";
	}
	if (*member_text(deciders, "Ingress", text) != '\0')
		printf("%singress %s", before, text);
	putchar('\n');
}

static const char *
verdict_of(const json_t *flow)
{
	if (json_object_get(flow, "Doubt") != NULL)
		return "cannot tell: ";
	if (json_is_true(json_object_get(flow, "DependsOnNames")))
		return "depends";
	return json_is_true(json_object_get(flow, "Allowed")) ? "allowed"
							      : "refused";
}

static void
print_table(const json_t *flows)
{
	char client[TEXT_CLEAN_MAX], server[TEXT_CLEAN_MAX],
	    port[PORT_TEXT_MAX], age[TEXT_AGE_MAX], unknown[TEXT_CLEAN_MAX];
	int client_width = strlen("CLIENT"), server_width = strlen("SERVER");
	int port_width = PORT_WIDTH_MIN;
	const json_t *flow;
	size_t i;

	json_array_foreach(flows, i, flow) {
		client_width = MAX(client_width,
		    (int)strlen(member_text(flow, "Client", client)));
		server_width = MAX(server_width,
		    (int)strlen(member_text(flow, "Server", server)));
		port_width = MAX(port_width, (int)strlen(port_of(flow, port)));
	}
	printf("%-*s  %-*s  %-*s  %-10s  NOW\n", client_width, "CLIENT",
	    server_width, "SERVER", port_width, "PORT", "LAST");
	json_array_foreach(flows, i, flow) {
		const bool depends =
		    json_is_true(json_object_get(flow, "DependsOnNames"));

		text_age((uint64_t)member_int(flow, "SecondsAgo"), age);
		strlcat(age, " ago", sizeof(age));
		printf("%-*s  %-*s  %-*s  %-10s  %s%s", client_width,
		    member_text(flow, "Client", client), server_width,
		    member_text(flow, "Server", server), port_width,
		    port_of(flow, port), age, verdict_of(flow),
		    member_text(flow, "Doubt", unknown));
		print_deciding_rules(json_object_get(flow, "DecidedBy"),
		    depends ? " on " : " by ");
	}
}

/* Names each workload that has caused losses, once. */
static void
print_culprits(const json_t *losses, FILE *out)
{
	json_t *printed = json_object();
	char by[TEXT_CLEAN_MAX];
	const json_t *loss;
	size_t i;

	json_array_foreach(losses, i, loss) {
		if (*member_text(loss, "By", by) == '\0' ||
		    json_object_get(printed, by) != NULL)
			continue;
		fprintf(out, "; %s has too many flows", by);
		json_object_set(printed, by, json_true());
	}
	json_decref(printed);
}

/* Reports flows that were lost or omitted. Returns true if there are any. */
static bool
print_losses(const json_t *answer, const char *prefix, FILE *out)
{
	char age[TEXT_AGE_MAX];

	if (member_int(answer, "Lost") > 0) {
		fprintf(out,
		    "%s%lld packets or connections were not recorded, the last %s ago",
		    prefix, (long long)member_int(answer, "Lost"),
		    text_age(
			(uint64_t)member_int(answer, "LostSecondsAgo"), age));
		print_culprits(json_object_get(answer, "Losses"), out);
		fputc('\n', out);
	}
	if (member_int(answer, "Omitted") > 0)
		fprintf(out,
		    "%s%lld %s left out, because the answer was too large or too slow\n",
		    prefix, (long long)member_int(answer, "Omitted"),
		    member_int(answer, "Omitted") == 1 ? "flow was"
						       : "flows were");
	return member_int(answer, "Lost") > 0 ||
	    member_int(answer, "Omitted") > 0;
}

int
flows_show(struct call *call)
{
	const struct ctl_flows request = {CTL_FLOWS_LIST};
	const char *namespace = call->options[OPTION_NAMESPACE];
	char age[TEXT_AGE_MAX];
	uint64_t seconds = UINT64_MAX;
	json_t *answer;

	if (!policy_read_since(call, &seconds))
		return EXIT_USAGE;
	if ((answer = query_flows(call, &request)) == NULL)
		return EXIT_FAILED;
	filter_list(answer, "Flows", namespace, seconds);
	filter_list(answer, "FromOwnNode", namespace, seconds);
	filter_list(answer, "Losses", namespace, seconds);
	json_object_del(answer, "Namespaces");
	json_object_del(answer, "Passing");
	json_object_del(answer, "Uncertain");
	if (call->json) {
		json_dumpf(answer, stdout, JSON_INDENT(2));
		putchar('\n');
	} else {
		print_table(json_object_get(answer, "Flows"));
		printf("Recorded for %s.\n",
		    text_age(
			(uint64_t)member_int(answer, "RecordedSeconds"), age));
		print_losses(answer, "incomplete: ", stdout);
	}
	json_decref(answer);
	return EXIT_DONE;
}

/*
 * Sends the file to weaved in parts; weavectl does not parse it. Returns the
 * answer to the last part, which is the result of the dry run. On failure,
 * prints an error and returns NULL.
 */
static json_t *
send_file(struct call *call, const char *path)
{
	struct ctl_flows request = {CTL_FLOWS_PART, arc4random()};
	FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
	json_t *answer = NULL;

	while (file != NULL && request.action == CTL_FLOWS_PART) {
		request.offset += request.len;
		request.len = (uint32_t)fread(
		    request.data, 1, sizeof(request.data), file);
		if (ferror(file))
			break;
		if (feof(file))
			request.action = CTL_FLOWS_TRY;
		json_decref(answer);
		if ((answer = query_flows(call, &request)) == NULL)
			break;
	}
	if (file == NULL || ferror(file)) {
		print_error("cannot read %.256s: %s", path, strerror(errno));
		json_decref(answer);
		answer = NULL;
	}
	if (file != NULL)
		fclose(file);
	return answer;
}

/* Prints a flow that would be refused, and the policies that cause that. */
static void
print_refusal(const json_t *flow)
{
	char text[TEXT_CLEAN_MAX], age[TEXT_AGE_MAX];
	const json_t *names, *name;
	const char *side, *first;
	size_t i;

	printf("would refuse  ");
	print_flow(flow, stdout);
	printf(", last seen %s ago%s\n",
	    text_age((uint64_t)member_int(flow, "SecondsAgo"), age),
	    json_is_true(json_object_get(flow, "Partly"))
		? ", for some of its pods, ports or addresses"
		: "");
	json_object_foreach(json_object_get(flow, "IsolatedBy"), side, names) {
		const char *direction =
		    strcmp(side, "Egress") == 0 ? "egress" : "ingress";

		first = json_string_value(json_array_get(names, 0));
		if (first != NULL &&
		    strncmp(first, RULE_PREFIX, strlen(RULE_PREFIX)) == 0) {
			printf("%14sdenied by %s %s\n", "", direction,
			    text_clean(first, text));
			continue;
		}
		printf("%14sno %s rule allows it", "", direction);
		json_array_foreach(names, i, name)
			if (json_is_string(name))
				printf("%s%s", i == 0 ? "; isolated by " : ", ",
				    text_clean(json_string_value(name), text));
		putchar('\n');
	}
}

/*
 * Prints which workloads each policy selects or, with "only_empty", just the
 * policies that select none. Returns true if a policy selects none.
 */
static bool
print_selects(json_t *answer, bool only_empty, FILE *out)
{
	char text[TEXT_CLEAN_MAX];
	const json_t *names, *name;
	const char *policy;
	bool any_empty = false;
	size_t i;

	json_object_foreach(json_object_get(answer, "Selects"), policy, names) {
		const bool none = json_array_size(names) == 0;

		if (!none && only_empty)
			continue;
		fprintf(out, "%-14s%s selects%s",
		    none ? "cannot tell" : "policy", text_clean(policy, text),
		    none ? " no workload; check its labels and namespace" : "");
		json_array_foreach(names, i, name)
			if (i < NAMES_SHOWN && json_is_string(name))
				fprintf(out, "%s %s", i > 0 ? "," : "",
				    text_clean(json_string_value(name), text));
		fputs(i > NAMES_SHOWN ? " and more\n" : "\n", out);
		any_empty |= none;
	}
	if (member_int(answer, "LeftOut") > 0 && !only_empty)
		fprintf(out,
		    "left out      %lld object%s other than policies\n",
		    (long long)member_int(answer, "LeftOut"),
		    member_int(answer, "LeftOut") == 1 ? "" : "s");
	return any_empty;
}

/* Reports where no flow was recorded. Returns true if it prints anything. */
static bool
print_unrecorded(json_t *answer, FILE *out)
{
	char clean[TEXT_CLEAN_MAX];
	const char *namespace;
	const json_t *count;
	bool printed = false;

	if (member_int(answer, "Passing") == 0 &&
	    json_object_size(json_object_get(answer, "Namespaces")) == 0) {
		fputs("cannot tell   no flow has been recorded\n", out);
		printed = true;
	}
	json_object_foreach(
	    json_object_get(answer, "Namespaces"), namespace, count)
		if (json_integer_value(count) == 0) {
			fprintf(out,
			    "cannot tell   no flow of the namespace %s has been recorded\n",
			    text_clean(namespace, clean));
			printed = true;
		}
	return printed;
}

/* Reports flows without a sure verdict. Returns true if there are any. */
static bool
print_unsure(const json_t *answer, FILE *out)
{
	const json_t *flow;
	size_t i;

	if (member_int(answer, "Waiting") > 0)
		fputs(
		    "cannot tell   a pod has talked that the API server does not list yet; try again in a minute\n",
		    out);
	if (member_int(answer, "Uncertain") > 0)
		fputs(
		    "cannot tell   some flows stand for several pods or addresses, which the file may tell apart, or depend on domainNames, on who listens to a multicast or broadcast, or on a deleted namespace\n",
		    out);
	json_array_foreach(json_object_get(answer, "Doubts"), i, flow) {
		fprintf(out, "%14s", "");
		print_flow(flow, out);
		fputc('\n', out);
	}
	return member_int(answer, "Waiting") + member_int(answer, "Uncertain") >
	    0;
}

/*
 * Prints why the answer may miss refused flows, and returns the exit status.
 * With JSON output, "out" is stderr and gets only the warnings.
 */
static int
conclude(json_t *answer, FILE *out)
{
	bool uncertain = print_selects(answer, out == stderr, out);

	uncertain |= print_losses(answer, "cannot tell   ", out);
	uncertain |= print_unrecorded(answer, out);
	uncertain |= print_unsure(answer, out);
	if (json_array_size(json_object_get(answer, "Flows")) > 0)
		return EXIT_WOULD_REFUSE;
	return uncertain ? EXIT_UNCERTAIN : EXIT_DONE;
}

int
flows_print_trial(json_t *answer)
{
	const json_t *flows = json_object_get(answer, "Flows"), *flow;
	const json_t *opened = json_object_get(answer, "Opens");
	char age[TEXT_AGE_MAX];
	int status;
	size_t i;

	json_array_foreach(flows, i, flow)
		print_refusal(flow);
	json_array_foreach(opened, i, flow) {
		printf("would allow   ");
		print_flow(flow, stdout);
		printf(", refused now, last seen %s ago\n",
		    text_age((uint64_t)member_int(flow, "SecondsAgo"), age));
	}
	status = conclude(answer, stdout);
	if (status == EXIT_UNCERTAIN)
		printf("Cannot tell whether flows would be refused.");
	else
		printf("%zu flow%s would be refused.", json_array_size(flows),
		    json_array_size(flows) == 1 ? "" : "s");
	if (json_array_size(opened) > 0)
		printf(" %zu refused flow%s would pass.",
		    json_array_size(opened),
		    json_array_size(opened) == 1 ? "" : "s");
	printf(" Recorded for %s. Nothing was changed.\n",
	    text_age((uint64_t)member_int(answer, "RecordedSeconds"), age));
	return status;
}

int
flows_try(struct call *call)
{
	json_t *answer;
	int status;

	if ((answer = send_file(call, call->options[OPTION_POLICIES])) == NULL)
		return EXIT_UNCERTAIN;
	if (call->json) {
		json_dumpf(answer, stdout, JSON_INDENT(2));
		putchar('\n');
		status = conclude(answer, stderr);
	} else
		status = flows_print_trial(answer);
	json_decref(answer);
	return status;
}
