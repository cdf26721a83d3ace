/* Finds the addresses in a DNS answer (RFC 1035 4.1), and their names. */
#ifndef ANSWER_H
#define ANSWER_H

#include "weaved/shared/domain.h"

typedef void answer_take(const struct learned *learned);

/*
 * Reads the message at the start of the data. Returns its length, or 0 if it is
 * malformed. Each name on the chain of CNAMEs from the question counts.
 */
size_t answer_read(const uint8_t *data, size_t len, answer_take *take);

#endif
