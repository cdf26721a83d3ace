/* The lines that "weavectl doctor" collects and prints. */
#include <jansson.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include "common/output/output.h"
#include "common/output/table.h"
#include "weavectl/doctor/doctor.h"

#define VERDICT_WIDTH 8 /* columns */

static findings_take take_numbered_finding;

static const char *const verdicts[] = {
    [DOCTOR_OK] = "ok",
    [DOCTOR_PROBLEM] = "problem",
    [DOCTOR_UNKNOWN] = "unknown",
    [DOCTOR_NOTE] = "note",
};

static const char *const suspects[] = {
    [DOCTOR_SUSPECT_NONE] = "",
    [DOCTOR_SUSPECT_ELSEWHERE] = "elsewhere",
    [DOCTOR_SUSPECT_POLICY] = "policy",
};

struct doctor_check *
doctor_add(struct doctor_checks *checks, const char *name)
{
	if (checks->count < DOCTOR_CHECKS_MAX)
		checks->count++;
	checks->list[checks->count - 1] = (struct doctor_check){name};
	return &checks->list[checks->count - 1];
}

void
doctor_set_result(struct doctor_check *check, enum doctor_verdict verdict,
    const char *fmt, ...)
{
	va_list ap;

	check->verdict = verdict;
	check->detail_at = check->detail_len = 0;
	va_start(ap, fmt);
	vsnprintf(check->text, sizeof(check->text), fmt, ap);
	va_end(ap);
}

void
doctor_add_detail(struct doctor_check *check, const char *fmt, ...)
{
	const size_t at = strlen(check->text);
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(check->text + at, sizeof(check->text) - at, fmt, ap);
	va_end(ap);
	check->detail_at = at;
	check->detail_len = strlen(check->text) - at;
}

void
doctor_advise(struct doctor_check *check, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(check->advice, sizeof(check->advice), fmt, ap);
	va_end(ap);
}

void
doctor_set_finding(struct doctor_check *check, const struct finding *finding)
{
	doctor_set_result(check,
	    finding->warning ? DOCTOR_PROBLEM : DOCTOR_NOTE, "%s",
	    finding->text);
	doctor_advise(check, "%s", finding->advice);
	check->number = finding->number;
}

/* Makes the check show the finding, if that has the check's number. */
static void
take_numbered_finding(void *arg, const struct finding *finding)
{
	struct doctor_check *check = arg;

	if (finding->number == check->number)
		doctor_set_finding(check, finding);
}

void
doctor_apply_warning(
    const struct report *report, enum cause number, struct doctor_check *check)
{
	struct doctor_check found = {check->name, .number = number};

	findings_list(report, take_numbered_finding, &found);
	if (found.verdict == DOCTOR_PROBLEM)
		*check = found;
}

bool
doctor_has_problem(const struct doctor_checks *checks)
{
	for (size_t i = 0; i < checks->count; i++)
		if (checks->list[i].verdict == DOCTOR_PROBLEM)
			return true;
	return false;
}

static void
print_plain_line(const struct doctor_check *check, const char *text, FILE *out)
{
	fprintf(out, "%-*s %-10s %s", VERDICT_WIDTH, verdicts[check->verdict],
	    check->name, text);
	if (check->advice[0] != '\0')
		fprintf(out, "; %s", check->advice);
	fputc('\n', out);
}

/* A terminal gets colour, nicknames, and the advice on its own line. */
static void
print_terminal_line(
    const struct doctor_check *check, const char *text, FILE *out)
{
	const char *word = verdicts[check->verdict];
	const char *name =
	    strcmp(check->name, "neighbour") == 0 ? "pod-to-pod" : check->name;
	char shorter[TEXT_CLEAN_MAX];

	if (check->heading != NULL)
		fprintf(out, "%s\n", check->heading);
	if (check->verdict == DOCTOR_OK)
		table_paint(TABLE_GREEN, word, out);
	else if (check->verdict == DOCTOR_PROBLEM)
		table_paint(TABLE_RED, word, out);
	else
		table_paint(TABLE_YELLOW, word, out);
	fprintf(out, "%*s %-10s %s", VERDICT_WIDTH - (int)strlen(word), "",
	    name, text_nicknames(text, shorter));
	if (check->advice[0] != '\0')
		fprintf(out, "\n%20s%s", "", check->advice);
	fputc('\n', out);
}

void
doctor_line(const char *peer, const struct doctor_check *check, FILE *out)
{
	const bool terminal = isatty(fileno(out));
	const size_t skipped = terminal ? check->detail_len : 0;
	char text[2 * DOCTOR_TEXT_MAX];

	snprintf(text, sizeof(text), "%s%s%.*s%s", peer,
	    peer[0] == '\0' ? "" : ": ", (int)check->detail_at, check->text,
	    check->text + check->detail_at + skipped);
	if (terminal)
		print_terminal_line(check, text, out);
	else
		print_plain_line(check, text, out);
}

void
doctor_text(const struct doctor_checks *checks, FILE *out)
{
	for (size_t i = 0; i < checks->count; i++)
		doctor_line("", &checks->list[i], out);
}

/*
 * For this host's warnings and notes, appends the advice to "Text", because
 * existing scripts expect it there.
 */
json_t *
doctor_check_json(const char *peer, const struct doctor_check *check)
{
	const bool is_failed_probe =
	    check->verdict != DOCTOR_OK && strcmp(check->name, "answer") == 0;
	char address[TEXT_CLEAN_MAX];
	bool joined = check->advice[0] != '\0' &&
	    (strcmp(check->name, "host") == 0 ||
		(check->verdict == DOCTOR_NOTE && peer != NULL &&
		    *peer == '\0'));

	/* clang-format off */
	return json_pack("{s:s*, s:s, s:s, s:s++, s:s, s:o*, s:s*, s:s*}",
	    "Peer", peer,
	    "Check", check->name,
	    "Result", verdicts[check->verdict],
	    "Text",
	    check->text, joined ? "; " : "", joined ? check->advice : "",
	    "Advice", joined ? "" : check->advice,
	    "Number",
	    check->number == CAUSE_NONE ? NULL : json_integer(check->number),
	    "PeerAddress",
	    check->address == NULL ? NULL : text_clean(check->address, address),
	    "Suspect", is_failed_probe ? suspects[check->suspect] : NULL);
	/* clang-format on */
}

void
doctor_json(
    const struct doctor *doctor, const struct doctor_checks *checks, FILE *out)
{
	char clean[TEXT_CLEAN_MAX], name[PEER_ID_STRLEN];
	char address[ENDPOINT_STRLEN];
	json_t *list = json_array();
	uint64_t peer = PEER_ID_UNKNOWN;

	if (doctor->peer != NULL)
		peer = doctor->peer->peer_id;
	else if (doctor->gone != NULL)
		peer = doctor->gone->peer;
	for (size_t i = 0; i < checks->count; i++)
		json_array_append_new(
		    list, doctor_check_json(NULL, &checks->list[i]));
	output_json_print(
	    json_pack("{s:s, s:s?, s:s?, s:s, s:o}", "Peer",
		text_clean(doctor->text, clean), "Name",
		peer == PEER_ID_UNKNOWN ? NULL : peer_id_format(peer, name),
		"Address",
		ipaddr_is_set(doctor->at.addr)
		    ? endpoint_format(doctor->at, address)
		    : NULL,
		"Result", doctor_has_problem(checks) ? "problem" : "ok",
		"Checks", list),
	    out);
}
