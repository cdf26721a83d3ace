/*
 * Probes run in rounds, without the event loop. tcp_probe() starts a
 * non-blocking connect(2) in the round "running". The next tcp_probe_round()
 * reads each socket's result, and moves the round to "ended", where tcp_probe()
 * finds the result. A connection that is still pending then is
 * TCP_PROBE_SILENT.
 */
#include "weaved/kube/nodes/tcp_probe.h"

#include <sys/socket.h>

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "common/sockaddr.h"

#define TCP_PROBES_MAX 64 /* maximum probes in one round */

static struct round {
	uint16_t port;
	size_t count;
	struct probe {
		struct ipaddr addr;
		int fd; /* -1 if the result is known */
		enum tcp_probe result;
	} probes[TCP_PROBES_MAX];
} running, ended;

/* Closes the probe. "error" is the errno of connect(2), or 0. */
static void
finish(struct probe *probe, int error)
{
	probe->result = error == 0  ? TCP_PROBE_OPEN
	    : error == ECONNREFUSED ? TCP_PROBE_REFUSED
				    : TCP_PROBE_SILENT;
	close(probe->fd);
	probe->fd = -1;
}

void
tcp_probe_round(uint16_t port)
{
	for (size_t i = 0; i < running.count; i++) {
		struct pollfd done = {running.probes[i].fd, POLLOUT};
		int error = ETIMEDOUT;
		socklen_t len = sizeof(error);

		if (done.fd == -1)
			continue;
		if (poll(&done, 1, 0) == 1)
			getsockopt(done.fd, SOL_SOCKET, SO_ERROR, &error, &len);
		finish(&running.probes[i], error);
	}
	ended = running;
	running = (struct round){port};
}

enum tcp_probe
tcp_probe(struct ipaddr addr)
{
	struct probe *probe = running.probes + running.count;
	union sockaddr_ip to;
	socklen_t len =
	    sockaddr_put((struct endpoint){addr, running.port}, &to);

	for (size_t i = 0; i < ended.count; i++)
		if (ipaddr_equal(ended.probes[i].addr, addr))
			return ended.probes[i].result;
	if (running.count == TCP_PROBES_MAX)
		return TCP_PROBE_PENDING;
	running.count++;
	*probe = (struct probe){addr,
	    socket(
		to.sa.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0),
	    TCP_PROBE_SILENT};
	if (probe->fd != -1 && connect(probe->fd, &to.sa, len) == -1 &&
	    errno != EINPROGRESS)
		finish(probe, errno);
	return TCP_PROBE_PENDING;
}
