/*
 * The record of refused connections. Each is judged when netcfg first reports
 * it, so that its entry and its line in the log outlive pods, policies and the
 * kernel's table. All times are in ms.
 */
#ifndef KUBE_POLICY_REFUSALS_H
#define KUBE_POLICY_REFUSALS_H

#include "weaved/kube/policy/explain.h"

/*
 * Takes an entry of the kernel. Only its new packets count, and none that the
 * policies allow, such as those of a pod that was not known yet.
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
void refusals_count(struct ctl_refused counts[CTL_REFUSED_MAX]);

#endif
