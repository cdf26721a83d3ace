/*
 * Network policies in the kube process: connects policy/enforce.h with the API
 * server, the pipe to netcfg and the event loop.
 */
#ifndef KUBE_POLICY_LOOP_H
#define KUBE_POLICY_LOOP_H

#include "common/cause.h"
#include "weaved/kube/nodes/nodes.h"

struct settings;

/*
 * Call this before child_run(), which receives the pipe to the netcfg process.
 * warn() reports failures of the other watches, like watch_loops_warn().
 */
void policies_init(void (*warn)(struct reason *stuck, struct reason *ignored));
/*
 * Starts to enforce network policies as soon as netcfg is connected. "node" is
 * the name of our own node; that name and the range in "set" are copied.
 */
void policies_start(
    const char *node, const struct settings *set, const struct nodes *nodes);
/* Call this when the nodes that policies_start() was given have changed. */
void policies_nodes_changed(void);
/* Returns true if this host enforces network policies. */
bool policies_are_on(void);
/*
 * Calls row() with the answer to CTL_NAMESPACES. Returns false if that is not
 * known.
 */
bool policies_list_namespaces(
    void (*row)(void *, uint32_t, const void *, size_t), void *arg);
/* Takes over fd, a pipe on which the control process asks about policies. */
void policies_serve(int fd);
/* Takes over fd, the pipe on which the learner sends DNS answers. */
void policies_connect_learner(int fd);

#endif
