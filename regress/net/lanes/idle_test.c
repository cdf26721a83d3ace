/*
 * A lane at rest waits in another way, and reads only one packet in a turn
 * (busy_poll.h). Whatever comes then must not get stuck.
 */
#include <sys/socket.h>

#include <arpa/inet.h>

#include <signal.h>
#include <unistd.h>

#include "regress/lib/hosts/lanes.h"
#include "regress/lib/test.h"
#include "weaved/engine/overlay/busy_poll.h"

#define PORT 7100
#define BURST 100

static void
become_idle(struct pair *pair)
{
	for (int i = 0; i < 2 * BUSY_POLL_IDLE_BATCHES; i++) {
		NET_WAIT(pod_pings(pair->x, pair->y, 56));
		net_pause();
	}
}

/* The host's engine is stopped meanwhile, so that all datagrams wait for it. */
static void
require_burst(struct pair *pair, struct host *host)
{
	struct sockaddr_in to = {
	    AF_INET, htons(PORT), {inet_addr(pair->y->address)}};
	int in = traffic_udp(pair->y, PORT), out = traffic_udp(pair->x, 0);
	pid_t engine = host_process(host, "engine");
	size_t got = 0;

	become_idle(pair);
	ATF_REQUIRE(engine > 0 && kill(engine, SIGSTOP) == 0);
	for (int i = 0; i < BURST; i++)
		sendto(out, "x", 1, 0, (struct sockaddr *)&to, sizeof(to));
	kill(engine, SIGCONT);
	NET_WAIT((got += traffic_drain(in)) == BURST);
	close(in);
	close(out);
}

static void
leaves_idle(int workers)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	lanes_option(pair.a, workers);
	lanes_option(pair.b, workers);
	pair_start(&pair, PAIR_MTU);
	require_burst(&pair, pair.a);
	require_burst(&pair, pair.b);

	become_idle(&pair);
	NET_WAIT(pod_exchanges_tcp(pair.x, pair.y, 4000000));
	/* The frames would also arrive if UDP got stuck. */
	ATF_CHECK(!host_log_has(pair.a, "frames go by TCP"));

	become_idle(&pair);
	net_run(pair.a->ns, "ip link delete weave-tap");
	NET_WAIT(host_log_has(pair.a, "weave-tap was removed"));
	pair_require(&pair);
	net_check(pair.net);
}

TEST(one_worker_wakes_from_idle)
{
	leaves_idle(1);
}

TEST(four_workers_wake_from_idle)
{
	leaves_idle(4);
}
