/* Says which traffic between the nodes of a cluster is encrypted. */
#ifndef COMMON_OUTPUT_SCOPE_H
#define COMMON_OUTPUT_SCOPE_H

#include <jansson.h>
#include <stdio.h>

#include "common/output/report.h"

/* Prints nothing outside Kubernetes. "width" is that of the labels. */
void output_scope_line(const struct report *report, int width, FILE *out);
/* Returns NULL outside Kubernetes. */
json_t *output_scope_json(const struct report *report);

#endif
