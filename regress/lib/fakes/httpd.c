#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "common/addr.h"
#include "common/imsg.h"
#include "common/log.h"
#include "common/sockaddr.h"
#include "regress/lib/fakes/httpd.h"
#include "weaved/privsep/sandbox.h"
#include "weaved/weaved.h"

static void run_http(struct host *, int) __attribute__((noreturn));
static int listen_at(struct host *, const char *);
static void flush(struct imsgbuf *);
static void answer(struct imsgbuf *, const struct report *, uint32_t);
static void play_control(int, const struct report *) __attribute__((noreturn));

static void
run_http(struct host *host, int fd)
{
	char *const args[] = {(char *)(uintptr_t)"weaved",
	    (char *)(uintptr_t)"-P", (char *)(uintptr_t)"http", NULL};
	char *const environment[] = {NULL};

	if (setns(host->ns, CLONE_NEWNET) == 0 && fcntl(fd, F_SETFD, 0) == 0 &&
	    (fd == PROC_PIPE_FD || dup2(fd, PROC_PIPE_FD) != -1))
		execve(net_program("weaved"), args, environment);
	_exit(127);
}

static int
listen_at(struct host *host, const char *address)
{
	union sockaddr_ip name;
	struct endpoint endpoint;
	socklen_t len;
	int fd;

	ATF_REQUIRE(endpoint_parse(address, &endpoint));
	len = sockaddr_put(endpoint, &name);
	net_enter(host->ns);
	fd = socket(
	    name.sa.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	net_leave(host->net);
	ATF_REQUIRE(fd != -1);
	ATF_REQUIRE(bind(fd, &name.sa, len) == 0);
	ATF_REQUIRE(listen(fd, 16) == 0);
	return fd;
}

static void
flush(struct imsgbuf *buf)
{
	struct pollfd pfd = {imsgbuf_fd(buf), POLLOUT, 0};

	while (imsgbuf_pending(buf) > 0 && poll(&pfd, 1, -1) == 1)
		if (imsgbuf_write(buf) == -1)
			_exit(0);
}

static void
answer(struct imsgbuf *buf, const struct report *report, uint32_t id)
{
	const struct ctl_end end = {0};

	if (report->has_status)
		imsg_compose(buf, CTL_STATUS, id, -1, &report->status,
		    sizeof(report->status));
	for (uint32_t type = CTL_END; type < CTL_TYPE_MAX; type++) {
		const struct rows *rows = &report->rows[type];

		for (size_t i = 0; i < rows->count; i++) {
			imsg_compose(buf, type, id, -1,
			    (const char *)rows->data + i * rows->size,
			    rows->size);
			flush(buf);
		}
	}
	imsg_compose(buf, CTL_END, id, -1, &end, sizeof(end));
	flush(buf);
}

static void
play_control(int fd, const struct report *report)
{
	const struct ctl_hello hello = {.version = CTL_VERSION};
	struct imsgbuf *buf = imsgbuf_new(fd);
	struct pollfd pfd = {fd, POLLIN, 0};
	struct imsg imsg;

	while (
	    buf != NULL && poll(&pfd, 1, -1) == 1 && imsgbuf_read(buf) == 1) {
		while (imsg_get(buf, &imsg) == 1) {
			if (imsg.hdr.type == CTL_HELLO)
				imsg_compose(buf, CTL_HELLO, imsg.hdr.id, -1,
				    &hello, sizeof(hello));
			else
				answer(buf, report, imsg.hdr.id);
			flush(buf);
			imsg_clear(&imsg);
		}
	}
	_exit(0);
}

void
httpd_start(struct host *host, const char *address, const struct report *report)
{
	const struct imsg_start start = {WEAVED_UID_FALLBACK,
	    WEAVED_UID_FALLBACK, SANDBOX_BEST_EFFORT, LOGLEVEL_ERROR};
	const struct imsg_pipe pipe = {PROC_CONTROL};
	const struct imsg_http status = {HTTP_STATUS};
	int parent[2], control[2];
	struct imsgbuf *buf;

	ATF_REQUIRE(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, parent) == 0);
	ATF_REQUIRE(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, control) == 0);
	if (net_fork() == 0)
		run_http(host, parent[1]);
	if (net_fork() == 0) {
		close(control[1]);
		play_control(control[0], report);
	}
	close(parent[1]);
	close(control[0]);
	/*
	 * The http process ends when this pipe closes, so leave the pipe open
	 * until the test ends.
	 */
	ATF_REQUIRE((buf = imsgbuf_new(parent[0])) != NULL);
	imsg_compose(buf, IMSG_START, 0, -1, &start, sizeof(start));
	imsg_compose(buf, IMSG_PIPE, 0, control[1], &pipe, sizeof(pipe));
	imsg_compose(buf, IMSG_HTTP_LISTEN, 0, listen_at(host, address),
	    &status, sizeof(status));
	flush(buf);
}
