#include "weavectl/doctor/defaults.h"

#include <jansson.h>

#include "weavectl/doctor/doctor.h"

static void
add_note(struct doctor_checks *notes, const char *key, const char *effect,
    const char *exception)
{
	struct doctor_check *note = doctor_add(notes, "defaults");

	doctor_set_result(note, DOCTOR_NOTE,
	    "%s is off, unlike on a new host, so %s", key, effect);
	doctor_advise(note,
	    "add \"%s: yes\" to weaved.conf (or \"no\" if %s), and run: "
	    "weavectl config reload",
	    key, exception);
}

static void
list_notes(const struct report *report, struct doctor_checks *notes)
{
	const struct ctl_unset *unset;

	notes->count = 0;
	REPORT_FOREACH(unset, report, CTL_UNSET) {
		if (unset->guard)
			add_note(notes, "guard",
			    "a pod can pose as any other, and read its traffic",
			    "pods must send from other addresses");
	}
}

void
defaults_print(const struct report *report, FILE *out)
{
	struct doctor_checks notes;

	list_notes(report, &notes);
	doctor_text(&notes, out);
}

json_t *
defaults_json(const struct report *report)
{
	struct doctor_checks notes;
	json_t *list = json_array();

	list_notes(report, &notes);
	for (size_t i = 0; i < notes.count; i++)
		json_array_append_new(
		    list, doctor_check_json(NULL, &notes.list[i]));
	return list;
}
