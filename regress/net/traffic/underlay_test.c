/* The host's own addresses and routes change, or lead into the overlay. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/pair.h"

/*
 * Without the new dial, the peers would wait for the old connections to time
 * out, so their end must have one of the quick causes.
 */
static void
require_back(struct net *net, struct host *moved, const char *address)
{
	uint64_t begun = net_now();

	strlcpy(moved->address, address, sizeof(moved->address));
	NET_WAIT(30, net_pings_all(net));
	printf("back after %u ms\n", (unsigned)(net_now() - begun));
	NET_WAIT(30, net_full_mesh(net));
	ATF_CHECK(host_log_has(moved, cause_words(CAUSE_ADDRESS_LOST)));
	for (size_t i = 0; i < net->nhosts; i++)
		ATF_CHECK(
		    !host_log_has(&net->hosts[i], cause_words(CAUSE_OVERLAY)));
}

/* The first host dials nobody, and the others know only its first address. */
static void
renumbered(enum net_cipher cipher)
{
	struct net *net = net_new(cipher);
	struct host *a = net_host(net), *b = net_host(net), *c = net_host(net);

	host_peer(b, a->address);
	host_peer(c, a->address);
	for (struct host *host = a; host <= c; host++) {
		host_start(host);
		net_pod(host, PAIR_MTU);
	}
	NET_WAIT(30, net_full_mesh(net) && net_pings_all(net));
	net_run(a->ns,
	    "ip address flush dev u0 && ip address add 10.77.0.101/24 dev u0");
	require_back(net, a, "10.77.0.101");
	/* This host is without an address until its dials have failed. */
	net_run(c->ns, "ip address flush dev u0");
	NET_WAIT(30, host_has_cause(c, CAUSE_DIAL));
	net_run(c->ns, "ip address add 10.77.0.103/24 dev u0");
	require_back(net, c, "10.77.0.103");
	net_check(net);
}

ATF_TC_WITHOUT_HEAD(new_address);
ATF_TC_BODY(new_address, tc)
{
	renumbered(NET_ENCRYPTED);
}

ATF_TC_WITHOUT_HEAD(new_address_fast);
ATF_TC_BODY(new_address_fast, tc)
{
	renumbered(NET_PLAIN);
}

/* Hosts 2 and 3 have addresses in the overlay. Only host 1 reaches both. */
static struct net *
line(enum net_cipher cipher)
{
	struct net *net = net_new(cipher);

	for (int i = 1; i <= 3; i++) {
		struct host *host = net_host(net);

		host_option(host, "discovery", "no");
		host_option(host, "expose", "10.40.0.%d/24", i);
		if (i > 1)
			host_peer(host, net->hosts[0].address);
		host_start(host);
		net_pod(host, PAIR_MTU);
	}
	NET_WAIT(30, net_pings_all(net));
	for (int i = 0; i < 3 && cipher == NET_PLAIN; i++)
		host_await_fast(&net->hosts[i]);
	return net;
}

/* The second address is that of a neighbour, so the fast path leads there. */
static void
dialled_in_overlay(enum net_cipher cipher)
{
	struct net *net = line(cipher);
	struct host *c = &net->hosts[2];
	char output[1024];

	for (int i = 2; i > 0; i--) {
		char command[64], said[128];

		snprintf(command, sizeof(command), "connect 10.40.0.%d", i);
		ATF_REQUIRE_EQ(0, host_ctl(c, output, sizeof(output), command));
		snprintf(said, sizeof(said),
		    "the route 10.40.0.0/24 leads to 10.40.0.%d through", i);
		NET_WAIT(30, host_doctor_says(c, said));
		NET_WAIT(30, host_has_cause(c, CAUSE_THROUGH_OVERLAY));
	}
	NET_WAIT(30, net_pings_all(net));
	ATF_CHECK_EQ(1, host_connections(c, "established", NULL));
	for (int i = 0; i < 3; i++)
		ATF_CHECK(!host_log_has(&net->hosts[i], "connection deleted"));
}

ATF_TC_WITHOUT_HEAD(overlay_peer);
ATF_TC_BODY(overlay_peer, tc)
{
	dialled_in_overlay(NET_ENCRYPTED);
}

ATF_TC_WITHOUT_HEAD(overlay_peer_fast);
ATF_TC_BODY(overlay_peer_fast, tc)
{
	dialled_in_overlay(NET_PLAIN);
}

/* Only the host that is dialled has the wrong route. */
ATF_TC_WITHOUT_HEAD(route_back);
ATF_TC_BODY(route_back, tc)
{
	struct net *net = line(NET_ENCRYPTED);
	struct host *b = &net->hosts[1], *c = &net->hosts[2];
	char output[1024];

	for (struct host *host = b; host <= c; host++)
		net_run(host->ns,
		    "sysctl -qw net.ipv4.conf.all.rp_filter=0 "
		    "net.ipv4.conf.u0.rp_filter=0 "
		    "net.ipv4.conf.weave.rp_filter=0");
	net_run(b->ns, "ip route add %s/32 via 10.40.0.3", c->address);
	net_run(c->ns,
	    "ip neigh replace %s dev u0 lladdr $(nsenter --net=%s "
	    "ip -br link show u0 | awk '{print $3}')",
	    b->address, net_path(b->ns));
	ATF_REQUIRE_EQ(
	    0, host_ctl(c, output, sizeof(output), "connect 10.77.0.2"));
	NET_WAIT(30, host_has_cause(b, CAUSE_THROUGH_OVERLAY));
	NET_WAIT(30, host_doctor_says(b, "the route 10.77.0.3/32 leads"));
	ATF_CHECK(!host_connected(b, c));
}

/* A route that comes later makes a good connection run through the overlay. */
static void
route_comes(enum net_cipher cipher)
{
	struct net *net = line(cipher);
	struct host *a = &net->hosts[0], *b = &net->hosts[1];
	struct pod *x = &net->pods[0], *y = &net->pods[1];

	NET_WAIT(30, net_try(b->ns, "ping -qc1 -W1 10.40.0.1 >/dev/null") == 0);
	net_run(b->ns, "ip route add %s/32 via 10.40.0.1", a->address);
	NET_WAIT(30,
	    !pod_pings(y, x, 56) &&
		host_doctor_says(b, "the route 10.77.0.1/32 leads"));
	ATF_CHECK(host_has_cause(b, CAUSE_THROUGH_OVERLAY));
	/* No packet has circled. */
	net_run(b->ns,
	    "[ $(awk '$1 == \"weave:\" {print $11}' /proc/net/dev) -lt 500 ]");
	net_run(b->ns, "ip route delete %s/32", a->address);
	NET_WAIT(30, net_pings_all(net));
}

ATF_TC_WITHOUT_HEAD(later_route);
ATF_TC_BODY(later_route, tc)
{
	route_comes(NET_ENCRYPTED);
}

ATF_TC_WITHOUT_HEAD(later_route_fast);
ATF_TC_BODY(later_route_fast, tc)
{
	route_comes(NET_PLAIN);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, new_address);
	ATF_TP_ADD_TC(tp, new_address_fast);
	ATF_TP_ADD_TC(tp, overlay_peer);
	ATF_TP_ADD_TC(tp, overlay_peer_fast);
	ATF_TP_ADD_TC(tp, route_back);
	ATF_TP_ADD_TC(tp, later_route);
	ATF_TP_ADD_TC(tp, later_route_fast);
	return atf_no_error();
}
