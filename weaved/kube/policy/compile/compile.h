/*
 * Turns the state of the cluster into the rules that the netcfg process needs
 * for the pods of this node (weaved/ipc/policy.h). After a change, sends
 * only what differs. The rules depend only on the current state, not on earlier
 * ones.
 *
 * netcfg's tables have a limited capacity. If all rules together exceed it, the
 * namespaces that need most are refused, until the others fit. Isolated pods of
 * a refused namespace can have no connections.
 */
#ifndef KUBE_POLICY_COMPILE_COMPILE_H
#define KUBE_POLICY_COMPILE_COMPILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/ipc/policy.h"
#include "weaved/kube/policy/cluster.h"

/* Sends a message of weaved/ipc/policy.h. */
typedef void compiler_send(
    void *arg, uint32_t type, const void *data, size_t len);

struct compiler;

/*
 * "cluster" must exist until compiler_free(), which does not free it. Returns
 * NULL if there is no memory.
 */
struct compiler *compiler_new(
    struct cluster *cluster, compiler_send *send, void *arg);
void compiler_free(struct compiler *compiler);
/*
 * Call this if netcfg has restarted or did not apply the last change. The next
 * compiler_run() then sends everything, not only what has changed.
 */
void compiler_restart(struct compiler *compiler);
/*
 * Sends what has changed since the last call. Returns the serial of this
 * change, or 0 if nothing has changed. If there is no memory, sets *failed to
 * true and may have sent only a part of the change; the caller must then call
 * compiler_restart().
 */
uint32_t compiler_run(struct compiler *compiler, bool *failed);
/*
 * Returns true if a pattern that has been sent lacks this DNS answer. The next
 * compiler_run() then sends it.
 */
bool compiler_note_answer(
    struct compiler *compiler, const struct learned *learned);
/*
 * Writes the names of the refused namespaces, with ", " between them. Returns
 * "names", which is empty if no namespace is refused. A refused namespace gets
 * another chance when one of its policies changes, or after compiler_restart().
 */
const char *compiler_refused(
    const struct compiler *compiler, char *names, size_t size);
/* Returns how many pods of this node are isolated in one or both directions. */
size_t compiler_isolated(const struct compiler *compiler);

#endif
