/* For how long the kernel admits the addresses of DNS answers. */
#include "regress/net/netcfg/netcfg_fixture.h"
#include "weaved/netcfg/policy/domain_rules.h"
#include "weaved/netcfg/policy/domains.h"
#include "weaved/netcfg/policy/requests.h"
#include "weaved/netcfg/policy/ruleset_sync.h"

#define SERVER 0xc0000201
#define MINUTE UINT64_C(60000)

static void
begin_change(bool whole)
{
	play(POLICY_BEGIN, &(struct policy_begin){1, whole},
	    sizeof(struct policy_begin));
	for (uint8_t i = 1; whole && i <= 2; i++)
		play(POLICY_SET,
		    &(struct policy_set){i, POLICY_DOMAIN, {{{i}}}},
		    sizeof(struct policy_set));
}

static void
commit(void)
{
	struct policy_result result;

	play(POLICY_COMMIT, &(uint32_t){1}, sizeof(uint32_t));
	AWAIT(received(POLICY_RESULT, &result, sizeof(result)));
	ATF_REQUIRE_EQ(0, result.error);
}

/* Puts the patterns 1 and 2 in force. */
static void
start(void)
{
	begin_bridge();
	requests_init(child_base());
	ruleset_sync_start(
	    &(struct ruleset_conf){.bridge = "weave"}, links_netlink());
	requests_connect(played_pipe());
	begin_change(true);
	commit();
}

/* kube sends an earlier answer for the pattern 1. */
static void
replay(bool whole, uint32_t addr, uint64_t until)
{
	const struct policy_answer answer = {
	    {{1}}, .addr = ipaddr_from_ipv4(addr), .until = until};

	begin_change(whole);
	play(POLICY_ANSWER, &answer, sizeof(answer));
	commit();
}

/* The sets "name" admit new connections, and "kept" only open ones. */
static uint64_t
time_left(const char *kind, unsigned pattern, uint32_t addr)
{
	const struct nft_key key = nft_ipv4(addr);
	char set[32];

	snprintf(set, sizeof(set), "%s_%02x%022d", kind, pattern, 0);
	return nft_time_left(NFPROTO_INET, ruleset_sync_table(), set, &key);
}

TEST(expired_answer_is_only_kept)
{
	start();
	replay(false, SERVER, 1);
	ATF_CHECK_EQ(0, time_left("name", 1, SERVER));
	ATF_CHECK(time_left("kept", 1, SERVER) > 0);
}

TEST(earlier_answer_shortens_no_lifetime)
{
	start();
	replay(false, SERVER, proc_now() + 10 * MINUTE);
	replay(false, SERVER, proc_now() + MINUTE);
	ATF_CHECK(time_left("name", 1, SERVER) > MINUTE);
}

TEST(earlier_answer_with_link_local_address_opens_nothing)
{
	start();
	replay(false, 0xa9fe0101, UINT64_MAX);
	ATF_CHECK_EQ(0, time_left("name", 1, 0xa9fe0101));
	ATF_CHECK_EQ(0, time_left("kept", 1, 0xa9fe0101));
}

TEST(pattern_inherits_only_its_own_answers)
{
	start();
	replay(true, SERVER, UINT64_MAX);
	ATF_CHECK(time_left("name", 1, SERVER) > 0);
	ATF_CHECK_EQ(0, time_left("name", 2, SERVER));
}

TEST(only_a_reachable_address_that_expires_earlier_is_admitted)
{
	const struct learned answer = {
	    .naddrs = 2, .addrs = {IPADDR4(SERVER), IPADDR4(0x7f000001)}};
	const struct domain_id first = {{1}}, unknown = {{9}};

	start();
	ATF_CHECK(
	    domain_admit(ruleset_sync_table(), &unknown, &answer, MINUTE));
	ATF_CHECK_EQ(0, time_left("name", 1, SERVER));
	ATF_CHECK(
	    domain_admit(ruleset_sync_table(), &first, &answer, 10 * MINUTE));
	ATF_CHECK(domain_admit(ruleset_sync_table(), &first, &answer, 1000));
	ATF_CHECK(time_left("name", 1, SERVER) > MINUTE);
	ATF_CHECK_EQ(0, time_left("name", 1, 0x7f000001));
}

TEST(learner_that_cannot_bind_its_queue_is_reported)
{
	start();
	domains_connect(played_pipe());
	play(IMSG_LEARN_BOUND, &(uint32_t){EPERM}, sizeof(uint32_t));
	domains_poll();
	CHECK_HAS(finding_detail(CAUSE_DOMAINS_KERNEL), "nfqueue");
}

TEST(answers_that_the_learner_has_lost_are_reported)
{
	start();
	domains_connect(played_pipe());
	play(IMSG_LEARN_LOST, NULL, 0);
	domains_poll();
	CHECK_TEXT("1", finding_detail(CAUSE_DOMAINS_LOST));
}
