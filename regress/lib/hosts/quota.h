/*
 * A real control group with a quota of processor time, in version 1 or 2. A
 * test can have one. It must call quota_remove() in its cleanup routine.
 */
#ifndef LIB_HOSTS_QUOTA_H
#define LIB_HOSTS_QUOTA_H

#include <sys/types.h>

/*
 * Moves a process with all its threads into a new group, whose parent has the
 * quota. Skips the test if this machine does not allow that.
 */
void quota_enter(pid_t pid);
/* Sets the quota, per cent of one core: at least 5, or 0 for no limit. */
void quota_set(unsigned percent);
void quota_remove(void);

#endif
