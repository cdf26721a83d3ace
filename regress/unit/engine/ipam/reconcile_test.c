/* The ports of the bridge count for more than IPAM's records. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/fakes/ipams.h"
#include "regress/lib/test.h"

#define A(n) (UINT32_C(0x0a200000) + (n)) /* 10.32.0.n */

static struct ipams net;

static uint32_t
active(size_t i)
{
	return ipams_status(&net, i).active;
}

static bool
release_by_hand(const char *id)
{
	ipam_release(net.nodes[0].ipam, 1, IPAM_BY_HAND, id, 0, net.now);
	return ipams_wait(&net, 0, 1);
}

/* A restored file gives the address of a running pod to one that is gone. */
TEST(running_pod_beats_restored_file)
{
	ipams_start_seeded(&net, 1);
	ATF_REQUIRE_EQ(A(1), ipams_pod(&net, 0, "weave/eth0/old"));
	ipams_kill(&net, 0);
	net.nodes[0].nports = 0;
	ipams_plug(&net, 0, "weave/eth0/runs", A(1));
	ipams_start(&net, 0);
	ATF_CHECK(!ipams_release(&net, 0, "weave/eth0/old"));
	ATF_CHECK(!ipams_claim(&net, 0, "x", A(1)));
	ATF_CHECK_STREQ("weave/eth0/runs", ipams_refusal(&net)->detail);
	ipams_free(&net);
}

/* A foreign port gets its addresses after it has joined the bridge. */
TEST(late_addresses_of_foreign_port_are_found)
{
	ipams_start_seeded(&net, 2);
	ipams_plug(&net, 0, "port:lxc", 0);
	ipam_foreign_ports_changed(net.nodes[0].ipam, net.now);
	ipams_converge(&net);
	net.nodes[0].ports[0].addr = A(1);
	ATF_CHECK_EQ(A(2), ipams_allocate(&net, 0, "x"));
	ipams_plug(&net, 0, "port:lxc", A(3));
	ATF_CHECK(!ipams_claim(&net, 0, "y", A(3)));
	ipams_plug(&net, 0, "port:lxc", A(4));
	ATF_CHECK(!ipams_claim(&net, 1, "y", A(4)));
	/* The operator can still reserve the address under a name. */
	ipam_claim(net.nodes[0].ipam, 1, IPAM_BY_HAND, "printer", A(1), 24,
	    net.now + 60000, net.now);
	ATF_CHECK(ipams_wait(&net, 0, 1));
	ipams_free(&net);
}

/* A pod gives itself a further address, here one of another host's range. */
TEST(extra_address_of_pod_is_reserved)
{
	ipams_start_seeded(&net, 2);
	ipams_pod(&net, 0, "weave/eth0/a");
	ipams_plug(&net, 0, "weave/eth0/a", A(128));
	ipams_run(&net, 12000);
	ATF_CHECK_EQ(A(129), ipams_allocate(&net, 1, "x"));
	net.nodes[0].nports = 1;
	ATF_CHECK(ipams_claim(&net, 1, "y", A(128)));
	ipams_free(&net);
}

/* After a power cut, this host and others can claim the pods' addresses. */
TEST(addresses_are_free_after_power_cut)
{
	ipams_start_seeded(&net, 2);
	ATF_REQUIRE_EQ(A(1), ipams_pod(&net, 0, "weave/eth0/a"));
	ATF_REQUIRE_EQ(A(2), ipams_pod(&net, 0, "weave/eth0/b"));
	ipams_kill(&net, 0);
	net.nodes[0].nports = 0;
	net.nodes[0].conf.rebooted = true;
	ipams_start(&net, 0);
	ATF_CHECK(ipams_claim(&net, 0, "x", A(1)));
	ATF_CHECK(ipams_claim(&net, 1, "y", A(2)));
	ipams_free(&net);
}

/*
 * A pod was deleted while the daemon was away. Its address is freed although
 * nobody needs it, but not before a pod that is being attached has had its
 * time.
 */
TEST(address_of_deleted_pod_is_freed)
{
	ipams_start_seeded(&net, 1);
	ipams_pod(&net, 0, "weave/eth0/stays");
	ipams_pod(&net, 0, "weave/eth0/goes");
	ipams_allocate(&net, 0, "weave/eth0/unknown");
	ipams_kill(&net, 0);
	net.nodes[0].nports = 1;
	ipams_start(&net, 0);
	ATF_CHECK(!ipams_claim(&net, 0, "x", A(2)));
	ipams_run(&net, 45000);
	ATF_CHECK_EQ(2, active(0));
	ATF_CHECK(ipams_claim(&net, 0, "x", A(2)));
	ipams_free(&net);
}

/* weave-ipam serves containers that are not on the bridge. */
TEST(unbridged_containers_keep_addresses)
{
	ipams_start_seeded(&net, 1);
	ipam_allocate(net.nodes[0].ipam, 1, IPAM_UNBRIDGED, "macvlan/eth0/a",
	    (struct subnet){0}, net.now + 60000, net.now);
	ATF_REQUIRE(ipams_wait(&net, 0, 1));
	ipams_kill(&net, 0);
	ipams_start(&net, 0);
	ipams_run(&net, 400000);
	ATF_CHECK(!ipams_claim(&net, 0, "x", A(1)));
	/* A release that fails must not make the address one of a lost port. */
	net.nodes[0].disk_full = true;
	ATF_CHECK(!release_by_hand("macvlan/eth0/a"));
	net.nodes[0].disk_full = false;
	ipams_run(&net, 10000);
	ATF_CHECK(!ipams_claim(&net, 0, "x", A(1)));
	ipams_kill(&net, 0);
	net.nodes[0].conf.rebooted = true;
	ipams_start(&net, 0);
	ATF_CHECK(ipams_claim(&net, 0, "x", A(1)));
	ipams_free(&net);
}

/* The answer to a look arrives after its addresses have changed hands. */
TEST(late_scan_frees_no_reused_address)
{
	struct ipam_node *node = &net.nodes[0];
	struct ipam_in_use old[2];
	uint32_t number;

	ipams_start_seeded(&net, 1);
	ipams_pod(&net, 0, "weave/eth0/a");
	ipams_pod(&net, 0, "weave/eth0/b");
	memcpy(old, node->ports, sizeof(old));
	ipam_tick(node->ipam, net.now += 2000);
	ATF_REQUIRE((number = node->scanning) != 0);
	node->scanning = 0;
	node->nports = 0;
	ATF_REQUIRE(ipams_release(&net, 0, "weave/eth0/a"));
	ATF_REQUIRE(ipams_release(&net, 0, "weave/eth0/b"));
	ATF_REQUIRE(ipams_claim(&net, 0, "weave/eth0/c", A(2)));
	ipam_set_ports(node->ipam, number, old, 2, net.now);
	ATF_CHECK_EQ(1, active(0));
	ATF_CHECK(ipams_release(&net, 0, "weave/eth0/c"));
	ipams_free(&net);
}

TEST(operator_cannot_release_attached_address)
{
	ipams_start_seeded(&net, 1);
	ipams_pod(&net, 0, "weave/eth0/a");
	ATF_CHECK(!release_by_hand("weave/eth0/a"));
	ATF_CHECK_EQ(CAUSE_ADDRESS_ATTACHED, ipams_refusal(&net)->cause);
	net.nodes[0].nports = 0;
	ATF_CHECK(release_by_hand("weave/eth0/a"));
	ipams_free(&net);
}

/*
 * On a full disk an operator's release fails, and a runtime's release stands.
 */
TEST(only_runtime_can_release_on_full_disk)
{
	ipams_start_seeded(&net, 1);
	ipams_allocate(&net, 0, "mine");
	ipams_allocate(&net, 0, "weave/eth0/a");
	net.nodes[0].disk_full = true;
	ATF_CHECK(!release_by_hand("mine"));
	ATF_CHECK(ipams_release(&net, 0, "weave/eth0/a"));
	net.nodes[0].disk_full = false;
	ATF_CHECK(!ipams_claim(&net, 0, "x", A(1)));
	ATF_CHECK(ipams_claim(&net, 0, "x", A(2)));
	ipams_free(&net);
}

static bool
claim_as(enum ipam_asker asker, const char *id, uint32_t addr)
{
	ipam_claim(net.nodes[0].ipam, 1, asker, id, addr, 24, net.now + 60000,
	    net.now);
	return ipams_wait(&net, 0, 1);
}

TEST(address_of_a_pod_cannot_be_taken_over)
{
	ipams_start_seeded(&net, 1);
	ATF_REQUIRE_EQ(A(1), ipams_pod(&net, 0, "weave/eth0/a"));
	ATF_CHECK(!claim_as(IPAM_BY_HAND, "printer", A(1)));
	ATF_CHECK(!claim_as(IPAM_RUNNING, "weave/eth0/b", A(1)));
	ipams_free(&net);
}

TEST(fixed_address_of_unbridged_pod_is_not_given_away)
{
	ipams_start_seeded(&net, 1);
	ATF_REQUIRE(claim_as(IPAM_UNBRIDGED, "macvlan/eth0/a", A(1)));
	ATF_REQUIRE(ipams_release(&net, 0, "macvlan/eth0/a"));
	ipams_kill(&net, 0);
	ipams_start(&net, 0);
	ATF_CHECK_EQ(A(2), ipams_allocate(&net, 0, "x"));
	ipams_free(&net);
}

/* Restarts the host with only this port, which has the address A(1). */
static void
restart_with_port(const char *id)
{
	ipams_kill(&net, 0);
	net.nodes[0].nports = 0;
	ipams_plug(&net, 0, id, A(1));
	ipams_start(&net, 0);
}

TEST(reservation_outlasts_another_pod_with_the_address)
{
	ipams_start_seeded(&net, 1);
	ATF_REQUIRE(claim_as(IPAM_BY_HAND, "weave/eth0/reserved", A(1)));
	restart_with_port("weave/eth0/other");
	ATF_CHECK(!ipams_claim(&net, 0, "x", A(1)));
	ATF_CHECK_STREQ("weave/eth0/reserved", ipams_refusal(&net)->detail);
	ipams_free(&net);
}

/* Weave Net's prefix alone names no container, so not the recorded one. */
TEST(port_without_container_id_replaces_a_vanished_pod)
{
	ipams_start_seeded(&net, 1);
	ipams_pod(&net, 0, "weave/eth0/a");
	ipams_run(&net, 12000);
	ipams_allocate(&net, 0, "saves");
	restart_with_port("port:vethwepl");
	ATF_CHECK(!ipams_claim(&net, 0, "x", A(1)));
	ATF_CHECK_STREQ("port:vethwepl", ipams_refusal(&net)->detail);
	ipams_free(&net);
}

TEST(release_during_a_scan_hides_no_foreign_port)
{
	ipams_start_seeded(&net, 1);
	ipams_pod(&net, 0, "weave/eth0/a");
	ipam_tick(net.nodes[0].ipam, net.now += 2000);
	ATF_REQUIRE(net.nodes[0].scanning != 0);
	ipam_release(
	    net.nodes[0].ipam, 1, IPAM_POD, "weave/eth0/a", 0, net.now);
	ipams_plug(&net, 0, "port:lxc", A(7));
	ipam_set_ports(net.nodes[0].ipam, net.nodes[0].scanning,
	    net.nodes[0].ports, 2, net.now);
	ATF_CHECK_EQ(1, active(0));
	ipams_free(&net);
}
