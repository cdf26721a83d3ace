/* Makes the pipes between children. */
#include <errno.h>

#include "weaved/parent/parent_internal.h"
#include "weaved/privsep/child.h"

#define PIPE_RETRY_MS 200 /* after there were no descriptors for a pipe */

/*
 * Which children share a pipe. The engine never gets one to netcfg, because the
 * engine talks to the network and netcfg can change the host. A "late" pipe is
 * made only once the engine is activated, the others once the bridge exists.
 */
const struct link parent_links[] = {
    {PROC_NETCFG, PROC_CONTROL, IMSG_PIPE},
    {PROC_ENGINE, PROC_CONTROL, IMSG_PIPE, .late = true},
    {PROC_DOCKER, PROC_CONTROL, IMSG_PIPE, .late = true},
    {PROC_HTTP, PROC_CONTROL, IMSG_PIPE},
    {PROC_DNS, PROC_CONTROL, IMSG_PIPE},
    {PROC_DNS, PROC_NETCFG, IMSG_PIPE},
    {PROC_KUBE, PROC_CONTROL, IMSG_PIPE},
    {PROC_KUBE, PROC_CONTROL, IMSG_SERVICE},
    {PROC_KUBE, PROC_NETCFG, IMSG_PIPE},
    {PROC_LEARNER, PROC_NETCFG, IMSG_PIPE},
    {PROC_LEARNER, PROC_KUBE, IMSG_PIPE},
    {PROC_HEALTH, PROC_NETCFG, IMSG_PIPE},
    {0},
};

/* The links whose pipe is due, but could not be made. */
static bool is_missing[sizeof(parent_links) / sizeof(parent_links[0])];
static struct event *pipe_retry;

void
parent_make_pipe(const struct link *link)
{
	struct spawn *a = parent.procs[link->a], *b = parent.procs[link->b];
	struct imsg_pipe to_a = {link->b}, to_b = {link->a};
	const bool is_due =
	    link->late ? parent.engine_started : parent.host_ready;
	bool *missing = &is_missing[link - parent_links];
	const bool was_missing = *missing;
	int pair[2];

	*missing = false;
	if (!is_due || spawn_pipe(a) == NULL || spawn_pipe(b) == NULL)
		return;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0,
		pair) == -1) {
		if (!was_missing)
			log_warn_errno("cannot connect the processes %s and %s",
			    proc_name(link->a), proc_name(link->b));
		*missing = true;
		event_after(pipe_retry, PIPE_RETRY_MS);
		return;
	}
	spawn_send(a, link->type, 0, pair[0], &to_a, sizeof(to_a));
	spawn_send(b, link->type, 0, pair[1], &to_b, sizeof(to_b));
}

static void
parent_retry_pipes(evutil_socket_t fd, short what, void *arg)
{
	for (size_t i = 0; parent_links[i].type != 0; i++)
		if (is_missing[i])
			parent_make_pipe(&parent_links[i]);
}

void
parent_init_pipes(void)
{
	pipe_retry = timer_new(parent.base, parent_retry_pipes, NULL);
}

void
parent_link_child(const struct spawn *spawn)
{
	for (const struct link *link = parent_links; link->type != 0; link++)
		if (spawn == parent.procs[link->a] ||
		    spawn == parent.procs[link->b])
			parent_make_pipe(link);
}

enum cause
parent_child_fault(enum proc_id proc)
{
	for (size_t i = 0; parent_links[i].type != 0; i++)
		if (is_missing[i] && parent_links[i].a == proc)
			return CAUSE_PROCESS_SILENT;
	return spawn_fault(parent.procs[proc]);
}

static bool
parent_are_linked(const struct spawn *spawn, uint32_t proc)
{
	for (const struct link *link = parent_links; link->type != 0; link++) {
		if (link->a == proc && spawn == parent.procs[link->b])
			return true;
		if (link->b == proc && spawn == parent.procs[link->a])
			return true;
	}
	return false;
}

void
parent_handle_protocol_error(void *arg, struct imsg *imsg)
{
	const struct imsg_pipe *message = imsg->data;
	struct spawn *reporter = arg;

	if (parent_are_linked(reporter, message->proc))
		spawn_reported(parent.procs[message->proc], reporter);
	else
		spawn_protocol_error(reporter);
}
