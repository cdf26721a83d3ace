/* How the kube process answers the other processes, with a fake enforcer. */
#include <stdio.h>

#include "regress/lib/fakes/call_log.h"
#include "regress/unit/clock_fixture.h"
#include "regress/unit/netcfg/pipe_fixture.h"
#include "weaved/kube/netcfgpipe.h"
#include "weaved/kube/policy/enforce.h"
#include "weaved/kube/policy/refusals.h"
#include "weaved/kube/policy_loop.h"

#define REQUESTS_MAX 64

static const struct netcfgpipe_ops *netcfg;
static const struct enforcer_ops *loop;
static void (*ping)(void);
static uint32_t enforcer_state;
static unsigned announced, lists, named, ticks;
static size_t pending;
static struct nodes *nodes;

FAKE(void, netcfgpipe_init, const struct netcfgpipe_ops *ops)
{
	netcfg = ops;
}

FAKE(void, child_at_ping, void (*callback)(void))
{
	ping = callback;
}

FAKE(size_t, pipe_pending, const struct pipe *pipe)
{
	return pending;
}

FAKE(struct enforcer *, enforcer_new, const char *node,
    const struct enforcer_ops *ops, void *arg)
{
	loop = ops;
	return (struct enforcer *)&loop;
}

FAKE(struct cluster *, enforcer_cluster, const struct enforcer *enforcer)
{
	static struct cluster cluster;

	return &cluster;
}

FAKE(void, enforcer_describe, const struct enforcer *enforcer,
    const struct policy_state *state, struct ctl_netpol *row)
{
	row->state = enforcer_state;
}

FAKE(void, enforcer_announced, struct enforcer *enforcer,
    const struct pod_address *pod, uint64_t now)
{
	announced++;
}

FAKE(void, refusals_list, uint64_t now, explain_row *row, void *arg)
{
	lists++;
	row(arg, CTL_DENIAL, NULL, 0);
}

/* Notes in "named" that a finding names POD(n), as bit n. */
FAKE(void, explain_address, struct cluster *cluster, struct ipaddr addr,
    char *text)
{
	named += 1u << addr.bytes[15];
	snprintf(text, CTL_OBJECT_MAX, "pod");
}

FAKE(bool, enforcer_learned, struct enforcer *enforcer,
    const struct learned *learned, uint64_t now)
{
	ATF_REQUIRE(enforcer != NULL);
	return learned->unused.n > 0;
}

FAKE(uint64_t, enforcer_tick, struct enforcer *enforcer, uint64_t now)
{
	ticks++;
	return UINT64_MAX;
}

/* The tests ignore the calls of these functions. */
FAKE(bool, enforcer_describe_tiers, const struct enforcer *enforcer,
    struct ctl_tiers *tiers, struct reason *forbidden,
    struct reason *unsupported)
{
	return false;
}

FAKE(void, enforcer_set_nodes, struct enforcer *enforcer,
    const struct nodes *all, uint64_t now)
{
}

FAKE(void, enforcer_connected, struct enforcer *enforcer, uint64_t now)
{
}

FAKE(void, enforcer_disconnected, struct enforcer *enforcer)
{
}

FAKE(void, enforcer_warn, const struct enforcer *enforcer, struct reason *stuck,
    struct reason *ignored, struct reason *unknown)
{
}

FAKE(void, netcfgpipe_send, uint32_t type, const void *data, size_t len)
{
}

FAKE(void, saved_answers_changed, void)
{
}

FAKE(void, recorder_set_connected, bool connected)
{
}

static bool synced;
static size_t netcfg_backlog;

/* clang-format off */
RETURNS(bool, enforcer_synced, synced)
RETURNS(size_t, netcfgpipe_pending, netcfg_backlog)
RECORDED(answers_add) RECORDED(explain_answers) RECORDED(pipe_row)
RECORDED(refusals_take)
    /* clang-format on */

    static void warn(struct reason *stuck, struct reason *ignored)
{
}

static void
start(bool with_policies)
{
	finding_mute();
	policies_init(warn);
	policies_serve(-1);
	nodes = nodes_new("own");
	if (with_policies)
		policies_start("own", &settings, nodes);
}

/* Returns the cause that ended the request, or -1 if it is still pending. */
static int
ask(uint32_t type, void *data, size_t len)
{
	struct reason why;

	played.type = 0;
	play(type, data, len);
	memcpy(&why, played.data, sizeof(why));
	return played.type == IMSG_END ? (int)why.cause : -1;
}

static void
announce(const char *node, uint32_t addr)
{
	struct pod_address pod = {.addr = addr};

	strlcpy(pod.node, node, sizeof(pod.node));
	play(IMSG_POD_ADDRESS, &pod, sizeof(pod));
}

TEST(requests_fail_while_policies_are_off)
{
	struct ctl_explain explain = {0};
	struct ctl_answers answers = {0};

	start(false);
	ATF_CHECK_EQ(
	    CAUSE_NO_KUBE, ask(IMSG_EXPLAIN, &explain, sizeof(explain)));
	ATF_CHECK_EQ(
	    CAUSE_NO_KUBE, ask(IMSG_ANSWERS, &answers, sizeof(answers)));
	ATF_CHECK_EQ(CAUSE_NO_KUBE, ask(IMSG_DENIED, NULL, 0));
	announce("a", POD(1));
	ATF_CHECK_EQ(0, announced);
}

TEST(malformed_requests_are_protocol_errors)
{
	union {
		struct ctl_explain explain;
		struct ctl_answers answers;
		struct ctl_pod pod;
	} bad;

	start(false);
	memset(&bad, 'x', sizeof(bad));
	play(IMSG_EXPLAIN, &bad, sizeof(bad.explain));
	play(IMSG_ANSWERS, &bad, sizeof(bad.answers));
	play(IMSG_POD, &bad, sizeof(bad.pod));
	announce("a", 0);
	ATF_CHECK_EQ(4, played.protocol_errors);
}

TEST(host_ranges_limit_announcements_to_pod_cidr)
{
	struct node_info node = {"a"};

	start(true);
	ATF_REQUIRE(ipnet_parse("10.32.0.0/24", &node.cidrs[0]));
	nodes_put(nodes, &node);
	strlcpy(
	    settings.host_ranges, "kubernetes", sizeof(settings.host_ranges));
	announce("a", POD(257));
	announce("unknown", POD(1));
	ATF_CHECK_EQ(0, announced);
	announce("a", POD(1));
	ATF_CHECK_EQ(1, announced);
}

TEST(announcement_is_dropped_while_pipe_is_full)
{
	start(true);
	pending = IMSG_QUEUE_MAX - 1;
	loop->announce(NULL, &(struct pod_address){POD(1)});
	ATF_CHECK_EQ(0, played.type);
	pending = 0;
	loop->announce(NULL, &(struct pod_address){POD(1)});
	ATF_CHECK_EQ(IMSG_POD_ADDRESS, played.type);
}

TEST(only_filtering_states_are_reported_as_bypassed)
{
	static const uint32_t cases[][2] = {
	    {CTL_NETPOL_ENFORCED, CTL_NETPOL_BYPASSED},
	    {CTL_NETPOL_INCOMPLETE, CTL_NETPOL_BYPASSED},
	    {CTL_NETPOL_NO_ROOM, CTL_NETPOL_BYPASSED},
	    {CTL_NETPOL_READING, CTL_NETPOL_READING},
	};
	struct imsg_kube_status status;

	start(true);
	netcfg->recv(POLICY_STATE, &(struct policy_state){.bypassed = 1});
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		enforcer_state = cases[i][0];
		play(IMSG_STATUS, NULL, 0);
		memcpy(&status, played.data, sizeof(status));
		ATF_CHECK_EQ_MSG(
		    cases[i][1], status.policies.state, "case %zu", i);
	}
}

TEST(requests_for_refusals_need_netcfg_and_are_capped)
{
	start(true);
	ATF_CHECK_EQ(CAUSE_POLICIES_READING, ask(IMSG_DENIED, NULL, 0));
	netcfg->recv(POLICY_STATE, &(struct policy_state){0});
	for (int i = 0; i < REQUESTS_MAX; i++)
		ATF_REQUIRE(ask(IMSG_DENIED, NULL, 0) == -1);
	ATF_CHECK_EQ(CAUSE_POLICIES_READING, ask(IMSG_DENIED, NULL, 0));
}

TEST(interrupted_round_lists_no_refusals)
{
	start(true);
	netcfg->recv(POLICY_STATE, &(struct policy_state){0});
	netcfg->recv(POLICY_DENIED_END, NULL);
	play(IMSG_DENIED, NULL, 0);
	netcfg->gone(PIPE_EOF);
	ATF_CHECK_EQ(IMSG_END, played.type);
	ATF_CHECK_EQ(0, lists);
}

TEST(each_pod_over_budget_is_named_once)
{
	static const uint8_t pods[] = {1, 2, 2, 3};

	start(true);
	policies_connect_learner(-1);
	for (size_t i = 0; i < sizeof(pods); i++) {
		struct ipaddr addr = ipaddr_from_ipv4(POD(pods[i]));

		play(IMSG_LEARN_OVER_BUDGET, &addr, sizeof(addr));
	}
	ping();
	ATF_CHECK_EQ(1 << 1 | 1 << 2 | 1 << 3, named);
}

TEST(nothing_is_explained_until_pods_and_policies_are_known)
{
	struct ctl_explain question = {0};

	start(true);
	ATF_CHECK_EQ(CAUSE_POLICIES_READING,
	    ask(IMSG_EXPLAIN, &question, sizeof(question)));
	netcfg->recv(POLICY_DENIED, &(struct policy_denied){.protocol = 6});
	CHECK_CALLS("");
	synced = true;
	netcfg->recv(POLICY_DENIED, &(struct policy_denied){.protocol = 6});
	CHECK_CALLS("refusals_take");
}

TEST(full_pipe_gets_no_changes_and_no_rows)
{
	start(true);
	ATF_CHECK(loop->send(NULL, POLICY_COMMIT, NULL, 0));
	netcfg_backlog = IMSG_QUEUE_MAX;
	ATF_CHECK(!loop->send(NULL, POLICY_COMMIT, NULL, 0));
	netcfg->recv(POLICY_STATE, &(struct policy_state){0});
	netcfg->recv(POLICY_DENIED_END, NULL);
	for (int full = 0; full < 2; full++) {
		play(IMSG_DENIED, NULL, 0);
		pending = full ? IMSG_QUEUE_MAX : 0;
		netcfg->recv(POLICY_DENIED_END, NULL);
		CHECK_CALLS(full ? "" : "pipe_row");
	}
}

TEST(invalid_pattern_or_learned_answer_is_refused)
{
	struct ctl_answers answers = {0};
	struct learned learned = {0};

	start(true);
	ATF_CHECK_EQ(CAUSE_NONE, ask(IMSG_ANSWERS, &answers, sizeof(answers)));
	fail_calls("explain_answers", 0);
	ATF_CHECK_EQ(
	    CAUSE_NO_PATTERN, ask(IMSG_ANSWERS, &answers, sizeof(answers)));
	forget_calls();
	policies_connect_learner(-1);
	play(IMSG_LEARNED, &learned, sizeof(learned));
	learned.nids = LEARNED_MAX + 1;
	play(IMSG_LEARNED, &learned, sizeof(learned));
	CHECK_CALLS("answers_add");
	ATF_CHECK(!played.open && played.protocol_errors == 1);
}

TEST(only_a_missed_answer_wakes_the_enforcer)
{
	struct learned learned = {0};

	start(false);
	policies_connect_learner(-1);
	play(IMSG_LEARNED, &learned, sizeof(learned));
	policies_start("own", &settings, nodes);
	ticks = 0;
	play(IMSG_LEARNED, &learned, sizeof(learned));
	ATF_CHECK_EQ(0, ticks);
	learned.unused.n = 1;
	play(IMSG_LEARNED, &learned, sizeof(learned));
	ATF_CHECK_EQ(1, ticks);
}

TEST(new_learner_gets_the_aliases_that_have_not_expired)
{
	struct domain_alias alias = {0};
	struct domain_alias_list list;

	start(true);
	policies_connect_learner(-1);
	ATF_CHECK_EQ(0, played.type);
	for (; alias.slot < DOMAIN_ALIAS_LIST_MAX + 3; alias.slot++) {
		alias.until = fake_clock.now + alias.slot;
		play(IMSG_LEARN_ALIAS, &alias, sizeof(alias));
	}
	alias.slot = DOMAIN_ALIASES;
	play(IMSG_LEARN_ALIAS, &alias, sizeof(alias));
	ATF_CHECK(!played.open && played.protocol_errors == 1);
	policies_connect_learner(-1);
	ATF_REQUIRE_EQ(IMSG_LEARN_ALIASES, played.type);
	memcpy(&list, played.data, sizeof(list));
	ATF_CHECK_EQ(2, list.n);
	ATF_CHECK_EQ(DOMAIN_ALIAS_LIST_MAX + 2, list.aliases[1].slot);
}

static void
check_names_problem(struct policy_state state, const char *part)
{
	netcfg->recv(POLICY_STATE, &state);
	ping();
	CHECK_HAS(enforcer_cluster(NULL)->names_problem, part);
}

TEST(state_of_netcfg_says_why_names_cannot_work)
{
	settings.npolicy_dns = 1;
	start(true);
	check_names_problem((struct policy_state){0}, "");
	check_names_problem((struct policy_state){.no_names = 1}, "the kernel");
	check_names_problem(
	    (struct policy_state){.other_server = IPADDR4(0xc0000235)},
	    "name server 192.0.2.53");
}
