/*
 * The daemon's end of the control socket. It answers as soon as the client has
 * sent a request, so a test needs no second process. The file that includes
 * this one defines daemon_accept() and daemon_answer().
 */
#ifndef LIB_FAKES_PLAYED_CONTROL_H
#define LIB_FAKES_PLAYED_CONTROL_H

#include <sys/socket.h>
#include <sys/un.h>

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "common/client/ctlclient.h"
#include "common/ctl.h"
#include "common/imsg.h"
#include "regress/lib/test.h"

/* Returns false if no daemon listens. */
static bool daemon_accept(void);
/* Sends rows by row(arg, ...). Returns 0, or -1 with a text in "error". */
static int daemon_answer(uint32_t type, const void *data, size_t len,
    ctlclient_row row, void *arg, char *error);

static struct daemon_end {
	struct imsgbuf *buf; /* NULL if the entry is free */
	uint32_t id; /* of the current request */
} daemon_ends[8];

int __real_connect(int, const struct sockaddr *, socklen_t);
REAL(sendmsg);
REAL(recvmsg);

static const char *
daemon_send(void *arg, uint32_t type, const void *row, size_t len)
{
	const struct daemon_end *end = arg;

	ATF_REQUIRE_MSG(ctl_valid(type, row, len), "row of type %u", type);
	ATF_REQUIRE_EQ(0, imsg_compose(end->buf, type, end->id, -1, row, len));
	return NULL;
}

/* Returns the result of daemon_answer() for a refusal with this cause. */
static inline int
daemon_refuse(enum cause cause, void *arg, char *error)
{
	const struct ctl_cause row = {cause, CTL_END};

	if (cause != CAUSE_NONE)
		daemon_send(arg, CTL_CAUSE, &row, sizeof(row));
	return ctlclient_fail(error, "refused");
}

/* Ends the connection without an answer, as a daemon that crashes does. */
static inline int
daemon_hang_up(void *arg)
{
	const struct daemon_end *end = arg;

	return shutdown(imsgbuf_fd(end->buf), SHUT_RDWR);
}

static void
daemon_take(struct daemon_end *end, const struct imsg *imsg)
{
	char error[CTLCLIENT_ERROR_MAX] = "";
	struct ctl_end last = {0};

	ATF_REQUIRE(ctl_valid(imsg->hdr.type, imsg->data, imsg->len));
	end->id = imsg->hdr.id;
	if (imsg->hdr.type == CTL_HELLO) {
		daemon_send(end, CTL_HELLO, imsg->data, imsg->len);
		return;
	}
	last.status = daemon_answer(
	    imsg->hdr.type, imsg->data, imsg->len, daemon_send, end, error);
	strlcpy(last.text, error, sizeof(last.text));
	daemon_send(end, CTL_END, &last, sizeof(last));
}

static void
daemon_serve(struct daemon_end *end)
{
	struct imsg imsg;

	if (imsgbuf_read(end->buf) != 1) {
		imsgbuf_free(end->buf);
		end->buf = NULL;
		return;
	}
	while (imsg_get(end->buf, &imsg) == 1) {
		daemon_take(end, &imsg);
		imsg_clear(&imsg);
	}
	imsgbuf_write(end->buf);
}

/* Answers all requests, and closes the connections that clients have closed. */
static void
daemon_work(void)
{
	static bool working; /* the daemon itself calls the fakes below */
	const int error = errno;

	if (working)
		return;
	working = true;
	for (size_t i = 0; i < NROWS(daemon_ends); i++)
		if (daemon_ends[i].buf != NULL)
			daemon_serve(&daemon_ends[i]);
	working = false;
	errno = error;
}

FAKE(ssize_t, sendmsg, int fd, const struct msghdr *message, int flags)
{
	const ssize_t n = __real_sendmsg(fd, message, flags);

	daemon_work();
	return n;
}

FAKE(ssize_t, recvmsg, int fd, struct msghdr *message, int flags)
{
	const ssize_t n = __real_recvmsg(fd, message, flags);

	daemon_work();
	return n;
}

/* Docker does not run. Every other UNIX socket is the daemon's. */
FAKE(int, connect, int fd, const struct sockaddr *to, socklen_t len)
{
	const struct sockaddr_un *name = (const void *)to;
	struct daemon_end *end = daemon_ends;
	int pair[2];

	if (to->sa_family != AF_UNIX)
		return __real_connect(fd, to, len);
	while (end->buf != NULL)
		ATF_REQUIRE(++end < daemon_ends + NROWS(daemon_ends));
	if (strstr(name->sun_path, "docker") != NULL || !daemon_accept()) {
		errno = ECONNREFUSED;
		return -1;
	}
	ATF_REQUIRE_EQ(
	    0, socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair));
	ATF_REQUIRE(dup3(pair[0], fd, O_CLOEXEC) == fd && close(pair[0]) == 0);
	ATF_REQUIRE((end->buf = imsgbuf_new(pair[1])) != NULL);
	return 0;
}

/* Returns a connection to the daemon, which lasts as long as the test. */
static inline struct ctlclient *
daemon_client(void)
{
	static struct ctlclient *client;
	char error[CTLCLIENT_ERROR_MAX] = "";

	if (client == NULL)
		client = ctlclient_open(
		    "socket", "test", CTLCLIENT_TIMEOUT_MS, error);
	ATF_REQUIRE_MSG(client != NULL, "%s", error);
	return client;
}

#endif
