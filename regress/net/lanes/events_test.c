/* Keys, connections and processes change while four lanes carry a load. */
#include <signal.h>

#include "regress/lib/hosts/lanes.h"
#include "regress/lib/test.h"

#define REKEYS 4

static struct pair
rekeying_pair(void)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);

	host_option(pair.a, "rekey-interval", "1");
	host_option(pair.b, "rekey-interval", "1");
	return pair;
}

static void
require_unnoticed(struct pair *pair, struct load *load)
{
	load_require_in_order(load);
	for (struct host *host = pair->a; host <= pair->b; host++) {
		NET_WAIT(lanes_send_from(host, load, LANES_FOUR));
		ATF_CHECK_EQ(0, host_counter(host, "mesh.terminations"));
		ATF_CHECK_EQ(0, host_counter(host, "overlay.drop.bad_packet"));
		ATF_CHECK_EQ(0, host_counter(host, "overlay.drop.replay"));
	}
	lanes_finish(pair->net, load);
}

LANES_CASES(rekeying_loses_no_packet)
{
	struct pair pair = rekeying_pair();
	struct load *load = lanes_start(&pair);
	uint64_t before = host_counter(pair.a, "mesh.rekeys");

	NET_WAIT(host_counter(pair.a, "mesh.rekeys") >= before + REKEYS);
	require_unnoticed(&pair, load);
}

LANES_CASES(password_rotation_loses_no_packet)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load = lanes_start(&pair);
	char out[4096];

	ATF_REQUIRE_MSG(host_ctl(pair.a, out, sizeof(out),
			    "rotate-key --mesh --generate") == 0,
	    "%s", out);
	net_run(pair.b->ns, "! grep -q '%s' %s/password", NET_PASSWORD,
	    pair.b->directory);
	require_unnoticed(&pair, load);
}

/* The TCP connection is reset, so both engines free it while lanes use it. */
LANES_CASES(reset_connection_is_freed_safely)
{
	struct pair pair = rekeying_pair();
	struct load *load = lanes_start(&pair);

	for (uint64_t ends = 1; ends <= 2; ends++) {
		net_run(pair.a->ns,
		    "nft 'table inet end { chain c { type filter hook input "
		    "priority 0; tcp flags & psh == psh "
		    "reject with tcp reset; }; }'");
		NET_WAIT(host_counter(pair.b, "mesh.terminations") >= ends);
		net_run(pair.a->ns, "nft delete table inet end");
		lanes_require_pair(&pair, load);
	}
	lanes_finish(pair.net, load);
}

TEST(lanes_recover_from_killed_engine)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load = lanes_start(&pair);

	for (struct host *host = pair.a; host <= pair.b; host++) {
		pid_t engine = host_process(host, "engine");

		ATF_REQUIRE(engine > 0 && kill(engine, SIGKILL) == 0);
		NET_WAIT(host_process(host, "engine") != engine);
		lanes_require_pair(&pair, load);
	}
	lanes_finish(pair.net, load);
}

TEST(lanes_recover_from_removed_tap)
{
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load = lanes_start(&pair);

	net_run(pair.a->ns, "ip link delete weave-tap");
	lanes_require_pair(&pair, load);
	ATF_CHECK(host_log_has(pair.a, "weave-tap was removed"));
	lanes_finish(pair.net, load);
}

/* Host a keeps its four workers. */
TEST(peer_may_change_number_of_workers)
{
	static const struct {
		int workers;
		const char *ports;
	} steps[] = {
	    {1, LANES_SHARED}, {3, "6783 61008 61009"}, {2, "6783 61008"}};
	struct pair pair = lanes_pair(NET_ENCRYPTED);
	struct load *load = lanes_start(&pair);

	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
		host_kill(pair.b, i == 1 ? SIGKILL : SIGTERM);
		host_option(pair.b, "workers", "%d", steps[i].workers);
		host_start(pair.b);
		NET_WAIT(lanes_send_from(pair.a, load, LANES_FOUR));
		lanes_require(pair.b, load, steps[i].ports);
	}
	lanes_finish(pair.net, load);
}
