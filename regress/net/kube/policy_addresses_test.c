/*
 * Network policies on real daemons, for addresses other than the IPv4 addresses
 * of pods: those of nodes, and IPv6 addresses. Host 1 is the API server.
 */
#include <stdio.h>
#include <string.h>

#include "common/addr.h"
#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

static struct kubeapi *api;
static struct net *net;

static struct host *
add_node(const char *range)
{
	struct host *host;
	char name[16];

	if (net == NULL) {
		net = net_new(NET_PLAIN);
		api = kubeapi_new(net_host(net));
	}
	host = net_host(net);
	kubeapi_option(api, host);
	host_option(host, "expect-npc", "yes");
	host_option(host, "ipalloc-range", "%s", range);
	snprintf(name, sizeof(name), "host%d", host->number);
	kubeapi_node(api, name, host->address);
	net_run(host->ns, "sysctl -qw net.ipv6.conf.default.disable_ipv6=0");
	return host;
}

/* Puts an object that is written in JSON with single quotes. */
static void
put(const char *list, const char *name, const char *rest)
{
	char text[1024];

	snprintf(text, sizeof(text),
	    "{'metadata': {'namespace': 'shop', 'name': '%s', 'labels': {'app': '%s'}}, %s}",
	    name, name, rest);
	for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;)
		*quote = '"';
	objects_put(kubeapi_objects(api), list, json_loads(text, 0, NULL));
}

/* Makes a pod on host 2. "address" gets the last address of its result. */
static int
add_pod(const char *name, char address[64])
{
	char args[64], rest[256];
	struct cni_call call = {&net->hosts[1], NULL, "ADD", name, "eth0",
	    .conf = CNI_CONF, .more = {args}};
	const struct cni_answer *answer;
	int ns = net_namespace(net);

	snprintf(args, sizeof(args),
	    "CNI_ARGS=K8S_POD_NAMESPACE=shop;K8S_POD_NAME=%s", name);
	put("pods", name, "'spec': {'nodeName': 'host2'}");
	call.netns = cni_netns(ns);
	answer = cni_run(&call);
	ATF_REQUIRE_MSG(answer->status == 0, "%s", answer->msg);
	strlcpy(address,
	    cni_text(answer->root,
		cni_get(answer->root, "ips.1") != NULL ? "ips.1.address"
						       : "ips.0.address"),
	    64);
	*strchr(address, '/') = '\0';
	snprintf(rest, sizeof(rest),
	    "'spec': {'nodeName': 'host2'}, 'status': {'podIP': '%s'}",
	    address);
	put("pods", name, rest);
	return ns;
}

static void
admit(const char *peer)
{
	char rest[256];

	snprintf(rest, sizeof(rest),
	    "'spec': {'podSelector': {'matchLabels': {'app': 'db'}}, 'ingress': [{'from': [%s]}]}",
	    peer);
	put("networkpolicies", "db", rest);
}

static bool
pings(int ns, const char *address)
{
	return net_try(ns, "ping -qc1 -W0.3 %s >/dev/null", address) == 0;
}

/*
 * An ipBlock admits programs on the nodes that it has, although their packets
 * come from the addresses of their bridges.
 */
TEST(ipblock_admits_node_by_bridge_address)
{
	struct host *hosts[3];
	char db[64];

	for (int i = 0; i < 3; i++)
		hosts[i] = add_node("10.32.0.0/24");
	for (int i = 0; i < 3; i++)
		host_start(hosts[i]);
	add_pod("db", db);
	NET_WAIT(pings(hosts[1]->ns, db) && pings(hosts[2]->ns, db));
	admit(
	    "{'ipBlock': {'cidr': '10.77.0.0/24', 'except': ['10.77.0.4/32']}}");
	NET_WAIT(!pings(hosts[2]->ns, db) && pings(hosts[1]->ns, db));
	ATF_CHECK(exits_saying(&net->hosts[1],
	    "policy explain 10.77.0.3 shop/db", 0, "by ingress rule 1"));
	ATF_CHECK(exits_saying(
	    &net->hosts[1], "policy explain 10.77.0.4 shop/db", 0, "refused"));
	/* The rules follow if a node gets another address. */
	kubeapi_node(api, "host3", "10.78.0.3");
	NET_WAIT(!pings(hosts[1]->ns, db));
	/* A block with the bridges' addresses admits the nodes as well. */
	admit("{'ipBlock': {'cidr': '10.32.0.0/24'}}");
	NET_WAIT(pings(hosts[2]->ns, db));
	ATF_CHECK(exits_saying(&net->hosts[1],
	    "policy explain 10.77.0.4 shop/db", 0, "by ingress rule 1"));
}

TEST(ipblock_admits_node_by_second_address_only_without_masquerading)
{
	struct host *hosts[2];
	char db6[64], db4[IPV4_STRLEN];
	struct ipaddr addr;

	for (int i = 0; i < 2; i++) {
		hosts[i] = add_node("10.32.0.0/24,fd00:32::/64");
		host_option(hosts[i], "masquerade-ipv6", "no");
	}
	kubeapi_node_has(api, "host3",
	    "{\"status\": {\"addresses\": ["
	    "{\"type\": \"InternalIP\", \"address\": \"10.77.0.3\"},"
	    "{\"type\": \"InternalIP\", \"address\": \"10.78.0.3\"},"
	    "{\"type\": \"InternalIP\", \"address\": \"fd77::3\"},"
	    "{\"type\": \"InternalIP\", \"address\": \"fd78::3\"}]}}");
	for (int i = 0; i < 2; i++)
		host_start(hosts[i]);
	add_pod("db", db6);
	ATF_REQUIRE(ipaddr_parse(db6, &addr));
	snprintf(db4, sizeof(db4), "10.32.0.%u", addr.bytes[15]);
	NET_WAIT(pings(hosts[1]->ns, db4) && pings(hosts[1]->ns, db6));
	admit("{'ipBlock': {'cidr': 'fd79::/64'}}");
	NET_WAIT(!pings(hosts[1]->ns, db6));
	admit(
	    "{'ipBlock': {'cidr': 'fd78::3/128'}}, {'ipBlock': {'cidr': '10.78.0.3/32'}}");
	NET_WAIT(pings(hosts[1]->ns, db6));
	ATF_CHECK(!pings(hosts[1]->ns, db4));
}

/* A node that has lost the address of its bridge publishes it again. */
TEST(lost_bridge_address_is_published_again)
{
	host_start(add_node("10.32.0.0/24"));
	NET_WAIT(host_log_has(&net->hosts[1], "NetworkUnavailable is now"));
	ATF_REQUIRE(kubeapi_has_bridge(api, "host2"));
	kubeapi_set_unavailable(api, "host2");
	NET_WAIT(kubeapi_available(api, "host2"));
	ATF_CHECK(kubeapi_has_bridge(api, "host2"));
}

static void
ip6map(const char *range)
{
	char web[64], db[64], other[64], text[256];
	int web_ns, other_ns;

	host_start(add_node(range));
	web_ns = add_pod("web", web);
	other_ns = add_pod("other", other);
	add_pod("db", db);
	ATF_REQUIRE(strchr(db, ':') != NULL);
	NET_WAIT(pings(other_ns, db));
	admit(
	    "{'podSelector': {'matchLabels': {'app': 'web'}}}, {'ipBlock': {'cidr': '0.0.0.0/0'}}");
	NET_WAIT(!pings(other_ns, db));
	ATF_CHECK(pings(web_ns, db));
	net_run(other_ns, "bash -c 'echo >/dev/udp/%s/53'", db);
	NET_WAIT(exits_saying(&net->hosts[1], "policy denied", 0,
	    "shop/other to shop/db:53/udp"));
	ATF_CHECK(exits_saying(
	    &net->hosts[1], "policy denied", 0, "by ingress policies"));
	ATF_CHECK(exits_saying(&net->hosts[1], "-j policy denied", 0, db));
	snprintf(
	    text, sizeof(text), "policy explain %s '[%s]:53/udp'", other, db);
	ATF_CHECK(exits_saying(
	    &net->hosts[1], text, 0, "refused\n  from shop/other (fd00:32::"));
	snprintf(text, sizeof(text), "policy explain shop/web %s", db);
	ATF_CHECK(exits_saying(
	    &net->hosts[1], text, 0, "allowed\n  from shop/web (fd00:32::"));
	snprintf(text, sizeof(text),
	    "{'ipBlock': {'cidr': '::/0', 'except': ['%s/128']}}", web);
	admit(text);
	NET_WAIT(pings(other_ns, db));
	ATF_CHECK(!pings(web_ns, db));
	ATF_CHECK(
	    exits_saying(&net->hosts[1], "policy explain 2001:db8::1 shop/db",
		0, "allowed\n  from 2001:db8::1:"));
}

TEST(policies_hold_in_both_families)
{
	ip6map("10.32.0.0/24,fd00:32::/64");
	ATF_CHECK(
	    exits_saying(&net->hosts[1], "policy explain shop/other shop/db", 0,
		"refused\n  from shop/other (10.32."));
}

TEST(policies_hold_with_ipv6_alone)
{
	ip6map("fd00:32::/64");
	ATF_CHECK(
	    exits_saying(&net->hosts[1], "policy explain shop/other shop/db", 0,
		"allowed\n  from shop/other (fd00:32::"));
}
