/* Receive packet steering on the TAP, as doctor advises for a busy lane. */
#include <sys/wait.h>

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/output/findings.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/hosts/lanes.h"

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

static void
keep_command(void *command, const struct finding *finding)
{
	const char *quoted = strstr(finding->advice, "\"tee ");

	ATF_REQUIRE_MSG(quoted != NULL, "%s", finding->advice);
	ATF_REQUIRE(sscanf(quoted, "\"%255[^\"]", (char *)command) == 1);
}

/*
 * The advice is for a lane that has a whole core. Beside other tests a real
 * lane gets none, so the rows are made up.
 */
static void
get_advice(char command[256])
{
	const struct ctl_status status = {
	    .tap = "weave-tap", .mtu = PAIR_MTU, .encryption = 1};
	const struct ctl_lane lane = {.load = 100};
	struct report report = {0};

	sample_add(&report, CTL_STATUS, &status, sizeof(status));
	sample_add(&report, CTL_LANE, &lane, sizeof(lane));
	ATF_REQUIRE_EQ(1, findings_list(&report, keep_command, command));
	report_free(&report);
}

/* Host a has one queue; host b has four, and writes to a detached fifth. */
TEST(advised_rps_keeps_order_and_starves_no_flow)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct load *load;
	char command[256];
	pid_t stream;

	lanes_option(pair.a, 1);
	lanes_option(pair.b, 4);
	pair_start(&pair, PAIR_MTU);
	get_advice(command);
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
