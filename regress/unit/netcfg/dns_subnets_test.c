/* Which networks netcfg reports for the sender of a DNS query. */
#include "common/clock.h"
#include "regress/lib/fakes/fake_links.h"
#include "regress/unit/netcfg/pipe_fixture.h"
#include "weaved/netcfg/dns_subnets.h"

static uint64_t now_us = 1000000, step_us;

/* A search reads the clock twice, so it takes step_us. */
FAKE(uint64_t, clock_us, clockid_t clock)
{
	return now_us += step_us;
}

static void
begin(void)
{
	struct netlink_link *port;

	strlcpy(settings.bridge, "weave", sizeof(settings.bridge));
	add_link(&host_ns, "weave", "bridge");
	port = add_link(&host_ns, "port", "veth");
	port->master = port->nsid = 1;
	add_address(&pod_ns, 1, net_of("10.32.0.7/12"));
	add_address(&pod_ns, 1, net_of("127.0.0.1/8"));
	add_address(&pod_ns, 1, net_of("fd00::7/64"));
	dns_subnets_connect(-1);
}

static struct imsg_dns_networks
ask(uint32_t addr)
{
	struct imsg_dns_networks answer;

	play(IMSG_DNS_CLIENT, &addr, sizeof(addr));
	memcpy(&answer, played.data, sizeof(answer));
	return answer;
}

TEST(sender_gets_the_ipv4_networks_of_its_namespace)
{
	struct imsg_dns_networks answer;

	begin();
	answer = ask(POD(7));
	ATF_CHECK(answer.n == 1 && answer.list[0].addr == POD(0) &&
	    answer.list[0].len == 12);
	ATF_CHECK_EQ(0, ask(POD(8)).n);

	/* A known sender needs no search, but must still have the address. */
	fail_calls("list links", EIO);
	for (uint32_t i = 0; i < DNS_NETWORKS_MAX + 8; i++)
		add_address(&pod_ns, 1, ipnet_from_ipv4(POD(100 + i), 24));
	ATF_CHECK_EQ(DNS_NETWORKS_MAX, ask(POD(7)).n);
	pod_ns.addresses[0].index = 0;
	ATF_CHECK_EQ(0, ask(POD(7)).n);
}

TEST(slow_search_postpones_the_next_one)
{
	begin();
	step_us = 1000000;
	ATF_CHECK_EQ(0, ask(POD(8)).n);
	step_us = 0;
	add_address(&pod_ns, 1, net_of("10.32.0.8/12"));
	ATF_CHECK_EQ(0, ask(POD(8)).n);
	now_us += 1000000;
	ATF_CHECK_EQ(2, ask(POD(8)).n);
}
