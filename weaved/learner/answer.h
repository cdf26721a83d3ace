/* Finds the addresses in a DNS answer (RFC 1035 4.1), and their names. */
#ifndef ANSWER_H
#define ANSWER_H

#include "weaved/ipc/domain.h"

struct reader {
	void (*take)(const struct learned *learned);
	/* gets each new or extended alias of a pattern in force */
	void (*take_alias)(const struct domain_alias *alias);
	void (*over_budget)(struct ipaddr client);
	uint64_t now; /* ms */
	uint32_t grace; /* how long a CNAME counts beyond its TTL, s */
	struct ipaddr client;
};

/*
 * Reads the message at the start of the data. Returns its length, or 0 if it is
 * malformed or its client is over the budget. Patterns are matched against the
 * question's name, and against each CNAME that it leads to.
 */
size_t answer_read(
    const uint8_t *data, size_t len, const struct reader *reader);

#endif
