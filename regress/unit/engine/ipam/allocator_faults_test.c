/* IPAM while memory is short, or work is unfinished. */
#include "regress/lib/fakes/ipams.h"
#include "regress/unit/spy_fixture.h"
#include "weaved/engine/ipam/allocator_internal.h"
#include "weaved/engine/ipam/store.h"

static struct ipams net;
static struct ipam_node *const node = &net.nodes[0];

REAL(calloc);
REAL(owners_add);
REAL(ring_owners);
REAL(ring_copy);
REAL(store_encode);
REAL(space_set_owned);
REAL(ipam_publish_first);

SPY_AS(void *, calloc, __real_calloc(n, size), NULL, size_t n, size_t size);
SPY_AS(bool, owners_add, __real_owners_add(owners, id, addr, len), false,
    struct owners *owners, const char *id, uint32_t addr, uint8_t len);
SPY_AS(uint64_t *, ring_owners, __real_ring_owners(ring, n), (*n = 0, NULL),
    const struct ring *ring, size_t *n);
SPY_AS(bool, ring_copy, __real_ring_copy(copy, ring), false, struct ring *copy,
    const struct ring *ring);
SPY_AS(uint8_t *, store_encode, __real_store_encode(store, len),
    (*len = 0, NULL), const struct store *store, size_t *len);
SPY_AS(bool, space_set_owned, __real_space_set_owned(space, ranges, n), false,
    struct space *space, const struct ip_range *ranges, size_t n);
SPY_AS(bool, ipam_publish_first, __real_ipam_publish_first(ipam), false,
    struct ipam *ipam);

static void
start(size_t n)
{
	log_init(log_keep, NULL);
	ipams_start_seeded(&net, n);
	ipams_run(&net, 5000);
}

static void
ask(uint32_t request, const char *id)
{
	ipam_allocate(node->ipam, request, IPAM_POD, id, (struct subnet){0},
	    net.now + 60000, net.now);
}

TEST(ipam_is_not_made_without_memory)
{
	const char *damaged;

	start(1);
	for (int i = 0; i < 2; i++) {
		failing = i == 0 ? "calloc" : "ipam_publish_first";
		ATF_CHECK(ipam_new(&node->conf, node->ipam->ops, node, NULL, 0,
			      &damaged, net.now) == NULL);
	}
	ipams_free(&net);
}

TEST(address_that_cannot_be_recorded_stays_free)
{
	start(1);
	failing = "owners_add";
	ATF_CHECK_EQ(0, ipams_allocate(&net, 0, "a"));
	ATF_CHECK_EQ(CAUSE_IPAM_ADDRESSES, ipams_refusal(&net)->cause);
	ATF_CHECK(!ipams_claim(&net, 0, "a", POD(9)));
	ATF_CHECK_EQ(CAUSE_IPAM_ADDRESSES, ipams_refusal(&net)->cause);
	failing = "";
	ATF_CHECK(ipams_claim(&net, 0, "b", POD(1)));
	ATF_CHECK(ipams_claim(&net, 0, "c", POD(9)));
	ATF_CHECK(!ipams_claim(&net, 0, "", POD(10)));
	ipams_free(&net);
}

TEST(answer_waits_until_the_state_can_be_encoded)
{
	start(1);
	failing = "store_encode";
	ask(1, "a");
	ATF_CHECK(node->write == NULL);
	/* No save is under way, so this result belongs to none. */
	ipam_saved(node->ipam, "late", net.now);
	ATF_CHECK(ipams_answer(&net, 0, 1) == NULL);
	failing = "";
	ATF_CHECK(ipams_wait(&net, 0, 1));
	ipams_free(&net);
}

TEST(takeover_and_its_report_wait_for_memory)
{
	const uint64_t dead = UINT64_C(0x0a0000000002);

	start(2);
	ipams_kill(&net, 1);
	failing = "ring_copy";
	ipam_rmpeer(node->ipam, 1, "0a:00:00:00:00:02", net.now);
	ipams_run(&net, 2000);
	ATF_CHECK(ipams_answer(&net, 0, 1) == NULL);
	failing = "ring_owners";
	ATF_CHECK(ipams_wait(&net, 0, 1));
	ATF_CHECK_EQ(0, node->removed);
	failing = "";
	ipams_allocate(&net, 0, "a");
	ATF_CHECK_EQ(dead, node->removed);
	ipams_free(&net);
}

TEST(ring_change_without_memory_is_logged_and_forgets_no_nickname)
{
	start(2);
	ipams_kill(&net, 1);
	failing = "ring_owners";
	ipam_ring_changed(node->ipam, net.now);
	ATF_CHECK_STREQ(net.nodes[1].conf.nickname,
	    ipam_nickname(node->ipam, net.nodes[1].conf.name));
	ATF_CHECK(!logged("no memory"));
	failing = "space_set_owned";
	ipam_ring_changed(node->ipam, net.now);
	ATF_CHECK(logged("no memory"));
	ipams_free(&net);
}

/* Several containers may share an address outside the range. */
TEST(release_fails_only_the_unsaved_claim_of_its_owner)
{
	const uint32_t shared = 0x0a630001;

	start(1);
	ipam_claim(
	    node->ipam, 1, IPAM_POD, "a", shared, 24, UINT64_MAX, net.now);
	ipam_claim(
	    node->ipam, 2, IPAM_POD, "b", shared, 24, UINT64_MAX, net.now);
	ipam_release(node->ipam, 3, IPAM_POD, "a", 0, net.now);
	ATF_CHECK(ipams_wait(&net, 0, 2));
	ATF_CHECK_EQ(CAUSE_ADDRESS_RELEASED, node->answers[1].refusal.cause);
	ipams_free(&net);
}

TEST(every_contested_address_gets_its_turn)
{
	const uint32_t count = RECLAIMS_AT_ONCE + 4;
	uint64_t before;

	start(2);
	for (uint32_t i = 0; i < count; i++)
		ATF_REQUIRE(
		    owners_add(&node->ipam->owners, "a", POD(200 + i), 24));
	before = node->ipam->counters.space_requests_sent;
	conflict_reclaim(node->ipam);
	conflict_reclaim(node->ipam);
	ATF_CHECK_EQ(before + count, node->ipam->counters.space_requests_sent);
	/* A host that has left the ring wants no addresses back. */
	node->ipam->left = true;
	conflict_reclaim(node->ipam);
	ATF_CHECK_EQ(before + count, node->ipam->counters.space_requests_sent);
	ipams_free(&net);
}
