#include <poll.h>
#include <string.h>

#include "common/clock.h"
#include "version.h"
#include "weave-net/call.h"

/*
 * How long to wait for a daemon that is starting, ms. At a boot, podman leaves
 * a container down if ADD fails, and Nomad ends a job if CHECK fails.
 * containerd makes the node NotReady if STATUS fails once. The other commands
 * wait only as long as a restart takes.
 */
#define START_MS 15000
#define RESTART_MS 1000
#define PAUSE_MS 50

static int connect_daemon(struct call *, const char *, char *);

static int
connect_daemon(struct call *call, const char *path, char *why)
{
	const enum cni_command command = call->env.command;
	const uint64_t end = clock_ms(CLOCK_MONOTONIC) +
	    (command == COMMAND_ADD || command == COMMAND_CHECK ||
			command == COMMAND_STATUS
		    ? START_MS
		    : RESTART_MS);

	for (;;) {
		call->daemon = ctlclient_open(
		    path, "weave-net " VERSION, CTLCLIENT_TIMEOUT_MS, why);
		if (call->daemon != NULL &&
		    ctlip_status(call->daemon, &call->status, why) == 0)
			return 0;
		call_close(call);
		if (clock_ms(CLOCK_MONOTONIC) >= end)
			return -1;
		poll(NULL, 0, PAUSE_MS);
	}
}

int
call_daemon(struct call *call, struct cni_error *error)
{
	char why[CTLCLIENT_ERROR_MAX];
	const char *path = CTL_SOCKET_PATH;

	if (call->daemon != NULL)
		return 0;
	if (call->env.control != NULL)
		path = call->env.control;
	else if (call->conf.control != NULL)
		path = call->conf.control;
	if (connect_daemon(call, path, why) == -1)
		return cni_fail(error, CNI_AGAIN, NULL, "%s", why);
	if (call->conf.bridge == NULL ||
	    strcmp(call->conf.bridge, call->status.status.bridge) == 0)
		return 0;
	call_close(call);
	return cni_fail(error, CNI_CONFIG, NULL,
	    "invalid network configuration: \"bridge\" is %s, but weaved uses "
	    "bridge %s",
	    call->conf.bridge, call->status.status.bridge);
}

void
call_close(struct call *call)
{
	ctlclient_close(call->daemon);
	call->daemon = NULL;
}
