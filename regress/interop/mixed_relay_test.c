/*
 * Three hosts in a line, of which some run weaved and some a Weave router. The
 * host in the middle, which may run either, relays for the other two.
 */
#include <string.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/hosts/weaver.h"

static void line_add(struct net *, char);
static void line_relays(enum net_cipher, const char *);

/* Adds a host; kind is 'r' for Weave Net's router or 'w' for weaved. */
static void
line_add(struct net *net, char kind)
{
	struct host *host;

	if (kind == 'r') {
		host_option(weaver_host(net), "no-discovery", "true");
		return;
	}
	host = net_host(net);
	host_option(host, "discovery", "no");
	host_option(host, "protocol", "weave");
}

static void
line_relays(enum net_cipher cipher, const char *kinds)
{
	struct net *net;
	size_t i;

	weaver_required();
	net = net_new(cipher);
	for (i = 0; i < 3; i++)
		line_add(net, kinds[i]);
	host_peer(&net->hosts[1], net->hosts[0].address);
	host_peer(&net->hosts[2], net->hosts[1].address);
	net_cut(&net->hosts[0], &net->hosts[2]);
	for (i = 0; i < 3; i++)
		host_start(&net->hosts[i]);
	for (i = 0; i < 3; i++)
		net_pod(&net->hosts[i], 1376);
	NET_WAIT(host_connections(&net->hosts[1], "established", NULL) == 2);
	NET_WAIT(net_pings_all(net));
	NET_WAIT(pod_pings_df(&net->pods[0], &net->pods[2], 1300));
	NET_WAIT(pod_exchanges_tcp(&net->pods[0], &net->pods[2], 300000));
	ATF_CHECK_EQ(20, pod_broadcasts(&net->pods[0], &net->pods[2], 20));
	ATF_CHECK_EQ(20, pod_broadcasts(&net->pods[2], &net->pods[1], 20));
	host_stop(&net->hosts[1]);
	host_start(&net->hosts[1]);
	NET_WAIT(net_pings_all(net));
	net_check(net);
}

#define LINE_CASE(name, cipher, kinds)      \
	TEST(name)                          \
	{                                   \
		line_relays(cipher, kinds); \
	}
LINE_CASE(router_relays_encrypted, NET_ENCRYPTED, "wrw")
LINE_CASE(router_relays_unencrypted, NET_PLAIN, "wrw")
LINE_CASE(weaved_relays_for_routers, NET_ENCRYPTED, "rwr")
LINE_CASE(weaved_relays_for_routers_unencrypted, NET_PLAIN, "rwr")
LINE_CASE(weaved_relays_between_weaved_and_router, NET_ENCRYPTED, "wwr")
LINE_CASE(router_relays_between_router_and_weaved, NET_ENCRYPTED, "rrw")

/*
 * Our packets do not reach the router, and no other host can relay. The router
 * must keep its route to us, so that its pod's datagrams still arrive. Once a
 * third host has come, it relays.
 */
TEST(one_way_loss_keeps_route_from_router)
{
	struct host *router, *ours;
	struct net *net;

	weaver_required();
	net = net_new(NET_ENCRYPTED);
	line_add(net, 'r');
	line_add(net, 'w');
	line_add(net, 'w');
	router = &net->hosts[0];
	ours = &net->hosts[1];
	host_peer(ours, router->address);
	host_peer(&net->hosts[2], router->address);
	host_peer(&net->hosts[2], ours->address);
	for (struct host *host = router; host <= ours; host++) {
		host_start(host);
		net_pod(host, 1376);
	}
	NET_WAIT(net_pings_all(net));
	net_cut_udp(ours, router);
	NET_WAIT(!pod_pings(&net->pods[1], &net->pods[0], 56) &&
	    host_connections(ours, "pending", router) == 1);
	ATF_CHECK_EQ(20, pod_broadcasts(&net->pods[0], &net->pods[1], 20));
	host_start(&net->hosts[2]);
	NET_WAIT(net_pings_all(net));
}
