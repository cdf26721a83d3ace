/*
 * Handles the pipe on which the kube process sends netcfg the rules of the
 * network policies. The messages are described in weaved/ipc/policy.h. A
 * change takes effect only when all its messages have come.
 */
#ifndef POLICY_REQUESTS_H
#define POLICY_REQUESTS_H

#include <event2/event.h>
#include <stdbool.h>

/* Must be called once, before the other functions. */
void requests_init(struct event_base *base);
/* Takes over fd, a pipe to the kube process, in place of the previous pipe. */
void requests_connect(int fd);
/*
 * Call this when policies are off. Closes the pipe if it has delivered
 * policies; the parent restarts that kube process.
 */
void requests_stop(void);
/*
 * Reports to the kube process whether packets between pods of this host bypass
 * the firewall rules.
 */
void requests_set_bypassed(bool bypassed);
/* Tells kube whether the kernel has all that encryption-scope needs. */
void requests_report_nodes(bool ready);

#endif
