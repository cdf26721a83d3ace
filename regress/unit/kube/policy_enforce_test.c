/*
 * Tests when network policies are sent to netcfg: all of them as soon as every
 * list has been read from the API server, then small changes, one at a time,
 * and all policies again after each failure. The API server and netcfg are
 * functions of this test.
 */
#include <atf-c.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/log.h"
#include "regress/lib/told.h"
#include "weaved/kube/policy/enforce.h"
#include "weaved/kube/policy/scope.h"
#include "weaved/kube/sieve.h"

#define LIST(items) \
	"{\"metadata\":{\"resourceVersion\":\"1\"},\"items\":[" items "]}"
#define META(in, name)                                                \
	"\"metadata\":{\"resourceVersion\":\"2\",\"namespace\":\"" in \
	"\",\"name\":\"" name "\"}"
#define POD(name, addr)                                          \
	"{" META("x", name) ",\"spec\":{\"nodeName\":\"here\"}," \
			    "\"status\":{\"podIP\":\"" addr "\"}}"
#define POLICY(name) "{" META("x", name) ",\"spec\":{}}"
#define EVENT(type, object) "{\"type\":\"" type "\",\"object\":" object "}\n"

#define TIERS ENFORCER_LISTS

static struct {
	struct enforcer *enforcer;
	struct watcher *watchers[ENFORCER_LISTS + 1]; /* the last: TIERS */
	bool has_tiers; /* otherwise the server lacks their kind */
	size_t nwatchers;
	struct told *told;
	uint64_t now;
	char path[ENFORCER_LISTS + 1][512]; /* of the request, or empty */
	bool cancelled; /* a watcher needs another tick */
	size_t messages;
	uint32_t serial; /* serial of a change that netcfg must answer, or 0 */
	unsigned forbidden;
	bool full; /* the pipe to netcfg has no room */
	uint32_t placed;
	bool placed_done;
	struct policy_state netcfg; /* as netcfg last reported it */
} it;

/* "arg" is the list's entry in it.path. */
static void
it_get(void *arg, const char *path, unsigned seconds)
{
	ATF_REQUIRE(*(char *)arg == '\0');
	strlcpy(arg, path, sizeof(it.path[0]));
	if (arg == it.path[TIERS] && !it.has_tiers) {
		it.path[TIERS][0] = '\0';
		watcher_done(it.watchers[TIERS], 404, NULL, it.now);
	}
}

static void
it_cancel(void *arg)
{
	*(char *)arg = '\0';
	it.cancelled = true;
}

static uint32_t
it_random(void *arg, uint32_t bound)
{
	return 0;
}

static struct watcher *
it_watch(void *arg, const struct watch_kind *kind, void *store,
    watch_listener *news, void *news_arg)
{
	static const struct watcher_ops ops = {it_get, it_cancel, it_random};
	struct watcher *watcher =
	    watcher_new(kind, store, &ops, it.path[it.nwatchers]);

	ATF_REQUIRE(watcher != NULL);
	watcher_listen(watcher, news, news_arg);
	it.watchers[it.nwatchers++] = watcher;
	if (!kind->optional)
		watcher_tick(watcher, it.now);
	return watcher;
}

static bool
it_send(void *arg, uint32_t type, const void *data, size_t len)
{
	const struct policy_serial *serial = data;

	if (it.full)
		return false;
	if (type == POLICY_FORBIDDEN) {
		it.forbidden++;
		return true;
	}
	it.messages++;
	ATF_REQUIRE_EQ(0, it.serial);
	told_take(it.told, type, data, len);
	if (type == POLICY_COMMIT)
		it.serial = serial->serial;
	return true;
}

static void
it_placed(void *arg, uint32_t id, bool done)
{
	it.placed = id;
	it.placed_done = done;
}

static void
it_no_memory(void *arg)
{
	atf_tc_fail("no memory");
}

static const struct enforcer_ops ops = {
    it_watch, it_send, it_placed, it_no_memory};

static void
begin(void)
{
	log_set_level(LOGLEVEL_ERROR);
	memset(&it, 0, sizeof(it));
	it.now = 1000;
	it.netcfg.enforced = 1;
	it.told = told_new();
	it.enforcer = enforcer_new("here", &ops, NULL);
	ATF_REQUIRE(it.enforcer != NULL);
	enforcer_connected(it.enforcer, it.now);
	watcher_tick(it.watchers[ENFORCER_PODS], it.now);
	enforcer_tick(it.enforcer, it.now);
}

static void
end(void)
{
	enforcer_free(it.enforcer);
	for (size_t i = 0; i < it.nwatchers; i++)
		watcher_free(it.watchers[i]);
	told_free(it.told);
}

/* Does what is due, and returns when more is due. */
static uint64_t
tick(void)
{
	uint64_t next = UINT64_MAX, due;
	const size_t before = it.nwatchers;

	for (size_t i = 0; i < it.nwatchers; i++)
		if ((due = watcher_tick(it.watchers[i], it.now)) < next)
			next = due;
	it.cancelled = false;
	due = enforcer_tick(it.enforcer, it.now);
	if (it.cancelled || it.nwatchers > before)
		return it.now;
	return due < next ? due : next;
}

/* Lets time pass until nothing is due, or this many ms are over. */
static void
pass(uint64_t ms)
{
	uint64_t end = it.now + ms, next;

	while ((next = tick()) <= end)
		it.now = next > it.now ? next : it.now + 1;
	it.now = end;
}

static void
answer(enum enforcer_list list, unsigned status, const char *text)
{
	ATF_REQUIRE(it.path[list][0] != '\0');
	if (status == 200)
		watcher_data(it.watchers[list], text, strlen(text), it.now);
	it.path[list][0] = '\0';
	watcher_done(it.watchers[list], status,
	    status == 200 ? NULL : "it is forbidden", it.now);
}

static void
event(enum enforcer_list list, const char *text)
{
	ATF_REQUIRE(strstr(it.path[list], "watch=1") != NULL);
	watcher_data(it.watchers[list], text, strlen(text), it.now);
}

static void
result(uint32_t error)
{
	const struct policy_result message = {it.serial, error};

	ATF_REQUIRE(it.serial != 0);
	it.serial = 0;
	enforcer_result(it.enforcer, &message, it.now);
}

/* Reads lists with two pods and a policy that isolates them. */
static void
read_lists(void)
{
	answer(ENFORCER_POLICIES, 200, LIST(POLICY("p")));
	answer(ENFORCER_NAMESPACES, 200, LIST(""));
	pass(100);
	ATF_CHECK_EQ_MSG(0, it.messages, "not before all lists are complete");
	answer(ENFORCER_PODS, 200,
	    LIST(POD("a", "10.32.0.1") "," POD("b", "10.32.0.2")));
	pass(100);
	ATF_REQUIRE(it.serial != 0);
	ATF_CHECK_EQ(2, told_pods(it.told));
}

static enum ctl_netpol_state
state(void)
{
	struct ctl_netpol policies = {0};

	enforcer_describe(it.enforcer, &it.netcfg, &policies);
	return (enum ctl_netpol_state)policies.state;
}

ATF_TC_WITHOUT_HEAD(changes);
ATF_TC_BODY(changes, tc)
{
	size_t before;

	begin();
	read_lists();
	ATF_CHECK_EQ(CTL_NETPOL_READING, state());
	result(0);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	/* Events that come soon after each other are sent as one change. */
	event(ENFORCER_PODS, EVENT("ADDED", POD("c", "10.32.0.3")));
	pass(ENFORCE_GATHER_MS / 2);
	event(ENFORCER_PODS, EVENT("DELETED", POD("a", "10.32.0.1")));
	ATF_CHECK_EQ(0, it.serial);
	pass(ENFORCE_GATHER_MS / 2);
	ATF_CHECK(it.serial != 0);
	ATF_CHECK_EQ(2, told_pods(it.told));
	/* The next change waits until netcfg has answered. */
	before = it.messages;
	event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	pass(1000);
	ATF_CHECK_EQ(before, it.messages);
	result(0);
	pass(1);
	ATF_CHECK_EQ(0, told_pods(it.told));
	result(0);
	/* If a list is read again, objects that it lacks are removed. */
	event(ENFORCER_POLICIES, EVENT("ADDED", POLICY("q")));
	pass(100);
	result(0);
	answer(ENFORCER_PODS, 410, "");
	pass(2000);
	answer(ENFORCER_PODS, 200, LIST(POD("d", "10.32.0.4")));
	pass(100);
	ATF_CHECK_EQ(1, told_pods(it.told));
	end();
}

/*
 * While the rules leave out a policy, pod or namespace, the state is
 * CTL_NETPOL_INCOMPLETE.
 */
ATF_TC_WITHOUT_HEAD(incomplete);
ATF_TC_BODY(incomplete, tc)
{
	begin();
	read_lists();
	result(0);
	for (enum enforcer_list i = 0; i < ENFORCER_LISTS; i++) {
		ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
		/*
		 * An object without a name is left out, just like one for which
		 * there is no room.
		 */
		event(i, EVENT("ADDED", "{" META("x", "") "}"));
		pass(100);
		ATF_CHECK_EQ(CTL_NETPOL_INCOMPLETE, state());
		answer(i, 410, "");
		pass(2000);
		answer(i, 200, LIST(""));
		pass(100);
		if (it.serial != 0)
			result(0);
	}
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	/*
	 * After a policy was deleted, there may be room for one that was left
	 * out. So the list of policies is read again when the watch ends.
	 */
	event(ENFORCER_POLICIES, EVENT("ADDED", "{" META("x", "") "}"));
	event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	answer(ENFORCER_POLICIES, 200, "");
	pass(2000);
	ATF_CHECK(strstr(it.path[ENFORCER_POLICIES], "watch=1") == NULL);
	answer(ENFORCER_POLICIES, 200, LIST(""));
	pass(100);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	end();
}

/*
 * Each time the kernel refuses the policies, the kube process waits longer
 * before it sends all of them again.
 */
ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
{
	const struct ctl_pod pod = {
	    .addr = 0x0a200009, .namespace = "x", .name = "new"};

	begin();
	read_lists();
	for (unsigned delay = 1000; delay <= 64000; delay *= 2) {
		result(ENOSPC);
		ATF_CHECK_EQ(CTL_NETPOL_REFUSED, state());
		/* A new pod must not make the next attempt come earlier. */
		enforcer_place(it.enforcer, 1, &pod, it.now);
		pass((delay > 60000 ? 60000 : delay) - 10);
		ATF_CHECK_EQ(0, it.serial);
		pass(20);
		ATF_REQUIRE(it.serial != 0);
		ATF_CHECK_EQ(2, told_pods(it.told));
	}
	result(0);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	/*
	 * Another program has removed the rules, and the kernel does not let
	 * netcfg restore them.
	 */
	it.netcfg = (struct policy_state){.refused = 8};
	ATF_CHECK_EQ(CTL_NETPOL_REFUSED, state());
	it.netcfg.enforced = 1;
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	end();
}

/*
 * While the netcfg process does not run, no policies are sent to it. After its
 * restart, it gets all of them.
 */
ATF_TC_WITHOUT_HEAD(netcfg_restarts);
ATF_TC_BODY(netcfg_restarts, tc)
{
	size_t before;

	begin();
	read_lists();
	enforcer_disconnected(it.enforcer);
	it.serial = 0;
	before = it.messages;
	event(ENFORCER_PODS, EVENT("DELETED", POD("a", "10.32.0.1")));
	pass(1000);
	ATF_CHECK_EQ(before, it.messages);
	enforcer_connected(it.enforcer, it.now);
	/* Messages wait while the pipe to netcfg is full. */
	it.full = true;
	pass(10);
	ATF_CHECK_EQ(before, it.messages);
	it.full = false;
	enforcer_drained(it.enforcer);
	ATF_CHECK(it.serial != 0);
	ATF_CHECK_EQ(1, told_pods(it.told));
	end();
}

/*
 * If the kube process has no right to read the policies, it tells the netcfg
 * process so only once, however often the API server refuses.
 */
ATF_TC_WITHOUT_HEAD(forbidden);
ATF_TC_BODY(forbidden, tc)
{
	const struct ctl_pod pod = {
	    .addr = 0x0a200009, .namespace = "x", .name = "new"};

	begin();
	/*
	 * The API server refuses everybody while it starts, so a refusal counts
	 * only if it lasts.
	 */
	answer(ENFORCER_POLICIES, 403, "");
	pass(2000);
	ATF_CHECK_EQ(0, it.forbidden);
	for (unsigned i = 0; i < 3; i++) {
		answer(ENFORCER_POLICIES, 403, "");
		pass(60000);
	}
	ATF_CHECK_EQ(1, it.forbidden);
	ATF_CHECK_EQ(CTL_NETPOL_FORBIDDEN, state());
	/*
	 * The answer to enforcer_place() normally waits until the rules for the
	 * new pod are in force. But the kube process cannot read the policies,
	 * so there will be no rules. The answer must come at once, and say that
	 * no rules are in force.
	 */
	enforcer_place(it.enforcer, 7, &pod, it.now);
	ATF_CHECK_EQ(7, it.placed);
	ATF_CHECK(!it.placed_done);
	read_lists();
	result(0);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	/*
	 * Policies stay in force if the kube process loses the right to read
	 * pods.
	 */
	answer(ENFORCER_PODS, 403, "");
	pass(60000);
	ATF_CHECK_EQ(1, it.forbidden);
	ATF_CHECK_EQ(2, told_pods(it.told));
	end();
}

/*
 * When a new pod is reported to the enforcer, the enforcer answers only once
 * the pod's policies are in force.
 */
ATF_TC_WITHOUT_HEAD(pod_is_awaited);
ATF_TC_BODY(pod_is_awaited, tc)
{
	struct ctl_pod pod = {
	    .addr = 0x0a200009, .namespace = "x", .name = "new"};

	begin();
	read_lists();
	result(0);
	enforcer_place(it.enforcer, 7, &pod, it.now);
	pass(100);
	ATF_CHECK_EQ(0, it.placed);
	event(ENFORCER_PODS, EVENT("ADDED", POD("new", "")));
	pass(100);
	ATF_CHECK_EQ(3, told_pods(it.told));
	ATF_CHECK_EQ_MSG(0, it.placed, "netcfg has not answered yet");
	result(0);
	ATF_CHECK_EQ(7, it.placed);
	ATF_CHECK(it.placed_done);
	pod.gone = 1;
	enforcer_place(it.enforcer, 8, &pod, it.now);
	pass(100);
	result(0);
	ATF_CHECK_EQ(8, it.placed);
	ATF_CHECK_EQ(2, told_pods(it.told));
	/* The pod is gone already, so there is nothing to change. */
	enforcer_place(it.enforcer, 9, &pod, it.now);
	pass(100);
	ATF_CHECK_EQ(9, it.placed);
	/* The API server never reports this pod. */
	strlcpy(pod.name, "never", sizeof(pod.name));
	pod.gone = 0;
	enforcer_place(it.enforcer, 10, &pod, it.now);
	pass(ENFORCE_PLACE_MS + 1);
	ATF_CHECK_EQ(10, it.placed);
	ATF_CHECK(!it.placed_done);
	end();
}

/* Returns the field "outdated_since" of what "weavectl policy" shows. */
static uint64_t
outdated_since(void)
{
	struct ctl_netpol policies = {0};

	enforcer_describe(it.enforcer, &it.netcfg, &policies);
	return policies.outdated_since;
}

/*
 * If the API server tells nothing about one of the lists for some minutes, the
 * policies in force may be outdated. The state then says since when.
 */
ATF_TC_WITHOUT_HEAD(silent);
ATF_TC_BODY(silent, tc)
{
	uint64_t begun = (uint64_t)time(NULL);

	begin();
	pass(ENFORCE_SILENT_MS);
	ATF_CHECK(outdated_since() != 0);
	read_lists();
	ATF_CHECK_EQ(0, outdated_since());
	result(0);
	pass(ENFORCE_SILENT_MS - 1000);
	ATF_CHECK_EQ(0, outdated_since());
	event(ENFORCER_PODS, EVENT("BOOKMARK", POD("a", "10.32.0.1")));
	event(ENFORCER_NAMESPACES, EVENT("BOOKMARK", POLICY("x")));
	pass(1000);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	ATF_CHECK(outdated_since() >= begun - ENFORCE_SILENT_MS / 1000 - 1);
	ATF_CHECK(outdated_since() <=
	    (uint64_t)time(NULL) - ENFORCE_SILENT_MS / 1000 + 1);
	/* The server accepts the new watch, and sends no bookmarks. */
	event(ENFORCER_POLICIES, "");
	pass(2000);
	ATF_CHECK_EQ(0, outdated_since());
	for (unsigned i = 0; i < 10; i++) {
		pass(WATCH_QUIET_MS);
		ATF_CHECK_EQ(0, outdated_since());
		for (enum enforcer_list j = 0; j < ENFORCER_LISTS; j++)
			event(j, "");
	}
	/* A failure shows at once. */
	answer(ENFORCER_PODS, 500, "");
	pass(1);
	ATF_CHECK(outdated_since() != 0);
	end();
}

/*
 * If the policies of a namespace need too much room, the state names that
 * namespace. All rules are sent again from time to time, because there may be
 * enough room later.
 */
ATF_TC_WITHOUT_HEAD(no_room);
ATF_TC_BODY(no_room, tc)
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
	begin();
	read_lists();
	result(0);
	event(ENFORCER_POLICIES, text);
	free(text);
	pass(100);
	result(0);
	ATF_CHECK_EQ(CTL_NETPOL_NO_ROOM, state());
	enforcer_describe(it.enforcer, &it.netcfg, &policies);
	ATF_CHECK_STREQ("x", policies.refused);
	before = it.messages;
	pass(ENFORCE_AGAIN_MS - 200);
	ATF_CHECK_EQ(before, it.messages);
	pass(200);
	result(0);
	ATF_CHECK_EQ(CTL_NETPOL_NO_ROOM, state());
	/* The other policy of the namespace admits nobody either. */
	event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("large")));
	pass(100);
	ATF_CHECK_EQ(0, it.serial);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	end();
}

/* Policies are in force only while the kernel has confirmed the last change. */
ATF_TC_WITHOUT_HEAD(unconfirmed);
ATF_TC_BODY(unconfirmed, tc)
{
	begin();
	read_lists();
	result(0);
	event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	pass(100);
	pass(ENFORCE_CONFIRM_MS);
	pass(0);
	ATF_CHECK_EQ(CTL_NETPOL_UNCONFIRMED, state());
	result(0);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	enforcer_disconnected(it.enforcer);
	ATF_CHECK_EQ(CTL_NETPOL_UNCONFIRMED, state());
	enforcer_connected(it.enforcer, it.now);
	pass(100);
	ATF_CHECK_EQ(CTL_NETPOL_UNCONFIRMED, state());
	result(0);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	end();
}

static const char *
unknown_pod(void)
{
	static struct reason stuck, ignored, unknown;

	reason_set(&unknown, CAUSE_NONE);
	enforcer_warn(it.enforcer, &stuck, &ignored, &unknown);
	return unknown.detail;
}

/*
 * A pod that the API server does not list is named, until it goes or is listed.
 */
ATF_TC_WITHOUT_HEAD(unlisted);
ATF_TC_BODY(unlisted, tc)
{
	struct ctl_pod pod = {0x0a200009, 0, "x", "static"};

	begin();
	read_lists();
	result(0);
	for (pod.gone = 0; pod.gone < 2; pod.gone++) {
		enforcer_place(it.enforcer, 1, &pod, it.now);
		ATF_CHECK_STREQ("", unknown_pod());
		pass(ENFORCE_PLACE_MS);
		ATF_CHECK_STREQ(pod.gone ? "" : "x/static", unknown_pod());
	}
	pod.gone = 0;
	enforcer_place(it.enforcer, 1, &pod, it.now);
	pass(ENFORCE_PLACE_MS);
	event(ENFORCER_PODS, EVENT("ADDED", POD("static", "")));
	event(ENFORCER_PODS, EVENT("DELETED", POD("static", "")));
	ATF_CHECK_STREQ("", unknown_pod());
	end();
}

/*
 * A policy that is too large to read isolates its namespace, and is named. When
 * it has been deleted, the policies are read again.
 */
ATF_TC_WITHOUT_HEAD(huge_policy);
ATF_TC_BODY(huge_policy, tc)
{
	static char filler[SIEVE_KEPT_MAX];
	struct reason stuck = {0}, ignored = {0}, unknown = {0};

	memset(filler, '1', sizeof(filler) - 1);
	begin();
	read_lists();
	result(0);
	event(ENFORCER_POLICIES,
	    "{\"type\":\"MODIFIED\",\"object\":{" META(
		"x", "p") ",\"spec\":{\"ingress\":[");
	event(ENFORCER_POLICIES, filler);
	event(ENFORCER_POLICIES, "]}}}\n");
	pass(100);
	ATF_CHECK_EQ(2, told_pods(it.told));
	ATF_CHECK_EQ(CTL_NETPOL_INCOMPLETE, state());
	enforcer_warn(it.enforcer, &stuck, &ignored, &unknown);
	ATF_CHECK(strstr(ignored.detail, "\tx/p\t") != NULL);
	if (it.serial != 0)
		result(0);
	event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	pass(100);
	answer(ENFORCER_POLICIES, 200, LIST(""));
	pass(100);
	ATF_CHECK_EQ(0, told_pods(it.told));
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	end();
}

/* A pod cannot leave its isolation by becoming too large to read. */
ATF_TC_WITHOUT_HEAD(huge_pod);
ATF_TC_BODY(huge_pod, tc)
{
	static char filler[SIEVE_KEPT_MAX];

	memset(filler, 'x', sizeof(filler) - 1);
	begin();
	read_lists();
	result(0);
	for (size_t less = 0; less < 300; less += 20) {
		event(ENFORCER_PODS,
		    "{\"type\":\"MODIFIED\",\"object\":{" META(
			"x", "a") ",\"spec\":{\"containers\":[{\"ports\":\"");
		event(ENFORCER_PODS, filler + less);
		event(ENFORCER_PODS,
		    "\"}],\"nodeName\":\"here\"},\"status\":{\"podIP\":\"10.32.0.1\"}}}\n");
		pass(100);
		ATF_CHECK_EQ(2, told_pods(it.told));
		if (it.serial != 0)
			result(0);
		ATF_CHECK(less > 0 || state() == CTL_NETPOL_INCOMPLETE);
	}
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	end();
}

/* Returns true if the present request is for the pods of our node only. */
static bool
asks_for_ours(void)
{
	ATF_REQUIRE(it.path[ENFORCER_PODS][0] != '\0');
	return strstr(it.path[ENFORCER_PODS], "spec.nodeName%3Dhere") != NULL;
}

/* All pods are read from the first policy until after the last. */
ATF_TC_WITHOUT_HEAD(scope);
ATF_TC_BODY(scope, tc)
{
	static const char ours[] = LIST(POD("a", "10.32.0.1"));

	begin();
	pass(1);
	ATF_CHECK(asks_for_ours());
	ATF_CHECK(strstr(it.path[ENFORCER_PODS], "resourceVersion=0") != NULL);
	answer(ENFORCER_PODS, 200, ours);
	answer(ENFORCER_NAMESPACES, 200, LIST(""));
	answer(ENFORCER_POLICIES, 200, LIST(""));
	pass(100);
	result(0);
	ATF_CHECK(asks_for_ours() && state() == CTL_NETPOL_ENFORCED);

	event(ENFORCER_POLICIES, EVENT("ADDED", POLICY("p")));
	pass(100);
	ATF_CHECK_EQ(1, told_pods(it.told));
	result(0);
	ATF_CHECK(!asks_for_ours() && state() == CTL_NETPOL_INCOMPLETE);
	ATF_CHECK(strstr(it.path[ENFORCER_PODS], "resourceVersion") == NULL);
	/* A new pod's containers would not reach their peers yet. */
	enforcer_place(it.enforcer, 7,
	    &(struct ctl_pod){
		.namespace = "x", .name = "a", .addr = 0x0a200001},
	    it.now);
	pass(100);
	if (it.serial != 0)
		result(0);
	ATF_CHECK_EQ(0, it.placed);
	answer(ENFORCER_PODS, 200, ours);
	pass(100);
	if (it.serial != 0)
		result(0);
	ATF_CHECK(it.placed == 7 && state() == CTL_NETPOL_ENFORCED);

	event(ENFORCER_POLICIES, EVENT("DELETED", POLICY("p")));
	pass(100);
	result(0);
	pass(SCOPE_LINGER_MS - 1000);
	ATF_CHECK(!asks_for_ours());
	pass(1000);
	ATF_CHECK(asks_for_ours());
	ATF_CHECK(strstr(it.path[ENFORCER_PODS], "resourceVersion") == NULL);
	/* A policy comes while the shorter list is on its way. */
	event(ENFORCER_POLICIES, EVENT("ADDED", POLICY("q")));
	pass(100);
	ATF_CHECK(!asks_for_ours() && told_pods(it.told) == 1);
	end();
}

/* Rules made from our own pods would end the connections with other nodes. */
ATF_TC_WITHOUT_HEAD(first_rules_wait);
ATF_TC_BODY(first_rules_wait, tc)
{
	begin();
	answer(ENFORCER_PODS, 200, LIST(POD("a", "10.32.0.1")));
	pass(100);
	read_lists();
	end();
}

/* Returns when one of 1,000 nodes asks for all pods after this policy, ms. */
static uint64_t
delay_after(const char *policy)
{
	struct scope scope = {0};
	struct cluster *cluster = cluster_new("here");
	struct watcher *pods;
	json_t *objects[] = {json_loads(POD("a", "10.32.0.1"), 0, NULL),
	    json_loads(policy, 0, NULL)};
	uint64_t at;

	memset(&it, 0, sizeof(it));
	pods = it_watch(NULL, &pods_watch, cluster, NULL, NULL);
	pods_watch.put(cluster, objects[0]);
	policies_watch.put(cluster, objects[1]);
	at = scope_tick(&scope, cluster, pods, 1000, 1);
	json_decref(objects[0]);
	json_decref(objects[1]);
	watcher_free(pods);
	cluster_free(cluster);
	return at == UINT64_MAX ? 0 : at - 1;
}

ATF_TC_WITHOUT_HEAD(not_all_at_once);
ATF_TC_BODY(not_all_at_once, tc)
{
	size_t late = 0, late_concerned = 0;
	uint64_t ms;

	log_set_level(LOGLEVEL_ERROR);
	for (int i = 0; i < 200; i++) {
		ms = delay_after("{" META("y", "p") ",\"spec\":{}}") / 500;
		ATF_REQUIRE(ms / 2 < SCOPE_SPREAD_MS);
		late += ms >= SCOPE_SPREAD_MS;
		ms = delay_after(POLICY("p")) / 500;
		ATF_REQUIRE(ms / 2 < SCOPE_URGENT_MS);
		late_concerned += ms >= SCOPE_URGENT_MS;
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
	begin();
	it.has_tiers = true;
	if (expected)
		enforcer_expect_tiers(it.enforcer);
	answer(ENFORCER_POLICIES, 200, LIST(""));
	answer(ENFORCER_NAMESPACES, 200, LIST(""));
	pass(100);
	ATF_CHECK_STREQ("", it.path[TIERS]);
	answer(ENFORCER_PODS, 200, LIST(POD("a", "10.32.0.1")));
	pass(100);
	ATF_CHECK_EQ(0, it.messages);
}

/* Answers the next request. Returns how many pods are isolated then. */
static size_t
answer_tiers(unsigned status, const char *text)
{
	while (it.path[TIERS][0] == '\0')
		pass(100);
	answer(TIERS, status, text);
	pass(100);
	if (strstr(it.path[ENFORCER_PODS], "pods?limit") != NULL) {
		answer(ENFORCER_PODS, 200, LIST(POD("a", "10.32.0.1")));
		pass(100);
	}
	if (it.serial != 0)
		result(0);
	pass(100);
	if (it.serial != 0)
		result(0);
	return told_pods(it.told);
}

/* The kind comes later, a server denies it by mistake, and then it goes. */
ATF_TC_WITHOUT_HEAD(tiers_come_and_go);
ATF_TC_BODY(tiers_come_and_go, tc)
{
	uint64_t since;

	begin_tiers(false);
	ATF_CHECK_EQ(0, answer_tiers(404, ""));
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	ATF_CHECK_EQ(0, outdated_since());
	ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("namespaces"))));
	for (int i = 0; i < 2; i++) {
		ATF_CHECK_EQ(1, answer_tiers(404, ""));
		ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("namespaces"))));
		pass(WATCH_LACK_MS);
	}
	/* Losing the right does not remove them. */
	for (int i = 0; i < 6; i++)
		ATF_CHECK_EQ(1, answer_tiers(403, ""));
	ATF_CHECK(outdated_since() != 0);
	ATF_CHECK_EQ(1, answer_tiers(404, ""));
	for (since = it.now; answer_tiers(404, "") == 1;)
		ATF_REQUIRE(it.now < since + WATCH_LACK_MS);
	ATF_CHECK_EQ(0, outdated_since());
	end();
}

/* If the kernel has such rules, a new process does not believe one answer. */
ATF_TC_WITHOUT_HEAD(tiers_expected);
ATF_TC_BODY(tiers_expected, tc)
{
	for (unsigned status = 403; status <= 404; status++) {
		uint64_t since;

		begin_tiers(true);
		for (since = it.now; it.messages == 0; answer_tiers(status, ""))
			ATF_REQUIRE(it.now < since + 3 * WATCH_LACK_MS);
		ATF_CHECK(it.now >= since + WATCH_LACK_MS);
		end();
	}
}

/* Another object in place of the list removes no policy that is in force. */
ATF_TC_WITHOUT_HEAD(tiers_no_list);
ATF_TC_BODY(tiers_no_list, tc)
{
	static const char other[] = "{\"kind\":\"ConfigMap\"}";

	begin_tiers(false);
	answer_tiers(200, "{\"kind\"]");
	ATF_CHECK_EQ(0, it.messages);
	for (int i = 0; i < 2; i++) {
		ATF_CHECK_EQ(0, answer_tiers(200, other));
		ATF_CHECK(
		    state() == CTL_NETPOL_ENFORCED && outdated_since() == 0);
	}
	ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("namespaces"))));
	for (int i = 0; i < 8; i++)
		ATF_CHECK_EQ(1, answer_tiers(200, other));
	end();
	begin_tiers(true);
	watcher_data(it.watchers[TIERS], other, strlen(other), it.now);
	ATF_CHECK(watcher_stuck(it.watchers[TIERS]));
	for (int i = 0; i < 8; i++)
		answer_tiers(200, other);
	ATF_CHECK_EQ(0, it.messages);
	end();
}

/* The first rules would lack the Deny for the pods of other nodes. */
ATF_TC_WITHOUT_HEAD(tiers_await_pods);
ATF_TC_BODY(tiers_await_pods, tc)
{
	begin_tiers(false);
	answer(TIERS, 200, LIST(FENCE("namespaces")));
	pass(100);
	ATF_CHECK(!asks_for_ours() && it.messages == 0);
	answer(ENFORCER_PODS, 200, LIST(POD("a", "10.32.0.1")));
	pass(100);
	ATF_CHECK_EQ(1, told_pods(it.told));
	end();
}

/* A Deny of nodes would miss those that have not been read yet. */
ATF_TC_WITHOUT_HEAD(tiers_await_nodes);
ATF_TC_BODY(tiers_await_nodes, tc)
{
	struct nodes *nodes = nodes_new("here");

	begin_tiers(false);
	enforcer_set_nodes(it.enforcer, nodes, it.now);
	answer_tiers(200, LIST(FENCE("nodes")));
	ATF_CHECK_EQ(0, it.messages);
	nodes_end(nodes);
	enforcer_set_nodes(it.enforcer, nodes, it.now);
	pass(100);
	ATF_CHECK_EQ(1, told_pods(it.told));
	end();
	nodes_free(nodes);
}

/* Once rules are in force, missing nodes must not hold up other changes. */
ATF_TC_WITHOUT_HEAD(tiers_before_nodes);
ATF_TC_BODY(tiers_before_nodes, tc)
{
	struct nodes *nodes = nodes_new("here");

	begin_tiers(false);
	enforcer_set_nodes(it.enforcer, nodes, it.now);
	ATF_CHECK_EQ(0, answer_tiers(404, ""));
	ATF_CHECK_EQ(1, answer_tiers(200, LIST(FENCE("nodes"))));
	ATF_CHECK_EQ(CTL_NETPOL_INCOMPLETE, state());
	nodes_end(nodes);
	enforcer_set_nodes(it.enforcer, nodes, it.now);
	ATF_CHECK_EQ(CTL_NETPOL_ENFORCED, state());
	end();
	nodes_free(nodes);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, scope);
	ATF_TP_ADD_TC(tp, first_rules_wait);
	ATF_TP_ADD_TC(tp, not_all_at_once);
	ATF_TP_ADD_TC(tp, huge_pod);
	ATF_TP_ADD_TC(tp, unconfirmed);
	ATF_TP_ADD_TC(tp, unlisted);
	ATF_TP_ADD_TC(tp, huge_policy);
	ATF_TP_ADD_TC(tp, no_room);
	ATF_TP_ADD_TC(tp, silent);
	ATF_TP_ADD_TC(tp, changes);
	ATF_TP_ADD_TC(tp, incomplete);
	ATF_TP_ADD_TC(tp, refused);
	ATF_TP_ADD_TC(tp, netcfg_restarts);
	ATF_TP_ADD_TC(tp, forbidden);
	ATF_TP_ADD_TC(tp, pod_is_awaited);
	ATF_TP_ADD_TC(tp, tiers_come_and_go);
	ATF_TP_ADD_TC(tp, tiers_expected);
	ATF_TP_ADD_TC(tp, tiers_no_list);
	ATF_TP_ADD_TC(tp, tiers_await_pods);
	ATF_TP_ADD_TC(tp, tiers_await_nodes);
	ATF_TP_ADD_TC(tp, tiers_before_nodes);
	return atf_no_error();
}
