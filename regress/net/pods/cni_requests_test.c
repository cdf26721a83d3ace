/* The CNI commands on the real kernel, with a played daemon and clock. */
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <time.h>
#include <unistd.h>

#include "regress/lib/fakes/played_ipam.h"
#include "regress/lib/hosts/own_host.h"
#include "regress/lib/printed.h"
#include "weave-net/command.h"
#include "weave-net/result.h"

#define ID "net/eth0/c1"
#define KUBE "K8S_POD_NAMESPACE=shop;K8S_POD_NAME=web"
#define DHCP ", 'ipam': {'type': 'dhcp'}"
#define VALID ", '" NETCONF_VALID "': [{'containerID': 'c1', 'ifname': 'eth0'}]"
#define PREV(ips)                                                            \
	", 'prevResult': {'interfaces': [{'name': 'eth0'}, {'name': 'eth0'," \
	"'sandbox': 'ns'}, {'name': 'eth1', 'sandbox': 'ns'}], 'ips': [" ips \
	"]}"
#define OUR_IP "{'address': '10.32.0.9/12', 'interface': 1}"

static struct played {
	struct cni_env env;
	enum program program;
	int ns; /* of the pod */
	uint32_t route_priority; /* as podman sets it */
	uint64_t now; /* ms */
} host;
static struct cni_error error;
static char output[2048];

/* Parses JSON that has apostrophes in place of quotation marks. */
static json_t *
load(const char *text)
{
	char copy[4096];
	json_t *root;

	strlcpy(copy, text, sizeof(copy));
	for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	root = json_loads(copy, 0, NULL);
	ATF_REQUIRE_MSG(root != NULL, "%s", copy);
	return root;
}

int __real_poll(struct pollfd *, nfds_t, int);

FAKE(uint64_t, clock_ms, clockid_t clock)
{
	return (uint64_t)(clock == CLOCK_REALTIME ? time(NULL) * 1000 : 0) +
	    host.now;
}

/* Only pauses advance the clock. */
FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	if (n > 0)
		return __real_poll(fds, n, ms);
	host.now += (uint64_t)ms;
	return 0;
}

/* Installs the other IPAM plugin, which writes down its commands. */
static void
install_dhcp(const char *result, int status)
{
	atf_utils_create_file("commands", "%s", "");
	atf_utils_create_file("dhcp",
	    "#!/bin/sh\ncat >input\necho $CNI_COMMAND >>commands\n"
	    "echo \"%s\" | tr \\' \\\"\nexit %d\n",
	    result, status);
	SH("chmod +x dhcp");
}

static void
begin(void)
{
	static char directory[PATH_MAX];

	own_host();
	new_ipam();
	SH("ip link add weave up type bridge");
	host = (struct played){{.container = "c1",
				   .ifname = "eth0",
				   .path = getcwd(directory, sizeof(directory)),
				   .control = "socket"},
	    .ns = pod_namespace()};
	host.env.netns = path_of(host.ns);
	install_dhcp("{'ips': [{'address': '10.9.0.2/24'}]}", 0);
}

static bool
is_attached(void)
{
	return output_of("ip link show type veth")[0] != '\0';
}

/* "members" continues the configuration. Returns the error's code, or 0. */
static int
run(enum cni_command command, const char *members)
{
	const int free_fd = open(".", O_RDONLY);
	struct call call = {host.env};
	char text[4096];
	json_t *root;
	int result;

	close(free_fd);
	call.env.command = command;
	snprintf(text, sizeof(text),
	    "{'cniVersion': '1.1.0', 'name': 'net', 'type': 'weave-net'%s}",
	    members);
	ATF_REQUIRE_MSG(netconf_parse(&call.conf, load(text), &error) == 0,
	    "%s", error.msg);
	call.conf.route_priority = host.route_priority;
	error = (struct cni_error){0};
	capture_begin();
	result = capture_end(command_run(host.program, &call, &root, &error));
	memset(output, 0, sizeof(output));
	if (root != NULL)
		json_dumpb(root, output, sizeof(output) - 1, JSON_COMPACT);
	json_decref(root);
	call_close(&call);
	daemon_work();
	netconf_free(&call.conf);
	ATF_CHECK(fcntl(free_fd, F_GETFD) == -1);
	ATF_CHECK(result == 0 || (error.code != 0 && output[0] == '\0'));
	return result == 0 ? 0 : error.code;
}

/* Returns the routes that the plugin has added, as "DESTINATION GATEWAY;". */
static const char *
routes(void)
{
	return output_in(host.ns,
	    "(ip -4 route; ip -6 route) | grep -v kernel | sed 's/ via//; s/ dev.*//' | tr '\\n' ';'");
}

TEST(add_that_the_daemon_refuses_is_undone)
{
	static const struct {
		const char *members;
		uint32_t request;
		int code;
	} rows[] = {
	    {"", CTL_IP_ALLOCATE, CNI_AGAIN},
	    {", 'runtimeConfig': {'ips': ['10.32.0.9']}", CTL_IP_CLAIM,
		CNI_IPAM},
	    {"", CTL_POD_CLOSE, CNI_AGAIN},
	    {"", CTL_EXPOSE, CNI_AGAIN},
	    {"", CTL_GUARD, CNI_AGAIN},
	    {DHCP, CTL_GUARD, CNI_AGAIN},
	};

	for (size_t i = 0; i < 2 * NROWS(rows); i++) {
		begin();
		ipam.policies = true;
		ipam.guard = i % 2;
		refuse(rows[i / 2].request, 0);
		ATF_CHECK_EQ_MSG(rows[i / 2].code,
		    run(COMMAND_ADD, rows[i / 2].members), "%zu: %s", i,
		    error.msg);
		ATF_CHECK(!is_assigned(POD(9)) && !is_attached());
		CHECK_TEXT("", ipam.warning.error);
	}
}

static void
check_detached(void)
{
	ATF_CHECK(!is_attached());
}

TEST(failed_add_removes_the_link_before_it_releases_the_address)
{
	static const uint32_t requests[] = {CTL_IP_ALLOCATE, CTL_EXPOSE};

	for (size_t i = 0; i < NROWS(requests); i++) {
		begin();
		ATF_REQUIRE_EQ(0, run(COMMAND_ADD, ""));
		ipam.before_release = check_detached;
		refuse(requests[i], 0);
		ATF_CHECK_EQ(CNI_AGAIN, run(COMMAND_ADD, ""));
		ATF_CHECK(!is_assigned(POD(9)));
	}
}

TEST(add_that_the_kernel_refuses_is_undone_and_reported)
{
	static const uint16_t requests[] = {
	    RTM_GETADDR, RTM_NEWADDR, RTM_NEWQDISC};

	for (size_t i = 0; i < NROWS(requests); i++) {
		begin();
		own.refused = requests[i];
		ATF_CHECK_EQ(CNI_SETUP,
		    run(COMMAND_ADD,
			", 'runtimeConfig': {'bandwidth': {'ingressRate': 1000000, 'ingressBurst': 100000}}"));
		ATF_CHECK(!is_assigned(POD(9)) && !is_attached());
		ATF_CHECK(ipam.warning.error[0] != '\0');
	}
	own.refused = 0;
	ATF_CHECK_EQ(0, run(COMMAND_ADD, ""));
	CHECK_TEXT("", ipam.warning.error);
}

TEST(del_fails_until_link_and_address_are_gone)
{
	begin();
	ATF_REQUIRE_EQ(0, run(COMMAND_ADD, ""));
	own.refused = RTM_DELLINK;
	ATF_CHECK_EQ(CNI_SETUP, run(COMMAND_DEL, ""));
	ATF_CHECK(is_assigned(POD(9)));
	own.refused = 0;
	refuse(CTL_IP_RELEASE, 0);
	ATF_CHECK_EQ(CNI_AGAIN, run(COMMAND_DEL, ""));
	ATF_CHECK_EQ(0, run(COMMAND_DEL, ""));
	ATF_CHECK(!is_assigned(POD(9)) && !is_attached());
}

TEST(failure_of_another_plugin_fails_each_command)
{
	static const enum cni_command commands[] = {COMMAND_CHECK,
	    COMMAND_STATUS, COMMAND_GC, COMMAND_DEL, COMMAND_ADD};

	begin();
	ATF_REQUIRE_EQ(0, run(COMMAND_ADD, ""));
	install_dhcp("{'code': 123, 'msg': 'no lease'}", 1);
	for (size_t i = 0; i < NROWS(commands); i++)
		ATF_CHECK_EQ_MSG(123, run(commands[i], DHCP VALID PREV(OUR_IP)),
		    "%zu: %s", i, error.msg);
	ATF_CHECK(!is_attached());
}

TEST(wrong_request_is_refused_with_its_code)
{
	static const struct {
		enum cni_command command;
		const char *members;
		int code;
	} rows[] = {{COMMAND_ADD, ", 'bridge': 'other'", CNI_CONFIG},
	    {COMMAND_DEL, ", 'bridge': 'other'", CNI_CONFIG},
	    {COMMAND_STATUS, ", 'bridge': 'other'", CNI_CONFIG},
	    {COMMAND_STATUS, ", 'bridge': 'weave'", 0},
	    {COMMAND_ADD, ", 'prevResult': {'ips': 1}", CNI_CONFIG},
	    {COMMAND_ADD, ", 'runtimeConfig': {'ips': ['fd99::1']}", CNI_IPAM},
	    {COMMAND_ADD, ", 'runtimeConfig': {'ips': ['10.32.0.0']}",
		CNI_IPAM},
	    {COMMAND_CHECK, "", CNI_CONFIG},
	    {COMMAND_CHECK, PREV("{'address': '10.32.0.4/12'}"), CNI_CHECK},
	    {COMMAND_CHECK, PREV("{'address': 'a20:9::/64'}"), CNI_CHECK},
	    {COMMAND_GC, "", CNI_CONFIG},
	    {COMMAND_GC, ", '" NETCONF_VALID "': [{'ifname': 'a'}]",
		CNI_CONFIG},
	    {COMMAND_GC, VALID, 0}};

	for (size_t i = 0; i < 2 * NROWS(rows); i++) {
		int code = rows[i / 2].code;

		begin();
		host.program = i % 2 == 0 ? PROGRAM_NET : PROGRAM_IPAM;
		/* IPAM objects only to an address that another pod has. */
		if (host.program == PROGRAM_IPAM && code == CNI_CHECK)
			code = 0;
		if (host.program == PROGRAM_IPAM &&
		    strstr(rows[i / 2].members, "'ips': 1") != NULL)
			continue;
		ATF_CHECK_EQ_MSG(code,
		    run(rows[i / 2].command, rows[i / 2].members), "%zu: %s", i,
		    error.msg);
	}
	ATF_CHECK_EQ(CNI_CONFIG, run(COMMAND_ADD, DHCP));
	ipam.refusal = CAUSE_IPAM_SUBNET;
	refuse(CTL_IP_ALLOCATE, 0);
	ATF_CHECK_EQ(CNI_IPAM, run(COMMAND_ADD, ""));
	ipam.down = true;
	ATF_CHECK_EQ(CNI_AGAIN, run(COMMAND_DEL, ""));

	begin();
	ATF_REQUIRE_EQ(0, run(COMMAND_ADD, ""));
	host.env.ifname = "eth2";
	ATF_CHECK_EQ(CNI_CONFIG, run(COMMAND_CHECK, PREV(OUR_IP)));
	host.env.ifname = "eth0";
	ATF_CHECK_EQ(0,
	    run(COMMAND_CHECK,
		PREV(OUR_IP ", {'address': '10.1.0.1/8', 'interface': 2}")));
	refuse(CTL_SHOW, 1);
	ATF_CHECK_EQ(0, run(COMMAND_CHECK, PREV(OUR_IP)));
	ATF_CHECK_EQ(CNI_CONFIG, run(COMMAND_ADD, DHCP ", 'bridge': 'other'"));
}

TEST(host_without_ipam_has_nothing_to_give_or_release)
{
	begin();
	ATF_REQUIRE_EQ(0, run(COMMAND_ADD, ""));
	ipam.off = true;
	ATF_CHECK_EQ(0, run(COMMAND_CHECK, PREV(OUR_IP)));
	ATF_CHECK_EQ(CNI_IPAM, run(COMMAND_ADD, ""));
	ATF_CHECK_EQ(CNI_UNAVAILABLE, run(COMMAND_STATUS, ""));
	ATF_CHECK_EQ(0, run(COMMAND_GC, VALID));
	host.env.netns = NULL;
	ATF_CHECK_EQ(0, run(COMMAND_DEL, ""));
}

TEST(useless_result_of_another_plugin_is_given_back)
{
	static const char *const results[] = {"", "{}", "{'ips': 1}"};

	for (size_t i = 0; i < NROWS(results); i++) {
		begin();
		install_dhcp(results[i], 0);
		ATF_CHECK(run(COMMAND_ADD, DHCP) != 0);
		CHECK_HAS_IF(i < 2, error.msg, "failed to allocate");
		CHECK_TEXT("ADD\nDEL\n", output_of("cat commands"));
		ATF_CHECK(!is_attached());
	}
}

TEST(gateway_is_the_bridge_address_that_suits_the_pod_best)
{
#define SUBNET ", 'ipam': {'subnet': '10.64.0.0/24'}"
#define DEFAULT "default "
#define OFF_LINK(gw) DEFAULT gw ";" gw ";"
	static const struct {
		const char *members, *bridge[2], *routes;
		bool podman;
	} rows[] = {{"", {NULL}, DEFAULT "10.32.0.1;"},
	    {"", {"10.99.0.1/24", "fd00::1/64"}, DEFAULT "10.32.0.1;"},
	    {"", {"10.32.0.2/12", "10.32.0.3/12"}, DEFAULT "10.32.0.2;"},
	    {"", {"10.0.0.1/8", "10.32.0.3/12"}, DEFAULT "10.32.0.3;"},
	    {"", {"10.0.0.1/8", "10.32.1.3/24"}, OFF_LINK("10.0.0.1")},
	    {SUBNET, {"fd00::1/64", "10.32.0.2/12"}, OFF_LINK("10.32.0.2")},
	    {SUBNET, {NULL}, OFF_LINK("10.32.0.1")},
	    {SUBNET, {"10.32.0.2/12"}, DEFAULT "10.64.0.1;", true},
	    {", 'ipam': {'subnet': '10.32.5.0/24'}", {NULL},
		OFF_LINK("10.32.0.1"), true},
	    {", 'runtimeConfig': {'ips': ['10.64.0.9/24']}", {"10.32.0.2/12"},
		OFF_LINK("10.32.0.2"), true},
	    {", 'ipam': {'gateway': '10.32.0.7'}", {"10.32.0.2/12"},
		DEFAULT "10.32.0.7;"},
	    {", 'ipam': {'routes': [{'dst': '10.1.0.0/16'}]}", {"10.32.0.2/12"},
		"10.1.0.0/16;"},
	    {", 'ipam': {'gateway': '10.32.0.7', 'routes': [{'dst': '::/0'},"
	     "{'dst': '10.1.0.0/16'}, {'dst': '10.2.0.0/16', 'scope': 253},"
	     "{'dst': '10.3.0.0/16', 'gw': '10.32.0.8'}]}",
		{NULL},
		"10.1.0.0/16 10.32.0.7;10.2.0.0/16;10.3.0.0/16 10.32.0.8;default;"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin();
		for (size_t j = 0; j < 2 && rows[i].bridge[j] != NULL; j++)
			SH("ip address add %s dev weave", rows[i].bridge[j]);
		host.route_priority = rows[i].podman ? 100 : 0;
		ATF_CHECK_EQ_MSG(
		    0, run(COMMAND_ADD, rows[i].members), "%zu", i);
		CHECK_TEXT(rows[i].routes, routes());
	}
	for (int i = 0; i < 2; i++) {
		refuse(i == 0 ? CTL_IP_ALLOCATE : CTL_EXPOSE, i == 0);
		host.route_priority = 100;
		ATF_CHECK_EQ(0, run(COMMAND_ADD, SUBNET));
		CHECK_TEXT(OFF_LINK("10.32.0.1"), routes());
		CHECK_HAS(printed.err, "cannot reach this host");
	}
}

TEST(bridge_gets_a_new_address_only_from_weaved_and_for_ipv4)
{
	begin();
	ipam.off = true;
	ATF_CHECK_EQ(0, run(COMMAND_ADD, DHCP));
	CHECK_TEXT("", routes());
	ipam.off = false;
	install_dhcp("{'ips': [{'address': 'fd99::2/64'}]}", 0);
	ATF_CHECK_EQ(0, run(COMMAND_ADD, DHCP));
	ATF_CHECK_EQ(0, ipam.exposed);
}

TEST(ipv6_routes_follow_those_of_ipv4_as_far_as_they_fit)
{
	char many[3072] = ", 'ipam': {'routes': [{'dst': '::/0'}";

	begin();
	enable_ipv6(false);
	ATF_CHECK_EQ(0,
	    run(COMMAND_ADD,
		", 'ipam': {'gateway': '10.32.0.7', 'routes': [{'dst': "
		"'0.0.0.0/0', 'scope': 253}, {'dst': 'fd01::/64'}]}"));
	CHECK_TEXT("default;fd01::/64 fd00::a20:7;default;", routes());
	strlcat(many, "]}", sizeof(many));
	ATF_CHECK_EQ(0, run(COMMAND_ADD, many));
	CHECK_TEXT("default;", routes());

	many[strlen(many) - 2] = '\0';
	for (int i = 1; i < POD_ROUTES_MAX; i++)
		snprintf(
		    strchr(many, '\0'), 40, ", {'dst': '10.33.%d.0/24'}", i);
	strlcat(many, "]}", sizeof(many));
	ATF_CHECK_EQ(CNI_CONFIG, run(COMMAND_ADD, many));
	CHECK_HAS(error.msg, "routes");
}

TEST(pod_gets_what_the_runtime_asks_for)
{
	begin();
	enable_ipv6(false);
	host.env.args = KUBE ";MAC=02:00:00:00:00:07";
	ATF_CHECK_EQ(0,
	    run(COMMAND_ADD,
		", 'runtimeConfig': {'ips': ['10.32.0.7', 'fd00::a20:7',"
		"'10.32.0.8/24']}, 'dns': {'domain': 'example'}"));
	CHECK_TEXT(ID, row_of(POD(7))->id);
	ATF_CHECK_EQ(24, row_of(POD(8))->len);
	CHECK_HAS(output, "\"domain\":\"example\"");
	ATF_CHECK_EQ(1, occurrences(output, "sandbox"));
	CHECK_HAS(output_in(host.ns, "ip address"), "mtu 1400");
	CHECK_HAS(output_of("ip link"), "=shop");

	ipam.guard = true;
	ATF_CHECK_EQ(0, run(COMMAND_ADD, ", 'mtu': 1300" PREV(OUR_IP)));
	CHECK_HAS(output_in(host.ns, "ip address"), "02:00:00:00:00:07");
	CHECK_HAS(output_in(host.ns, "ip address"), "mtu 1300");
	CHECK_HAS(output, "eth1");
	ATF_CHECK_EQ(0,
	    run(COMMAND_ADD,
		", 'runtimeConfig': {'mac': '02:00:00:00:00:08'}"));
	CHECK_HAS(output_in(host.ns, "ip address"), "02:00:00:00:00:08");
}

TEST(policies_learn_of_a_pod_of_kubernetes)
{
	begin();
	enable_ipv6(true);
	host.env.args = KUBE;
	host.env.control = NULL;
	ATF_CHECK_EQ(0, run(COMMAND_ADD, ", 'controlSocket': '/played'"));
	CHECK_TEXT("web", ipam.pod.name);
	ATF_CHECK(ipam.pod.addr == POD(9) && !ipam.pod.gone);
	host.env.control = "socket";
	ATF_CHECK_EQ(0, run(COMMAND_DEL, ""));
	ATF_CHECK(ipam.pod.addr == POD(9) && ipam.pod.gone);
}

/* Returns for how many seconds the command waits for a silent daemon. */
static unsigned
seconds_waited(enum cni_command command)
{
	begin();
	ipam.down = true;
	run(command, PREV(OUR_IP));
	return (unsigned)(host.now / 1000);
}

TEST(status_waits_only_for_a_daemon_that_has_just_answered)
{
	ATF_CHECK_EQ(15, seconds_waited(COMMAND_ADD));
	ATF_CHECK_EQ(0, seconds_waited(COMMAND_CHECK));
	ATF_CHECK_EQ(1, seconds_waited(COMMAND_DEL));
	begin();
	ATF_CHECK_EQ(0, run(COMMAND_ADD, ""));
	ATF_CHECK_EQ(0, seconds_waited(COMMAND_STATUS));
	begin();
	ATF_CHECK_EQ(0, run(COMMAND_STATUS, ""));
	ATF_CHECK(seconds_waited(COMMAND_STATUS) > 1);
}

TEST(gc_removes_only_dead_attachments_of_this_network)
{
	begin();
	assign("net/eth0/dead", POD(4), 12);
	assign(ID, POD(5), 12);
	assign("other/eth0/c1", POD(6), 12);
	own.refused = RTM_GETLINK;
	ATF_CHECK_EQ(CNI_SETUP, run(COMMAND_GC, VALID));
	own.refused = 0;
	ipam.down = true;
	ATF_CHECK_EQ(CNI_AGAIN, run(COMMAND_GC, VALID));
	ipam.down = false;
	refuse(CTL_SHOW, 1);
	ATF_CHECK_EQ(CNI_AGAIN, run(COMMAND_GC, VALID));
	refuse(CTL_IP_RELEASE, 0);
	ATF_CHECK_EQ(CNI_AGAIN, run(COMMAND_GC, VALID));
	ATF_CHECK_EQ(0, run(COMMAND_GC, VALID));
	for (uint32_t i = 4; i <= 6; i++)
		ATF_CHECK_EQ(i > 4, is_assigned(POD(i)));
}

TEST(only_addresses_of_weaved_are_mapped_to_ipv6)
{
	begin();
	enable_ipv6(true);
	ATF_CHECK_EQ(0,
	    run(COMMAND_ADD,
		", 'ipam': {'gateway': '10.32.0.7', 'routes': "
		"[{'dst': '10.40.0.0/16', 'gw': '10.32.0.8'}]}"));
	CHECK_TEXT("fd00::a28:0/112 fd00::a20:8;", routes());
	install_dhcp("{'ips': [{'address': '10.32.0.2/12'}]}", 0);
	ATF_CHECK_EQ(0, run(COMMAND_ADD, DHCP));
	CHECK_LACKS(output, "fd00");
	host.program = PROGRAM_IPAM;
	ATF_CHECK_EQ(0, run(COMMAND_ADD, ""));
	CHECK_HAS(output, "fd00::a20:9/108");
}

TEST(missing_namespace_or_that_of_the_host_is_only_good_for_del)
{
	begin();
	host.env.netns = "/proc/self/ns/missing";
	ATF_CHECK_EQ(CNI_NO_CONTAINER, run(COMMAND_ADD, ""));
	ATF_CHECK_EQ(CNI_NO_CONTAINER, run(COMMAND_CHECK, PREV(OUR_IP)));
	host.env.netns = path_of(own.ns);
	ATF_CHECK_EQ(CNI_HOST_NS, run(COMMAND_ADD, ""));
	SH("ip link add vethwepl1 type veth peer name eth0");
	ATF_CHECK(run(COMMAND_DEL, "") == 0 && is_attached());
}

TEST(lease_is_given_back_if_the_pod_cannot_take_it)
{
	begin();
	own.refused = RTM_NEWADDR;
	ATF_CHECK_EQ(CNI_SETUP, run(COMMAND_ADD, DHCP));
	CHECK_TEXT("ADD\nDEL\n", output_of("cat commands"));
}

TEST(gc_fails_if_a_dead_attachment_stays)
{
	begin();
	host.env.container = "dead";
	ATF_REQUIRE_EQ(0, run(COMMAND_ADD, ""));
	own.refused = RTM_DELLINK;
	ATF_CHECK_EQ(CNI_SETUP, run(COMMAND_GC, VALID));
}
