/* "weavectl policy": what network policies do. */
#ifndef COMMON_OUTPUT_POLICY_H
#define COMMON_OUTPUT_POLICY_H

#include <stdio.h>

#include "common/ctl_policy.h"
#include "common/output/report.h"

struct json_t;

/* Prints the state of network policies, which the row CTL_NETPOL describes. */
void output_policies_text(const struct report *report, FILE *out);
/*
 * Returns the state of network policies as a JSON object, or JSON's null if the
 * setting expect-npc does not turn them on.
 */
struct json_t *output_policies_json(const struct report *report);
/* Returns the state as one word that programs can read, such as "enforced". */
const char *output_policies_state(const struct ctl_netpol *row);
#define OUTPUT_POLICIES_MAX 384
/*
 * Returns the state of network policies as a sentence for the user. row is NULL
 * if expect-npc is not set.
 */
const char *output_policies_sentence(
    const struct ctl_netpol *row, char buf[OUTPUT_POLICIES_MAX]);

/* These take an enum ctl_verdict. An unknown one counts as "refused". */
const char *output_verdict_word(uint32_t verdict);
bool output_verdict_refuses(uint32_t verdict);

/*
 * Show the answer to CTL_EXPLAIN: whether policies allow a connection, and why.
 */
void output_verdicts_text(const struct report *report, FILE *out);
struct json_t *output_verdicts_json(const struct report *report);

/* Show the answer to CTL_DENIED: connections that were refused lately. */
void output_denials_text(const struct report *report, FILE *out);
struct json_t *output_denials_json(const struct report *report);
/* Returns that list as "Refusals", and as "Since" the time that it covers. */
struct json_t *output_denials_period_json(const struct report *report);
/* Show the answer to CTL_ANSWERS: the addresses that pods got from DNS. */
void output_answers_text(const struct report *report, FILE *out);
struct json_t *output_answers_json(const struct report *report);

#endif
