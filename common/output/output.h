/* Prints the views of a report, as text or as JSON. */
#ifndef COMMON_OUTPUT_OUTPUT_H
#define COMMON_OUTPUT_OUTPUT_H

#include <stdio.h>

#include "common/output/report.h"

enum output_view {
	OUTPUT_NOTHING,
	OUTPUT_STATUS,
	OUTPUT_CONNECTIONS,
	OUTPUT_PEERS,
	OUTPUT_TARGETS,
	OUTPUT_REPORT,
	OUTPUT_IPAM,
	OUTPUT_ADDRESSES,
	OUTPUT_BENCH,
	OUTPUT_KEYS,
	OUTPUT_ROTATION,
	OUTPUT_MESH,
	OUTPUT_COMPLIANCE,
	OUTPUT_POLICIES,
	OUTPUT_VERDICTS,
	OUTPUT_DENIALS,
	OUTPUT_ANSWERS,
	OUTPUT_GUARD,
	OUTPUT_MULTICAST,
	OUTPUT_VIEWS
};

typedef void (*output_form)(
    const struct report *report, enum output_view view, FILE *out);

/*
 * Print a view of a report. The report must be sorted. To find out whether
 * writing failed, call ferror(3) on "out".
 */
void output_text(const struct report *report, enum output_view view, FILE *out);
void output_json(const struct report *report, enum output_view view, FILE *out);
/*
 * Like output_text(), with tables and colours. For the status, the report must
 * have MAP_PARTS.
 */
void output_terminal(
    const struct report *report, enum output_view view, FILE *out);
/*
 * Parts of output_text(): the status below its verdict, and IPAM's conflicts.
 */
void output_details(const struct report *report, bool notes, FILE *out);
void output_conflicts(const struct report *report, FILE *out);
/* Returns what output_json() prints. */
struct json_t *output_json_value(
    const struct report *report, enum output_view view);
/* Prints a JSON value and releases it. */
void output_json_print(struct json_t *root, FILE *out);

/* Returns the trusted subnets as a JSON array. */
struct json_t *output_trusted(const struct report *report);

#endif
