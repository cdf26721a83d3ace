/* The client's address through a Service, if kube-proxy has another range. */
#include "regress/net/kube/scope_fixture.h"

#define TABLE "inet weaved-weave-service-clients"
#define POD_CIDR(net) "{\"spec\":{\"podCIDRs\":[\"" net "\"]}}"

/* Gives host a a Service for this pod, which masquerades all clients. */
static void
add_service(const char *address, const struct pod *server)
{
	net_run(a->ns,
	    "nft add rule proxy services ip daddr %s "
	    "meta mark set meta mark or 0x4000 dnat to %s",
	    address, server->address);
}

static bool
keeps_address(void)
{
	return way_to(pa->ns, "10.96.0.2", 80, pb->ns, 80) != LOST &&
	    strcmp(seen, pa->address) == 0;
}

TEST(pod_keeps_its_address_while_its_node_has_another_range)
{
	prepare("pod-to-node");
	set_all("expect-npc", "yes");
	kubeapi_node_has(it.api, "host2", POD_CIDR("10.244.1.0/24"));
	start();
	await_covered();
	add_service("10.96.0.2", pb);
	add_service("10.96.0.3", pa);
	net_run(a->ns,
	    "nft add rule proxy services tcp dport 30001 "
	    "meta mark set meta mark or 0x4000 dnat to %s:80",
	    pb->address);
	NET_WAIT(keeps_address());

	/* These two get no answer without masquerading. */
	net_run(a->ns,
	    "bridge link set hairpin on dev $(bridge link | grep -o 'vethw[^@:]*')");
	EXPECT(HIDDEN, pa->ns, "10.96.0.3", 80, pa->ns, 80);
	EXPECT(HIDDEN, pc->ns, a->address, 30001, pb->ns, 80);

	kubeapi_node_has(it.api, "host2", POD_CIDR("10.32.1.0/24"));
	NET_WAIT(net_try(a->ns, "nft list table " TABLE) != 0);
	EXPECT(HIDDEN, pa->ns, "10.96.0.2", 80, pb->ns, 80);
	ATF_CHECK(strcmp(seen, pa->address) != 0);
}
