#include <sys/syscall.h>
#include <sys/wait.h>

#include <sched.h>
#include <stdint.h>
#include <unistd.h>

#include "weaved/engine/time_slice.h"

/*
 * Just below the kernel's smallest default, which is enough to preempt others.
 * With less, single requests on a busy host take longer.
 */
#define SLICE_NS 600000

/* struct sched_attr of sched_setattr(2), which glibc has only since 2.41 */
struct scheduling {
	uint32_t size, policy;
	uint64_t flags;
	int32_t nice;
	uint32_t priority;
	uint64_t runtime, deadline, period;
};

/* Keeps the nice value, and any other policy that the operator has chosen. */
static void
shorten_for(pid_t pid)
{
	struct scheduling attr = {0};

	if (syscall(SYS_sched_getattr, pid, &attr, sizeof(attr), 0) == -1 ||
	    attr.policy != SCHED_OTHER)
		return;
	attr.runtime = SLICE_NS;
	syscall(SYS_sched_setattr, pid, &attr, 0);
}

/* A child asks for us, because an operator's filter may kill the caller. */
void
time_slice_shorten(void)
{
	const pid_t engine = getpid(), child = fork();

	if (child == 0) {
		shorten_for(engine);
		_exit(0);
	}
	if (child != -1)
		waitpid(child, NULL, 0);
}
