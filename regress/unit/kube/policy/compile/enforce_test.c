/*
 * Tests when network policies are sent to netcfg: all of them as soon as every
 * list has been read from the API server, then small changes, one at a time,
 * and all policies again after each failure.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "regress/lib/causes.h"
#include "regress/lib/kube/enforcer_rig.h"
#include "regress/lib/test.h"
#include "weaved/kube/api/json_filter.h"

TEST(answer_for_no_sent_pattern_needs_no_change)
{
	rig_begin();
	rig_read_lists();
	rig_result(0);
	ATF_CHECK(!enforcer_learned(
	    rig.enforcer, &(struct learned){.unused = {1}}, rig.now));
}

TEST(changes_are_batched_and_serialized)
{
	size_t before;

	rig_begin();
	rig_read_lists();
	ATF_CHECK_EQ(CTL_NETPOL_READING, rig_state());
	rig_result(0);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	/* Events that come soon after each other are sent as one change. */
	rig_event(ENFORCER_PODS, EVENT("ADDED", POD("c", "10.32.0.3")));
	rig_pass(ENFORCE_GATHER_MS / 2);
	rig_event(ENFORCER_PODS, EVENT("DELETED", POD("a", "10.32.0.1")));
	ATF_CHECK_EQ(0, rig.serial);
	rig_pass(ENFORCE_GATHER_MS / 2);
	ATF_CHECK(rig.serial != 0);
	ATF_CHECK_EQ(2, fake_netcfg_pods(rig.applied));
	/* The next change waits until netcfg has answered. */
	before = rig.messages;
	rig_event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	rig_pass(1000);
	ATF_CHECK_EQ(before, rig.messages);
	rig_result(0);
	rig_pass(1);
	ATF_CHECK_EQ(0, fake_netcfg_pods(rig.applied));
	rig_result(0);
	/* If a list is read again, objects that it lacks are removed. */
	rig_event(ENFORCER_POLICIES, EVENT("ADDED", POLICY("q")));
	rig_pass(100);
	rig_result(0);
	rig_answer(ENFORCER_PODS, 410, "");
	rig_pass(2000);
	rig_answer(ENFORCER_PODS, 200, LIST(POD("d", "10.32.0.4")));
	rig_pass(100);
	ATF_CHECK_EQ(1, fake_netcfg_pods(rig.applied));
	rig_end();
}

/*
 * While the rules leave out a policy, pod or namespace, the state is
 * CTL_NETPOL_INCOMPLETE.
 */
TEST(omitted_object_makes_state_incomplete)
{
	rig_begin();
	rig_read_lists();
	rig_result(0);
	for (enum enforcer_list i = 0; i < ENFORCER_LISTS; i++) {
		ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
		/*
		 * An object without a name is left out, just like one for which
		 * there is no room.
		 */
		rig_event(i, EVENT("ADDED", "{" META("x", "") "}"));
		rig_pass(100);
		ATF_CHECK_EQ(CTL_NETPOL_INCOMPLETE, rig_state());
		rig_answer(i, 410, "");
		rig_pass(2000);
		rig_answer(i, 200, LIST(""));
		rig_pass(100);
		if (rig.serial != 0)
			rig_result(0);
	}
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	/*
	 * After a policy was deleted, there may be room for one that was left
	 * out. So the list of policies is read again when the watch ends.
	 */
	rig_event(ENFORCER_POLICIES, EVENT("ADDED", "{" META("x", "") "}"));
	rig_event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	rig_answer(ENFORCER_POLICIES, 200, "");
	rig_pass(2000);
	ATF_CHECK(strstr(rig.path[ENFORCER_POLICIES], "watch=1") == NULL);
	rig_answer(ENFORCER_POLICIES, 200, LIST(""));
	rig_pass(100);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	rig_end();
}

/*
 * Each time the kernel refuses the policies, the kube process waits longer
 * before it sends all of them again.
 */
TEST(refused_policies_back_off)
{
	const struct ctl_pod pod = {
	    .addr = 0x0a200009, .namespace = "x", .name = "new"};

	rig_begin();
	rig_read_lists();
	for (unsigned delay = 1000; delay <= 64000; delay *= 2) {
		rig_result(ENOSPC);
		ATF_CHECK_EQ(CTL_NETPOL_REFUSED, rig_state());
		/* A new pod must not make the next attempt come earlier. */
		enforcer_bind(rig.enforcer, 1, &pod, rig.now);
		rig_pass((delay > 60000 ? 60000 : delay) - 10);
		ATF_CHECK_EQ(0, rig.serial);
		rig_pass(20);
		ATF_REQUIRE(rig.serial != 0);
		ATF_CHECK_EQ(2, fake_netcfg_pods(rig.applied));
	}
	rig_result(0);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	/*
	 * Another program has removed the rules, and the kernel does not let
	 * netcfg restore them.
	 */
	rig.netcfg = (struct policy_state){.refused = 8};
	ATF_CHECK_EQ(CTL_NETPOL_REFUSED, rig_state());
	rig.netcfg.enforced = 1;
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	rig_end();
}

/*
 * While the netcfg process does not run, no policies are sent to it. After its
 * restart, it gets all of them.
 */
TEST(new_netcfg_gets_all_policies)
{
	size_t before;

	rig_begin();
	rig_read_lists();
	enforcer_disconnected(rig.enforcer);
	rig.serial = 0;
	before = rig.messages;
	rig_event(ENFORCER_PODS, EVENT("DELETED", POD("a", "10.32.0.1")));
	rig_pass(1000);
	ATF_CHECK_EQ(before, rig.messages);
	enforcer_connected(rig.enforcer, rig.now);
	/* Messages wait while the pipe to netcfg is full. */
	rig.full = true;
	rig_pass(10);
	ATF_CHECK_EQ(before, rig.messages);
	rig.full = false;
	enforcer_drained(rig.enforcer);
	ATF_CHECK(rig.serial != 0);
	ATF_CHECK_EQ(1, fake_netcfg_pods(rig.applied));
	rig_end();
}

/* netcfg keeps the pods blocked until it gets a message. */
TEST(forbidden_policies_give_netcfg_nothing)
{
	rig_begin();
	for (unsigned i = 0; i < 3; i++) {
		rig_answer(ENFORCER_POLICIES, 403, "");
		rig_pass(60000);
	}
	ATF_CHECK_EQ(0, rig.messages);
	ATF_CHECK_EQ(CTL_NETPOL_READING, rig_state());
	rig_read_lists();
	rig_result(0);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	/* Policies stay in force if the permission is lost later. */
	rig_answer(ENFORCER_PODS, 403, "");
	rig_pass(60000);
	ATF_CHECK_EQ(2, fake_netcfg_pods(rig.applied));
	rig_end();
}

/*
 * When a new pod is reported to the enforcer, the enforcer answers only once
 * the pod's policies are in force.
 */
TEST(new_pod_is_confirmed_once_its_rules_are_in_force)
{
	struct ctl_pod pod = {
	    .addr = 0x0a200009, .namespace = "x", .name = "new"};

	rig_begin();
	rig_read_lists();
	rig_result(0);
	enforcer_bind(rig.enforcer, 7, &pod, rig.now);
	rig_pass(100);
	ATF_CHECK_EQ(0, rig.bound);
	rig_event(ENFORCER_PODS, EVENT("ADDED", POD("new", "")));
	rig_pass(100);
	ATF_CHECK_EQ(3, fake_netcfg_pods(rig.applied));
	rig_result(0);
	for (enum enforcer_list i = 0; i < ENFORCER_LISTS; i++) {
		rig_event(i, "");
		rig.missed[i] = "";
	}
	for (int i = 0; i < 120; i++)
		rig_pass(10);
	ATF_CHECK_EQ_MSG(0, rig.bound, "netcfg has not answered yet");
	rig_result(0);
	ATF_CHECK_EQ(7, rig.bound);
	ATF_CHECK(rig.bound_done);
	pod.gone = 1;
	enforcer_bind(rig.enforcer, 8, &pod, rig.now);
	rig_pass(100);
	rig_result(0);
	ATF_CHECK_EQ(8, rig.bound);
	ATF_CHECK_EQ(2, fake_netcfg_pods(rig.applied));
	/* The pod is gone already, so there is nothing to change. */
	enforcer_bind(rig.enforcer, 9, &pod, rig.now);
	rig_pass(100);
	ATF_CHECK_EQ(9, rig.bound);
	/* The API server never reports this pod. */
	strlcpy(pod.name, "never", sizeof(pod.name));
	pod.gone = 0;
	enforcer_bind(rig.enforcer, 10, &pod, rig.now);
	rig_pass(ENFORCE_BIND_MS + 1);
	ATF_CHECK_EQ(10, rig.bound);
	ATF_CHECK(!rig.bound_done);
	rig_end();
}

/*
 * If the API server tells nothing about one of the lists for some minutes, the
 * policies in force may be outdated. The state then says since when.
 */
TEST(silent_server_makes_state_outdated)
{
	uint64_t begun = (uint64_t)time(NULL);

	rig_begin();
	rig_pass(ENFORCE_SILENT_MS);
	ATF_CHECK(rig_outdated_since() != 0);
	rig_read_lists();
	ATF_CHECK_EQ(0, rig_outdated_since());
	rig_result(0);
	rig_pass(ENFORCE_SILENT_MS - 1000);
	ATF_CHECK_EQ(0, rig_outdated_since());
	rig_event(ENFORCER_PODS, EVENT("BOOKMARK", POD("a", "10.32.0.1")));
	rig_event(ENFORCER_NAMESPACES, EVENT("BOOKMARK", POLICY("x")));
	rig_pass(1000);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	ATF_CHECK(rig_outdated_since() >= begun - ENFORCE_SILENT_MS / 1000 - 1);
	ATF_CHECK(rig_outdated_since() <=
	    (uint64_t)time(NULL) - ENFORCE_SILENT_MS / 1000 + 1);
	/* The server accepts the new watch, and sends no bookmarks. */
	rig_event(ENFORCER_POLICIES, "");
	rig_pass(2000);
	ATF_CHECK_EQ(0, rig_outdated_since());
	for (unsigned i = 0; i < 10; i++) {
		rig_pass(WATCH_QUIET_MS);
		ATF_CHECK_EQ(0, rig_outdated_since());
		for (enum enforcer_list j = 0; j < ENFORCER_LISTS; j++)
			rig_event(j, "");
	}
	/* A failure shows at once. */
	rig_answer(ENFORCER_PODS, 500, "");
	rig_pass(1);
	ATF_CHECK(rig_outdated_since() != 0);
	rig_end();
}

/*
 * If the policies of a namespace need too much room, the state names that
 * namespace. All rules are sent again from time to time, because there may be
 * enough room later.
 */
TEST(oversized_namespace_is_named)
{
	struct ctl_netpol policies = {0};
	size_t len, before;
	char *text;
	FILE *out = open_memstream(&text, &len);

	ATF_REQUIRE(out != NULL);
	fputs("{\"type\":\"ADDED\",\"object\":{" META(
		  "x", "large") ",\"spec\":{\"ingress\":[{}",
	    out);
	for (unsigned i = 0; i < 17000; i++)
		fprintf(out,
		    ",{\"from\":[{\"ipBlock\":{\"cidr\":\"9.%u.%u.1/32\"}}]}",
		    i / 256, i % 256);
	fputs("]}}}\n", out);
	ATF_REQUIRE_EQ(0, fclose(out));
	rig_begin();
	rig_read_lists();
	rig_result(0);
	rig_event(ENFORCER_POLICIES, text);
	free(text);
	rig_pass(100);
	rig_result(0);
	ATF_CHECK_EQ(CTL_NETPOL_NO_ROOM, rig_state());
	enforcer_describe(rig.enforcer, &rig.netcfg, &policies);
	ATF_CHECK_STREQ("x", policies.refused);
	before = rig.messages;
	rig_pass(ENFORCE_AGAIN_MS - 200);
	ATF_CHECK_EQ(before, rig.messages);
	rig_pass(200);
	rig_result(0);
	ATF_CHECK_EQ(CTL_NETPOL_NO_ROOM, rig_state());
	/* The other policy of the namespace admits nobody either. */
	rig_event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("large")));
	rig_pass(100);
	ATF_CHECK_EQ(0, rig.serial);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	rig_end();
}

/* Policies are in force only while the kernel has confirmed the last change. */
TEST(in_force_needs_kernel_confirmation)
{
	rig_begin();
	rig_read_lists();
	rig_result(0);
	rig_event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	rig_pass(100);
	rig_pass(ENFORCE_CONFIRM_MS);
	rig_pass(0);
	ATF_CHECK_EQ(CTL_NETPOL_UNCONFIRMED, rig_state());
	rig_result(0);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	enforcer_disconnected(rig.enforcer);
	ATF_CHECK_EQ(CTL_NETPOL_UNCONFIRMED, rig_state());
	enforcer_connected(rig.enforcer, rig.now);
	rig_pass(100);
	ATF_CHECK_EQ(CTL_NETPOL_UNCONFIRMED, rig_state());
	rig_result(0);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	rig_end();
}

static const char *
unknown_pod(void)
{
	static struct reason stuck, ignored, unknown;

	reason_set(&unknown, CAUSE_NONE);
	enforcer_warn(rig.enforcer, &stuck, &ignored, &unknown);
	return unknown.detail;
}

/*
 * A pod that the API server does not list is named, until it goes or is listed.
 */
TEST(unlisted_pod_is_named)
{
	struct ctl_pod pod = {0x0a200009, 0, "x", "static"};

	rig_begin();
	rig_read_lists();
	rig_result(0);
	for (pod.gone = 0; pod.gone < 2; pod.gone++) {
		enforcer_bind(rig.enforcer, 1, &pod, rig.now);
		ATF_CHECK_STREQ("", unknown_pod());
		rig_pass(ENFORCE_BIND_MS);
		ATF_CHECK_STREQ(pod.gone ? "" : "x/static", unknown_pod());
	}
	pod.gone = 0;
	enforcer_bind(rig.enforcer, 1, &pod, rig.now);
	rig_pass(ENFORCE_BIND_MS);
	rig_event(ENFORCER_PODS, EVENT("ADDED", POD("static", "")));
	rig_event(ENFORCER_PODS, EVENT("DELETED", POD("static", "")));
	ATF_CHECK_STREQ("", unknown_pod());
	rig_end();
}

/*
 * A policy that is too large to read isolates its namespace, and is named. When
 * it has been deleted, the policies are read again.
 */
TEST(huge_policy_isolates_its_namespace)
{
	static char filler[JSON_FILTER_KEPT_MAX];
	struct reason stuck = {0}, ignored = {0}, unknown = {0};

	memset(filler, '1', sizeof(filler) - 1);
	rig_begin();
	rig_read_lists();
	rig_result(0);
	rig_event(ENFORCER_POLICIES,
	    "{\"type\":\"MODIFIED\",\"object\":{" META(
		"x", "p") ",\"spec\":{\"ingress\":[");
	rig_event(ENFORCER_POLICIES, filler);
	rig_event(ENFORCER_POLICIES, "]}}}\n");
	rig_pass(100);
	ATF_CHECK_EQ(2, fake_netcfg_pods(rig.applied));
	ATF_CHECK_EQ(CTL_NETPOL_INCOMPLETE, rig_state());
	enforcer_warn(rig.enforcer, &stuck, &ignored, &unknown);
	ATF_CHECK(strstr(details_of(&ignored), "\tx/p\t") != NULL);
	if (rig.serial != 0)
		rig_result(0);
	rig_event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	rig_pass(100);
	rig_answer(ENFORCER_POLICIES, 200, LIST(""));
	rig_pass(100);
	ATF_CHECK_EQ(0, fake_netcfg_pods(rig.applied));
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	rig_end();
}

/* A pod cannot leave its isolation by becoming too large to read. */
TEST(huge_pod_stays_isolated)
{
	static char filler[JSON_FILTER_KEPT_MAX];

	memset(filler, 'x', sizeof(filler) - 1);
	rig_begin();
	rig_read_lists();
	rig_result(0);
	for (size_t less = 0; less < 300; less += 20) {
		rig_event(ENFORCER_PODS,
		    "{\"type\":\"MODIFIED\",\"object\":{" META(
			"x", "a") ",\"spec\":{\"containers\":[{\"ports\":\"");
		rig_event(ENFORCER_PODS, filler + less);
		rig_event(ENFORCER_PODS,
		    "\"}],\"nodeName\":\"here\"},\"status\":{\"podIP\":\"10.32.0.1\"}}}\n");
		rig_pass(100);
		ATF_CHECK_EQ(2, fake_netcfg_pods(rig.applied));
		if (rig.serial != 0)
			rig_result(0);
		ATF_CHECK(less > 0 || rig_state() == CTL_NETPOL_INCOMPLETE);
	}
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, rig_state());
	rig_end();
}
