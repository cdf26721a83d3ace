#include <sys/queue.h>
#include <sys/socket.h>

#include <errno.h>
#include <netinet/in.h>
#include <linux/in6.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/sockaddr.h"
#include "weaved/parent/resources/descriptors.h"
#include "weaved/parent/resources/dial.h"

#define WINDOW_MS 1000 /* the time to which DIAL_PER_S applies */

/* Timeout of a dial while other addresses of the peer wait: 1.5 s. */
static const struct timeval brief_timeout = {1, 500000};

struct dial {
	LIST_ENTRY(dial) entry;
	struct connector *connector;
	struct event *event;
	uint32_t id;
	int fd;
};

struct connector {
	struct event_base *base;
	struct ipaddr source;
	dial_done done;
	void *arg;
	LIST_HEAD(, dial) dials;
	size_t ndials;
	uint64_t window_start; /* when the current WINDOW_MS began, ms */
	uint32_t attempts; /* since window_start */
};

static void dial_finished(evutil_socket_t, short, void *);
static void dial_free(struct dial *);

struct connector *
dial_connector_new(
    struct event_base *base, struct ipaddr source, dial_done done, void *arg)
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

/* Counts an attempt, and returns false if it exceeds a limit. */
static bool
dial_count_attempt(struct connector *connector, uint64_t now)
{
	if (now - connector->window_start >= WINDOW_MS) {
		connector->window_start = now;
		connector->attempts = 0;
	}
	return connector->ndials < DIAL_MAX &&
	    ++connector->attempts <= DIAL_PER_S;
}

static void
dial_fail(struct connector *connector, uint32_t id, int error)
{
	connector->done(connector->arg, id, -1, error, (struct endpoint){0});
}

/* The source :: serves both address families, any other only its own. */
static bool
dial_family_fits(struct ipaddr source, struct ipaddr to)
{
	return ipaddr_equal(source, (struct ipaddr){0}) ||
	    ipaddr_is_ipv4(source) == ipaddr_is_ipv4(to);
}

/* Returns a socket that is connecting, or -1 with errno. */
static int
dial_connect(const struct connector *connector, const struct imsg_dial *request)
{
	struct ipaddr source =
	    !ipaddr_is_set(connector->source) && ipaddr_is_set(request->from)
	    ? request->from
	    : connector->source;
	union sockaddr_ip from, name;
	socklen_t from_len = sockaddr_put((struct endpoint){source, 0}, &from);
	socklen_t len = sockaddr_put(request->to, &name);
	int fd, prefer_public = IPV6_PREFER_SRC_PUBLIC;

	if (!dial_family_fits(connector->source, request->to.addr)) {
		errno = EAFNOSUPPORT;
		return -1;
	}
	fd = socket(
	    name.sa.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd == -1)
		return -1;
	descriptors_setup_stream(fd);
	/*
	 * Peers learn our address from this connection, so avoid temporary
	 * ones.
	 */
	if (name.sa.sa_family == AF_INET6)
		setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES,
		    &prefer_public, sizeof(prefer_public));
	if ((ipaddr_is_set(source) && bind(fd, &from.sa, from_len) == -1) ||
	    (connect(fd, &name.sa, len) == -1 && errno != EINPROGRESS)) {
		int saved_errno = errno;

		close(fd);
		errno = saved_errno;
		return -1;
	}
	return fd;
}

void
dial_start(struct connector *connector, const struct imsg_dial *request,
    bool given, uint64_t now)
{
	const struct timeval timeout = request->brief
	    ? brief_timeout
	    : (struct timeval){DIAL_TIMEOUT_S, 0};
	uint32_t id = request->dial;
	struct dial *dial;

	if (request->to.port == 0 ||
	    (!given && !ipaddr_is_dialable(request->to.addr))) {
		dial_fail(connector, id, EPERM);
		return;
	}
	if (!dial_count_attempt(connector, now)) {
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
	dial->fd = dial_connect(connector, request);
	if (dial->fd != -1)
		dial->event = event_new(
		    connector->base, dial->fd, EV_WRITE, dial_finished, dial);
	if (dial->event == NULL || event_add(dial->event, &timeout) == -1) {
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
	union sockaddr_ip local = {0};
	socklen_t len = sizeof(int);
	uint32_t id = dial->id;
	int error = 0;

	if (what & EV_TIMEOUT)
		error = ETIMEDOUT;
	else if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == -1)
		error = errno;
	len = sizeof(local);
	if (error == 0 && getsockname(fd, &local.sa, &len) == -1)
		error = errno;
	if (error == 0)
		dial->fd = -1; /* keep the socket open for done() */
	dial_free(dial);
	if (error != 0) {
		dial_fail(connector, id, error);
		return;
	}
	connector->done(connector->arg, id, fd, 0, sockaddr_get(&local));
}

void
dial_cancel_all(struct connector *connector)
{
	struct dial *dial;

	while ((dial = LIST_FIRST(&connector->dials)) != NULL)
		dial_free(dial);
}
