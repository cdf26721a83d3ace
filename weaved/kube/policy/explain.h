/*
 * Answers CTL_EXPLAIN: what network policies say about a connection, and why.
 */
#ifndef KUBE_POLICY_EXPLAIN_H
#define KUBE_POLICY_EXPLAIN_H

#include "common/cause.h"
#include "common/ctl.h"
#include "common/ctl_policy.h"
#include "weaved/ipc/policy.h"
#include "weaved/kube/policy/verdict.h"

/* Passes on a row of the answer. */
typedef void explain_row(void *arg, uint32_t type, const void *row, size_t len);

/* Sets *why to the reason if there is no answer, otherwise to CAUSE_NONE. */
void explain(const struct cluster *cluster, const struct ctl_explain *question,
    explain_row *row, void *arg, struct reason *why);

/*
 * Sends the rows about a refused connection: the names of its client and
 * server, and the policies that refuse it. "now" is in ms.
 */
void explain_denial(const struct cluster *cluster,
    const struct policy_denied *denied, uint64_t now, explain_row *row,
    void *arg);
/* Answers CTL_ANSWERS. Returns false if the pattern is invalid. */
bool explain_answers(const struct cluster *cluster, const char *pattern,
    uint64_t now, explain_row *row, void *arg);
/* Writes "NAMESPACE/NAME" of the pod with this address, or else the address. */
void explain_address(const struct cluster *cluster, struct ipaddr addr,
    char text[CTL_OBJECT_MAX]);
/* Returns the end of a connection that has this address. */
struct conn_end explain_conn_end(
    const struct cluster *cluster, struct ipaddr addr);

#endif
