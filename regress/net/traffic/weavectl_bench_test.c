/*
 * "weavectl bench" between running daemons, and the peers that it refuses to
 * measure.
 */
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/hosts/weaver.h"

static struct net *bench_pair(enum net_cipher);
static void bench_refused(struct host *, int, const char *, const char *);
static void bench_measures(enum net_cipher);

static struct net *
bench_pair(enum net_cipher cipher)
{
	struct net *net = net_new(cipher);
	struct host *a = net_host(net), *b = net_host(net);

	host_peer(b, a->address);
	host_start(a);
	host_start(b);
	NET_WAIT(host_connected(a, b) && host_connected(b, a));
	net_pod(a, 1376);
	net_pod(b, 1376);
	NET_WAIT(net_pings_all(net));
	return net;
}

static void
bench_refused(
    struct host *host, int status, const char *command, const char *text)
{
	char out[1024];

	ATF_CHECK_EQ_MSG(status, host_ctl(host, out, sizeof(out), command),
	    "%s: %s", command, out);
	ATF_CHECK_MSG(strstr(out, text) != NULL, "%s: %s", command, out);
}

static void
bench_measures(enum net_cipher cipher)
{
	struct net *net = bench_pair(cipher);
	json_int_t sent = 0, received = 0, bits = 0, samples = 0;
	const char *nickname = "";
	json_t *root;

	root = host_show(&net->hosts[0], "bench 10.77.0.2 2 40");
	ATF_REQUIRE(root != NULL);
	ATF_REQUIRE_EQ(0,
	    json_unpack(root, "{s:s, s:I, s:I, s:I, s:{s:I}}", "NickName",
		&nickname, "Sent", &sent, "Received", &received,
		"BitsPerSecond", &bits, "LoadMicroseconds", "Samples",
		&samples));
	ATF_CHECK_STREQ("host2", nickname);
	ATF_CHECK(sent > 500);
	ATF_CHECK(received > sent / 2 && received <= sent);
	ATF_CHECK(bits > 1000000 && bits < 45000000);
	ATF_CHECK(samples > 50);
	json_decref(root);
	ATF_CHECK(net_pings_all(net));
	net_check(net);
}

TEST(bench_measures_encrypted_path)
{
	bench_measures(NET_ENCRYPTED);
}

TEST(bench_measures_unencrypted_path)
{
	bench_measures(NET_PLAIN);
}

TEST(invalid_arguments_are_refused)
{
	struct net *net = bench_pair(NET_ENCRYPTED);
	struct host *a = &net->hosts[0];

	bench_refused(a, 1, "bench nobody", cause_words(CAUSE_NO_PEER));
	bench_refused(a, 1, "bench host1", cause_words(CAUSE_THIS_HOST));
	bench_refused(a, 2, "bench host2 31", "31 is too large");
	bench_refused(a, 2, "bench host2 0", "0 is too small");
	bench_refused(a, 2, "bench host2 1 1001", "1001 is too large");
	bench_refused(a, 2, "bench host2 1 1 1", "unexpected argument: 1");
	bench_refused(a, 2, "bench", "is missing");
}

/* Only one benchmark runs at a time. It ends if its client disconnects. */
TEST(only_one_bench_runs_at_a_time)
{
	struct net *net = bench_pair(NET_ENCRYPTED);
	struct host *a = &net->hosts[0];
	char out[1024];
	FILE *first;

	/*
	 * Start a long benchmark in the background. Repeat the attempt, because
	 * it is refused while one of the short benchmarks below runs.
	 */
	snprintf(out, sizeof(out),
	    "exec timeout 6 sh -c 'until %s -s %s/ctl bench host2 30; do :; "
	    "done' 2>&1",
	    net_program("weavectl"), a->directory);
	ATF_REQUIRE((first = popen(out, "re")) != NULL);
	NET_WAIT(host_ctl(a, out, sizeof(out), "bench host2 1 1") == 1 &&
	    strstr(out, cause_words(CAUSE_BENCH_RUNNING)) != NULL);
	ATF_CHECK(pclose(first) != 0);
	NET_WAIT(host_ctl(a, out, sizeof(out), "bench host2 1 1") == 0);
}

/*
 * A relayed peer is refused, because the benchmark would load the connections
 * of other hosts.
 */
TEST(relayed_peer_is_refused)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = net_host(net), *b = net_host(net), *c = net_host(net);

	host_option(a, "discovery", "no");
	host_option(c, "discovery", "no");
	host_peer(a, b->address);
	host_peer(c, b->address);
	net_cut(a, c);
	host_start(b);
	host_start(a);
	host_start(c);
	NET_WAIT(host_connected(a, b) && host_connected(c, b));
	net_pod(a, 1376);
	net_pod(c, 1376);
	NET_WAIT(net_pings_all(net));
	bench_refused(a, 1, "bench host3", cause_words(CAUSE_NOT_CONNECTED));
}

/*
 * "weavectl bench" refuses to test the connection to an original Weave router,
 * because that router would deliver the test frames to a pod.
 */
TEST(bench_refuses_real_router)
{
	struct net *net;
	struct host *a, *b;

	weaver_required();
	net = net_new(NET_ENCRYPTED);
	a = net_host(net);
	b = weaver_host(net);
	host_option(a, "protocol", "mixed");
	host_peer(a, b->address);
	host_start(b);
	host_start(a);
	NET_WAIT(host_connected(a, b));
	bench_refused(a, 1, "bench host2", cause_words(CAUSE_NOT_WEAVED));
}
