/* What denials.c and denials_file.c share. */
#ifndef KUBE_POLICY_DENIALS_INTERNAL_H
#define KUBE_POLICY_DENIALS_INTERNAL_H

#include <string.h>

#include "weaved/kube/policy/denials.h"

/* The record of a connection. */
struct denial {
	struct policy_denied denied; /* as last reported */
	int64_t last; /* time of the last packet; negative before the boot */
	uint64_t logged, changed_at; /* times of the last log line and report */
	struct evaluation *evaluation;
};

/* Stores a row of explain_denial() in a struct evaluation. */
static inline void
evaluation_add(void *arg, uint32_t type, const void *data, size_t len)
{
	struct evaluation *evaluation = arg;
	struct denial_row *row = &evaluation->rows[evaluation->n];

	if (type == CTL_DENIAL)
		memcpy(&evaluation->denial, data, len);
	else if (evaluation->n < EVALUATION_ROWS_MAX) {
		*row = (struct denial_row){type, (uint32_t)len};
		memcpy((char *)row + offsetof(struct denial_row, position),
		    data, len);
		evaluation->n++;
	}
}

/* Each function of denials_file.c prints or parses one line. */
void denials_file_print_since(
    int64_t since, uint32_t nodes, struct moment moment, FILE *out);
void denials_file_print(
    const struct denial *record, struct moment moment, FILE *out);
/* These return false for another kind of line. */
bool denials_file_parse_since(
    json_t *line, struct moment moment, int64_t *since, uint32_t *nodes);
/* record->evaluation must have room for all rows. */
bool denials_file_parse(
    json_t *line, struct moment moment, struct denial *record);

#endif
