/* Commands that change which peers weaved dials, and its settings. */
#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "weavectl/client/settings.h"
#include "weavectl/command.h"
#include "weavectl/doctor/doctor.h"

/* On a terminal, "peer add" polls this often for the new connection. */
#define DIAL_POLLS 15
#define DIAL_POLL_US 200000

/*
 * Makes weaved add or forget the target, whichever the command is for. On
 * failure, prints an error and returns false.
 */
static bool
change_target(struct call *call, const char *text)
{
	struct ctl_target target = {0};

	return call_copy_argument(
		   text, target.address, sizeof(target.address)) &&
	    call_query(
		call, call->command->request, &target, sizeof(target), NULL);
}

/*
 * Replaces *report with a new one, and looks up "text" in it with
 * doctor_find(). *found then points into the report. Returns false on failure.
 */
static bool
query_peer(struct call *call, const char *text, struct report *report,
    struct doctor *found)
{
	const struct ctl_show show = {DOCTOR_PARTS};

	report_free(report);
	*report = (struct report){.now = time(NULL)};
	return call_query(call, CTL_SHOW, &show, sizeof(show), report) &&
	    doctor_find(report, text, found) == CAUSE_NONE;
}

/* Waits a few seconds for a connection to the target, and prints the result. */
static void
await_dial(struct call *call, const char *text)
{
	struct report report = {0};
	struct doctor found = {0};

	for (int i = 0; i < DIAL_POLLS && !doctor_established(&found); i++) {
		usleep(DIAL_POLL_US);
		if (!query_peer(call, text, &report, &found))
			break;
	}
	if (doctor_established(&found))
		printf("connected to %s\n", text);
	else
		printf(
		    "not connected yet; weaved keeps trying. To see why, run: weavectl doctor %s\n",
		    text);
	report_free(&report);
}

int
change_add(struct call *call)
{
	int result = EXIT_DONE;

	for (char *const *peer = call->arguments; *peer != NULL; peer++)
		if (!change_target(call, *peer))
			result = EXIT_FAILED;
		else if (call->terminal)
			await_dial(call, *peer);
	return result;
}

/*
 * Returns the target to forget: "text" if a target is spelled that way, else
 * the target that has the address "wanted", else "text" unchanged.
 */
static const char *
find_target(
    const struct report *report, const char *text, struct endpoint wanted)
{
	const struct ctl_target *row = report->rows[CTL_TARGET].data;

	for (size_t i = 0; i < report->rows[CTL_TARGET].count; i++)
		if (strcmp(row[i].address, text) == 0)
			return text;
	REPORT_FOREACH(row, report, CTL_TARGET) {
		struct doctor target = {0};

		if (!endpoint_parse(row->address, &target.at))
			doctor_find(report, row->address, &target);
		if (target.at.port == 0)
			target.at.port = report->status.port;
		if (ipaddr_is_set(wanted.addr) &&
		    endpoint_equal(target.at, wanted))
			return row->address;
	}
	return text;
}

/*
 * Besides a target's own text, accepts the nickname or ID of the peer at that
 * target, or its address and port as warnings print them.
 */
int
change_forget(struct call *call)
{
	struct report report = {0};
	int result = EXIT_DONE;

	for (char *const *peer = call->arguments; *peer != NULL; peer++) {
		struct doctor found = {0};
		struct endpoint at = {0};
		const bool is_address = endpoint_parse(*peer, &at);

		/* An address without a port needs no lookup. */
		if (strlen(*peer) < CTL_TEXT_MAX &&
		    (!is_address || at.port != 0))
			query_peer(call, *peer, &report, &found);
		if (change_target(call,
			find_target(
			    &report, *peer, is_address ? at : found.at)))
			continue;
		if (found.peer != NULL)
			print_error(
			    "to take %s out of the mesh, run weavectl leave on it",
			    *peer);
		result = EXIT_FAILED;
	}
	report_free(&report);
	return result;
}

/*
 * Sends the request. Reports that no setting has changed only on a terminal,
 * because service managers reload often.
 */
static int
change_settings(struct call *call, const void *data, size_t len)
{
	json_t *before = NULL, *after = NULL;
	int result;

	if (call_connect(call, CTLCLIENT_TIMEOUT_MS) == NULL)
		return EXIT_FAILED;
	if (call->terminal)
		before = settings_json(call);
	result = call_command(call, call->command->request, data, len);
	if (result == EXIT_DONE && before != NULL &&
	    json_equal(before, after = settings_json(call)))
		puts("no setting has changed");
	json_decref(before);
	json_decref(after);
	return result;
}

int
change_reload(struct call *call)
{
	return change_settings(call, NULL, 0);
}

int
change_log_level(struct call *call)
{
	int level = log_parse_level(call->arguments[0]);
	const struct ctl_log_level message = {(uint32_t)level};

	if (level != -1)
		return change_settings(call, &message, sizeof(message));
	print_error(
	    "unknown log level %.32s; use one of: debug, info, warning, error",
	    call->arguments[0]);
	return EXIT_USAGE;
}
