/*
 * Daemons are restarted while pods run. The pods keep working without any
 * change to them.
 */
#include <sys/socket.h>

#include <netinet/in.h>
#include <arpa/inet.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

/*
 * Time limit for data to arrive, in seconds. It is long, because TCP doubles
 * its waiting time with each retransmission.
 */
#define STREAM_WAIT_S 60

/* One TCP connection that must survive the restarts. */
struct stream {
	int from;
	int to;
};

static void restart_with(int);
static struct stream stream_new(struct pod *, struct pod *);
static bool stream_passes(int, int);
static void stream_require(const struct stream *);

static void
restart_with(int how)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	host_kill(pair.b, how);
	ATF_CHECK_EQ(0, net_try(pair.b->ns, "ip link show weave >/dev/null"));
	host_start(pair.b);
	pair_require(&pair);
	host_kill(pair.a, how);
	host_start(pair.a);
	pair_require(&pair);
	NET_WAIT(pod_exchanges_tcp(pair.x, pair.y, 500000));
	net_check(pair.net);
}

TEST(traffic_resumes_after_sigterm)
{
	restart_with(SIGTERM);
}

TEST(traffic_resumes_after_sigkill)
{
	restart_with(SIGKILL);
}

static struct stream
stream_new(struct pod *from, struct pod *to)
{
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(TRAFFIC_PORT)};
	int listener = traffic_socket(to->net, to->ns, AF_INET, SOCK_STREAM, 0);
	struct stream stream;

	ATF_REQUIRE(bind(listener, (struct sockaddr *)&sin, sizeof(sin)) == 0);
	ATF_REQUIRE(listen(listener, 1) == 0);
	stream.from =
	    traffic_socket(from->net, from->ns, AF_INET, SOCK_STREAM, 0);
	ATF_REQUIRE(inet_pton(AF_INET, to->address, &sin.sin_addr) == 1);
	ATF_REQUIRE(
	    connect(stream.from, (struct sockaddr *)&sin, sizeof(sin)) == 0);
	stream.to = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	ATF_REQUIRE(stream.to != -1);
	close(listener);
	return stream;
}

/* Returns true if data written at one end arrives at the other in time. */
static bool
stream_passes(int in, int out)
{
	struct pollfd pfd = {.fd = out, .events = POLLIN};
	char said[4 * WATCH_MARKER_LEN], got[sizeof(said)];

	for (size_t i = 0; i < 4; i++)
		memcpy(said + i * WATCH_MARKER_LEN, WATCH_MARKER,
		    WATCH_MARKER_LEN);
	return send(in, said, sizeof(said), MSG_NOSIGNAL) == sizeof(said) &&
	    poll(&pfd, 1, STREAM_WAIT_S * 1000) == 1 &&
	    recv(out, got, sizeof(got), MSG_WAITALL) == sizeof(got);
}

static void
stream_require(const struct stream *stream)
{
	ATF_CHECK(stream_passes(stream->from, stream->to));
	ATF_CHECK(stream_passes(stream->to, stream->from));
}

/*
 * Restarts one node after the other, as a rolling update does. On each node,
 * the old daemon ends before the new one starts. Connections between pods of
 * the same node are not disturbed, and connections between nodes survive.
 */
TEST(connections_survive_rolling_restart)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *hosts[] = {pair.a, pair.b};
	struct stream far, near;
	struct pod *z;

	pair_start(&pair, PAIR_MTU);
	z = net_pod(pair.b, PAIR_MTU);
	NET_WAIT(pod_pings(pair.x, z, 56));
	far = stream_new(pair.x, pair.y);
	near = stream_new(pair.y, z);
	stream_require(&far);
	stream_require(&near);
	for (size_t i = 0; i < 2; i++) {
		host_kill(hosts[i], SIGTERM);
		ATF_CHECK(pod_pings(pair.y, z, 56));
		stream_require(&near);
		host_start(hosts[i]);
		stream_require(&near);
		stream_require(&far);
		NET_WAIT(net_pings_all(pair.net));
	}
	net_check(pair.net);
	close(far.from);
	close(far.to);
	close(near.from);
	close(near.to);
}

/*
 * A supervisor can start the next daemon while child processes of the killed
 * one are still ending. The next daemon must work nevertheless.
 */
TEST(daemon_starts_beside_dying_children)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	int i;

	pair_start(&pair, PAIR_MTU);
	for (i = 0; i < 30; i++) {
		host_kill(pair.b, SIGKILL);
		host_start(pair.b);
	}
	pair_require(&pair);
	net_check(pair.net);
}

/*
 * Stretching the password takes longer than everything else at a start, so the
 * next daemon gets the stretched key from the one before.
 */
TEST(stretched_key_is_passed_on)
{
	static const char taken[] = "using the key that weaved made";
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *hosts[] = {pair.a, pair.b};
	char output[1024], path[PATH_MAX];

	for (size_t i = 0; i < 2; i++)
		snprintf(hosts[i]->password, sizeof(hosts[i]->password),
		    "a password that no other test has stretched");
	snprintf(path, sizeof(path), "%s/ctl.key", pair.b->directory);
	pair_start(&pair, PAIR_MTU);
	ATF_CHECK(!host_log_has(pair.b, taken));
	for (size_t i = 0; i < 2; i++) {
		host_kill(pair.b, i == 0 ? SIGTERM : SIGKILL);
		host_start(pair.b);
		ATF_CHECK(host_log_has(pair.b, taken));
		pair_require(&pair);
	}
	host_stop(pair.b);
	snprintf(pair.b->password, sizeof(pair.b->password), "another one");
	host_start(pair.b);
	ATF_CHECK(!host_log_has(pair.b, taken));
	ATF_CHECK_EQ(0, access(path, F_OK));
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(pair.b, output, sizeof(output), "reset"), "%s", output);
	NET_WAIT(host_ended(pair.b) == 0);
	ATF_CHECK_EQ(-1, access(path, F_OK));
	net_check(pair.net);
}

static bool
resolves(struct host *host)
{
	char out[256] = "";

	host_ctl(host, out, sizeof(out), "dns-lookup db");
	return strstr(out, "10.32.0.9") != NULL;
}

/* The names of a host outlast its daemon by 5 s. */
TEST(names_outlast_a_short_restart)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	uint64_t stopped;
	char out[256];

	host_option(pair.a, "dns", "127.0.0.1:53");
	host_option(pair.b, "dns", "127.0.0.1:53");
	pair_start(&pair, PAIR_MTU);
	ATF_REQUIRE_MSG(
	    host_ctl(pair.a, out, sizeof(out), "dns-add 10.32.0.9 -h db") == 0,
	    "%s", out);
	NET_WAIT(resolves(pair.b));
	stopped = net_now();
	host_stop(pair.a);
	NET_WAIT(!resolves(pair.b));
	ATF_CHECK(net_now() - stopped >= 4900);
}
