/* When the kube process logs the node's report, and what that has. */
#include "regress/unit/kube/kube_fixture.h"
#include "weaved/ipc/trail.h"

static struct played control;
static struct ctl_status status = {.tap = "weave-tap", .encryption = 1};
static struct ctl_finding warning = {CAUSE_OTHER, 1};
static bool fails;
static char line[LOGGED_REPORT_MAX];
static size_t line_len;
static unsigned lines;

FAKE(time_t, time, time_t *unused)
{
	return 1800000000 + (time_t)(now / 1000);
}

static void
serve_request(const struct imsg *imsg)
{
	const struct ctl_connection peer = {.state = CTL_ESTABLISHED,
	    .has_peer = 1,
	    .has_key = 1,
	    .encrypted = 1,
	    .nickname = "far-away",
	    .key_age = (uint32_t)(now / 1000 % 100)};

	if (imsg->hdr.type == CTL_HELLO)
		return;
	status.uptime++;
	if (imsg->hdr.type == CTL_SHOW) {
		reply(&control, CTL_STATUS, imsg->hdr.id, &status,
		    sizeof(status));
		reply(&control, CTL_CONNECTION, imsg->hdr.id, &peer,
		    sizeof(peer));
		reply(&control, CTL_FINDING, imsg->hdr.id, &warning,
		    sizeof(warning));
	}
	reply_end(&control, imsg->hdr.id, fails ? "no engine" : NULL);
}

static void
take_part(const struct imsg *imsg)
{
	if (imsg->hdr.type != IMSG_REPORT)
		return;
	ATF_REQUIRE(line_len + imsg->len <= sizeof(line));
	memcpy(line + line_len, imsg->data, imsg->len);
	line_len += imsg->len;
	if (imsg->hdr.id == PIPE_MORE_PARTS)
		return;
	line_len = 0;
	lines++;
}

/* Returns how many reports come in this time. */
static unsigned
reports_in(unsigned seconds)
{
	lines = 0;
	while (seconds-- > 0)
		advance(1000);
	return lines;
}

static void
begin(void)
{
	start_kube(true);
	parent.on_message = take_part;
	control.on_message = serve_request;
	connect_as_control(&control);
	netcfg_is_ready();
	list_cluster("");
	reports_in(20);
}

TEST(report_comes_at_a_change_and_every_five_minutes)
{
	begin();
	ATF_CHECK(strncmp(line, "{\"Report\":", 10) == 0);
	CHECK_HAS(line, "\"Ingress\":[\"x\"]");
	CHECK_HAS(line, "\"Nodes\":{\"Count\":3,");
	CHECK_HAS(line, "\"EncryptedConnections\":1,");
	ATF_CHECK(strstr(line, "far-away") == NULL);
	ATF_CHECK_EQ(2, reports_in(620));
	status.encryption = 0;
	ATF_CHECK_EQ(1, reports_in(11));
	CHECK_HAS(line, "\"Number\":866");
}

TEST(new_sentence_is_a_change_but_a_new_figure_in_it_is_not)
{
	strlcpy(warning.wrong, "refused for 9s", sizeof(warning.wrong));
	begin();
	strlcpy(warning.wrong, "refused for 2m5s", sizeof(warning.wrong));
	ATF_CHECK_EQ(0, reports_in(11));
	strlcpy(warning.wrong, "no route for 2m5s", sizeof(warning.wrong));
	ATF_CHECK_EQ(1, reports_in(11));
}

TEST(failed_request_gives_no_report)
{
	begin();
	fails = true;
	ATF_CHECK_EQ(0, reports_in(620));
}

TEST(flapping_state_is_logged_once_a_minute)
{
	unsigned n = 0;

	begin();
	for (int i = 0; i < 120; i++) {
		status.encryption ^= 1;
		n += reports_in(10);
	}
	ATF_CHECK_MSG(n >= 20 && n <= 20 + LOGGED_REPORT_BURST, "%u", n);
}

static void
add_namespaces(unsigned first, unsigned n)
{
	char event[256];

	for (unsigned i = first; i < first + n; i++) {
		snprintf(event, sizeof(event),
		    "{'type':'ADDED','object':{'metadata':"
		    "{'name':'%060u','resourceVersion':'3'}}}\n",
		    i);
		server_writes(request_for("/namespaces?", true), event);
	}
}

TEST(namespaces_beyond_the_longest_line_are_left_out)
{
	begin();
	add_namespaces(0, 4000);
	ATF_CHECK_EQ(1, reports_in(11));
	ATF_CHECK(strstr(line, "0003999\"") != NULL);
	add_namespaces(4000, 200);
	ATF_CHECK_EQ(1, reports_in(11));
	ATF_CHECK(strstr(line, "WithoutDefaultDeny") == NULL);
}
