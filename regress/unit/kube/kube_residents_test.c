/* Which pods must have a port in the bridge, and when its absence counts. */
#include <atf-c.h>
#include <stdio.h>
#include <string.h>

#include "weaved/kube/residents.h"

static struct residents *residents;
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

	if (residents == NULL)
		ATF_REQUIRE((residents = residents_new("here")) != NULL);
	ATF_REQUIRE_EQ(0, json_object_update_recursive(pod, extra));
	result = residents_watch.put(residents, pod);
	json_decref(pod);
	json_decref(extra);
	return result;
}

static const char *
warning(void)
{
	static struct reason why;

	residents_warn(residents, &why);
	return why.detail;
}

/* Surveys a bridge with one port, when that is due. Returns the warning. */
static const char *
survey(const char *name, const char *address)
{
	struct ctl_port port = {0};

	strlcpy(port.name, name, sizeof(port.name));
	strlcpy(port.address, address, sizeof(port.address));
	ATF_REQUIRE(residents_due(residents) != UINT64_MAX);
	if (now < residents_due(residents))
		now = residents_due(residents);
	residents_begin(residents, now);
	residents_port(residents, &port);
	residents_end(residents);
	return warning();
}

ATF_TC_WITHOUT_HEAD(need_no_port);
ATF_TC_BODY(need_no_port, tc)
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
		ATF_CHECK(residents_due(residents) != UINT64_MAX);
		put("a", pods[i]);
		ATF_CHECK_MSG(
		    residents_due(residents) == UINT64_MAX, "%s", pods[i]);
	}
	residents_free(residents);
}

ATF_TC_WITHOUT_HEAD(missing_twice);
ATF_TC_BODY(missing_twice, tc)
{
	put("a", "{}");
	ATF_CHECK_STREQ("", survey("", ""));
	ATF_CHECK_EQ(now + RESIDENTS_SOON_MS, residents_due(residents));
	ATF_CHECK_STREQ("", survey("x/a", ""));
	ATF_CHECK_EQ(now + RESIDENTS_AGAIN_MS, residents_due(residents));
	ATF_CHECK_STREQ("", survey("", "10.32.0.7"));
	ATF_CHECK_STREQ("", survey("x/ab", "10.32.0.7"));
	ATF_CHECK_STREQ("x/a (fd00::7)", survey("", "10.32.0.8"));
	ATF_CHECK_EQ(now + RESIDENTS_AGAIN_MS, residents_due(residents));
	/* A pod that comes during a survey is no part of it. */
	residents_begin(residents, now);
	put("b", "{}");
	residents_end(residents);
	ATF_CHECK_EQ(now + RESIDENTS_SOON_MS, residents_due(residents));
	ATF_CHECK_STREQ("x/a (fd00::7)", survey("", ""));
	ATF_CHECK_STREQ("x/a (fd00::7) and 1 more", survey("", ""));
	/* With another address, the pod may be on our network now. */
	put("a", "{\"status\":{\"podIPs\":[{\"ip\":\"10.32.0.9\"}]}}");
	ATF_CHECK_STREQ("x/b (fd00::7)", warning());
	residents_watch.begin(residents);
	residents_watch.end(residents);
	ATF_CHECK_STREQ("", warning());
	residents_free(residents);
}

ATF_TC_WITHOUT_HEAD(limits);
ATF_TC_BODY(limits, tc)
{
	char name[254] = "", cut[2 + 99 + 1];

	memset(name, 'n', sizeof(name) - 1);
	snprintf(cut, sizeof(cut), "x/%.99s", name);
	put(name, "{}");
	survey(cut, "");
	ATF_CHECK_STREQ("", survey(cut, ""));
	ATF_CHECK_EQ(WATCH_LEFT_OUT, put("a\tb", "{}"));
	for (unsigned i = 1; i <= RESIDENTS_MAX; i++) {
		snprintf(name, sizeof(name), "p%u", i);
		ATF_CHECK_EQ(
		    i == RESIDENTS_MAX, put(name, "{}") == WATCH_LEFT_OUT);
	}
	residents_free(residents);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, need_no_port);
	ATF_TP_ADD_TC(tp, missing_twice);
	ATF_TP_ADD_TC(tp, limits);
	return atf_no_error();
}
