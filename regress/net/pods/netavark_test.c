/* Plays podman: runs the netavark plugin with the input that netavark gives. */
#include <string.h>

#include "regress/lib/guarded.h"

/* Returns true if the output, without white space, has the text. */
static bool
plugin(struct host *host, const char *command, int ns, const char *input,
    const char *text)
{
	return net_try(host->ns,
		   "cd %s && ln -sf %s weave && out=$(echo '%s' | "
		   "WEAVED_CONTROL=$PWD/ctl ./weave %s %s; echo status=$?) && "
		   "echo \"$out\" && echo $out | tr -d ' \"' | grep -q '%s'",
		   host->directory, net_program("weave-net"), input, command,
		   net_path(ns), text) == 0;
}

static bool
has_name(struct host *host, const char *command)
{
	char output[256];

	return host_ctl(host, output, sizeof(output), command) == 0 &&
	    strstr(output, "10.32.0.9") != NULL;
}

ATF_TC_WITHOUT_HEAD(container);
ATF_TC_BODY(container, tc)
{
	static const char input[] =
	    "{\"container_id\":\"c1\",\"container_name\":\"db\",\"network\":"
	    "{\"name\":\"weave\",\"subnets\":null,\"options\":{\"dns\":"
	    "\"10.77.0.1\"}},\"network_options\":{\"aliases\":[\"a+b\",\"sql\"],"
	    "\"interface_name\":\"eth0\",\"static_ips\":[\"10.32.0.9\"],"
	    "\"static_mac\":null}}";
	struct net *net = net_new(NET_PLAIN);
	struct host *host = guarded_host(net, 1);
	int ns = net_namespace(net);

	host_option(host, "dns", "10.77.0.1:53");
	host_start(host);
	ATF_CHECK(plugin(host, "info", ns, "", "api_version:1.0.0.*status=0"));
	ATF_CHECK(plugin(host, "create", ns, "{\"dns_enabled\":true}",
	    "dns_enabled:false.*driver:none.*status=0"));
	ATF_CHECK(plugin(host, "create", ns, "{\"options\":{\"mtu\":\"1\"}}",
	    "error:.*status=1"));
	ATF_CHECK(plugin(host, "setup", ns, "{}", "error:.*status=1"));
	ATF_CHECK(plugin(host, "setup", ns, "[", "error:.*status=1"));
	ATF_REQUIRE(plugin(host, "setup", ns, input,
	    "ips:.10.77.0.1.*eth0.*ipnet:10.32.0.9/24.*status=0"));
	net_run(ns, "ip route | grep -q '^default .* metric 1000'");
	ATF_CHECK(has_name(host, "dns-lookup db"));
	ATF_CHECK(has_name(host, "dns-lookup sql"));
	ATF_CHECK(plugin(host, "teardown", ns, input, "^status=0"));
	ATF_CHECK(net_try(ns, "ip link show eth0") != 0);
	NET_WAIT(30, !has_name(host, "dns-lookup db"));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, container);
	return atf_no_error();
}
