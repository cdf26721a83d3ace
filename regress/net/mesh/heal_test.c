/*
 * A partition drops packets without any error message. Each side keeps working
 * alone, and the sides join again when the network heals.
 */
#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

TEST(mesh_heals_after_partition)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a, *b, *c;

	a = net_host(net);
	b = net_host(net);
	c = net_host(net);
	host_peer(b, a->address);
	host_peer(c, a->address);
	host_start(a);
	host_start(b);
	host_start(c);
	net_pod(a, 1376);
	net_pod(b, 1376);
	net_pod(c, 1376);
	NET_WAIT(net_full_mesh(net));
	NET_WAIT(net_pings_all(net));

	net_cut(a, b);
	net_cut(a, c);
	NET_WAIT(!pod_pings(&net->pods[0], &net->pods[1], 56));
	/*
	 * The connections would end after a minute of silence;
	 * unit/engine/connection/ended_test tests that. To save time, ss ends
	 * them now, if the kernel allows it.
	 */
	net_try(a->ns, "ss -K state established sport = :%d", NET_PORT);
	net_try(b->ns, "ss -K state established dst %s", a->address);
	net_try(c->ns, "ss -K state established dst %s", a->address);
	NET_WAIT_LONG(100, host_connections(a, "established", NULL) == 0);
	NET_WAIT(host_connections(b, "established", NULL) == 1);
	NET_WAIT(pod_pings(&net->pods[1], &net->pods[2], 56));

	net_heal(net);
	NET_WAIT_LONG(120, net_full_mesh(net));
	NET_WAIT(net_pings_all(net));
	net_check(net);
}
