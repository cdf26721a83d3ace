/*
 * Hand-over: lets a new daemon take over from the one that runs on this host,
 * and restores the old one if the new one fails. With WEAVED_HANDOVER in the
 * environment, the first process is a supervisor, and the parent process is its
 * child. A parent cannot restart itself, because it has dropped the necessary
 * privileges.
 *
 *	old supervisor                      new supervisor
 *	                                    prepares a parent
 *	                   <-- SUPERVISOR_REQUEST --
 *	prepares a backup parent
 *	stops its running parent
 *	unlocks the state directory         locks the state directory
 *	                   <-- SUPERVISOR_TOOK --
 *	waits for the lock,                 starts its parent; exits if that
 *	and then starts the backup parent   fails while the old one waits
 *
 * The lock alone decides who runs, so either side may die at any step. Only
 * these two bytes pass between the supervisors. They may be of different
 * releases, so the bytes and the socket's name must never change.
 */
#ifndef PARENT_SUPERVISOR_SUPERVISOR_H
#define PARENT_SUPERVISOR_SUPERVISOR_H

#include "weaved/parent/conf/conf.h"
#include "weaved/parent/state/state.h"

#define SUPERVISOR_SOCKET ".handover" /* suffix of the control socket's path */

enum supervisor_message {
	/* from the new supervisor to the old one */
	SUPERVISOR_REQUEST = 'a',
	SUPERVISOR_TOOK = 't',
	/* from a supervisor to its parent process, which echoes the byte */
	SUPERVISOR_PREPARE = 'p', /* do the slow setup that needs no lock */
	SUPERVISOR_WORKS = 'w', /* health check; echoed only if healthy */
	/*
	 * answer to SUPERVISOR_WORKS: healthy, but too few peers are connected
	 * yet
	 */
	SUPERVISOR_CONNECTS = 'c',
	SUPERVISOR_START = 's' /* has no answer */
};

/*
 * Runs the supervisor. "record" is a file that always holds the supervisor's
 * current role; see "Hand-over" in weaved(8). "state" is not locked yet. Each
 * parent process begins in run(), which gets its socket to the supervisor and
 * returns the exit status.
 */
void supervisor_run(const char *record, const struct conf *conf,
    struct state *state, int (*run)(int)) __attribute__((noreturn));

#endif
