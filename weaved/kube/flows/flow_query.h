/*
 * Evaluates the record of flows against the policies in force, or against those
 * of a dry run. It never changes the cluster, so it cannot affect the rules in
 * force.
 */
#ifndef KUBE_FLOWS_FLOW_QUERY_H
#define KUBE_FLOWS_FLOW_QUERY_H

#include "weaved/kube/flows/flows.h"

/*
 * Limits on the size and time of an answer. The flows beyond them are
 * "Omitted".
 */
#define FLOW_QUERY_BYTES_MAX (12u << 20)
#define FLOW_QUERY_MS 1500

/*
 * Writes the answer that struct ctl_flows_text describes. Without a file, it
 * lists all flows. With a file, in the form that dry_run_read() takes, it lists
 * the flows that pass now but that the file would refuse.
 */
void flow_query_run(
    struct flows *flows, const char *file, size_t len, int64_t now, FILE *out);
/* Writes an answer that is only an error. */
void flow_query_fail(const char *error, FILE *out);

#endif
