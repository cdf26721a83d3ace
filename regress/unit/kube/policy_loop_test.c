/* How the kube process answers the other processes about policies. */
#include "regress/unit/kube/kube_fixture.h"
#include "weaved/ipc/domain.h"
#include "weaved/ipc/pod_address.h"

#define REQUESTS_MAX 64

static uint32_t
ask(uint32_t type, const void *data, size_t len)
{
	play(&service, type, 1, -1, data, len);
	return answer_to(&service);
}

static uint32_t
explain(void)
{
	const struct ctl_explain question = {"x/web", "192.0.2.99"};

	return ask(IMSG_EXPLAIN, &question, sizeof(question));
}

static uint32_t
ask_answers(struct ctl_answers question)
{
	return ask(IMSG_ANSWERS, &question, sizeof(question));
}

TEST(requests_fail_while_policies_are_off)
{
	start_kube(false);
	ATF_CHECK_EQ(CAUSE_NO_KUBE, explain());
	ATF_CHECK_EQ(CAUSE_NO_KUBE, ask_answers((struct ctl_answers){0}));
	ATF_CHECK_EQ(CAUSE_NO_KUBE, ask(IMSG_DENIED, NULL, 0));
}

TEST(malformed_requests_are_protocol_errors)
{
	union {
		struct ctl_explain explain;
		struct ctl_answers answers;
		struct ctl_pod pod;
	} bad;

	start_kube(false);
	memset(&bad, 'x', sizeof(bad));
	PLAY(&service, IMSG_EXPLAIN, 1, bad.explain);
	PLAY(&service, IMSG_ANSWERS, 1, bad.answers);
	PLAY(&service, IMSG_POD, 1, bad.pod);
	PLAY(&service, IMSG_POD_ADDRESS, 0, (struct pod_address){0});
	ATF_CHECK_EQ(4, parent.got[IMSG_PROTOCOL_ERROR].count);
}

TEST(nothing_is_explained_until_pods_and_policies_are_known)
{
	start_kube(true);
	netcfg_is_ready();
	ATF_CHECK_EQ(CAUSE_POLICIES_READING, explain());
	list_cluster(
	    "{'metadata':{'namespace':'x','name':'web'},'status':{'podIP':'10.32.0.2'}}");
	ATF_CHECK_EQ(CAUSE_NONE, explain());
}

/* Returns the name that a warning gives to the pod with this address. */
static const char *
name_in_warning(uint32_t addr)
{
	const struct ipaddr client = ipaddr_from_ipv4(addr);

	PLAY(&learner, IMSG_LEARN_OVER_BUDGET, 0, client);
	ping_after(0);
	return finding_detail(CAUSE_DOMAINS_OVER_BUDGET);
}

TEST(host_ranges_limit_announcements_to_pod_cidr)
{
	struct pod_address pod = {
	    POD(513), .namespace = "x", .name = "web", .node = "a"};

	strlcpy(
	    settings.host_ranges, "kubernetes", sizeof(settings.host_ranges));
	settings.flows = true;
	start_kube(true);
	list_cluster(
	    "{'metadata':{'namespace':'x','name':'web'},'spec':{'nodeName':'a'}}");
	PLAY(&service, IMSG_POD_ADDRESS, 0, pod);
	CHECK_TEXT("10.32.2.1", name_in_warning(pod.addr));
	pod.addr = POD(257);
	PLAY(&service, IMSG_POD_ADDRESS, 0, pod);
	CHECK_HAS(name_in_warning(pod.addr), "x/web");
}

TEST(requests_for_refusals_are_capped_and_end_with_netcfg)
{
	start_kube(true);
	ATF_CHECK_EQ(CAUSE_POLICIES_READING, ask(IMSG_DENIED, NULL, 0));
	netcfg_is_ready();
	ATF_CHECK_EQ(CAUSE_POLICIES_READING, ask(IMSG_DENIED, NULL, 0));
	list_cluster("");
	netcfg_is_ready(); /* begins a poll, behind which the requests wait */
	for (int i = 0; i < REQUESTS_MAX; i++)
		ATF_REQUIRE_EQ(UNANSWERED, ask(IMSG_DENIED, NULL, 0));
	ATF_CHECK_EQ(CAUSE_POLICIES_READING, ask(IMSG_DENIED, NULL, 0));
	connect_as(&netcfg, IMSG_PIPE, PROC_NETCFG);
	ATF_CHECK_EQ(REQUESTS_MAX, service.got[IMSG_END].count);
}

TEST(invalid_pattern_or_learned_answer_is_refused)
{
	start_kube(true);
	ATF_CHECK_EQ(CAUSE_NONE, ask_answers((struct ctl_answers){0}));
	ATF_CHECK_EQ(
	    CAUSE_NO_PATTERN, ask_answers((struct ctl_answers){"a..*"}));
	PLAY(&learner, IMSG_LEARNED, 0, (struct learned){0});
	ATF_CHECK(!learner.closed);
	PLAY(&learner, IMSG_LEARNED, 0,
	    (struct learned){.nids = LEARNED_MAX + 1});
	ATF_CHECK(learner.closed && parent.got[IMSG_PROTOCOL_ERROR].count == 1);
}

TEST(new_learner_gets_the_aliases_that_have_not_expired)
{
	const struct domain_alias_list *list =
	    LAST_GOT(learner, IMSG_LEARN_ALIASES, domain_alias_list);
	struct domain_alias alias = {0};

	start_kube(true);
	for (; alias.slot < DOMAIN_ALIAS_LIST_MAX + 3; alias.slot++) {
		alias.until = now + alias.slot;
		PLAY(&learner, IMSG_LEARN_ALIAS, 0, alias);
	}
	alias.slot = DOMAIN_ALIASES;
	PLAY(&learner, IMSG_LEARN_ALIAS, 0, alias);
	ATF_CHECK(learner.closed && parent.got[IMSG_PROTOCOL_ERROR].count == 1);
	connect_as(&learner, IMSG_PIPE, PROC_LEARNER);
	ATF_CHECK_EQ(2, list->n);
	ATF_CHECK_EQ(DOMAIN_ALIAS_LIST_MAX + 2, list->aliases[1].slot);
}
