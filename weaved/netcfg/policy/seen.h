/*
 * The flow log: a table in which the kernel records which addresses talk to
 * each other, for the record of flows. It drops nothing.
 */
#ifndef POLICY_SEEN_H
#define POLICY_SEEN_H

#include "weaved/privsep/dispatch.h"
#include "weaved/netcfg/policy/script.h"

/*
 * Answers POLICY_SEEN_ASK with the connections that have had a packet since the
 * last call, and makes the table if it is missing. "policies" is the table of
 * script.h in force, for the refused connections, or NULL.
 */
void seen_report(
    struct pipe *kube, const struct script_conf *conf, const char *policies);
/* Makes the next answer include the whole table, for a new kube process. */
void seen_repeat(void);
void seen_remove(const char *bridge);

#endif
