/* What happens when a host reaches connection-limit. */
#include <string.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

/*
 * With connection-limit 1, a host refuses the second connection until the first
 * one ends.
 */
TEST(limit_of_one_refuses_second_connection)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a, *b, *c;

	a = net_host(net);
	b = net_host(net);
	c = net_host(net);
	host_option(a, "connection-limit", "1");
	host_option(b, "discovery", "no");
	host_option(c, "discovery", "no");
	host_peer(b, a->address);
	host_peer(c, a->address);
	host_start(a);
	host_start(b);
	NET_WAIT(host_connected(a, b) && host_connected(b, a));
	host_start(c);
	NET_WAIT(host_has_cause(a, CAUSE_LIMIT));
	NET_WAIT(host_doctor_says(a, "(1)"));
	NET_WAIT(host_doctor_says(c, "1 at the peer"));
	ATF_CHECK(host_connected(a, b));
	ATF_CHECK(!host_connected(c, a));
	host_stop(b);
	NET_WAIT_LONG(90, host_connected(a, c) && host_connected(c, a));
	net_pod(a, 1376);
	net_pod(c, 1376);
	NET_WAIT(net_pings_all(net));
	net_check(net);
}

/*
 * Four hosts have connection-limit 2. The last one knows only the address of a
 * host that has reached the limit. It still gets into the mesh, all pods reach
 * each other, and the status says that other hosts relay some of the traffic.
 */
TEST(hosts_over_limit_are_relayed)
{
	struct net *net = net_new(NET_ENCRYPTED);
	char output[8192];

	for (size_t i = 0; i < 4; i++) {
		struct host *host = net_host(net);

		host_option(host, "connection-limit", "2");
		if (i > 0)
			host_peer(host, net->hosts[0].address);
		host_start(host);
		if (i == 2)
			NET_WAIT(net_full_mesh(net));
	}
	for (size_t i = 0; i < 4; i++)
		net_pod(&net->hosts[i], 1376);
	NET_WAIT(net_pings_all(net));
	for (size_t i = 0; i < 4; i++) {
		ATF_CHECK_EQ(0,
		    host_ctl(&net->hosts[i], output, sizeof(output), "status"));
		ATF_CHECK_MSG(
		    strstr(output, cause_words(CAUSE_RELAYED)) != NULL, "%s",
		    output);
		printf("%s\n", output);
	}
	net_check(net);
}
