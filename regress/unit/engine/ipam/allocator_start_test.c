/* A host starts with an old or damaged state file, or its disk is full. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/fakes/ipams.h"
#include "regress/lib/test.h"
#include "weaved/engine/ipam/messages.h"

#define A(n) (UINT32_C(0x0a200000) + (n)) /* 10.32.0.n */

static struct ipams net;

/* Host 1 gives its first address to host 2, and is then rolled back. */
static void
roll_back(void)
{
	struct ipam_node *node = &net.nodes[0];
	uint8_t *disk;
	size_t len;

	ipams_start_seeded(&net, 2);
	ATF_REQUIRE((disk = malloc(len = node->disk_len)) != NULL);
	memcpy(disk, node->disk, len);
	ATF_REQUIRE(ipams_claim(&net, 1, "x", A(1)));
	ipams_kill(&net, 0);
	free(node->disk);
	node->disk = disk;
	node->disk_len = len;
	node->conf.listen = 20000;
	node->group = 1;
	ipams_start(&net, 0);
}

TEST(rolled_back_host_waits_for_ring)
{
	roll_back();
	ipam_allocate(net.nodes[0].ipam, 1, IPAM_POD, "y", (struct subnet){0},
	    net.now + 30000, net.now);
	ipam_claim(net.nodes[0].ipam, 2, IPAM_POD, "z", A(1), 24,
	    net.now + 30000, net.now);
	ipams_run(&net, 8000);
	net.nodes[0].group = 0;
	ipams_gossip(&net, 1);
	ATF_REQUIRE(ipams_wait(&net, 0, 1));
	ATF_CHECK_EQ(A(2), net.nodes[0].answers[1].answer.addr);
	ATF_CHECK(!ipams_wait(&net, 0, 2));
	ipams_free(&net);
}

/* An old ring with higher versions would take gifts back from their owners. */
TEST(old_ring_takes_no_donation_back)
{
	struct ipam_state state;
	const uint8_t *data;
	size_t len;

	roll_back();
	ipams_plug(&net, 0, "weave/eth0/a", A(9));
	ipams_run(&net, 15000);
	ATF_CHECK_EQ(1, ipams_status(&net, 0).active);
	data = ipam_gossip(net.nodes[0].ipam, &len);
	ATF_REQUIRE(ipam_state_decode(&state, data, len) == NULL);
	ATF_CHECK_EQ(0, state.ring.entries[0].version);
	ipam_state_free(&state);
	ipams_free(&net);
}

TEST(lone_host_waits_only_if_it_had_peers)
{
	uint64_t begun;

	roll_back();
	begun = net.now;
	ATF_CHECK(ipams_allocate(&net, 0, "y") != 0);
	ATF_CHECK(net.now - begun <= 21000);
	ipams_free(&net);

	/* A host that never had a peer does not wait. */
	ipams_start_seeded(&net, 1);
	ipams_kill(&net, 0);
	net.nodes[0].conf.listen = 20000;
	ipams_start(&net, 0);
	begun = net.now;
	ATF_CHECK(ipams_allocate(&net, 0, "y") != 0);
	ATF_CHECK_EQ(begun, net.now);
	ipams_free(&net);
}

TEST(restored_host_waits_until_others_are_removed)
{
	struct ipam_node *node = &net.nodes[0];
	char name[PEER_ID_STRLEN];

	roll_back();
	ipams_kill(&net, 0);
	node->conf.restored = node->conf.had_peers = true;
	ipams_start(&net, 0);
	ipams_run(&net, 600000);
	ATF_CHECK_EQ(1, ipams_warnings(&net, 0, CAUSE_IPAM_RESTORED));
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "y"));
	ipams_kill(&net, 1);
	ipam_rmpeer(node->ipam, 9,
	    peer_id_format(net.nodes[1].conf.peer_id, name), net.now);
	ATF_REQUIRE(ipams_wait(&net, 0, 9));
	ipam_set_remembers(node->ipam, true);
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "y"));
	ipam_set_remembers(node->ipam, false);
	ATF_CHECK(ipams_allocate(&net, 0, "y") != 0);
	ipams_free(&net);
}

/* The file of the addresses is damaged, or that of the host's name. */
TEST(damaged_state_waits_for_peers)
{
	struct ipam_node *node = &net.nodes[0];

	for (int name = 0; name < 2; name++) {
		ipams_init(&net, 2, 1);
		node->conf.count = 1;
		ipams_start_all(&net);
		ATF_REQUIRE(ipams_claim(&net, 0, "x", A(2)));
		ATF_REQUIRE(ipams_claim(&net, 1, "y", A(1)));
		ipams_kill(&net, 0);
		if (name)
			node->conf.peer_id += 0x100;
		else
			node->disk[60] ^= 1;
		node->conf.had_peers = true;
		node->group = 1;
		for (int start = 0; start < 2; start++) {
			ipams_kill(&net, 0);
			ipams_start(&net, 0);
			ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "z"));
			ATF_CHECK_EQ(
			    CAUSE_IPAM_LOST, ipams_refusal(&net)->cause);
			ATF_CHECK_EQ(
			    1, ipams_warnings(&net, 0, CAUSE_IPAM_LOST));
			/* The parent has set the file aside. */
			node->disk_len = 0;
			node->conf.damaged = true;
		}
		node->group = 0;
		ipams_run(&net, 40000);
		ATF_CHECK_EQ(0, ipams_warnings(&net, 0, CAUSE_IPAM_LOST));
		ATF_CHECK(!ipams_claim(&net, 0, "z", A(1)));
		ATF_CHECK(name || ipams_allocate(&net, 0, "z") != 0);
		ipams_free(&net);
	}
}

/* A host that cannot save denies requests at once, so that others are asked. */
TEST(donor_that_cannot_save_denies_at_once)
{
	uint64_t begun;

	ipams_start_seeded(&net, 2);
	net.nodes[0].disk_full = true;
	begun = net.now;
	for (uint32_t i = 1; i < 3; i++)
		ATF_CHECK(!ipams_claim(&net, 1, "x", A(i)));
	ATF_CHECK_EQ(begun, net.now);
	ATF_CHECK_EQ(1, ipams_counter(&net, 0, "ipam.donations"));
	ipams_free(&net);
}

/* Host 1 has all addresses. Returns why host 2 gets none of them. */
static enum cause
refusal_by_peer(void)
{
	ipam_allocate(net.nodes[1].ipam, 1, IPAM_POD, "y", (struct subnet){0},
	    net.now + 12345, net.now);
	ATF_REQUIRE(!ipams_wait(&net, 1, 1));
	return ipams_refusal(&net)->cause;
}

TEST(peer_with_a_full_disk_is_named_instead_of_a_full_range)
{
	char text[CAUSE_TEXT_MAX];

	ipams_init(&net, 2, 1);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].conf.init = IPAM_INIT_SEED;
		net.nodes[i].conf.nseeds = 1;
		net.nodes[i].conf.seeds[0] = net.nodes[0].conf.peer_id;
	}
	ipams_start_all(&net);
	ATF_REQUIRE(ipams_allocate(&net, 0, "x") != 0);
	net.nodes[0].disk_full = true;
	/* The first request finds the full disk, and the second knows of it. */
	ATF_CHECK_EQ(CAUSE_IPAM_PEER_DISK, refusal_by_peer());
	ATF_CHECK_EQ(CAUSE_IPAM_PEER_DISK, refusal_by_peer());
	ATF_CHECK_MATCH("host1", reason_text(ipams_refusal(&net), text));
	net.nodes[0].disk_full = false;
	ATF_CHECK(ipams_allocate(&net, 1, "y") != 0);
	ipams_free(&net);
}

TEST(refused_host_gives_no_address)
{
	roll_back();
	ipam_set_refused(net.nodes[0].ipam, true);
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "y"));
	ATF_CHECK_EQ(CAUSE_IPAM_SHUT_OUT, ipams_refusal(&net)->cause);
	ATF_CHECK_EQ(1, ipams_warnings(&net, 0, CAUSE_IPAM_SHUT_OUT));
	net.nodes[0].group = 0;
	ipams_gossip(&net, 1);
	ATF_CHECK_EQ(A(2), ipams_allocate(&net, 0, "y"));
	ATF_CHECK_EQ(0, ipams_warnings(&net, 0, CAUSE_IPAM_SHUT_OUT));
	ipams_free(&net);
}

/* The node that asks in ask_for(). */
static size_t asker = 1;

/* Asks host 1 for addresses. Returns host 1's number of donations. */
static uint64_t
ask_for(uint32_t start, uint32_t end)
{
	const struct ipam_unicast request = {
	    .kind = IPAM_SPACE_REQUEST, .range = {start, end}};
	struct gob_encoder enc;

	gob_encode_init(&enc, 1024);
	ipam_unicast_encode(&enc, &request);
	ipam_receive_unicast(net.nodes[0].ipam, net.nodes[asker].conf.peer_id,
	    enc.data, enc.len, net.now);
	gob_encode_free(&enc);
	return ipams_counter(&net, 0, "ipam.donations");
}

TEST(no_donation_from_old_ring)
{
	roll_back();
	/* A denial would make the claim of a single address fail. */
	ATF_CHECK_EQ(0, ask_for(A(1), A(2)));
	ATF_CHECK_EQ(0, ipams_counter(&net, 0, "ipam.denials_sent"));
	ATF_CHECK_EQ(0, ask_for(A(1), A(100)));
	ATF_CHECK_EQ(1, ipams_counter(&net, 0, "ipam.denials_sent"));
	net.nodes[0].group = 0;
	ipams_gossip(&net, 1);
	ipams_converge(&net);
	ATF_CHECK_EQ(1, ask_for(A(1), A(100)));
	ipams_free(&net);
}

TEST(no_donation_during_rmpeer)
{
	ipams_start_seeded(&net, 2);
	ipams_kill(&net, 1);
	ipam_rmpeer(net.nodes[0].ipam, 1, "0a:00:00:00:00:02", net.now);
	ATF_CHECK_EQ(0, ask_for(A(1), A(100)));
	ATF_REQUIRE(ipams_wait(&net, 0, 1));
	ATF_CHECK_EQ(1, ask_for(A(1), A(100)));
	ipams_free(&net);
}

/* Host 1 has a foreign port, so it must scan its ports before it donates. */
static void
start_with_foreign_port(void)
{
	ipams_start_seeded(&net, 3);
	ipams_plug(&net, 0, "port:lxc", A(120));
	ipam_foreign_ports_changed(net.nodes[0].ipam, net.now);
	ipams_converge(&net);
}

TEST(only_late_repetition_is_answered_without_the_scan)
{
	start_with_foreign_port();
	ATF_CHECK_EQ(0, ask_for(A(1), A(100)));
	net.now += IPAM_TICK_MS / 2 - 1;
	ATF_CHECK_EQ(0, ask_for(A(1), A(100)));
	net.now++;
	ATF_CHECK_EQ(0, ask_for(A(2), A(100)));
	ATF_CHECK_EQ(0, ask_for(A(1), A(99)));
	asker = 2;
	ATF_CHECK_EQ(0, ask_for(A(1), A(100)));
	asker = 1;
	ATF_CHECK_EQ(1, ask_for(A(1), A(100)));
	ipams_free(&net);
}

TEST(at_most_64_requests_wait_for_the_scan)
{
	start_with_foreign_port();
	for (uint32_t i = 1; i <= 64; i++)
		ATF_REQUIRE_EQ(0, ask_for(A(i), A(100)));
	ATF_CHECK_EQ(1, ask_for(A(65), A(100)));
	ipams_free(&net);
}

/* Restarts host 1 without its peers, and with a damaged file. */
static void
restart_damaged(void)
{
	ipams_kill(&net, 0);
	net.nodes[0].disk[60] ^= 1;
	net.nodes[0].group = 1;
	ipams_start(&net, 0);
}

TEST(damaged_ring_is_lost_only_if_other_seeds_share_it)
{
	for (size_t seeds = 1; seeds <= 2; seeds++) {
		ipams_start_seeded(&net, seeds);
		restart_damaged();
		ATF_CHECK_EQ(
		    seeds - 1, ipams_warnings(&net, 0, CAUSE_IPAM_LOST));
		/* The size of the cluster does not override the seeds. */
		ipam_set_members(net.nodes[0].ipam, 1, net.now);
		ATF_CHECK_EQ(seeds == 1, ipams_allocate(&net, 0, "x") != 0);
		ipams_free(&net);
	}
}

TEST(only_node_of_a_cluster_replaces_its_lost_ring)
{
	ipams_init(&net, 1, 1);
	net.nodes[0].conf.had_peers = true;
	ipams_start_all(&net);
	ATF_REQUIRE(ipams_allocate(&net, 0, "x") != 0);
	restart_damaged();
	ipam_set_members(net.nodes[0].ipam, 2, net.now);
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "y"));
	ipam_set_members(net.nodes[0].ipam, 1, net.now);
	ATF_CHECK(ipams_allocate(&net, 0, "y") != 0);
	ipams_free(&net);
}

/* The host has free addresses, but may not use them yet. */
TEST(failed_allocation_is_reported_while_the_ring_is_awaited)
{
	roll_back();
	ipam_allocate(net.nodes[0].ipam, 1, IPAM_POD, "y", (struct subnet){0},
	    net.now + 2000, net.now);
	ATF_REQUIRE(!ipams_wait(&net, 0, 1));
	ATF_CHECK_EQ(1, ipams_warnings(&net, 0, CAUSE_NO_ADDRESS));
	ipams_run(&net, 20000);
	ATF_CHECK_EQ(0, ipams_warnings(&net, 0, CAUSE_NO_ADDRESS));
	ipams_free(&net);
}
