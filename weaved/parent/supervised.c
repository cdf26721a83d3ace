/*
 * The parent process's side of the supervisor protocol; see supervisor.h. It
 * has two phases. Before the start, supervised_await_start() echoes each
 * SUPERVISOR_PREPARE when the setup is done. Afterwards, each byte from the
 * supervisor is a health check, and the answer is:
 *
 *     SUPERVISOR_WORKS      healthy, and has_most_neighbours()
 *     SUPERVISOR_CONNECTS   healthy, and has reached a peer, but too few
 *     none                  otherwise
 */
#include <sys/socket.h>

#include <unistd.h>

#include "common/finding.h"
#include "weaved/parent/kubernetes.h"
#include "weaved/parent/parent_internal.h"
#include "weaved/parent/supervisor/supervisor.h"
#include "weaved/privsep/child.h"

#define API_MS 60000 /* time for a new daemon to read the API server */

static uint64_t started; /* time of supervised_watch(), ms */

bool
supervised_await_start(int supervisor, bool (*prepare)(void))
{
	char byte;

	while (recv(supervisor, &byte, 1, 0) == 1) {
		if (byte == SUPERVISOR_START)
			return true;
		if (!prepare())
			break;
		send(supervisor, &byte, 1, MSG_NOSIGNAL);
	}
	return false;
}

static void
count_scope_fault(void *count, const struct reason *why)
{
	if (why->cause == CAUSE_SCOPE_FAILED ||
	    why->cause == CAUSE_SCOPE_NO_PODS)
		++*(unsigned *)count;
}

/* Returns true if a failure of the scope, and not its start, refuses pods. */
static bool
scope_has_failed(void)
{
	unsigned count = 0;

	finding_each(count_scope_fault, &count);
	return count == 2;
}

/*
 * Returns true if the daemon has started, neither a child nor the scope has a
 * fault, and IPAM has not been waiting for the API server for longer than
 * API_MS.
 */
static bool
is_healthy(void)
{
	for (int i = PROC_ENGINE; i < PROC_MAX; i++)
		if (parent_child_fault((enum proc_id)i) != CAUSE_NONE)
			return false;
	if (kubernetes_awaits_membership(parent.conf) &&
	    parent.conf->set.ipalloc_range.len != 0 &&
	    proc_now() - started > API_MS)
		return false;
	return parent.started && !scope_has_failed();
}

/*
 * Returns true if most of the previous daemon's neighbours are back. One is not
 * enough, because it may have the same faulty update. A neighbour counts only
 * when packets pass between the two hosts.
 */
static bool
has_most_neighbours(void)
{
	const size_t limit = parent.conf->set.connection_limit;

	return parent.nprevious == 0 ||
	    2 * parent.nneighbours > parent.nprevious ||
	    (limit != 0 && 2 * parent.nneighbours > limit);
}

/*
 * Answers the supervisor only if this daemon is healthy and has reached a peer,
 * or needs none. Stops the daemon if the supervisor has closed the socket.
 */
static void
answer_health_check(evutil_socket_t supervisor, short what, void *arg)
{
	char byte;

	if (recv(supervisor, &byte, 1, MSG_DONTWAIT) != 1) {
		event_del(event_base_get_running_event(parent.base));
		parent_stop();
		return;
	}
	if (!is_healthy())
		return;
	if (has_most_neighbours())
		byte = SUPERVISOR_WORKS;
	else if (parent.had_session || parent.nneighbours > 0)
		byte = SUPERVISOR_CONNECTS;
	else
		return;
	send(supervisor, &byte, 1, MSG_NOSIGNAL | MSG_DONTWAIT);
}

void
supervised_watch(int supervisor)
{
	started = proc_now();
	watch_new(parent.base, supervisor, EV_READ, answer_health_check, NULL);
}
