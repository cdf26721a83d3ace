/* The format in which DNS answers (answers.h) and aliases.h are saved. */
#ifndef KUBE_POLICY_DNS_ANSWERS_FILE_H
#define KUBE_POLICY_DNS_ANSWERS_FILE_H

#include <stdint.h>
#include <stdio.h>

#include "common/clock.h"

/* Prints what came at "since", ms of proc_now(), or later. */
void answers_print(uint64_t since, struct moment moment, FILE *out);
/* Stores what such a text has. Skips the lines that are damaged. */
void answers_parse(const char *text, size_t len, struct moment moment);

#endif
