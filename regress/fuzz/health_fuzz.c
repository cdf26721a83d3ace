/*
 * Runs the health process, whose port gets frames during and between rounds
 * (steps.h). It reports only probes that were asked for, and pods cannot make
 * it send more than one reset for each probe.
 */
#include <sys/uio.h>

#include <setjmp.h>
#include <unistd.h>

#include "regress/fuzz/steps.h"
#include "weaved/ipc/health.h"
#include "weaved/privsep/child.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

enum kind {
	FRAME,
	BEGIN_ROUND, /* struct imsg_health_round */
	END_ROUND,
	KINDS
};

static struct {
	jmp_buf started;
	struct event_base *base;
	struct event *deadline;
	const struct dispatch_entry *of_parent, *of_netcfg;
	size_t parent_entries;
	int port; /* our end of the TAP device */
	uint32_t probes; /* of the last round */
	int frames_left; /* that the process may send in this round */
} it;

void
__wrap_child_init(enum proc_id proc, const struct dispatch_entry *table,
    size_t entries, void *arg)
{
	it.of_parent = table;
	it.parent_entries = entries;
}

void
__wrap_child_run(void)
{
	longjmp(it.started, 1);
}

struct event_base *
__wrap_child_base(void)
{
	return it.base;
}

/* The probes of the first round get the ports from 32777 on. */
uint32_t
__wrap_arc4random(void)
{
	return 0;
}

struct event *
__wrap_timer_new(struct event_base *base, event_callback_fn call, void *arg)
{
	if (it.deadline != NULL)
		event_free(it.deadline);
	it.deadline = evtimer_new(base, call, arg);
	return it.deadline;
}

struct pipe *
__wrap_pipe_new(struct event_base *base, int fd,
    const struct dispatch_entry *table, size_t entries,
    void (*ended)(void *, enum pipe_end), void *arg)
{
	it.of_netcfg = table;
	return (struct pipe *)&it;
}

void
__wrap_pipe_send(struct pipe *pipe, uint32_t type, uint32_t id, int fd,
    const void *data, size_t len)
{
	const struct imsg_health_result *result = data;

	require((result->lost & ~it.probes) == 0);
	it.frames_left = 0;
}

ssize_t
__wrap_writev(int fd, const struct iovec *frame, int n)
{
	require(it.frames_left-- > 0);
	return (ssize_t)frame->iov_len;
}

static void
send_from_parent(uint32_t type, int fd)
{
	for (size_t i = 0; i < it.parent_entries; i++)
		if (it.of_parent[i].type == type)
			it.of_parent[i].handler(NULL, &(struct imsg){.fd = fd});
}

static void
start(void)
{
	int ends[2];

	if (it.base == NULL)
		require((it.base = event_base_new()) != NULL);
	if (setjmp(it.started) == 0)
		health_main();
	if (it.of_netcfg != NULL)
		return;
	require(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, ends) == 0);
	it.port = ends[0];
	send_from_parent(IMSG_HEALTH_TAP, ends[1]);
	send_from_parent(IMSG_PIPE, -1);
}

static void
take(const struct step *step)
{
	struct imsg_health_round round;

	if (step->kind == FRAME)
		require(write(it.port, step->data, step->len) != -1);
	else if (step->kind == BEGIN_ROUND) {
		step_fill(step, &round, sizeof(round));
		it.probes = round.probes;
		it.frames_left = 2 * __builtin_popcount(round.probes);
		it.of_netcfg->handler(NULL, &(struct imsg){.data = &round});
	} else if (evtimer_pending(it.deadline, NULL))
		event_active(it.deadline, EV_TIMEOUT, 0);
	event_base_loop(it.base, EVLOOP_NONBLOCK);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	start();
	it.frames_left = 0;
	steps_run(data, len, KINDS, take);
	return 0;
}
