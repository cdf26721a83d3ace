#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "common/output/compliance.h"
#include "common/output/output.h"
#include "common/ratelimit.h"
#include "weaved/ipc/trail.h"
#include "weaved/kube/logged_report.h"
#include "weaved/kube/policy_loop.h"
#include "weaved/privsep/child.h"

#define POLL_MS 10000 /* shortest time between two searches for a change */
/* The pause after a search is at least so many times its duration. */
#define PAUSE_FACTOR 200
/* Interval for an unchanged report. The plugin's logged.sh relies on it. */
#define REPEAT_MS 300000

static struct {
	struct report rows;
	bool incomplete; /* a row did not fit */
	uint64_t due;
	json_t *facts; /* lasting_facts() of the last line */
	uint64_t logged_at;
	uint64_t ratelimit;
} logged;

uint64_t
logged_report_due(void)
{
	return logged.due;
}

void
logged_report_begin(uint64_t now)
{
	report_free(&logged.rows);
	logged.incomplete = false;
	logged.due = now + POLL_MS;
}

void
logged_report_row(uint32_t type, const void *row, size_t len)
{
	logged.incomplete |= report_add(&logged.rows, type, row, len) != NULL;
}

static void
take_row(void *arg, uint32_t type, const void *row, size_t len)
{
	logged_report_row(type, row, len);
}

static void
add_node(const struct node_info *info, const char *detail, void *nodes)
{
	if (info->foreign || info->bridge == 0)
		json_array_append_new(
		    json_object_get(nodes, info->foreign ? "Foreign" : "New"),
		    json_string(info->name));
}

/*
 * The role "view" cannot list nodes. Its user finds most of them by our pods,
 * so this names only those that cannot run weaved, or have not run it yet.
 */
static json_t *
describe_nodes(const struct nodes *nodes)
{
	json_t *object = json_pack("{s:I, s:[], s:[]}", "Count",
	    (json_int_t)nodes_count(nodes), "Foreign", "New");

	nodes_each(nodes, add_node, object);
	return object;
}

/*
 * Leaves out what grows with the mesh: the owners of addresses, and the
 * connections that are established and encrypted.
 */
static json_t *
make_line(const struct report *report, const struct nodes *nodes)
{
	json_t *status = output_json_value(report, OUTPUT_STATUS);
	json_t *all = output_json_value(report, OUTPUT_CONNECTIONS);
	const struct ctl_connection *rows = report->rows[CTL_CONNECTION].data;
	json_t *others = json_array();
	char when[TEXT_TIME_MAX];
	json_int_t encrypted = 0;

	for (size_t i = 0; i < json_array_size(all); i++)
		if (rows[i].state == CTL_ESTABLISHED && rows[i].encrypted)
			encrypted++;
		else
			json_array_append(others, json_array_get(all, i));
	json_decref(all);
	json_object_del(status, "Processes");
	json_object_del(json_object_get(status, "IPAM"), "Peers");
	/* clang-format off */
	return json_pack("{s:o, s:s, s:s, s:o, s:I, s:o, s:o}",
	    "Report", output_compliance_brief_json(report),
	    "Time", text_time_utc(report->now, when),
	    "Node", child_settings()->nickname,
	    "Status", status,
	    "EncryptedConnections", encrypted,
	    "OtherConnections", others,
	    "Nodes", describe_nodes(nodes));
	/* clang-format on */
}

static void
remove_from_each(json_t *list, const char *key)
{
	json_t *item;
	size_t i;

	json_array_foreach(list, i, item)
		json_object_del(item, key);
}

/* Removes each word that begins with a digit, such as "2m5s", from the Text. */
static void
remove_figures(json_t *finding)
{
	json_t *text = json_object_get(finding, "Text");
	char kept[TEXT_CLEAN_MAX];
	bool in_figure = false;
	size_t len = 0;

	for (const char *c = json_string_value(text);
	    c != NULL && *c != '\0' && len < sizeof(kept); c++) {
		in_figure = in_figure ? *c != ' ' : *c >= '0' && *c <= '9';
		if (!in_figure)
			kept[len++] = *c;
	}
	json_string_setn(text, kept, len);
}

/*
 * Returns the line without ages and counters, which always change. So do the
 * status's sentences about a connection that is retried.
 */
static json_t *
lasting_facts(const json_t *line)
{
	json_t *facts = json_deep_copy(line);
	json_t *report = json_object_get(facts, "Report");
	json_t *findings =
	    json_object_get(json_object_get(facts, "Status"), "Findings");
	json_t *problem;
	size_t i;

	remove_from_each(findings, "Text");
	remove_from_each(findings, "Advice");
	json_object_set(facts, "Status", findings);
	json_object_del(facts, "Time");
	json_object_del(facts, "OtherConnections");
	json_array_foreach(json_object_get(report, "Findings"), i, problem)
		remove_figures(problem);
	remove_from_each(json_object_get(report, "Passwords"), "Age");
	json_object_del(json_object_get(report, "Guard"), "Refused");
	json_object_del(json_object_get(report, "Guard"), "Guarded");
	json_object_del(report, "Time");
	json_object_del(report, "OldestKeyAge");
	json_object_del(report, "Problems");
	return facts;
}

/* Returns false if the line is too long. */
static bool
send_line(const json_t *line)
{
	char *text = json_dumps(line, JSON_COMPACT | JSON_ENSURE_ASCII);
	const bool fits = text != NULL && strlen(text) < LOGGED_REPORT_MAX;

	if (fits)
		child_publish(IMSG_REPORT, text, strlen(text) + 1);
	free(text);
	return fits;
}

static void
log_if_due(json_t *line, uint64_t now)
{
	json_t *facts = lasting_facts(line);
	json_t *report = json_object_get(line, "Report");

	if ((json_equal(facts, logged.facts) &&
		now < logged.logged_at + REPEAT_MS) ||
	    !ratelimit_take(&logged.ratelimit, LOGGED_REPORT_MS,
		(uint64_t)(LOGGED_REPORT_BURST - 1) * LOGGED_REPORT_MS, now)) {
		json_decref(facts);
		return;
	}
	json_decref(logged.facts);
	logged.facts = facts;
	logged.logged_at = now;
	if (send_line(line))
		return;
	/* The reader then says that the namespaces are unknown. */
	json_object_del(report, "WithoutDefaultDeny");
	json_object_del(report, "OpenPorts");
	send_line(line);
}

void
logged_report_end(const char *error, const struct nodes *nodes)
{
	const uint64_t began = proc_now();
	json_t *line = NULL;

	if (!policies_list_namespaces(take_row, NULL))
		logged.rows.rows[CTL_OPEN_NAMESPACES].count =
		    logged.rows.rows[CTL_OPEN_PORTS].count = 0;
	logged.rows.now = time(NULL);
	report_sort(&logged.rows);
	if (error == NULL && !logged.incomplete && logged.rows.has_status &&
	    (line = make_line(&logged.rows, nodes)) != NULL)
		log_if_due(line, began);
	json_decref(line);
	report_free(&logged.rows);
	logged.due = MAX(logged.due,
	    MIN(began + PAUSE_FACTOR * (proc_now() - began),
		logged.logged_at + REPEAT_MS));
}
