/*
 * A node reads the pods of other nodes only if there are network policies, and
 * is ready only when it has read what it needs.
 */
#include <signal.h>
#include <string.h>

#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"
#include "regress/lib/clients/web.h"

#define METRICS "127.0.0.1:6782"

static struct {
	struct kubeapi *api;
	struct objects *objects;
	struct host *host;
	struct pod *db, *other, *web; /* "web" is on another node */
} it;

static void
put_pod(const struct pod *pod, const char *name, const char *node)
{
	objects_put(it.objects, "pods",
	    json_pack("{s:{s:s, s:s, s:{s:s}}, s:{s:s}, s:{s:s, s:s}}",
		"metadata", "namespace", "shop", "name", name, "labels", "app",
		name, "spec", "nodeName", node, "status", "phase", "Running",
		"podIP", pod->address));
}

/* Only "web" may reach "db". */
static void
put_policy(void)
{
	objects_put(it.objects, "networkpolicies",
	    json_pack(
		"{s:{s:s, s:s}, s:{s:{s:{s:s}}, s:[{s:[{s:{s:{s:s}}}]}]}}",
		"metadata", "namespace", "shop", "name", "db", "spec",
		"podSelector", "matchLabels", "app", "db", "ingress", "from",
		"podSelector", "matchLabels", "app", "web"));
}

static bool
readyz(int status, const char *text)
{
	const struct web *page = web_get(it.host, METRICS, "/readyz");

	return page->status == status && strstr(page->body, text) != NULL;
}

static void
begin(void)
{
	struct net *net = net_new(NET_PLAIN);
	struct host *far;

	it.api = kubeapi_new(net_host(net));
	it.objects = kubeapi_objects(it.api);
	it.host = net_host(net);
	kubeapi_option(it.api, it.host);
	host_option(it.host, "expect-npc", "yes");
	host_option(it.host, "metrics", METRICS);
	kubeapi_node(it.api, "host2", it.host->address);
	far = net_host(net);
	host_peer(far, it.host->address);
	host_start(it.host);
	host_start(far);
	it.db = net_pod(it.host, 1376);
	it.other = net_pod(it.host, 1376);
	it.web = net_pod(far, 1376);
	put_pod(it.db, "db", "host2");
	put_pod(it.other, "other", "host2");
	put_pod(it.web, "web", "host3");
	NET_WAIT(readyz(200, "ready"));
	NET_WAIT(pod_sends_udp(it.web, it.db, 100));
	NET_WAIT(pod_sends_udp(it.other, it.db, 100));
}

/* The first policy isolates its pod while the long list is still on its way. */
TEST(first_policy_isolates_before_list_is_read)
{
	begin();
	ATF_CHECK(says(it.host, "policy", "Policies: 0,"));
	ATF_CHECK(says(it.host, "policy explain shop/web shop/db:80",
	    "from shop/web: allowed, because no policy"));
	ATF_CHECK_EQ(0, objects_asked(it.objects));
	objects_hold(it.objects, true);
	put_policy();
	NET_WAIT(!pod_sends_udp(it.other, it.db, 100));
	NET_WAIT(says(it.host, "policy", "not all in force"));
	ATF_CHECK(says(it.host, "policy explain shop/web shop/db:80",
	    cause_words(CAUSE_POLICIES_READING)));
	NET_WAIT(readyz(200, "ready"));
	objects_hold(it.objects, false);
	NET_WAIT(pod_sends_udp(it.web, it.db, 100));
	ATF_CHECK(!pod_sends_udp(it.other, it.db, 100));
	NET_WAIT(says(it.host, "policy", "Status: in force\n"));
}

/* Meanwhile the former rules stay, which admit a pod of another node. */
TEST(restart_is_ready_only_after_reading_policies)
{
	unsigned asked;

	begin();
	put_policy();
	NET_WAIT(says(it.host, "policy", "cluster of 3 pods"));
	NET_WAIT(!pod_sends_udp(it.other, it.db, 100));
	NET_WAIT(pod_sends_udp(it.web, it.db, 100));
	asked = objects_asked(it.objects);
	objects_hold(it.objects, true);
	host_stop(it.host);
	host_start(it.host);
	NET_WAIT(objects_asked(it.objects) > asked);
	NET_WAIT(pod_sends_udp(it.web, it.db, 100));
	NET_WAIT(readyz(503, "has not read the network policies"));
	objects_hold(it.objects, false);
	NET_WAIT(readyz(200, "ready"));

	/* A running node stays ready if kube restarts without a server. */
	kubeapi_pause(it.api);
	ATF_REQUIRE(kill(host_process(it.host, "kube"), SIGKILL) == 0);
	NET_WAIT(says(it.host, "policy", "weaved is reading"));
	NET_WAIT(says(it.host, "status", cause_words(CAUSE_WATCH_STUCK)));
	ATF_CHECK(says(it.host, "policy", "LastChange"));
	NET_WAIT(readyz(200, "ready"));
}
