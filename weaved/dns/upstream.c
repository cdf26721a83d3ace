#include <errno.h>
#include <event2/bufferevent.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "common/log.h"
#include "common/sockaddr.h"
#include "weaved/child.h"
#include "weaved/dns/message.h"
#include "weaved/dns/upstream.h"

#define RESOLV_CONF "/etc/resolv.conf"
#define SERVERS_MAX 3 /* as in the C library */
#define REREAD_MS 5000
#define NEXT_MS 2000 /* wait for a server's answer if there is another server */
#define LAST_MS 5000

/* Each attempt has a socket of its own, and so a port that is hard to guess. */
struct upstream {
	const uint8_t *query;
	size_t len;
	bool tcp;
	size_t next; /* index of the next server to ask */
	struct event *timer;
	struct event *datagram;
	struct bufferevent *stream;
	upstream_done *done;
	void *arg;
};

static struct {
	struct endpoint list[SERVERS_MAX];
	size_t n;
	struct endpoint self;
	uint64_t read_at; /* when to read RESOLV_CONF again, ms */
} servers;

static void read_servers(void);
static void hang_up(struct upstream *);
static bool send_query(struct upstream *, struct endpoint);
static bool ask_next(struct upstream *);
static void failed(evutil_socket_t, short, void *);
static void datagram_ready(evutil_socket_t, short, void *);
static void stream_ready(struct bufferevent *, void *);
static void stream_ended(struct bufferevent *, short, void *);

const uint8_t *
stream_peek(struct evbuffer *stream, size_t *len)
{
	const uint8_t *bytes = evbuffer_pullup(stream, 2);

	if (bytes == NULL)
		return NULL;
	*len = (size_t)bytes[0] << 8 | bytes[1];
	bytes = evbuffer_pullup(stream, (ssize_t)*len + 2);
	return bytes == NULL ? NULL : bytes + 2;
}

void
stream_put(struct evbuffer *stream, const uint8_t *message, size_t len)
{
	const uint8_t head[2] = {(uint8_t)(len >> 8), (uint8_t)len};

	if (evbuffer_add(stream, head, sizeof(head)) == -1 ||
	    evbuffer_add(stream, message, len) == -1)
		fatalx("out of memory");
}

void
upstream_init(struct endpoint fixed, struct endpoint self)
{
	servers.self = self;
	if (fixed.port == 0)
		return;
	servers.list[0] = fixed;
	servers.n = !endpoint_equal(fixed, self);
	servers.read_at = UINT64_MAX;
}

static void
read_servers(void)
{
	char text[8192], word[IPADDR_STRLEN], *rest = text, *line;
	int fd = open(RESOLV_CONF, O_RDONLY | O_CLOEXEC);
	ssize_t len = fd == -1 ? -1 : read(fd, text, sizeof(text) - 1);
	struct endpoint server = {.port = 53};
	static struct log_problem problem;

	if (fd != -1)
		close(fd);
	text[len < 0 ? 0 : len] = '\0';
	servers.read_at = proc_now() + REREAD_MS;
	servers.n = 0;
	while (servers.n < SERVERS_MAX && (line = strsep(&rest, "\n")) != NULL)
		if (sscanf(line, "nameserver %45s", word) == 1 &&
		    ipaddr_parse(word, &server.addr) &&
		    !endpoint_equal(server, servers.self))
			servers.list[servers.n++] = server;
	if (servers.n > 0)
		log_solved(&problem);
	else
		log_problem(&problem,
		    "cannot look up outside names, because %s names no other "
		    "server; set dns-upstream",
		    RESOLV_CONF);
}

static void
hang_up(struct upstream *upstream)
{
	if (upstream->datagram != NULL) {
		int fd = event_get_fd(upstream->datagram);

		event_free(upstream->datagram);
		close(fd);
	}
	if (upstream->stream != NULL)
		bufferevent_free(upstream->stream);
	upstream->datagram = NULL;
	upstream->stream = NULL;
}

static bool
send_query(struct upstream *upstream, struct endpoint server)
{
	union sockaddr_ip to;
	socklen_t len = sockaddr_put(server, &to);
	int fd = socket(to.sa.sa_family,
	    (upstream->tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK, 0);

	if (fd == -1)
		return false;
	if (connect(fd, &to.sa, len) == -1 && errno != EINPROGRESS) {
		close(fd);
		return false;
	}
	if (!upstream->tcp) {
		upstream->datagram = watch_new(
		    child_base(), fd, EV_READ, datagram_ready, upstream);
		return send(fd, upstream->query, upstream->len, 0) != -1;
	}
	upstream->stream =
	    bufferevent_socket_new(child_base(), fd, BEV_OPT_CLOSE_ON_FREE);
	if (upstream->stream == NULL)
		fatalx("out of memory");
	bufferevent_setcb(
	    upstream->stream, stream_ready, NULL, stream_ended, upstream);
	stream_put(bufferevent_get_output(upstream->stream), upstream->query,
	    upstream->len);
	return bufferevent_enable(upstream->stream, EV_READ) == 0;
}

static bool
ask_next(struct upstream *upstream)
{
	while (upstream->next < servers.n) {
		hang_up(upstream);
		if (send_query(upstream, servers.list[upstream->next++]))
			return event_after(upstream->timer,
				   upstream->next < servers.n ? NEXT_MS
							      : LAST_MS) == 0;
	}
	return false;
}

static void
failed(evutil_socket_t fd, short what, void *arg)
{
	struct upstream *upstream = arg;

	if (!ask_next(upstream))
		upstream->done(upstream->arg, NULL, 0);
}

static void
datagram_ready(evutil_socket_t fd, short what, void *arg)
{
	static uint8_t answer[UINT16_MAX];
	struct upstream *upstream = arg;
	ssize_t len = recv(fd, answer, sizeof(answer), 0);

	if (len == -1 && errno != EAGAIN)
		failed(-1, 0, upstream);
	else if (len >= DNS_HEADER_LEN &&
	    memcmp(answer, upstream->query, 2) == 0) /* the query's id */
		upstream->done(upstream->arg, answer, (size_t)len);
}

static void
stream_ready(struct bufferevent *stream, void *arg)
{
	struct upstream *upstream = arg;
	size_t len;
	const uint8_t *answer =
	    stream_peek(bufferevent_get_input(stream), &len);

	if (answer != NULL)
		upstream->done(upstream->arg, answer, len);
}

static void
stream_ended(struct bufferevent *stream, short what, void *arg)
{
	failed(-1, 0, arg);
}

struct upstream *
upstream_ask(
    const uint8_t *query, size_t len, bool tcp, upstream_done *done, void *arg)
{
	struct upstream *upstream = malloc(sizeof(*upstream));

	if (upstream == NULL)
		return NULL;
	if (proc_now() >= servers.read_at)
		read_servers();
	*upstream = (struct upstream){query, len, tcp, .done = done, .arg = arg,
	    .timer = timer_new(child_base(), failed, upstream)};
	if (ask_next(upstream))
		return upstream;
	upstream_free(upstream);
	return NULL;
}

void
upstream_free(struct upstream *upstream)
{
	if (upstream == NULL)
		return;
	hang_up(upstream);
	if (upstream->timer != NULL)
		event_free(upstream->timer);
	free(upstream);
}
