/* The output of "weavectl test". */
#include <jansson.h>

#include "weavectl/doctor/selftest.h"

/*
 * Counts and outputs a check, unless it has no text. Returns false if it has
 * output a problem.
 */
bool
selftest_report(struct selftest *test, const struct doctor_check *check)
{
	if (check->verdict == DOCTOR_PROBLEM)
		test->problems++;
	if (check->text[0] == '\0')
		return true;
	if (test->checks != NULL)
		*doctor_add(test->checks, check->name) = *check;
	else if (test->lines != NULL)
		json_array_append_new(
		    test->lines, doctor_check_json(NULL, check));
	else
		doctor_line("", check, stdout);
	fflush(stdout);
	return check->verdict != DOCTOR_PROBLEM;
}
