/*
 * Tests IPAM in a mesh of daemons. Addresses are allocated, released, donated
 * to other hosts and taken over from dead hosts, and they survive the death of
 * processes. The answer to a refused request says why.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/clients/web.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/test.h"

#define RANGE "10.32.0.0/24"

static struct net *start(size_t, const char *);
static uint32_t allocate(struct host *, const char *);
static json_int_t owned(struct host *, const struct host *);

/*
 * Allocates an address 10.32.0.N/24 and returns N. On failure, returns 0 and
 * leaves the error message in output.
 */
static uint32_t
allocate(struct host *host, const char *id)
{
	unsigned last = 0;

	weavectl_line(host, "ip allocate %s", id);
	if (weavectl_status != 0 ||
	    sscanf(printed, "10.32.0.%u/24", &last) != 1)
		return 0;
	return last;
}

static struct net *
start(size_t n, const char *init)
{
	struct net *net = net_new(NET_ENCRYPTED);

	for (size_t i = 0; i < n; i++) {
		struct host *host = net_host(net);

		host_option(host, "ipalloc-range", RANGE);
		host_option(host, "ipalloc-init", "%s", init);
		if (i > 0)
			host_peer(host, net->hosts[0].address);
		host_start(host);
	}
	NET_WAIT(net_full_mesh(net));
	return net;
}

/*
 * Returns how many addresses the second host owns, as the first host reports.
 */
static json_int_t
owned(struct host *host, const struct host *other)
{
	json_t *ipam = host_show(host, "status ipam"), *peer;
	json_int_t n = 0;
	size_t i;

	json_array_foreach(json_object_get(ipam, "Peers"), i, peer)
		if (strcmp(json_string_value(json_object_get(peer, "Name")),
			other->name) == 0)
			n = json_integer_value(json_object_get(peer, "IPs"));
	json_decref(ipam);
	return n;
}

TEST(hosts_share_one_range)
{
	struct net *net = start(3, "consensus=3");
	struct host *a = &net->hosts[0], *c = &net->hosts[2];
	uint32_t x, y;

	x = allocate(a, "x");
	ATF_REQUIRE_MSG(x != 0, "%s", printed);
	ATF_CHECK_EQ(x, allocate(a, "x"));
	y = allocate(c, "y");
	ATF_REQUIRE_MSG(y != 0, "%s", printed);
	ATF_CHECK(x != y);
	NET_WAIT(owned(a, a) + owned(a, &net->hosts[1]) + owned(a, c) == 256 &&
	    owned(c, c) == owned(a, c) && owned(c, a) == owned(a, a));
	/*
	 * The status shows the range, and "ip list" shows who has an address.
	 */
	ATF_CHECK_EQ(0,
	    net_try(a->ns,
		"%s -s %s/ctl status | "
		"grep -q 'Range: 10.32.0.0/24'",
		net_program("weavectl"), a->directory));
	weavectl_line(a, "ip list x");
	ATF_CHECK(strstr(printed, " x") != NULL);
	weavectl_line(a, "ip release x");
	ATF_CHECK_EQ(0, weavectl_status);
	weavectl_line(a, "ip release x");
	ATF_CHECK_EQ(1, weavectl_status);
	/*
	 * Host a can claim a free address that another host owns, but not one
	 * that is in use there.
	 */
	weavectl_line(a, "ip claim z 10.32.0.%u/24", y);
	ATF_CHECK_EQ(1, weavectl_status);
	ATF_CHECK_MSG(
	    strstr(printed, cause_words(CAUSE_ADDRESS_USED_THERE)) != NULL,
	    "%s", printed);
	weavectl_line(a, "ip claim z 10.32.0.%u/24", y + 9);
	ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
	net_check(net);
}

/*
 * Even if processes are killed at random, no two clients get the same address.
 */
TEST(random_kills_cause_no_duplicate)
{
	struct net *net = start(3, "consensus=3");
	int holder[256] = {0};
	char id[16];

	for (int i = 0; i < 90; i++) {
		struct host *host = &net->hosts[i % 3];
		uint32_t n;

		snprintf(id, sizeof(id), "c%d", i);
		n = allocate(host, id);
		if (n == 0)
			/* no address, because the daemon is restarting */
			continue;
		ATF_REQUIRE_MSG(holder[n] == 0, "10.32.0.%u given twice", n);
		holder[n] = 1;
		if (i % 10 == 9) {
			host_kill(host, SIGKILL);
			host_start(host);
		} else if (i % 10 == 4) {
			pid_t engine = host_process(host, "engine");

			kill(engine, SIGKILL);
			NET_WAIT(host_process(host, "engine") != 0 &&
			    host_process(host, "engine") != engine);
		}
	}
	/* Every client still has its address. */
	for (int i = 0; i < 90; i++) {
		uint32_t n;

		snprintf(id, sizeof(id), "c%d", i);
		NET_WAIT((n = allocate(&net->hosts[i % 3], id)) != 0);
		holder[n]++;
	}
	for (int i = 0; i < 256; i++)
		ATF_CHECK_MSG(holder[i] <= 2, "10.32.0.%d", i);
	net_check(net);
}

TEST(rmpeer_takes_only_dead_hosts_range)
{
	struct net *net = start(2, "consensus=2");
	struct host *a = &net->hosts[0], *b = &net->hosts[1];

	ATF_REQUIRE_MSG(allocate(a, "x") != 0, "%s", printed);
	NET_WAIT(owned(a, a) == 128 && owned(b, b) == 128);
	weavectl_line(a, "rmpeer %s", b->name);
	ATF_CHECK_EQ(1, weavectl_status);
	ATF_CHECK(strstr(printed, cause_words(CAUSE_IPAM_ALIVE)) != NULL);
	host_kill(b, SIGKILL);
	NET_WAIT(weavectl_format(a, "rmpeer %s", b->name) == 0);
	ATF_CHECK_MSG(
	    strstr(printed, "128 IPs taken over from") != NULL, "%s", printed);
	ATF_CHECK_EQ(256, owned(a, a));
	net_check(net);
}

TEST(reset_gives_range_to_peer)
{
	struct net *net = start(2, "consensus=2");
	struct host *a = &net->hosts[0], *b = &net->hosts[1];
	int status;

	ATF_REQUIRE_MSG(allocate(a, "x") != 0, "%s", printed);
	NET_WAIT(owned(b, b) == 128);
	weavectl_line(a, "reset");
	ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
	ATF_CHECK_MSG(
	    strstr(printed, "128 IPs given to") != NULL, "%s", printed);
	NET_WAIT(owned(b, b) == 256);
	NET_WAIT((status = host_ended(a)) != -1);
	ATF_CHECK_EQ(0, status);
	net_check(net);
}

TEST(refusals_name_their_cause)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *a = net_host(net), *b = net_host(net);

	host_option(a, "ipalloc-range", RANGE);
	host_option(a, "ipalloc-init", "consensus=3");
	host_start(a);
	host_start(b);
	ATF_CHECK_EQ(0, allocate(b, "x"));
	ATF_CHECK(strstr(printed, cause_words(CAUSE_IPAM_OFF)) != NULL);
	weavectl_line(a, "-w 1 ip allocate x");
	ATF_CHECK_EQ(1, weavectl_status);
	ATF_CHECK_MSG(
	    strstr(printed, cause_words(CAUSE_IPAM_CONSENSUS)) != NULL, "%s",
	    printed);
}

/* A damaged state file is renamed for inspection, and the log says so. */
TEST(damaged_state_file_is_quarantined)
{
	struct net *net = start(1, "consensus=1");
	struct host *a = &net->hosts[0];

	ATF_REQUIRE_MSG(allocate(a, "x") == 1, "%s", printed);
	host_stop(a);
	net_run(a->ns,
	    "f=$(find %s -name ipam) && printf x | "
	    "dd of=$f bs=1 seek=60 conv=notrunc 2>/dev/null",
	    a->directory);
	host_start(a);
	NET_WAIT(host_log_has(a, "damaged and was renamed to ipam.damaged"));
	net_run(a->ns, "find %s -name ipam.damaged | grep -q .", a->directory);
	weavectl_line(a, "ip list");
	ATF_CHECK_STREQ("", printed);
}

static bool
records_range(struct host *host)
{
	return weavectl(host, "status") == 0 &&
	    strstr(printed, cause_words(CAUSE_NO_RANGE)) != NULL;
}

/*
 * Two hosts that use IPAM share the range, even if the host that connects them
 * does not use IPAM.
 */
TEST(ring_passes_through_host_without_ipam)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = net_host(net), *m = net_host(net), *b = net_host(net);

	for (size_t i = 0; i < 3; i++)
		host_option(&net->hosts[i], "discovery", "no");
	host_option(a, "ipalloc-range", RANGE);
	host_option(b, "ipalloc-range", RANGE);
	host_option(a, "ipalloc-init", "consensus=2");
	host_option(b, "ipalloc-init", "consensus=2");
	host_peer(a, m->address);
	host_peer(b, m->address);
	host_start(m);
	host_start(a);
	host_start(b);
	NET_WAIT(host_connections(m, "established", NULL) == 2);
	NET_WAIT(allocate(a, "x") != 0);
	NET_WAIT(allocate(b, "y") != 0);
	NET_WAIT(owned(a, b) == 128 && owned(b, a) == 128);
	/* The host in the middle may have forgotten to set the range. */
	ATF_CHECK(records_range(m));
	ATF_CHECK(!records_range(a));
	net_check(net);
}

/*
 * Returns true if the host's log, "weavectl status" and "weavectl doctor" all
 * say that the other host uses a different address range.
 */
static bool
says_range(struct host *host, const struct host *other)
{
	const char *words = cause_words(CAUSE_OTHER_RANGE);
	char all[8192];

	return host_log_has(host, words) &&
	    host_ctl(host, all, sizeof(all), "status") == 0 &&
	    strstr(all, words) != NULL && strstr(all, other->name) != NULL &&
	    host_ctl(host, all, sizeof(all), "doctor") == 1 &&
	    strstr(all, words) != NULL && strstr(all, other->name) != NULL;
}

/*
 * Two hosts with different ranges report the difference before any request
 * waits for an address. They stop reporting it once they have the same range.
 */
TEST(different_ranges_are_reported)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = net_host(net), *b = net_host(net);

	host_option(a, "ipalloc-range", RANGE);
	host_option(b, "ipalloc-range", "10.40.0.0/16");
	host_peer(b, a->address);
	host_start(a);
	host_start(b);
	NET_WAIT(says_range(a, b));
	NET_WAIT(says_range(b, a));
	host_stop(b);
	host_option(b, "ipalloc-range", RANGE);
	host_start(b);
	NET_WAIT(host_connected(a, b) && host_connected(b, a));
	weavectl_line(a, "doctor");
	ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
}

#define PODS 110 /* as many as Kubernetes allows on a node */
#define METRICS "127.0.0.1:6782"

/*
 * After a reboot, all pods of a node request addresses at once. The daemon must
 * let all these requests wait until the peers have divided the address range,
 * and must still answer "weavectl status" meanwhile.
 */
TEST(many_requests_wait_for_ring)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);

	host_option(host, "ipalloc-range", RANGE);
	host_option(host, "ipalloc-init", "consensus=3");
	host_option(host, "metrics", METRICS);
	host_start(host);
	net_run(host->ns,
	    "for i in $(seq %d); do %s -s %s/ctl -w 100 ip allocate pod$i "
	    ">/dev/null 2>&1 & done",
	    PODS, net_program("weavectl"), host->directory);
	NET_WAIT(web_metric(web_get(host, METRICS, "/metrics"),
		     "weave_ipam_pending_allocates") == PODS);
	weavectl_line(host, "status");
	ATF_CHECK_EQ_MSG(0, weavectl_status, "%s", printed);
}
