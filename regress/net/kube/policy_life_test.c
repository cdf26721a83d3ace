/*
 * On a real daemon, a policy holds the whole pod from ADD until DEL. Host 1 is
 * the API server.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/clients/cni.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define CONF(name, rest)                                \
	"{\"cniVersion\": \"1.0.0\", \"name\": \"" name \
	"\", \"type\": \"weave-net\", " rest "}"
#define TWO_ADDRESSES \
	CONF("weave", \
	    "\"runtimeConfig\": {\"ips\": [\"10.32.0.71/24\", \"10.32.0.72/24\"]}")
#define SECOND \
	CONF("second", "\"ipam\": {\"routes\": [{\"dst\": \"192.0.2.0/24\"}]}")

static struct kubeapi *api;
static struct host *host;
static struct pod *web, *other; /* the policy admits only the first */

/* Puts an object that is written in JSON with single quotes. */
static void
put(const char *list, char *text)
{
	for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;)
		*quote = '"';
	objects_put(kubeapi_objects(api), list, json_loads(text, 0, NULL));
}

static void
put_pod(const char *name, const char *app, int year, const char *phase,
    const char *address)
{
	char text[512];

	snprintf(text, sizeof(text),
	    "{'metadata': {'namespace': 'shop', 'name': '%s', 'labels': {'app': '%s'}, "
	    "'creationTimestamp': '%d-01-01T00:00:00Z'}, 'spec': {'nodeName': 'host2'}, "
	    "'status': {'phase': '%s', 'podIP': '%s'}}",
	    name, app, year, phase, address);
	put("pods", text);
}

static struct pod *
add_pod(const char *name, const char *conf)
{
	struct pod *pod;

	put_pod(name, name, 2026, "Pending", "");
	pod = cni_pod_with(host, name, "shop", name, conf);
	put_pod(name, name, 2026, "Running", pod->address);
	return pod;
}

/* Waits until the node enforces all that the API server has said so far. */
static void
catch_up(void)
{
	static int round;
	struct pod *marker;
	char name[16];

	snprintf(name, sizeof(name), "marker%d", round++);
	marker = add_pod(name, CNI_CONF);
	NET_WAIT(pod_pings(web, marker, 56));
}

/* The policy lets pod "db" talk only with pod "web". */
static void
begin(const char *guard)
{
	char policy[] =
	    "{'metadata': {'namespace': 'shop', 'name': 'db'}, 'spec': {"
	    "'podSelector': {'matchLabels': {'app': 'db'}}, "
	    "'ingress': [{'from': [{'podSelector': {'matchLabels': {'app': 'web'}}}]}], "
	    "'egress': [{'to': [{'podSelector': {'matchLabels': {'app': 'web'}}}]}]}}";
	struct net *net = net_new(NET_PLAIN);

	api = kubeapi_new(net_host(net));
	host = net_host(net);
	kubeapi_option(api, host);
	host_option(host, "expect-npc", "yes");
	host_option(host, "guard", "%s", guard);
	host_option(host, "ipalloc-range", "10.32.0.0/24");
	kubeapi_node(api, "host2", host->address);
	put("networkpolicies", policy);
	host_start(host);
	web = add_pod("web", CNI_CONF);
	other = add_pod("other", CNI_CONF);
	NET_WAIT(pod_pings(web, other, 56));
}

static bool
pings(const struct pod *from, const char *source, const char *to, bool patient)
{
	return net_try(from->ns, "ping -qc1 -W%s -I %s %s >/dev/null",
		   patient ? "20" : "0.2", source, to) == 0;
}

/* Checks the policy for one address of pod "db". */
static void
check_isolated(const struct pod *db, const char *address)
{
	ATF_CHECK_MSG(pings(web, web->address, address, true), "%s", address);
	ATF_CHECK_MSG(pings(db, address, web->address, true), "%s", address);
	ATF_CHECK_MSG(
	    !pings(other, other->address, address, false), "%s", address);
	ATF_CHECK_MSG(
	    !pings(db, address, other->address, false), "%s", address);
}

static void
restart(const char *process)
{
	const pid_t pid = host_process(host, process);

	ATF_REQUIRE(pid > 0 && kill(pid, SIGKILL) == 0);
	NET_WAIT(host_process(host, process) > 0 &&
	    host_process(host, process) != pid);
	NET_WAIT(exits_saying(host, "policy", 0, "Status: in force"));
	catch_up();
}

static void
call(const char *command, const struct pod *db, const char *ifname,
    const char *conf, char address[64])
{
	const struct cni_answer *answer = cni_run(&(struct cni_call){host, NULL,
	    command, "db", ifname, cni_netns(db->ns), conf,
	    {"CNI_ARGS=IgnoreUnknown=1;K8S_POD_NAMESPACE=shop;K8S_POD_NAME=db"}});

	ATF_REQUIRE_MSG(answer->status == 0, "%s", answer->msg);
	if (address == NULL)
		return;
	strlcpy(address, cni_text(answer->root, "ips.0.address"), 64);
	*strchr(address, '/') = '\0';
}

TEST(both_addresses_of_pod_are_isolated)
{
	struct pod *db;

	begin("no");
	db = add_pod("db", TWO_ADDRESSES);
	check_isolated(db, "10.32.0.71");
	check_isolated(db, "10.32.0.72");
	ATF_CHECK(exits_saying(host, "policy", 0, "IsolatedPods: 1 on"));
}

/* The pod's routes send the second address's packets through the first port. */
TEST(both_interfaces_are_isolated)
{
	char second[64];
	struct pod *db;

	begin("yes");
	db = add_pod("db", CNI_CONF);
	call("ADD", db, "net1", SECOND, second);
	check_isolated(db, second);
	ATF_CHECK(exits_saying(
	    host, "policy explain shop/db shop/web", 0, db->address));
	restart("kube");
	check_isolated(db, second);
	ATF_CHECK(!exits_saying(host, "pod guard", 0, "Refused frames:\n"));
	call("DEL", db, "net1", SECOND, NULL);
	check_isolated(db, db->address);
}

/*
 * A pod keeps its rules after it has finished or was deleted, also if a new pod
 * has its name. If kube has forgotten its labels, it has no connections.
 */
TEST(deleted_pod_keeps_its_rules)
{
	struct pod *db, *next;

	begin("no");
	db = add_pod("db", CNI_CONF);
	put_pod("db", "db", 2026, "Failed", db->address);
	catch_up();
	check_isolated(db, db->address);
	put_pod("db", "db", 2026, "Running", db->address);
	objects_delete(kubeapi_objects(api), "pods", "shop", "db");
	put_pod("db", "free", 2027, "Pending", "");
	restart("netcfg");
	check_isolated(db, db->address);
	objects_delete(kubeapi_objects(api), "pods", "shop", "db");
	restart("kube");
	ATF_CHECK(!pings(web, web->address, db->address, false));
	ATF_CHECK(!pings(db, db->address, other->address, false));
	ATF_CHECK(exits_saying(
	    host, "status", 0, "pod shop/db can have no connections"));
	/* After DEL, the address is free for a container that is no pod. */
	call("DEL", db, "eth0", CNI_CONF, NULL);
	next = cni_pod(host, "db");
	ATF_CHECK_STREQ(db->address, next->address);
	NET_WAIT(pod_pings(other, next, 56));
}

/* The API server learns a pod's address only after ADD. */
TEST(pod_is_isolated_before_its_ip_is_reported)
{
	struct pod *db;

	begin("no");
	put_pod("db", "db", 2026, "Pending", "");
	db = cni_pod_named(host, "db", "db");
	restart("kube");
	check_isolated(db, db->address);
}

/* A pod that waits for its rules cannot use its link-local address either. */
TEST(waiting_pod_cannot_use_link_local)
{
	struct pod *db;
	pid_t kube;

	begin("no");
	kube = host_process(host, "kube");
	ATF_REQUIRE(kube > 0 && kill(kube, SIGSTOP) == 0);
	db = add_pod("free", CNI_CONF);
	for (int i = 0; i < 2; i++)
		net_run(i == 0 ? db->ns : web->ns,
		    "sysctl -qw net.ipv6.conf.eth0.accept_dad=0 "
		    "net.ipv6.conf.eth0.disable_ipv6=0 && "
		    "ip address add fe80::%d/64 dev eth0 nodad",
		    i + 1);
	ATF_CHECK(!pings(db, "eth0", "fe80::2", false));
	ATF_CHECK(!pings(web, "eth0", "fe80::1", false));
	kill(kube, SIGCONT);
	NET_WAIT(pings(db, "eth0", "fe80::2", false));
}

/* Another IPAM plugin gives the pod only an address outside our ranges. */
TEST(foreign_ipv6_address_is_isolated)
{
	struct pod db;

	begin("no");
	db = (struct pod){.ns = net_namespace(host->net)};
	net_run(other->ns,
	    "sysctl -qw net.ipv6.conf.eth0.accept_dad=0 net.ipv6.conf.eth0.disable_ipv6=0 && "
	    "ip address add fd00:77::2/64 dev eth0 nodad");
	call("ADD", &db, "eth0",
	    CONF("weave",
		"\"ipam\": {\"type\": \"static\", "
		"\"addresses\": [{\"address\": \"fd00:77::1/64\"}]}"),
	    NULL);
	ATF_CHECK(!pings(other, "eth0", "fd00:77::1", false));
	put_pod("db", "free", 2026, "Running", "fd00:77::1");
	NET_WAIT(pings(other, "eth0", "fd00:77::1", false));
	put_pod("db", "db", 2026, "Running", "fd00:77::1");
	catch_up();
	ATF_CHECK(!pings(other, "eth0", "fd00:77::1", false));
	ATF_CHECK(!pings(&db, "eth0", "fd00:77::2", false));
}
