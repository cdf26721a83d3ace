/*
 * Writes this node's status and compliance report to the log, as one line of
 * JSON: when it has changed, and at intervals. So "kubectl weave" can show them
 * to a user who may read logs, but not run programs in our pod. audits.md has
 * the format.
 */
#ifndef KUBE_LOGGED_REPORT_H
#define KUBE_LOGGED_REPORT_H

#include "common/output/evidence.h"
#include "weaved/kube/nodes/nodes.h"

/* Returns when the daemon is to be asked for EVIDENCE_PARTS again, ms. */
uint64_t logged_report_due(void);
/* Call these three for that request. "error" is NULL if it has succeeded. */
void logged_report_begin(uint64_t now);
void logged_report_row(uint32_t type, const void *row, size_t len);
void logged_report_end(const char *error, const struct nodes *nodes);

#endif
