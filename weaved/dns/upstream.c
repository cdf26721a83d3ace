/*
 * A query makes one attempt for each server, by UDP or by TCP as its client
 * did. ask_next() starts an attempt, which ends in one of two ways:
 *
 *   take_answer()     The server has answered. A refusal leads to the next
 *                     attempt, if there is one; all else goes to done().
 *   attempt_failed()  After a timeout or a socket error, the next attempt
 *                     follows, or done() without an answer.
 */
#include <sys/ioctl.h>

#include <errno.h>
#include <event2/bufferevent.h>
#include <fcntl.h>
#include <unistd.h>

#include "common/log.h"
#include "common/sockaddr.h"
#include "weaved/privsep/child.h"
#include "weaved/dns/message.h"
#include "weaved/dns/servers.h"
#include "weaved/dns/upstream.h"

#define RESOLV_CONF "/etc/resolv.conf"
#define LENGTH_LEN 2 /* the length field before each message in a stream */
#define REREAD_MS 5000 /* how long the servers of RESOLV_CONF are kept */
#define NEXT_MS 2000 /* wait for a server's answer if there is another server */
#define LAST_MS 5000 /* wait for the last server's answer */

/*
 * Each attempt uses its own socket, so that its source port is hard to guess.
 */
struct upstream {
	const uint8_t *query;
	size_t len;
	bool tcp;
	unsigned tried; /* see servers_next() */
	struct server *server; /* of the present attempt */
	uint64_t asked_at; /* when that attempt began, ms */
	struct event *timer;
	struct event *datagram;
	struct bufferevent *stream;
	upstream_done *done;
	void *arg;
};

static struct servers servers;
static struct endpoint own; /* the address at which this process answers */
static uint64_t reread_at; /* when to read RESOLV_CONF again, ms */
static bool unreadable; /* RESOLV_CONF exists, but cannot be opened */

static void datagram_ready(evutil_socket_t, short, void *);
static void stream_ready(struct bufferevent *, void *);
static void stream_ended(struct bufferevent *, short, void *);

const uint8_t *
stream_peek(struct evbuffer *stream, size_t *len)
{
	const uint8_t *bytes = evbuffer_pullup(stream, LENGTH_LEN);

	if (bytes == NULL)
		return NULL;
	*len = (size_t)bytes[0] << 8 | bytes[1];
	bytes = evbuffer_pullup(stream, (ssize_t)*len + LENGTH_LEN);
	return bytes == NULL ? NULL : bytes + LENGTH_LEN;
}

void
stream_put(struct evbuffer *stream, const uint8_t *message, size_t len)
{
	const uint8_t head[LENGTH_LEN] = {(uint8_t)(len >> 8), (uint8_t)len};

	if (evbuffer_add(stream, head, sizeof(head)) == -1 ||
	    evbuffer_add(stream, message, len) == -1)
		fatalx("out of memory");
}

void
upstream_init(struct endpoint fixed, struct endpoint self)
{
	own = self;
	if (fixed.port == 0)
		return;
	servers.list[0].at = fixed;
	servers.n = endpoint_equal(fixed, self) ? 0 : 1;
	reread_at = UINT64_MAX;
}

bool
upstream_exists(void)
{
	return servers.n > 0 || unreadable;
}

static void
read_servers(void)
{
	char text[8192];
	const int fd = open(RESOLV_CONF, O_RDONLY | O_CLOEXEC);
	static struct log_problem problem;
	ssize_t len;

	unreadable = fd == -1 && errno != ENOENT;
	reread_at = proc_now() + REREAD_MS;
	/* The sandbox admits only directories that existed at the start. */
	if (unreadable) {
		log_problem(&problem,
		    "cannot read %s, so the earlier name servers stay: %s; if it has become a link, restart weaved",
		    RESOLV_CONF, strerror(errno));
		return;
	}
	len = fd == -1 ? -1 : read(fd, text, sizeof(text) - 1);
	if (fd != -1)
		close(fd);
	text[len < 0 ? 0 : len] = '\0';
	servers_parse(&servers, text, own);
	if (servers.n > 0)
		log_solved(&problem);
	else
		log_problem(&problem,
		    "cannot look up outside names, because %s names no other "
		    "server; set dns-upstream",
		    RESOLV_CONF);
}

static void
close_socket(struct upstream *upstream)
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

/* A zone is the name or the index of an interface. Returns 0 for none. */
static uint32_t
zone_index(int fd, const char *zone)
{
	struct ifreq link = {0};

	strlcpy(link.ifr_name, zone, sizeof(link.ifr_name));
	return (uint32_t)(ioctl(fd, SIOCGIFINDEX, &link) == 0
		? link.ifr_ifindex
		: strtonum(zone, 1, INT32_MAX, NULL));
}

static bool
send_query(struct upstream *upstream)
{
	union sockaddr_ip to;
	socklen_t len = sockaddr_put(upstream->server->at, &to);
	int fd = socket(to.sa.sa_family,
	    (upstream->tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK, 0);

	if (fd == -1)
		return false;
	if (upstream->server->zone[0] != '\0')
		to.sin6.sin6_scope_id = zone_index(fd, upstream->server->zone);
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
has_tried_all(const struct upstream *upstream)
{
	const unsigned all = (1u << servers.n) - 1;

	return upstream->tried >= all;
}

/* Returns false if no server is left that can be asked. */
static bool
ask_next(struct upstream *upstream)
{
	uint64_t wait_ms;

	upstream->asked_at = proc_now();
	while ((upstream->server = servers_next(
		    &servers, &upstream->tried, upstream->asked_at)) != NULL) {
		close_socket(upstream);
		if (!send_query(upstream))
			continue;
		wait_ms = has_tried_all(upstream) ? LAST_MS : NEXT_MS;
		return event_after(upstream->timer, wait_ms) == 0;
	}
	return false;
}

/* Continues with the next server. May free "upstream". */
static void
attempt_failed(struct upstream *upstream)
{
	server_failed(upstream->server, upstream->asked_at, proc_now());
	if (!ask_next(upstream))
		upstream->done(upstream->arg, NULL, 0);
}

static void
timed_out(evutil_socket_t fd, short what, void *upstream)
{
	attempt_failed(upstream);
}

/*
 * Returns false if the message does not answer the query. Otherwise "upstream"
 * and the message may have been freed. Only the last server's refusal is passed
 * on. A server that refuses keeps its rank, because it may serve other names.
 */
static bool
take_answer(struct upstream *upstream, const uint8_t *answer, size_t len)
{
	enum dns_verdict verdict =
	    dns_classify(upstream->query, upstream->len, answer, len);

	if (verdict == DNS_UNRELATED)
		return false;
	server_answered(upstream->server, proc_now());
	if (verdict == DNS_FINAL || has_tried_all(upstream))
		upstream->done(upstream->arg, answer, len);
	else if (!ask_next(upstream))
		upstream->done(upstream->arg, NULL, 0);
	return true;
}

static void
datagram_ready(evutil_socket_t fd, short what, void *arg)
{
	static uint8_t answer[UINT16_MAX];
	struct upstream *upstream = arg;
	ssize_t len = recv(fd, answer, sizeof(answer), 0);

	if (len == -1 && errno != EAGAIN)
		attempt_failed(upstream);
	else if (len != -1)
		take_answer(upstream, answer, (size_t)len);
}

static void
stream_ready(struct bufferevent *stream, void *arg)
{
	struct upstream *upstream = arg;
	size_t len;
	const uint8_t *answer =
	    stream_peek(bufferevent_get_input(stream), &len);

	if (answer != NULL && !take_answer(upstream, answer, len))
		attempt_failed(upstream);
}

static void
stream_ended(struct bufferevent *stream, short what, void *arg)
{
	attempt_failed(arg);
}

struct upstream *
upstream_query(
    const uint8_t *query, size_t len, bool tcp, upstream_done *done, void *arg)
{
	struct upstream *upstream = malloc(sizeof(*upstream));

	if (upstream == NULL)
		return NULL;
	if (proc_now() >= reread_at)
		read_servers();
	*upstream = (struct upstream){query, len, tcp, .done = done, .arg = arg,
	    .timer = timer_new(child_base(), timed_out, upstream)};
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
	close_socket(upstream);
	event_free(upstream->timer);
	free(upstream);
}
