/*
 * Tests the mirror, which is netcfg's copy of the kernel's policy rules. The
 * mirror must refuse messages that do not fit these rules.
 */
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/netcfg/policy/mirror.h"

#define POD 0x0a200001

static struct mirror *mirror;

static int
apply(uint32_t type, uint32_t a, uint32_t b, uint32_t c)
{
	const uint32_t data[] = {a, b, c};

	return mirror_apply(mirror, type, data);
}

static int
member(uint32_t set, uint32_t first, uint32_t last, uint16_t port, bool gone)
{
	const struct policy_members message = {
	    .set = set, .n = 1, .gone = gone, .members = {{first, last, port}}};

	return mirror_apply(mirror, POLICY_MEMBERS, &message);
}

static int
chain(uint32_t number, bool egress, uint32_t peers, uint32_t servers)
{
	const struct policy_rules message = {.chain = number,
	    .n = 1,
	    .egress = egress,
	    .rules = {{peers, servers, servers == 0 ? 0 : IPPROTO_TCP}}};

	return mirror_apply(mirror, POLICY_RULES, &message);
}

/*
 * A message is refused if it refers to an unknown set or chain, or would remove
 * one that is unknown or still in use.
 */
TEST(dangling_references_are_refused)
{
	mirror = mirror_new();
	ATF_CHECK_EQ(EINVAL, apply(POLICY_SET_GONE, 1, 0, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_CHAIN_GONE, 1, 0, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_POD, POD, 1, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_POD, POD, 0, 0));
	ATF_CHECK_EQ(EINVAL, member(1, POD, POD, 0, false));
	ATF_CHECK_EQ(0, apply(POLICY_SET, 1, POLICY_ADDRESSES, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_SET, 1, POLICY_ADDRESSES, 0));
	ATF_CHECK_EQ(0, apply(POLICY_SET, 2, POLICY_ADDRESS_PORTS, 0));
	ATF_CHECK_EQ(EINVAL, chain(1, false, 3, 0));
	ATF_CHECK_EQ(EINVAL, chain(1, false, 2, 0));
	ATF_CHECK_EQ(EINVAL, chain(1, false, 0, 1));
	ATF_CHECK_EQ(0, chain(1, false, 1, 2));
	ATF_CHECK_EQ(EINVAL, chain(1, true, 1, 2));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_SET_GONE, 1, 0, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_SET_GONE, 2, 0, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_POD, POD, 0, 1));
	ATF_CHECK_EQ(0, apply(POLICY_POD, POD, 1, 0));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_CHAIN_GONE, 1, 0, 0));
	ATF_CHECK_EQ(0, apply(POLICY_POD, POD, 0, 0));
	ATF_CHECK_EQ(0, apply(POLICY_CHAIN_GONE, 1, 0, 0));
	ATF_CHECK_EQ(0, apply(POLICY_SET_GONE, 2, 0, 0));
	ATF_CHECK_EQ(0, apply(POLICY_SET_GONE, 1, 0, 0));
	ATF_CHECK_EQ(0, mirror->nrules);
	ATF_CHECK_EQ(0, mirror->nsets);
	mirror_free(mirror);
}

TEST(invalid_members_are_refused)
{
	const struct policy_members two = {
	    .set = 1, .n = 2, .members = {{7, 7}, {5, 5}}};

	mirror = mirror_new();
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 1, POLICY_ADDRESSES, 0));
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 2, POLICY_NETWORKS, 0));
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 3, POLICY_ADDRESS_PORTS, 0));
	ATF_CHECK_EQ(0, member(1, 5, 5, 0, false));
	ATF_CHECK_EQ(EINVAL, member(1, 5, 5, 0, false));
	ATF_CHECK_EQ(EINVAL, member(1, 6, 7, 0, false));
	ATF_CHECK_EQ(EINVAL, member(1, 6, 6, 80, false));
	ATF_CHECK_EQ(EINVAL, member(1, 6, 6, 0, true));
	/* A refused message changes nothing. */
	ATF_CHECK_EQ(EINVAL, mirror_apply(mirror, POLICY_MEMBERS, &two));
	ATF_CHECK_EQ(1, mirror->nmembers);
	ATF_CHECK_EQ(0, member(1, 5, 5, 0, true));
	ATF_CHECK_EQ(0, member(2, 10, 20, 0, false));
	ATF_CHECK_EQ(EINVAL, member(2, 20, 30, 0, false));
	ATF_CHECK_EQ(EINVAL, member(2, 0, 10, 0, false));
	ATF_CHECK_EQ(EINVAL, member(2, 12, 13, 0, false));
	ATF_CHECK_EQ(EINVAL, member(2, 0, UINT32_MAX, 0, false));
	ATF_CHECK_EQ(EINVAL, member(2, 10, 21, 0, true));
	ATF_CHECK_EQ(0, member(2, 21, UINT32_MAX, 0, false));
	ATF_CHECK_EQ(0, member(2, 0, 9, 0, false));
	ATF_CHECK_EQ(EINVAL, member(3, 5, 5, 0, false));
	ATF_CHECK_EQ(0, member(3, 5, 5, 80, false));
	ATF_CHECK_EQ(0, member(3, 5, 5, 81, false));
	ATF_CHECK_EQ(EINVAL, member(3, 5, 5, 81, false));
	ATF_CHECK_EQ(5, mirror->nmembers);
	mirror_free(mirror);
}

/* Gives one set as many members as all sets together may have. */
static void
fill_set(uint32_t set)
{
	struct policy_members full = {.set = set, .n = POLICY_MEMBERS_MAX};

	for (uint32_t i = 0; i < POLICY_TOTAL_MEMBERS_MAX;) {
		for (uint32_t j = 0; j < POLICY_MEMBERS_MAX; j++, i++)
			full.members[j].first = full.members[j].last = i + 1;
		ATF_REQUIRE_EQ(0, mirror_apply(mirror, POLICY_MEMBERS, &full));
	}
}

/*
 * The mirror refuses what exceeds its limits. After a member was removed, there
 * is room for another one.
 */
TEST(limits_are_enforced)
{
	mirror = mirror_new();
	for (uint32_t i = 1; i <= POLICY_SETS_MAX; i++)
		ATF_REQUIRE_EQ(0, apply(POLICY_SET, i, POLICY_ADDRESSES, 0));
	ATF_CHECK_EQ(ENOSPC, apply(POLICY_SET, UINT32_MAX, 0, 0));
	fill_set(1);
	ATF_CHECK_EQ(ENOSPC, member(2, 1, 1, 0, false));
	ATF_CHECK_EQ(0, member(1, 1, 1, 0, true));
	ATF_CHECK_EQ(0, member(2, 1, 1, 0, false));
	ATF_REQUIRE_EQ(0, chain(1, false, 0, 0));
	for (uint32_t i = 1; i <= POLICY_KEYS_MAX; i++)
		ATF_REQUIRE_EQ(0, apply(POLICY_POD, i, 1, 0));
	ATF_CHECK_EQ(ENOSPC, apply(POLICY_POD, POD, 1, 0));
	for (uint32_t i = 2; i <= POLICY_CHAINS_MAX; i++)
		ATF_REQUIRE_EQ(0, chain(i, false, 0, 0));
	ATF_CHECK_EQ(ENOSPC, chain(UINT32_MAX, false, 0, 0));
	mirror_free(mirror);
}

static bool
rules_valid(const struct policy_rules *message)
{
	return policy_valid(POLICY_RULES, message, policy_rules_len(1));
}

/* Only tiered chains have actions, and only tiered tables have such chains. */
TEST(actions_need_tiered_chain)
{
	struct policy_rules message = {.chain = 1, .n = 1, .tiered = 2};
	const struct policy_begin begin = {.tiered = 1};

	ATF_CHECK(!policy_valid(POLICY_BEGIN, &begin, sizeof(begin)));
	ATF_CHECK(!rules_valid(&message));
	for (unsigned i = 0; i < 2 * 3 * (POLICY_LEARN + 2); i++) {
		const uint8_t lower = i / 2 % 3, action = (uint8_t)(i / 6);

		message.tiered = i % 2;
		message.rules[0].lower = lower;
		message.rules[0].action = action;
		ATF_CHECK_EQ(message.tiered
			? lower < 2 && action <= POLICY_LEARN
			: lower == 0 && action == POLICY_ACCEPT,
		    rules_valid(&message));
	}
	message = (struct policy_rules){.chain = 1, .n = 1, .tiered = 1};
	mirror = mirror_new();
	ATF_CHECK_EQ(EINVAL, mirror_apply(mirror, POLICY_RULES, &message));
	mirror->tiered = true;
	ATF_CHECK_EQ(0, mirror_apply(mirror, POLICY_RULES, &message));
	ATF_CHECK_EQ(EINVAL, chain(1, false, 0, 0));
	mirror_free(mirror);
}

static int
chain_except(uint32_t peers, uint32_t except)
{
	const struct policy_rules message = {
	    .chain = 1, .n = 1, .rules = {{peers, .except = except}}};

	return mirror_apply(mirror, POLICY_RULES, &message);
}

TEST(networks_of_a_rule_cannot_change)
{
	mirror = mirror_new();
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 1, POLICY_NETWORKS, 0));
	ATF_REQUIRE_EQ(0, member(1, 10, 20, 0, false));
	ATF_CHECK_EQ(EINVAL, member(1, 10, 20, 0, true));
	ATF_REQUIRE_EQ(0, chain_except(1, 0));
	ATF_CHECK_EQ(EINVAL, member(1, 30, 40, 0, false));
	mirror_free(mirror);
}

/* A rule can except only a set of addresses, and only from other peers. */
TEST(except_needs_address_set)
{
	mirror = mirror_new();
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 1, POLICY_NETWORKS, 0));
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 2, POLICY_ADDRESSES, 0));
	ATF_CHECK_EQ(EINVAL, chain_except(1, 3));
	ATF_CHECK_EQ(EINVAL, chain_except(2, 1));
	ATF_CHECK_EQ(EINVAL, chain_except(0, 2));
	ATF_CHECK_EQ(0, chain_except(1, 2));
	ATF_CHECK_EQ(EINVAL, apply(POLICY_SET_GONE, 2, 0, 0));
	mirror_free(mirror);
}

static int
chain_domain(uint32_t peers, uint32_t domain, uint8_t action)
{
	const struct policy_rules message = {.chain = 1,
	    .n = 1,
	    .egress = 1,
	    .tiered = 1,
	    .rules = {{peers, .action = action, .domain = domain}}};

	return mirror_apply(mirror, POLICY_RULES, &message);
}

/* Only DNS answers fill such a set, and only rules that accept may use it. */
TEST(domain_set_is_used_only_as_such)
{
	const struct policy_set domain = {2, POLICY_DOMAIN};

	mirror = mirror_new();
	mirror->tiered = true;
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 1, POLICY_NETWORKS, 0));
	ATF_REQUIRE_EQ(0, mirror_apply(mirror, POLICY_SET, &domain));
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 3, POLICY_NETWORKS6, 0));
	ATF_CHECK_EQ(EINVAL, member(2, POD, POD, 0, false));
	ATF_CHECK_EQ(EINVAL, member(3, POD, POD, 0, false));
	ATF_CHECK_EQ(EINVAL, chain_domain(1, 9, POLICY_ACCEPT));
	ATF_CHECK_EQ(EINVAL, chain_domain(1, 1, POLICY_ACCEPT));
	ATF_CHECK_EQ(EINVAL, chain_domain(0, 2, POLICY_ACCEPT));
	ATF_CHECK_EQ(EINVAL, chain_domain(2, 0, POLICY_ACCEPT));
	ATF_CHECK_EQ(EINVAL, chain_domain(1, 2, POLICY_LEARN));
	ATF_CHECK_EQ(0, chain_domain(1, 2, POLICY_ACCEPT));
	mirror_free(mirror);
}

TEST(ranges_and_rules_need_their_set_and_room)
{
	static const struct policy_rules rules = {.chain = 1, .n = 128};
	static const struct policy_ranges ranges = {.set = 1, .n = 1};

	mirror = mirror_new();
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 2, POLICY_NETWORKS6, 0));
	ATF_CHECK_EQ(EINVAL, mirror_apply(mirror, POLICY_RANGES, &ranges));
	ATF_CHECK_EQ(EINVAL, chain(1, false, 0, 1));
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 1, POLICY_NETWORKS6, 0));
	ATF_REQUIRE_EQ(0, apply(POLICY_SET, 3, POLICY_ADDRESSES, 0));
	fill_set(3);
	for (uint32_t i = 0; i < POLICY_TOTAL_RULES_MAX; i += rules.n)
		ATF_REQUIRE_EQ(0, mirror_apply(mirror, POLICY_RULES, &rules));
	ATF_CHECK_EQ(ENOSPC, mirror_apply(mirror, POLICY_RANGES, &ranges));
	ATF_CHECK_EQ(ENOSPC, chain(1, false, 0, 0));
	mirror_free(mirror);
}

TEST(answers_have_a_limit_until_they_are_forgotten)
{
	static const struct policy_answer answer = {.until = 7};

	mirror = mirror_new();
	for (size_t i = 0; i < POLICY_ANSWERS_MAX; i++)
		ATF_REQUIRE_EQ(0, mirror_apply(mirror, POLICY_ANSWER, &answer));
	ATF_CHECK_EQ(ENOSPC, mirror_apply(mirror, POLICY_ANSWER, &answer));
	mirror_forget_answers(mirror);
	ATF_REQUIRE_EQ(0, mirror_apply(mirror, POLICY_ANSWER, &answer));
	ATF_CHECK(mirror->nanswers == 1 && mirror->answers[0].until == 7);
	mirror_free(mirror);
}
