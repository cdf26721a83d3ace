#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/clients/web.h"
#include "regress/lib/kube/tenants.h"

#define METRICS "127.0.0.1:6782"

struct host *
tenants_ipam_node(struct kubeapi *api, struct net *net)
{
	struct host *host = net_host(net);
	char name[16];

	kubeapi_option(api, host);
	host_option(host, "expect-npc", "yes");
	host_option(host, "guard", "yes");
	host_option(host, "multicast-snooping", "yes");
	host_option(host, "metrics", METRICS);
	host_option(host, "ipalloc-range", "10.32.0.0/16,fd00:32::/64");
	net_run(host->ns, "sysctl -qw net.ipv6.conf.default.disable_ipv6=0");
	snprintf(name, sizeof(name), "host%d", host->number);
	kubeapi_node(api, name, host->address);
	return host;
}

struct host *
tenants_node(struct kubeapi *api, struct net *net)
{
	struct host *host = tenants_ipam_node(api, net);

	host_option(host, "expose", "10.32.1.%d/16", host->number);
	return host;
}

void
tenants_put(struct kubeapi *api, const char *list, const char *fmt, ...)
{
	char text[2048];
	json_t *object;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	for (char *at = text; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	ATF_REQUIRE_MSG(
	    (object = json_loads(text, 0, NULL)) != NULL, "%s", text);
	objects_put(kubeapi_objects(api), list, object);
}

void
tenants_pod(struct kubeapi *api, const struct pod *pod, const char *namespace,
    const char *name)
{
	tenants_put(api, "namespaces", "{'metadata':{'name':'%s'}}", namespace);
	tenants_put(api, "pods",
	    "{'metadata':{'namespace':'%s','name':'%s','labels':{'app':'%s'}},"
	    "'spec':{'nodeName':'host%d'},"
	    "'status':{'phase':'Running','podIP':'%s'}}",
	    namespace, name, name, pod->host->number, pod->address);
}

void
tenants_policy(struct kubeapi *api, const char *namespace, const char *name,
    const char *spec)
{
	tenants_put(api, "networkpolicies",
	    "{'metadata':{'namespace':'%s','name':'%s'},"
	    "'spec':{'podSelector':{'matchLabels':{'app':'%s'}},%s}}",
	    namespace, name, name, spec);
}

void
tenants_deny(struct kubeapi *api, const char *name, const char *tier)
{
	tenants_put(api, "clusternetworkpolicies",
	    "{'metadata':{'name':'%s'},'spec':{'tier':'%s','priority':1,"
	    "'subject':{'pods':{'namespaceSelector':{},"
	    "'podSelector':{'matchLabels':{'app':'%s'}}}},"
	    "'egress':[{'action':'Deny',"
	    "'to':[{'networks':['0.0.0.0/0','::/0']}]}]}}",
	    name, tier, name);
}

double
tenants_metric(struct host *node, const char *series)
{
	return web_metric(web_get(node, METRICS, "/metrics"), series);
}
