/*
 * Processes are killed while traffic flows. Traffic should resume within two
 * seconds after an engine dies, and a daemon stop within one second after
 * SIGTERM.
 */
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
#include "regress/lib/test.h"

#define BACK_MS 2000
#define END_MS 1000
#define STEP_US 5000

static void crash_say(int, const struct pod *, uint64_t);
static bool crash_received(int, uint64_t);
static uint64_t crash_silence(struct pod *, struct pod *, uint64_t);
static void crash_gone(const pid_t *, size_t);

/* Sends the marker and the current time to a pod. */
static void
crash_say(int s, const struct pod *to, uint64_t now)
{
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(TRAFFIC_PORT)};
	uint8_t buf[WATCH_MARKER_LEN + sizeof(now)];

	inet_pton(AF_INET, to->address, &sin.sin_addr);
	watch_fill(buf, sizeof(buf));
	memcpy(buf + WATCH_MARKER_LEN, &now, sizeof(now));
	sendto(s, buf, sizeof(buf), MSG_DONTWAIT, (struct sockaddr *)&sin,
	    sizeof(sin));
}

/* Returns true if a datagram has arrived that was sent after this time. */
static bool
crash_received(int s, uint64_t after)
{
	uint8_t buf[256];
	uint64_t said;

	while (recv(s, buf, sizeof(buf), MSG_DONTWAIT) ==
	    WATCH_MARKER_LEN + (ssize_t)sizeof(said)) {
		memcpy(&said, buf + WATCH_MARKER_LEN, sizeof(said));
		if (said > after)
			return true;
	}
	return false;
}

/*
 * Returns the ms from "then" until each pod has received a datagram that the
 * other pod sent after "then".
 */
static uint64_t
crash_silence(struct pod *x, struct pod *y, uint64_t then)
{
	uint64_t limit = net_now() + 30000;
	bool x_receives = false, y_receives = false;
	int xs, ys;

	xs = traffic_udp(x, TRAFFIC_PORT);
	ys = traffic_udp(y, TRAFFIC_PORT);
	while (net_now() < limit && !(x_receives && y_receives)) {
		crash_say(xs, y, net_now());
		crash_say(ys, x, net_now());
		usleep(STEP_US);
		x_receives = x_receives || crash_received(xs, then);
		y_receives = y_receives || crash_received(ys, then);
	}
	ATF_REQUIRE(x_receives && y_receives);
	close(xs);
	close(ys);
	return net_now() - then;
}

TEST(traffic_resumes_after_engine_crash)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *hosts[2];
	uint64_t silence, then;
	pid_t old;
	int i;

	pair_start(&pair, PAIR_MTU);
	hosts[0] = pair.a;
	hosts[1] = pair.b;
	for (i = 0; i < 2; i++) {
		ATF_REQUIRE((old = host_process(hosts[i], "engine")) > 0);
		ATF_REQUIRE(kill(old, SIGKILL) == 0);
		while (process_alive(old))
			usleep(100);
		then = net_now();
		silence = crash_silence(pair.x, pair.y, then);
		net_took("recovery", silence, BACK_MS);
		ATF_CHECK(host_process(hosts[i], "engine") != old);
		ATF_CHECK(host_process(hosts[i], "engine") > 0);
		pair_require(&pair);
	}
	net_check(pair.net);
}

/* Traffic continues if the control, resolver or netcfg process crashes. */
TEST(traffic_survives_crash_of_other_children)
{
	static const char *names[] = {"control", "resolver", "netcfg"};
	struct pair pair = pair_new(NET_ENCRYPTED);
	pid_t engine, old;
	size_t i;

	pair_start(&pair, PAIR_MTU);
	engine = host_process(pair.a, "engine");
	for (i = 0; i < 3; i++) {
		ATF_REQUIRE((old = host_process(pair.a, names[i])) > 0);
		kill(old, SIGKILL);
		NET_WAIT(host_process(pair.a, names[i]) != old &&
		    host_process(pair.a, names[i]) > 0);
	}
	NET_WAIT(host_connected(pair.a, pair.b));
	ATF_CHECK_EQ(engine, host_process(pair.a, "engine"));
	pair_require(&pair);
	net_check(pair.net);
}

static void
crash_gone(const pid_t *pids, size_t n)
{
	size_t i;

	for (i = 0; i < n; i++)
		NET_WAIT(!process_alive(pids[i]));
}

TEST(children_exit_with_killed_parent)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	pid_t children[PROCESS_CHILDREN_MAX];
	size_t n;

	pair_start(&pair, PAIR_MTU);
	n = process_children(pair.a->pid, children);
	ATF_REQUIRE(n >= 3);
	host_kill(pair.a, SIGKILL);
	crash_gone(children, n);
	host_start(pair.a);
	pair_require(&pair);
	net_check(pair.net);
}

TEST(sigterm_ends_all_processes)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	pid_t children[PROCESS_CHILDREN_MAX];
	uint64_t then;
	size_t n;

	pair_start(&pair, PAIR_MTU);
	n = process_children(pair.a->pid, children);
	ATF_REQUIRE(n >= 3);
	then = net_now();
	kill(pair.a->pid, SIGTERM);
	NET_WAIT(host_ended(pair.a) != -1);
	crash_gone(children, n);
	net_took("stopping", net_now() - then, END_MS);
	net_check(pair.net);
}

/*
 * If somebody deletes the TAP device of a running daemon, the daemon makes a
 * new one, even if it is reloaded at the same moment.
 */
static void
delete_tap(bool reload)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	net_run(pair.a->ns, "ip link delete weave-tap");
	if (reload)
		kill(pair.a->pid, SIGHUP);
	NET_WAIT(net_try(pair.a->ns, "ip link show weave-tap") == 0);
	NET_WAIT(host_connected(pair.a, pair.b));
	pair_require(&pair);
	ATF_CHECK(
	    host_log_has(pair.a, "weave-tap was removed; creating it again"));
	net_check(pair.net);
}

TEST(deleted_tap_is_made_again)
{
	delete_tap(false);
}

TEST(deleted_tap_returns_during_reload)
{
	delete_tap(true);
}

/*
 * Returns the exit status of a test that sends the signal to the engine or the
 * parent, and then ends without complaint.
 */
static int
crash_verdict(bool of_engine, int signal)
{
	struct host *host;
	int status;
	pid_t pid;

	if ((pid = net_fork()) == 0) {
		host = net_host(net_new(NET_PLAIN));
		host_start(host);
		if (of_engine) {
			ATF_REQUIRE((pid = host_process(host, "engine")) > 0);
			kill(pid, signal);
			NET_WAIT(host_log_has(host, "killed by signal"));
		} else
			host_kill(host, signal);
		exit(0);
	}
	ATF_REQUIRE(waitpid(pid, &status, 0) == pid && WIFEXITED(status));
	return WEXITSTATUS(status);
}

/* Every test of a network fails if a process of a daemon has crashed. */
TEST(crashed_process_fails_the_test)
{
	ATF_CHECK_EQ(0, crash_verdict(true, SIGKILL));
	ATF_CHECK_EQ(0, crash_verdict(false, SIGKILL));
	ATF_CHECK_EQ(NET_CRASHED, crash_verdict(true, SIGSEGV));
	ATF_CHECK_EQ(NET_CRASHED, crash_verdict(false, SIGSYS));
}
