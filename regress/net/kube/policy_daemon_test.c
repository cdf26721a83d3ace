/*
 * The daemon starts and ends the enforcement of network policies, and warns if
 * the kernel does not let it enforce all of them.
 */
#include <sys/mount.h>

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "regress/lib/hosts/old_kernel.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/kubeapi.h"
#include "regress/lib/hosts/pair.h"
#include "regress/lib/kube/played_kube.h"
#include "regress/lib/hosts/table_owner.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

static bool
has_table(const struct host *host)
{
	return net_try(host->ns,
		   "nft list tables inet | grep -q network-policy") == 0;
}

/*
 * The test takes the place of the kube process and sends policies to the netcfg
 * process, which can enforce them in spite of its sandbox. The rules stay in
 * force when netcfg or the daemon ends. They are removed when a daemon starts
 * that expects no policies.
 */
TEST(rules_outlive_netcfg_and_daemon)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct takeover kube;
	struct node node;
	struct pod *other;
	pid_t netcfg;

	pair_option_all(&pair);
	pair_start(&pair, PAIR_MTU);
	other = net_pod(pair.a, PAIR_MTU);
	NET_WAIT(pod_pings(other, pair.x, 56));
	node = kube_take_over(pair.a, &kube);
	isolate_alone(&node, pair.x);
	ATF_CHECK(!pod_pings(other, pair.x, 56));
	ATF_CHECK(!pod_pings(pair.y, pair.x, 56));
	ATF_CHECK(pod_pings(pair.x, pair.y, 56));

	netcfg = host_process(pair.a, "netcfg");
	kill(netcfg, SIGKILL);
	NET_WAIT(host_process(pair.a, "netcfg") > 0 &&
	    host_process(pair.a, "netcfg") != netcfg);
	ATF_CHECK(!pod_pings(pair.y, pair.x, 56));
	takeover_end(&kube);
	host_stop(pair.a);
	ATF_CHECK(!pod_pings(other, pair.x, 56));

	/*
	 * A daemon that does not expect policies removes the rules, which opens
	 * the pods. It also removes a table that was only partly built.
	 */
	net_run(pair.a->ns,
	    "for t in weaved-weave-network-policy-1 weaved-weave-network-policy-2; do "
	    "nft add table inet $t && nft add chain inet $t refuse; done");
	host_option(pair.a, "expect-npc", "no");
	host_start(pair.a);
	NET_WAIT(pod_pings(other, pair.x, 56));
	ATF_CHECK(!has_table(pair.a));
}

/* The API server is unreachable, so the policies stay unknown. */
TEST(turning_policies_on_cuts_off_no_running_pod)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_option_all(&pair);
	host_option(pair.a, "expect-npc", "no");
	pair_start(&pair, PAIR_MTU);
	host_stop(pair.a);
	host_option(pair.a, "expect-npc", "yes");
	host_option(pair.a, "kubernetes-api", "127.0.0.1:1");
	host_start(pair.a);
	NET_WAIT(pod_pings(pair.y, pair.x, 56));
	ATF_CHECK(!has_table(pair.a));
	NET_WAIT(exits_saying(pair.a, "-j status", 0,
	    DETAIL("\"Number\": %d", CAUSE_POLICIES_STATE)));

	/* The next daemon cannot know that the pods were never isolated. */
	host_stop(pair.a);
	host_start(pair.a);
	NET_WAIT(has_table(pair.a));
}

TEST(reset_removes_policy_table)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct takeover kube;
	struct node node;
	char out[1024];

	pair_option_all(&pair);
	pair_start(&pair, PAIR_MTU);
	node = kube_take_over(pair.a, &kube);
	isolate_alone(&node, pair.x);
	ATF_CHECK(has_table(pair.a));
	ATF_CHECK_EQ_MSG(
	    0, host_ctl(pair.a, out, sizeof(out), "reset"), "%s", out);
	ATF_CHECK(!has_table(pair.a));
}

/* A reload starts or stops the enforcement if "expect-npc" has changed. */
TEST(reload_switches_enforcement)
{
	static const char *const values[] = {"no", "yes", "no"};
	struct pair pair = pair_new(NET_ENCRYPTED);
	char file[256], text[1024], out[1024];

	snprintf(file, sizeof(file), "%s/reloaded.conf", pair.a->directory);
	kubeapi_option(kubeapi_new(pair.b), pair.a);
	for (int i = 0; i < 3; i++) {
		snprintf(text, sizeof(text), "expect-npc: %s\n", values[i]);
		net_write_file(file, text);
		if (i == 0) {
			pair.a->file = file;
			pair_start(&pair, PAIR_MTU);
		} else
			ATF_REQUIRE_EQ_MSG(0,
			    host_ctl(pair.a, out, sizeof(out), "config reload"),
			    "%s", out);
		NET_WAIT(has_table(pair.a) == (i == 1));
	}
	NET_WAIT(pod_pings(pair.x, pair.y, 56));
}

#define SYSCTLS_OFF                                        \
	"sysctl -qw net.bridge.bridge-nf-call-iptables=0 " \
	"net.bridge.bridge-nf-call-ip6tables=0"
#define BRIDGE_CALLS_FIREWALL \
	"ip -d link show weave | grep -q 'nf_call_iptables 1 nf_call_ip6tables 1'"

/* The sysctls are the operator's, and also concern the bridges of others. */
TEST(policies_hold_between_local_pods_with_the_sysctls_off)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	struct takeover kube;
	struct node node;
	struct pod *other;

	pair_option_all(&pair);
	net_run(pair.a->ns, SYSCTLS_OFF);
	pair_start(&pair, PAIR_MTU);
	other = net_pod(pair.a, PAIR_MTU);
	NET_WAIT(pod_pings(other, pair.x, 56));
	node = kube_take_over(pair.a, &kube);
	isolate_alone(&node, pair.x);
	ATF_CHECK(!pod_pings(other, pair.x, 56));
	net_run(pair.a->ns,
	    "! grep 1 /proc/sys/net/bridge/bridge-nf-call-ip*tables");

	net_run(
	    pair.a->ns, "ip link set weave type bridge nf_call_ip6tables 0");
	NET_WAIT(net_try(pair.a->ns, BRIDGE_CALLS_FIREWALL) == 0);
	net_run(pair.a->ns, "ip link delete weave");
	NET_WAIT(net_try(pair.a->ns, BRIDGE_CALLS_FIREWALL) == 0);
}

TEST(missing_br_netfilter_is_reported)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_option_all(&pair);
	net_run(pair.a->ns, SYSCTLS_OFF);
	pair_start(&pair, PAIR_MTU);
	ATF_CHECK(!host_has_cause(pair.a, CAUSE_POLICIES_BYPASSED));
	ATF_CHECK(!host_has_cause(pair.a, CAUSE_NOT_BRIDGED));
	host_stop(pair.a);
	net_enter(pair.a->ns);
	ATF_REQUIRE(
	    mount("tmpfs", "/proc/sys/net/bridge", "tmpfs", 0, NULL) == 0);
	net_leave(pair.net);
	host_start(pair.a);
	NET_WAIT(host_has_cause(pair.a, CAUSE_POLICIES_BYPASSED));
}

/*
 * Status and doctor warn while the kernel refuses the table for broadcasts and
 * VLAN tags. Here it does so because another program owns that table.
 */
TEST(refused_bridge_table_is_reported)
{
	static const char warning[] = "broadcasts, multicasts";
	struct pair pair = pair_new(NET_ENCRYPTED);
	FILE *owner = table_own(pair.net, pair.a->ns,
	    old_kernel_lacks_bridges() ? "netdev weaved-weave-network-ports"
				       : "bridge weaved-weave-network-ports");

	pair_option_all(&pair);
	pair_start(&pair, PAIR_MTU);
	NET_WAIT(exits_saying(pair.a, "status", 0, warning));
	ATF_CHECK(host_doctor_says(pair.a, warning));
	pclose(owner);
	NET_WAIT(weavectl(pair.a, "status") == 0 &&
	    strstr(printed, warning) == NULL);
}
