/*
 * A host with running pods is upgraded from 6bd124bc. The new daemon takes over
 * what that release left: saved names, notes at ports, and tables of nftables.
 */
#include <stdio.h>
#include <string.h>

#include "regress/lib/clients/dig.h"
#include "regress/lib/hosts/guarded.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/hosts/releases.h"
#include "regress/lib/traffic/traffic.h"

#define RELEASE "6bd124bc"

static char out[1 << 14];

static bool
says(struct host *host, const char *command, const char *text)
{
	net_enter(host->ns);
	host_ctl(host, out, sizeof(out), command);
	net_leave(host->net);
	return strstr(out, text) != NULL;
}

ATF_TC_WITHOUT_HEAD(names);
ATF_TC_BODY(names, tc)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *a = guarded_host(net, 2), *b = guarded_host(net, 2);
	int ns = net_namespace(net);
	char command[128];

	for (struct host *host = a; host <= b; host++) {
		host_option(host, "dns", "127.0.0.1:53");
		host_option(host, "dns-upstream", "127.0.0.3:53");
	}
	net_set_build(release_build(RELEASE));
	host_start(a);
	host_start(b);
	snprintf(command, sizeof(command), "attach --name web 10.32.0.9/24 %s",
	    net_path(ns));
	ATF_REQUIRE_MSG(says(a, command, "10.32.0.9"), "%s", out);
	says(a, "dns-add 10.32.0.7 -h db", "");
	NET_WAIT(60, dig_finds(b, "db web", "10.32.0.7\n10.32.0.9\n"));
	/* Without host b, only the file can bring the names back. */
	host_stop(b);
	host_stop(a);
	net_set_build(NULL);
	host_start(a);
	NET_WAIT(60, dig_finds(a, "db web", "10.32.0.7\n10.32.0.9\n"));
	host_start_release(b, RELEASE);
	NET_WAIT(60, dig_finds(b, "db web", "10.32.0.7\n10.32.0.9\n"));
	snprintf(command, sizeof(command), "detach %s", net_path(ns));
	says(a, command, "");
	NET_WAIT(60, dig_finds(b, "db web", "10.32.0.7\n"));
}

ATF_TC_WITHOUT_HEAD(guard);
ATF_TC_BODY(guard, tc)
{
	struct host *host = guarded_host(net_new(NET_ENCRYPTED), 1);
	struct pod *pod, *router, *other;

	net_set_build(release_build(RELEASE));
	host_start(host);
	pod = guarded_pod(host, "shop", "pod", "");
	router = guarded_pod(host, "shop", "router", ", \"guard\": false");
	other = guarded_pod(host, "shop", "other", "");
	host_stop(host);
	net_set_build(NULL);
	host_start(host);
	NET_WAIT(60,
	    strcmp(guarded_text(host, "shop/pod", "State"), "guarded") == 0);
	ATF_CHECK(!guarded_poses(pod, "10.32.0.99", other));
	ATF_CHECK(guarded_poses(router, "10.32.0.99", other));
	pod = guarded_pod(host, "shop", "new", "");
	ATF_CHECK(!guarded_poses(pod, "10.32.0.99", other));
}

static void
put_pod(struct objects *objects, const struct pod *pod, const char *name)
{
	objects_put(objects, "pods",
	    json_pack("{s:{s:s, s:s, s:{s:s}}, s:{s:s}, s:{s:s, s:s}}",
		"metadata", "namespace", "shop", "name", name, "labels", "app",
		name, "spec", "nodeName", "host2", "status", "phase", "Running",
		"podIP", pod->address));
}

/*
 * The isolated pod stays isolated during the upgrade. Afterwards no table of
 * the release isolates it once the policy is gone.
 */
ATF_TC_WITHOUT_HEAD(policies);
ATF_TC_BODY(policies, tc)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct kubeapi *api = kubeapi_new(net_host(net));
	struct objects *objects = kubeapi_objects(api);
	struct host *host = net_host(net);
	struct pod *web, *db;

	kubeapi_option(api, host);
	kubeapi_node(api, "host2", host->address);
	host_option(host, "expect-npc", "yes");
	host_option(host, "guard", "yes");
	host_option(host, "ipalloc-range", "10.32.0.0/24");
	objects_put(objects, "namespaces",
	    json_pack("{s:{s:s, s:{}}}", "metadata", "name", "shop", "labels"));
	net_set_build(release_build(RELEASE));
	host_start(host);
	NET_WAIT(60, host_log_has(host, "divided the addresses"));
	put_pod(objects, web = cni_pod(host, "c1"), "web");
	put_pod(objects, &(struct pod){.address = ""}, "db");
	put_pod(objects, db = cni_pod_named(host, "c2", "db"), "db");
	NET_WAIT(60, pod_sends_udp(web, db, 100));
	objects_put(objects, "networkpolicies",
	    json_pack("{s:{s:s, s:s}, s:{s:{s:{s:s}}}}", "metadata",
		"namespace", "shop", "name", "closed", "spec", "podSelector",
		"matchLabels", "app", "db"));
	NET_WAIT(60, !pod_sends_udp(web, db, 100));
	host_stop(host);
	net_set_build(NULL);
	host_start(host);
	ATF_CHECK(!pod_sends_udp(web, db, 100));
	NET_WAIT(60, says(host, "policy", "Status: in force"));
	ATF_CHECK(!pod_sends_udp(web, db, 100));
	NET_WAIT(60, pod_sends_udp(db, web, 100));
	objects_delete(objects, "networkpolicies", "shop", "closed");
	NET_WAIT(60, pod_sends_udp(web, db, 100));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, names);
	ATF_TP_ADD_TC(tp, guard);
	ATF_TP_ADD_TC(tp, policies);
	return atf_no_error();
}
