/* What netcfg accepts from the kube process, and in which order. */
#include <errno.h>

#include "common/log.h"
#include "regress/lib/fakes/call_log.h"
#include "regress/unit/netcfg/pipe_fixture.h"
#include "weaved/netcfg/nft/nft.h"
#include "weaved/netcfg/policy/requests.h"
#include "weaved/netcfg/policy/ruleset_sync.h"

#define SERIAL 7

static const struct ruleset_sync_ops *ops;
static struct mirror *in_force;
static const char *table; /* in force, or NULL */
static bool busy;
static unsigned transactions, rebuilds;

FAKE(void, ruleset_sync_init, struct event_base *base,
    const struct ruleset_sync_ops *given)
{
	ops = given;
}

FAKE(bool, ruleset_sync_busy, void)
{
	return busy;
}

FAKE(void, ruleset_sync_replace, struct mirror *mirror)
{
	mirror_free(in_force);
	in_force = mirror;
	ops->idle(0);
}

FAKE(struct mirror *, ruleset_sync_mirror, void)
{
	return in_force;
}

FAKE(const char *, ruleset_sync_table, void)
{
	return table;
}

FAKE(void, ruleset_sync_change, struct nft_batch *batch)
{
	if (batch != NULL) {
		nft_cancel(batch);
		transactions++;
	} else
		rebuilds++;
	ops->idle(0);
}

FAKE(void, ruleset_sync_state, struct policy_state *state)
{
}

static void
connect_kube(void)
{
	log_set_level(LOGLEVEL_ERROR);
	if (ops == NULL)
		ATF_REQUIRE(requests_init(event_base_new(), NULL));
	requests_connect(-1);
	played.protocol_errors = 0;
}

static void
begin(bool whole)
{
	play(POLICY_BEGIN, &(struct policy_begin){SERIAL, whole},
	    sizeof(struct policy_begin));
}

static void
commit(uint32_t serial)
{
	play(POLICY_COMMIT, &serial, sizeof(serial));
}

static void
add_set(uint32_t number)
{
	play(POLICY_SET, &(struct policy_set){number},
	    sizeof(struct policy_set));
}

/* Adds n addresses to the set 1, from this one on. */
static void
add_members(uint32_t first, uint16_t n)
{
	struct policy_members message = {.set = 1, .n = n};

	for (uint32_t i = 0; i < n; i++)
		message.members[i].first = message.members[i].last = first + i;
	play(POLICY_MEMBERS, &message, policy_members_len(n));
}

/* Connects a kube process that has put the empty set 1 in force. */
static void
synchronise(void)
{
	connect_kube();
	begin(true);
	add_set(1);
	commit(SERIAL);
}

static bool
kube_is_blamed(void)
{
	return !played.open && played.protocol_errors == 1;
}

static uint32_t
result(void)
{
	struct policy_result answer;

	ATF_REQUIRE(played.open && played.type == POLICY_RESULT);
	memcpy(&answer, played.data, sizeof(answer));
	return answer.error;
}

TEST(message_outside_a_change_closes_the_pipe)
{
	synchronise();
	add_set(2);
	ATF_CHECK(kube_is_blamed());
	synchronise();
	commit(SERIAL);
	ATF_CHECK(kube_is_blamed() && rebuilds == 0);
}

TEST(invalid_message_closes_the_pipe)
{
	synchronise();
	begin(false);
	add_set(0);
	ATF_CHECK(kube_is_blamed());
}

TEST(commit_of_another_change_closes_the_pipe)
{
	connect_kube();
	begin(true);
	commit(SERIAL + 1);
	ATF_CHECK(kube_is_blamed() && in_force == NULL);
}

TEST(only_a_whole_change_may_replace_one_that_is_arriving)
{
	synchronise();
	begin(false);
	begin(true);
	commit(SERIAL);
	ATF_CHECK_EQ(0, result());
	begin(false);
	begin(false);
	ATF_CHECK(kube_is_blamed());
}

TEST(committed_change_cannot_be_replaced)
{
	connect_kube();
	busy = true;
	begin(true);
	commit(SERIAL);
	begin(true);
	ATF_CHECK(kube_is_blamed());
}

TEST(change_that_contradicts_the_mirror_closes_the_pipe)
{
	connect_kube();
	begin(true);
	add_members(POD(1), 1);
	ATF_CHECK(kube_is_blamed());
	synchronise();
	table = "t";
	begin(false);
	add_set(1);
	commit(SERIAL);
	ATF_CHECK(kube_is_blamed() && transactions == 0);
}

TEST(only_small_change_of_a_table_is_a_transaction)
{
	synchronise();
	begin(false);
	add_members(POD(1), 1);
	commit(SERIAL);
	ATF_CHECK(result() == 0 && rebuilds == 1 && transactions == 0);
	table = "t";
	begin(false);
	add_members(POD(2), 1);
	commit(SERIAL);
	ATF_CHECK(result() == 0 && rebuilds == 1 && transactions == 1);
	begin(false);
	for (uint32_t i = 1; i <= 6; i++)
		add_members(POD(1000 * i), 1000);
	commit(SERIAL);
	ATF_CHECK(result() == 0 && rebuilds == 2 && transactions == 1);
}

/* The last message would still fit. */
TEST(oversized_change_is_refused_as_a_whole)
{
	const size_t n = (16u << 20) / policy_members_len(1000) + 1;

	synchronise();
	begin(false);
	for (uint32_t i = 0; i < n; i++)
		add_members(POD(1000 * i), 1000);
	add_set(2);
	commit(SERIAL);
	ATF_CHECK(result() == ENOSPC && rebuilds == 0);
}

TEST(stop_closes_the_pipe_only_once_policies_have_begun)
{
	connect_kube();
	requests_stop();
	ATF_REQUIRE(played.open);
	begin(true);
	requests_stop();
	ATF_CHECK(!played.open);
}

static size_t backlog;

/* clang-format off */
RETURNS(size_t, pipe_pending, backlog) IGNORED(pipe_flush)
IGNORED(denied_list_excess) RECORDED(guard_exempt)
RECORDED(ruleset_sync_fail_open) RECORDED(scope_take_nodes)
    /* clang-format on */

    FAKE(void, denied_list, const char *name,
	void (*found)(const struct policy_denied *))
{
	played.type = 0;
	found(&(struct policy_denied){0});
	call("%s", played.type == POLICY_DENIED ? "refusal" : "held back");
}

TEST(refusals_are_sent_on_request_and_before_their_port_goes)
{
	connect_kube();
	play(POLICY_DENIED_ASK, NULL, 0);
	CHECK_CALLS("");
	ATF_CHECK_EQ(POLICY_DENIED_END, played.type);
	table = "table";
	ops->port(&(struct policy_port){0});
	CHECK_CALLS("");
	ops->port(&(struct policy_port){.gone = 1});
	backlog = IMSG_QUEUE_MAX;
	play(POLICY_DENIED_ASK, NULL, 0);
	CHECK_CALLS("refusal; held back");
	/* Nothing is read for a kube process that has gone. */
	add_set(2);
	ops->retiring();
	requests_report_nodes(true);
	CHECK_CALLS("");
}

TEST(only_valid_lists_reach_guard_and_scope)
{
	static struct policy_nodes nodes = {1, 1};
	static struct policy_exempt exempt;

	connect_kube();
	play(POLICY_FORBIDDEN, NULL, 0);
	play(POLICY_EXEMPT, &exempt, sizeof(exempt));
	play(POLICY_NODES, &nodes, sizeof(nodes));
	CHECK_CALLS("ruleset_sync_fail_open; guard_exempt; scope_take_nodes");
	requests_report_nodes(false);
	ATF_CHECK(played.open && played.type == POLICY_NODES_FAILED);
	fail_calls("scope_take_nodes", 0);
	play(POLICY_NODES, &nodes, sizeof(nodes));
	ATF_CHECK(kube_is_blamed());

	forget_calls();
	connect_kube();
	nodes.n = POLICY_NODES_MAX + 1;
	play(POLICY_NODES, &nodes, sizeof(nodes));
	ATF_CHECK(kube_is_blamed());
	connect_kube();
	exempt.n = EXEMPT_MAX + 1;
	play(POLICY_EXEMPT, &exempt, sizeof(exempt));
	ATF_CHECK(kube_is_blamed());
	CHECK_CALLS("");
}
