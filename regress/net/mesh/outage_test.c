/*
 * How long pods wait for each other when a daemon restarts. The daemon restarts
 * several times, and only the shortest wait counts, because a busy machine can
 * delay one restart, but hardly all of them.
 */
#include <sys/mman.h>
#include <sys/socket.h>

#include <netinet/in.h>
#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

#define TRIES 4
#define OUTAGE_MAX 1000 /* ms */
#define INTERVAL 5 /* ms between two datagrams */

/*
 * Datagrams that another process sends all the time. Times are in ms, measured
 * with net_now().
 */
struct flow {
	volatile uint64_t last; /* when the last datagram arrived */
	volatile uint64_t silence; /* longest time without a datagram */
};

static struct flow *flow_new(struct pod *, struct pod *);
static void flow_run(struct flow *, int, int) __attribute__((noreturn));
static void flow_wait(struct flow *);
static struct pair pair_encrypted(void);
static FILE *script_new(struct host *);
static void script_run(struct host *, FILE *, const char *);

static void
flow_run(struct flow *flow, int out, int in)
{
	struct pollfd pfd = {.fd = in, .events = POLLIN};

	for (;;) {
		send(out, WATCH_MARKER, WATCH_MARKER_LEN, 0);
		poll(&pfd, 1, INTERVAL);
		if (traffic_drain(in) == 0)
			continue;
		if (net_now() - flow->last > flow->silence)
			flow->silence = net_now() - flow->last;
		flow->last = net_now();
		poll(NULL, 0, INTERVAL);
	}
}

static struct flow *
flow_new(struct pod *from, struct pod *to)
{
	struct sockaddr_in sin = {
	    .sin_family = AF_INET, .sin_port = htons(TRAFFIC_PORT)};
	int out = traffic_udp(from, 0), in = traffic_udp(to, TRAFFIC_PORT);
	struct flow *flow = mmap(NULL, sizeof(*flow), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	ATF_REQUIRE(flow != MAP_FAILED);
	ATF_REQUIRE(inet_pton(AF_INET, to->address, &sin.sin_addr) == 1);
	ATF_REQUIRE(connect(out, (struct sockaddr *)&sin, sizeof(sin)) == 0);
	flow->last = net_now();
	if (net_fork() == 0)
		flow_run(flow, out, in);
	flow_wait(flow);
	return flow;
}

/* Waits until a datagram arrives that was sent after this call. */
static void
flow_wait(struct flow *flow)
{
	uint64_t now = net_now();

	NET_WAIT(flow->last > now + INTERVAL);
}

static struct pair
pair_encrypted(void)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	return pair;
}

/* Returns true while the host lists a dial, in whichever state. */
static bool
is_dialling(struct host *host)
{
	json_t *rows = host_show(host, "status connections"), *row;
	bool found = false;
	size_t i;

	ATF_REQUIRE(rows != NULL);
	json_array_foreach(rows, i, row)
		found |= json_is_true(json_object_get(row, "Outbound"));
	json_decref(rows);
	return found;
}

/*
 * Stops host a, and returns when host b no longer dials it. Even a forgotten
 * peer is redialled once after its connection has ended.
 */
static void
pair_separate(struct pair *pair)
{
	char output[1024];

	host_kill(pair->a, SIGTERM);
	host_ctl(pair->b, output, sizeof(output), "forget 10.77.0.1");
	NET_WAIT(!is_dialling(pair->b));
}

TEST(restart_causes_only_short_outage)
{
	struct pair pair = pair_encrypted();
	struct flow *flow = flow_new(pair.x, pair.y);
	struct host *hosts[] = {pair.a, pair.b};
	uint64_t least;

	for (size_t i = 0; i < 2; i++) {
		least = UINT64_MAX;
		for (int try = 0; try < TRIES && least >= OUTAGE_MAX; try++) {
			flow->silence = 0;
			host_kill(hosts[i], SIGTERM);
			host_launch(hosts[i]);
			flow_wait(flow);
			least = flow->silence < least ? flow->silence : least;
		}
		net_took("the outage", least, OUTAGE_MAX);
	}
	net_check(pair.net);
}

/*
 * When a container engine replaces the daemon's container, seconds pass between
 * the end of the old process and the start of the new one. By then the peers
 * may have stopped dialling, so the new process dials them.
 */
TEST(replaced_daemon_redials_its_peers)
{
	struct pair pair = pair_encrypted();
	struct flow *flow = flow_new(pair.x, pair.y);
	uint64_t least = UINT64_MAX, started;

	for (int try = 0; try < TRIES && least >= OUTAGE_MAX; try++) {
		pair_separate(&pair);
		started = net_now();
		host_launch(pair.a);
		flow_wait(flow);
		if (flow->last - started < least)
			least = flow->last - started;
	}
	net_took("the outage", least, OUTAGE_MAX);
}

/*
 * After a restart with other configured peers, a host does not dial its former
 * neighbours, because the operator may have moved it to another mesh.
 */
TEST(changed_peers_discard_old_neighbours)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct host *other = net_host(pair.net);
	char output[1024];

	pair_start(&pair, PAIR_MTU);
	host_start(other);
	pair_separate(&pair);
	host_peer(pair.a, other->address);
	host_start(pair.a);
	NET_WAIT(host_connected(pair.a, other));
	ATF_CHECK_EQ(1, host_connections(pair.a, "established", NULL));
	/*
	 * If the operator removes a direct peer, perhaps to leave that peer's
	 * mesh, the daemon saves no addresses of neighbours when it stops.
	 * Otherwise the next daemon would dial them and join the mesh again.
	 */
	host_ctl(pair.a, output, sizeof(output), "forget 10.77.0.3");
	host_kill(pair.a, SIGTERM);
	net_run(pair.a->ns, "test ! -e %s/state/neighbours", pair.a->directory);
}

/*
 * Starts a shell on the host and returns a pipe to it. For each line that the
 * test writes to the pipe, the shell runs the init script with this line as its
 * argument. The shell has a PID namespace of its own, so that all processes
 * which the script starts end with the test.
 */
static FILE *
script_new(struct host *host)
{
	char path[160], command[512];
	FILE *script, *actions;

	snprintf(path, sizeof(path), "%s/rc", host->directory);
	ATF_REQUIRE((script = fopen(path, "we")) != NULL);
	fprintf(script, "daemon=%s\nWEAVED_ARGS='-f /dev/null ",
	    net_program("weaved"));
	for (size_t i = 0; i < host->noptions; i++)
		fprintf(script, "-o %s ", host->options[i]);
	for (size_t i = 0; i < host->npeers; i++)
		fprintf(script, "%s ", host->peers[i]);
	fprintf(script, "'\n");
	fclose(script);
	net_run(host->ns, "sed '1,/^\\[ ! -r/d' %s/etc/weaved.init >>%s",
	    getenv("WEAVED_SRCDIR"), path);
	snprintf(command, sizeof(command),
	    "exec unshare --pid --fork --mount-proc sh -c 'while read -r "
	    "action; do sh %s $action >>%s 2>&1; : >%s.done; done'",
	    path, host->log, path);
	net_enter(host->ns);
	actions = popen(command, "we");
	net_leave(host->net);
	ATF_REQUIRE(actions != NULL);
	return actions;
}

/* Runs the init script with this argument, and returns when it has ended. */
static void
script_run(struct host *host, FILE *actions, const char *action)
{
	char done[160];

	snprintf(done, sizeof(done), "%s/rc.done", host->directory);
	unlink(done);
	fprintf(actions, "%s\n", action);
	fflush(actions);
	NET_WAIT(access(done, F_OK) == 0);
}

TEST(restart_by_init_script_is_brief)
{
	struct pair pair = pair_encrypted();
	struct flow *flow = flow_new(pair.x, pair.y);
	uint64_t least = UINT64_MAX;
	FILE *actions;

	host_kill(pair.a, SIGTERM);
	actions = script_new(pair.a);
	script_run(pair.a, actions, "start");
	flow_wait(flow);
	for (int try = 0; try < TRIES && least >= OUTAGE_MAX; try++) {
		flow->silence = 0;
		script_run(pair.a, actions, "restart");
		flow_wait(flow);
		least = flow->silence < least ? flow->silence : least;
	}
	net_took("the outage", least, OUTAGE_MAX);
	/*
	 * The datagrams must have paused for a while. Otherwise, the daemon did
	 * not restart at all.
	 */
	ATF_CHECK(least > 2 * INTERVAL);
	script_run(pair.a, actions, "stop");
	pclose(actions);
}
