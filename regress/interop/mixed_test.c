/*
 * An original Weave router and two weaved in mixed mode. They use version 2
 * with the router and version 3 with each other.
 */
#include <signal.h>
#include <string.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/hosts/weaver.h"

static void mixed_keys(struct host *, const struct host *);
static void mixed_meets(bool);

/*
 * Checks that the connection with an original Weave router keeps its first
 * keys.
 */
static void
mixed_keys(struct host *host, const struct host *router)
{
	json_t *rows = host_show(host, "peer sessions"), *row;
	bool found = false;
	size_t i;

	json_array_foreach(rows, i, row) {
		if (strcmp(json_string_value(json_object_get(row, "Name")),
			router->name) != 0)
			continue;
		found = true;
		ATF_CHECK(json_is_null(json_object_get(row, "NextRekey")));
		ATF_CHECK(json_is_integer(json_object_get(row, "KeyAge")));
		ATF_CHECK_STREQ("x25519",
		    json_string_value(json_object_get(row, "KeyExchange")));
	}
	ATF_CHECK(found);
	json_decref(rows);
}

/*
 * Two weaved daemons meet a router of Weave Net. If ours_dial is true, both
 * daemons dial the router. Otherwise the router dials them.
 */
static void
mixed_meets(bool ours_dial)
{
	struct net *net;
	struct host *router, *a, *b;
	size_t i;

	weaver_required();
	net = net_new(NET_ENCRYPTED);
	router = weaver_host(net);
	a = net_host(net);
	b = net_host(net);
	host_option(a, "protocol", "mixed");
	host_option(b, "protocol", "mixed");
	host_peer(b, a->address);
	if (ours_dial) {
		host_peer(a, router->address);
		host_peer(b, router->address);
	} else {
		host_peer(router, a->address);
		host_peer(router, b->address);
	}
	for (i = 0; i < net->nhosts; i++)
		host_start(&net->hosts[i]);
	for (i = 0; i < net->nhosts; i++)
		net_pod(&net->hosts[i], 1376);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(net_pings_all(net));
	/*
	 * Each weaved has two connections: version 2 with the router and
	 * version 3 with the other weaved.
	 */
	NET_WAIT(host_sum(a, "Version") == 5);
	NET_WAIT(host_sum(b, "Version") == 5);
	mixed_keys(a, router);
	net_check(net);
}

TEST(mixed_hosts_dial_router)
{
	mixed_meets(true);
}

TEST(router_dials_mixed_hosts)
{
	mixed_meets(false);
}

/*
 * A weaved that accepts only version 3 refuses an original Weave router and
 * reports the incompatible versions.
 */
TEST(hardened_host_refuses_weave_net)
{
	struct net *net;
	struct host *router, *a;
	pid_t engine;

	weaver_required();
	net = net_new(NET_ENCRYPTED);
	router = weaver_host(net);
	a = net_host(net);
	host_option(a, "protocol", "hardened");
	host_peer(router, a->address);
	host_start(a);
	/* If our header comes first, the router may hang up in silence. */
	engine = host_process(a, "engine");
	kill(engine, SIGSTOP);
	host_start(router);
	NET_WAIT(
	    net_try(a->ns,
		"ss -Htn state established sport 6783 | grep -q '^[1-9]'") ==
	    0);
	kill(engine, SIGCONT);
	NET_WAIT(host_has_cause(a, CAUSE_VERSIONS));
	NET_WAIT(host_log_has(router, "ncompatible"));
}
