/*
 * Notes on what a newly installed host has, and this one lacks. No update
 * changes a default, so only the package's weaved.conf turns these settings on.
 */
#ifndef WEAVECTL_DOCTOR_DEFAULTS_H
#define WEAVECTL_DOCTOR_DEFAULTS_H

#include <stdio.h>

struct json_t;
struct report;

void defaults_print(const struct report *report, FILE *out);
/* Returns an array of doctor's checks. */
struct json_t *defaults_json(const struct report *report);

#endif
