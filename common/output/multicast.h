/* Prints the rows CTL_MULTICAST. Nicknames come from the rows CTL_PEER. */
#ifndef COMMON_OUTPUT_MULTICAST_H
#define COMMON_OUTPUT_MULTICAST_H

#include <jansson.h>
#include <stdio.h>

#include "common/output/report.h"

void output_multicast_text(const struct report *report, FILE *out);
json_t *output_multicast_json(const struct report *report);

#endif
