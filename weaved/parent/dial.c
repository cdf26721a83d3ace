#include <sys/queue.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "weaved/parent/descriptors.h"
#include "weaved/parent/dial.h"

struct dial {
	LIST_ENTRY(dial) entry;
	struct connector *connector;
	struct event *event;
	uint32_t id;
	int fd;
};

struct connector {
	struct event_base *base;
	uint32_t source;
	dial_done done;
	void *arg;
	LIST_HEAD(, dial) dials;
	size_t ndials;
	uint64_t window;
	/* attempts in the current second, which began at the time "window" */
	uint32_t starts;
};

static int dial_connect(struct connector *, struct endpoint);
static bool dial_within_limits(struct connector *, uint64_t);
static void dial_finished(evutil_socket_t, short, void *);
static void dial_free(struct dial *);
static void dial_fail(struct connector *, uint32_t, int);

struct connector *
dial_new(struct event_base *base, uint32_t source, dial_done done, void *arg)
{
	struct connector *connector = calloc(1, sizeof(*connector));

	if (connector == NULL)
		return NULL;
	connector->base = base;
	connector->source = source;
	connector->done = done;
	connector->arg = arg;
	LIST_INIT(&connector->dials);
	return connector;
}

static bool
dial_within_limits(struct connector *connector, uint64_t now)
{
	if (now - connector->window >= 1000) {
		connector->window = now;
		connector->starts = 0;
	}
	return connector->ndials < DIAL_MAX &&
	    ++connector->starts <= DIAL_PER_S;
}

static void
dial_fail(struct connector *connector, uint32_t id, int error)
{
	connector->done(connector->arg, id, -1, error, (struct endpoint){0, 0});
}

/* Returns a socket that is connecting, or -1 with errno. */
static int
dial_connect(struct connector *connector, struct endpoint to)
{
	struct sockaddr_in from = {
	    .sin_family = AF_INET, .sin_addr.s_addr = htonl(connector->source)};
	struct sockaddr_in sin = {.sin_family = AF_INET,
	    .sin_port = htons(to.port),
	    .sin_addr.s_addr = htonl(to.addr)};
	int fd;

	fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd == -1)
		return -1;
	descriptors_setup_stream(fd);
	if ((connector->source != 0 &&
		bind(fd, (struct sockaddr *)&from, sizeof(from)) == -1) ||
	    (connect(fd, (struct sockaddr *)&sin, sizeof(sin)) == -1 &&
		errno != EINPROGRESS)) {
		int saved_errno = errno;

		close(fd);
		errno = saved_errno;
		return -1;
	}
	return fd;
}

void
dial_start(struct connector *connector, uint32_t id, struct endpoint to,
    bool given, uint64_t now)
{
	const struct timeval timeout = {DIAL_TIMEOUT_S, 0};
	struct dial *dial;

	if (to.port == 0 || (!given && !ipv4_is_dialable(to.addr))) {
		dial_fail(connector, id, EPERM);
		return;
	}
	if (!dial_within_limits(connector, now)) {
		dial_fail(connector, id, EAGAIN);
		return;
	}
	if ((dial = calloc(1, sizeof(*dial))) == NULL) {
		dial_fail(connector, id, ENOMEM);
		return;
	}
	dial->connector = connector;
	dial->id = id;
	LIST_INSERT_HEAD(&connector->dials, dial, entry);
	connector->ndials++;
	if ((dial->fd = dial_connect(connector, to)) == -1 ||
	    (dial->event = event_new(connector->base, dial->fd, EV_WRITE,
		 dial_finished, dial)) == NULL ||
	    event_add(dial->event, &timeout) == -1) {
		int error = errno;

		dial_free(dial);
		dial_fail(connector, id, error);
	}
}

static void
dial_free(struct dial *dial)
{
	LIST_REMOVE(dial, entry);
	dial->connector->ndials--;
	if (dial->event != NULL)
		event_free(dial->event);
	if (dial->fd != -1)
		close(dial->fd);
	free(dial);
}

static void
dial_finished(evutil_socket_t fd, short what, void *arg)
{
	struct dial *dial = arg;
	struct connector *connector = dial->connector;
	struct sockaddr_in sin = {0};
	struct endpoint local;
	socklen_t len = sizeof(int);
	uint32_t id = dial->id;
	int error = 0;

	if (what & EV_TIMEOUT)
		error = ETIMEDOUT;
	else if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == -1)
		error = errno;
	len = sizeof(sin);
	if (error == 0 && getsockname(fd, (struct sockaddr *)&sin, &len) == -1)
		error = errno;
	if (error == 0)
		dial->fd = -1; /* keep the socket open for done() */
	dial_free(dial);
	if (error != 0) {
		dial_fail(connector, id, error);
		return;
	}
	local.addr = ntohl(sin.sin_addr.s_addr);
	local.port = ntohs(sin.sin_port);
	connector->done(connector->arg, id, fd, 0, local);
}

void
dial_cancel_all(struct connector *connector)
{
	struct dial *dial;

	while ((dial = LIST_FIRST(&connector->dials)) != NULL)
		dial_free(dial);
}
