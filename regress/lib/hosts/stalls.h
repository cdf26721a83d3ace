/* A host's log reader and disk, which a test can stall. */
#ifndef LIB_HOSTS_STALLS_H
#define LIB_HOSTS_STALLS_H

#include "regress/lib/hosts/net.h"

/* Starts the daemon, and copies its log through a pipe. For one host only. */
void stalls_start_piped(struct host *host);
/* Stops the reader and fills the pipe, or lets the reader go on. */
void stalls_log(bool stalled);
/*
 * Gives one host that is not running a state directory on a file system of its
 * own. Skips the test if it cannot make one.
 */
void stalls_give_disk(struct host *host);
/* Freezes or thaws that file system. It also thaws when the test ends. */
void stalls_disk(bool frozen);

#endif
