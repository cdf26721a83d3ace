/* Hosts that reach each other by IPv6, alone or beside IPv4. */
#include <sys/socket.h>

#include <errno.h>
#include <seccomp.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/ipv6.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/hosts/weaver.h"
#include "regress/lib/clients/web.h"
#include "regress/lib/test.h"

/* The headers of IPv6 take 20 bytes more from the MTU. */
TEST(mesh_works_on_ipv6_only_underlay)
{
	struct pair pair = pair_ipv6(NET_ENCRYPTED);

	host_option(pair.a, "metrics", "[::]:6782");
	pair_start(&pair, PAIR_MTU);
	pair_require(&pair);
	NET_WAIT(says(pair.b, "status connections", "mtu=1394"));
	ATF_CHECK(strstr(printed, "[fd77::1]:6783") != NULL);
	ATF_CHECK_EQ(0, weavectl(pair.b, "doctor fd77::1"));
	ATF_CHECK_MSG(
	    strstr(printed, "fd77::1 answers a ping") != NULL, "%s", printed);
	ATF_CHECK_EQ(
	    200, web_get(pair.b, "[fd77::1]:6782", "/metrics")->status);
	ATF_CHECK_EQ(
	    200, web_get(pair.a, "127.0.0.1:6782", "/metrics")->status);

	net_set_mtu(pair.net, 1280);
	NET_WAIT(pod_exchanges_tcp(pair.x, pair.y, 100000) &&
	    says(pair.a, "status connections", "mtu=1174"));
	net_check(pair.net);
}

/* Without a password, IPv6 is closed until the operator asks for it. */
TEST(unencrypted_ipv6_is_off_by_default)
{
	struct pair pair = pair_ipv6(NET_PLAIN);

	host_start(pair.a);
	host_start(pair.b);
	NET_WAIT(host_has_cause(pair.b, CAUSE_LISTEN_FAMILY));
	ATF_CHECK_EQ(-1, web_connect(pair.b, "[fd77::1]:6783"));
	host_stop(pair.a);
	host_stop(pair.b);
	host_option(pair.a, "listen", "::");
	host_option(pair.b, "listen", "fd77::2");
	pair_start(&pair, PAIR_MTU);
	pair_require(&pair);
	ATF_CHECK(host_uses(pair.a, "sleeve"));
	net_check(pair.net);
}

/* A subnet trusts only addresses of its own family. */
TEST(subnet_trusts_only_its_family)
{
	struct pair pair = pair_ipv6(NET_ENCRYPTED);
	struct host *four = net_host(pair.net);

	net_run(pair.a->ns, "ip address add 10.77.0.1/24 dev u0");
	host_option(pair.a, "trusted-subnets", "::/0");
	host_option(pair.b, "trusted-subnets", "10.0.0.0/8,fd77::/64");
	host_option(four, "trusted-subnets", "0.0.0.0/0");
	host_peer(four, "10.77.0.1");
	pair_start(&pair, PAIR_MTU);
	host_start(four);
	pair_require(&pair);
	ATF_CHECK(says(pair.b, "status", "10.0.0.0/8, fd77::/64"));
	ATF_CHECK(says(pair.b, "config compliance", "10.0.0.0/8, fd77::/64"));
	ATF_CHECK(says(pair.b, "status connections", "unencrypted"));
	NET_WAIT(host_connected(four, pair.a));
	ATF_CHECK(!says(four, "status connections", "unencrypted"));
}

/*
 * Hosts without a common family are relayed, which is no problem. Hosts with
 * both families keep the connection by IPv4.
 */
TEST(hosts_without_common_family_are_relayed)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *both = net_host(net), *four = net_host(net);
	struct host *six = net_host(net), *late = net_host(net);

	host_ipv6(both, false);
	host_ipv6(six, true);
	host_ipv6(late, false);
	host_peer(four, both->address);
	host_peer(six, "fd77::1");
	host_peer(late, "fd77::1");
	for (size_t i = 0; i < net->nhosts; i++) {
		host_start(&net->hosts[i]);
		net_pod(&net->hosts[i], PAIR_MTU);
	}
	NET_WAIT(host_connected(late, six) && host_connected(late, four));
	NET_WAIT(net_pings_all(net));
	NET_WAIT(host_log_has(six, "no common address family"));
	NET_WAIT(!says(six, "status connections", "10.77."));
	ATF_CHECK_EQ_MSG(
	    0, weavectl(six, "doctor 5a:00:00:00:00:02"), "%s", printed);
	ATF_CHECK(strstr(printed, "no common address family") != NULL);

	ATF_REQUIRE_EQ(0, weavectl(late, "connect 10.77.0.1"));
	NET_WAIT(says(late, "status connections", "10.77.0.1:6783") &&
	    strstr(printed, "[fd77::1]") == NULL && host_connected(late, both));
	net_check(net);
}

TEST(duplicate_peer_id_is_reported_with_both_addresses)
{
	struct pair pair = pair_ipv6(NET_ENCRYPTED);
	struct host *copy = net_host(pair.net);

	pair_start(&pair, PAIR_MTU);
	host_ipv6(copy, true);
	host_option(copy, "name", "%s", pair.b->name);
	host_peer(copy, pair.a->address);
	host_start(copy);
	NET_WAIT(host_doctor_says(copy, "fd77::2 and fd77::3"));
}

/* A router of Weave Net accepts TCP by IPv6, but could not use it. */
TEST(weave_net_router_is_not_dialled_by_ipv6)
{
	struct host *router, *host;
	struct net *net;

	weaver_required();
	net = net_new(NET_ENCRYPTED);
	router = weaver_host(net);
	host = net_host(net);
	host_ipv6(router, false);
	host_ipv6(host, false);
	host_option(host, "protocol", "weave");
	host_peer(host, "fd77::1");
	host_start(router);
	host_start(host);
	NET_WAIT(host_has_cause(host, CAUSE_ROUTER_IPV6));
	ATF_CHECK(!host_log_has(host, "connection added"));
}

/* The daemons inherit a filter that answers like a kernel without IPv6. */
TEST(mesh_works_on_kernel_without_ipv6)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);

	ATF_REQUIRE(filter != NULL);
	ATF_REQUIRE_EQ(0,
	    seccomp_rule_add(filter, SCMP_ACT_ERRNO(EAFNOSUPPORT),
		SCMP_SYS(socket), 1, SCMP_A0(SCMP_CMP_EQ, AF_INET6)));
	ATF_REQUIRE_EQ(0, seccomp_load(filter));
	seccomp_release(filter);
	host_peer(pair.b, "fd77::1");
	pair_start(&pair, PAIR_MTU);
	pair_require(&pair);
	NET_WAIT(host_has_cause(pair.b, CAUSE_LISTEN_FAMILY));
	net_run(pair.a->ns, "ss -Hltn | grep -q 0.0.0.0:6783");
}
