/*
 * Runs a witness as a child process; see witness.h. The two talk over a socket
 * pair:
 *
 *   1. The witness confines itself, starts the trace, and reads the counters.
 *   2. It sends one byte, "ready", and witness_start() returns.
 *   3. Doctor sends the probes, and then shuts its side of the socket down.
 *   4. On that EOF, or earlier if a rule has dropped a probe, the witness reads
 *      the counters again, and sends a struct witness_result.
 *   5. witness_finish() takes the result, and kills the witness.
 */
#include <sys/socket.h>
#include <sys/wait.h>

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "weavectl/doctor/confine.h"
#include "weavectl/doctor/witness.h"

/* for each of the two messages: enough for two programs that hang */
#define DEADLINE_S (3 * CONFINE_PROGRAM_S)

/*
 * Reads the trace until a rule drops the probe, or doctor has sent its last
 * probe.
 */
static void
watch(struct nftrace *trace)
{
	struct pollfd wait[] = {
	    {CONFINE_DOCTOR_FD, POLLIN}, {trace->fd, POLLIN}};

	while (wait[0].revents == 0 && trace->dropped.family == 0 &&
	    poll(wait, 2, -1) != -1)
		nftrace_read(trace);
}

static void
witness_main(struct nftrace trace)
{
	struct drops drops = {0};
	struct netlink *netlink;
	struct witness_result result = {0};

	drops_open(&drops);
	if (!confine_enter(
		drops_has_legacy(&drops) ? CONFINE_LEGACY : CONFINE_NFTABLES) ||
	    (netlink = netlink_open(-1)) == NULL)
		return;
	nftrace_begin(&trace, netlink);
	drops_sample(&drops, netlink);
	send(CONFINE_DOCTOR_FD, "", 1, MSG_NOSIGNAL); /* ready */
	watch(&trace);
	drops_sample(&drops, netlink);
	close(trace.fd);
	result = (struct witness_result){.traced = trace.fd != -1,
	    .seen = trace.seen,
	    .answered = trace.answered,
	    .dropped_answer = trace.dropped_answer,
	    .out = trace.out,
	    .source = trace.source,
	    .destination = {trace.destination, trace.destination_port},
	    .counter_link = drops.most.index};
	strlcpy(result.counter, drops.most.name, sizeof(result.counter));
	if (trace.dropped.family != 0)
		nftrace_describe(&trace.dropped, result.dropped);
	else if (trace.translated.family != 0)
		nftrace_describe(&trace.translated, result.translated);
	send(CONFINE_DOCTOR_FD, &result, sizeof(result), MSG_NOSIGNAL);
}

void
witness_start(struct witness *witness, int ns, const struct nftrace *probe)
{
	const struct timeval deadline = {DEADLINE_S};
	int pair[2];

	*witness = (struct witness){-1, -1};
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) == -1)
		return;
	if ((witness->pid = fork()) == 0) {
		if (confine_isolate(ns, pair[1]))
			witness_main(*probe);
		_exit(0);
	}
	close(pair[1]);
	if (setsockopt(pair[0], SOL_SOCKET, SO_RCVTIMEO, &deadline,
		sizeof(deadline)) == 0 &&
	    recv(pair[0], &(char){0}, 1, 0) == 1)
		witness->fd = pair[0];
	else
		close(pair[0]);
}

bool
witness_has_ended(const struct witness *witness)
{
	return poll(&(struct pollfd){witness->fd, POLLIN}, 1, 0) == 1;
}

void
witness_finish(struct witness *witness, struct witness_result *result)
{
	if (shutdown(witness->fd, SHUT_WR) == -1 ||
	    recv(witness->fd, result, sizeof(*result), 0) != sizeof(*result))
		*result = (struct witness_result){0};
	result->dropped[sizeof(result->dropped) - 1] = '\0';
	result->translated[sizeof(result->translated) - 1] = '\0';
	result->counter[sizeof(result->counter) - 1] = '\0';
	if (witness->fd != -1)
		close(witness->fd);
	if (witness->pid == -1)
		return;
	/* Its programs cannot leave its process group. */
	kill(-witness->pid, SIGKILL);
	waitpid(witness->pid, NULL, 0);
}
