/*
 * The record of refused connections, for "weavectl policy denied", the log and
 * the counters by namespace.
 *
 * The kernel counts refused packets by client, server, protocol and port, and
 * netcfg reports these entries periodically. Each connection is evaluated
 * against the policies when it is reported, and the result is stored. So its
 * record still names the pods and policies after they, or the kernel's table,
 * are gone. All times are in ms.
 */
#ifndef KUBE_POLICY_REFUSALS_H
#define KUBE_POLICY_REFUSALS_H

#include "weaved/kube/policy/explain.h"

/*
 * Handles an entry of the kernel's table. Counts only the packets since the
 * last report, and only if the policies refuse the connection: the kernel also
 * drops allowed packets while a new pod is not known yet.
 */
void refusals_take(const struct cluster *cluster,
    const struct policy_denied *denied, uint64_t now);
/*
 * Logs what the rate limits left out, and forgets the counters of deleted
 * namespaces. Call it every few seconds.
 */
void refusals_tick(const struct cluster *cluster, uint64_t now);
/* Answers CTL_DENIED, with the newest connection first. */
void refusals_list(uint64_t now, explain_row *row, void *arg);
void refusals_get_counters(struct ctl_refused counts[CTL_REFUSED_MAX]);

#endif
