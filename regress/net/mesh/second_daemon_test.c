/*
 * A second daemon in the same network namespace ends with an error that names
 * the resource in use.
 */
#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"

TEST(second_daemon_on_same_port_exits)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *first = net_host(net), *second = net_host(net);

	second->ns = first->ns;
	host_start(first);
	host_launch(second);
	NET_WAIT(host_ended(second) != -1);
	ATF_CHECK(host_log_has(second, "port 6783 in use"));
	ATF_CHECK(host_process(first, "engine") > 0);
	ATF_CHECK_EQ(0, host_connections(first, "failed", NULL));
}

TEST(second_daemon_on_same_state_exits)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *first = net_host(net), *second = net_host(net);

	host_option(second, "state-directory", "%s/state", first->directory);
	host_start(first);
	host_launch(second);
	NET_WAIT(host_ended(second) != -1);
	ATF_CHECK(host_log_has(second, "in use"));
	ATF_CHECK(host_ended(first) == -1);
}
