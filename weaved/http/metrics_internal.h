/* What the files that implement metrics.h share. */
#ifndef HTTP_METRICS_INTERNAL_H
#define HTTP_METRICS_INTERNAL_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "weaved/http/metrics.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/*
 * A metric family with one series per peer, process or lane. Its values are
 * numbers from the rows of a report.
 */
struct number_family {
	const char *name;
	const char *type;
	const char *help;
	size_t offset; /* offset of the number in the row */
	size_t size;
	double unit; /* what the number is divided by before it is printed */
};

#define NUMBER_OF(row, field, unit) \
	offsetof(struct row, field), sizeof(((struct row *)0)->field), (unit)

/* metrics_format.c: the parts of Prometheus' text format. */
void prom_family(
    FILE *out, const char *name, const char *type, const char *help);
void prom_label(FILE *out, char separator, const char *key, const char *text);
void prom_peer_label(
    FILE *out, char separator, const char *key, uint64_t peer_id);
void prom_value(FILE *out, double number);
void prom_single(FILE *out, const char *name, const char *type,
    const char *help, double number);
double prom_number_of(const void *row, const struct number_family *family);

/* metrics_peers.c: prints the numbers of connections, in Weave Net's metric. */
void metrics_print_connections(const struct report *report, FILE *out);
/* Prints the metrics of each peer, and those of the paths to the peers. */
void metrics_print_peers(const struct report *report, FILE *out);

#endif
