/* "weavectl config compliance": how a host protects the mesh, for auditors. */
#ifndef COMMON_OUTPUT_COMPLIANCE_H
#define COMMON_OUTPUT_COMPLIANCE_H

#include <stdio.h>

#include "common/output/report.h"

void output_compliance_text(const struct report *report, FILE *out);
struct json_t *output_compliance_json(const struct report *report);
/* The same without the list of peers, which grows with the mesh. */
struct json_t *output_compliance_brief_json(const struct report *report);

#endif
