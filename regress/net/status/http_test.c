/* Metrics, status pages and health checks over HTTP from running daemons. */
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/clients/web.h"
#include "regress/lib/test.h"

#define METRICS "127.0.0.1:6782"
#define GREEDY_RSS (64 * 1024) /* KiB */
#define STATUS "127.0.0.1:6784"
#define SLOW 40 /* connections to open: more than an endpoint allows */
/*
 * seconds within which an endpoint must close slow connections, so that it can
 * serve other clients again
 */
#define SLOW_S 60

static struct pair http_pair(enum net_cipher);
static void http_require(struct host *, const char *, int, const char *);
static void http_refused(struct host *, const char *, int, const char *);
static bool http_is(struct host *, const char *, int);

static struct pair
http_pair(enum net_cipher cipher)
{
	struct pair pair = pair_new(cipher);

	host_option(pair.b, "metrics", METRICS);
	host_option(pair.b, "status", STATUS);
	return pair;
}

static bool
http_is(struct host *host, const char *path, int status)
{
	return web_get(host, STATUS, path)->status == status;
}

/* Requires this status and content for a path. */
static void
http_require(
    struct host *host, const char *path, int status, const char *content)
{
	const struct web *web = web_get(host, STATUS, path);
	char length[64];

	ATF_CHECK_EQ_MSG(status, web->status, "%s: %s", path, web->buf);
	ATF_CHECK_MSG(
	    strstr(web->body, content) != NULL, "%s: %s", path, web->body);
	snprintf(length, sizeof(length), "Content-Length: %zu\r\n",
	    strlen(web->body));
	ATF_CHECK_MSG(
	    strstr(web->header, length) != NULL, "%s: %s", path, web->header);
}

static void
http_refused(
    struct host *host, const char *request, int status, const char *header)
{
	const struct web *web = web_request(host, STATUS, request);

	ATF_CHECK_EQ_MSG(
	    status, web->status, "%s: %d %s", request, web->status, web->buf);
	ATF_CHECK_MSG(strstr(web->header, header) != NULL, "%s: %s", request,
	    web->header);
}

TEST(status_pages_are_served)
{
	struct pair pair = http_pair(NET_ENCRYPTED);
	char out[4096], line[64];
	json_error_t error;
	json_t *report;

	pair_start(&pair, PAIR_MTU);
	http_require(
	    pair.b, "/", 200, "<a href=\"status/keys\">/status/keys</a>");
	http_require(pair.b, "/healthz", 200, "ok\n");
	http_require(pair.b, "/readyz", 200, "ready\n");
	http_require(pair.b, "/status", 200, "     Encryption: enabled\n");
	snprintf(line, sizeof(line), "-> %s:6783        established encrypted",
	    pair.a->address);
	http_require(pair.b, "/status/connections", 200, line);
	http_require(pair.b, "/status/ipam", 200, "");
	http_require(pair.b, "/status/keys", 200, pair.a->name);
	ATF_REQUIRE(host_ctl(pair.b, out, sizeof(out), "status targets") == 0);
	http_require(pair.b, "/status/targets", 200, out);
	ATF_REQUIRE(host_ctl(pair.b, out, sizeof(out), "status peers") == 0);
	http_require(pair.b, "/status/peers", 200, out);
	report =
	    json_loads(web_get(pair.b, STATUS, "/report")->body, 0, &error);
	ATF_REQUIRE_MSG(report != NULL, "%s", error.text);
	ATF_CHECK_STREQ(pair.b->name,
	    json_string_value(
		json_object_get(json_object_get(report, "Router"), "Name")));
	json_decref(report);
	net_check(pair.net);
}

TEST(bad_requests_are_refused)
{
	struct pair pair = http_pair(NET_ENCRYPTED);
	static const char *const none[] = {"//", "/status/", "/status/dns",
	    "/connect", "/metrics/x", "/Status"};
	const struct web *web;
	char *large = calloc(1, 20000);

	ATF_REQUIRE(large != NULL);
	host_start(pair.b);
	NET_WAIT(http_is(pair.b, "/healthz", 200));
	for (size_t i = 0; i < sizeof(none) / sizeof(none[0]); i++)
		http_require(pair.b, none[i], 404, "no such page");
	http_refused(pair.b,
	    "POST /status HTTP/1.1\r\nContent-Length: 3\r\n\r\nx=y", 405,
	    "Allow: GET, HEAD\r\n");
	http_refused(pair.b, "DELETE /report HTTP/1.0\r\n\r\n", 405, "Allow: ");
	http_refused(pair.b, "POST /connect HTTP/1.0\r\n\r\n", 404, "");
	http_require(pair.b, "/report?format=%7B%7B.Version%7D%7D", 400,
	    "templates are not supported");
	http_refused(pair.b, "BREW /status HTTP/1.1\r\n\r\n", 501, "");
	http_refused(pair.b, "nonsense\r\n\r\n", 400, "");
	/* HEAD is answered like GET, but without the body. */
	web = web_request(pair.b, STATUS, "HEAD /healthz HTTP/1.1\r\n\r\n");
	ATF_CHECK_EQ(200, web->status);
	ATF_CHECK(strstr(web->header, "Content-Length: 3\r\n") != NULL);
	ATF_CHECK_STREQ("", web->body);
	/*
	 * A header above the size limit gets an error or no answer, but never
	 * the page.
	 */
	strcpy(large, "GET /status HTTP/1.1\r\nX: ");
	memset(large + strlen(large), 'x', 16000);
	strcat(large, "\r\n\r\n");
	ATF_CHECK(web_request(pair.b, STATUS, large)->status != 200);
	/* The metrics endpoint serves only metrics and health checks. */
	ATF_CHECK_EQ(200, web_get(pair.b, METRICS, "/metrics")->status);
	ATF_CHECK_EQ(200, web_get(pair.b, METRICS, "/healthz")->status);
	ATF_CHECK_EQ(404, web_get(pair.b, METRICS, "/status")->status);
	ATF_CHECK_EQ(404, web_get(pair.b, METRICS, "/report")->status);
	web = web_get(pair.b, METRICS, "/");
	ATF_CHECK(strstr(web->body, "\"metrics\"") != NULL);
	ATF_CHECK(strstr(web->body, "report") == NULL);
	ATF_CHECK_EQ(200, web_get(pair.b, STATUS, "/metrics")->status);
	free(large);
}

TEST(readyz_follows_connections)
{
	struct pair pair = http_pair(NET_ENCRYPTED);

	host_start(pair.b);
	NET_WAIT(http_is(pair.b, "/healthz", 200));
	http_require(pair.b, "/readyz", 503, "no peer is connected");
	NET_WAIT(strstr(web_get(pair.b, STATUS, "/readyz")->body,
		     "connection refused") != NULL);
	ATF_CHECK_EQ(0,
	    web_metric(web_get(pair.b, METRICS, "/metrics"), "weaved_ready"));
	host_start(pair.a);
	NET_WAIT(http_is(pair.b, "/readyz", 200));
	host_kill(pair.a, SIGKILL);
	NET_WAIT(http_is(pair.b, "/readyz", 503));
}

/*
 * A host is ready if it has no peers to wait for, or if the only peer in its
 * configuration is the host itself.
 */
TEST(host_without_peers_is_ready)
{
	struct pair pair = http_pair(NET_ENCRYPTED);

	pair.b->npeers = 0;
	host_start(pair.b);
	NET_WAIT(http_is(pair.b, "/readyz", 200));
	host_stop(pair.b);
	host_peer(pair.b, pair.b->address);
	host_start(pair.b);
	NET_WAIT(http_is(pair.b, "/readyz", 200));
}

TEST(metrics_count_peer_traffic)
{
	struct pair pair = http_pair(NET_ENCRYPTED);
	char sent[128], up[128], rtt[128];
	double before, seconds;

	pair_start(&pair, PAIR_MTU);
	snprintf(sent, sizeof(sent),
	    "weaved_peer_sent_packets_total{peer=\"%s\"}", pair.a->name);
	snprintf(up, sizeof(up), "weaved_peer_up{peer=\"%s\"}", pair.a->name);
	snprintf(rtt, sizeof(rtt), "weaved_peer_rtt_seconds{peer=\"%s\"}",
	    pair.a->name);
	seconds = web_metric(web_get(pair.b, METRICS, "/metrics"), rtt);
	ATF_CHECK_MSG(seconds > 0 && seconds < 10, "%f", seconds);
	before = web_metric(web_get(pair.b, METRICS, "/metrics"), sent);
	ATF_CHECK_MSG(before >= 0, "%f", before);
	for (int i = 0; i < 20; i++)
		ATF_CHECK(pod_pings(pair.x, pair.y, 56));
	NET_WAIT(web_metric(web_get(pair.b, METRICS, "/metrics"), sent) >=
	    before + 20);
	ATF_CHECK_EQ(1, web_metric(web_get(pair.b, METRICS, "/metrics"), up));
	ATF_CHECK(web_metric(web_get(pair.b, METRICS, "/metrics"),
		      "weave_flows") >= 1);
	ATF_CHECK_EQ(1,
	    web_metric(web_get(pair.b, METRICS, "/metrics"),
		"weave_connections{state=\"established\",type=\"sleeve\","
		"encryption=\"yes\"}"));
	host_kill(pair.a, SIGKILL);
	NET_WAIT(web_metric(web_get(pair.b, METRICS, "/metrics"),
		     "weave_connections{state=\"established\",type=\"sleeve\","
		     "encryption=\"yes\"}") == 0);
	net_check(pair.net);
}

TEST(no_http_process_by_default)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_start(pair.b);
	ATF_CHECK_EQ(0, host_process(pair.b, "http"));
	ATF_CHECK_EQ(-1, web_connect(pair.b, METRICS));
	ATF_CHECK_EQ(-1, web_connect(pair.b, STATUS));
}

/*
 * A reload can add, move or remove an HTTP endpoint. This disturbs nothing
 * else, even if an endpoint cannot be opened.
 */
TEST(reload_moves_endpoints)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	static char file[256];
	char out[1024];
	pid_t engine, http;

	snprintf(file, sizeof(file), "%s/weaved.conf", pair.b->directory);
	net_write_file(file, "discovery: yes\n");
	pair.b->file = file;
	pair_start(&pair, PAIR_MTU);
	engine = host_process(pair.b, "engine");
	net_write_file(file, "status: " STATUS "\n");
	kill(pair.b->pid, SIGHUP);
	NET_WAIT(http_is(pair.b, "/readyz", 200));
	http = host_process(pair.b, "http");
	net_write_file(file, "status: " METRICS "\nmetrics: " STATUS "\n");
	kill(pair.b->pid, SIGHUP);
	NET_WAIT(web_get(pair.b, METRICS, "/status")->status == 200);
	NET_WAIT(web_get(pair.b, STATUS, "/status")->status == 404);
	/*
	 * Change from one address to all addresses on the same port, and back.
	 */
	net_write_file(file, "status: " METRICS "\nmetrics: :6784\n");
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(pair.b, out, sizeof(out), "config reload"), "%s", out);
	NET_WAIT(web_get(pair.b, "127.0.0.2:6784", "/metrics")->status == 200);
	net_write_file(file, "status: " METRICS "\nmetrics: " STATUS "\n");
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(pair.b, out, sizeof(out), "config reload"), "%s", out);
	NET_WAIT(web_get(pair.b, "127.0.0.2:6784", "/metrics")->status == 0);
	NET_WAIT(web_get(pair.b, STATUS, "/metrics")->status == 200);
	net_write_file(file, "status: " METRICS "\nmetrics: 192.0.2.1:80\n");
	ATF_CHECK_EQ(1, host_ctl(pair.b, out, sizeof(out), "config reload"));
	ATF_CHECK_MSG(strstr(out, "metrics 192.0.2.1:80") != NULL, "%s", out);
	ATF_CHECK_EQ(200, web_get(pair.b, STATUS, "/metrics")->status);
	ATF_CHECK_EQ(http, host_process(pair.b, "http"));
	net_write_file(file, "discovery: yes\n");
	kill(pair.b->pid, SIGHUP);
	NET_WAIT(host_process(pair.b, "http") == 0);
	/*
	 * Wait for the socket, too: host_process() no longer finds a process
	 * that is ending, but the process keeps its socket for a moment.
	 */
	NET_WAIT(web_get(pair.b, METRICS, "/healthz")->status == 0);
	ATF_CHECK_EQ(engine, host_process(pair.b, "engine"));
	net_write_file(file, "status: " STATUS "\n");
	kill(pair.b->pid, SIGHUP);
	NET_WAIT(http_is(pair.b, "/readyz", 200));
	pair_require(&pair);
}

/*
 * Clients that send little or nothing can block an endpoint only for a while.
 */
TEST(slow_clients_time_out)
{
	struct pair pair = http_pair(NET_ENCRYPTED);
	int fds[SLOW];
	pid_t http;

	host_start(pair.b);
	NET_WAIT(http_is(pair.b, "/healthz", 200));
	http = host_process(pair.b, "http");
	for (int i = 0; i < SLOW; i++)
		ATF_REQUIRE((fds[i] = web_connect(pair.b, METRICS)) != -1);
	/* The status endpoint still answers. */
	http_require(pair.b, "/healthz", 200, "ok\n");
	/*
	 * The daemon closes a connection on which no complete request comes in
	 * time, even if a byte arrives now and then.
	 */
	for (uint64_t end = net_now() + 1000 * SLOW_S;;) {
		bool closed = false;

		send(fds[0], "G", 1, MSG_NOSIGNAL);
		closed = web_closed(fds[0], 1);
		if (closed)
			break;
		ATF_REQUIRE(net_now() < end);
	}
	NET_WAIT(web_get(pair.b, METRICS, "/metrics")->status == 200);
	for (int i = 1; i < SLOW; i++)
		ATF_CHECK(web_closed(fds[i], SLOW_S));
	ATF_CHECK_EQ(http, host_process(pair.b, "http"));
	for (int i = 0; i < SLOW; i++)
		close(fds[i]);
}

/*
 * Clients that send requests without end and never read a reply must not block
 * others or fill the memory.
 */
TEST(client_that_never_reads_blocks_nobody)
{
	static const char line[] = "CONNECT a:1 HTTP/1.1\r\n\r\n";
	struct pair pair = http_pair(NET_ENCRYPTED);
	static char text[65536];
	size_t len = 0;
	int fds[SLOW], open = SLOW;
	pid_t http;

	for (; len + sizeof(line) < sizeof(text); len += sizeof(line) - 1)
		memcpy(text + len, line, sizeof(line) - 1);
	host_start(pair.b);
	NET_WAIT(http_is(pair.b, "/healthz", 200));
	http = host_process(pair.b, "http");
	for (int i = 0; i < SLOW; i++)
		ATF_REQUIRE((fds[i] = web_connect(pair.b, METRICS)) != -1);
	/* Continue until the daemon has closed all connections. */
	for (uint64_t end = net_now() + 1000 * SLOW_S; open > 0; net_pause()) {
		ATF_REQUIRE(net_now() < end);
		ATF_REQUIRE(process_fits(process_rss(http), GREEDY_RSS));
		open = 0;
		for (int i = 0; i < SLOW; i++)
			open += send(fds[i], text, len,
				    MSG_NOSIGNAL | MSG_DONTWAIT) != -1 ||
			    errno == EAGAIN;
	}
	NET_WAIT(web_get(pair.b, METRICS, "/metrics")->status == 200);
	ATF_CHECK_EQ(http, host_process(pair.b, "http"));
	for (int i = 0; i < SLOW; i++)
		close(fds[i]);
}

#define FLOOD 3000 /* simultaneous connections */
#define FLOOD_ROUNDS 10
#define FLOOD_RSS (64 * 1024) /* KiB */

/*
 * Writes what a connection of the flood sends. The flood never reads a reply.
 */
static size_t
flood_text(size_t kind, char *text, size_t size)
{
	static const char whole[] = "GET /metrics HTTP/1.1\r\nHost: h\r\n\r\n";
	size_t len = 0;

	switch (kind) {
	case 0: /* sends nothing */
		return 0;
	case 1: /* starts a request; more bytes follow one at a time */
		return (size_t)snprintf(text, size, "G");
	case 2:
		return (size_t)snprintf(
		    text, size, "GET /metrics HTTP/1.1\r\n");
	case 3: /* an endless header */
		memset(text, 'x', size);
		memcpy(text, "GET /metrics HTTP/1.1\r\nX: ", 26);
		return size;
	case 4: /* endless requests */
		for (; len + sizeof(whole) < size; len += sizeof(whole) - 1)
			memcpy(text + len, whole, sizeof(whole));
		return len;
	default:
		return (size_t)snprintf(text, size, "%s", whole);
	}
}

static int
flood_connect(const struct sockaddr_in *sin)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

	if (fd != -1 &&
	    connect(fd, (const struct sockaddr *)sin, sizeof(*sin)) == -1 &&
	    errno != EINPROGRESS) {
		close(fd);
		return -1;
	}
	return fd;
}

/* Keeps FLOOD connections open, replacing each one that ends. Never returns. */
static void
flood(const struct sockaddr_in *sin)
{
	static int fds[FLOOD];
	static bool said[FLOOD];
	static char text[65536];
	char byte;

	for (size_t i = 0; i < FLOOD; i++)
		fds[i] = -1;
	for (size_t i = 0;; i = (i + 1) % FLOOD) {
		ssize_t n;

		if (i == 0)
			usleep(10000);
		if (fds[i] == -1) {
			fds[i] = flood_connect(sin);
			said[i] = false;
		}
		if (fds[i] == -1)
			continue;
		n = recv(fds[i], &byte, 1, MSG_PEEK);
		if (n == -1 && errno == EAGAIN && !said[i]) {
			size_t len = flood_text(i % 6, text, sizeof(text));

			said[i] = len == 0 ||
			    send(fds[i], text, len, MSG_NOSIGNAL) > 0;
		} else if (n == -1 && errno == EAGAIN && i % 6 == 1)
			send(fds[i], "E", 1, MSG_NOSIGNAL);
		else if (n == 0 || (n == -1 && errno != EAGAIN && said[i])) {
			close(fds[i]);
			fds[i] = -1;
		}
	}
}

static pid_t
flood_start(struct host *from, const struct host *to)
{
	struct rlimit limit = {FLOOD + 100, FLOOD + 100};
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(6782)};
	pid_t pid;

	ATF_REQUIRE(inet_pton(AF_INET, to->address, &sin.sin_addr) == 1);
	ATF_REQUIRE((pid = fork()) != -1);
	if (pid == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		net_enter(from->ns);
		setrlimit(RLIMIT_NOFILE, &limit);
		flood(&sin);
	}
	return pid;
}

/*
 * Thousands of misbehaving connections are open, and each is replaced when it
 * ends. Honest clients are still answered, on this host and from another one,
 * and nothing else is disturbed.
 */
TEST(honest_clients_are_served_under_flood)
{
	static const char *const names[] = {"http", "control", "engine"};
	struct pair pair = pair_new(NET_ENCRYPTED);
	char out[4096], address[32];
	pid_t pids[3], attacker;
	struct host *far;
	uint64_t longest = 0, begin;

	far = net_host(pair.net);
	host_option(pair.b, "metrics", "0.0.0.0:6782");
	host_option(pair.b, "status", STATUS);
	pair_start(&pair, PAIR_MTU);
	snprintf(address, sizeof(address), "%s:6782", pair.b->address);
	NET_WAIT(web_get(far, address, "/metrics")->status == 200);
	for (size_t i = 0; i < 3; i++)
		pids[i] = host_process(pair.b, names[i]);
	attacker = flood_start(pair.a, pair.b);
	for (int round = 0; round < FLOOD_ROUNDS; round++) {
		begin = net_now();
		NET_WAIT(web_get(far, address, "/metrics")->status == 200);
		if (net_now() - begin > longest)
			longest = net_now() - begin;
		NET_WAIT(web_get(pair.b, METRICS, "/metrics")->status == 200);
		/* The status endpoint has its own limit of connections. */
		ATF_CHECK_EQ(200, web_get(pair.b, STATUS, "/healthz")->status);
		ATF_CHECK(pod_pings(pair.x, pair.y, 56));
		ATF_CHECK_EQ(0, host_ctl(pair.b, out, sizeof(out), "status"));
		for (size_t i = 0; i < 3; i++)
			ATF_CHECK(
			    process_fits(process_rss(pids[i]), FLOOD_RSS));
	}
	printf("longest scrape: %u ms, %u KiB\n", (unsigned)longest,
	    (unsigned)process_rss(pids[0]));
	ATF_CHECK_EQ(0, waitpid(attacker, NULL, WNOHANG));
	ATF_CHECK(pod_exchanges_tcp(pair.x, pair.y, 1 << 20));
	kill(attacker, SIGKILL);
	waitpid(attacker, NULL, 0);
	NET_WAIT(web_get(far, address, "/metrics")->status == 200);
	for (size_t i = 0; i < 3; i++)
		ATF_CHECK_EQ(pids[i], host_process(pair.b, names[i]));
	pair_require(&pair);
}

/*
 * If one of the processes http, control and engine dies, requests are soon
 * answered again.
 */
TEST(service_resumes_after_crashes)
{
	static const char *const names[] = {"http", "control", "engine"};
	struct pair pair = http_pair(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		pid_t old = host_process(pair.b, names[i]);
		char series[64];

		ATF_REQUIRE(old > 0 && kill(old, SIGKILL) == 0);
		NET_WAIT(host_process(pair.b, names[i]) > 0 &&
		    host_process(pair.b, names[i]) != old);
		NET_WAIT(http_is(pair.b, "/readyz", 200));
		snprintf(series, sizeof(series),
		    "weaved_process_restarts_total{process=\"%s\"}", names[i]);
		NET_WAIT(web_metric(web_get(pair.b, METRICS, "/metrics"),
			     series) == 1);
	}
}

/* If the engine hangs, /healthz returns 503 with the reason. */
TEST(healthz_fails_when_engine_hangs)
{
	struct pair pair = http_pair(NET_ENCRYPTED);
	pid_t engine;

	host_start(pair.b);
	NET_WAIT(http_is(pair.b, "/healthz", 200));
	engine = host_process(pair.b, "engine");
	ATF_REQUIRE(kill(engine, SIGSTOP) == 0);
	NET_WAIT(http_is(pair.b, "/healthz", 503));
	http_require(
	    pair.b, "/healthz", 503, "weaved's engine process does not answer");
	ATF_REQUIRE(kill(engine, SIGCONT) == 0);
	NET_WAIT(http_is(pair.b, "/healthz", 200));
}

/* DHCP may have given the host another address since the last start. */
TEST(missing_address_does_not_stop_the_daemon)
{
	struct host *host = net_host(net_new(NET_ENCRYPTED));

	host_option(host, "metrics", "10.77.0.99:6782");
	host_start(host);
	NET_WAIT(says(host, "status", "lacks the address 10.77.0.99"));
	net_run(host->ns, "ip address add 10.77.0.99/24 dev u0");
	NET_WAIT(web_get(host, "10.77.0.99:6782", "/metrics")->status == 200);
	NET_WAIT(!says(host, "status", "lacks the address"));
}
