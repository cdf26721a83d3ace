/*
 * Moves the daemon to the background. This happens before any secret is read,
 * because a forked process does not inherit the locks that keep secrets out of
 * swap space. The exit status of the process that the user started tells
 * whether the daemon has started.
 */
#ifndef PARENT_PROCESS_DETACH_H
#define PARENT_PROCESS_DETACH_H

/*
 * Forks. Returns 0 in the new process, which leads its own session, or -1 with
 * errno if there is no new process. In the old process, this function never
 * returns: the process exits with status 0 when the new one calls
 * detach_done(), or with status 1 if the new one ends without that call.
 */
int detach_begin(void);
/*
 * Notifies the process that waits in detach_begin() that the daemon has
 * started, and detaches from standard input, output and error.
 */
void detach_done(void);
/*
 * Notifies systemd that the daemon has started, if systemd waits for that
 * (sd_notify(3)). Returns -1 with errno on failure.
 */
int detach_notify_systemd(void);

#endif
