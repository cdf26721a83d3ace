/* What netcfg sends to the learner, and what it reports about domainNames. */
#include "regress/lib/fakes/call_log.h"
#include "regress/unit/clock_fixture.h"
#include "regress/unit/netcfg/pipe_fixture.h"
#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/domains.h"

/* The patterns 1 and 2; the pattern 9 covers the first. */
static struct mirror_set sets[] = {
    {1, POLICY_ADDRESSES},
    {2, POLICY_DOMAIN, .domain = {{{1}}, {{{9}}, {{2}}}}},
    {3, POLICY_DOMAIN, .domain = {{{2}}}},
};
static struct mirror mirror = {.sets = sets, .nsets = 3, .ndomains = 2};
static const char *live = "table";
static struct ipaddr other_server;
static uint64_t full_count;

FAKE(const char *, ruleset_sync_table, void)
{
	return live;
}

FAKE(void, pipe_flush, struct pipe *pipe)
{
	struct domain_list list;

	memcpy(&list, played.data, sizeof(list));
	call("%u from %d", list.n, list.ids[0].bytes[0]);
}

FAKE(void, child_send, uint32_t type, uint32_t id, const uint32_t *wanted,
    size_t len)
{
	call("learn %u", *wanted);
}

FAKE(void, domain_each, const char *table,
    void (*found)(const struct domain_id *))
{
	found(&(struct domain_id){{7}});
}

FAKE(void, domain_inherit, struct nft_batch *batch, const char *table,
    const struct domain_id *from, const struct domain_id *to,
    size_t counts[DOMAIN_SETS])
{
	call("%d to %d", from->bytes[0], to->bytes[0]);
}

FAKE(void, domain_replay, struct nft_batch *batch, const char *table,
    const struct policy_answer *answer, size_t counts[DOMAIN_SETS])
{
	call("%d until %d", answer->pattern.bytes[0], (int)answer->until);
}

FAKE(bool, domain_admit, const char *table, const struct domain_id *id,
    const struct learned *learned, uint64_t ms)
{
	return call("admit") == 0;
}

FAKE(struct ipaddr, domain_other_server, const char *table)
{
	return other_server;
}

FAKE(uint64_t, denied_sum_counters, uint8_t family, const char *table,
    const char *set)
{
	return strcmp(set, DOMAIN_FULL) == 0 ? full_count : 0;
}

TEST(patterns_are_sent_when_they_change)
{
	domains_connect(-1);
	CHECK_CALLS("0 from 0");
	domains_changed(&mirror);
	domains_changed(&mirror);
	CHECK_CALLS("2 from 1");
	sets[1].domain.id.bytes[0] = 3;
	domains_changed(&mirror);
	CHECK_CALLS("2 from 3");
	/* The table of an earlier process has its own patterns. */
	domains_changed(NULL);
	CHECK_CALLS("1 from 7");
	live = NULL;
	domains_changed(NULL);
	domains_changed(NULL);
	CHECK_CALLS("0 from 0");
}

TEST(only_a_new_pattern_inherits_from_those_that_it_covers)
{
	domains_changed(&mirror);
	domains_inherit(NULL, &mirror, &(struct domain_id){{9}});
	CHECK_CALLS("9 to 9; 1 to 9");
	domains_inherit(NULL, &mirror, &(struct domain_id){{2}});
	CHECK_CALLS("2 to 2");
	live = NULL;
	domains_inherit(NULL, &mirror, &(struct domain_id){{9}});
	CHECK_CALLS("");
}

TEST(pattern_inherits_only_its_own_answers)
{
	static struct policy_answer answers[] = {
	    {{{2}}, .until = 20}, {{{4}}, .until = 40}, {{{5}}, .until = 50}};

	domains_changed(&mirror);
	mirror.answers = answers;
	mirror.nanswers = LENGTH(answers);
	domains_inherit(NULL, &mirror, &answers[2].pattern);
	CHECK_CALLS("5 to 5; 5 until 50");
	domains_inherit(NULL, &mirror, &answers[0].pattern);
	CHECK_CALLS("2 to 2; 2 until 20");
}

TEST(invalid_answer_ends_the_learner)
{
	domains_connect(-1);
	forget_calls();
	play(IMSG_LEARNED, &(struct learned){.nids = 1, .name = "a b"},
	    sizeof(struct learned));
	ATF_CHECK(played.protocol_errors == 1 && !played.open);
	CHECK_CALLS("");
}

static void
note_cause(void *wanted, const struct reason *why)
{
	if (why->cause == *(uint32_t *)wanted)
		*(uint32_t *)wanted = CAUSE_NONE;
}

static bool
finds(uint32_t cause)
{
	domains_poll();
	finding_each(note_cause, &cause);
	return cause == CAUSE_NONE;
}

TEST(each_problem_is_reported_while_it_lasts)
{
	domains_poll();
	domains_poll();
	CHECK_CALLS("learn 0");
	domains_connect(-1);
	domains_want(true);
	ATF_CHECK(!finds(CAUSE_DOMAINS_KERNEL) && !finds(CAUSE_DOMAINS_LOST));
	ATF_CHECK(
	    !finds(CAUSE_DOMAINS_FULL) && !finds(CAUSE_DOMAINS_OTHER_SERVER));

	play(IMSG_LEARN_BOUND, &(uint32_t){EPERM}, sizeof(uint32_t));
	play(IMSG_LEARN_LOST, NULL, 0);
	fail_calls("admit", 0);
	play(
	    IMSG_LEARNED, &(struct learned){.nids = 1}, sizeof(struct learned));
	other_server = ipaddr_from_ipv4(0xc0000235);
	ATF_CHECK(finds(CAUSE_DOMAINS_FULL) && finds(CAUSE_DOMAINS_LOST));
	CHECK_HAS(finding_detail(CAUSE_DOMAINS_KERNEL), "nfqueue");
	CHECK_HAS(finding_detail(CAUSE_DOMAINS_OTHER_SERVER), "192.0.2.53");

	advance(50000);
	ATF_CHECK(!finds(CAUSE_DOMAINS_FULL) && !finds(CAUSE_DOMAINS_LOST));
	full_count = 1;
	ATF_CHECK(finds(CAUSE_DOMAINS_FULL));
}
