/*
 * Runs libcurl's multi interface on libevent. libcurl asks for events through
 * socket_cb() and timer_cb(), and api_action() passes each event back to it.
 *
 * The life of a call:
 *
 *  1. api_start() sets it up and hands it to libcurl.
 *  2. write_cb() passes a 2xx body to ops->data(), and stores any other body as
 *     the "error_body".
 *  3. call_finish() frees the call, and then calls ops->done().
 *
 * api_cancel() ends a call early. It clears "ops", so that no callback follows.
 */
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/ctl.h"
#include "version.h"
#include "weaved/privsep/dispatch.h"
#include "weaved/kube/api/answer.h"
#include "weaved/kube/api/api.h"
#include "weaved/kube/api/curl_library.h"
#include "weaved/kube/api/outage.h"

#define CONNECT_SECONDS 10
/* keepalives, which detect a dead server, begin after this idle time, s */
#define KEEPALIVE_IDLE 20
#define KEEPALIVE_INTERVAL 5
/*
 * After this time without an acknowledgement of keepalives or data, the
 * connection is closed, ms. On a connection kept for longer, the server's
 * retransmission backoff would delay what it sent meanwhile.
 */
#define UNANSWERED_MS 30000
#define IDLE_SECONDS 118 /* libcurl's default for reusing a connection */
#define STALL_MS 1000 /* the server may hang if a call is unanswered so long */
#define ERROR_BODY_MAX 4096 /* bytes kept of a reply whose status is not 2xx */
#define RESOLVE_MAX 8 /* maximum number of the API server's addresses to try */
#define URL_MAX 8192
#define HTTP_UNAUTHORIZED 401
/* CURLOPT_CA_CACHE_TIMEOUT, which libcurl's headers have only from 7.87 on */
#define OPT_CA_CACHE_TIMEOUT 321

struct api {
	struct curl_library curl;
	struct event_base *base;
	struct event *timer;
	void (*stale)(void); /* see api_new() */
	CURLM *multi;
	char host[CTL_TEXT_MAX];
	uint16_t port;
	bool is_name; /* "host" contains a name, not an address */
	bool is_ipv6;
	/* for a name: "HOST:PORT:ADDRESS,...", or empty if it is unresolved */
	char resolved[CTL_TEXT_MAX + 8 + RESOLVE_MAX * IPADDR_STRLEN];
	char *ca;
	size_t ca_len;
	char *auth_header; /* "Authorization: Bearer TOKEN" */
	bool in_libcurl; /* libcurl is running, and may call us back */
	SLIST_HEAD(, api_call) cancelled; /* while "in_libcurl" */
	/* when the last call began that stalled and never got an answer, ms */
	uint64_t stalled_at;
};

struct api_channel {
	CURLSH *connections;
};

struct api_call {
	SLIST_ENTRY(api_call) entry;
	struct api *api;
	struct api_channel *channel; /* or NULL */
	uint64_t began; /* ms */
	bool answered;
	const struct api_ops *ops; /* NULL if the call was cancelled */
	void *arg;
	CURL *easy;
	struct curl_slist *headers;
	struct curl_slist *resolve;
	char *body;
	struct answer error_body; /* the body, if the status is not 2xx */
	char error[CURL_ERROR_SIZE];
};

static int socket_cb(CURL *, curl_socket_t, int, void *, void *);
static int timer_cb(CURLM *, long, void *);
static void api_event(evutil_socket_t, short, void *);
static void api_timeout(evutil_socket_t, short, void *);
static void api_action(struct api *, curl_socket_t, int);
static void api_collect(struct api *);
static void call_finish(struct api_call *, CURLcode);
static void call_free(struct api_call *);

struct api *
api_new(struct event_base *base, void (*stale)(void), char error[API_ERROR_MAX])
{
	struct api *api = calloc(1, sizeof(*api));

	if (api == NULL) {
		strlcpy(error, "out of memory", API_ERROR_MAX);
		return NULL;
	}
	if (!curl_library_load(&api->curl, error, API_ERROR_MAX)) {
		free(api);
		return NULL;
	}
	api->base = base;
	api->stale = stale;
	api->timer = timer_new(base, api_timeout, api);
	if (api->curl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK ||
	    (api->multi = api->curl.multi_init()) == NULL) {
		strlcpy(error, "cannot start libcurl", API_ERROR_MAX);
		return NULL;
	}
	api->curl.multi_setopt(api->multi, CURLMOPT_SOCKETFUNCTION, socket_cb);
	api->curl.multi_setopt(api->multi, CURLMOPT_SOCKETDATA, api);
	api->curl.multi_setopt(api->multi, CURLMOPT_TIMERFUNCTION, timer_cb);
	api->curl.multi_setopt(api->multi, CURLMOPT_TIMERDATA, api);
	return api;
}

void
api_set_server(struct api *api, const char *host, uint16_t port)
{
	struct in6_addr addr6;
	struct in_addr addr;

	strlcpy(api->host, host, sizeof(api->host));
	api->port = port;
	api->is_ipv6 = inet_pton(AF_INET6, host, &addr6) == 1;
	api->is_name = !api->is_ipv6 && inet_pton(AF_INET, host, &addr) != 1;
}

void
api_set_addresses(struct api *api, const struct ipaddr *addrs, size_t n)
{
	char text[IPADDR_STRLEN];

	snprintf(api->resolved, sizeof(api->resolved), "%s:%u", api->host,
	    api->port);
	for (size_t i = 0; i < n && i < RESOLVE_MAX; i++) {
		strlcat(
		    api->resolved, i == 0 ? ":" : ",", sizeof(api->resolved));
		strlcat(api->resolved, ipaddr_format(addrs[i], text),
		    sizeof(api->resolved));
	}
}

bool
api_is_unresolved(const struct api *api)
{
	return api->is_name && api->resolved[0] == '\0';
}

/*
 * Reads the whole file and appends a NUL. Returns NULL if the file is empty or
 * too long.
 */
static char *
file_read(int fd, size_t max, size_t *len)
{
	char *data = malloc(max + 1);
	ssize_t n = 0;

	*len = 0;
	while (data != NULL && *len <= max &&
	    (n = read(fd, data + *len, max + 1 - *len)) > 0)
		*len += (size_t)n;
	if (data == NULL || n == -1 || *len == 0 || *len > max) {
		free(data);
		return NULL;
	}
	data[*len] = '\0';
	return data;
}

bool
api_read_ca(struct api *api, int fd, char error[API_ERROR_MAX])
{
	size_t len;
	char *data = file_read(fd, API_CA_MAX, &len);

	if (data == NULL) {
		strlcpy(error, "the file ca.crt is empty or too long",
		    API_ERROR_MAX);
		return false;
	}
	free(api->ca);
	api->ca = data;
	api->ca_len = len;
	return true;
}

bool
api_read_token(struct api *api, int fd, char error[API_ERROR_MAX])
{
	size_t len;
	char *token = file_read(fd, API_TOKEN_MAX, &len), *header = NULL;

	if (token != NULL) {
		token[strcspn(token, "\n")] = '\0';
		/* Reject characters that could break the HTTP header. */
		for (const char *c = token; *c != '\0'; c++)
			if (*c <= ' ' || *c > '~')
				token[0] = '\0';
		if (token[0] == '\0' ||
		    asprintf(&header, "Authorization: Bearer %s", token) == -1)
			header = NULL;
		explicit_bzero(token, len);
		free(token);
	}
	if (header == NULL) {
		strlcpy(error, "the file token is empty or malformed",
		    API_ERROR_MAX);
		return false;
	}
	if (api->auth_header != NULL)
		explicit_bzero(api->auth_header, strlen(api->auth_header));
	free(api->auth_header);
	api->auth_header = header;
	return true;
}

bool
api_has_account(const struct api *api)
{
	return api->ca != NULL && api->auth_header != NULL;
}

bool
api_ready(const struct api *api)
{
	return api_has_account(api) && !api_is_unresolved(api);
}

/*
 * "old" is the struct event that the last call made for this descriptor, or
 * NULL.
 */
static int
socket_cb(CURL *easy, curl_socket_t fd, int what, void *arg, void *old)
{
	struct api *api = arg;
	struct event *event = NULL;
	short events = EV_PERSIST;

	if (old != NULL)
		event_free(old);
	if (what == CURL_POLL_IN || what == CURL_POLL_INOUT)
		events |= EV_READ;
	if (what == CURL_POLL_OUT || what == CURL_POLL_INOUT)
		events |= EV_WRITE;
	if (events != EV_PERSIST) {
		event = event_new(api->base, fd, events, api_event, api);
		if (event == NULL || event_add(event, NULL) == -1)
			return -1;
	}
	api->curl.multi_assign(api->multi, fd, event);
	return 0;
}

static int
timer_cb(CURLM *multi, long ms, void *arg)
{
	struct api *api = arg;
	struct timeval tv = {ms / 1000, ms % 1000 * 1000};

	if (ms < 0)
		return evtimer_del(api->timer);
	return evtimer_add(api->timer, &tv);
}

/*
 * Makes a socket for libcurl. socket(2) also sets the flags, because the
 * sandbox restricts fcntl(2).
 */
static curl_socket_t
open_cb(void *arg, curlsocktype purpose, struct curl_sockaddr *addr)
{
	int fd = socket(addr->family,
	    addr->socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, addr->protocol);
	unsigned ms = UNANSWERED_MS;

	if (fd != -1)
		setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms));
	return fd;
}

static void
api_event(evutil_socket_t fd, short what, void *arg)
{
	api_action(arg, fd,
	    (what & EV_READ ? CURL_CSELECT_IN : 0) |
		(what & EV_WRITE ? CURL_CSELECT_OUT : 0));
}

static void
api_timeout(evutil_socket_t fd, short what, void *arg)
{
	api_action(arg, CURL_SOCKET_TIMEOUT, 0);
}

static void
api_action(struct api *api, curl_socket_t fd, int what)
{
	struct api_call *call;
	int running;

	api->in_libcurl = true;
	api->curl.multi_socket_action(api->multi, fd, what, &running);
	api->in_libcurl = false;
	while ((call = SLIST_FIRST(&api->cancelled)) != NULL) {
		SLIST_REMOVE_HEAD(&api->cancelled, entry);
		call_free(call);
	}
	api_collect(api);
}

/* Finishes the calls that libcurl reports as done. */
static void
api_collect(struct api *api)
{
	struct api_call *call;
	CURLMsg *message;
	int waiting;

	while ((message = api->curl.multi_info_read(api->multi, &waiting)) !=
	    NULL) {
		if (message->msg != CURLMSG_DONE)
			continue;
		api->curl.easy_getinfo(
		    message->easy_handle, CURLINFO_PRIVATE, (char **)&call);
		call_finish(call, message->data.result);
	}
}

/*
 * Frees the call and reports its end. A failed transfer has the status 0 and
 * libcurl's message. A refusal has its HTTP status, the server's message and
 * its Retry-After.
 */
static void
call_finish(struct api_call *call, CURLcode result)
{
	const struct api_ops *ops = call->ops;
	char error[API_ERROR_MAX] = "";
	void *arg = call->arg;
	curl_off_t wait = 0;
	long status = 0;

	call->api->curl.easy_getinfo(
	    call->easy, CURLINFO_RESPONSE_CODE, &status);
	/*
	 * If write_cb() has cut a long refusal, its HTTP status still counts.
	 */
	if (result != CURLE_OK && !call->error_body.cut) {
		strlcpy(error,
		    call->error[0] != '\0'
			? call->error
			: call->api->curl.easy_strerror(result),
		    sizeof(error));
		status = 0;
	} else if (status < 200 || status > 299) {
		answer_describe_error(
		    &call->error_body, (unsigned)status, error, sizeof(error));
		call->api->curl.easy_getinfo(
		    call->easy, CURLINFO_RETRY_AFTER, &wait);
		if (wait < 0 || wait > API_WAIT_MAX)
			wait = wait < 0 ? 0 : API_WAIT_MAX;
	}
	outage_note((unsigned)status, error, clock_ms(CLOCK_MONOTONIC));
	if (status == HTTP_UNAUTHORIZED || status == 0)
		call->api->stale();
	call_free(call);
	ops->done(arg, (unsigned)status, (unsigned)wait,
	    error[0] == '\0' ? NULL : error);
}

static void
call_free(struct api_call *call)
{
	const struct curl_library *curl = &call->api->curl;

	if (!call->answered &&
	    clock_ms(CLOCK_MONOTONIC) >= call->began + STALL_MS)
		call->api->stalled_at = MAX(call->api->stalled_at, call->began);
	if (call->easy != NULL) {
		curl->multi_remove_handle(call->api->multi, call->easy);
		curl->easy_cleanup(call->easy);
	}
	for (struct curl_slist *h = call->headers; h != NULL; h = h->next)
		explicit_bzero(h->data, strlen(h->data));
	curl->slist_free_all(call->headers);
	curl->slist_free_all(call->resolve);
	answer_clear(&call->error_body);
	free(call->body);
	free(call);
}

/*
 * Passes on the body of a success, and stores that of a refusal. Returning 0
 * makes libcurl abort the transfer.
 */
static size_t
write_cb(char *data, size_t size, size_t n, void *arg)
{
	struct api_call *call = arg;
	size_t len = size * n;
	long status = 0;

	call->answered = true;
	call->api->curl.easy_getinfo(
	    call->easy, CURLINFO_RESPONSE_CODE, &status);
	/* An aborted transfer closes its connection. */
	if (status > 299 && call->channel != NULL && len > 0) {
		call->error_body.cut = true;
		return 0;
	}
	if (status < 200 || status > 299)
		return answer_add(&call->error_body, data, len, ERROR_BODY_MAX)
		    ? len
		    : 0;
	outage_note((unsigned)status, "", clock_ms(CLOCK_MONOTONIC));
	if (call->ops != NULL)
		call->ops->data(call->arg, data, len);
	return call->ops == NULL ? 0 : len;
}

/*
 * Signals the start of the body at the empty line after the headers, because a
 * watch may send no data for minutes.
 */
static size_t
header_cb(char *data, size_t size, size_t n, void *arg)
{
	if (size * n <= strlen("\r\n"))
		write_cb(data, 1, 0, arg);
	return size * n;
}

/*
 * "type" is the content type, or NULL. The empty "Expect:" keeps libcurl from
 * waiting for "100 Continue".
 */
static bool
call_set_headers(struct api_call *call, const char *type)
{
	const struct curl_library *curl = &call->api->curl;
	char line[128];
	const char *const lines[] = {call->api->auth_header,
	    "Accept: application/json", "Expect:", type == NULL ? NULL : line};

	if (type != NULL)
		snprintf(line, sizeof(line), "Content-Type: %s", type);
	for (size_t i = 0; i < 4 && lines[i] != NULL; i++) {
		struct curl_slist *more =
		    curl->slist_append(call->headers, lines[i]);

		if (more == NULL)
			return false;
		call->headers = more;
	}
	return curl->easy_setopt(
		   call->easy, CURLOPT_HTTPHEADER, call->headers) == CURLE_OK;
}

/* Makes a new TLS context trust the service account's CA. */
static CURLcode
trust_cb(CURL *easy, void *context, void *arg)
{
	const struct api *api = arg;

	return curl_library_trust(&api->curl, context, api->ca, api->ca_len)
	    ? CURLE_OK
	    : CURLE_SSL_CACERT_BADFILE;
}

/*
 * Returns for how many seconds a connection may have been idle to be reused.
 * Any that has not worked since a call stalled may lead to the same server.
 */
static long
idle_limit(const struct api_call *call)
{
	const uint64_t seconds = (call->began - call->api->stalled_at) / 1000;

	return (long)MIN(MAX(seconds, 1), IDLE_SECONDS);
}

#define SET(option, value) \
	good &= curl->easy_setopt(call->easy, (option), (value)) == CURLE_OK

/*
 * Allows only TLS, and only to a server whose certificate is signed by the
 * service account's CA.
 */
static bool
call_set_options(struct api_call *call, const char *method, const char *path,
    const char *type, unsigned seconds)
{
	const struct curl_library *curl = &call->api->curl;
	const struct api *api = call->api;
	bool good = call_set_headers(call, type);
	char url[URL_MAX];

	if ((size_t)snprintf(url, sizeof(url), "https://%s%s%s:%u%s",
		api->is_ipv6 ? "[" : "", api->host, api->is_ipv6 ? "]" : "",
		api->port, path) >= sizeof(url))
		return false;
	SET(CURLOPT_URL, url);
	SET(CURLOPT_CUSTOMREQUEST, method);
	SET(CURLOPT_PROXY, "");
	SET(CURLOPT_ACCEPT_ENCODING, "gzip");
	SET(CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	SET(CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	SET(CURLOPT_SSL_VERIFYPEER, 1L);
	SET(CURLOPT_SSL_VERIFYHOST, 2L);
	SET(CURLOPT_CAINFO, NULL);
	SET(CURLOPT_CAPATH, NULL);
	SET(CURLOPT_SSL_CTX_FUNCTION, trust_cb);
	SET(CURLOPT_SSL_CTX_DATA, call->api);
	/* Disable the CA cache, which would keep an old CA in use for a day. */
	curl->easy_setopt(call->easy, (CURLoption)OPT_CA_CACHE_TIMEOUT, 0L);
	SET(CURLOPT_NOSIGNAL, 1L);
	SET(CURLOPT_TIMEOUT, (long)seconds);
	SET(CURLOPT_CONNECTTIMEOUT, (long)CONNECT_SECONDS);
	SET(CURLOPT_MAXAGE_CONN, idle_limit(call));
	SET(CURLOPT_TCP_KEEPALIVE, 1L);
	SET(CURLOPT_TCP_KEEPIDLE, (long)KEEPALIVE_IDLE);
	SET(CURLOPT_TCP_KEEPINTVL, (long)KEEPALIVE_INTERVAL);
	SET(CURLOPT_USERAGENT, "weaved/" VERSION);
	SET(CURLOPT_OPENSOCKETFUNCTION, open_cb);
	SET(CURLOPT_HEADERFUNCTION, header_cb);
	SET(CURLOPT_HEADERDATA, call);
	SET(CURLOPT_WRITEFUNCTION, write_cb);
	SET(CURLOPT_WRITEDATA, call);
	SET(CURLOPT_PRIVATE, call);
	SET(CURLOPT_ERRORBUFFER, call->error);
	if (call->channel != NULL)
		SET(CURLOPT_SHARE, call->channel->connections);
	if (call->resolve != NULL)
		SET(CURLOPT_RESOLVE, call->resolve);
	if (call->body != NULL)
		SET(CURLOPT_POSTFIELDS, call->body);
	return good;
}

static struct api_call *
call_start(struct api *api, struct api_channel *channel, const char *method,
    const char *path, const char *type, const char *body, unsigned seconds,
    const struct api_ops *ops, void *arg, char error[API_ERROR_MAX])
{
	struct api_call *call = calloc(1, sizeof(*call));

	strlcpy(error, "no memory for a request", API_ERROR_MAX);
	if (call == NULL)
		return NULL;
	call->api = api;
	call->channel = channel;
	call->began = clock_ms(CLOCK_MONOTONIC);
	call->ops = ops;
	call->arg = arg;
	if ((body != NULL && (call->body = strdup(body)) == NULL) ||
	    (api->is_name &&
		(call->resolve = api->curl.slist_append(NULL, api->resolved)) ==
		    NULL) ||
	    (call->easy = api->curl.easy_init()) == NULL ||
	    !call_set_options(call, method, path, type, seconds) ||
	    api->curl.multi_add_handle(api->multi, call->easy) != CURLM_OK) {
		call_free(call);
		return NULL;
	}
	return call;
}

struct api_call *
api_start(struct api *api, const char *method, const char *path,
    const char *type, const char *body, unsigned seconds,
    const struct api_ops *ops, void *arg, char error[API_ERROR_MAX])
{
	return call_start(
	    api, NULL, method, path, type, body, seconds, ops, arg, error);
}

struct api_call *
api_get(struct api *api, struct api_channel *channel, const char *path,
    unsigned seconds, const struct api_ops *ops, void *arg,
    char error[API_ERROR_MAX])
{
	return call_start(
	    api, channel, "GET", path, NULL, NULL, seconds, ops, arg, error);
}

struct api_channel *
api_channel_new(struct api *api)
{
	struct api_channel *channel = malloc(sizeof(*channel));

	if (channel != NULL &&
	    (channel->connections = api->curl.share_init()) != NULL &&
	    api->curl.share_setopt(channel->connections, CURLSHOPT_SHARE,
		CURL_LOCK_DATA_CONNECT) == CURLSHE_OK)
		return channel;
	free(channel);
	return NULL;
}

/*
 * If one of our libcurl callbacks calls this function, libcurl still uses
 * *call. Then *call is only marked as cancelled, and api_action() frees it
 * later.
 */
void
api_cancel(struct api *api, struct api_call *call)
{
	call->ops = NULL;
	if (api->in_libcurl)
		SLIST_INSERT_HEAD(&api->cancelled, call, entry);
	else
		call_free(call);
}
