/* Whom "weavectl peer evict" gives the new password, and the list of keys. */
#include <time.h>

#include "regress/lib/test.h"
#include "regress/unit/weavectl/daemon_fixture.h"

static struct ctl_evict sent;
static uint32_t finished = 1u << 2; /* a bit for each host that confirms */
static bool refuses_eviction, refuses_unpin, refuses_gone;

static bool
on_request(uint32_t type, const void *data, ctlclient_row row, void *arg)
{
	const struct ctl_hosts *hosts = data;

	if (type == CTL_SHOW) {
		send_rows(CTL_IPAM, row, arg);
		send_rows(CTL_RANGES, row, arg);
	}
	if (type == CTL_HOSTS)
		return !(hosts->forget != 0 && refuses_unpin) &&
		    !(hosts->from == CTL_HOSTS_MAX && refuses_gone);
	if (type != CTL_EVICT || ((const struct ctl_evict *)data)->count == 0)
		return true;
	memcpy(&sent, data, sizeof(sent));
	for (unsigned i = 2; i < 10; i++) {
		struct ctl_rotation_node node = {SAMPLE_NAME(i),
		    finished >> i & 1 ? CTL_ROTATION_FINISHED
				      : CTL_ROTATION_STAGED};

		row(arg, CTL_ROTATION_NODE, &node, sizeof(node));
		node.step = CTL_ROTATION_FINISHED;
		node.interim = 1;
		row(arg, CTL_ROTATION_NODE, &node, sizeof(node));
	}
	return !refuses_eviction;
}

/* Adds a host whose key consists of the byte "key", unless that is 0. */
static void
add_host(unsigned n, enum ctl_host_state state, uint8_t key, bool present)
{
	struct ctl_host host = {
	    SAMPLE_NAME(n), n, key == 7 ? time(NULL) : 0, n, state, {key}};

	snprintf(host.nickname, sizeof(host.nickname), "host%u", n);
	sample_add(&played.rows, CTL_HOST, &host, sizeof(host));
	if (present)
		ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(n));
}

static void
begin_mesh(void)
{
	begin();
	played.on_request = on_request;
	strlcpy(played.rows.status.password_source, "FILE", CTL_TEXT_MAX);
	add_host(4, CTL_HOST_SAME, 4, true); /* the stolen one */
	add_host(5, CTL_HOST_SAME, 4, true); /* its clone */
	add_host(6, CTL_HOST_OTHER, 6, true);
	add_host(7, CTL_HOST_SAME, 7, true); /* pinned just now */
	add_host(8, CTL_HOST_KEYLESS, 0, true);
	add_host(9, CTL_HOST_EVICTED, 0, false);
}

/* Returns the last digits of the evicted hosts' names. */
static const char *
evicted(void)
{
	static char digits[CTL_EVICT_MAX + 1];

	memset(digits, 0, sizeof(digits));
	for (size_t i = 0; i < sent.count; i++)
		digits[i] = (char)('0' + (sent.peer_ids[i] & 0xf));
	return digits;
}

/* Checks the line of the host in the text that follows the heading. */
static void
check_line(const char *heading, const char *host, const char *end)
{
	const char *at = strstr(played.out, heading), *newline;

	ATF_REQUIRE_MSG(at != NULL && (at = strstr(at, host)) != NULL,
	    "%s in %s", host, played.out);
	newline = strchr(at, '\n');
	ATF_CHECK_MSG(strncmp(newline - strlen(end), end, strlen(end)) == 0,
	    "%s in %s", end, played.out);
}

TEST(only_hosts_in_the_mesh_with_an_old_key_get_the_password)
{
	begin_mesh();
	ATF_CHECK_EQ(EXIT_DONE,
	    RUN("peer", "evict", "--yes", "--known-for", "1h", "host4"));
	ATF_CHECK_STREQ("4578", evicted());
	ATF_CHECK_EQ(1u << 0 | 1u << 6, sent.chosen[0]);
	ATF_CHECK_STREQ("unpin " ID(8) ";", played.changes);
	check_line("Do you know all of them:\n", "host6", "this key again");
	ATF_CHECK(strstr(played.out, "again") > strstr(played.out, "host6"));
	check_line("copy FILE to them:\n", "host3", "not in the mesh now");
	check_line("cut off", "host7", "too new");
	check_line("cut off", "host8", "has shown no key");
	check_line("2 hosts have", "host6", "did not show its pinned key");
	CHECK_LACKS(played.out, "host9");
	CHECK_LACKS(played.out, "the evicted");
	CHECK_LACKS(played.err, "weavectl");

	/* Hosts without a key are no clones of each other. */
	finished = 0;
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "evict", "--yes", "host8"));
	ATF_CHECK_STREQ("8", evicted());
	CHECK_HAS(played.out, "Only this host has");
}

TEST(result_says_how_to_get_the_addresses_back)
{
	begin_mesh();
	ADD(CTL_IPAM, ctl_ipam, CTL_IPAM_READY);
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "evict", "--yes", "host4"));
	CHECK_HAS(played.out, "weavectl peer remove " ID(4) " " ID(5) "\n");
	ADD(CTL_RANGES, ctl_ranges, 1);
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "evict", "--yes", "host4"));
	CHECK_HAS(played.out, "from host-ranges");
	CHECK_LACKS(played.out, "peer remove");
}

TEST(json_has_only_the_result)
{
	char *to;

	begin_mesh();
	played.json = true;
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "evict", "--yes", "host6"));
	CHECK_HAS(played.err, "These hosts lose access:\n");
	to = played.out;
	for (const char *from = to; *from != '\0'; from++)
		if (strchr(" \n\"", *from) == NULL)
			*to++ = *from;
	*to = '\0';
	CHECK_HAS(played.out, "Evicted:[" ID(6) "]");
	CHECK_HAS(played.out, "Changed:[" ID(2) "]");
	ATF_CHECK_EQ('{', played.out[0]);
}

static void
check_nothing_sent(int wanted, int result, const char *why)
{
	ATF_CHECK_EQ(wanted, result);
	CHECK_HAS(played.err, why);
	ATF_CHECK_EQ(0, sent.count);
	CHECK_LACKS(played.err, "evicting");
}

static void
go_down_at_the_second_connection(void)
{
	played.down = played.connects == 2;
}

TEST(nothing_is_evicted_without_a_full_and_confirmed_plan)
{
	const char *words[CTL_EVICT_MAX + 4] = {"peer", "evict"};

	begin_mesh();
	for (size_t i = 2; i < CTL_EVICT_MAX + 3; i++)
		words[i] = "host4";
	check_nothing_sent(EXIT_USAGE, run(words), "give 1 to");
	check_nothing_sent(
	    EXIT_USAGE, RUN("peer", "evict", "--yes"), "PEER is missing");
	check_nothing_sent(
	    EXIT_USAGE, RUN("peer", "evict", "-x", "host4"), "unknown option");
	check_nothing_sent(EXIT_USAGE,
	    RUN("peer", "evict", "--known-for", "host4", "host5"),
	    "needs a time");
	check_nothing_sent(EXIT_FAILED,
	    RUN("peer", "evict", "--yes", "host4", "nobody"), "no host is");
	played.typed = "n";
	check_nothing_sent(
	    EXIT_FAILED, RUN("peer", "evict", "host4"), "nothing was changed");
	played.typed = "y";
	refuses_gone = true;
	check_nothing_sent(
	    EXIT_FAILED, RUN("peer", "evict", "host4"), "refused");
	refuses_gone = false;
	played.refuses = CTL_SHOW;
	check_nothing_sent(
	    EXIT_FAILED, RUN("peer", "evict", "host4"), "refused");
	ATF_CHECK_STREQ("weavectl: refused\n", played.err);
	played.refuses = 0;
	played.on_connect = go_down_at_the_second_connection;
	check_nothing_sent(
	    EXIT_FAILED, RUN("peer", "evict", "host4"), "not running");
}

TEST(failure_of_the_daemon_is_reported)
{
	begin_mesh();
	refuses_unpin = true;
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "evict", "--yes", "host4"));
	CHECK_HAS(played.err, "weavectl: refused\n");
	ATF_CHECK_EQ(EXIT_FAILED, RUN("peer", "trust", "host4"));
	played.refusal = CAUSE_HOST_UNKNOWN;
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "evict", "--yes", "host4"));
	CHECK_LACKS(played.err, "refused");
	refuses_eviction = true;
	played.refusal = CAUSE_MESH_FORCE;
	ATF_CHECK_EQ(EXIT_FAILED, RUN("peer", "evict", "--yes", "host4"));
	CHECK_HAS(played.err, "refused\nweavectl: the eviction is not");
}

TEST(peer_keys_lists_each_host_with_what_is_known_of_it)
{
	begin_mesh();
	ADD(CTL_PEER, ctl_peer, 0, "nameless");
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(10), "unpinned");
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(3), "renamed");
	for (int terminal = 0; terminal < 2; terminal++) {
		played.terminal = terminal;
		ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "keys"));
		CHECK_LACKS(played.out, "nameless");
		CHECK_HAS(played.out, "unpinned");
		check_line("", "host3", " (now calls itself renamed)");
		check_line("", "host8", terminal ? "-          -" : " ");
		ATF_CHECK_EQ(terminal, strstr(played.out, "KNOWN FOR") != NULL);
		ATF_CHECK_EQ(
		    !terminal, strstr(played.out, "known for") != NULL);
		ATF_CHECK(
		    strstr(played.out, "(now") > strstr(played.out, "host3"));
		CHECK_LACKS(strstr(played.out, "host4"), "(now");
		CHECK_HAS(
		    played.out, "BAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA");
	}
	played.json = true;
	ATF_CHECK_EQ(EXIT_DONE, RUN("peer", "keys"));
	CHECK_HAS(played.out, "\"Pinned\": null");
	CHECK_HAS(played.out, "\"Pinned\": \"1970");
}

static void
check_evicts(const char *text, const char *wanted)
{
	sent.count = 0;
	ATF_CHECK_EQ_MSG(wanted[0] != '\0' ? EXIT_DONE : EXIT_FAILED,
	    played.typed != NULL ? RUN("peer", "evict", text)
				 : RUN("peer", "evict", "--yes", text),
	    "%s: %s", text, played.err);
	ATF_CHECK_STREQ(wanted, evicted());
}

static bool
send_gone(uint32_t type, const void *data, ctlclient_row row, void *arg)
{
	static const struct ctl_host gone[] = {
	    {SAMPLE_NAME(4), .state = CTL_HOST_KEYLESS, .nickname = "old"},
	    {SAMPLE_NAME(5), .state = CTL_HOST_KEYLESS, .nickname = "old"},
	    {SAMPLE_NAME(6), .state = CTL_HOST_KEYLESS, .nickname = "host2"},
	    {SAMPLE_NAME(3), .state = CTL_HOST_KEYLESS, .nickname = "host3"},
	    {SAMPLE_NAME(7), .state = CTL_HOST_KEYLESS, .nickname = "listed"}};

	if (type == CTL_HOSTS &&
	    ((const struct ctl_hosts *)data)->from == CTL_HOSTS_MAX)
		for (size_t i = 0; i < sizeof(gone) / sizeof(gone[0]); i++)
			row(arg, CTL_HOST, &gone[i], sizeof(*gone));
	return on_request(type, data, row, arg);
}

TEST(host_that_has_gone_is_found_unless_that_is_ambiguous)
{
	begin();
	ADD(CTL_HOST, ctl_host, SAMPLE_NAME(7), .state = CTL_HOST_EVICTED);
	((struct ctl_host *)played.rows.rows[CTL_HOST].data)[2].key[0] = 3;
	played.on_request = send_gone;
	check_evicts("old", "5");
	check_evicts("listed", "7");
	CHECK_HAS(played.out, "(listed)");
	check_evicts("host3", "3");
	check_evicts("host2", "");
	CHECK_HAS(played.err, ID(2) ", which is in the mesh");
	CHECK_HAS(played.err, ID(6) ", which is not in the mesh");
	CHECK_LACKS(played.err, ID(3));

	/* A mistyped ID must not pass without a question. */
	check_evicts(ID(9), "");
	played.typed = "y";
	check_evicts(ID(9), "9");
}
