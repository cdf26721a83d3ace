/* encryption-scope with the encrypted fast path, and with IPVS. */
#include <stdlib.h>

#include "common/net/xfrm.h"
#include "regress/net/kube/scope_fixture.h"

/* The connections cross NAT in the ways that Services do. */
static void
check_services(const char *cluster_ip, enum way of_nodes)
{
	EXPECT(HIDDEN, pa->ns, b->address, 80, b->ns, 80);
	EXPECT(HIDDEN, pa->ns, cluster_ip, 80, b->ns, 80);
	ATF_CHECK_STREQ(a->address, seen);
	EXPECT(HIDDEN, pa->ns, b->address, 30001, pc->ns, 80);
	EXPECT(HIDDEN, pa->ns, b->address, 30002, c->ns, 80);
	EXPECT(HIDDEN, pa->ns, b->address, 30003, pa->ns, 80);
	EXPECT(of_nodes, a->ns, cluster_ip, 80, b->ns, 80);
	EXPECT(of_nodes, a->ns, b->address, 30002, c->ns, 80);
	EXPECT(of_nodes, b->ns, b->address, 30002, c->ns, 80);
	EXPECT(CLEAR, outside->ns, b->address, 30002, c->ns, 80);
	EXPECT(CLEAR, pa->ns, b->address, 6443, b->ns, 6443);
	for (struct host *host = a; host <= c; host++)
		ATF_CHECK(!says(host, "status", "are dropped"));
}

static long
esp_bytes(void)
{
	FILE *file;
	long bytes;

	net_run(a->ns,
	    "ip -s xfrm state | awk '/\\(bytes\\).*\\(packets\\)/ && !/limit/ "
	    "{ n += $1 } END { print n + 0 }' >%s/esp",
	    a->directory);
	snprintf(scratch, sizeof(scratch), "%s/esp", a->directory);
	ATF_REQUIRE((file = fopen(scratch, "re")) != NULL);
	ATF_REQUIRE(fgets(scratch, sizeof(scratch), file) != NULL);
	bytes = strtol(scratch, NULL, 10);
	fclose(file);
	return bytes;
}

/* With a password it needs ESP, even if all hosts trust each other. */
static void
prepare_fast_path(void)
{
	struct reason why;
	bool has_esp;

	prepare("node-to-node");
	net_enter(a->ns);
	has_esp = xfrm_open() && xfrm_test(&why);
	net_leave(it.net);
	if (!has_esp)
		atf_tc_skip("this kernel has no ESP");
	set_all("fast-path", "yes");
}

TEST(esp_carries_node_addresses)
{
	long before;

	prepare_fast_path();
	start();
	await_covered();
	for (struct host *host = a; host <= c; host++)
		host_await_fast(host);
	check_services("10.96.0.1", HIDDEN);
	before = esp_bytes();
	EXPECT(HIDDEN, a->ns, b->address, 80, b->ns, 80);
	ATF_CHECK(esp_bytes() - before > 2L * TEXT_BYTES);
}

TEST(vxlan_carries_node_addresses_of_trusted_hosts)
{
	prepare_fast_path();
	set_all("trusted-subnets", "10.77.0.0/24");
	start();
	await_covered();
	NET_WAIT(way_to(a->ns, b->address, 80, b->ns, 80) == VXLAN);
	NET_WAIT(way_to(pa->ns, b->address, 30001, pc->ns, 80) == VXLAN);
}

static void
add_service(
    const struct host *host, const char *address, int port, const char *backend)
{
	net_run(host->ns,
	    "ipvsadm -A -t %s:%d -s rr && ipvsadm -a -t %s:%d -r %s:80 -m",
	    address, port, address, port, backend);
}

/* Replaces the NAT rules of start() by those of kube-proxy's mode IPVS. */
static void
check_ipvs(const char *scope, enum way of_nodes)
{
	prepare(scope);
	if (net_try(a->ns, "ipvsadm -Ln >/dev/null 2>&1") != 0)
		atf_tc_skip("this kernel has no IPVS");
	start();
	await_covered();
	for (struct host *host = a; host <= b; host++)
		net_run(host->ns,
		    "sysctl -qw net.ipv4.vs.conntrack=1 && "
		    "ip link add kube-ipvs0 type bridge && "
		    "ip address add 10.96.0.2/32 dev kube-ipvs0 && "
		    "nft 'flush chain proxy services; "
		    "add rule proxy services ip daddr 10.96.0.2 ip saddr != 10.32.0.0/12 "
		    "meta mark set meta mark | 0x4000; "
		    "add rule proxy services fib daddr type local tcp dport 30001-30003 "
		    "meta mark set meta mark | 0x4000'");
	add_service(a, "10.96.0.2", 80, b->address);
	add_service(b, b->address, 30001, pc->address);
	add_service(b, b->address, 30002, c->address);
	add_service(b, b->address, 30003, pa->address);
	check_services("10.96.0.2", of_nodes);
}

TEST(ipvs_works_with_pod_to_node)
{
	check_ipvs("pod-to-node", CLEAR);
}

TEST(ipvs_works_with_node_to_node)
{
	check_ipvs("node-to-node", HIDDEN);
}
