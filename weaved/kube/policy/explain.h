/*
 * Answers CTL_EXPLAIN: what network policies say about a connection, and why.
 */
#ifndef KUBE_POLICY_EXPLAIN_H
#define KUBE_POLICY_EXPLAIN_H

#include "common/cause.h"
#include "common/ctl.h"
#include "common/ctl_policy.h"
#include "weaved/kube/policy/verdict.h"
#include "weaved/shared/policy.h"

/* Passes on a row of the answer. */
typedef void explain_row(void *arg, uint32_t type, const void *row, size_t len);

/* Sets *why to the reason if there is no answer, otherwise to CAUSE_NONE. */
void explain(const struct cluster *cluster, const struct ctl_explain *question,
    explain_row *row, void *arg, struct reason *why);

/*
 * Sends the rows about a refused connection: the names of its client and
 * server, and which of the two has policies that would refuse it now. "number"
 * counts the connections of one answer from 0.
 */
void explain_denial(const struct cluster *cluster,
    const struct policy_denied *denied, uint32_t number, explain_row *row,
    void *arg);
/* Returns the end of a connection that has this address. */
struct conn_end explain_conn_end(
    const struct cluster *cluster, struct ipaddr addr);

#endif
