/* IPAM allocators of several nodes: election, donation, claims and restarts. */
#include <sys/param.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "regress/lib/causes.h"
#include "regress/lib/fakes/ipams.h"
#include "regress/lib/test.h"
#include "weaved/engine/ipam/messages.h"

#define A(n) (UINT32_C(0x0a200000) + (n)) /* 10.32.0.n */

static struct ipams net;
static unsigned logged; /* number of log lines that keep_count() found */

/* Counts the log lines that contain the string arg. */
static void
keep_count(void *arg, enum log_level level, const char *line)
{
	logged += strstr(line, arg) != NULL;
}

static void
start(size_t n)
{
	ipams_init(&net, n, 1);
	ipams_start_all(&net);
}

TEST(single_host_allocates_and_releases)
{
	start(1);
	ATF_CHECK_EQ(CTL_IPAM_IDLE, ipams_status(&net, 0).state);
	ATF_CHECK_EQ(A(1), ipams_allocate(&net, 0, "x"));
	ATF_CHECK_EQ(A(1), ipams_allocate(&net, 0, "x"));
	ATF_CHECK_EQ(A(2), ipams_allocate(&net, 0, "y"));
	ATF_CHECK_EQ(CTL_IPAM_READY, ipams_status(&net, 0).state);
	ATF_CHECK_EQ(256, ipams_status(&net, 0).owned);
	ATF_CHECK_EQ(2, ipams_status(&net, 0).active);
	ATF_CHECK(ipams_release(&net, 0, "x"));
	ATF_CHECK(!ipams_release(&net, 0, "x"));
	ATF_CHECK_EQ(CAUSE_ADDRESS_NONE, ipams_refusal(&net)->cause);
	ATF_CHECK_EQ(A(3), ipams_allocate(&net, 0, "z"));
	ATF_CHECK_EQ(A(1), ipams_allocate(&net, 0, "x"));
	ipams_free(&net);
}

#define CONTAINER \
	"00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"

static uint32_t
allocate_by_hand(const char *id)
{
	struct ipam_node *node = &net.nodes[0];

	ipam_allocate(node->ipam, 1, IPAM_BY_HAND, id, (struct subnet){0},
	    net.now + 1000, net.now);
	ipams_converge(&net);
	ATF_REQUIRE(ipams_answer(&net, 0, 1) != NULL);
	return ipams_answer(&net, 0, 1)->addr;
}

/*
 * If all six addresses are taken, the node reclaims those of containers that
 * have no port on the bridge. It keeps addresses that were allocated recently
 * or by hand, and those that belong to a port on the bridge.
 */
TEST(only_dead_containers_are_reclaimed)
{
	struct ipam_node *node = &net.nodes[0];

	ipams_init(&net, 1, 1);
	node->conf.range.len = node->conf.subnet.len = 29;
	ipams_start_all(&net);
	ATF_CHECK_EQ(A(1), ipams_allocate(&net, 0, "netns:1@boot"));
	ATF_CHECK_EQ(A(2), ipams_allocate(&net, 0, "netns:2@boot"));
	ATF_CHECK_EQ(A(3), ipams_allocate(&net, 0, "mine"));
	ATF_CHECK_EQ(A(4), allocate_by_hand(CONTAINER));
	ATF_CHECK_EQ(A(5), ipams_allocate(&net, 0, "weave/eth1/x"));
	ATF_CHECK_EQ(A(6), ipams_allocate(&net, 0, "port:veth0"));
	strlcpy(node->ports[0].id, "netns:1@boot", sizeof(node->ports[0].id));
	strlcpy(node->ports[1].id, "other", sizeof(node->ports[1].id));
	node->ports[1].addr = A(6);
	node->nports = 2;

	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "netns:3@boot"));
	ATF_CHECK_EQ(CAUSE_IPAM_FULL, ipams_refusal(&net)->cause);
	ATF_CHECK_STREQ("10.32.0.0/29", ipams_refusal(&net)->detail);
	ATF_CHECK_EQ(0, ipams_counter(&net, 0, "ipam.reclaimed"));
	ipams_run(&net, 300000);
	ATF_CHECK_EQ(2, ipams_counter(&net, 0, "ipam.reclaimed"));
	ATF_CHECK_EQ(A(2), ipams_allocate(&net, 0, "netns:3@boot"));
	ATF_CHECK_EQ(A(5), ipams_allocate(&net, 0, "netns:4@boot"));

	/*
	 * When the daemon restarts, a container that has no port on the bridge
	 * may still be in the middle of being attached, so its address is kept.
	 */
	ipams_kill(&net, 0);
	ipams_start(&net, 0);
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "netns:5@boot"));
	/*
	 * After a reboot, no container can still be in the middle of being
	 * attached, so now no address is kept for that reason.
	 */
	ipams_kill(&net, 0);
	node->conf.rebooted = true;
	node->nports = 0;
	ipams_start(&net, 0);
	ATF_CHECK_EQ(A(1), ipams_allocate(&net, 0, "netns:5@boot"));
	ATF_CHECK_EQ(4, ipams_counter(&net, 0, "ipam.reclaimed"));
	ATF_CHECK_EQ(A(4), ipams_allocate(&net, 0, CONTAINER));
	ATF_CHECK_EQ(A(3), ipams_allocate(&net, 0, "mine"));
	ipams_free(&net);
}

TEST(three_hosts_agree_on_ring)
{
	start(3);
	ATF_CHECK_EQ(A(1), ipams_allocate(&net, 0, "x"));
	ATF_CHECK(ipams_agree(&net));
	for (size_t i = 0; i < 3; i++)
		for (size_t j = 0; j < 3; j++)
			ATF_CHECK_EQ(
			    ipams_owned(&net, 0, j), ipams_owned(&net, i, j));
	/*
	 * Node 0 gets one half of the range. The other half is divided between
	 * nodes 1 and 2. But if one of them was not known yet at that time, the
	 * other one gets all of it. So check only the sum of what both own.
	 */
	ATF_CHECK_EQ(128, ipams_owned(&net, 0, 0));
	ATF_CHECK_EQ(128, ipams_owned(&net, 0, 1) + ipams_owned(&net, 0, 2));
	ipams_free(&net);
}

/* Of three nodes, one alone is no quorum, but two are. */
TEST(ring_needs_a_quorum)
{
	ipams_init(&net, 3, 1);
	ipams_start(&net, 0);
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "x"));
	ATF_CHECK_EQ(CAUSE_IPAM_CONSENSUS, ipams_refusal(&net)->cause);
	ATF_CHECK_STREQ("2\t1", details_of(ipams_refusal(&net)));
	ATF_CHECK_EQ(CTL_IPAM_ELECTING, ipams_status(&net, 0).state);
	ipams_start(&net, 1);
	ATF_CHECK(ipams_allocate(&net, 0, "x") != 0);
	/*
	 * The third node starts later. It owns no addresses until it needs one
	 * and another node gives it some.
	 */
	ipams_start(&net, 2);
	ipams_converge(&net);
	ATF_CHECK_EQ(0, ipams_owned(&net, 2, 2));
	ATF_CHECK(ipams_allocate(&net, 2, "y") != 0);
	ATF_CHECK(ipams_owned(&net, 2, 2) > 0);
	ATF_CHECK(ipams_agree(&net));
	ipams_free(&net);
}

/* Appends the row of a waiting request to arg, a string. */
static void
write_pending(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct ctl_ip_pending *row = data;
	char text[64];

	if (type != CTL_IP_PENDING)
		return;
	snprintf(
	    text, sizeof(text), "%.16s %x/%u;", row->id, row->addr, row->len);
	strlcat(arg, text, 128);
}

TEST(pending_requests_are_shown)
{
	char text[128] = "";
	struct ipam *ipam;

	ipams_init(&net, 3, 1);
	ipams_start(&net, 0);
	ipam = net.nodes[0].ipam;
	ipam_allocate(ipam, 1, IPAM_POD, "any", net.nodes[0].conf.subnet,
	    net.now + 60000, net.now);
	ipam_claim(
	    ipam, 2, IPAM_POD, "this", A(7), 24, net.now + 60000, net.now);
	ipam_show(ipam, CTL_SHOW_RING, write_pending, text, net.now);
	ATF_CHECK_STREQ("any 0/0;this a200007/24;", text);
	ipams_free(&net);
}

/*
 * If the number of nodes is not configured, the quorum is a majority of this
 * node and the peers that it dials.
 */
TEST(quorum_is_majority_of_targets)
{
	ipams_init(&net, 3, 1);
	for (size_t i = 0; i < 3; i++) {
		net.nodes[i].conf.count = 0;
		net.nodes[i].targets = 2;
	}
	ipams_start(&net, 0);
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "x"));
	ATF_CHECK_EQ(2, ipams_status(&net, 0).quorum);
	ipams_start(&net, 1);
	ATF_CHECK(ipams_allocate(&net, 0, "x") != 0);
	ipams_free(&net);
}

TEST(election_stops_waiting_for_deleted_nodes)
{
	ipams_init(&net, 1, 1);
	net.nodes[0].conf.count = 0;
	net.nodes[0].conf.nodes = 4;
	ipams_start(&net, 0);
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "x"));
	ipam_set_members(net.nodes[0].ipam, 9, net.now);
	ATF_CHECK_EQ(3, ipams_status(&net, 0).quorum);
	ipam_set_members(net.nodes[0].ipam, 2, net.now);
	ATF_CHECK_EQ(2, ipams_status(&net, 0).quorum);
	ipam_set_members(net.nodes[0].ipam, 1, net.now);
	ATF_CHECK(ipams_allocate(&net, 0, "x") != 0);
	ipams_free(&net);
}

TEST(seeded_hosts_need_no_contact)
{
	ipams_init(&net, 2, 1);
	for (size_t i = 0; i < 2; i++) {
		net.nodes[i].conf.init = IPAM_INIT_SEED;
		net.nodes[i].conf.nseeds = 2;
		net.nodes[i].conf.seeds[0] = net.nodes[1].conf.peer_id;
		net.nodes[i].conf.seeds[1] = net.nodes[0].conf.peer_id;
		net.nodes[i].group = (unsigned)i;
	}
	ipams_start_all(&net);
	ATF_CHECK_EQ(A(1), ipams_allocate(&net, 0, "x"));
	ATF_CHECK_EQ(A(128), ipams_allocate(&net, 1, "x"));
	net.nodes[1].group = 0;
	ipams_run(&net, 60000);
	ATF_CHECK(ipams_agree(&net));
	ATF_CHECK_EQ(0, ipams_conflicts(&net, 0, NULL));
	ipams_free(&net);
}

/*
 * An observer is a node that never creates the ring. If it needs an address,
 * the other nodes create the ring, and divide all addresses among themselves.
 */
TEST(observer_never_creates_ring)
{
	ipams_init(&net, 3, 1);
	net.nodes[2].conf.init = IPAM_INIT_OBSERVER;
	net.nodes[0].conf.count = net.nodes[1].conf.count = 2;
	ipams_start(&net, 2);
	ATF_CHECK_EQ(0, ipams_allocate(&net, 2, "x"));
	ATF_CHECK_EQ(CAUSE_IPAM_OBSERVER, ipams_refusal(&net)->cause);
	ATF_CHECK_EQ(CTL_IPAM_PRIMING, ipams_status(&net, 2).state);
	ipams_start(&net, 0);
	ipams_start(&net, 1);
	ipams_converge(&net);
	ATF_CHECK(ipams_allocate(&net, 2, "x") != 0);
	ATF_CHECK_EQ(256,
	    ipams_owned(&net, 0, 0) + ipams_owned(&net, 0, 1) +
		ipams_owned(&net, 0, 2));
	ATF_CHECK(ipams_owned(&net, 0, 2) < 128);
	ipams_free(&net);
}

/*
 * One node can allocate all 254 addresses, including those that other nodes
 * owned, but no more.
 */
TEST(one_host_can_use_whole_range)
{
	bool seen[256] = {false};
	char id[16];
	uint32_t addr;

	ipams_start_seeded(&net, 3);
	for (int i = 0; i < 254; i++) {
		snprintf(id, sizeof(id), "c%d", i);
		addr = ipams_allocate(&net, 1, id);
		ATF_REQUIRE_MSG(
		    addr != 0, "%d: cause %u", i, ipams_refusal(&net)->cause);
		ATF_REQUIRE(addr > A(0) && addr < A(255));
		ATF_REQUIRE(!seen[addr - A(0)]);
		seen[addr - A(0)] = true;
	}
	ATF_CHECK_EQ(0, ipams_allocate(&net, 1, "more"));
	ATF_CHECK(ipams_refusal(&net)->cause == CAUSE_IPAM_ASKED ||
	    ipams_refusal(&net)->cause == CAUSE_IPAM_FULL);
	ATF_CHECK(ipams_counter(&net, 0, "ipam.donations") > 0);
	ATF_CHECK(ipams_agree(&net));
	ipams_free(&net);
}

/*
 * A request that waits for a free address is answered when another client
 * releases one.
 */
TEST(waiting_request_gets_released_address)
{
	struct subnet small;
	uint32_t request;

	start(2);
	ATF_REQUIRE(subnet_parse("10.32.0.0/30", &small));
	for (request = 1; request <= 3; request++) {
		char id[8];

		snprintf(id, sizeof(id), "c%u", request);
		ipam_allocate(net.nodes[0].ipam, request, IPAM_POD, id, small,
		    net.now + 60000, net.now);
		ipams_converge(&net);
	}
	ATF_CHECK_EQ(A(1), ipams_answer(&net, 0, 1)->addr);
	ATF_CHECK_EQ(A(2), ipams_answer(&net, 0, 2)->addr);
	ATF_CHECK(ipams_answer(&net, 0, 3) == NULL);
	ATF_CHECK_EQ(CTL_IPAM_WAITING, ipams_status(&net, 0).state);
	ATF_CHECK(ipams_release(&net, 0, "c1"));
	ipams_converge(&net);
	ATF_CHECK_EQ(A(1), ipams_answer(&net, 0, 3)->addr);
	ipams_free(&net);
}

TEST(bad_subnet_or_id_is_refused)
{
	struct subnet subnet;

	start(1);
	ATF_REQUIRE(subnet_parse("10.33.0.0/24", &subnet));
	ipam_allocate(net.nodes[0].ipam, 1, IPAM_POD, "x", subnet,
	    net.now + 1000, net.now);
	ATF_REQUIRE(ipams_answer(&net, 0, 1) != NULL);
	ATF_CHECK_EQ(CAUSE_IPAM_SUBNET, net.nodes[0].answers[1].refusal.cause);
	ATF_CHECK_STREQ("10.33.0.0/24\t10.32.0.0/24\t30",
	    details_of(&net.nodes[0].answers[1].refusal));
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "two words"));
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, ""));
	ATF_CHECK_EQ(CAUSE_IPAM_ID, ipams_refusal(&net)->cause);
	ipams_free(&net);
}

/*
 * A change is saved to disk before the client gets its answer and before other
 * nodes learn of it.
 */
TEST(change_is_saved_before_it_is_known)
{
	struct subnet none = {0};

	start(1);
	ATF_CHECK(ipams_allocate(&net, 0, "first") != 0);
	ipam_allocate(net.nodes[0].ipam, 1, IPAM_POD, "x", none,
	    net.now + 60000, net.now);
	ATF_CHECK(ipams_answer(&net, 0, 1) == NULL);
	ATF_CHECK(net.nodes[0].write != NULL);
	ipams_write(&net, 0);
	ATF_CHECK_EQ(A(2), ipams_answer(&net, 0, 1)->addr);
	net.nodes[0].disk_full = true;
	log_init(keep_count, (void *)(uintptr_t)"cannot save");
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "y"));
	ATF_CHECK_EQ(CAUSE_IPAM_DISK, ipams_refusal(&net)->cause);
	ATF_CHECK_STREQ("No space left on device", ipams_refusal(&net)->detail);
	/* the node tries to save again, but logs the failure once */
	ipams_run(&net, 60000);
	ATF_CHECK_EQ(1, logged);
	ATF_CHECK(ipams_status(&net, 0).save_error[0] != '\0');
	ATF_CHECK_EQ(2, ipams_status(&net, 0).active);
	net.nodes[0].disk_full = false;
	ipams_run(&net, 10000);
	ATF_CHECK_EQ(A(3), ipams_allocate(&net, 0, "z"));
	ATF_CHECK_EQ('\0', ipams_status(&net, 0).save_error[0]);
	ipams_free(&net);
}

/*
 * Even if a donor is killed before its donation is saved, no address belongs to
 * both the donor and the receiver.
 */
TEST(killed_donor_leaves_no_double_owner)
{
	struct subnet none = {0};
	uint32_t given;

	ipams_init(&net, 2, 1);
	net.nodes[1].conf.init = IPAM_INIT_OBSERVER;
	net.nodes[0].conf.count = 1;
	ipams_start_all(&net);
	ATF_REQUIRE(ipams_allocate(&net, 0, "x") != 0);
	ipam_allocate(net.nodes[1].ipam, 1, IPAM_POD, "y", none,
	    net.now + 60000, net.now);
	/* Let the request arrive, but do not let node 0 save the donation. */
	while (net.nodes[0].write == NULL)
		ATF_REQUIRE(ipams_deliver(&net));
	while (ipams_deliver(&net))
		;
	ATF_CHECK(ipams_answer(&net, 1, 1) == NULL);
	ATF_CHECK_EQ(0, ipams_owned(&net, 1, 1));
	ipams_kill(&net, 0);
	ipams_start(&net, 0);
	ipams_run(&net, 10000);
	ATF_REQUIRE(ipams_answer(&net, 1, 1) != NULL);
	given = ipams_answer(&net, 1, 1)->addr;
	ATF_CHECK(given != 0);
	ATF_CHECK(ipams_allocate(&net, 0, "z") != given);
	ATF_CHECK(ipams_agree(&net));
	ipams_free(&net);
}

/*
 * A peer gives a part of its addresses to another peer. Then it restarts with
 * an older copy of its disk, on which it still owns that part. It must accept
 * that the other peer owns that part now.
 */
static void
old_disk(int pods)
{
	uint8_t *disk;
	size_t len;
	char id[8];

	ipams_start_seeded(&net, 2);
	ATF_REQUIRE(ipams_allocate(&net, 1, "x") != 0);
	ipams_run(&net, 10000);
	len = net.nodes[1].disk_len;
	ATF_REQUIRE((disk = malloc(len)) != NULL);
	memcpy(disk, net.nodes[1].disk, len);
	ATF_REQUIRE(ipams_claim(&net, 0, "y", A(220)));
	ipams_run(&net, 10000);
	ipams_kill(&net, 1);
	free(net.nodes[1].disk);
	net.nodes[1].disk = disk;
	net.nodes[1].disk_len = len;
	net.nodes[1].group = 1;
	ipams_start(&net, 1);
	while (pods-- > 0) {
		snprintf(id, sizeof(id), "p%d", pods);
		ATF_REQUIRE(ipams_allocate(&net, 1, id) != 0);
	}
	net.nodes[1].group = 0;
	ipams_run(&net, 60000);
	ATF_CHECK(ipams_agree(&net));
	ATF_CHECK(!ipams_claim(&net, 1, "z", A(220)));
	ipams_free(&net);
}

TEST(older_disk_yields_to_later_grant)
{
	for (int pods = 0; pods < 6; pods++)
		old_disk(pods);
}

/*
 * If the owner of a range gets a second claim before it has saved the result of
 * the first, both succeed.
 */
TEST(second_claim_succeeds_before_first_is_saved)
{
	ipams_start_seeded(&net, 2);
	ATF_REQUIRE(ipams_allocate(&net, 1, "x") != 0);
	ipams_run(&net, 10000);
	for (uint32_t i = 0; i < 2; i++)
		ipam_claim(net.nodes[0].ipam, i + 1, IPAM_POD, "y", A(200) + i,
		    24, net.now + 60000, net.now);
	while (ipams_deliver(&net))
		;
	/*
	 * Node 1 has donated the second address before it has saved that it
	 * donated the first.
	 */
	ATF_CHECK_EQ(2, ipams_counter(&net, 1, "ipam.donations"));
	ipams_run(&net, 10000);
	for (uint32_t i = 0; i < 2; i++) {
		ATF_REQUIRE(ipams_answer(&net, 0, i + 1) != NULL);
		ATF_CHECK_EQ(A(200) + i, ipams_answer(&net, 0, i + 1)->addr);
	}
	ipams_free(&net);
}

TEST(allocations_survive_restart)
{
	uint32_t x, y;

	start(2);
	x = ipams_allocate(&net, 0, "x");
	y = ipams_allocate(&net, 1, "y");
	ipams_kill(&net, 0);
	ipams_kill(&net, 1);
	ipams_start_all(&net);
	ATF_CHECK_EQ(CTL_IPAM_READY, ipams_status(&net, 0).state);
	ATF_CHECK_EQ(x, ipams_allocate(&net, 0, "x"));
	ATF_CHECK_EQ(y, ipams_allocate(&net, 1, "y"));
	ATF_CHECK_EQ(x + 1, ipams_allocate(&net, 0, "z"));
	ipams_free(&net);
}

/* A node that restarts during the election remembers what it has promised. */
TEST(election_promise_survives_restart)
{
	struct subnet none = {0};

	ipams_init(&net, 3, 1);
	net.nodes[2].group = 1;
	ipams_start(&net, 0);
	ipams_start(&net, 1);
	ipams_converge(&net);
	/* Node 0 learns the result of the election, but node 1 does not. */
	ipam_allocate(net.nodes[0].ipam, 1, IPAM_POD, "x", none,
	    net.now + 60000, net.now);
	while (ipams_status(&net, 0).state != CTL_IPAM_READY) {
		ATF_REQUIRE(ipams_deliver(&net) || net.nodes[0].write != NULL ||
		    net.nodes[1].write != NULL);
		ipams_write(&net, 0);
		ipams_write(&net, 1);
	}
	ipams_kill(&net, 0);
	ipams_kill(&net, 1);
	net.nodes[1].group = 1;
	ipams_start(&net, 1);
	ipams_start(&net, 2);
	ATF_CHECK(ipams_allocate(&net, 2, "y") != 0);
	ipams_start(&net, 0);
	net.nodes[0].group = 1;
	ipams_run(&net, 60000);
	ATF_CHECK_EQ(0, ipams_conflicts(&net, 0, NULL));
	ATF_CHECK_EQ(0, ipams_conflicts(&net, 2, NULL));
	ATF_CHECK(ipams_agree(&net));
	ipams_free(&net);
}

TEST(any_damaged_byte_is_detected)
{
	start(1);
	ATF_REQUIRE(ipams_allocate(&net, 0, "x") != 0);
	for (size_t i = 0; i < net.nodes[0].disk_len; i++) {
		ipams_kill(&net, 0);
		net.nodes[0].disk[i] ^= 1;
		ipams_start(&net, 0);
		ATF_REQUIRE_MSG(net.nodes[0].damaged != NULL, "byte %zu", i);
		ATF_REQUIRE_EQ(0, ipams_status(&net, 0).active);
		net.nodes[0].disk[i] ^= 1;
	}
	ipams_kill(&net, 0);
	net.nodes[0].disk_len--;
	ipams_start(&net, 0);
	ATF_CHECK(net.nodes[0].damaged != NULL);
	ipams_kill(&net, 0);
	net.nodes[0].disk_len++;
	ipams_start(&net, 0);
	ATF_CHECK(net.nodes[0].damaged == NULL);
	ATF_CHECK_EQ(1, ipams_status(&net, 0).active);
	ipams_free(&net);
}

/* If the node's name or the range has changed, the saved state is discarded. */
TEST(state_of_other_name_or_range_is_discarded)
{
	start(1);
	ATF_REQUIRE(ipams_allocate(&net, 0, "x") != 0);
	ipams_kill(&net, 0);
	net.nodes[0].conf.peer_id++;
	ipams_start(&net, 0);
	ATF_CHECK(net.nodes[0].damaged == NULL);
	ATF_CHECK_EQ(0, ipams_status(&net, 0).active);
	ipams_kill(&net, 0);
	net.nodes[0].conf.peer_id--;
	ATF_REQUIRE(subnet_parse("10.34.0.0/24", &net.nodes[0].conf.range));
	net.nodes[0].conf.subnet = net.nodes[0].conf.range;
	ipams_start(&net, 0);
	ATF_CHECK_EQ(CTL_IPAM_IDLE, ipams_status(&net, 0).state);
	ipams_free(&net);
}

TEST(claims_respect_owners)
{
	start(2);
	/*
	 * A claim can come before the ring exists. The claimed address can be
	 * in this node's half or in the other node's.
	 */
	ATF_CHECK(ipams_claim(&net, 0, "x", A(5)));
	ATF_CHECK(ipams_claim(&net, 0, "x", A(5)));
	ATF_CHECK(!ipams_claim(&net, 0, "y", A(5)));
	ATF_CHECK_EQ(CAUSE_ADDRESS_OWNED, ipams_refusal(&net)->cause);
	ATF_CHECK_STREQ("x", ipams_refusal(&net)->detail);
	ATF_CHECK(ipams_claim(&net, 0, "z", A(200)));
	ATF_CHECK_EQ(129, ipams_owned(&net, 1, 0));
	ATF_CHECK(ipams_claim(&net, 1, "w", A(210)));
	ATF_CHECK(!ipams_claim(&net, 0, "v", A(210)));
	ATF_CHECK_EQ(CAUSE_ADDRESS_USED_THERE, ipams_refusal(&net)->cause);
	ATF_CHECK_STREQ(
	    "0a:00:00:00:00:02(host2)", ipams_refusal(&net)->detail);
	/* Any node can claim an address outside IPAM's range. */
	ATF_CHECK(ipams_claim(&net, 0, "o", UINT32_C(0xc0a80001)));
	ATF_CHECK_EQ(A(1), ipams_allocate(&net, 0, "a"));
	ipams_kill(&net, 1);
	ATF_CHECK(!ipams_claim(&net, 0, "u", A(220)));
	ATF_CHECK_EQ(CAUSE_ADDRESS_UNREACHABLE, ipams_refusal(&net)->cause);
	ipams_free(&net);
}

TEST(cancelled_request_frees_address)
{
	struct subnet none = {0};

	start(1);
	ATF_REQUIRE(ipams_allocate(&net, 0, "x") != 0);
	ipam_allocate(net.nodes[0].ipam, 1, IPAM_POD, "y", none,
	    net.now + 60000, net.now);
	ipam_cancel(net.nodes[0].ipam, 1, net.now);
	ipams_converge(&net);
	ATF_CHECK(ipams_answer(&net, 0, 1) == NULL);
	ATF_CHECK_EQ(1, ipams_status(&net, 0).active);
	ATF_CHECK_EQ(A(2), ipams_allocate(&net, 0, "z"));
	ipams_free(&net);
}

TEST(cancelling_all_requests_frees_only_undelivered_addresses)
{
	struct subnet none = {0};

	start(1);
	ATF_REQUIRE(ipams_allocate(&net, 0, "x") != 0);
	ipam_allocate(net.nodes[0].ipam, 1, IPAM_POD, "y", none,
	    net.now + 60000, net.now);
	ipam_allocate(net.nodes[0].ipam, 2, IPAM_POD, "x", none,
	    net.now + 60000, net.now);
	ipam_cancel_all(net.nodes[0].ipam, net.now);
	ipams_converge(&net);
	ATF_CHECK(ipams_answer(&net, 0, 1) == NULL);
	ATF_CHECK_EQ(1, ipams_status(&net, 0).active);
	ATF_CHECK_EQ(A(2), ipams_allocate(&net, 0, "z"));
	ipams_free(&net);
}

/*
 * A container runtime may repeat a request before the first one is answered. If
 * one of the two is cancelled, the other still gets the address.
 */
TEST(repeated_request_survives_cancelled_one)
{
	struct ipam_node *node = &net.nodes[0];
	struct subnet none = {0};

	start(1);
	ATF_REQUIRE(ipams_allocate(&net, 0, "x") != 0);
	ipam_allocate(
	    node->ipam, 1, IPAM_POD, "y", none, net.now + 1000, net.now);
	ipam_allocate(
	    node->ipam, 2, IPAM_POD, "y", none, net.now + 60000, net.now);
	ipam_cancel(node->ipam, 1, net.now);
	ipams_converge(&net);
	ATF_REQUIRE(ipams_answer(&net, 0, 2) != NULL);
	ATF_CHECK_EQ(A(2), ipams_answer(&net, 0, 2)->addr);
	ATF_CHECK_EQ(A(3), ipams_allocate(&net, 0, "z"));
	/*
	 * If one of two requests times out, the other still gets its address.
	 */
	ipam_claim(
	    node->ipam, 3, IPAM_POD, "w", A(9), 24, net.now + 1000, net.now);
	ipam_claim(
	    node->ipam, 4, IPAM_POD, "w", A(9), 24, net.now + 60000, net.now);
	net.now += 1000;
	ipam_tick(node->ipam, net.now);
	ATF_CHECK(node->answers[3].refusal.cause != CAUSE_NONE);
	ipams_converge(&net);
	ATF_REQUIRE(ipams_answer(&net, 0, 4) != NULL);
	ATF_CHECK_EQ(A(9), ipams_answer(&net, 0, 4)->addr);
	ATF_CHECK(!ipams_claim(&net, 0, "v", A(9)));
	/* If both requests are cancelled, the address is free. */
	ipam_allocate(
	    node->ipam, 5, IPAM_POD, "u", none, net.now + 60000, net.now);
	ipam_allocate(
	    node->ipam, 6, IPAM_POD, "u", none, net.now + 60000, net.now);
	ipam_cancel(node->ipam, 5, net.now);
	ipam_cancel(node->ipam, 6, net.now);
	ipams_converge(&net);
	ATF_CHECK_EQ(A(4), ipams_allocate(&net, 0, "t"));
	ipams_free(&net);
}

/*
 * A request is answered only when its address has been saved to disk. If the
 * address is released before that, the request fails.
 */
TEST(release_before_save_fails_request)
{
	struct ipam_node *node = &net.nodes[0];
	struct subnet none = {0};

	start(2);
	ATF_REQUIRE(ipams_allocate(&net, 0, "x") != 0);
	ipam_allocate(
	    node->ipam, 1, IPAM_POD, "y", none, net.now + 60000, net.now);
	ipam_release(node->ipam, 2, IPAM_POD, "y", 0, net.now);
	ipam_allocate(
	    node->ipam, 3, IPAM_POD, "z", none, net.now + 60000, net.now);
	ipams_converge(&net);
	ATF_CHECK_EQ(CAUSE_ADDRESS_RELEASED, node->answers[1].refusal.cause);
	ATF_CHECK_EQ(1, ipams_answer(&net, 0, 2)->count);
	ATF_CHECK_EQ(A(3), ipams_answer(&net, 0, 3)->addr);
	ipam_reset(node->ipam, 5, net.now);
	while (ipams_deliver(&net))
		;
	ipam_allocate(
	    node->ipam, 4, IPAM_POD, "w", none, net.now + 60000, net.now);
	ipams_run(&net, 10000);
	ATF_CHECK_EQ(CAUSE_NONE, node->answers[5].refusal.cause);
	ATF_CHECK_EQ(CAUSE_ADDRESS_RESET, node->answers[4].refusal.cause);
	ipams_free(&net);
}

/* Only the owner of an address can deny a claim. */
TEST(only_owner_can_deny_claim)
{
	struct ipam_unicast denial = {
	    .kind = IPAM_SPACE_DENIED, .range = {A(0), A(256)}};
	struct gob_encoder enc;

	ipams_start_seeded(&net, 3);
	gob_encode_init(&enc, 4096);
	ipam_unicast_encode(&enc, &denial);
	ATF_REQUIRE(!enc.failed);
	/*
	 * Node 2 owns the address. The denial comes from node 1 and must be
	 * ignored.
	 */
	ipam_claim(net.nodes[0].ipam, 1, IPAM_POD, "x", A(200), 24,
	    net.now + 60000, net.now);
	ipam_receive_unicast(net.nodes[0].ipam, net.nodes[1].conf.peer_id,
	    enc.data, enc.len, net.now);
	gob_encode_free(&enc);
	ipams_converge(&net);
	ATF_REQUIRE(ipams_answer(&net, 0, 1) != NULL);
	ATF_CHECK_EQ(CAUSE_NONE, net.nodes[0].answers[1].refusal.cause);
	ATF_CHECK_EQ(A(200), ipams_answer(&net, 0, 1)->addr);
	ipams_free(&net);
}

/* Several containers may share an address outside the range. */
TEST(release_fails_only_the_unsaved_claim_of_its_owner)
{
	struct ipam_node *node = &net.nodes[0];
	const uint32_t shared = 0x0a630001;

	ipams_start_seeded(&net, 1);
	ipams_run(&net, 5000);
	ipam_claim(
	    node->ipam, 1, IPAM_POD, "a", shared, 24, UINT64_MAX, net.now);
	ipam_claim(
	    node->ipam, 2, IPAM_POD, "b", shared, 24, UINT64_MAX, net.now);
	ipam_release(node->ipam, 3, IPAM_POD, "a", 0, net.now);
	ATF_CHECK(ipams_wait(&net, 0, 2));
	ATF_CHECK_EQ(CAUSE_ADDRESS_RELEASED, node->answers[1].refusal.cause);
	ipams_free(&net);
}

TEST(claim_needs_an_owner)
{
	ipams_start_seeded(&net, 1);
	ipams_run(&net, 5000);
	ATF_CHECK(!ipams_claim(&net, 0, "", 0x0a200001));
	ATF_CHECK(ipams_claim(&net, 0, "a", 0x0a200001));
	ipams_free(&net);
}

TEST(result_without_a_save_changes_nothing)
{
	uint32_t addr;

	ipams_start_seeded(&net, 1);
	addr = ipams_allocate(&net, 0, "a");
	ipams_converge(&net);
	ipam_saved(net.nodes[0].ipam, "late", net.now);
	ATF_CHECK(addr != 0 && ipams_allocate(&net, 0, "a") == addr);
	ATF_CHECK(ipams_allocate(&net, 0, "b") != 0);
	ipams_free(&net);
}

#define CONTESTED 20 /* more than are asked for at one tick */

static uint8_t lost[2 * CONTESTED][256]; /* different unicasts */
static size_t nlost;

static bool
lose_unicast(const struct ipams_message *message)
{
	const size_t len = MIN(message->len, sizeof(*lost));

	for (size_t i = 0; i < nlost; i++)
		if (memcmp(lost[i], message->data, len) == 0)
			return true;
	ATF_REQUIRE(nlost < NROWS(lost));
	memcpy(lost[nlost++], message->data, len);
	return true;
}

/* Node 0 finds pods with addresses of node 1, which hears no request. */
static void
contest(void)
{
	struct ipam_node *node = &net.nodes[0];
	char id[16];

	net.drop = lose_unicast;
	for (uint32_t i = 0; i < CONTESTED; i++) {
		snprintf(id, sizeof(id), "pod%u", i);
		ipams_plug(&net, 0, id, 0x0a2000c8 + i);
	}
	ipam_set_in_use(node->ipam, node->ports, node->nports, net.now);
	ipams_run(&net, 1000);
	nlost = 0;
	ipams_run(&net, 2 * IPAM_TICK_MS);
}

TEST(every_contested_address_gets_its_turn)
{
	ipams_start_seeded(&net, 2);
	ipams_run(&net, 5000);
	contest();
	ATF_CHECK_EQ(CONTESTED, nlost);
	ipams_free(&net);
}

TEST(host_that_has_left_the_ring_wants_no_address_back)
{
	ipams_start_seeded(&net, 2);
	ipams_run(&net, 5000);
	ipam_reset(net.nodes[0].ipam, 1, net.now);
	ATF_REQUIRE(ipams_wait(&net, 0, 1));
	contest();
	ATF_CHECK_EQ(0, nlost);
	ipams_free(&net);
}
