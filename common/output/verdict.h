/* The verdict on top of "weavectl status" and of the page. */
#ifndef COMMON_OUTPUT_VERDICT_H
#define COMMON_OUTPUT_VERDICT_H

#include <stdbool.h>
#include <stdio.h>

#include "common/output/report.h"

/* The parts of a report that a verdict needs. */
#define VERDICT_PARTS (CTL_SHOW_STATUS | CTL_SHOW_CONNECTIONS | CTL_SHOW_IPAM)

/* An IPAM conflict not reported for this long has been resolved, seconds. */
#define VERDICT_CONFLICT_NEW 60

/* Prints a line of the verdict. "text" is safe for a terminal. */
typedef void verdict_line(FILE *out, bool ok, const char *text);

/* Calls "line" for each warning. If there is none, calls it once with "ok". */
void output_verdict(const struct report *report, verdict_line *line, FILE *out);

#endif
