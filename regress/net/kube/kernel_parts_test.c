/*
 * Nodes with the default features, on kernels that lack a part of nftables or
 * of tc. "make check-kernels" runs many other tests on them.
 */
#include <sys/socket.h>

#include <arpa/inet.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/clients/web.h"
#include "regress/lib/hosts/guarded.h"
#include "regress/lib/hosts/old_kernel.h"
#include "regress/lib/hosts/weavectl.h"
#include "regress/lib/kube/tenants.h"
#include "regress/lib/test.h"
#include "regress/lib/traffic/traffic.h"

#define HTTP "127.0.0.1:6782"
#define OTHER "10.32.0.99" /* an address that no pod was given */
#define LIMIT ", \"runtimeConfig\": {\"bandwidth\": {\"egressRate\": 80000}}"
#define BYTES_PER_MS 10 /* that limit */
#define BURST (1000 * BYTES_PER_MS + 65536) /* bytes */

static struct kubeapi *api;
static struct host *node;

static void
prepare(const char *kernel)
{
	struct net *net = net_new(NET_ENCRYPTED);

	old_kernel_imitate(kernel);
	api = kubeapi_new(net_host(net));
	node = tenants_ipam_node(api, net);
	host_option(node, "encryption-scope", "pod-to-node");
	net_run(node->ns,
	    "sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1");
}

static bool
is_ready(void)
{
	return web_get(node, HTTP, "/readyz")->status == 200;
}

static void
start(void)
{
	host_start(node);
	NET_WAIT(is_ready());
}

static struct pod *
add_pod(const char *name, const char *keys)
{
	struct pod *pod;

	tenants_pod(api, &(struct pod){.host = node}, "shop", name);
	pod = guarded_pod(node, "shop", name, keys);
	tenants_pod(api, pod, "shop", name);
	return pod;
}

static bool
node_pings(const struct pod *pod)
{
	return net_try(node->ns, "ping -qc1 -W1 %s >/dev/null", pod->address) ==
	    0;
}

static void
check_defaults(const char *kernel)
{
	struct pod *client, *server;

	prepare(kernel);
	start();
	client = add_pod("client", "");
	server = add_pod("server", "");
	NET_WAIT(pod_pings(client, server, 56));
	ATF_CHECK(!guarded_poses(client, OTHER, server));
	ATF_CHECK(pod_sends_group(client, server, "255.255.255.255", 100));
	tenants_policy(api, "shop", "server", "'policyTypes':['Ingress']");
	NET_WAIT(!pod_pings(client, server, 56));
	ATF_CHECK(!pod_sends_group(client, server, "255.255.255.255", 100));
	NET_WAIT(pod_pings(server, client, 56) && node_pings(server));
	NET_WAIT(kubeapi_has_scope(api, "host2"));
	net_run(node->ns, "nft list chain inet weaved-weave leaks >/dev/null");
	NET_WAIT(
	    weavectl(node, "status") == 0 && strncmp(printed, "ok", 2) == 0);
}

TEST(defaults_work_on_linuxkit)
{
	check_defaults(KERNEL_LINUXKIT);
}

TEST(defaults_work_on_wsl_2)
{
	check_defaults(KERNEL_WSL2);
}

TEST(defaults_work_on_azure_linux)
{
	check_defaults(KERNEL_AZURE);
}

TEST(defaults_work_on_minikube)
{
	check_defaults(KERNEL_MINIKUBE);
}

TEST(node_without_hooks_for_ports_is_unready_and_names_the_way_out)
{
	struct pod *web;

	prepare(KERNEL_COS);
	host_start(node);
	NET_WAIT(host_has_cause(node, CAUSE_GUARD_FAILED));
	NET_WAIT(strstr(web_get(node, HTTP, "/readyz")->body, "guard") != NULL);
	ATF_CHECK(!is_ready());
	weavectl(node, "status");
	ATF_CHECK_MSG(strstr(printed, "CONFIG_NF_TABLES_BRIDGE") != NULL &&
		strstr(printed, "guard=false") != NULL,
	    "%s", printed);
	host_stop(node);
	host_option(node, "guard", "no");
	start();
	web = add_pod("web", "");
	NET_WAIT(node_pings(web));
}

/* Returns true if no more of a flood arrives than the limit allows. */
static bool
is_limited(struct pod *from, struct pod *to)
{
	static const char data[1000];
	const struct sockaddr_in address = {
	    AF_INET, htons(TRAFFIC_PORT), {inet_addr(to->address)}};
	const int in = traffic_udp(to, TRAFFIC_PORT),
		  out = traffic_udp(from, 0);
	const uint64_t begun = net_now();
	size_t got = 0;

	for (size_t i = 0; i < 2000; i++) {
		sendto(out, data, sizeof(data), MSG_DONTWAIT,
		    (const void *)&address, sizeof(address));
		got += traffic_drain(in);
	}
	close(in);
	close(out);
	return got * sizeof(data) <= BURST + (net_now() - begun) * BYTES_PER_MS;
}

/*
 * The kernel shows a frame that returns from an ifb device to no port's hook.
 */
TEST(bandwidth_limit_holds_and_bypasses_no_hook)
{
	struct pod *limited, *server;

	prepare(KERNEL_WSL2);
	start();
	server = add_pod("server", "");
	limited = add_pod("limited", LIMIT);
	ATF_CHECK(!guarded_poses(limited, OTHER, server));
	NET_WAIT(pod_pings(limited, server, 56));
	ATF_CHECK(!guarded_poses(limited, OTHER, server));
	tenants_policy(api, "shop", "server", "'policyTypes':['Ingress']");
	NET_WAIT(!pod_pings(limited, server, 56));
	ATF_CHECK(!pod_sends_group(limited, server, "255.255.255.255", 100));
	tenants_policy(api, "shop", "server", "'ingress':[{}]");
	NET_WAIT(pod_pings(limited, server, 56));
	ATF_CHECK(is_limited(limited, server));
	ATF_CHECK(!is_limited(server, limited));
	/* Without hooks, the queue limits the pod again. */
	host_stop(node);
	host_option(node, "guard", "no");
	host_option(node, "expect-npc", "no");
	start();
	net_run(node->ns,
	    "! nft list tables | grep netdev && for port in $(ip -br link | "
	    "grep -o '^vethwepl[^@]*'); do "
	    "! tc filter show dev $port ingress | grep bpf || exit; done");
	NET_WAIT(pod_pings(limited, server, 56));
	ATF_CHECK(is_limited(limited, server));
}

/* As CNI's plugin "bandwidth" does it. */
#define ADD_QDISC "tc qdisc add dev $port ingress"
#define REDIRECT                                                     \
	"ip link add bwp up type ifb && "                            \
	"tc filter add dev $port ingress prio %d u32 match u32 0 0 " \
	"action mirred egress redirect dev bwp"
#define FIRST_PORT "port=$(ip -br link | grep -om1 '^vethwepl[^@]*'); "

TEST(redirect_of_another_program_does_not_bypass_the_guard)
{
	struct pod *client, *server;

	prepare(KERNEL_WSL2);
	start();
	client = add_pod("client", "");
	server = add_pod("server", "");
	net_run(node->ns, FIRST_PORT "! " ADD_QDISC " 2>/dev/null");
	net_run(node->ns, FIRST_PORT REDIRECT, 2);
	NET_WAIT(pod_pings(client, server, 56));
	ATF_CHECK(!guarded_poses(client, OTHER, server));
}

TEST(redirect_from_before_the_guard_makes_the_node_unready)
{
	prepare(KERNEL_WSL2);
	host_option(node, "guard", "no");
	host_option(node, "expect-npc", "no");
	start();
	add_pod("client", "");
	net_run(node->ns, FIRST_PORT ADD_QDISC " && " REDIRECT, 1);
	host_stop(node);
	host_option(node, "guard", "yes");
	host_start(node);
	NET_WAIT(host_has_cause(node, CAUSE_GUARD_FAILED) && !is_ready());
	net_run(node->ns, FIRST_PORT "ip link delete $port");
	NET_WAIT(is_ready());
}

/* Returns true if the node reaches the pod from an address that it may lack. */
static bool
node_sends_from(const char *source, struct pod *to)
{
	const struct sockaddr_in from = {AF_INET, 0, {inet_addr(source)}};
	const struct sockaddr_in address = {
	    AF_INET, htons(TRAFFIC_PORT), {inet_addr(to->address)}};
	const int out =
	    traffic_socket(node->net, node->ns, AF_INET, SOCK_DGRAM, 0);
	struct pollfd in = {traffic_udp(to, TRAFFIC_PORT), POLLIN};
	bool arrived;

	ATF_REQUIRE(setsockopt(out, IPPROTO_IP, IP_TRANSPARENT, &(int){1},
			sizeof(int)) == 0 &&
	    bind(out, (const void *)&from, sizeof(from)) == 0);
	sendto(out, "x", 1, 0, (const void *)&address, sizeof(address));
	arrived = poll(&in, 1, 200) == 1;
	close(out);
	close(in.fd);
	return arrived;
}

TEST(policies_follow_the_addresses_and_local_routes_of_the_node)
{
	static const char *const changes[][2] = {
	    {"address", "192.0.2.1/32"}, {"route", "local 192.0.2.0/24"}};
	struct pod *server;

	prepare(KERNEL_LINUXKIT);
	start();
	server = add_pod("server", "");
	NET_WAIT(node_sends_from("192.0.2.1", server));
	tenants_policy(api, "shop", "server", "'policyTypes':['Ingress']");
	NET_WAIT(!node_sends_from("192.0.2.1", server));
	for (size_t i = 0; i < 2; i++) {
		net_run(node->ns, "ip %s add %s dev lo", changes[i][0],
		    changes[i][1]);
		NET_WAIT(node_sends_from("192.0.2.1", server));
		net_run(node->ns, "ip %s delete %s dev lo", changes[i][0],
		    changes[i][1]);
		NET_WAIT(!node_sends_from("192.0.2.1", server));
	}
}
