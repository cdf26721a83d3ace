/* Ends the children, and then the daemon. */
#include <sys/wait.h>

#include "weaved/parent/parent_internal.h"
#include "weaved/privsep/child.h"

#define STOP_MS 700 /* children that take longer to end are killed, ms */

void
parent_reap_children(void)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		for (int i = PROC_ENGINE; i < PROC_MAX; i++)
			if (spawn_reap(parent.procs[i], pid, status))
				break;
	if (!parent.stopping)
		return;
	/* In a hand-over the engine still runs; stop it after all others. */
	for (int i = PROC_ENGINE; i < PROC_MAX; i++)
		if (i != PROC_ENGINE && spawn_running(parent.procs[i]))
			return;
	spawn_stop(parent.procs[PROC_ENGINE]);
	if (!spawn_running(parent.procs[PROC_ENGINE]))
		event_base_loopbreak(parent.base);
}

void
parent_stop_timeout(evutil_socket_t fd, short what, void *arg)
{
	for (int i = PROC_ENGINE; i < PROC_MAX; i++) {
		if (spawn_running(parent.procs[i]))
			log_info(
			    "the %s process has not ended in time; killing it",
			    proc_name((enum proc_id)i));
		spawn_stop(parent.procs[i]);
		spawn_kill(parent.procs[i]);
	}
}

void
parent_stop(void)
{
	if (parent.stopping)
		return;
	log_info("stopping");
	parent.stopping = true;
	if (parent.nneighbours > 0 && !parent.discard_neighbours)
		parent_save_neighbours();
	/*
	 * In a hand-over, the engine keeps forwarding until the other children
	 * have exited.
	 */
	for (int i = PROC_ENGINE; i < PROC_MAX; i++)
		if (i != PROC_ENGINE || parent.supervisor == 0)
			spawn_stop(parent.procs[i]);
	event_after(parent.stop_timer, STOP_MS);
	parent_reap_children();
}

/*
 * Stops the daemon if the host could not be set up at the start. A later
 * failure does no harm, because what was set up before is still there.
 */
void
parent_host_failed(void)
{
	if (parent.host_ready || parent.stopping)
		return;
	parent.failed = true;
	parent_stop();
}
