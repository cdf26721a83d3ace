/* A host's log reader and disk, which a test can stall. */
#ifndef LIB_HOSTS_STALLS_H
#define LIB_HOSTS_STALLS_H

#include "regress/lib/hosts/net.h"

enum stalls_disk {
	STALLS_WELL,
	STALLS_SLOW, /* each change of a file takes up to a tenth of a second */
	STALLS_FROZEN,
	STALLS_FULL,
	STALLS_FAILING /* no file can be made, renamed or removed */
};

/* Starts the daemon, and copies its log through a pipe. For one host only. */
void stalls_start_piped(struct host *host);
/* Stops the reader and fills the pipe, or lets the reader go on. */
void stalls_log(bool stalled);
/*
 * Gives one host that is not running a state directory on a file system of its
 * own, "disk/state" in the host's directory. "disk/etc" is for its password.
 * Skips the test if it cannot make one.
 */
void stalls_give_disk(struct host *host);
/* Changes that file system's state. It also thaws when the test ends. */
void stalls_disk(enum stalls_disk state);
/* Ends the daemon, and loses all that the file system has not written. */
void stalls_cut_power(struct host *host);
/* Mounts it again, in the state STALLS_WELL. No child of the test may run. */
void stalls_restore_power(struct host *host);

#endif
