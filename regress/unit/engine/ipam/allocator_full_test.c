/* If addresses are scarce, one that any host frees can be had at once. */
#include <stdio.h>

#include "regress/lib/fakes/ipams.h"
#include "regress/lib/test.h"

#define HOSTS 6

static struct ipams net;

/* Asks for an address, and lets no time pass. Returns 0 if none has come. */
static uint32_t
allocate(size_t host, const char *id, struct subnet subnet)
{
	static uint32_t serial;
	uint32_t request = 2 + serial++ % (IPAMS_ANSWERS_MAX - 2);
	const struct ipam_answer *answer;

	net.nodes[host].answers[request].request = 0;
	ipam_allocate(net.nodes[host].ipam, request, IPAM_POD, id, subnet,
	    net.now + 60000, net.now);
	ipams_converge(&net);
	answer = ipams_answer(&net, host, request);
	ipam_cancel(net.nodes[host].ipam, request, net.now);
	return answer == NULL ? 0 : answer->addr;
}

/* Fills the subnet, then moves one address after another to the next host. */
static void
pass_around(const char *text, unsigned size)
{
	uint32_t addresses[256];
	struct subnet subnet;
	char id[16];

	ATF_REQUIRE(subnet_parse(text, &subnet));
	for (uint64_t seed = 1; seed <= 3; seed++) {
		ipams_init(&net, HOSTS, seed);
		ipams_start_all(&net);
		ATF_REQUIRE(ipams_allocate(&net, 0, "first") != 0);
		ATF_REQUIRE(ipams_release(&net, 0, "first"));
		for (unsigned i = 0; i < size; i++) {
			snprintf(id, sizeof(id), "c%u", i);
			addresses[i] = allocate(i % HOSTS, id, subnet);
			ATF_REQUIRE_MSG(addresses[i] != 0, "%s", id);
		}
		ipams_run(&net, 60000);
		ATF_REQUIRE_EQ(0, allocate(0, "surplus", subnet));
		for (unsigned i = 0; i < 30; i++) {
			snprintf(id, sizeof(id), "c%u", i);
			ATF_REQUIRE(ipams_release(&net, i % HOSTS, id));
			ipams_converge(&net);
			ATF_REQUIRE_EQ_MSG(addresses[i],
			    allocate((i + 1) % HOSTS, id, subnet), "%s", id);
		}
		ipams_free(&net);
	}
}

TEST(last_free_address_reaches_any_host)
{
	pass_around("10.32.0.0/24", 254);
}

/* Hosts with many free addresses outside the subnet deny the request first. */
TEST(last_address_of_subnet_is_found)
{
	pass_around("10.32.0.64/26", 62);
}

/* Subnets of two addresses each, in the ranges of hosts 1 and 2. */
static const struct subnet of_first = {0x0a200040, 30},
			   of_second = {0x0a2000c0, 30};

static void
start_with_default_subnet(struct subnet subnet)
{
	ipams_start_seeded(&net, 2);
	ipams_kill(&net, 0);
	net.nodes[0].conf.subnet = subnet;
	ipams_start(&net, 0);
	ipams_converge(&net);
}

static void
use_up(size_t host, struct subnet subnet)
{
	ATF_REQUIRE(allocate(host, "a", subnet) != 0);
	ATF_REQUIRE(allocate(host, "b", subnet) != 0);
}

TEST(free_addresses_elsewhere_do_not_hide_a_full_subnet)
{
	start_with_default_subnet(of_first);
	ATF_CHECK_EQ(0, ipams_warnings(&net, 0, CAUSE_SUBNET_FULL));
	use_up(0, of_first);
	ATF_CHECK_EQ(1, ipams_warnings(&net, 0, CAUSE_SUBNET_FULL));
	ipams_free(&net);
}

TEST(denied_subnet_is_full_until_the_peer_frees_an_address)
{
	start_with_default_subnet(of_second);
	use_up(1, of_second);
	ipams_run(&net, 60000);
	ATF_CHECK_EQ(0, ipams_warnings(&net, 0, CAUSE_SUBNET_FULL));
	ATF_REQUIRE_EQ(0, ipams_allocate(&net, 0, "c"));
	ATF_CHECK_EQ(1, ipams_warnings(&net, 0, CAUSE_SUBNET_FULL));
	ATF_REQUIRE(ipams_release(&net, 1, "a"));
	ipams_run(&net, 60000);
	ATF_CHECK_EQ(0, ipams_warnings(&net, 0, CAUSE_SUBNET_FULL));
	ipams_free(&net);
}

TEST(denial_in_another_subnet_is_reported_for_ten_minutes)
{
	ipams_start_seeded(&net, 2);
	use_up(1, of_second);
	ipams_run(&net, 60000);
	ipam_allocate(net.nodes[0].ipam, 1, IPAM_POD, "c", of_second,
	    net.now + 10000, net.now);
	ATF_REQUIRE(!ipams_wait(&net, 0, 1));
	/* A success in the default subnet says nothing about that one. */
	ATF_REQUIRE(ipams_allocate(&net, 0, "d") != 0);
	ipams_run(&net, 590000);
	ATF_CHECK_EQ(1, ipams_warnings(&net, 0, CAUSE_NO_ADDRESS));
	ipams_run(&net, 30000);
	ATF_CHECK_EQ(0, ipams_warnings(&net, 0, CAUSE_NO_ADDRESS));
	ipams_free(&net);
}

TEST(peer_with_the_whole_range_does_not_drain_a_hosts_own_subnet)
{
	const struct subnet own = {0x0a200000, 30};
	char id[16];

	start_with_default_subnet(own);
	for (unsigned i = 0; i < 140; i++) {
		snprintf(id, sizeof(id), "c%u", i);
		ATF_REQUIRE(allocate(1, id, net.nodes[1].conf.range) != 0);
	}
	use_up(0, own);
	ipams_free(&net);
}

/* The peer's count of free addresses is too high for a full subnet. */
TEST(denial_for_another_reason_does_not_make_an_empty_subnet_full)
{
	ipams_init(&net, 2, 1);
	net.nodes[0].conf.count = 1;
	net.nodes[1].conf.subnet = (struct subnet){0x0a200000, 26};
	ipams_start(&net, 0);
	ATF_REQUIRE(ipams_allocate(&net, 0, "a") != 0);
	ipams_start(&net, 1);
	ipams_gossip(&net, 0);
	ipams_converge(&net);
	net.nodes[0].disk_full = true;
	ATF_REQUIRE_EQ(0, ipams_allocate(&net, 0, "unsaved"));
	ATF_REQUIRE_EQ(0, allocate(1, "b", net.nodes[1].conf.subnet));
	ATF_CHECK_EQ(0, ipams_warnings(&net, 1, CAUSE_SUBNET_FULL));
	ipams_free(&net);
}
