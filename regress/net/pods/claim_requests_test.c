/* "weavectl migrate claim", towards weaved and towards Weave Net. */
#include <jansson.h>

#include "common/net/pod.h"
#include "regress/lib/causes.h"
#include "regress/lib/fakes/played_ipam.h"
#include "regress/lib/hosts/own_host.h"
#include "regress/lib/printed.h"
#include "weavectl/client/http.h"
#include "weavectl/command.h"

#define OK "HTTP/1.0 200 OK\r\n\r\n"
#define OWNER(id)                                                       \
	OK "{\"owned\": [{\"containerid\": \"" id "\", \"addrs\": [7, " \
	   "\"x\", \"10.32.0.1/12\"]}, {\"containerid\": \"far\", "     \
	   "\"addrs\": [\"10.32.9.9/12\"]}]}"

static struct played {
	const char *range, *list; /* answers of Weave Net */
	const char *unanswered; /* how such requests begin, or NULL */
	char requests[512]; /* that Weave Net has received */
	bool json;
} host;
static char error[CTLCLIENT_ERROR_MAX];

FAKE(char *, http_ask, const struct sockaddr *to, socklen_t to_len, int seconds,
    const char *request)
{
	const size_t len = strlen(host.requests);

	snprintf(host.requests + len, sizeof(host.requests) - len, "%.*s;",
	    (int)strcspn(request, "H?") - 1, request);
	errno = EAGAIN;
	if (host.unanswered != NULL &&
	    strstr(request, host.unanswered) == request)
		return NULL;
	if (strncmp(request, "GET /report", 11) == 0)
		return strdup(host.range);
	return strdup(strncmp(request, "GET", 3) == 0 ? host.list : OK);
}

/* Saves a result as the container runtime does. "name" may be NULL. */
static void
cache(const char *container, const char *address, const char *name)
{
	json_t *root = json_pack("{ss ss ss ss s[[ss][ss?]] s{s[{ss}]}}",
	    "kind", "cniCacheV1", "containerId", container, "ifName", "eth0",
	    "networkName", "net", "cniArgs", "K8S_POD_NAMESPACE", "shop",
	    "K8S_POD_NAME", name, "result", "ips", "address", address);
	char path[32];

	snprintf(path, sizeof(path), "results/%c", container[0]);
	ATF_REQUIRE_EQ(0, json_dump_file(root, path, 0));
	json_decref(root);
}

static void
begin(void)
{
	host = (struct played){OK "10.32.0.0/12", OK "{}"};
	unsetenv("WEAVE_HTTP_ADDR");
	own_host();
	new_ipam();
	SH("rm -rf results && mkdir results && ip link add weave type bridge");
	cache("aaaaaaaaa", "10.32.0.1/12", "web");
}

static void
add_port(const char *id)
{
	SH("ip link add " POD_PORT_PREFIX
	   "%s master weave type veth peer name eth0 netns %s",
	    id, path_of(pod_namespace()));
}

static int
to_weaved(const char *directory)
{
	char *arguments[] = {(char *)(uintptr_t)directory, NULL};
	const struct call call = {
	    .arguments = arguments, .json = host.json, .link = daemon_client()};

	capture_begin();
	return capture_end(claim_running(&call, error));
}

static int
to_weave_net(void)
{
	char directory[] = "results";
	struct call call = {.arguments = (char *[]){directory, NULL},
	    .json = host.json,
	    .path = "socket",
	    .seconds = 10};
	int result;

	capture_begin();
	result = capture_end(claim_weave(&call));
	ctlclient_close(call.link);
	return result;
}

TEST(pods_in_the_range_are_claimed_and_their_ports_named)
{
	begin();
	add_port("aaaaaaa");
	cache("b", "10.99.0.2/24", NULL);
	cache("c", "fd00::a20:5/108", "db");
	enable_ipv6(false);
	ATF_CHECK_EQ(0, to_weaved("results"));
	CHECK_TEXT("net/eth0/aaaaaaaaa 10.32.0.1\n", printed.out);
	CHECK_TEXT("net/eth0/aaaaaaaaa", row_of(POD(1))->id);
	CHECK_HAS(output_of("ip link"), "=web");

	enable_ipv6(true);
	host.json = true;
	ATF_CHECK_EQ(0, to_weaved("results"));
	CHECK_HAS(printed.out, "\"fd00::a20:5/108\"");
	ATF_CHECK(is_assigned(POD(5)));
}

TEST(claim_says_why_it_has_done_nothing)
{
	begin();
	for (int i = 0; i < 2; i++) {
		refuse(i == 0 ? CTL_SHOW : CTL_IP_CLAIM, 0);
		ATF_CHECK_EQ(-1, to_weaved("results"));
		CHECK_TEXT("refused", error);
	}
	ATF_CHECK_EQ(-1, to_weaved("10.32.0.1"));
	ATF_CHECK_EQ(-1, to_weaved("10.32.0.1/12"));
	CHECK_HAS(error, "weavectl ip claim");
	ATF_CHECK_EQ(1, to_weaved("missing"));
	SH("rm results/a");
	ATF_CHECK_EQ(0, to_weaved("results"));
	CHECK_HAS(printed.err, "found no running pod");
	ipam.off = true;
	ATF_CHECK_EQ(-1, to_weaved("results"));
	CHECK_HAS(error, cause_words(CAUSE_IPAM_OFF));
}

static void
check_unchanged(const char *why)
{
	ATF_CHECK_EQ(EXIT_FAILED, to_weave_net());
	CHECK_HAS(printed.err, why);
	CHECK_LACKS(host.requests, "PUT");
	CHECK_TEXT("", printed.out);
	begin();
}

TEST(weave_net_gets_no_claim_from_an_incomplete_list)
{
	char overlong[200] = "";

	begin();
	host.unanswered = "GET /report";
	check_unchanged("took too long");
	SH("rm -r results && touch results");
	check_unchanged("cannot read results");
	host.unanswered = "GET /ip";
	check_unchanged("took too long");
	host.range = "HTTP/1.0 200 OK\r\n";
	check_unchanged("does not speak HTTP");
	SH("rm -r results");
	check_unchanged("found no CNI results");
	cache("a/b", "10.32.0.2/12", NULL);
	check_unchanged("has characters");
	cache(
	    memset(overlong, 'a', sizeof(overlong) - 1), "10.32.0.2/12", NULL);
	check_unchanged("too long");
}

TEST(weave_net_releases_an_address_only_if_its_owner_is_gone)
{
	static const char *const rows[][3] = {{OK "{}", "", "PUT"},
	    {OWNER("aaaaaaaaa"), "", "PUT /ip/db/"},
	    {OWNER("dead"), "", "DELETE /ip/dead/10.32.0.1;PUT /ip/aaa"},
	    {OWNER("db"), "them: -n shop web, or db\n", "PUT /ip/db/"},
	    {OWNER("new"), "web, or new\n", "PUT /ip/db/"},
	    {OWNER(CTL_EXPOSE_ID), "this host and a pod", "PUT /ip/db/"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		const bool works = rows[i][1][0] == '\0';

		begin();
		add_port("new");
		cache("db", "10.32.0.2/12", NULL);
		cache("far", "10.99.0.2/24", NULL);
		host.list = rows[i][0];
		host.json = i % 2;
		ATF_CHECK_EQ(works ? EXIT_DONE : EXIT_FAILED, to_weave_net());
		CHECK_HAS(printed.err, rows[i][1]);
		CHECK_HAS(host.requests, rows[i][2]);
		CHECK_HAS_IF(works, printed.out, "10.32.0.1");
		CHECK_HAS(printed.out, host.json ? "\"db\"" : "db 10.32.0.2\n");
		CHECK_LACKS(host.requests, "far");
		CHECK_HAS_IF(i == 2, host.requests, "DELETE");
	}
	for (int i = 0; i < 2; i++) {
		begin();
		host.list = OWNER("dead");
		host.unanswered = i == 0 ? "DELETE" : "PUT";
		ATF_CHECK_EQ(EXIT_FAILED, to_weave_net());
		CHECK_HAS(printed.err, "cannot assign 10.32.0.1");
		CHECK_HAS_IF(i == 1, host.requests, "PUT");
	}
}
