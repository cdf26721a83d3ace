/* A real daemon writes Events about refused connections, within its limits. */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <poll.h>
#include <unistd.h>

#include "regress/lib/kube/tenants.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define PORTS 65000
#define SECONDS 60

static struct kubeapi *api;
static struct pod *scanner, *target, *web, *db;

static void
begin(void)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *node;

	api = kubeapi_new(net_host(net));
	node = tenants_node(api, net);
	host_start(node);
	tenants_pod(api, scanner = net_pod(node, 1376), "shop", "scanner");
	tenants_pod(api, target = net_pod(node, 1376), "bank", "target");
	tenants_pod(api, web = net_pod(node, 1376), "shop", "web");
	tenants_pod(api, db = net_pod(node, 1376), "shop", "db");
	NET_WAIT(net_pings_all(net));
	tenants_policy(api, "bank", "target", "'policyTypes':['Ingress']");
	NET_WAIT(!pod_pings(scanner, target, 56));
}

static void
send_to(struct pod *from, struct pod *to, unsigned first, unsigned last)
{
	struct sockaddr_in at = {AF_INET, 0, {inet_addr(to->address)}};
	const int s =
	    traffic_socket(from->net, from->ns, AF_INET, SOCK_DGRAM, 0);

	for (unsigned port = first; port <= last; port++) {
		at.sin_port = htons((uint16_t)port);
		ATF_REQUIRE(sendto(s, "x", 1, 0, (void *)&at, sizeof(at)) == 1);
	}
	close(s);
}

static void
check_new_policy_is_enforced_and_reported(void)
{
	tenants_policy(api, "shop", "db", "'policyTypes':['Ingress']");
	NET_WAIT(!pod_pings(web, db, 56));
	send_to(web, db, 5432, 5432);
	NET_WAIT(kubeapi_events(api, "web", "to shop/db (") == 1);
	NET_WAIT(kubeapi_events(api, "db", "isolated by shop/db") == 1);
}

TEST(refusal_is_an_event_on_both_pods_by_default)
{
	begin();
	check_new_policy_is_enforced_and_reported();
}

/* The pauses only pace the scan. */
TEST_WITH(scan_of_65000_ports_stays_in_the_limits_and_hides_no_other_pod,
    "timeout", "300")
{
	begin();
	for (unsigned i = 0; i < SECONDS; i++) {
		send_to(scanner, target, 1 + i * PORTS / SECONDS,
		    (i + 1) * PORTS / SECONDS);
		if (i == SECONDS / 2)
			check_new_policy_is_enforced_and_reported();
		poll(NULL, 0, 1000);
	}
	NET_WAIT(kubeapi_events(api, "scanner", "") == 11);
	NET_WAIT(kubeapi_events(api, "target", "") == 11);
	ATF_CHECK_EQ(1, kubeapi_events(api, "target", "combined"));
	/* Each Event is written once, and at most once more in a minute. */
	ATF_CHECK(kubeapi_get(api, KUBEAPI_EVENT_PUTS) <= 2 * 22 + 2);
}
