/*
 * Prints a report of the control protocol in Prometheus' text format 0.0.4.
 * Weave Net's metrics have their old names, labels and help texts. New ones
 * begin with weaved_.
 */
#ifndef HTTP_METRICS_H
#define HTTP_METRICS_H

#include <stdio.h>

#include "common/output/report.h"

/* maximum number of peers with their own time series */
#define METRICS_PEERS_MAX 1024
/*
 * Maximum length of a label's value, bytes, before quotes and backslashes are
 * escaped.
 */
#define METRICS_LABEL_MAX 128

/*
 * Prints all metrics. Leaves out those of network policies if weaved need not
 * enforce any. If a metric has no values, prints only its help text and type.
 * report must be sorted and have a status row.
 */
void metrics_print(const struct report *report, FILE *out);

#endif
