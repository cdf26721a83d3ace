#include <stdarg.h>
#include <string.h>

#include "common/output/paths.h"
#include "common/output/policy.h"
#include "common/output/text.h"
#include "common/output/verdict.h"

struct verdict {
	const struct report *report;
	verdict_line *line;
	FILE *out;
	bool ok;
};

static void tell(struct verdict *, const char *, ...)
    __attribute__((format(printf, 2, 3)));
static bool is_harmless(const struct report *, const struct ctl_connection *);
static void check_host(struct verdict *);
static void check_mesh(struct verdict *);
static void check_ipam(struct verdict *);

static void
tell(struct verdict *verdict, const char *fmt, ...)
{
	char text[CTL_CAUSE_MAX * 2], clean[TEXT_CLEAN_MAX];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	verdict->line(verdict->out, false, text_clean(text, clean));
	verdict->ok = false;
}

/* Returns true if nothing is missing although this row is not established. */
static bool
is_harmless(const struct report *report, const struct ctl_connection *row)
{
	const struct ctl_path *path = output_path_find(report, row->peer);
	enum cause cause = report_cause(report, row);
	const struct ctl_process *process;

	if (row->has_peer)
		return false;
	if (cause == CAUSE_OURSELF || cause == CAUSE_DUPLICATE ||
	    cause == CAUSE_NEIGHBOUR)
		return true;
	if (path != NULL)
		return path->kind == CTL_PATH_DIRECT;
	/* In Kubernetes, a former peer that we do not dial has been deleted. */
	REPORT_FOREACH(process, report, CTL_PROCESS)
		if (strcmp(process->name, "kube") == 0)
			return !row->outbound && row->peer != PEERNAME_UNKNOWN;
	return false;
}

static void
check_host(struct verdict *verdict)
{
	const struct report *report = verdict->report;
	const struct ctl_netpol *policies = report->rows[CTL_NETPOL].data;
	const struct ctl_guard *guard = report->rows[CTL_GUARD_STATE].data;
	char sentence[OUTPUT_POLICIES_MAX];
	const struct ctl_process *process;
	const struct ctl_cause *warning;

	REPORT_FOREACH(warning, report, CTL_CAUSE)
		tell(verdict, "%s", warning->text);
	if (!report->has_status)
		tell(verdict, "the state of the mesh is unknown");
	else if (report->status.tap[0] == '\0')
		tell(verdict, "weaved has not created its TAP device yet");
	REPORT_FOREACH(process, report, CTL_PROCESS)
		if (strcmp(process->sandbox, CTL_STARTING) == 0)
			tell(verdict, "the %s process is still starting",
			    process->name);
	if (guard != NULL && guard->on && !guard->in_force)
		tell(verdict, "the guard is not in force; see the log");
	if (policies != NULL &&
	    (policies->state != CTL_NETPOL_ENFORCED ||
		policies->outdated_since != 0))
		tell(verdict, "network policies: %s",
		    output_policies_sentence(policies, sentence));
}

/* Names only one connection, so that a large mesh needs no more lines. */
static void
check_mesh(struct verdict *verdict)
{
	const struct report *report = verdict->report;
	const struct ctl_connection *row, *shown = NULL;
	size_t n = 0;

	REPORT_FOREACH(row, report, CTL_CONNECTION) {
		if (row->state == CTL_ESTABLISHED || is_harmless(report, row))
			continue;
		if (n++ == 0 || shown->cause[0] == '\0')
			shown = row;
	}
	if (shown != NULL)
		tell(verdict,
		    "%zu connection%s not established (%s: %s); run weavectl "
		    "doctor",
		    n, n == 1 ? " is" : "s are", shown->address,
		    shown->cause[0] != '\0' ? shown->cause
					    : text_state(shown->state));
	if ((n = output_path_count(report, CTL_PATH_NONE)) > 0)
		tell(verdict,
		    "no path leads to %zu host%s; see weavectl status mesh", n,
		    n == 1 ? "" : "s");
}

static void
check_ipam(struct verdict *verdict)
{
	const struct ctl_ipam *ipam = verdict->report->rows[CTL_IPAM].data;
	const struct ctl_ipam_conflict *conflict;
	const struct ctl_ipam_peer *peer;
	size_t gone = 0, conflicts = 0;
	char state[TEXT_IPAM_MAX];

	if (ipam == NULL)
		return;
	if (ipam->save_error[0] != '\0')
		tell(verdict,
		    "weaved cannot save which addresses are assigned: %s",
		    ipam->save_error);
	if (ipam->state > CTL_IPAM_READY ||
	    (ipam->state != CTL_IPAM_READY && ipam->pending_allocates > 0))
		tell(verdict, "new pods get no address: %s",
		    text_ipam(ipam, state));
	REPORT_FOREACH(peer, verdict->report, CTL_IPAM_PEER)
		gone += !peer->self && !peer->reachable && peer->addresses > 0;
	if (gone > 0)
		tell(verdict,
		    "%zu unreachable host%s addresses; see weavectl status ipam",
		    gone, gone == 1 ? " owns" : "s own");
	REPORT_FOREACH(conflict, verdict->report, CTL_IPAM_CONFLICT)
		conflicts += conflict->last < VERDICT_CONFLICT_NEW;
	if (conflicts > 0)
		tell(verdict,
		    "hosts disagree about addresses; see weavectl status ipam");
}

void
output_verdict(const struct report *report, verdict_line *line, FILE *out)
{
	struct verdict verdict = {report, line, out, true};
	uint32_t n = report->status.connections[CTL_ESTABLISHED];
	char text[64];

	check_host(&verdict);
	check_mesh(&verdict);
	check_ipam(&verdict);
	if (!verdict.ok)
		return;
	snprintf(text, sizeof(text), "%u peer%s connected", n,
	    n == 1 ? " is" : "s are");
	line(out, true, text);
}
