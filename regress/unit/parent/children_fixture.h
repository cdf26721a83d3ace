/* Children of the parent that have no process. The test sees their messages. */
#ifndef UNIT_PARENT_CHILDREN_FIXTURE_H
#define UNIT_PARENT_CHILDREN_FIXTURE_H

#include <signal.h>

#include "regress/unit/process_fixture.h"
#include "weaved/parent/parent_internal.h"

#define FIRST_PID 5000000 /* above the kernel's limit */

static struct message sent[IMSG_TYPE_MAX];
static struct message killed; /* children that have broken the protocol */
static pid_t starting_pid; /* 0 unless a child is being started */

REAL(fork);

FAKE(pid_t, fork, void)
{
	return starting_pid != 0 ? starting_pid : __real_fork();
}

FAKE(void, pipe_send, struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	keep(&sent[type], id, data, len);
}

FAKE(void, pipe_send_item, struct pipe *pipe, uint32_t type, const void *item,
    size_t len)
{
	keep(&sent[type], 0, item, len);
}

/* The child's last process exits, if it has one, and a new one gets ready. */
static void
restart_child(enum proc_id proc)
{
	struct spawn *child = parent.procs[proc];
	struct imsg_ready ready = {0};

	starting_pid = FIRST_PID + (pid_t)proc;
	spawn_reap(child, starting_pid, SIGKILL);
	ATF_REQUIRE_EQ(0, spawn_start(child));
	starting_pid = 0;
	spawn_handle_ready(child, &(struct imsg){.data = &ready});
}

FAKE(int, kill, pid_t pid, int number)
{
	ATF_REQUIRE(pid > FIRST_PID);
	killed.count++;
	restart_child((enum proc_id)(pid - FIRST_PID));
	return 0;
}

static inline void
ignore_child(struct spawn *child)
{
}

/*
 * Starts all children for a test of a layer below children.c. Their event loop
 * never runs, so they need not answer pings.
 */
static inline void
start_children(void)
{
	static const struct spawn_ops ops = {
	    .ready = ignore_child, .gone = ignore_child};
	struct event_base *base = event_base_new();

	for (enum proc_id i = PROC_ENGINE; i < PROC_MAX; i++) {
		parent.procs[i] = spawn_new(base, i, &parent.spawn_conf, &ops);
		restart_child(i);
	}
	handler_arg = parent.procs[PROC_NETCFG];
}

#endif
