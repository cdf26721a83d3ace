/*
 * Keeps the record of flows (flows.h) while the setting "flows" is on: polls
 * netcfg for new connections, has the parent save the record, exchanges
 * replicas with other nodes, and answers CTL_FLOWS.
 */
#ifndef KUBE_FLOWS_RECORDER_H
#define KUBE_FLOWS_RECORDER_H

#include "common/ctl_flows.h"
#include "weaved/kube/nodes/nodes.h"
#include "weaved/kube/policy/compile/enforce.h"
#include "weaved/privsep/dispatch.h"

/*
 * "control" points to the pipe on which requests come, which may be NULL.
 * "reconcile" is called when the enforcer has new work.
 */
void recorder_init(struct pipe *const *control, void (*reconcile)(void));
/* Call this if network policies are on. */
void recorder_start(struct enforcer *enforcer, const struct nodes *nodes);
/* Call this when netcfg has connected or gone. */
void recorder_set_connected(bool connected);
/* Handles netcfg's POLICY_FLOW_LOG and POLICY_FLOW_LOG_END. */
void recorder_recv(uint32_t type, const void *data);
/*
 * Records a refusal that has just begun, or the new packets of a sum. The next
 * poll would miss it if netcfg replaced the policies' table before. Call
 * recorder_flush() after the last one.
 */
void recorder_take_denial(const struct policy_denied *denied);
void recorder_flush(void);
dispatch_handler recorder_handle_request, recorder_handle_copy,
    recorder_handle_trail_lost;

#endif
