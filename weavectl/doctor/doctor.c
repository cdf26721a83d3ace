/*
 * The entry of "weavectl doctor TARGET". Traces the path to a pod or an outside
 * address (trace.c), and examines any other target as a peer (checks.c).
 */
#include <unistd.h>

#include "weavectl/client/call.h"
#include "weavectl/doctor/doctor.h"
#include "common/output/text.h"

static bool
is_unknown(const struct doctor *doctor)
{
	return doctor->peer == NULL && doctor->gone == NULL &&
	    !doctor->target && !ipaddr_is_set(doctor->at.addr);
}

int
doctor_run(struct call *call, struct report *report)
{
	/* The arguments are "TARGET" or "CLIENT TARGET". */
	char *const *arguments = call->arguments;
	const bool has_client = arguments[1] != NULL;
	const char *text = has_client ? arguments[1] : arguments[0];
	const bool json = call->json;
	struct doctor doctor = {report, text};
	struct doctor_checks checks = {.count = 0};
	char error[TEXT_CLEAN_MAX];
	struct reason why;

	if (has_client)
		doctor_trace_from(call, report, arguments, &checks, &doctor.at);
	else if (!doctor_trace(call, report, text, &checks, &doctor.at)) {
		/* It is no pod or outside address, so treat it as a peer. */
		reason_set_detail(
		    &why, doctor_find(report, text, &doctor), text);
		if (why.cause != CAUSE_NONE) {
			fprintf(
			    stderr, "weavectl: %s\n", reason_text(&why, error));
			return EXIT_USAGE;
		}
		doctor_try(&doctor);
		doctor_examine(&doctor, &checks);
		doctor_diagnose_peer(&doctor, &checks);
		doctor_examine_host(report, &checks);
		/* A terminal gets only the first line for an unknown peer. */
		if (!json && isatty(STDOUT_FILENO) && is_unknown(&doctor))
			checks.count = 1;
	}
	if (has_client)
		doctor_group_policies(call, report, doctor.at, &checks);
	if (json)
		doctor_json(&doctor, &checks, stdout);
	else
		doctor_text(&checks, stdout);
	return doctor_has_problem(&checks);
}
