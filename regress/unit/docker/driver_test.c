/* The driver's answers to Docker's calls. The test plays the daemon. */
#include <event2/http.h>
#include <event2/http_struct.h>

#include "regress/unit/docker/docker_fixture.h"
#include "weaved/docker/driver.h"

#define POOL "'PoolID':'weave-10.32.0.0/12-10.32.0.0/12'"
#define ZEROS "000000000000000000000000000000000000000000000000000000000000000"
#define ENDPOINT(digit) "'EndpointID':'" digit ZEROS "'"
#define NETWORK(pool, option)                                            \
	"{'IPv4Data':[{'AddressSpace':'weavelocal','Pool':'" pool "'}]," \
	"'Options':{'com.docker.network.generic':{" option "}}}"
#define CREATE(digit, address, mac)                             \
	"{" ENDPOINT(digit) ",'Interface':{'Address':'" address \
			    "','MacAddress':'" mac "'}}"

static char answer[1024];

FAKE(void, evhttp_send_reply, struct evhttp_request *http, int status,
    const char *reason, struct evbuffer *unused)
{
	const int len = snprintf(answer, sizeof(answer), "%d ", status);

	evbuffer_remove(evhttp_request_get_output_buffer(http), answer + len,
	    sizeof(answer) - (size_t)len - 1);
}

/* Makes a call, whose JSON has ' for ", and returns the status and the body. */
static const char *
ask(const char *path, const char *json)
{
	struct evhttp_request *http = evhttp_request_new(NULL, NULL);

	http->uri_elems = evhttp_uri_new();
	evhttp_uri_set_path(http->uri_elems, path);
	for (const char *c = json; *c != '\0'; c++)
		evbuffer_add(http->input_buffer, *c == '\'' ? "\"" : c, 1);
	if (control.buf == NULL)
		start_docker();
	memset(answer, 0, sizeof(answer));
	transcript();
	driver_call(http, NULL);
	advance(0);
	evhttp_request_free(http);
	return answer;
}

static void
check_answers(const char *path, const char *const cases[][2], size_t n)
{
	for (size_t i = 0; i < n; i++)
		CHECK_HAS(ask(path, cases[i][0]), cases[i][1]);
}

TEST(call_needs_a_known_path_and_mostly_an_object)
{
	CHECK_HAS(ask(NULL, "{}"), "404");
	CHECK_HAS(ask("/NetworkDriver.Other", "{}"), "404");
	CHECK_HAS(ask("/Plugin.Activate", ""), "Implements");
	CHECK_HAS(ask("/NetworkDriver.GetCapabilities", ""), "\"local\"");
	CHECK_HAS(ask("/NetworkDriver.Join", "[]"), "no JSON object");
}

TEST(pool_must_lie_within_the_range)
{
	static const char *const cases[][2] = {
	    {"{}", "weave-10.32.0.0/16-10.32.0.0/16"},
	    {"{'Pool':'10.33.0.0/16','SubPool':'10.33.1.0/24'}",
		"weave-10.33.0.0/16-10.33.1.0/24"},
	    {"{'Pool':'junk'}", "must be within 10.32.0.0/12"},
	    {"{'SubPool':'junk'}", "must be within"},
	    {"{'SubPool':'10.33.0.0/24'}", "must be within"},
	    {"{'Pool':'10.0.0.0/24'}", "must be within"},
	};

	check_answers("/IpamDriver.RequestPool", cases, NROWS(cases));
	refused_type = CTL_SHOW;
	CHECK_HAS(ask("/IpamDriver.RequestPool", "{}"), "the daemon refuses");
}

TEST(wanted_address_is_taken_only_from_an_earlier_process)
{
	static const char path[] = "/IpamDriver.RequestAddress";
	static const char wanted[] = "{" POOL ",'Address':'10.32.0.7'}";

	CHECK_HAS(ask(path, wanted), "10.32.0.7/12");
	CHECK_TEXT("endpoint; release; claim", transcript());
	ask(path, wanted);
	CHECK_TEXT("claim", transcript());
	CHECK_HAS(ask(path, "{'PoolID':'weave-10.32.0.0/12-10.32.0.0/12x'}"),
	    "the pool is not weaved's");
	CHECK_HAS(ask(path,
		      "{" POOL ",'Options':{'RequestAddressType':"
		      "'com.docker.network.gateway'}}"),
	    "sets no gateway");
	CHECK_HAS(ask("/IpamDriver.ReleaseAddress", "{'Address':'fd00::1'}"),
	    "not one of IPv4");
}

TEST(network_may_have_only_options_that_hold_anyway)
{
	static const char *const cases[][2] = {
	    {"{'IPv4Data':[{'AddressSpace':'LocalDefault'}]}",
		"must come from weaved"},
	    {NETWORK("10.33.0.0/16", "'works.weave.multicast':'true'"),
		"ipalloc-default-subnet"},
	    {NETWORK("10.32.0.0/16", "'works.weave.multicast':'true'"),
		"200 {}"},
	    {NETWORK("", "'com.docker.network.enable_ipv4':'false'"), "200 {}"},
	    {NETWORK("", "'com.docker.network.driver.mtu':'1400'"), "set mtu"},
	    {NETWORK("", "'other':''"), "leave it out"},
	};

	check_answers("/NetworkDriver.CreateNetwork", cases, NROWS(cases));
	refused_type = CTL_SHOW;
	CHECK_HAS(ask("/NetworkDriver.CreateNetwork", NETWORK("", "")),
	    "the daemon refuses");
}

/* Creates an endpoint with a MAC address that Docker has chosen. */
static void
check_mac(uint64_t prefix, uint32_t addr, const char *requests)
{
	char json[256], mac[PEERNAME_STRLEN];

	snprintf(json, sizeof(json), CREATE("1", "10.32.0.7/12", "%s"),
	    peername_format(prefix << 32 | addr, mac));
	CHECK_HAS(ask("/NetworkDriver.CreateEndpoint", json), "200 {}");
	CHECK_TEXT(requests, transcript());
}

TEST(mac_derived_from_another_address_claims_that_address)
{
	static const char *const cases[][2] = {
	    {CREATE("1", "10.32.0.7/12x", ""), "has no IPv4 address"},
	    {CREATE("1", "10.32.0.7/12", "junk"), "MAC address is invalid"},
	    {CREATE("1", "10.32.0.7/12", "01:00:5e:00:00:01"), "is invalid"},
	    {CREATE("1", "10.32.0.7/12", ""), ":0a:20:00:07\""},
	};

	check_answers("/NetworkDriver.CreateEndpoint", cases, NROWS(cases));
	check_mac(CTL_MAC_PREFIX, POD(8), "claim; endpoint");
	check_mac(CTL_MAC_PREFIX, POD(7), "endpoint");
	check_mac(CTL_MAC_PREFIX, 0xc0000201, "endpoint");
	check_mac(CTL_MAC_PREFIX + 1, POD(8), "endpoint");
	refused_type = CTL_ENDPOINT;
	CHECK_HAS(ask("/NetworkDriver.CreateEndpoint", cases[3][0]),
	    "the daemon refuses");
}

TEST(only_a_known_container_has_overlapping_networks)
{
	static const char *const joins[][2] = {
	    {"{" ENDPOINT("1") "}", "vethwg100000000"},
	    {"{" ENDPOINT("1") ",'SandboxKey':'a'}", "vethwg100000000"},
	    {"{" ENDPOINT("2") ",'SandboxKey':'a'}", "overlap"},
	};

	ask("/NetworkDriver.CreateEndpoint", CREATE("1", "10.32.0.7/12", ""));
	ask("/NetworkDriver.CreateEndpoint", CREATE("2", "10.32.0.8/24", ""));
	check_answers("/NetworkDriver.Join", joins, NROWS(joins));
}
