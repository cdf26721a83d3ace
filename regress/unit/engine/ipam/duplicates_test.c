/* Addresses in use twice are named on both hosts, and only those. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/causes.h"
#include "regress/lib/fakes/ipams.h"
#include "regress/lib/test.h"

#define A(n) (UINT32_C(0x0a200000) + (n)) /* 10.32.0.n */

static struct ipams net;

static size_t
warnings(size_t i)
{
	return ipams_warnings(&net, i, CAUSE_ADDRESS_TWICE);
}

/* No pod sends anything, so only the ring makes the address suspect. */
TEST(silent_duplicate_is_found_by_ring)
{
	ipams_start_seeded(&net, 3);
	ipams_plug(&net, 1, "port:lxc", ipams_pod(&net, 0, "weave/eth0/a"));
	ipams_run(&net, 45000);
	ATF_CHECK(warnings(0) == 1 && warnings(1) == 1 && warnings(2) == 0);
	net.nodes[1].nports = 0;
	ipams_run(&net, 15000);
	ATF_CHECK(warnings(0) == 0 && warnings(1) == 0);
	ipams_free(&net);
}

/*
 * The reserved address of a virtual router moves to and fro. For a moment both
 * hosts have it.
 */
TEST(moving_virtual_address_is_no_duplicate)
{
	ipams_start_seeded(&net, 2);
	ATF_REQUIRE(ipams_claim(&net, 0, "router", A(9)));
	for (size_t move = 0; move < 6; move++) {
		ipams_plug(&net, move % 2, "port:vrrp", A(9));
		ipam_recv_arp(net.nodes[!(move % 2)].ipam, A(9), 1,
		    net.nodes[move % 2].conf.peer_id, false);
		for (int second = 0; second < 60; second++) {
			if (second == 5)
				net.nodes[!(move % 2)].nports = 0;
			ipams_run(&net, 1000);
			ATF_REQUIRE_EQ(0, warnings(0) + warnings(1));
		}
	}
	ATF_CHECK_EQ(0, ipams_conflicts(&net, 1, NULL));
	ipams_free(&net);
}

TEST(duplicate_on_one_host_is_reported_while_it_lasts)
{
	ipams_start_seeded(&net, 1);
	ATF_REQUIRE_EQ(A(1), ipams_pod(&net, 0, "weave/eth0/a"));
	ipams_plug(&net, 0, "port:lxc", A(7));
	ipams_plug(&net, 0, "port:lxc", A(1));
	ipams_run(&net, 2000);
	ATF_CHECK_EQ(0, ipams_warnings(&net, 0, CAUSE_ADDRESS_TWICE_HERE));
	ipams_run(&net, 20000);
	ATF_CHECK_EQ(1, ipams_warnings(&net, 0, CAUSE_ADDRESS_TWICE_HERE));
	net.nodes[0].nports = 1;
	ipams_run(&net, 11000);
	ATF_CHECK_EQ(0, ipams_warnings(&net, 0, CAUSE_ADDRESS_TWICE_HERE));
	ipams_free(&net);
}

TEST(unasked_arp_answer_is_no_duplicate)
{
	ipams_start_seeded(&net, 2);
	ipams_pod(&net, 0, "weave/eth0/a");
	for (int second = 0; second < 45; second++) {
		ipam_recv_arp(net.nodes[0].ipam, A(1), 1,
		    net.nodes[1].conf.peer_id, true);
		ipams_run(&net, 1000);
	}
	ATF_CHECK_EQ(0, warnings(0));
	ipams_free(&net);
}

static void
keep_finding(void *kept, const struct reason *why)
{
	if (why->cause == CAUSE_ADDRESS_TWICE)
		*(struct reason *)kept = *why;
}

TEST(warning_shows_no_internal_id_of_a_namespace)
{
	struct reason why = {0};

	ipams_start_seeded(&net, 2);
	ipams_plug(&net, 1, "port:lxc", ipams_pod(&net, 0, "netns:4026532"));
	ipams_run(&net, 45000);
	ipam_findings(net.nodes[0].ipam, keep_finding, &why, net.now);
	ATF_CHECK_MSG(strstr(details_of(&why), "\ta namespace\t") != NULL, "%s",
	    details_of(&why));
	ipams_free(&net);
}

TEST(address_listed_twice_is_a_duplicate_only_on_two_visible_ports)
{
	static const struct {
		const char *port;
		bool hidden;
		size_t warnings;
	} seconds[] = {
	    {"port:b", false, 1}, {"port:b", true, 0}, {"port:a", false, 0}};

	for (size_t i = 0; i < sizeof(seconds) / sizeof(seconds[0]); i++) {
		ipams_start_seeded(&net, 1);
		ipams_plug(&net, 0, "port:a", A(1));
		ipams_plug(&net, 0, seconds[i].port, A(1));
		net.nodes[0].ports[1].hidden = seconds[i].hidden;
		ipam_foreign_ports_changed(net.nodes[0].ipam, net.now);
		ipams_run(&net, 45000);
		ATF_CHECK_EQ_MSG(seconds[i].warnings,
		    ipams_warnings(&net, 0, CAUSE_ADDRESS_TWICE_HERE),
		    "row %zu", i);
		ipams_free(&net);
	}
}

/* Without ARP, no probe can show that the reservation is for this port. */
TEST(port_with_reserved_address_is_a_conflict_only_without_arp)
{
	for (size_t no_arp = 0; no_arp < 2; no_arp++) {
		ipams_start_seeded(&net, 2);
		ATF_REQUIRE(ipams_claim(&net, 0, "router", A(9)));
		ipams_kill(&net, 1);
		net.nodes[1].conf.no_arp = no_arp;
		ipams_plug(&net, 1, "port:vrrp", A(9));
		ipams_start(&net, 1);
		ipams_run(&net, 45000);
		ATF_CHECK_EQ(no_arp, ipams_conflicts(&net, 1, "10.32.0.9"));
		ipams_free(&net);
	}
}
