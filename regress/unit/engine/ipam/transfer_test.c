/* rmpeer and reset with full disks, absent peers and several operators. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/fakes/ipams.h"
#include "regress/lib/test.h"

#define A(n) (UINT32_C(0x0a200000) + (n)) /* 10.32.0.n */

static struct ipams net;

static bool
reset(size_t i)
{
	ipam_reset(net.nodes[i].ipam, 1, net.now);
	return ipams_wait(&net, i, 1);
}

static bool
rmpeer(size_t i, const char *peer)
{
	ipam_rmpeer(net.nodes[i].ipam, 1, peer, net.now);
	return ipams_wait(&net, i, 1);
}

static const struct ipam_answer *
answer(size_t i)
{
	return &net.nodes[i].answers[1].answer;
}

TEST(full_disk_refuses_reset_and_rmpeer)
{
	ipams_start_seeded(&net, 3);
	ipams_pod(&net, 0, "weave/eth0/a");
	ipams_kill(&net, 2);
	net.nodes[0].disk_full = true;
	ATF_CHECK(!reset(0));
	ATF_CHECK_EQ(CAUSE_IPAM_DISK, ipams_refusal(&net)->cause);
	ATF_CHECK(!rmpeer(0, "host3"));
	net.nodes[0].disk_full = false;
	ipams_run(&net, 60000);
	ATF_CHECK_EQ(128, ipams_owned(&net, 1, 0));
	ATF_CHECK_EQ(0, net.nodes[0].removed);
	ATF_CHECK_EQ(A(2), ipams_allocate(&net, 0, "b"));
	ipams_free(&net);
}

/* The client goes away while the new ring is being written. */
TEST(transfer_survives_cancelled_client)
{
	ipams_start_seeded(&net, 2);
	ipam_reset(net.nodes[0].ipam, 1, net.now);
	while (net.nodes[0].write == NULL)
		ATF_REQUIRE(ipams_deliver(&net));
	ipam_cancel(net.nodes[0].ipam, 1, net.now);
	ipams_run(&net, 60000);
	ipams_kill(&net, 0);
	ipams_start(&net, 0);
	ipams_run(&net, 60000);
	ATF_CHECK_EQ(128, ipams_owned(&net, 1, 0));
	ipams_free(&net);
}

static bool
drop_to_second(const struct ipams_message *message)
{
	return message->to == net.nodes[1].conf.peer_id;
}

/* The second host seems to be there, but nothing arrives. */
TEST(silent_successor_confirms_nothing)
{
	ipams_start_seeded(&net, 3);
	net.drop = drop_to_second;
	ATF_REQUIRE(reset(0));
	ATF_CHECK_EQ(192, ipams_owned(&net, 2, 2));
	ATF_REQUIRE(reset(2));
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, answer(2)->peer);
	ATF_CHECK_EQ(192, answer(2)->count);
	ipams_free(&net);
}

/* The heir is cut off after it has answered the first time. */
TEST(unconfirmed_transfer_is_reported)
{
	ipams_start_seeded(&net, 2);
	ipam_reset(net.nodes[0].ipam, 1, net.now);
	while (net.nodes[0].write == NULL)
		ATF_REQUIRE(ipams_deliver(&net));
	net.drop = drop_to_second;
	ipams_write(&net, 0);
	net.nodes[1].group = 1;
	ATF_REQUIRE(ipams_wait(&net, 0, 1));
	ATF_CHECK_EQ(PEER_ID_UNKNOWN, answer(0)->peer);
	ATF_CHECK_EQ(128, answer(0)->count);
	ipams_free(&net);
}

/* The dead host has given addresses to a host that has not told us yet. */
TEST(takeover_respects_unseen_donation)
{
	ipams_start_seeded(&net, 3);
	net.nodes[0].group = 1;
	ATF_REQUIRE(ipams_claim(&net, 1, "x", A(192)));
	ipams_kill(&net, 2);
	net.nodes[0].group = 0;
	ATF_REQUIRE(rmpeer(0, "host3"));
	ATF_CHECK_EQ(63, answer(0)->count);
	ATF_CHECK_EQ(0, ipams_conflicts(&net, 1, NULL));
	ipams_free(&net);
}

/* Three hosts run rmpeer at once, and each wants an address of the dead one. */
TEST(concurrent_rmpeer_causes_no_duplicate)
{
	const struct subnet last = {A(192), 26};

	for (uint64_t seed = 1; seed <= 30; seed++) {
		uint32_t got[3];

		ipams_start_seeded(&net, 4);
		net.seed = seed;
		ipams_kill(&net, 3);
		for (size_t i = 0; i < 3; i++) {
			ipam_rmpeer(net.nodes[i].ipam, 1, "host4", net.now);
			ipam_allocate(net.nodes[i].ipam, 2, IPAM_POD, "x", last,
			    net.now + 60000, net.now);
		}
		for (size_t i = 0; i < 3; i++) {
			ATF_REQUIRE(ipams_wait(&net, i, 1));
			ATF_REQUIRE(ipams_wait(&net, i, 2));
			got[i] = net.nodes[i].answers[2].answer.addr;
			ATF_CHECK_EQ(
			    net.nodes[3].conf.peer_id, net.nodes[i].removed);
		}
		ATF_CHECK_MSG(
		    got[0] != got[1] && got[1] != got[2] && got[0] != got[2],
		    "seed %llu", (unsigned long long)seed);
		ATF_CHECK(ipams_agree(&net));
		ipams_free(&net);
	}
}

/* Hosts that did not hear each other agree before they assign anything. */
TEST(conflicting_takeovers_are_resolved_first)
{
	ipams_start_seeded(&net, 4);
	ipams_kill(&net, 3);
	for (unsigned i = 0; i < 3; i++)
		net.nodes[i].group = i;
	for (size_t i = 0; i < 3; i++)
		ATF_REQUIRE(rmpeer(i, "host4"));
	net.nodes[1].group = net.nodes[2].group = 0;
	ipams_run(&net, 40000);
	for (size_t i = 0; i < 3; i++)
		ATF_CHECK_EQ(128, ipams_owned(&net, i, 2));
	ipams_free(&net);
}

/* A host was installed again, with its old nickname and a new name. */
TEST(reused_nickname_selects_dead_peer)
{
	ipams_start_seeded(&net, 4);
	ipam_set_nickname(net.nodes[1].ipam, "host3", net.now);
	ipam_set_nickname(net.nodes[3].ipam, "host3", net.now);
	for (size_t i = 1; i < 4; i++) {
		ipams_converge(&net);
		ipams_gossip(&net, i);
	}
	ipams_converge(&net);
	ipams_kill(&net, 2);
	net.nodes[3].group = 1;
	ATF_CHECK(!rmpeer(0, "host3"));
	ATF_CHECK_EQ(CAUSE_IPAM_NICKNAME, ipams_refusal(&net)->cause);
	net.nodes[3].group = 0;
	ATF_CHECK(rmpeer(0, "host3"));
	ATF_CHECK_EQ(net.nodes[2].conf.peer_id, answer(0)->peer);
	ipams_free(&net);
}

/* A host returns after rmpeer, and a pod has the address of its bridge. */
TEST(removed_host_cannot_reuse_bridge_address)
{
	for (size_t pods = 0; pods < 2; pods++) {
		ipams_start_seeded(&net, 2);
		ATF_REQUIRE_EQ(A(128), ipams_pod(&net, 1, CTL_EXPOSE_ID));
		if (pods > 0)
			ipams_pod(&net, 1, "weave/eth0/a");
		ipams_kill(&net, 1);
		ATF_REQUIRE(rmpeer(0, "host2"));
		ATF_REQUIRE(ipams_claim(&net, 0, "x", A(128)));
		ipams_start(&net, 1);
		ipams_run(&net, 30000);
		ATF_CHECK_EQ(pods > 0 ? 0 : A(128), net.nodes[1].hidden);
		ipams_free(&net);
	}
}

TEST(reset_cancelled_before_the_peer_answers_gives_nothing_away)
{
	ipams_start_seeded(&net, 2);
	net.drop = drop_to_second;
	ipam_reset(net.nodes[0].ipam, 1, net.now);
	ipam_cancel(net.nodes[0].ipam, 1, net.now);
	ipams_run(&net, 60000);
	ATF_CHECK_EQ(128, ipams_owned(&net, 0, 0));
	ATF_CHECK_EQ(A(1), ipams_allocate(&net, 0, "x"));
	ipams_free(&net);
}

TEST(successor_that_keeps_an_old_ring_is_asked_three_more_times)
{
	const uint8_t *old;
	size_t len, asked = 0;

	ipams_start_seeded(&net, 2);
	ipam_reset(net.nodes[0].ipam, 1, net.now);
	while (net.nodes[0].write == NULL)
		ATF_REQUIRE(ipams_deliver(&net));
	ipams_write(&net, 0);
	old = ipam_gossip(net.nodes[1].ipam, &len);
	for (int i = 0; i < 10; i++) {
		uint8_t update[1024] = {1}; /* the kind "ring update" */
		size_t before = net.nmessages;

		ATF_REQUIRE(len < sizeof(update));
		memcpy(update + 1, old, len);
		ipam_receive_unicast(net.nodes[0].ipam,
		    net.nodes[1].conf.peer_id, update, len + 1, net.now);
		asked += net.nmessages > before;
	}
	ATF_CHECK_EQ_MSG(3, asked, "%zu", asked);
	ipams_free(&net);
}
