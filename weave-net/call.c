/* Connects the CNI plugin to the daemon, and waits for one that is starting. */
#include <sys/param.h>
#include <sys/stat.h>

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "version.h"
#include "weave-net/call.h"

/*
 * How long to wait for a daemon that is starting, ms. At a boot, podman leaves
 * a container down if ADD fails. DEL and GC wait only as long as a restart
 * takes; for STATUS see status_wait_ms(). CHECK does not wait, because CRI-O
 * checks each pod before it starts any container, also that of the daemon.
 */
#define START_MS 15000
#define RESTART_MS 1000
#define CHECK_MS 1000 /* how long CHECK waits for a daemon that hangs */
#define PAUSE_MS 50
#define STATUS_EVERY_MS 5000 /* how often the kubelet causes a STATUS */

/*
 * Returns how long STATUS waits, ms. containerd makes the node NotReady if
 * STATUS fails once, so it must outlast a restart. But after a boot the kubelet
 * starts the daemon's pod only when STATUS has answered. So STATUS waits only
 * if the daemon has answered a moment ago, which the mtime of the file "stamp"
 * shows.
 */
static int64_t
status_wait_ms(const char *stamp)
{
	struct stat st;
	int64_t age;

	if (stat(stamp, &st) == -1)
		return 0;
	age = (int64_t)clock_ms(CLOCK_REALTIME) - st.st_mtime * 1000;
	return MAX(0, MIN(START_MS, START_MS + STATUS_EVERY_MS - age));
}

static void
renew_stamp(const char *stamp)
{
	int fd = open(stamp, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd != -1) {
		futimens(fd, NULL);
		close(fd);
	}
}

static int
connect_daemon(struct call *call, const char *path, char *why)
{
	const enum cni_command command = call->env.command;
	const int timeout =
	    command == COMMAND_CHECK ? CHECK_MS : CTLCLIENT_TIMEOUT_MS;
	uint64_t end = clock_ms(CLOCK_MONOTONIC);
	char stamp[PATH_MAX];

	snprintf(stamp, sizeof(stamp), "%s.status", path);
	if (command == COMMAND_STATUS)
		end += (uint64_t)status_wait_ms(stamp);
	else if (command == COMMAND_ADD)
		end += START_MS;
	else if (command != COMMAND_CHECK)
		end += RESTART_MS;
	for (;;) {
		call->daemon =
		    ctlclient_open(path, "weave-net " VERSION, timeout, why);
		if (call->daemon != NULL &&
		    ctlip_status(call->daemon, &call->status, why) == 0)
			break;
		call_close(call);
		if (clock_ms(CLOCK_MONOTONIC) >= end)
			return -1;
		poll(NULL, 0, PAUSE_MS);
	}
	if (command == COMMAND_STATUS)
		renew_stamp(stamp);
	return 0;
}

int
call_open(struct call *call, struct cni_error *error)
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
