/* The host's own addresses and routes change, or lead into the overlay. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/ipv6.h"
#include "regress/lib/test.h"

#define BACK_MS 3000 /* longest time for which a new address cuts pods off */

/*
 * Gives the host another address. The time counts from when the kernel lets the
 * host use it, which for IPv6 is after the search for duplicates. Without a new
 * dial, the peers would wait for the old connections to time out, so their end
 * must have one of the quick causes.
 */
static void
renumber(struct host *moved, bool six)
{
	struct net *net = moved->net;
	uint64_t begun;

	snprintf(moved->address, sizeof(moved->address),
	    six ? "fd77::%d" : "10.77.0.%d", 100 + moved->number);
	net_run(moved->ns,
	    "ip address flush dev u0 scope global && ip address add %s/%d dev u0",
	    moved->address, six ? 64 : 24);
	NET_WAIT(net_try(moved->ns,
		     "ip address show dev u0 tentative | grep -q .") != 0);
	begun = net_now();
	NET_WAIT(net_pings_all(net));
	net_took("recovery", net_now() - begun, BACK_MS);
	NET_WAIT(net_full_mesh(net));
	ATF_CHECK(host_log_has(moved, cause_words(CAUSE_ADDRESS_LOST)));
	for (size_t i = 0; i < net->nhosts; i++)
		ATF_CHECK(
		    !host_log_has(&net->hosts[i], cause_words(CAUSE_OVERLAY)));
}

/* The first host dials nobody, and the others know only its first address. */
static void
renumbered(enum net_cipher cipher, bool six)
{
	struct net *net = net_new(cipher);
	struct host *a = net_host(net), *b = net_host(net), *c = net_host(net);

	for (struct host *host = a; host <= c && six; host++) {
		host_ipv6(host, true);
		net_run(host->ns, "sysctl -qw net.ipv6.conf.u0.accept_dad=1");
	}
	host_peer(b, a->address);
	host_peer(c, a->address);
	for (struct host *host = a; host <= c; host++) {
		host_start(host);
		net_pod(host, PAIR_MTU);
	}
	NET_WAIT(net_full_mesh(net) && net_pings_all(net));
	renumber(a, six);
	/* This host is without an address until its dials have failed. */
	net_run(c->ns, "ip address flush dev u0 scope global");
	NET_WAIT(host_has_cause(c, CAUSE_DIAL));
	NET_WAIT(host_doctor_says(c, "check that this host has an address"));
	ATF_CHECK(!host_doctor_says(c, "firewall"));
	renumber(c, six);
	net_check(net);
}

TEST(renumbered_host_is_found_again)
{
	renumbered(NET_ENCRYPTED, false);
}

TEST(renumbered_host_is_found_on_fast_path)
{
	renumbered(NET_PLAIN, false);
}

TEST(renumbered_host_is_found_by_ipv6)
{
	renumbered(NET_ENCRYPTED, true);
}

TEST(daemon_waits_for_listen_address)
{
	struct host *host = net_host(net_new(NET_PLAIN));

	host_option(host, "listen", "10.77.0.99");
	host_launch(host);
	NET_WAIT(host_log_has(host, "starting"));
	net_run(host->ns, "ip address add 10.77.0.99/24 dev u0");
	NET_WAIT(host_ended(host) != -1 || host_log_has(host, "Our name"));
	ATF_CHECK_EQ(-1, host_ended(host));
}

/* A host that listens on one address cannot follow a change, and says so. */
TEST(lost_listen_address_is_reported)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	const char *said = "no longer has the address 10.77.0.2";

	host_option(pair.b, "listen", "%s", pair.b->address);
	pair_start(&pair, PAIR_MTU);
	net_run(pair.b->ns,
	    "ip address flush dev u0 && ip address add 10.77.0.102/24 dev u0");
	NET_WAIT(host_doctor_says(pair.b, said));
	net_run(pair.b->ns, "ip address add 10.77.0.2/24 dev u0");
	NET_WAIT(!host_doctor_says(pair.b, said));
	pair_require(&pair);
}

/*
 * Host N has the address 10.40.0.N in the overlay, and with "six" also fd40::N.
 * Only host 1 reaches both others.
 */
static struct net *
line(enum net_cipher cipher, bool six)
{
	struct net *net = net_new(cipher);

	for (int i = 1; i <= 3; i++) {
		struct host *host = net_host(net);

		host_option(host, "discovery", "no");
		host_option(host, "expose", "10.40.0.%d/24", i);
		if (six)
			host_ipv6(host, true);
		if (i > 1)
			host_peer(host, net->hosts[0].address);
		host_start(host);
		net_pod(host, PAIR_MTU);
		if (six)
			net_run(host->ns,
			    "ip address add fd40::%d/64 dev weave nodad", i);
	}
	NET_WAIT(net_pings_all(net));
	for (int i = 0; i < 3 && cipher == NET_PLAIN; i++)
		host_await_fast(&net->hosts[i]);
	return net;
}

/* The second address is that of a neighbour, so the fast path leads there. */
static void
dialled_in_overlay(enum net_cipher cipher, bool six)
{
	struct net *net = line(cipher, six);
	const char *prefix = six ? "fd40::" : "10.40.0.";
	struct host *c = &net->hosts[2];
	char output[1024];

	for (int i = 2; i > 0; i--) {
		char command[64], said[128];

		snprintf(command, sizeof(command), "connect %s%d", prefix, i);
		ATF_REQUIRE_EQ(0, host_ctl(c, output, sizeof(output), command));
		snprintf(said, sizeof(said),
		    "the route %s leads to %s%d through",
		    six ? "fd40::/64" : "10.40.0.0/24", prefix, i);
		NET_WAIT(host_doctor_says(c, said));
		NET_WAIT(host_has_cause(c, CAUSE_THROUGH_OVERLAY));
	}
	NET_WAIT(net_pings_all(net));
	ATF_CHECK_EQ(1, host_connections(c, "established", NULL));
	for (int i = 0; i < 3; i++)
		ATF_CHECK(!host_log_has(&net->hosts[i], "connection deleted"));
}

TEST(peer_is_not_dialled_through_overlay)
{
	dialled_in_overlay(NET_ENCRYPTED, false);
}

TEST(peer_is_not_dialled_through_fast_path)
{
	dialled_in_overlay(NET_PLAIN, false);
}

TEST(peer_is_not_dialled_through_overlay_by_ipv6)
{
	dialled_in_overlay(NET_ENCRYPTED, true);
}

/* Only the host that is dialled has the wrong route. */
TEST(route_into_overlay_is_noticed)
{
	struct net *net = line(NET_ENCRYPTED, false);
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
	NET_WAIT(host_has_cause(b, CAUSE_THROUGH_OVERLAY));
	NET_WAIT(host_doctor_says(b, "the route 10.77.0.3/32 leads"));
	ATF_CHECK(!host_connected(b, c));
}

/* A route that comes later makes a good connection run through the overlay. */
static void
route_comes(enum net_cipher cipher, bool six)
{
	struct net *net = line(cipher, six);
	const char *route = six ? "fd77::1/128" : "10.77.0.1/32";
	const char *via = six ? "fd40::1" : "10.40.0.1";
	struct host *b = &net->hosts[1];
	struct pod *x = &net->pods[0], *y = &net->pods[1];
	char said[64];

	NET_WAIT(net_try(b->ns, "ping -qc1 -W1 %s >/dev/null", via) == 0);
	net_run(b->ns, "ip route add %s via %s", route, via);
	snprintf(said, sizeof(said), "the route %s leads", route);
	NET_WAIT(!pod_pings(y, x, 56) && host_doctor_says(b, said));
	ATF_CHECK(host_has_cause(b, CAUSE_THROUGH_OVERLAY));
	/* No packet has circled. */
	net_run(b->ns,
	    "[ $(awk '$1 == \"weave:\" {print $11}' /proc/net/dev) -lt 500 ]");
	net_run(b->ns, "ip route delete %s", route);
	NET_WAIT(net_pings_all(net));
}

TEST(connection_routed_into_overlay_is_reported)
{
	route_comes(NET_ENCRYPTED, false);
}

TEST(later_route_into_fast_path_is_reported)
{
	route_comes(NET_PLAIN, false);
}

TEST(later_ipv6_route_into_overlay_is_reported)
{
	route_comes(NET_ENCRYPTED, true);
}
