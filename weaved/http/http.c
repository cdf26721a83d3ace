/*
 * The http process serves metrics, status and health probes to programs that
 * cannot use the control socket. It is given listening sockets, and a pipe to
 * the control process, on which it can only ask for the status and for refused
 * connections. It changes nothing.
 *
 * Each connection serves one request, and holds one slot of its endpoint:
 *
 *  1. http_accepted() takes the slot, and starts the request's time limits.
 *  2. http_request() starts the reply's time limits, and replies or passes the
 *     request to answers.c.
 *  3. http_sweep() shuts the socket down at the deadline, or earlier if the
 *     endpoint is full. It frees the slot when libevent has closed the socket.
 */
#include <sys/socket.h>

#include <event2/bufferevent.h>
#include <event2/http.h>
#include <event2/listener.h>
#include <jansson.h>
#include <string.h>

#include "common/log.h"
#include "weaved/privsep/child.h"
#include "weaved/privsep/ctlpipe.h"
#include "weaved/http/answers.h"
#include "weaved/http/views.h"

/*
 * maximum number of clients' connections to one endpoint (HTTP_METRICS or
 * HTTP_STATUS); further ones wait to be accepted
 */
#define CONNECTIONS_MAX 32
/* maximum size of the request line and headers, bytes */
#define HEADERS_MAX 8192
/* longest request body that is read, bytes; GET and HEAD have none */
#define BODY_MAX 4096
#define REQUEST_MS 10000 /* time for a whole request to arrive, ms */
/* Time for the client to take the reply, counted from the request. */
#define REPLY_MS 60000
#define SWEEP_MS 500 /* how often to look for connections to close, ms */
/* how often to look for connections to close while an endpoint is full, ms */
#define SWEEP_FULL_MS 50
/*
 * If an endpoint is full, a connection can be evicted before its normal
 * timeout: REQUEST_FULL_MS after it was accepted, if there is no request yet,
 * or REPLY_FULL_MS after the request, if the client has not read the reply.
 */
#define REQUEST_FULL_MS 250
#define REPLY_FULL_MS 5000
/* maximum number of connections closed at once, the oldest first */
#define EVICT_MAX 16

/*
 * A connection. We limit its total time ourselves, because libevent's timeouts
 * restart with each byte. We also limit the number of connections, because
 * libevent does not. We create the bufferevent and hold a reference to it, so
 * that it stays in memory when libevent frees it. Its callbacks are then
 * cleared, which is how we detect the end of the connection.
 */
struct connection {
	struct bufferevent *bev; /* NULL if the entry is free */
	uint64_t deadline;
	/* when eviction becomes possible; UINT64_MAX after an eviction */
	uint64_t evictable_at;
};

struct endpoint_server {
	struct evhttp *http;
	struct evhttp_bound_socket *listener; /* NULL if it is off */
	struct connection connections[CONNECTIONS_MAX];
};

static struct {
	struct endpoint_server endpoints[HTTP_ENDPOINTS];
	struct event *sweep;
} server;

static dispatch_handler http_handle_listen, http_handle_close, http_handle_pipe;
static void http_stop_listening(struct endpoint_server *);
static void http_sweep(evutil_socket_t, short, void *);

static const struct dispatch_entry table[] = {
    CHILD_DISPATCH,
    DISPATCH_WITH_FD(IMSG_PIPE, struct imsg_pipe, http_handle_pipe),
    DISPATCH_WITH_FD(IMSG_HTTP_LISTEN, struct imsg_http, http_handle_listen),
    DISPATCH(IMSG_HTTP_CLOSE, struct imsg_http, http_handle_close),
};

static struct endpoint_server *
http_endpoint(struct imsg *imsg)
{
	const struct imsg_http *message = imsg->data;

	if (message->endpoint >= HTTP_ENDPOINTS)
		fatal_bug("the parent process sent a socket for an unknown "
			  "page");
	return &server.endpoints[message->endpoint];
}

static void
http_handle_listen(void *arg, struct imsg *imsg)
{
	struct endpoint_server *endpoint = http_endpoint(imsg);
	int fd = imsg_take_fd(imsg);

	http_stop_listening(endpoint);
	endpoint->listener =
	    evhttp_accept_socket_with_handle(endpoint->http, fd);
	if (endpoint->listener == NULL)
		fatal("cannot use the listening socket");
	http_sweep(-1, 0, NULL);
}

static void
http_handle_close(void *arg, struct imsg *imsg)
{
	http_stop_listening(http_endpoint(imsg));
}

static void
http_stop_listening(struct endpoint_server *endpoint)
{
	if (endpoint->listener != NULL)
		evhttp_del_accept_socket(endpoint->http, endpoint->listener);
	endpoint->listener = NULL;
}

static void
http_handle_pipe(void *arg, struct imsg *imsg)
{
	const struct imsg_pipe *message = imsg->data;

	if (message->proc != PROC_CONTROL)
		fatal_bug("the parent process sent an unexpected pipe");
	ctlpipe_connect(imsg_take_fd(imsg));
}

/* Returns true if libevent has freed the connection; see struct connection. */
static bool
connection_is_closed(const struct connection *connection)
{
	bufferevent_data_cb readable, writable;
	bufferevent_event_cb event;

	bufferevent_getcb(connection->bev, &readable, &writable, &event, NULL);
	return readable == NULL && writable == NULL && event == NULL;
}

/*
 * Shuts the socket down. Reading then fails, so that libevent frees the
 * connection.
 */
static void
connection_shut_down(const struct connection *connection)
{
	bufferevent_setwatermark(connection->bev, EV_READ, 0, 0);
	shutdown(bufferevent_getfd(connection->bev), SHUT_RDWR);
}

/* Returns the connection that has been evictable longest, or NULL. */
static struct connection *
oldest_evictable(struct endpoint_server *endpoint, uint64_t now)
{
	struct connection *oldest = NULL;

	for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
		struct connection *connection = &endpoint->connections[i];

		if (connection->evictable_at > now)
			continue;
		if (oldest == NULL ||
		    connection->evictable_at < oldest->evictable_at)
			oldest = connection;
	}
	return oldest;
}

/*
 * Evicts connections that send no request or do not read their reply, so that
 * they cannot lock out other clients. A legitimate client sends its request
 * immediately.
 */
static void
http_evict_clients(struct endpoint_server *endpoint, uint64_t now)
{
	for (unsigned n = 0; n < EVICT_MAX; n++) {
		struct connection *oldest = oldest_evictable(endpoint, now);

		if (oldest == NULL)
			return;
		connection_shut_down(oldest);
		oldest->evictable_at = UINT64_MAX;
	}
}

/*
 * Frees connections that have ended, and ends those whose deadline has passed.
 * Returns true if the endpoint is full.
 */
static bool
http_sweep_endpoint(struct endpoint_server *endpoint)
{
	uint64_t now = proc_now();
	bool full = true;

	for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
		struct connection *connection = &endpoint->connections[i];

		if (connection->bev != NULL &&
		    connection_is_closed(connection)) {
			bufferevent_decref(connection->bev);
			connection->bev = NULL;
		}
		if (connection->bev == NULL)
			full = false;
		else if (now >= connection->deadline)
			connection_shut_down(connection);
	}
	if (full)
		http_evict_clients(endpoint, now);
	if (endpoint->listener == NULL)
		return full;
	if (full)
		evconnlistener_disable(
		    evhttp_bound_socket_get_listener(endpoint->listener));
	else
		evconnlistener_enable(
		    evhttp_bound_socket_get_listener(endpoint->listener));
	return full;
}

static void
http_sweep(evutil_socket_t fd, short what, void *arg)
{
	unsigned interval = SWEEP_MS;
	bool any = false;

	for (size_t e = 0; e < HTTP_ENDPOINTS; e++) {
		if (http_sweep_endpoint(&server.endpoints[e]))
			interval = SWEEP_FULL_MS;
		for (size_t i = 0; i < CONNECTIONS_MAX; i++)
			any = any ||
			    server.endpoints[e].connections[i].bev != NULL;
	}
	if (any && !event_pending(server.sweep, EV_TIMEOUT, NULL))
		event_after(server.sweep, interval);
}

/*
 * Called when libevent has accepted a connection and needs a bufferevent. When
 * the last free slot is taken, no more connections are accepted until
 * http_sweep_endpoint() finds that one has ended.
 */
static struct bufferevent *
http_accepted(struct event_base *base, void *arg)
{
	struct endpoint_server *endpoint = arg;
	struct connection *slot = NULL;
	size_t free_slots = 0;

	http_sweep_endpoint(endpoint);
	for (size_t i = 0; i < CONNECTIONS_MAX; i++)
		if (endpoint->connections[i].bev == NULL) {
			slot = &endpoint->connections[i];
			free_slots++;
		}
	if (slot == NULL)
		fatalx("too many connections");
	slot->bev = bufferevent_socket_new(base, -1, BEV_OPT_CLOSE_ON_FREE);
	if (slot->bev == NULL)
		fatal("no memory for a connection");
	bufferevent_incref(slot->bev);
	/*
	 * While libevent sends a reply, it still reads what the client sends,
	 * and stores it for later. Limit how much it stores.
	 */
	bufferevent_setwatermark(slot->bev, EV_READ, 0, HEADERS_MAX + BODY_MAX);
	slot->deadline = proc_now() + REQUEST_MS;
	slot->evictable_at = proc_now() + REQUEST_FULL_MS;
	if (free_slots == 1)
		evconnlistener_disable(
		    evhttp_bound_socket_get_listener(endpoint->listener));
	if (free_slots == 1 || !event_pending(server.sweep, EV_TIMEOUT, NULL))
		event_after(server.sweep, SWEEP_FULL_MS);
	return slot->bev;
}

static void
http_client_gone(struct evhttp_connection *connection, void *request)
{
	answers_forget(request);
}

/* The request has arrived, so the time limits for the reply apply from now. */
static void
start_reply_timeouts(
    struct endpoint_server *endpoint, const struct bufferevent *bev)
{
	for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
		struct connection *connection = &endpoint->connections[i];

		if (connection->bev != bev)
			continue;
		connection->deadline = proc_now() + REPLY_MS;
		connection->evictable_at = proc_now() + REPLY_FULL_MS;
	}
}

/* Checks the path first, then the method, then the parameters. */
static void
http_request(struct evhttp_request *request, void *arg)
{
	struct endpoint_server *endpoint = arg;
	struct evhttp_connection *connection =
	    evhttp_request_get_connection(request);
	const struct evhttp_uri *uri = evhttp_request_get_evhttp_uri(request);
	const char *path = uri == NULL ? NULL : evhttp_uri_get_path(uri);
	const char *query = uri == NULL ? NULL : evhttp_uri_get_query(uri);
	bool metrics = endpoint == &server.endpoints[HTTP_METRICS];
	bool wants_index = metrics && path != NULL && strcmp(path, "/") == 0;
	const struct view *view =
	    path == NULL ? NULL : view_find(path, metrics);
	enum evhttp_cmd_type command = evhttp_request_get_command(request);

	start_reply_timeouts(
	    endpoint, evhttp_connection_get_bufferevent(connection));
	if (view == NULL && !wants_index)
		answers_reply(request, HTTP_NOTFOUND,
		    "there is no such page; / has links to all pages");
	else if (command != EVHTTP_REQ_GET && command != EVHTTP_REQ_HEAD) {
		evhttp_add_header(evhttp_request_get_output_headers(request),
		    "Allow", "GET, HEAD");
		answers_reply(
		    request, HTTP_BADMETHOD, "only GET and HEAD are supported");
	} else if (query != NULL && query[0] != '\0')
		answers_reply(request, HTTP_BADREQUEST,
		    "parameters and templates are not supported; /report "
		    "returns everything as JSON");
	else if (wants_index)
		answers_links(request);
	else {
		if (view->refresh != NULL)
			evhttp_add_header(
			    evhttp_request_get_output_headers(request),
			    "Refresh", view->refresh);
		evhttp_connection_set_closecb(
		    connection, http_client_gone, request);
		answers_query(view, request);
	}
}

static void
http_init_endpoint(struct endpoint_server *endpoint)
{
	if ((endpoint->http = evhttp_new(child_base())) == NULL)
		fatal("cannot start the HTTP server");
	evhttp_set_max_headers_size(endpoint->http, HEADERS_MAX);
	evhttp_set_max_body_size(endpoint->http, BODY_MAX);
	evhttp_set_timeout(endpoint->http, REQUEST_MS / 1000);
	/*
	 * Allow all methods that libevent knows except CONNECT, so that
	 * http_request() also gets the requests that we do not support, and can
	 * refuse them with 405. After a CONNECT, libevent would not close the
	 * connection, but wait for another request.
	 */
	evhttp_set_allowed_methods(endpoint->http,
	    EVHTTP_REQ_GET | EVHTTP_REQ_POST | EVHTTP_REQ_HEAD |
		EVHTTP_REQ_PUT | EVHTTP_REQ_DELETE | EVHTTP_REQ_OPTIONS |
		EVHTTP_REQ_TRACE | EVHTTP_REQ_PATCH);
	evhttp_set_bevcb(endpoint->http, http_accepted, endpoint);
	evhttp_set_gencb(endpoint->http, http_request, endpoint);
}

/*
 * tzset(3) and json_object_seed() read a file when they are first used, so call
 * them before the sandbox forbids that.
 */
void
http_main(void)
{
	tzset();
	json_object_seed(0);
	child_init(PROC_HTTP, table, sizeof(table) / sizeof(table[0]), NULL);
	server.sweep = timer_new(child_base(), http_sweep, NULL);
	answers_init();
	for (size_t i = 0; i < HTTP_ENDPOINTS; i++)
		http_init_endpoint(&server.endpoints[i]);
	child_run();
}
