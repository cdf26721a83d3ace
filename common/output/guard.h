/*
 * "weavectl pod guard": which pods are guarded, and which of their frames were
 * refused.
 */
#ifndef COMMON_OUTPUT_GUARD_H
#define COMMON_OUTPUT_GUARD_H

#include <stdio.h>

#include "common/output/report.h"

struct json_t;

/* Says whether the guard is on, and what follows from that. */
#define OUTPUT_GUARD_MAX 160
const char *output_guard_sentence(
    const struct report *report, char buf[OUTPUT_GUARD_MAX]);
struct json_t *output_guard_state_json(const struct report *report);

/* These show the state and the answer to CTL_GUARD. */
struct json_t *output_guard_json(const struct report *report);
void output_guard_text(const struct report *report, FILE *out);

#endif
