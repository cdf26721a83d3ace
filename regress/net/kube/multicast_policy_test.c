/* Multicast beside network policies. */
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/tenants.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/groups.h"

#define GROUP "239.1.2.3"
#define GROUP6 "ff05::1:3"
#define BLOCKED "weavenpc_blocked_connections_total"

static struct kubeapi *api;
static struct host *node;
static struct pod *camera, *viewer, *other;

static void
begin(void)
{
	struct net *net = net_new(NET_ENCRYPTED);

	api = kubeapi_new(net_host(net));
	objects_define_tiers(kubeapi_objects(api), true);
	host_start(node = tenants_node(api, net));
	tenants_pod(api, camera = net_pod(node, 1376), "tv", "camera");
	tenants_pod(api, viewer = net_pod(node, 1376), "tv", "viewer");
	tenants_pod(api, other = net_pod(node, 1376), "tv", "other");
	for (size_t i = 0; i < net->npods; i++)
		group_prepare(&net->pods[i]);
	NET_WAIT(net_pings_all(net));
}

TEST(reports_pass_a_deny_of_each_tier)
{
	begin();
	tenants_deny(api, "viewer", "Admin");
	tenants_deny(api, "other", "Baseline");
	NET_WAIT(
	    !pod_pings(viewer, camera, 56) && !pod_pings(other, camera, 56));
	group_join(viewer, GROUP);
	group_join(other, "239.1.2.4");
	NET_WAIT(host_counter(node, "multicast.groups") == 2);
}

/* The sender's own refusal comes last, and shows that all has been read. */
TEST(copy_for_a_bystander_is_no_refusal)
{
	double blocked;
	int from, to;

	begin();
	tenants_policy(api, "tv", "other", "'policyTypes':['Ingress']");
	NET_WAIT(!pod_pings(camera, other, 56));
	from = group_sender(camera, GROUP);
	to = group_join(viewer, GROUP);
	blocked = tenants_metric(node, BLOCKED);
	for (int i = 0; i < 200; i++)
		NET_WAIT(group_arrives(from, to));
	ATF_CHECK(pod_sends_group(camera, viewer, "10.32.255.255", 100));
	ATF_CHECK(!pod_sends_udp(camera, other, 100));
	NET_WAIT(says(node, "policy denied", "tv/camera to tv/other"));
	ATF_CHECK_MSG(
	    !strstr(printed, GROUP) && !strstr(printed, ".255"), "%s", printed);
	ATF_CHECK(!host_log_has(node, GROUP));
	NET_WAIT(tenants_metric(node, BLOCKED) > blocked);
	ATF_CHECK(tenants_metric(node, BLOCKED) < blocked + 100);

	tenants_policy(api, "tv", "camera", "'policyTypes':['Egress']");
	NET_WAIT(!group_arrives(from, to) &&
	    says(node, "policy denied", "tv/camera to " GROUP));
}

/* Before Linux 6.14, doctor cannot see the groups of IPv4. */
TEST(doctor_names_the_policy_that_refuses_a_listener)
{
	static const char doctor[] = "doctor 10.32.0.1 [" GROUP6 "]:5000/udp";
	static const char explain[] =
	    "policy explain fd00:32::a20:1 [fd00:32::a20:3]:5000/udp";

	begin();
	tenants_policy(api, "tv", "other", "'policyTypes':['Ingress']");
	tenants_policy(api, "tv", "viewer",
	    "'ingress':[{'ports':[{'protocol':'UDP','port':5000}]}]");
	NET_WAIT(!pod_pings(camera, viewer, 56));
	group_join(viewer, GROUP6);
	NET_WAIT(says(node, doctor, "has listeners on host2"));
	ATF_CHECK_MSG(strstr(printed, "no policy refuses"), "%s", printed);
	group_join(other, GROUP6);
	ATF_CHECK_MSG(says(node, doctor,
			  "tv/other has joined the group, but the policy "
			  "tv/other refuses") &&
		strstr(printed, explain),
	    "%s", printed);
	ATF_CHECK(says(node, explain, "refused"));
	group_join(other, GROUP);
	ATF_CHECK_MSG(
	    says(node, "doctor 10.32.0.1 " GROUP, "joined the group, but"),
	    "%s", printed);
	tenants_deny(api, "camera", "Admin");
	NET_WAIT(says(node, "doctor 10.32.0.1 " GROUP,
	    "tv/camera is the sender, but the policy camera"));
}

TEST(doctor_notices_a_group_route_by_another_interface)
{
	static const char doctor[] = "doctor 10.32.0.1 " GROUP;

	begin();
	/* Doctor finds a container's namespace by its processes. */
	if (net_fork() == 0) {
		net_enter(camera->ns);
		pause();
	}
	NET_WAIT(says(node, doctor, "has a route to " GROUP));
	net_run(camera->ns,
	    "ip link add other up type veth && ip route add " GROUP
	    " dev other");
	ATF_CHECK_MSG(
	    says(node, doctor, "by another interface"), "%s", printed);
}

TEST(doctor_refers_to_the_host_of_a_listener)
{
	struct host *far;

	begin();
	host_start(far = tenants_node(api, node->net));
	group_join(viewer, GROUP);
	node = far;
	NET_WAIT(says(node, "doctor 10.32.0.1 " GROUP,
	    "run weavectl doctor 10.32.0.1 " GROUP " on host2"));
}

TEST(explain_takes_udp_for_a_group_and_leaves_its_listeners_open)
{
	static const char *const questions[] = {
	    "policy explain tv/camera " GROUP ":5000",
	    "policy explain tv/camera [" GROUP6 "]:5000"};

	begin();
	tenants_policy(api, "tv", "camera",
	    "'egress':[{'ports':[{'protocol':'UDP','port':5000}]}]");
	for (size_t i = 0; i < 2; i++) {
		NET_WAIT(says(node, questions[i], "allowed by egress rule 1"));
		ATF_CHECK_MSG(strstr(printed, ": cannot tell"), "%s", printed);
	}
	ATF_CHECK(
	    says(node, "-j policy explain tv/camera " GROUP, "\"Group\""));
	ATF_CHECK(!says(node, "policy explain tv/camera 192.0.2.1", "cannot"));
}

TEST(explain_says_if_the_other_family_differs)
{
	begin();
	tenants_policy(api, "tv", "viewer",
	    "'ingress':[{'from':[{'ipBlock':{'cidr':'10.32.0.1/32'}}]}]");
	NET_WAIT(says(node, "policy explain tv/camera tv/viewer:80",
	    "but by IPv6 it is refused"));
	ATF_CHECK(says(node, "-j policy explain tv/camera [fd00:32::a20:2]:80",
	    "\"OtherFamily\": \"but by IPv4 it is allowed"));
	ATF_CHECK(
	    !says(node, "policy explain tv/other tv/viewer:80", "but by"));
}
