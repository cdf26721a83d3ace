/*
 * Confines the parent, once it has opened its sockets and devices. The children
 * inherit these limits, and add their own (sandbox.h).
 */
#ifndef PARENT_PROCESS_CONFINE_H
#define PARENT_PROCESS_CONFINE_H

#include <stdbool.h>
#include <stddef.h>

#include "weaved/parent/conf/conf.h"

/*
 * From now on, the process can change files only in the state directory and in
 * the directories of the control socket and of the password files, whose list
 * ends with NULL. Returns false if a measure fails that the setting "sandbox"
 * demands.
 */
bool confine_parent(const struct conf *conf, const char *const *passwords);
/* Names the measures that are in force, and those that failed. */
const char *confine_text(void);

#endif
