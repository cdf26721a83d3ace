/* Which pods must have a port in the bridge, and when its absence counts. */
#include <stdio.h>
#include <string.h>

#include "regress/lib/test.h"
#include "weaved/kube/local_pods.h"

static struct local_pods *local_pods;
static uint64_t now = 100000;

/* "more" is JSON that is merged into a pod that runs here at 10.32.0.7. */
static enum watch_result
put(const char *name, const char *more)
{
	json_t *extra = json_loads(more, 0, NULL);
	json_t *pod =
	    json_pack("{s:{s:s, s:s}, s:{s:s}, s:{s:s, s:[{s:s}, {s:s}]}}",
		"metadata", "namespace", "x", "name", name, "spec", "nodeName",
		"here", "status", "phase", "Running", "podIPs", "ip", "fd00::7",
		"ip", "10.32.0.7");
	enum watch_result result;

	if (local_pods == NULL)
		ATF_REQUIRE((local_pods = local_pods_new("here")) != NULL);
	ATF_REQUIRE_EQ(0, json_object_update_recursive(pod, extra));
	result = local_pods_watch.put(local_pods, pod);
	json_decref(pod);
	json_decref(extra);
	return result;
}

static const char *
warning(void)
{
	static struct reason why;

	local_pods_warn(local_pods, &why);
	return why.detail;
}

/* Surveys a bridge with one port, when that is due. Returns the warning. */
static const char *
scan(const char *name, const char *address)
{
	struct ctl_port port = {0};

	strlcpy(port.name, name, sizeof(port.name));
	strlcpy(port.address, address, sizeof(port.address));
	ATF_REQUIRE(local_pods_due(local_pods) != UINT64_MAX);
	if (now < local_pods_due(local_pods))
		now = local_pods_due(local_pods);
	local_pods_begin(local_pods, now);
	local_pods_port(local_pods, &port);
	local_pods_end(local_pods);
	return warning();
}

TEST(only_running_local_pods_need_a_port)
{
	static const char *const pods[] = {
	    "{\"spec\":{\"hostNetwork\":true}}",
	    "{\"spec\":{\"nodeName\":\"there\"}}",
	    "{\"status\":{\"phase\":\"Pending\"}}",
	    "{\"status\":{\"phase\":\"Succeeded\"}}",
	    "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}",
	    "{\"status\":{\"containerStatuses\":[{\"state\":{}}]}}",
	};

	for (size_t i = 0; i < sizeof(pods) / sizeof(pods[0]); i++) {
		put("a",
		    "{\"status\":{\"containerStatuses\":[{}, {\"state\":{\"running\":{}}}]}}");
		ATF_CHECK(local_pods_due(local_pods) != UINT64_MAX);
		put("a", pods[i]);
		ATF_CHECK_MSG(
		    local_pods_due(local_pods) == UINT64_MAX, "%s", pods[i]);
	}
	local_pods_free(local_pods);
}

TEST(pod_is_reported_after_two_scans)
{
	put("a", "{}");
	ATF_CHECK_STREQ("", scan("", ""));
	ATF_CHECK_EQ(now + LOCAL_PODS_SOON_MS, local_pods_due(local_pods));
	ATF_CHECK_STREQ("", scan("x/a", ""));
	ATF_CHECK_EQ(now + LOCAL_PODS_AGAIN_MS, local_pods_due(local_pods));
	ATF_CHECK_STREQ("", scan("", "10.32.0.7"));
	ATF_CHECK_STREQ("", scan("x/ab", "10.32.0.7"));
	ATF_CHECK_STREQ("x/a (fd00::7)", scan("", "10.32.0.8"));
	ATF_CHECK_EQ(now + LOCAL_PODS_AGAIN_MS, local_pods_due(local_pods));
	/* A pod that comes during a survey is no part of it. */
	local_pods_begin(local_pods, now);
	put("b", "{}");
	local_pods_end(local_pods);
	ATF_CHECK_EQ(now + LOCAL_PODS_SOON_MS, local_pods_due(local_pods));
	ATF_CHECK_STREQ("x/a (fd00::7)", scan("", ""));
	ATF_CHECK_STREQ("x/a (fd00::7) and 1 more", scan("", ""));
	/* With another address, the pod may be on our network now. */
	put("a", "{\"status\":{\"podIPs\":[{\"ip\":\"10.32.0.9\"}]}}");
	ATF_CHECK_STREQ("x/b (fd00::7)", warning());
	local_pods_watch.begin(local_pods);
	local_pods_watch.end(local_pods);
	ATF_CHECK_STREQ("", warning());
	local_pods_free(local_pods);
}

TEST(names_and_count_are_bounded)
{
	char name[254] = "", cut[2 + 99 + 1];

	memset(name, 'n', sizeof(name) - 1);
	snprintf(cut, sizeof(cut), "x/%.99s", name);
	put(name, "{}");
	scan(cut, "");
	ATF_CHECK_STREQ("", scan(cut, ""));
	ATF_CHECK_EQ(WATCH_LEFT_OUT, put("a\tb", "{}"));
	for (unsigned i = 1; i <= LOCAL_PODS_MAX; i++) {
		snprintf(name, sizeof(name), "p%u", i);
		ATF_CHECK_EQ(
		    i == LOCAL_PODS_MAX, put(name, "{}") == WATCH_LEFT_OUT);
	}
	local_pods_free(local_pods);
}

TEST(pod_without_valid_names_is_left_out)
{
	static const char *const pods[] = {
	    "{\"metadata\":{\"name\":null}}",
	    "{\"metadata\":{\"namespace\":null}}",
	    "{\"metadata\":{\"namespace\":\"x/y\"}}",
	};
	char name[254] = "", more[512];

	for (size_t i = 0; i < sizeof(pods) / sizeof(pods[0]); i++)
		ATF_CHECK_EQ_MSG(
		    WATCH_LEFT_OUT, put("a", pods[i]), "%s", pods[i]);
	memset(name, 'n', sizeof(name) - 1);
	snprintf(
	    more, sizeof(more), "{\"metadata\":{\"namespace\":\"%s\"}}", name);
	ATF_CHECK_EQ(WATCH_LEFT_OUT, put(name, more));
	local_pods_free(local_pods);
}
