/*
 * Tests how the kube process lists and watches the nodes of a cluster. A fake
 * API server sends correct and wrong data, in pieces of any size. Whatever it
 * sends, the kube process stores no wrong data, uses limited memory, and does
 * not get stuck.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "regress/lib/causes.h"
#include "regress/lib/test.h"
#include "weaved/kube/api/json_filter.h"
#include "weaved/kube/nodes/nodes.h"

#define ITEM(name) "{\"metadata\":{\"name\":\"" name "\"}}"
#define LIST(version, next, items)                      \
	"{\"metadata\":{\"resourceVersion\":\"" version \
	"\",\"continue\":\"" next "\"},\"items\":[" items "]}"
#define EVENT(type, version, name)                              \
	"{\"type\":\"" type "\",\"object\":{\"metadata\":{"     \
	"\"resourceVersion\":\"" version "\",\"name\":\"" name  \
	"\"},\"status\":{\"addresses\":[{\"type\":\"InternalIP" \
	"\",\"address\":\"10.0.0.1\"}]}}}\n"

static struct {
	struct nodes *nodes;
	struct watcher *watcher;
	uint64_t now;
	char path[8192]; /* path of the current request, or empty */
	unsigned gets;
	unsigned cancels;
	unsigned synced;
	unsigned changed;
	unsigned went;
	bool refuses; /* every request fails immediately */
} it;

static void
it_get(void *arg, const char *path, unsigned seconds)
{
	ATF_REQUIRE_MSG(it.path[0] == '\0', "a second one at a time");
	ATF_REQUIRE(seconds > 0 && seconds <= 2 * WATCH_SECONDS + 30);
	ATF_REQUIRE(strlcpy(it.path, path, sizeof(it.path)) < sizeof(it.path));
	it.gets++;
	if (it.refuses) {
		it.path[0] = '\0';
		watcher_done(it.watcher, 0, "no such host", it.now);
	}
}

static void
it_cancel(void *arg)
{
	it.path[0] = '\0';
	it.cancels++;
}

static void
it_event(void *arg, enum watch_event on_event, uint64_t now)
{
	it.synced += on_event == WATCH_LISTED;
	it.changed += on_event == WATCH_PUT || on_event == WATCH_DELETED;
	it.went += on_event == WATCH_DELETED;
}

static uint32_t
it_random(void *arg, uint32_t bound)
{
	return bound / 2;
}

/* Probes are the subject of new_pods_test.c. */
static void
it_cancel_probe(void *arg)
{
}

static const struct watcher_ops ops = {
    it_get, it_cancel, it_random, .cancel_probe = it_cancel_probe};

static void
begin(void)
{
	log_set_level(LOGLEVEL_ERROR);
	memset(&it, 0, sizeof(it));
	it.nodes = nodes_new("own");
	it.watcher = watcher_new(&nodes_watch, it.nodes, &ops, NULL);
	ATF_REQUIRE(it.nodes != NULL && it.watcher != NULL);
	watcher_listen(it.watcher, it_event, NULL);
	it.now = 1;
}

static void
end(void)
{
	watcher_free(it.watcher);
	nodes_free(it.nodes);
}

/* Lets time pass until there is a request, and returns how long that took. */
static uint64_t
wait_get(void)
{
	uint64_t from = it.now, next;

	for (unsigned i = 0; it.path[0] == '\0'; i++) {
		ATF_REQUIRE(i < 100);
		next = watcher_tick(it.watcher, it.now);
		if (it.path[0] == '\0') {
			ATF_REQUIRE(next != UINT64_MAX && next > it.now);
			it.now = next;
		}
	}
	ATF_REQUIRE(watcher_tick(it.watcher, it.now) >= it.now + 10000);
	return it.now - from;
}

static void
data(const char *text, size_t len)
{
	watcher_data(it.watcher, text, len, it.now);
}

static void
done(unsigned status, const char *error)
{
	if (it.path[0] == '\0')
		return;
	it.path[0] = '\0';
	watcher_done(it.watcher, status, error, it.now);
}

static void
answer(const char *text)
{
	wait_get();
	data(text, strlen(text));
	done(200, NULL);
}

/*
 * Answers the list request with the node "a", and waits for the watch request.
 */
static void
sync_one(void)
{
	answer(LIST("100", "", ITEM("a")));
	ATF_REQUIRE(watcher_synced(it.watcher));
	wait_get();
	ATF_REQUIRE(strstr(it.path, "watch=1") != NULL);
}

/* Returns the error that the status shows, or an empty string. */
static const char *
why_stuck(void)
{
	static struct reason stuck, ignored;

	reason_set(&stuck, CAUSE_NONE);
	watcher_warn(it.watcher, &stuck, &ignored);
	return stuck.detail + sizeof("nodes");
}

/* After a restore of etcd, a watch from our version would stay silent. */
TEST(lower_server_version_causes_new_list)
{
	for (unsigned i = 0; i < 4; i++) {
		const bool back = i & 1, silent = i & 2;

		begin();
		sync_one();
		if (silent)
			watcher_tick(it.watcher, it.now += WATCH_QUIET_MS);
		else
			done(0, "connection refused");
		wait_get();
		ATF_CHECK_STREQ("/api/v1/nodes?limit=1", it.path);
		answer(back ? LIST("99", "x", ITEM("b"))
			    : LIST("1000", "x", ITEM("b")));
		ATF_CHECK(
		    nodes_has(it.nodes, "a") && !nodes_has(it.nodes, "b"));
		wait_get();
		ATF_CHECK_STREQ(back ? "=50" : "=100", strrchr(it.path, '='));
		end();
	}
}

TEST(long_absence_causes_new_list)
{
	begin();
	sync_one();
	it.now += 600000;
	done(0, "connection refused");
	wait_get();
	ATF_CHECK_STREQ("/api/v1/nodes?limit=50", it.path);
	end();
}

TEST(watch_continues_from_list)
{
	static const char events[] = EVENT("ADDED", "101", "b")
	    EVENT("MODIFIED", "102", "b") EVENT("BOOKMARK", "150", "")
		EVENT("DELETED", "151", "a") EVENT("NEW", "152", "x");

	begin();
	wait_get();
	ATF_CHECK_STREQ("/api/v1/nodes?limit=50", it.path);
	data(LIST("99", "to/ken=+\\u0026", ITEM("a")),
	    strlen(LIST("99", "to/ken=+\\u0026", ITEM("a"))));
	done(200, NULL);
	ATF_CHECK(!watcher_synced(it.watcher));
	ATF_CHECK_EQ(0, wait_get());
	ATF_CHECK_STREQ(
	    "/api/v1/nodes?limit=50&continue=to%2Fken%3D%2B%26", it.path);
	answer(LIST("100", "", ITEM("c")));
	ATF_CHECK_EQ(1, it.synced);
	ATF_CHECK(watcher_complete(it.watcher));
	wait_get();
	ATF_CHECK_STREQ("/api/v1/nodes?watch=1&allowWatchBookmarks=true"
			"&timeoutSeconds=450&resourceVersion=100",
	    it.path);
	/* Send the events one byte at a time. */
	for (size_t i = 0; i < sizeof(events) - 1; i++)
		data(&events[i], 1);
	/* an event without a change is not counted */
	ATF_CHECK_EQ(2, it.changed);
	ATF_CHECK_EQ(1, it.went);
	ATF_CHECK(nodes_has(it.nodes, "b") && !nodes_has(it.nodes, "a"));
	/*
	 * The watch has reached its time limit. The next watch continues from
	 * the latest version.
	 */
	done(200, NULL);
	wait_get();
	ATF_CHECK(strstr(it.path, "resourceVersion=152") != NULL);
	ATF_CHECK_STREQ("", why_stuck());
	end();
}

/* The events can arrive in two pieces, divided anywhere. */
TEST(events_may_be_split_anywhere)
{
	static const char events[] =
	    EVENT("ADDED", "101", "b") EVENT("DELETED", "102", "a");

	for (size_t cut = 0; cut < sizeof(events); cut++) {
		begin();
		sync_one();
		data(events, cut);
		data(events + cut, sizeof(events) - 1 - cut);
		ATF_CHECK_EQ(2, it.changed);
		ATF_CHECK(
		    nodes_has(it.nodes, "b") && !nodes_has(it.nodes, "a"));
		done(200, NULL);
		wait_get();
		ATF_CHECK(strstr(it.path, "resourceVersion=102") != NULL);
		end();
	}
}

/*
 * Anything that is not an event ends the watch. The list is then read again, so
 * that nothing is missed.
 */
TEST(non_event_causes_new_list)
{
	static const struct {
		const char *line;
		const char *error;
	} lines[] = {
	    {"x\n", "the API server sent a malformed change"},
	    {"null\n", "the API server sent a malformed change"},
	    {"[]\n", "the API server sent a malformed change"},
	    {"{}\n", "the API server sent a malformed change"},
	    {"{\"type\":7,\"object\":{}}\n",
		"the API server sent a malformed change"},
	    {"{\"type\":\"ADDED\",\"object\":[]}\n",
		"the API server sent a malformed change"},
	    {"{\"type\":\"ADDED\"}\n",
		"the API server sent a malformed change"},
	    {"{\"type\":\"ADDED\",\"object\":{}}\n",
		"the API server sent a change without a resourceVersion"},
	    {"{\"type\":\"ADDED\",\"object\":{\"metadata\":"
	     "{\"resourceVersion\":7}}}\n",
		"the API server sent a change without a resourceVersion"},
	    {"{\"type\":\"ADDED\",\"object\":{\"metadata\":"
	     "{\"resourceVersion\":\"1&limit=1\"}}}\n",
		"the API server sent a change without a resourceVersion"},
	    {"{\"type\":\"ADDED\",\"object\":{\"metadata\":"
	     "{\"resourceVersion\":\"11111111111111111111111111111111"
	     "11111111111111111111111111111111\"}}}\n",
		"the API server sent a change without a resourceVersion"},
	    {"{\"type\":\"ERROR\",\"object\":{\"code\":410}}\n", ""},
	    {"{\"type\":\"ERROR\",\"object\":{\"code\":\"410\"}}\n",
		"the API server reported an error instead of a change"},
	    {EVENT("ADDED", "7", "b") "}" EVENT("ADDED", "8", "never"),
		"the API server sent a malformed change"},
	};

	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
		begin();
		sync_one();
		data(lines[i].line, strlen(lines[i].line));
		ATF_CHECK_EQ_MSG(1, it.cancels, "%s", lines[i].line);
		ATF_CHECK_STREQ(lines[i].error, why_stuck());
		ATF_CHECK(nodes_has(it.nodes, "a"));
		ATF_CHECK(!nodes_has(it.nodes, "never"));
		/* This line is ignored, because the watch has ended. */
		data(lines[i].line, strlen(lines[i].line));
		ATF_CHECK(wait_get() >= 500);
		ATF_CHECK_STREQ("/api/v1/nodes?limit=50", it.path);
		end();
	}
}

/* Brackets without end are neither an event nor a list. */
TEST(deep_nesting_is_refused)
{
	static char text[1 << 20];

	begin();
	sync_one();
	memset(text, '[', sizeof(text));
	text[sizeof(text) - 1] = '\n';
	data(text, sizeof(text));
	ATF_CHECK_STREQ("the API server sent a malformed change", why_stuck());
	memset(text, '[', sizeof(text));
	wait_get();
	data(text, sizeof(text));
	done(200, NULL);
	ATF_CHECK_STREQ("the API server's answer is not a list", why_stuck());
	end();
}

TEST(malformed_list_is_fetched_again)
{
	static const char *const lists[] = {"", "x", "[]", "null", "{}",
	    "{\"items\":{}}", "{\"items\":[]}",
	    "{\"items\":[],\"metadata\":[]}",
	    "{\"items\":[],\"metadata\":{\"resourceVersion\":7}}",
	    "{\"items\":[],\"metadata\":{\"resourceVersion\":\"\"}}",
	    "{\"items\":[],\"metadata\":{\"resourceVersion\":\"a b\"}}",
	    "{\"items\":[],\"metadata\":{\"resourceVersion\":\"1\"}} x"};
	static char token[8192];
	char *text;

	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
		begin();
		answer(lists[i]);
		ATF_CHECK(!watcher_synced(it.watcher));
		ATF_CHECK_STREQ(
		    "the API server's answer is not a list", why_stuck());
		end();
	}
	/* The "continue" token is too long for a request. */
	begin();
	memset(token, '/', sizeof(token) - 1);
	ATF_REQUIRE(asprintf(&text,
			"{\"metadata\":{\"resourceVersion\":\"1\","
			"\"continue\":\"%s\"},\"items\":[]}",
			token) != -1);
	answer(text);
	free(text);
	ATF_CHECK(!watcher_synced(it.watcher));
	wait_get();
	ATF_CHECK_STREQ("/api/v1/nodes?limit=50", it.path);
	end();
}

/* Some API servers send null in place of an empty list of objects. */
TEST(null_is_an_empty_list)
{
	begin();
	answer("{\"metadata\":{\"resourceVersion\":\"7\"},\"items\":null}");
	ATF_CHECK(watcher_complete(it.watcher));
	ATF_CHECK_EQ(0, nodes_count(it.nodes));
	wait_get();
	ATF_CHECK(strstr(it.path, "resourceVersion=7") != NULL);
	end();
}

/* A node that occurs twice in a list, on one page or on two, is stored once. */
TEST(duplicate_object_is_stored_once)
{
	begin();
	answer(LIST("1", "next", ITEM("a") "," ITEM("a")));
	answer(LIST("1", "", ITEM("a") "," ITEM("b")));
	ATF_CHECK_EQ(2, nodes_count(it.nodes));
	ATF_CHECK(watcher_complete(it.watcher));
	end();
}

/*
 * If the server answers 410 to a watch, or in the middle of a list, the list is
 * read again from the start; in the second case without pages.
 */
TEST(status_410_restarts_list)
{
	begin();
	sync_one();
	done(410, "the API server answered 410");
	wait_get();
	ATF_CHECK_STREQ("/api/v1/nodes?limit=50", it.path);
	answer(LIST("200", "next", ITEM("b")));
	wait_get();
	done(410, "the API server answered 410");
	/* An incomplete list removes no node. */
	ATF_CHECK(nodes_has(it.nodes, "a"));
	wait_get();
	ATF_CHECK_STREQ("/api/v1/nodes?limit=0", it.path);
	answer(LIST("201", "", ITEM("b")));
	ATF_CHECK(!nodes_has(it.nodes, "a"));
	ATF_CHECK(nodes_has(it.nodes, "b"));
	ATF_CHECK_EQ(2, it.synced);
	end();
}

TEST(failed_page_is_repeated_alone)
{
	static const unsigned statuses[] = {429, 0, 500, 504};

	begin();
	for (size_t i = 0; i < 40; i++) {
		answer(LIST("1", "next", ITEM("a")));
		wait_get();
		done(statuses[i % 4], "busy");
		ATF_CHECK(wait_get() <= 1000);
		ATF_CHECK_STREQ(
		    "/api/v1/nodes?limit=50&continue=next", it.path);
	}
	answer(LIST("1", "", ITEM("b")));
	ATF_CHECK_EQ(2, nodes_count(it.nodes));
	end();
}

TEST(page_that_always_fails_is_given_up_unless_throttled)
{
	begin();
	answer(LIST("1", "next", ITEM("a")));
	wait_get();
	for (unsigned i = 0; i < 31; i++) {
		ATF_CHECK(strstr(it.path, "continue=next") != NULL);
		done(i < 20 ? 429 : 500, NULL);
		wait_get();
	}
	ATF_CHECK_STREQ("/api/v1/nodes?limit=50", it.path);
	end();
}

TEST(throttled_watch_backs_off_and_needs_no_list)
{
	static const char event[] =
	    "{\"type\":\"ERROR\",\"object\":{\"code\":429}}\n";

	begin();
	sync_one();
	for (unsigned i = 0; i < 40; i++) {
		if (i < 20)
			done(429, NULL);
		else
			data(event, strlen(event));
		ATF_CHECK(wait_get() >= 15000 || i < 5);
		ATF_CHECK(strstr(it.path, "watch=1") != NULL);
	}
	end();
}

/* A slow server has discarded a list's version before the watch begins. */
TEST(lists_that_expire_immediately_become_rare)
{
	begin();
	while (it.now < 600000) {
		sync_one();
		done(410, NULL);
	}
	ATF_CHECK_MSG(it.synced < 35, "%u lists", it.synced);
	sync_one();
	it.now += 120000;
	done(410, NULL);
	ATF_CHECK(wait_get() <= 1000);
	end();
}

TEST(lasting_refusal_is_logged_rarely_and_expiry_is_no_warning)
{
	begin();
	log_set_level(LOGLEVEL_WARNING);
	sync_one();
	done(410, NULL);
	ATF_CHECK_EQ(0, log_lines());
	for (wait_get(); it.now < 3600000; wait_get())
		done(403, NULL);
	ATF_CHECK_EQ(6, log_lines());
	end();
}

static void
keep_line(void *arg, enum log_level level, const char *line)
{
	strlcpy(arg, line, LOG_LINE_MAX);
}

/*
 * If we cannot store a node, for example because its name is invalid, our set
 * of nodes is incomplete. Then no peer may be considered gone until a complete
 * list has been read.
 */
TEST(unstorable_node_makes_list_incomplete)
{
	char line[LOG_LINE_MAX] = "";

	begin();
	log_set_level(LOGLEVEL_WARNING);
	log_init(keep_line, line);
	answer(LIST("1", "", ITEM("a") "," ITEM("Not-A-Name")));
	ATF_CHECK_MSG(
	    strstr(line, "because Not-A-Name is invalid") != NULL, "%s", line);
	ATF_CHECK(watcher_synced(it.watcher));
	ATF_CHECK(!watcher_complete(it.watcher));
	wait_get();
	done(410, "the API server answered 410");
	wait_get();
	ATF_CHECK(!watcher_complete(it.watcher));
	data(
	    LIST("2", "next", ITEM("a")), strlen(LIST("2", "next", ITEM("a"))));
	done(200, NULL);
	ATF_CHECK(!watcher_complete(it.watcher));
	answer(LIST("2", "", ITEM("b")));
	ATF_CHECK(watcher_complete(it.watcher));
	wait_get();
	data(EVENT("ADDED", "3", "Not-A-Name"),
	    strlen(EVENT("ADDED", "3", "Not-A-Name")));
	ATF_CHECK(!watcher_complete(it.watcher));
	end();
}

/*
 * The pause after a failure grows up to a limit, and is short again after a
 * success.
 */
TEST(pause_grows_and_resets)
{
	uint64_t waited, last = 0, longest = 0;

	begin();
	wait_get();
	for (unsigned i = 0; i < 20; i++) {
		done(500, "it is down");
		waited = wait_get();
		ATF_CHECK(waited >= last && waited <= 30000);
		longest = last = waited;
	}
	ATF_CHECK(longest >= 15000);
	answer(LIST("1", "", ""));
	wait_get();
	done(0, "it is down");
	ATF_CHECK(wait_get() <= 1000);
	answer(LIST("2", "", ""));
	wait_get();
	/*
	 * A new watch continues from the latest version, so nothing is missed.
	 */
	ATF_CHECK(strstr(it.path, "resourceVersion=1") != NULL);
	end();
}

/*
 * A proxy may drop the query string, so that the server always returns the
 * first page. The daemon must give up.
 */
TEST(endless_list_is_given_up)
{
	begin();
	while (wait_get() == 0 || it.gets == 1) {
		ATF_REQUIRE_MSG(it.gets < 50000, "it asks without end");
		data(LIST("1", "next", ITEM("a")),
		    strlen(LIST("1", "next", ITEM("a"))));
		done(200, NULL);
	}
	ATF_CHECK(!watcher_synced(it.watcher));
	ATF_CHECK_STREQ("/api/v1/nodes?limit=50", it.path);
	done(500, NULL);
	answer(LIST("1", "", ITEM("b")));
	ATF_CHECK(watcher_synced(it.watcher));
	ATF_CHECK(!nodes_has(it.nodes, "a"));
	end();
}

/* A request that fails at once is repeated after the usual pause. */
TEST(immediate_failure_is_retried_after_pause)
{
	uint64_t next;

	begin();
	it.refuses = true;
	next = watcher_tick(it.watcher, it.now);
	ATF_CHECK_EQ(1, it.gets);
	ATF_CHECK_MSG(
	    next > it.now && next <= it.now + 1000, "%ju", (uintmax_t)next);
	end();
}

/* Successful but empty watches must not cause a busy loop. */
TEST(empty_watches_cause_no_busy_loop)
{
	begin();
	sync_one();
	for (unsigned i = 0; i < 100; i++) {
		done(200, NULL);
		ATF_CHECK(wait_get() >= 1000);
	}
	/*
	 * A watch that ends in the middle of a line is an error. An answer
	 * without a request is ignored.
	 */
	data("{\"type\"", 7);
	done(200, NULL);
	ATF_CHECK_STREQ("the API server sent a malformed change", why_stuck());
	data("x", 1);
	watcher_done(it.watcher, 200, NULL, it.now);
	wait_get();
	ATF_CHECK_STREQ("/api/v1/nodes?limit=50", it.path);
	end();
}

/* If there are more nodes than the limit, those that are stored are correct. */
TEST(nodes_within_limit_stay_correct)
{
	char *text = NULL;
	size_t len;
	FILE *out = open_memstream(&text, &len);

	begin();
	fputs("{\"metadata\":{\"resourceVersion\":\"1\"},\"items\":[", out);
	for (unsigned i = 0; i <= NODES_MAX; i++)
		fprintf(out, "%s{\"metadata\":{\"name\":\"n%u\"}}",
		    i == 0 ? "" : ",", i);
	fputs("]}", out);
	ATF_REQUIRE(fclose(out) == 0);
	answer(text);
	free(text);
	ATF_CHECK_EQ(NODES_MAX, nodes_count(it.nodes));
	ATF_CHECK(watcher_synced(it.watcher));
	ATF_CHECK(!watcher_complete(it.watcher));
	end();
}

/*
 * After an error, the kube process waits as long as the header Retry-After of
 * the server's answer says, unless the process would wait longer anyway.
 */
TEST(retry_after_is_obeyed)
{
	begin();
	wait_get();
	watcher_hold(it.watcher, it.now + 20000);
	done(429, NULL);
	ATF_CHECK_EQ(20250, wait_get());
	watcher_hold(it.watcher, it.now + 500);
	done(503, NULL);
	ATF_CHECK_EQ(1500, wait_get());
	end();
}

/* Sends a text many times. */
static void
repeat(const char *text, size_t times)
{
	for (size_t i = 0; i < times; i++)
		data(text, strlen(text));
}

/* An event that never ends is given up, also if nothing of it is stored. */
TEST(endless_event_is_given_up)
{
	static char block[65536 + 1];

	memset(block, 'x', sizeof(block) - 1);
	begin();
	sync_one();
	repeat("{\"x\":\"", 1);
	repeat(block, JSON_FILTER_OBJECT_MAX / 65536 - 1);
	ATF_CHECK_EQ(0, it.cancels);
	repeat(block, 1);
	ATF_CHECK_EQ(1, it.cancels);
	end();
}

/*
 * Sends a node with all that users can put into one, and that Go would print.
 */
static void
odd_node(const char *name)
{
	repeat("{\"metadata\":{\"resourceVersion\":\"7\",\"annotations\":{"
	       "\"a\\u0000b\":\"\\u0000 \\ud800 \xff \\\\\\\" } ] , :\\\\\","
	       "\"large\":\"",
	    1);
	repeat("\\u003c", 800000);
	repeat("\"},\"managedFields\":[{\"n\":1e999,\"deep\":", 1);
	repeat("[", 9000);
	repeat("]", 9000);
	repeat("}],\"name\":\"", 1);
	repeat(name, 1);
	repeat(
	    "\"},\"status\":{\"addresses\":[{\"type\":\"\\u0000\\udfff\xc0\"},"
	    "{\"type\":\"Internal\\u0049P\",\"address\":\"010.0.00.009\"}]}}",
	    1);
}

TEST(odd_object_does_not_end_watch)
{
	struct ipaddr addrs[4];

	begin();
	wait_get();
	repeat("{\"metadata\":{\"resourceVersion\":\"1\"},\"items\":[", 1);
	odd_node("a");
	repeat("," ITEM("b") "]}\n", 1);
	done(200, NULL);
	wait_get();
	repeat("{\"type\":\"ADDED\",\"object\":", 1);
	odd_node("c");
	repeat("}\n" EVENT("ADDED", "8", "d"), 1);
	ATF_CHECK_EQ(0, it.cancels);
	ATF_CHECK_EQ(4, nodes_count(it.nodes));
	ATF_CHECK(watcher_complete(it.watcher));
	ATF_CHECK_EQ(0x0a000009,
	    ipaddr_ipv4(addrs[nodes_addrs(it.nodes, addrs, 4) - 1]));
	end();
}

/*
 * An object whose needed fields are too large is named and removed, until it is
 * readable again. Sizes around the limit end the field at every kind of byte.
 */
TEST(oversized_object_is_named_and_removed)
{
	static const char head[] =
	    "{\"type\":\"MODIFIED\",\"object\":{\"metadata\":{\"name\":\"a\","
	    "\"resourceVersion\":\"5\"},\"status\":{\"addresses\":[{\"x\":\"";
	static char filler[JSON_FILTER_KEPT_MAX];
	unsigned ignored = 0;

	memset(filler, 'x', sizeof(filler));
	begin();
	sync_one();
	for (size_t less = 0; less < 10; less++) {
		struct reason stuck = {0}, why = {0};

		repeat(head, 1);
		data(filler, sizeof(filler) - strlen(head) - less);
		repeat("\"}],\"x\":1}}}\n" EVENT("ADDED", "6", "b"), 1);
		ATF_REQUIRE_EQ(0, it.cancels);
		watcher_warn(it.watcher, &stuck, &why);
		ATF_CHECK_EQ(CAUSE_NONE, stuck.cause);
		ATF_CHECK(nodes_has(it.nodes, "b"));
		if (!nodes_has(it.nodes, "a")) {
			ignored++;
			ATF_CHECK_EQ(CAUSE_OBJECT_IGNORED, why.cause);
			ATF_CHECK(strstr(details_of(&why), "\ta\t") != NULL);
		}
		repeat(EVENT("MODIFIED", "7", "a"), 1);
		ATF_CHECK(watcher_complete(it.watcher));
	}
	ATF_CHECK(ignored > 0 && ignored < 10);
	end();
}

/*
 * While the server is away, the watcher says so and tries every few seconds.
 * When the server is back without its history, the list is read at once.
 */
TEST(absent_server_is_reported_and_retried)
{
	begin();
	sync_one();
	for (unsigned i = 0; i < 20; i++) {
		done(0, "connection refused");
		ATF_CHECK(watcher_stuck(it.watcher));
		ATF_CHECK(wait_get() <= 4000);
	}
	answer(LIST("200", "", ""));
	wait_get();
	data("", 0);
	ATF_CHECK(!watcher_stuck(it.watcher));
	repeat("{\"type\":\"ERROR\",\"object\":{\"code\":410}}\n", 1);
	ATF_CHECK(!watcher_stuck(it.watcher));
	ATF_CHECK(wait_get() <= 1000);
	ATF_CHECK_STREQ("/api/v1/nodes?limit=50", it.path);
	end();
}

/* The families of the pods count, not those of the node's own addresses. */
TEST(families_come_from_pod_ranges)
{
	begin();
	answer(LIST("1", "",
	    "{\"metadata\":{\"name\":\"own\"},"
	    "\"spec\":{\"podCIDRs\":[\"fd00:32::/64\"]},"
	    "\"status\":{\"addresses\":[{\"type\":\"InternalIP\","
	    "\"address\":\"10.0.0.1\"}]}}"));
	ATF_REQUIRE(nodes_own(it.nodes) != NULL);
	ATF_CHECK(nodes_own(it.nodes)->ipv6 && !nodes_own(it.nodes)->ipv4);
	end();
}
