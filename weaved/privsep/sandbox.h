/*
 * Confinement of the processes, as tables of what each of them may still do
 * after its start. internals/security.md lists the measures and the order in
 * which they are taken.
 */
#ifndef PRIVSEP_SANDBOX_H
#define PRIVSEP_SANDBOX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "weaved/weaved.h"

enum sandbox_policy {
	/* all measures must work, but Landlock only if the kernel has it */
	SANDBOX_REQUIRED,
	SANDBOX_STRICT, /* all measures must work, even Landlock */
	SANDBOX_BEST_EFFORT /* if a measure fails, that is only reported */
};

/*
 * Confines the calling process permanently and gives it uid and gid. Writes a
 * list of the measures in force ("uid 64783, empty root, ...") to "text", or,
 * if the function returns false, a list of those that failed. Calls prepare(),
 * unless it is NULL, when only the limit on processes and the system call
 * filter are missing. Threads that prepare() starts are confined like the
 * caller.
 */
bool sandbox_enter(enum proc_id proc, enum sandbox_policy policy, uint32_t uid,
    uint32_t gid, void (*prepare)(void), char text[CTL_TEXT_MAX]);

/*
 * Forbids core dumps and debuggers. The parent calls this first of all. Returns
 * 0, or -1 with errno.
 */
int sandbox_hide_parent(void);
/*
 * Reduces the parent's bounding, permitted and effective capabilities to those
 * it needs. The parent calls this once all files and sockets are open. To open
 * them, it has changed its gid for a moment, and the kernel has then allowed
 * debuggers again. So this function also calls sandbox_hide_parent() again.
 * Returns 0, or -1 with errno.
 */
int sandbox_limit_parent(void);

/*
 * Returns the system calls that this child may make, and then NULL. A blank
 * separates a name from a limit on its arguments.
 */
const char *const *sandbox_allowed(enum proc_id proc);

#endif
