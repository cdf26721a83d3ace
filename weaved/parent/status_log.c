/*
 * Keeps the state of the mesh among the last lines of the log, because "kubectl
 * logs" with a selector shows only ten lines of each pod. The engine logs the
 * state, and repeats it when several other lines have followed. This file
 * reports the number of log lines to the engine.
 */
#include "common/log.h"
#include "weaved/parent/parent_internal.h"

#define POLL_S 5

static struct event *timer;
/* the number of log lines, as last reported to the engine */
static uint64_t last_sent;

static void
poll_cb(evutil_socket_t fd, short what, void *arg)
{
	const struct timeval later = {POLL_S, 0};
	const struct imsg_log_lines message = {
	    log_lines() + parent_logged_reports()};

	evtimer_add(timer, &later);
	if (!parent.engine_started || message.count == last_sent)
		return;
	last_sent = message.count;
	spawn_send(parent.procs[PROC_ENGINE], IMSG_LOG_LINES, 0, -1, &message,
	    sizeof(message));
}

void
parent_keep_status_log(void)
{
	if (timer != NULL)
		return;
	timer = timer_new(parent.base, poll_cb, NULL);
	poll_cb(-1, 0, NULL);
}
