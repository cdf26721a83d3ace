/* "weavectl pod" on the real kernel, with a played daemon. */
#include <sys/file.h>

#include "common/podid.h"
#include "regress/lib/causes.h"
#include "regress/lib/fakes/played_ipam.h"
#include "regress/lib/hosts/own_host.h"
#include "regress/lib/printed.h"
#include "regress/lib/typed.h"
#include "weavectl/pods/pods.h"

#define ATTACH(...) run("attach", (const char *[]){__VA_ARGS__, NULL})
#define DETACH(...) run("detach", (const char *[]){__VA_ARGS__, NULL})
#define LIST(...) run("list", (const char *[]){__VA_ARGS__, NULL})

static int ns;
static char blue[48]; /* its path */
static bool json;
static char error[CTLCLIENT_ERROR_MAX];

FAKE(int, usleep, useconds_t us)
{
	return 0;
}

/* Docker's only container is this process, so it has the host's network. */
FAKE(char *, http_ask, const struct sockaddr *to, socklen_t to_len, int seconds,
    const char *request)
{
	char answer[80];

	snprintf(answer, sizeof(answer),
	    "HTTP/1.0 200 OK\r\n\r\n{\"State\": {\"Pid\": %d}}", getpid());
	return strstr(request, "/weaved-test-web/") != NULL ? strdup(answer)
							    : NULL;
}

static void
new_pod(void)
{
	ns = pod_namespace();
	strlcpy(blue, path_of(ns), sizeof(blue));
}

static void
begin(void)
{
	setenv("DOCKER_HOST", "unix://played", 1);
	own_host();
	new_ipam();
	SH("ip link add weave up type bridge");
	new_pod();
}

static int
run(const char *verb, const char **arguments)
{
	const char *words[2 * POD_ADDRESSES_MAX] = {"pod", verb};
	struct call call = {.link = daemon_client(), .json = json};
	char wrong[PARSE_ERROR_MAX];

	for (size_t i = 0; arguments[i] != NULL; i++)
		words[i + 2] = arguments[i];
	ATF_REQUIRE_MSG(typed_parse(words, &call, wrong), "%s", wrong);
	error[0] = '\0';
	capture_begin();
	return capture_end(call.command->local(&call, error));
}

static bool
pod_has(uint32_t addr)
{
	char text[IPV4_STRLEN];

	return strstr(output_in(ns, "ip address"), ipv4_format(addr, text)) !=
	    NULL;
}

TEST(wrong_arguments_assign_nothing)
{
	struct {
		const char *error, *words[4];
	} rows[] = {{"needs a prefix length", {"10.32.0.7", blue}},
	    {"not an address", {"nonsense", blue}},
	    {"not an address", {"10.32.0.7/12", "10.32.0.8/33", blue}},
	    {"not an address", {"10.32.0.7/0", blue}},
	    {"not an address", {"fd00::7", blue}},
	    {"not an address", {"fd00::7/64", blue}},
	    {"not an address", {"net:10.32.0.7/12", blue}}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin();
		ATF_CHECK_EQ(-1, run("attach", rows[i].words));
		CHECK_HAS(error, rows[i].error);
		ATF_CHECK(!is_assigned(POD(7)));
	}
}

TEST(pod_gets_the_addresses_and_options_that_were_asked_for)
{
	static const char *const modes[] = {"false", "0", "no", "true"};

	begin();
	ATF_CHECK_EQ(0,
	    ATTACH("--name", "db", "ip:10.32.0.7/12", "net:10.33.0.0/24",
		"10.32.0.7/12", blue));
	CHECK_TEXT("10.32.0.7/12 10.33.0.9/24\n", printed.out);
	CHECK_HAS(ipam.name.name, "db.");

	begin();
	enable_ipv6(true);
	json = ipam.guard = true;
	ATF_CHECK_EQ(0,
	    ATTACH("--without-dns", "--name", "db", "--no-guard",
		"fd00::a20:7/108", "net:default", blue));
	CHECK_HAS(printed.out, "[\"fd00::a20:7/108\", \"fd00::a20:9/108\"]}");
	CHECK_TEXT("", ipam.name.name);
	CHECK_HAS(output_of("ip link"), "exempt");

	for (size_t i = 0; i < NROWS(modes); i++) {
		begin();
		setenv("HAIRPIN_MODE", modes[i], 1);
		ATF_CHECK_EQ(0, ATTACH(blue));
		CHECK_HAS_IF(i == 3, output_of("ip -d link"), "hairpin on");
	}
}

TEST(mac_is_derived_only_if_no_other_pod_has_it)
{
	begin();
	ipam.ranges = true;
	ATF_REQUIRE_EQ(0, ATTACH("10.32.0.7/12", "10.32.0.8/12", blue));
	CHECK_HAS(output_in(ns, "ip link"), ":0a:20:00:07");
	ATF_REQUIRE_EQ(0, DETACH("10.32.0.7/12", blue));
	new_pod();
	ATF_REQUIRE_EQ(0, ATTACH("10.32.0.7/12", blue));
	CHECK_LACKS(output_in(ns, "ip link"), ":0a:20:00:07");
}

TEST(pod_and_ipam_agree_whichever_request_of_attach_is_refused)
{
	for (unsigned n = 0; ipam.refuses == 0; n++) {
		begin();
		ipam.guard = true;
		refuse(ANY_REQUEST, n);
		if (ATTACH("--name", "db", "10.32.0.7/12", "net:default",
			blue) == 0)
			ATF_CHECK(pod_has(POD(7)) && pod_has(POD(9)));
		else
			CHECK_HAS(error, "refused");
		ATF_CHECK_EQ_MSG(pod_has(POD(7)), is_assigned(POD(7)), "%u", n);
		ATF_CHECK_EQ_MSG(pod_has(POD(9)), is_assigned(POD(9)), "%u", n);
	}
}

/* Another attach holds the host's lock, so there is no sweep. */
TEST(inherited_addresses_are_released_even_without_a_sweep)
{
	begin();
	ATF_REQUIRE_EQ(0, ATTACH("10.32.0.5/12", blue));
	ATF_REQUIRE(succeeds_in(ns, "ip link del ethwe"));
	ATF_REQUIRE_EQ(0, flock(own.ns, LOCK_SH));
	refuse(CTL_IP_RELEASE, 0);
	ATF_CHECK_EQ(-1, ATTACH(blue));
	ATF_CHECK_EQ(0, ATTACH(blue));
	ATF_CHECK(!is_assigned(POD(5)));
}

TEST(dead_namespaces_are_swept_only_with_full_knowledge)
{
	begin();
	assign(PODID_NETNS "dead", POD(3), 12);
	assign(PODID_NETNS "dead", POD(4), 12);
	assign("printer", POD(5), 12);
	own.refused = RTM_GETLINK;
	ATTACH(blue);
	ATF_CHECK(is_assigned(POD(3)));
	own.refused = 0;
	ATF_CHECK_EQ(0, ATTACH(blue));
	for (uint32_t i = 3; i <= 5; i++)
		ATF_CHECK_EQ(i == 5, is_assigned(POD(i)));
}

TEST(locked_namespace_fails_attach_but_cannot_prevent_detach)
{
	begin();
	ATF_REQUIRE_EQ(0, ATTACH(blue));
	ATF_REQUIRE_EQ(0, flock(ns, LOCK_EX));
	ATF_CHECK_EQ(-1, ATTACH(blue));
	CHECK_HAS(error, "another program has locked");
	ATF_CHECK(DETACH(blue) == 0 && !pod_has(POD(9)));
}

TEST(detach_removes_only_the_given_addresses)
{
	begin();
	ATF_REQUIRE_EQ(
	    0, ATTACH("10.32.0.7/12", "10.33.0.8/24", "10.64.0.6/24", blue));
	ATF_CHECK_EQ(0, DETACH("net:default", "10.32.0.7/12", blue));
	CHECK_TEXT("10.32.0.7/12 10.33.0.8/24\n", printed.out);
	ATF_CHECK_EQ(-1, DETACH("10.32.0.2/12", blue));
	CHECK_HAS(error, cause_words(CAUSE_ADDRESS_NONE));
	ATF_CHECK_EQ(-1, DETACH("10.64.0.6/24", "nonsense", blue));
	CHECK_HAS(error, "not an address");
	ATF_CHECK_EQ(0, DETACH("net:10.64.0.0/16", blue));
	CHECK_TEXT("10.64.0.6/24\n", printed.out);
	ATF_CHECK_EQ(1, DETACH(blue));
	CHECK_HAS(error, "had no address in the mesh");
}

TEST(address_is_released_only_after_it_has_left_the_pod)
{
	begin();
	ATF_REQUIRE_EQ(0, ATTACH("10.32.0.7/12", "10.33.0.8/24", blue));
	own.refused = RTM_GETLINK;
	ATF_CHECK_EQ(-1, DETACH(blue));
	own.refused = RTM_DELLINK;
	ATF_CHECK_EQ(-1, DETACH(blue));
	ATF_CHECK_EQ(-1, DETACH("net:10.0.0.0/8", blue));
	own.refused = RTM_DELADDR;
	ATF_CHECK_EQ(-1, DETACH("10.32.0.7/12", blue));
	ATF_CHECK(pod_has(POD(7)) && is_assigned(POD(7)));
}

TEST(detach_succeeds_only_if_the_address_is_released)
{
	const char *rows[][3] = {{blue}, {"10.32.0.7/12", blue}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		new_ipam();
		for (unsigned n = 0; ipam.refuses == 0; n++) {
			int result;

			begin();
			ATF_REQUIRE_EQ(
			    0, ATTACH("10.32.0.7/12", "10.33.0.8/24", blue));
			refuse(ANY_REQUEST, n);
			result = run("detach", rows[i]);
			ATF_CHECK_EQ(is_assigned(POD(7)) ? -1 : 0, result);
		}
	}
}

TEST(incomplete_list_is_an_error)
{
	begin();
	assign("unseen", POD(4), 12);
	assign("unseen", POD(5), 12);
	ATF_CHECK_EQ(0, LIST("uns"));
	CHECK_TEXT("unseen - 10.32.0.4/12 10.32.0.5/12\n", printed.out);
	ATF_CHECK_EQ(1, LIST("red"));
	CHECK_TEXT("this host has no pod red", error);
	refuse(CTL_SHOW, 1);
	ATF_CHECK_EQ(-1, LIST(NULL));
	own.refused = RTM_GETLINK;
	ATF_CHECK_EQ(-1, LIST(NULL));
	CHECK_TEXT("", printed.out);
}

TEST(pod_has_no_unassigned_address_whenever_the_links_become_unknown)
{
	for (int detach = 0; detach < 2; detach++) {
		unsigned n = 0;

		do {
			begin();
			SH("ip link add vethwepl1 master weave type veth peer name ethwe netns %s",
			    blue);
			ATF_REQUIRE(succeeds_in(
			    ns, "ip address add 10.32.0.5/12 dev ethwe"));
			assign(CTL_PORT_ID "vethwepl1", POD(5), 12);
			own.refused = RTM_GETLINK;
			own.spared = n++;
			if (detach)
				DETACH("10.32.0.5/12", blue);
			else
				ATTACH("10.32.0.7/12", blue);
			ATF_CHECK(!pod_has(POD(5)) || is_assigned(POD(5)));
			ATF_CHECK(!pod_has(POD(7)) || is_assigned(POD(7)));
		} while (own.spared == 0);
	}
}

TEST(attached_pod_keeps_its_link_if_the_guard_refuses_an_address)
{
	begin();
	ipam.guard = true;
	ATF_REQUIRE_EQ(0, ATTACH("10.32.0.7/12", blue));
	refuse(CTL_GUARD, 0);
	ATF_CHECK_EQ(-1, ATTACH("10.32.0.8/12", blue));
	ATF_CHECK(pod_has(POD(7)) && is_assigned(POD(7)));
	ATF_CHECK(!pod_has(POD(8)) && !is_assigned(POD(8)));
}

TEST(container_with_the_network_of_the_host_is_refused)
{
	begin();
	ATF_CHECK_EQ(-1, ATTACH("weaved-test-web"));
	CHECK_HAS(error, "is the namespace of the host");
}

TEST(detach_also_names_addresses_outside_the_mesh)
{
	begin();
	ATF_REQUIRE_EQ(0, ATTACH(blue));
	ATF_REQUIRE(succeeds_in(ns, "ip address add 2001:db8::1/64 dev ethwe"));
	ATF_CHECK_EQ(0, DETACH(blue));
	CHECK_TEXT("10.32.0.9/12 2001:db8::1/64\n", printed.out);
}
