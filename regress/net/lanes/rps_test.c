/* Receive packet steering on the TAP, as doctor advises for a busy lane. */
#include <sys/wait.h>

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/lanes.h"
#include "regress/lib/hosts/quota.h"
#include "regress/lib/hosts/weavectl.h"

/* sysfs shows the devices of the network namespace that has mounted it. */
#define WITH_SYSFS(command) \
	"unshare -m sh -c 'mount -t sysfs sysfs /sys && " command "'"

static pid_t
start_stream(const struct pair *pair)
{
	const pid_t pid = net_fork();

	if (pid == 0)
		for (;;)
			pod_exchanges_tcp(pair->x, pair->y, 100 << 20);
	return pid;
}

/* A flood and a quota bring the only lane of host a to its limit. */
static void
provoke_advice(const struct pair *pair, char command[256])
{
	const pid_t flood = net_fork();

	if (flood == 0)
		for (;;)
			load_burst(pair->x, pair->y->address, 1000, 100);
	quota_enter(host_process(pair->a, "engine"));
	quota_set(5);
	NET_WAIT(says(pair->a, "doctor", "\"tee "));
	kill(flood, SIGKILL);
	quota_set(0);
	ATF_REQUIRE(
	    sscanf(strstr(printed, "\"tee "), "\"%255[^\"]", command) == 1);
}

/* Host a has one queue; host b has four, and writes to a detached fifth. */
static void
advised_rps_keeps_order_and_starves_no_flow(const atf_tc_t *tc)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct load *load;
	char command[256];
	pid_t stream;

	lanes_option(pair.a, 1);
	lanes_option(pair.b, 4);
	pair_start(&pair, PAIR_MTU);
	provoke_advice(&pair, command);
	for (struct host *host = pair.a; host <= pair.b; host++)
		net_run(host->ns,
		    WITH_SYSFS("%s && ! grep -x \"[0,]*\" "
			       "/sys/class/net/weave-tap/queues/rx-*/rps_cpus"),
		    command);

	load = load_start(pair.x, pair.y);
	NET_WAIT(lanes_send_from(pair.b, load, LANES_FOUR));
	load_forgive(load);
	stream = start_stream(&pair);
	for (int round = 0; round < 20; round++)
		load_require_in_order(load);
	ATF_REQUIRE(waitpid(stream, NULL, WNOHANG) == 0);
	kill(stream, SIGKILL);
	lanes_finish(pair.net, load);
}

static void
clean_up(const atf_tc_t *tc)
{
	quota_remove();
}

TEST_SETUP()
{
	test_add("advised_rps_keeps_order_and_starves_no_flow", NULL,
	    advised_rps_keeps_order_and_starves_no_flow, clean_up);
}
