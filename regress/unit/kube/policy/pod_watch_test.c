/*
 * Which lists the enforcer reads before it sends rules: the pods of our node or
 * all pods, the cluster policies, and the nodes.
 */
#include <string.h>

#include "common/log.h"
#include "regress/lib/kube/enforcer_rig.h"
#include "regress/lib/test.h"
#include "weaved/kube/policy/pod_watch.h"

/* Returns true if the present request is for the pods of our node only. */
static bool
asks_for_ours(void)
{
	ATF_REQUIRE(rig.path[ENFORCER_PODS][0] != '\0');
	return strstr(rig.path[ENFORCER_PODS], "spec.nodeName%3Dhere") != NULL;
}

/* All pods are read from the first policy until after the last. */
TEST(all_pods_are_read_only_with_policies)
{
	static const char ours[] = LIST(POD("a", "10.32.0.1"));

	rig_begin();
	rig_pass(1);
	ATF_CHECK(asks_for_ours());
	ATF_CHECK(strstr(rig.path[ENFORCER_PODS], "resourceVersion=0") != NULL);
	rig_answer(ENFORCER_PODS, 200, ours);
	rig_answer(ENFORCER_NAMESPACES, 200, LIST(""));
	rig_answer(ENFORCER_POLICIES, 200, LIST(""));
	rig_pass(100);
	rig_result(0);
	ATF_CHECK(asks_for_ours() && rig_state() == CTL_NETPOL_ENFORCED);

	rig_event(ENFORCER_POLICIES, EVENT("ADDED", POLICY("p")));
	rig_pass(100);
	ATF_CHECK_EQ(1, fake_netcfg_pods(rig.applied));
	rig_result(0);
	ATF_CHECK(!asks_for_ours() && rig_state() == CTL_NETPOL_INCOMPLETE);
	ATF_CHECK(strstr(rig.path[ENFORCER_PODS], "resourceVersion") == NULL);
	/* A new pod's containers would not reach their peers yet. */
	enforcer_bind(rig.enforcer, 7,
	    &(struct ctl_pod){
		.namespace = "x", .name = "a", .addr = 0x0a200001},
	    rig.now);
	rig_pass(100);
	if (rig.serial != 0)
		rig_result(0);
	ATF_CHECK_EQ(0, rig.bound);
	rig_answer(ENFORCER_PODS, 200, ours);
	rig_pass(100);
	if (rig.serial != 0)
		rig_result(0);
	ATF_CHECK(rig.bound == 7 && rig_state() == CTL_NETPOL_ENFORCED);

	rig_event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	rig_pass(100);
	rig_result(0);
	rig_pass(POD_WATCH_LINGER_MS - 1000);
	ATF_CHECK(!asks_for_ours());
	rig_pass(1000);
	ATF_CHECK(asks_for_ours());
	ATF_CHECK(strstr(rig.path[ENFORCER_PODS], "resourceVersion") == NULL);
	/* A policy comes while the shorter list is on its way. */
	rig_event(ENFORCER_POLICIES, EVENT("ADDED", POLICY("q")));
	rig_pass(100);
	ATF_CHECK(!asks_for_ours() && fake_netcfg_pods(rig.applied) == 1);
	rig_end();
}

/* Rules made from our own pods would end the connections with other nodes. */
TEST(first_rules_wait_for_pods_of_all_nodes)
{
	rig_begin();
	rig_answer(ENFORCER_PODS, 200, LIST(POD("a", "10.32.0.1")));
	rig_pass(100);
	rig_read_lists();
	rig_end();
}

/* Returns when one of 1,000 nodes asks for all pods after this policy, ms. */
static uint64_t
delay_after(const char *policy)
{
	struct pod_watch pod_watch = {0};
	struct cluster *cluster = cluster_new("here");
	struct watcher *pods;
	json_t *objects[] = {json_loads(POD("a", "10.32.0.1"), 0, NULL),
	    json_loads(policy, 0, NULL)};
	uint64_t at;

	memset(&rig, 0, sizeof(rig));
	pods = rig_watch(NULL, &pods_watch, cluster, NULL, NULL);
	pods_watch.put(cluster, objects[0]);
	policies_watch.put(cluster, objects[1]);
	at = pod_watch_tick(&pod_watch, cluster, pods, 1000, 1);
	json_decref(objects[0]);
	json_decref(objects[1]);
	watcher_free(pods);
	cluster_free(cluster);
	return at == UINT64_MAX ? 0 : at - 1;
}

TEST(nodes_list_all_pods_at_different_times)
{
	size_t late = 0, late_concerned = 0;
	uint64_t ms;

	log_set_level(LOGLEVEL_ERROR);
	for (int i = 0; i < 200; i++) {
		ms = delay_after("{" META("y", "p") ",\"spec\":{}}") / 500;
		ATF_REQUIRE(ms / 2 < POD_WATCH_SPREAD_MS);
		late += ms >= POD_WATCH_SPREAD_MS;
		ms = delay_after(POLICY("p")) / 500;
		ATF_REQUIRE(ms / 2 < POD_WATCH_URGENT_MS);
		late_concerned += ms >= POD_WATCH_URGENT_MS;
	}
	ATF_CHECK(late > 40 && late < 160);
	ATF_CHECK(late_concerned > 40 && late_concerned < 160);
}

#define FENCE(peer)                                                        \
	"{\"metadata\":{\"name\":\"fence\"},\"spec\":{\"tier\":\"Admin\"," \
	"\"priority\":1,\"subject\":{\"namespaces\":{}},\"egress\":[{"     \
	"\"action\":\"Deny\",\"to\":[{\"" peer "\":{}}]}]}}"

/* Reads a pod that no NetworkPolicy isolates. The tiers are yet to come. */
static void
begin_tiers(bool expected)
{
	rig_begin();
	rig.has_tiers = true;
	if (expected)
		enforcer_expect_tiers(rig.enforcer);
	rig_answer(ENFORCER_POLICIES, 200, LIST(""));
	rig_answer(ENFORCER_NAMESPACES, 200, LIST(""));
	rig_pass(100);
	ATF_CHECK_STREQ("", rig.path[TIERS]);
	rig_answer(ENFORCER_PODS, 200, LIST(POD("a", "10.32.0.1")));
	rig_pass(100);
	ATF_CHECK_EQ(0, rig.messages);
}

/* Waits for the next request. Returns true if it asks for this version. */
static bool
asks_for(const char *version)
{
	while (rig.path[TIERS][0] == '\0')
		rig_pass(100);
	return strstr(rig.path[TIERS], version) != NULL;
}

/*
 * Answers the next request; 404 holds for both versions. Returns how many pods
 * are isolated then.
 */
static size_t
answer_tiers(unsigned status, const char *text)
{
	if (asks_for("/v1beta1/") && status == 404) {
		rig_answer(TIERS, status, text);
		ATF_REQUIRE(asks_for("/v1alpha2/"));
	}
	rig_answer(TIERS, status, text);
	rig_pass(100);
	if (strstr(rig.path[ENFORCER_PODS], "pods?limit") != NULL) {
		rig_answer(ENFORCER_PODS, 200, LIST(POD("a", "10.32.0.1")));
		rig_pass(100);
	}
	if (rig.serial != 0)
		rig_result(0);
	rig_pass(100);
	if (rig.serial != 0)
		rig_result(0);
	return fake_netcfg_pods(rig.applied);
}

/* The kind comes later, a server denies it by mistake, and then it goes. */
TEST(tiers_are_dropped_only_if_their_kind_stays_absent)
{
	uint64_t since;

	begin_tiers(false);
	ATF_CHECK_EQ(0, answer_tiers(404, ""));
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	ATF_CHECK_EQ(0, rig_outdated_since());
	ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("namespaces"))));
	for (int i = 0; i < 2; i++) {
		ATF_CHECK_EQ(1, answer_tiers(404, ""));
		ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("namespaces"))));
		rig_pass(WATCH_ABSENT_MS);
	}
	/* Losing the right does not remove them. */
	for (int i = 0; i < 6; i++)
		ATF_CHECK_EQ(1, answer_tiers(403, ""));
	ATF_CHECK(rig_outdated_since() != 0);
	ATF_CHECK_EQ(1, answer_tiers(404, ""));
	for (since = rig.now; answer_tiers(404, "") == 1;)
		ATF_REQUIRE(rig.now < since + WATCH_ABSENT_MS);
	ATF_CHECK_EQ(0, rig_outdated_since());
	rig_end();
}

/* Answers 404 for one version, which must lead to a request for the other. */
static void
refuse_version(const char *version, const char *other)
{
	ATF_REQUIRE(asks_for(version));
	rig_answer(TIERS, 404, "");
	ATF_REQUIRE(asks_for(other));
	ATF_CHECK_EQ(1, fake_netcfg_pods(rig.applied));
}

TEST(tiers_stay_in_force_while_the_served_versions_change)
{
	begin_tiers(false);
	ATF_REQUIRE(asks_for("/v1beta1/"));
	rig_answer(TIERS, 404, "");
	ATF_REQUIRE(asks_for("/v1alpha2/"));
	ATF_CHECK_EQ(0, rig.messages);
	ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("namespaces"))));
	refuse_version("/v1alpha2/", "/v1beta1/");
	ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("namespaces"))));
	refuse_version("/v1beta1/", "/v1alpha2/");
	ATF_CHECK_EQ(0, rig_outdated_since());

	/* The newer version is asked for again when a long watch ends. */
	watcher_data(rig.watchers[TIERS], "", 0, rig.now);
	rig_pass(20000);
	rig_answer(TIERS, 200, "");
	ATF_CHECK(asks_for("/v1beta1/"));
	ATF_CHECK_EQ(1, fake_netcfg_pods(rig.applied));
	rig_end();
}

/* If the kernel has such rules, a new process does not believe one answer. */
TEST(expected_tiers_need_second_answer)
{
	uint64_t since;

	begin_tiers(true);
	for (since = rig.now; rig.messages == 0; answer_tiers(404, ""))
		ATF_REQUIRE(rig.now < since + 3 * WATCH_ABSENT_MS);
	ATF_CHECK(rig.now >= since + WATCH_ABSENT_MS);
	rig_end();
}

TEST(no_refusal_stands_for_the_tiers_of_a_cluster_that_may_have_them)
{
	for (unsigned status = 403; status <= 404; status++) {
		begin_tiers(false);
		enforcer_hold_tiers(rig.enforcer, false, status == 404);
		for (int i = 0; i < 8; i++)
			answer_tiers(status, "");
		ATF_CHECK_EQ(0, rig.messages);
		ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("namespaces"))));
		rig_end();
	}
}

/* Another object in place of the list removes no policy that is in force. */
TEST(answer_that_is_no_list_removes_no_tier)
{
	static const char other[] = "{\"kind\":\"ConfigMap\"}";

	begin_tiers(false);
	answer_tiers(200, "{\"kind\"]");
	ATF_CHECK_EQ(0, rig.messages);
	for (int i = 0; i < 2; i++) {
		ATF_CHECK_EQ(0, answer_tiers(200, other));
		ATF_REQUIRE(asks_for("/v1alpha2/"));
		ATF_CHECK_EQ(0, answer_tiers(200, other));
		ATF_CHECK(rig_state() == CTL_NETPOL_ENFORCED &&
		    rig_outdated_since() == 0);
	}
	ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("namespaces"))));
	for (int i = 0; i < 8; i++)
		ATF_CHECK_EQ(1, answer_tiers(200, other));
	rig_end();
	begin_tiers(true);
	watcher_data(rig.watchers[TIERS], other, strlen(other), rig.now);
	ATF_CHECK(watcher_stuck(rig.watchers[TIERS]));
	for (int i = 0; i < 8; i++)
		answer_tiers(200, other);
	ATF_CHECK_EQ(0, rig.messages);
	rig_end();
}

/* The first rules would lack the Deny for the pods of other nodes. */
TEST(tiers_await_pods)
{
	begin_tiers(false);
	rig_answer(TIERS, 200, LIST(FENCE("namespaces")));
	rig_pass(100);
	ATF_CHECK(!asks_for_ours() && rig.messages == 0);
	rig_answer(ENFORCER_PODS, 200, LIST(POD("a", "10.32.0.1")));
	rig_pass(100);
	ATF_CHECK_EQ(1, fake_netcfg_pods(rig.applied));
	rig_end();
}

/* A Deny of nodes would miss those that have not been read yet. */
TEST(tiers_await_nodes)
{
	struct nodes *nodes = nodes_new("here");

	begin_tiers(false);
	enforcer_set_nodes(rig.enforcer, nodes, rig.now);
	answer_tiers(200, LIST(FENCE("nodes")));
	ATF_CHECK_EQ(0, rig.messages);
	nodes_end(nodes);
	enforcer_set_nodes(rig.enforcer, nodes, rig.now);
	rig_pass(100);
	ATF_CHECK_EQ(1, fake_netcfg_pods(rig.applied));
	rig_end();
	nodes_free(nodes);
}

/* Once rules are in force, missing nodes must not hold up other changes. */
TEST(missing_nodes_do_not_delay_later_tiers)
{
	struct nodes *nodes = nodes_new("here");

	begin_tiers(false);
	enforcer_set_nodes(rig.enforcer, nodes, rig.now);
	ATF_CHECK_EQ(0, answer_tiers(404, ""));
	ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("nodes"))));
	ATF_CHECK_EQ(CTL_NETPOL_INCOMPLETE, rig_state());
	nodes_end(nodes);
	enforcer_set_nodes(rig.enforcer, nodes, rig.now);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	rig_end();
	nodes_free(nodes);
}
