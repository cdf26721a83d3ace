/* The CNI commands, with a played daemon, kernel and other IPAM plugin. */
#include <fcntl.h>
#include <poll.h>
#include <time.h>
#include <unistd.h>

#include "common/client/expose.h"
#include "common/ctl_policy.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weave-net/command.h"
#include "weave-net/result.h"

#define POD(n) (0x0a200000u + (n))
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
	struct ctlip_status status;
	uint32_t version;
	enum cause refusal;
	const char *bridge[3]; /* its addresses */
	const char *delegated; /* the other plugin's output, or NULL */
	enum program program;
	struct cni_env env;
	uint32_t route_priority; /* as podman sets it */
	uint64_t now; /* ms */
	bool out_of_memory;
	struct pod pod; /* as it was last attached, configured or checked */
	int reports, successes; /* attachments that were reported */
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

void *__real_array_append(void *, size_t *, size_t, size_t);

FAKE(void *, array_append, void *items, size_t *n, size_t elem, size_t max)
{
	return host.out_of_memory ? NULL
				  : __real_array_append(items, n, elem, max);
}

FAKE(uint64_t, clock_ms, clockid_t clock)
{
	return (uint64_t)(clock == CLOCK_REALTIME ? time(NULL) * 1000 : 0) +
	    host.now;
}

FAKE(int, poll, struct pollfd *fds, nfds_t n, int ms)
{
	host.now += 250;
	return 0;
}

FAKE(struct ctlclient *, ctlclient_open, const char *path, const char *software,
    int timeout_ms, char *why)
{
	return step_result(step_fails("connect %s", path), why) == -1 ||
		strcmp(path, CTL_SOCKET_PATH) == 0
	    ? NULL
	    : (struct ctlclient *)&host;
}

FAKE(void, ctlclient_close, struct ctlclient *client)
{
}

FAKE(uint32_t, ctlclient_version, const struct ctlclient *client)
{
	return host.version;
}

FAKE(enum cause, ctlclient_refusal, const struct ctlclient *client)
{
	return host.refusal;
}

FAKE(int, ctlclient_query, struct ctlclient *client, uint32_t type,
    const struct ctl_pod *pod, size_t len, ctlclient_row row, void *arg,
    char *why)
{
	ATF_REQUIRE(client != NULL && type == CTL_POD);
	return step_result(step_fails("notify %s %s %u", pod->name,
			       pod->gone ? "lost" : "has", pod->addr & 0xff),
	    why);
}

FAKE(int, ctlip_status, struct ctlclient *client, struct ctlip_status *status,
    char *why)
{
	ATF_REQUIRE(client != NULL);
	*status = host.status;
	return step_result(step_fails("status"), why);
}

FAKE(int, ctlip_allocate, struct ctlclient *client, const char *id,
    enum ctl_ip_port port, struct subnet subnet, struct ipnet *address,
    char *why)
{
	const bool ours = strcmp(id, ID) == 0;

	if (subnet.len == 0)
		subnet = (struct subnet){POD(0), 12};
	*address = ipnet_from_ipv4(subnet.addr + (ours ? 9 : 3), subnet.len);
	return step_result(step_fails("allocate %s", id), why);
}

FAKE(int, ctlip_claim, struct ctlclient *client, const char *id,
    enum ctl_ip_port port, const struct ipnet *address, bool running, char *why)
{
	char text[IPNET_STRLEN];

	return step_result(
	    step_fails("claim %s", ipnet_format(address, text)), why);
}

FAKE(int, ctlip_list, struct ctlclient *client,
    void (*found)(void *, const struct ctl_address *), void *arg, char *why)
{
	static const struct ctl_address rows[] = {{ID, POD(9), 12},
	    {"net/eth0/dead", POD(4), 12}, {"net/eth0/kept", POD(5), 12, 1},
	    {"other/eth0/c1", POD(6), 12}};

	ATF_REQUIRE(client != NULL);
	if (step_fails("list"))
		return step_result(true, why);
	for (size_t i = 0; i < NROWS(rows); i++)
		found(arg, &rows[i]);
	return 0;
}

FAKE(int, ctlip_release, struct ctlclient *client, const char *id,
    uint32_t addr, char *why)
{
	return step_result(step_fails("release %s", id), why);
}

FAKE(int, ctlip_release_gone, struct ctlclient *client, char *why)
{
	return step_result(step_fails("sweep"), why);
}

FAKE(int, ctlip_set_open, struct ctlclient *client, uint32_t addr, bool open,
    char *why)
{
	return step_result(
	    step_fails("%s %u", open ? "unblock" : "block", addr & 0xff), why);
}

FAKE(int, ctlip_guard, void *client, int port, char *why, size_t size)
{
	return step_result(step_fails("guard"), why);
}

FAKE(void, ctlip_report_attach, struct ctlclient *client,
    const struct ctlip_status *status, const char *why)
{
	ATF_REQUIRE(client != NULL);
	host.reports += why != NULL;
	host.successes += why == NULL;
}

FAKE(int, expose_host, struct ctlclient *client,
    const struct ctl_expose *wanted, uint32_t wait, struct ctl_expose *got,
    char *why)
{
	*got = (struct ctl_expose){POD(1), 12};
	return step_result(step_fails("expose %u", wanted->addr & 0xff), why);
}

FAKE(int, delegate_run, const struct cni_env *env, const struct netconf *conf,
    enum cni_command command, json_t **result, struct cni_error *why)
{
	*result = NULL;
	if (step_fails("delegate %s", env_command_name(command)))
		return cni_fail(why, steps.error == EAGAIN ? CNI_AGAIN : CNI_IO,
		    NULL, "%s", steps.failed);
	if (command == COMMAND_ADD && host.delegated != NULL)
		*result = load(host.delegated);
	return 0;
}

FAKE(int, pod_open_ns, const char *text, char *why)
{
	return step_result(step_fails("open %s", text), why) == -1
	    ? -1
	    : open(".", O_RDONLY);
}

FAKE(bool, pod_is_own_ns, int ns)
{
	return step_fails("compare");
}

FAKE(uint32_t, pod_choose_mtu, const char *bridge, uint32_t mtu)
{
	return mtu;
}

FAKE(int, pod_bridge_addresses, const char *bridge, struct ipnet *addresses,
    char *why)
{
	int n = 0;

	if (step_fails("bridge"))
		return step_result(true, why);
	for (; host.bridge[n] != NULL; n++)
		ATF_REQUIRE(ipnet_parse(host.bridge[n], &addresses[n]));
	return n;
}

FAKE(int, pod_attach, const struct pod *pod, struct pod_links *links, char *why)
{
	host.pod = *pod;
	links->inside.index = 2;
	return step_result(step_fails("attach"), why);
}

FAKE(int, pod_configure, const struct pod *pod, struct pod_links *links,
    char *why)
{
	host.pod = *pod;
	return step_result(step_fails("configure"), why);
}

FAKE(int, pod_check, const struct pod *pod, struct pod_links *links, char *why)
{
	host.pod = *pod;
	return step_result(step_fails("check"), why);
}

FAKE(int, pod_update_label_mac, const struct pod *pod,
    const struct pod_links *links, char *why)
{
	return step_result(step_fails("label"), why);
}

FAKE(int, pod_detach, const char *id, int ns, const char *ifname, char *why)
{
	return step_result(
	    step_fails("detach %s%s", id, ns != -1 ? " inside" : ""), why);
}

FAKE(int, pod_list, const char *bridge,
    void (*found)(void *, const struct pod_row *), void *arg, char *why)
{
	if (step_fails("pods"))
		return step_result(true, why);
	found(arg, &(struct pod_row){ID});
	found(arg, &(struct pod_row){"net/eth0/dead"});
	return 0;
}

FAKE(struct netlink *, netlink_open, int ns)
{
	return step_fails("netlink") ? NULL : (struct netlink *)&host;
}

FAKE(void, netlink_close, struct netlink *netlink)
{
}

FAKE(int, shaper_limit_ingress, struct netlink *netlink,
    const struct netlink_link *port, struct shaper_limit limit)
{
	return step_fails("shape") ? -1 : 0;
}

FAKE(int, shaper_limit_egress, struct netlink *netlink,
    const struct netlink_link *port, struct shaper_limit limit)
{
	return step_fails("shape") ? -1 : 0;
}

static void
begin(void)
{
	host = (struct played){
	    {{.mtu = 1400, .bridge = "weave"}, true,
		{CTL_IPAM_READY, .subnet_addr = POD(0), .subnet_len = 12}},
	    CTL_VERSION, .delegated = "{'ips': [{'address': '10.9.0.2/24'}]}",
	    .env = {.container = "c1",
		.ifname = "eth0",
		.netns = "ns",
		.control = "socket"}};
	steps_begin(NULL, 0);
}

static void
enable_ipv6(bool only)
{
	host.status.ip6map = (struct ip6map){POD(0), 12, only};
	ATF_REQUIRE(ipnet_parse("fd00::/64", &host.status.ip6map.prefix));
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
	netconf_free(&call.conf);
	ATF_CHECK(fcntl(free_fd, F_GETFD) == -1);
	ATF_CHECK(result == 0 || (error.code != 0 && output[0] == '\0'));
	return result == 0 ? 0 : error.code;
}

/* Returns the pod's routes, as "DESTINATION via GATEWAY;". */
static const char *
routes(void)
{
	static char list[512];
	char dst[IPNET_STRLEN], gw[IPNET_STRLEN];

	list[0] = '\0';
	for (size_t i = 0; i < host.pod.nroutes; i++) {
		const struct netlink_route *route = &host.pod.routes[i];

		snprintf(strchr(list, '\0'), 140, "%s via %s;",
		    ipnet_format(&route->dst, dst),
		    route->gw.family == 0
			? "link"
			: ipnet_format_address(&route->gw, gw));
	}
	return list;
}

static const struct failure {
	enum cni_command command;
	const char *members, *step;
	int error, code;
	bool reported;
	const char *later; /* all steps that follow */
} failures[] = {
#define UNDO "release " ID ";sweep;detach " ID ";"
#define UNDO_DHCP "delegate DEL;detach " ID ";"
    {COMMAND_ADD, "", "open", ENOENT, CNI_NO_CONTAINER, false, ""},
    {COMMAND_ADD, "", "open", EIO, CNI_ENVIRONMENT, false, ""},
    {COMMAND_ADD, "", "compare", EIO, CNI_HOST_NS, false, ""},
    {COMMAND_ADD, "", "allocate", EIO, CNI_AGAIN, false,
	"release " ID ";detach " ID ";"},
    {COMMAND_ADD, ", 'runtimeConfig': {'ips': ['10.32.0.7']}", "claim", EIO,
	CNI_IPAM, false, "release " ID ";detach " ID ";"},

    {COMMAND_ADD, "", "unblock", EIO, CNI_AGAIN, false, UNDO},
    {COMMAND_ADD, "", "bridge", EIO, CNI_SETUP, true, UNDO},
    {COMMAND_ADD, "", "expose", EIO, CNI_AGAIN, false, UNDO},
    {COMMAND_ADD, "", "attach", EIO, CNI_SETUP, true, UNDO},
    {COMMAND_ADD, "", "attach", EEXIST, CNI_EXISTS, false, UNDO},
    {COMMAND_ADD, "", "attach", EAGAIN, CNI_AGAIN, false, UNDO},
    {COMMAND_ADD, "", "guard", EIO, CNI_AGAIN, false, UNDO},
    {COMMAND_ADD, "", "netlink", EIO, CNI_SETUP, true, UNDO},
    {COMMAND_ADD, "", "shape", EIO, CNI_SETUP, true, UNDO},
    {COMMAND_ADD, DHCP, "connect", EIO, CNI_AGAIN, false, ""},
    {COMMAND_ADD, DHCP, "attach", EEXIST, CNI_EXISTS, false, ""},
    {COMMAND_ADD, DHCP, "attach", EAGAIN, CNI_AGAIN, false, ""},
    {COMMAND_ADD, DHCP, "delegate ADD", EIO, CNI_IO, true, UNDO_DHCP},
    {COMMAND_ADD, DHCP, "configure", EIO, CNI_SETUP, true, UNDO_DHCP},
    {COMMAND_DEL, "", "connect", EIO, 0, false, ""},
    {COMMAND_DEL, "", "detach", EIO, CNI_SETUP, false, ""},
    {COMMAND_DEL, "", "release", EIO, CNI_AGAIN, false, ""},
    {COMMAND_DEL, "", "sweep", EIO, CNI_AGAIN, false, ""},
    {COMMAND_DEL, DHCP, "delegate", EIO, CNI_IO, false,
	"open ns;compare;detach " ID " inside;"},
    {COMMAND_DEL, DHCP, "compare", EIO, 0, false, "detach " ID ";"},
    {COMMAND_DEL, DHCP, "open", EIO, 0, false, "detach " ID ";"},
    {COMMAND_CHECK, PREV(OUR_IP), "status", EIO, CNI_AGAIN, false, ""},
    {COMMAND_CHECK, PREV(OUR_IP), "open", ENOENT, CNI_NO_CONTAINER, false, ""},
    {COMMAND_CHECK, PREV(OUR_IP), "check", EIO, CNI_CHECK, false, ""},
    {COMMAND_CHECK, PREV(OUR_IP), "label", EIO, CNI_CHECK, false, ""},
    {COMMAND_CHECK, PREV(OUR_IP), "list", EIO, CNI_AGAIN, false, ""},
    {COMMAND_CHECK, DHCP PREV(OUR_IP), "delegate", EIO, CNI_IO, false, ""},
    {COMMAND_STATUS, "", "connect", EIO, CNI_LIMITED, false, ""},
    {COMMAND_STATUS, DHCP, "delegate", EIO, CNI_IO, false, ""},
    {COMMAND_GC, VALID, "pods", EIO, CNI_SETUP, false, ""},
    {COMMAND_GC, VALID, "detach", EIO, CNI_SETUP, false,
	"connect socket;status;list;release net/eth0/dead;"},
    {COMMAND_GC, VALID, "connect", EIO, CNI_AGAIN, false, ""},
    {COMMAND_GC, VALID, "list", EIO, CNI_AGAIN, false, ""},
    {COMMAND_GC, VALID, "release", EIO, CNI_AGAIN, false, ""},
    {COMMAND_GC, DHCP VALID, "delegate", EIO, CNI_IO, false, ""},
};

TEST(failed_step_has_its_code_and_is_undone)
{
	for (size_t i = 0; i < NROWS(failures); i++) {
		const struct failure *row = &failures[i];

		begin();
		host.status.has_policies = true;
		steps_begin(row->step, 0);
		steps.error = row->error;
		ATF_CHECK_EQ_MSG(row->code, run(row->command, row->members),
		    "%zu: %s", i, error.msg);
		ATF_CHECK_MSG(failed_at(row->step), "%zu", i);
		ATF_CHECK_EQ_MSG(row->reported, host.reports, "%zu", i);
		CHECK_TEXT(row->later, steps.later);
	}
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
		begin();
		host.program = i % 2 == 0 ? PROGRAM_NET : PROGRAM_IPAM;
		if (host.program == PROGRAM_IPAM &&
		    strstr(rows[i / 2].members, "'ips': 1") != NULL)
			continue;
		ATF_CHECK_EQ_MSG(rows[i / 2].code,
		    run(rows[i / 2].command, rows[i / 2].members), "%zu: %s", i,
		    error.msg);
	}
	ATF_CHECK_EQ(1, occurrences(steps.list, "release"));
	ATF_CHECK_EQ(CNI_CONFIG, run(COMMAND_ADD, DHCP));
	host.refusal = CAUSE_IPAM_SUBNET;
	steps_begin("allocate", 0);
	ATF_CHECK_EQ(CNI_IPAM, run(COMMAND_ADD, ""));
	steps_begin("connect", 0);
	ATF_CHECK_EQ(CNI_AGAIN, run(COMMAND_DEL, ""));

	begin();
	host.env.ifname = "eth2";
	ATF_CHECK_EQ(CNI_CONFIG, run(COMMAND_CHECK, PREV(OUR_IP)));
	host.env.ifname = "eth0";
	ATF_CHECK_EQ(0,
	    run(COMMAND_CHECK,
		PREV(OUR_IP ", {'address': '10.1.0.1/8', 'interface': 2}")));
	ATF_CHECK_EQ(1, host.pod.naddresses);
	ATF_CHECK_EQ(CNI_CONFIG, run(COMMAND_ADD, DHCP ", 'bridge': 'other'"));
}

TEST(host_without_ipam_has_nothing_to_give_or_release)
{
	begin();
	host.status.has_ipam = false;
	ATF_CHECK_EQ(CNI_IPAM, run(COMMAND_ADD, ""));
	ATF_CHECK_EQ(CNI_IPAM, run(COMMAND_CHECK, PREV(OUR_IP)));
	ATF_CHECK_EQ(CNI_UNAVAILABLE, run(COMMAND_STATUS, ""));
	ATF_CHECK_EQ(0, run(COMMAND_GC, VALID));
	host.env.netns = NULL;
	ATF_CHECK_EQ(0, run(COMMAND_DEL, ""));
	CHECK_LACKS(steps.list, "release");
	CHECK_LACKS(steps.list, "inside");
}

TEST(useless_result_of_another_plugin_is_given_back)
{
	static const char *const results[] = {NULL, "{}", "{'ips': 1}"};

	for (size_t i = 0; i < NROWS(results); i++) {
		begin();
		host.delegated = results[i];
		ATF_CHECK(run(COMMAND_ADD, DHCP) != 0);
		CHECK_HAS_IF(i < 2, error.msg, "failed to allocate");
		CHECK_HAS(steps.list, "delegate ADD;delegate DEL;detach");
	}
}

TEST(gateway_is_the_bridge_address_that_suits_the_pod_best)
{
#define SUBNET ", 'ipam': {'subnet': '10.64.0.0/24'}"
#define DEFAULT "0.0.0.0/0 via "
#define OFF_LINK(gw) gw "/32 via link;" DEFAULT gw ";"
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
	    {SUBNET, {"10.32.0.2/12"}, DEFAULT "10.64.0.3;", true},
	    {", 'ipam': {'subnet': '10.32.5.0/24'}", {NULL},
		OFF_LINK("10.32.0.1"), true},
	    {", 'runtimeConfig': {'ips': ['10.64.0.9/24']}", {"10.32.0.2/12"},
		OFF_LINK("10.32.0.2"), true},
	    {", 'ipam': {'gateway': '10.32.0.7'}", {"10.32.0.2/12"},
		DEFAULT "10.32.0.7;"},
	    {", 'ipam': {'routes': [{'dst': '10.1.0.0/16'}]}", {"10.32.0.2/12"},
		"10.1.0.0/16 via link;"},
	    {", 'ipam': {'gateway': '10.32.0.7', 'routes': [{'dst': '::/0'},"
	     "{'dst': '10.1.0.0/16'}, {'dst': '10.2.0.0/16', 'scope': 253},"
	     "{'dst': '10.3.0.0/16', 'gw': '10.32.0.8'}]}",
		{NULL},
		"::/0 via link;10.1.0.0/16 via 10.32.0.7;"
		"10.2.0.0/16 via link;10.3.0.0/16 via 10.32.0.8;"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin();
		memcpy(host.bridge, rows[i].bridge, sizeof(rows[i].bridge));
		host.route_priority = rows[i].podman ? 100 : 0;
		ATF_CHECK_EQ_MSG(
		    0, run(COMMAND_ADD, rows[i].members), "%zu", i);
		CHECK_TEXT(rows[i].routes, routes());
	}
	for (int i = 0; i < 2; i++) {
		steps_begin(i == 0 ? "allocate weave" : "expose 3", 0);
		host.route_priority = 100;
		ATF_CHECK_EQ(0, run(COMMAND_ADD, SUBNET));
		CHECK_TEXT(OFF_LINK("10.32.0.1"), routes());
		CHECK_HAS(printed.err, "cannot reach this host");
	}
}

TEST(bridge_gets_a_new_address_only_from_weaved_and_for_ipv4)
{
	begin();
	host.status.has_ipam = false;
	ATF_CHECK_EQ(0, run(COMMAND_ADD, DHCP));
	CHECK_TEXT("", routes());
	host.status.has_ipam = true;
	host.delegated = "{'ips': [{'address': 'fd99::2/64'}]}";
	ATF_CHECK_EQ(0, run(COMMAND_ADD, DHCP));
	CHECK_LACKS(steps.list, "expose");
	CHECK_LACKS(steps.list, "block 0");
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
	CHECK_TEXT(
	    "0.0.0.0/0 via link;fd01::/64 via fd00::a20:7;::/0 via link;",
	    routes());
	strlcat(many, "]}", sizeof(many));
	ATF_CHECK_EQ(0, run(COMMAND_ADD, many));
	CHECK_TEXT("::/0 via link;", routes());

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
	CHECK_HAS(steps.list,
	    "status;claim 10.32.0.7/12;claim 10.32.0.8/24;block 7;");
	ATF_CHECK_EQ(1, host.successes);
	CHECK_HAS(output, "\"domain\":\"example\"");
	ATF_CHECK_EQ(1, occurrences(output, "sandbox"));
	ATF_CHECK(!host.pod.has_mac && host.pod.guard == NULL);
	ATF_CHECK_EQ(1400, host.pod.mtu);
	CHECK_TEXT("shop", host.pod.namespace);
	CHECK_TEXT("web", host.pod.name);

	host.status.guard = true;
	ATF_CHECK_EQ(0, run(COMMAND_ADD, ", 'mtu': 1300" PREV(OUR_IP)));
	ATF_CHECK(host.pod.mac[5] == 7 && host.pod.guard != NULL);
	ATF_CHECK_EQ(1300, host.pod.mtu);
	CHECK_HAS(output, "eth1");
	ATF_CHECK_EQ(0,
	    run(COMMAND_ADD,
		", 'runtimeConfig': {'mac': '02:00:00:00:00:08'}"));
	ATF_CHECK_EQ(8, host.pod.mac[5]);
}

TEST(policies_learn_of_a_pod_of_kubernetes)
{
	/* Only the first round has all that blocking a port needs. */
	for (unsigned i = 0; i < 4; i++) {
		begin();
		host.env.args = KUBE;
		host.status.has_policies = i != 1;
		host.status.guard = i == 2;
		host.version = i == 3 ? CTL_VERSION_OLD : CTL_VERSION;
		ATF_CHECK_EQ(0, run(COMMAND_ADD, ""));
		CHECK_HAS_IF(i == 0, steps.list, "attach;guard;");
		CHECK_HAS_IF(i != 3, steps.list, "notify web has 9;");
	}
	begin();
	enable_ipv6(true);
	host.env.args = KUBE;
	host.env.control = NULL;
	ATF_CHECK_EQ(0, run(COMMAND_ADD, ", 'controlSocket': '/mine'"));
	CHECK_HAS(steps.list, "connect /mine;notify web has 9;");
	host.env.control = "socket";
	steps_begin(NULL, 0);
	ATF_CHECK_EQ(0, run(COMMAND_DEL, ", 'controlSocket': '/mine'"));
	CHECK_HAS(steps.list, "list;connect socket;notify web lost 9;release");
	steps_begin("connect", 2);
	ATF_CHECK_EQ(0, run(COMMAND_DEL, ""));
	CHECK_TEXT("release " ID ";sweep;", steps.later);
}

/* Returns for how many seconds the command waits for a silent daemon. */
static unsigned
seconds_waited(enum cni_command command)
{
	begin();
	steps_begin("connect", 0);
	run(command, PREV(OUR_IP));
	return (unsigned)(host.now / 1000);
}

TEST(status_waits_only_for_a_daemon_that_has_just_answered)
{
	ATF_CHECK_EQ(15, seconds_waited(COMMAND_ADD));
	ATF_CHECK_EQ(15, seconds_waited(COMMAND_CHECK));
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
	ATF_CHECK_EQ(0, run(COMMAND_GC, VALID));
	CHECK_TEXT("pods;detach net/eth0/dead;connect socket;status;list;"
		   "release net/eth0/dead;",
	    steps.list);
	host.out_of_memory = true;
	ATF_CHECK_EQ(CNI_IO, run(COMMAND_GC, VALID));
}

TEST(only_addresses_of_weaved_are_mapped_to_ipv6)
{
	begin();
	enable_ipv6(true);
	ATF_CHECK_EQ(0,
	    run(COMMAND_ADD,
		", 'ipam': {'gateway': '10.32.0.7', 'routes': "
		"[{'dst': '10.40.0.0/16', 'gw': '10.32.0.8'}]}"));
	CHECK_TEXT("fd00::a28:0/112 via fd00::a20:8;", routes());
	CHECK_LACKS(steps.list, "notify");
	host.delegated = "{'ips': [{'address': '10.32.0.2/12'}]}";
	ATF_CHECK_EQ(0, run(COMMAND_ADD, DHCP));
	CHECK_LACKS(output, "fd00");
	host.program = PROGRAM_IPAM;
	ATF_CHECK_EQ(0, run(COMMAND_ADD, ""));
	CHECK_HAS(output, "fd00::a20:9/108");
}
