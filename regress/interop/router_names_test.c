/* An original Weave router and weaved answer each other's names. */
#include "regress/lib/clients/dig.h"
#include "regress/lib/hosts/weaver.h"
#include "regress/lib/test.h"

static char out[4096];

static struct host *
serving_host(struct net *net, const struct host *router)
{
	struct host *host = net_host(net);

	host_option(host, "protocol", "mixed");
	host_option(host, "discovery", "no");
	host_option(host, "dns", "127.0.0.1:53");
	host_option(host, "dns-upstream", "127.0.0.1:54");
	host_peer(host, router->address);
	return host;
}

TEST(names_are_shared_with_router)
{
	struct host *router, *a, *b;
	struct net *net;

	weaver_required();
	net = net_new(NET_ENCRYPTED);
	router = weaver_host(net);
	host_option(router, "no-dns", "false");
	host_option(router, "no-discovery", "true");
	host_option(router, "dns-listen-address", "127.0.0.1:53");
	a = serving_host(net, router);
	b = serving_host(net, router);
	host_start(router);
	ATF_REQUIRE(weaver_http(router, "PUT",
	    "/name/old/10.32.0.1?fqdn=old.weave.local", out, sizeof(out)));
	host_start(a);
	host_start(b);
	NET_WAIT(dig_finds(a, "old", "10.32.0.1\n"));
	NET_WAIT(dig_finds(b, "old", "10.32.0.1\n"));

	ATF_REQUIRE_EQ(
	    0, host_ctl(a, out, sizeof(out), "dns-add 10.32.0.2 -h new"));
	NET_WAIT(dig_finds(router, "new.weave.local", "10.32.0.2\n"));
	ATF_CHECK(dig_finds(router, "-x 10.32.0.2", "new.weave.local.\n"));
	NET_WAIT(dig_finds(b, "new", "10.32.0.2\n"));

	ATF_REQUIRE(
	    weaver_http(router, "DELETE", "/name/old", out, sizeof(out)));
	NET_WAIT(dig_finds(a, "old", ""));
	ATF_REQUIRE_EQ(0, host_ctl(a, out, sizeof(out), "dns-remove -h new"));
	NET_WAIT(dig_finds(router, "new.weave.local", ""));
	ATF_CHECK(!host_log_has(router, "connection shutting down"));
}
