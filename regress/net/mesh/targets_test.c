/*
 * After a restart, the daemon still dials the peers that weavectl added, but
 * not those that weavectl removed.
 */
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/test.h"

static void targets_do(struct host *, const char *, const char *);
static bool targets_has(struct host *, const char *);

static void
targets_do(struct host *host, const char *verb, const char *address)
{
	char line[128], out[1024];

	snprintf(line, sizeof(line), "%s %s", verb, address);
	ATF_REQUIRE_MSG(
	    host_ctl(host, out, sizeof(out), line) == 0, "%s: %s", line, out);
}

static bool
targets_has(struct host *host, const char *address)
{
	char out[4096];

	ATF_REQUIRE(host_ctl(host, out, sizeof(out), "status targets") == 0);
	return strstr(out, address) != NULL;
}

TEST(connect_and_forget_survive_restart)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	char out[1024];

	pair.b->npeers = 0;
	host_start(pair.a);
	host_start(pair.b);
	ATF_CHECK(!targets_has(pair.b, pair.a->address));
	targets_do(pair.b, "connect", pair.a->address);
	NET_WAIT(targets_has(pair.b, pair.a->address));
	NET_WAIT(host_connected(pair.b, pair.a));

	host_stop(pair.b);
	host_start(pair.b);
	ATF_CHECK(targets_has(pair.b, pair.a->address));
	NET_WAIT(host_connected(pair.b, pair.a));

	targets_do(pair.b, "forget", pair.a->address);
	NET_WAIT(!targets_has(pair.b, pair.a->address));
	host_stop(pair.b);
	host_start(pair.b);
	ATF_CHECK(!targets_has(pair.b, pair.a->address));

	ATF_CHECK_EQ(1, host_ctl(pair.b, out, sizeof(out), "connect fe80::1"));
	ATF_CHECK(strstr(out, "link-local") != NULL);
	ATF_CHECK(!targets_has(pair.b, "fe80::1"));
}

/*
 * If the peers cannot be saved, for example because the disk is full, weavectl
 * says so, and nothing changes.
 */
TEST(unsaved_target_changes_nothing)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *host = net_host(net);
	const char *const lines[] = {"connect 10.77.0.8", "forget 10.77.0.9"};
	char out[1024];

	host_start(host);
	ATF_CHECK_EQ(0, host_ctl(host, out, sizeof(out), "connect 10.77.0.9"));
	net_run(host->ns, "mkdir %s/state/targets.new", host->directory);
	for (size_t i = 0; i < 2; i++) {
		ATF_CHECK_EQ(1, host_ctl(host, out, sizeof(out), lines[i]));
		ATF_CHECK_MSG(strstr(out, cause_words(CAUSE_UNCHANGED)) != NULL,
		    "%s", out);
		ATF_CHECK(!targets_has(host, "10.77.0.8"));
		ATF_CHECK(targets_has(host, "10.77.0.9"));
	}
}
