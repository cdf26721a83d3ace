/*
 * A new pod gets its network in time, and only with the policies that existed
 * before it, also if the server of some watches hangs.
 */
#include <string.h>

#include "regress/lib/kube/enforcer_rig.h"
#include "regress/lib/test.h"
#include "weaved/kube/policy/new_pods.h"

#define ADDR 0x0a200009
#define NEW_POD EVENT("ADDED", POD("new", ""))
#define NEW_POLICY EVENT("ADDED", POLICY("q"))

static size_t known_before;
static bool was_ever_open;

static bool
has_network(void)
{
	return fake_netcfg_known(rig.applied, ADDR) > known_before;
}

static bool
is_isolated(uint32_t addr)
{
	return !fake_netcfg_admits(rig.applied, false, 1, addr, 6, 80);
}

/* Lets time pass, while netcfg confirms each change. */
static void
pass(uint64_t ms)
{
	for (const uint64_t end = rig.now + ms; rig.now < end;) {
		rig_pass(10);
		was_ever_open |= has_network() && !is_isolated(ADDR);
		if (rig.serial != 0)
			rig_result(0);
	}
}

/* No pod is isolated, the watches run, and probes find no changes. */
static void
begin(void)
{
	rig_begin();
	rig_read_lists();
	for (enum enforcer_list i = 0; i < ENFORCER_LISTS; i++) {
		rig_event(i, "");
		rig.missed[i] = "";
	}
	rig_event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	pass(100);
}

static void
report(bool gone)
{
	enforcer_bind(rig.enforcer, 7,
	    &(struct ctl_pod){ADDR, gone, "x", "new"}, rig.now);
}

static void
start_pod(void)
{
	rig_event(ENFORCER_PODS, NEW_POD);
	report(false);
}

TEST(pod_that_was_listed_a_moment_ago_does_not_wait)
{
	begin();
	rig_event(ENFORCER_PODS, NEW_POD);
	pass(150);
	report(false);
	pass(10);
	ATF_CHECK(has_network() && rig.bound_done);
	rig_end();
}

TEST(pod_starts_with_the_policy_that_a_silent_watch_has_missed)
{
	begin();
	rig_event(ENFORCER_POLICIES, "{\"type\":\"ADD");
	rig.missed[ENFORCER_POLICIES] = NULL;
	start_pod();
	pass(5000);
	ATF_CHECK(!has_network() && rig.bound == 0);
	rig.missed[ENFORCER_POLICIES] = NEW_POLICY;
	pass(1100);
	ATF_CHECK(has_network() && !was_ever_open);
	/* The end of the probe leaves no gap. */
	rig_answer(ENFORCER_POLICIES, 200, "");
	pass(10);
	ATF_CHECK(strstr(rig.path[ENFORCER_POLICIES], "Bookmarks") != NULL);
	rig_end();
}

TEST(pod_starts_although_all_watches_are_silent)
{
	begin();
	rig.missed[ENFORCER_PODS] = NEW_POD;
	rig.missed[ENFORCER_POLICIES] = NEW_POLICY;
	report(false);
	pass(1500);
	ATF_CHECK(has_network() && !was_ever_open);
	rig_end();
}

TEST(pod_waits_for_the_list_if_the_policies_have_expired)
{
	begin();
	rig.missed[ENFORCER_POLICIES] = EVENT("ERROR", "{\"code\":410}");
	start_pod();
	pass(3000);
	rig_answer(ENFORCER_POLICIES, 200, LIST(POLICY("q")));
	rig.missed[ENFORCER_POLICIES] = "";
	pass(10);
	rig_event(ENFORCER_POLICIES, "");
	pass(200);
	ATF_CHECK(has_network() && !was_ever_open);
	rig_end();
}

TEST(pod_with_the_name_of_an_old_one_waits_too)
{
	begin();
	rig_event(ENFORCER_PODS, EVENT("ADDED", POD("new", "10.32.0.9")));
	pass(200);
	report(true);
	known_before = fake_netcfg_known(rig.applied, ADDR);
	was_ever_open = false;
	rig.missed[ENFORCER_POLICIES] = NEW_POLICY;
	report(false);
	pass(200);
	ATF_CHECK(has_network() && !was_ever_open);
	rig_end();
}

TEST(new_sandbox_does_not_wait_while_the_api_server_is_away)
{
	begin();
	rig_event(ENFORCER_PODS, EVENT("ADDED", POD("new", "10.32.0.9")));
	pass(200);
	for (enum enforcer_list i = 0; i < ENFORCER_LISTS; i++) {
		rig.missed[i] = NULL;
		rig_answer(i, 0, "");
	}
	report(true);
	known_before = fake_netcfg_known(rig.applied, ADDR);
	report(false);
	pass(100);
	ATF_CHECK(has_network());
	rig_end();
}

TEST(pod_does_not_wait_for_a_long_list_of_all_pods)
{
	begin();
	rig_answer(ENFORCER_PODS, 410, "");
	report(false);
	pass(1100);
	ATF_CHECK(strstr(rig.path[LOOKUP], "nodeName%3Dhere") != NULL);
	rig_answer(LOOKUP, 200, LIST(POD("new", "") "," POD("stale", "")));
	pass(300);
	ATF_CHECK(has_network());
	/* The long list is older than the pod. */
	rig_answer(ENFORCER_PODS, 200, LIST(""));
	pass(60000);
	ATF_CHECK_EQ(1, enforcer_cluster(rig.enforcer)->npods);
	ATF_CHECK_STREQ("", rig.path[LOOKUP]);
	enforcer_bind(rig.enforcer, 8,
	    &(struct ctl_pod){ADDR + 1, 0, "x", "next"}, rig.now);
	pass(1100);
	ATF_CHECK(strstr(rig.path[LOOKUP], "resourceVersion=0") != NULL);
	rig_end();
}

TEST(without_any_answer_the_pod_starts_late_and_the_watch_stays)
{
	begin();
	rig.missed[ENFORCER_POLICIES] = NULL;
	start_pod();
	pass(NEW_PODS_WAIT_MS - 100);
	ATF_CHECK(!has_network());
	pass(200);
	ATF_CHECK(has_network());
	ATF_CHECK_MSG(rig.probes > 4 && rig.probes < 10, "%u", rig.probes);
	ATF_CHECK(strstr(rig.path[ENFORCER_POLICIES], "Bookmarks") != NULL);
	rig_end();
}

/* A server that has lost its etcd goes on sending them. */
TEST(bookmark_confirms_no_policies)
{
	begin();
	rig.missed[ENFORCER_POLICIES] = NULL;
	start_pod();
	pass(100);
	rig_event(ENFORCER_POLICIES,
	    EVENT("BOOKMARK", "{\"metadata\":{\"resourceVersion\":\"99\"}}"));
	pass(5000);
	ATF_CHECK(!has_network());
	rig_end();
}

TEST(probe_obeys_retry_after)
{
	begin();
	watcher_hold(rig.watchers[ENFORCER_POLICIES], rig.now + 5000);
	start_pod();
	pass(4900);
	ATF_CHECK(!has_network());
	pass(300);
	ATF_CHECK(has_network());
	rig_end();
}

/* client-go notices a server that hangs after 45 s. */
TEST(missed_policy_reaches_running_pods_within_45_seconds)
{
	begin();
	rig.missed[ENFORCER_POLICIES] = NEW_POLICY;
	pass(30000);
	ATF_CHECK(rig.probes == 0 && !is_isolated(0x0a200001));
	pass(15000);
	ATF_CHECK(is_isolated(0x0a200001));
	rig_end();
}
