/* "weavectl migrate claim", towards weaved and towards Weave Net. */
#include "common/client/ctlip.h"
#include "common/net/pod.h"
#include "regress/lib/causes.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/cni_cache.h"
#include "weavectl/command.h"
#include "weavectl/http.h"

#define OK "HTTP/1.0 200 OK\r\n\r\n"
#define OWNER(id)                                                       \
	OK "{\"owned\": [{\"containerid\": \"" id "\", \"addrs\": [7, " \
	   "\"x\", \"10.32.0.1/12\"]}, {\"containerid\": \"far\", "     \
	   "\"addrs\": [\"10.32.9.9/12\"]}]}"

struct cached {
	const char *container, *address, *namespace, *name;
};

static const struct cached web = {"aaaaaaaaa", "10.32.0.1/12", "shop", "web"};
static struct played {
	struct cached cache[4];
	int directories;
	struct ctlip_status status;
	const char *range, *list; /* answers of Weave Net */
	bool json;
} host;
static char error[CTLCLIENT_ERROR_MAX];

FAKE(int, cni_cache_read, const char *directory,
    void (*found)(void *, const struct cni_cache_address *), void *arg,
    char *why)
{
	for (const struct cached *c = host.cache; c->container != NULL; c++) {
		struct cni_cache_address row = {
		    "net", "eth0", c->container, c->namespace, c->name};

		ATF_REQUIRE(ipnet_parse(c->address, &row.address));
		found(arg, &row);
	}
	return step_fails("cache") ? step_result(true, why) : host.directories;
}

FAKE(int, ctlip_status, struct ctlclient *client, struct ctlip_status *status,
    char *why)
{
	*status = host.status;
	return step_result(step_fails("status"), why);
}

FAKE(int, ctlip_claim, struct ctlclient *client, const char *id,
    enum ctl_ip_port port, const struct ipnet *address, bool running, char *why)
{
	return step_result(
	    step_fails("claim %u", ipnet_ipv4(address) & 0xff), why);
}

FAKE(struct netlink *, netlink_open, int ns)
{
	return step_fails("netlink") ? NULL : (struct netlink *)&host;
}

FAKE(void, netlink_close, struct netlink *netlink)
{
}

FAKE(int, netlink_get_link, struct netlink *netlink, const char *name,
    struct netlink_link *link)
{
	return strcmp(name, POD_PORT_PREFIX "new") == 0 ? 0 : -1;
}

FAKE(int, pod_list, const char *bridge,
    void (*found)(void *, const struct pod_row *), void *arg, char *why)
{
	static const struct pod_row pods[] = {
	    {"net/eth0/aaaaaaaaa", {1, .alias = "ours"}},
	    {"port:a", {2, .name = POD_PORT_PREFIX "aaaaaaa"}},
	    {"port:b", {3, .name = POD_PORT_PREFIX "bbbbbbb"}},
	    {"other", {4, .name = POD_PORT_PREFIX "aaaaaaa", .alias = "ours"}}};

	for (size_t i = 0; i < NROWS(pods); i++)
		found(arg, &pods[i]);
	return 0;
}

FAKE(int, port_write, struct netlink *netlink, int index,
    const struct port_label *label, unsigned parts)
{
	return step_fails(
	    "label %d %s/%s", index, label->namespace, label->name);
}

FAKE(char *, http_ask, const struct sockaddr *to, socklen_t to_len, int seconds,
    const char *request)
{
	if (step_fails("%.*s", (int)strcspn(request, "H?") - 1, request))
		return NULL;
	if (strncmp(request, "GET /report", 11) == 0)
		return strdup(host.range);
	return strdup(strncmp(request, "GET", 3) == 0 ? host.list : OK);
}

static void
begin(void)
{
	host = (struct played){{web}, 1,
	    {.has_ipam = true,
		.ipam = {.range_addr = 0x0a200000, .range_len = 12}},
	    OK "10.32.0.0/12", OK "{}"};
	unsetenv("WEAVE_HTTP_ADDR");
	steps_begin(NULL, 0);
}

static int
to_weaved(const char *directory)
{
	char *arguments[] = {(char *)(uintptr_t)directory, NULL};

	capture_begin();
	return capture_end(
	    claim_running(NULL, arguments, host.json, stdout, error));
}

static int
to_weave_net(void)
{
	struct call call = {.arguments = (char *[]){NULL}, .json = host.json};

	capture_begin();
	return capture_end(claim_weave(&call));
}

TEST(pods_in_the_range_are_claimed_and_their_ports_named)
{
	begin();
	host.cache[1] = (struct cached){"bbbbbbbbb", "10.99.0.2/24", "shop"};
	host.cache[2] = (struct cached){"bbbbbbbbb", "a20:3::/64", NULL, "db"};
	ATF_CHECK_EQ(0, to_weaved(NULL));
	CHECK_TEXT("status;netlink;label 1 shop/web;label 2 shop/web;claim 1;"
		   "cache;",
	    steps.list);
	CHECK_TEXT("net/eth0/aaaaaaaaa 10.32.0.1\n", printed.out);
	CHECK_TEXT("", printed.err);

	begin();
	host.json = true;
	host.status.ip6map = (struct ip6map){0x0a200000, 12};
	ATF_REQUIRE(ipnet_parse("fd00::/64", &host.status.ip6map.prefix));
	host.cache[0].address = "fd00::a20:5/108";
	ATF_CHECK_EQ(0, to_weaved(NULL));
	CHECK_LACKS(steps.list, "claim");
	CHECK_TEXT("", printed.err);
	host.status.ip6map.only = 1;
	steps_begin("netlink", 0);
	ATF_CHECK_EQ(0, to_weaved(NULL));
	CHECK_TEXT("claim 5;cache;", steps.later);
	CHECK_HAS(printed.out, "\"fd00::a20:5/108\"");
}

TEST(claim_says_why_it_has_done_nothing)
{
	static const char *const failing[] = {"status", "claim", "cache"};

	for (size_t i = 0; i < NROWS(failing); i++) {
		begin();
		steps_begin(failing[i], 0);
		ATF_CHECK_EQ(-1, to_weaved(NULL));
		CHECK_TEXT(steps.failed, error);
	}
	begin();
	ATF_CHECK_EQ(-1, to_weaved("10.32.0.1"));
	ATF_CHECK_EQ(-1, to_weaved("10.32.0.1/12"));
	CHECK_HAS(error, "weavectl ip claim");
	CHECK_TEXT("", steps.list);
	host.cache[0].container = NULL;
	ATF_CHECK_EQ(0, to_weaved("results"));
	host.directories = 0;
	ATF_CHECK_EQ(1, to_weaved("results"));
	ATF_CHECK_EQ(0, to_weaved(NULL));
	CHECK_HAS(printed.err, "found no running pod");
	host.status.has_ipam = false;
	ATF_CHECK_EQ(-1, to_weaved(NULL));
	CHECK_HAS(error, cause_words(CAUSE_IPAM_OFF));
}

static void
check_unchanged(const char *why)
{
	ATF_CHECK_EQ(EXIT_FAILED, to_weave_net());
	CHECK_HAS(printed.err, why);
	CHECK_LACKS(steps.list, "PUT");
	CHECK_TEXT("", printed.out);
	begin();
}

TEST(weave_net_gets_no_claim_from_an_incomplete_list)
{
	char overlong[200] = "";

	begin();
	steps_begin("netlink", 0);
	check_unchanged("network interfaces");
	steps_begin("GET /repor", 0);
	steps.error = EAGAIN;
	check_unchanged("took too long");
	steps_begin("cache", 0);
	check_unchanged("cache");
	steps_begin("GET /ip", 0);
	check_unchanged(strerror(EIO));
	host.range = "HTTP/1.0 200 OK\r\n";
	check_unchanged("does not speak HTTP");
	host.directories = 0;
	check_unchanged("found no CNI results");
	host.cache[1] = (struct cached){"a/b", "10.32.0.2/12"};
	check_unchanged("has characters");
	host.cache[1] = (struct cached){
	    memset(overlong, 'a', sizeof(overlong) - 1), "10.32.0.2/12"};
	check_unchanged("too long");
}

TEST(weave_net_releases_an_address_only_if_its_owner_is_gone)
{
	static const char *const rows[][3] = {{OK "{}", "", "PUT"},
	    {OWNER("aaaaaaaaa"), "", "GET /ip;PUT /ip/db/"},
	    {OWNER("dead"), "", "DELETE /ip/dead/10.32.0.1;PUT /ip/aaa"},
	    {OWNER("db"), "them: -n shop web, or db\n", "GET /ip;PUT /ip/db/"},
	    {OWNER("new"), "web, or new\n", "GET /ip;PUT /ip/db/"},
	    {OWNER(CTL_EXPOSE_ID), "this host and a pod", "ip;PUT /ip/db/"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		const bool works = rows[i][1][0] == '\0';

		begin();
		host.cache[1] = (struct cached){"db", "10.32.0.2/12", "shop"};
		host.cache[2] = (struct cached){"far", "10.99.0.2/24"};
		host.list = rows[i][0];
		host.json = i % 2;
		ATF_CHECK_EQ(works ? EXIT_DONE : EXIT_FAILED, to_weave_net());
		CHECK_HAS(printed.err, rows[i][1]);
		CHECK_HAS(steps.list, rows[i][2]);
		CHECK_HAS_IF(works, printed.out, "10.32.0.1");
		CHECK_HAS(printed.out, host.json ? "\"db\"" : "db 10.32.0.2\n");
		CHECK_LACKS(steps.list, "far");
	}
	for (int i = 0; i < 2; i++) {
		begin();
		host.list = OWNER("dead");
		steps_begin(i == 0 ? "DELETE" : "PUT", 0);
		ATF_CHECK_EQ(EXIT_FAILED, to_weave_net());
		CHECK_HAS(printed.err, "cannot assign 10.32.0.1");
		CHECK_TEXT("", steps.later);
	}
}
