/* Hosts meet that have divided the same range apart from each other. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/fakes/ipams.h"
#include "regress/lib/test.h"

#define A(n) (UINT32_C(0x0a200000) + (n)) /* 10.32.0.n */

static struct ipams net;

/*
 * Makes two meshes, the second from node "split" on. Node i has a pod. Then
 * connects them.
 */
static void
peer_up(size_t n, size_t split)
{
	ipams_init(&net, n, 1);
	for (size_t i = 0; i < n; i++) {
		net.nodes[i].conf.count = 1;
		net.nodes[i].group = i >= split;
		ipams_start(&net, i);
		ipams_converge(&net);
		ATF_REQUIRE(ipams_pod(&net, i, "weave/eth0/a") != 0);
	}
	ipams_pod(&net, n - 1, "weave/eth0/b");
	for (size_t i = 0; i < n; i++)
		net.nodes[i].group = 0;
	for (size_t i = 0; i < n; i++)
		ipams_gossip(&net, i);
	ipams_run(&net, 30000);
}

/* A single host joins the mesh's ring, whichever name is lower. */
TEST(single_host_joins_larger_ring)
{
	for (size_t split = 1; split < 3; split++) {
		size_t single = split == 1 ? 0 : 2;

		peer_up(3, split);
		ATF_CHECK(ipams_agree(&net));
		ATF_CHECK_EQ(split - 1, ipams_owned(&net, 1, single));
		ATF_CHECK_EQ(
		    1, ipams_warnings(&net, single, CAUSE_ADDRESS_TWICE));
		ATF_CHECK_EQ(
		    1, ipams_warnings(&net, 2 - split, CAUSE_ADDRESS_TWICE));
		ATF_CHECK(ipams_allocate(&net, single, "x") > A(2));
		ipams_free(&net);
	}
}

TEST(smaller_side_stops_allocating)
{
	peer_up(5, 2);
	for (size_t i = 0; i < 5; i++) {
		ATF_CHECK_EQ(
		    i < 2, ipams_warnings(&net, i, CAUSE_IPAM_SPLIT_BRAIN));
		ATF_CHECK_EQ(i < 2, ipams_allocate(&net, i, "x") == 0);
	}
	/* The way out that the warning names. The last host then joins. */
	ipam_reset(net.nodes[0].ipam, 1, net.now);
	ATF_REQUIRE(ipams_wait(&net, 0, 1));
	ATF_CHECK_EQ(
	    net.nodes[1].conf.peer_id, net.nodes[0].answers[1].answer.peer);
	ipams_kill(&net, 0);
	ipams_run(&net, 40000);
	ATF_CHECK(ipams_agree(&net));
	ATF_CHECK(ipams_allocate(&net, 1, "x") != 0);
	ipams_free(&net);
}

/* Nodes 0 and 1 were down while the three others divided the range again. */
TEST(node_without_pods_joins_larger_ring)
{
	peer_up(5, 2);
	for (size_t i = 0; i < 5; i++)
		ipam_set_members(net.nodes[i].ipam, 5, net.now);
	ipams_run(&net, 40000);
	ATF_CHECK_EQ(1, ipams_warnings(&net, 0, CAUSE_IPAM_SPLIT_BRAIN));
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].nports = 0;
		ipams_run(&net, 40000);
		ATF_CHECK_EQ(
		    0, ipams_warnings(&net, i, CAUSE_IPAM_SPLIT_BRAIN));
		ATF_CHECK_EQ(i == 1, ipams_agree(&net));
	}
	ATF_CHECK(ipams_allocate(&net, 0, "x") > A(2));
	ipams_free(&net);
}

/* Their meshes may have been joined by mistake, and will be separated again. */
TEST(plain_hosts_without_pods_keep_their_ring)
{
	peer_up(5, 2);
	net.nodes[0].nports = net.nodes[1].nports = 0;
	ipams_run(&net, 60000);
	ATF_CHECK_EQ(1, ipams_warnings(&net, 0, CAUSE_IPAM_SPLIT_BRAIN));
	ipams_free(&net);
}

TEST(losing_half_warns_of_split_brain)
{
	peer_up(4, 2);
	for (size_t i = 0; i < 4; i++)
		ATF_CHECK_EQ(
		    i >= 2, ipams_warnings(&net, i, CAUSE_IPAM_SPLIT_BRAIN));
	ipams_free(&net);
}

TEST(warning_ends_five_minutes_after_the_other_ring_was_last_sent)
{
	peer_up(5, 2);
	net.now += 240000;
	ATF_CHECK_EQ(1, ipams_warnings(&net, 0, CAUSE_IPAM_SPLIT_BRAIN));
	net.now += 60000;
	ATF_CHECK_EQ(0, ipams_warnings(&net, 0, CAUSE_IPAM_SPLIT_BRAIN));
	ipams_free(&net);
}
