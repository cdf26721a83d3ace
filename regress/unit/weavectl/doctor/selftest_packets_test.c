/* The lines of "weavectl test", in a played network. */
#include <arpa/nameser.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "common/ctl_policy.h"
#include "common/names.h"
#include "common/sockaddr.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/doctor/selftest.h"
#include "weavectl/pods.h"

#define POD(n) (0x0a200000u + (n))
#define SECOND "10.32.0.2"
#define GATEWAY "10.32.0.100"
#define REMOTE "10.32.1.1" /* a pod of host2 */
#define HOST_NS 100
#define ADD_ROW(type, name, ...)                                      \
	sample_add(&test.report, (type), &(struct name){__VA_ARGS__}, \
	    sizeof(struct name))

static struct selftest test;
static struct doctor_checks checks;
static struct played {
	const char *bridge; /* its address, or NULL */
	const char *silent; /* the pinged target that does not answer */
	const char *closed; /* the target at which TCP fails */
	bool lossy, rejects, resolves, vanishes;
	int rcode;
	uint64_t peer; /* to whose daemon the neighbour entry leads, or 0 */
	uint32_t remote; /* the address that answers ARP, or 0 */
	uint64_t remote_mac;
	int sender, listener; /* the last UDP sockets of these kinds */
} net;

static const char *
name_of(struct ipaddr addr)
{
	static char text[IPADDR_STRLEN];

	ipaddr_format(addr, text);
	if (net.peer != 0 && strcmp(text, REMOTE) != 0)
		snprintf(text, sizeof(text), "daemon%d", (int)(net.peer & 0xf));
	return text;
}

static bool
is(const char *target, struct ipaddr addr)
{
	return target != NULL && strcmp(target, name_of(addr)) == 0;
}

FAKE(int, pod_bridge_addresses, const char *bridge, struct ipnet *addresses,
    char *error)
{
	return net.bridge != NULL && ipnet_parse(net.bridge, addresses);
}

FAKE(int, netlink_enter, int ns)
{
	return HOST_NS;
}

FAKE(void, netlink_leave, int ns)
{
}

FAKE(struct netlink *, netlink_open, int ns)
{
	return (struct netlink *)&net;
}

FAKE(void, netlink_close, struct netlink *netlink)
{
}

FAKE(int, netlink_get_link, struct netlink *netlink, const char *name,
    struct netlink_link *link)
{
	return 0;
}

FAKE(int, netlink_add_route, struct netlink *netlink,
    const struct netlink_route *route)
{
	char text[IPNET_STRLEN];

	step_fails("route %s",
	    route->dst.len == 0 ? "default" : ipnet_format(&route->dst, text));
	return 0;
}

FAKE(int, netlink_set_neighbour, struct netlink *netlink, int index,
    const struct ipnet *address, const uint8_t *mac)
{
	net.peer = peername_get(mac);
	return 0;
}

FAKE(int, netlink_list_neighbours, struct netlink *netlink, int index,
    void (*found)(void *, uint32_t, const uint8_t *), void *arg)
{
	uint8_t mac[PEERNAME_LEN];

	peername_put(net.remote_mac, mac);
	if (net.remote != 0)
		found(arg, net.remote, mac);
	return 0;
}

/* Deletes a neighbour entry. */
FAKE(int, ioctl, int fd, unsigned long request)
{
	if (net.vanishes)
		net.remote = 0;
	return 0;
}

FAKE(int, socket, int domain, int type, int protocol)
{
	return step_fails("socket") ? -1 : open(".", O_RDONLY);
}

FAKE(int, doctor_socket, struct ipaddr from, struct ipaddr to, int type,
    int protocol)
{
	return net.sender = open(".", O_RDONLY);
}

FAKE(int, netlink_netns_socket, int ns, int domain, int type, int protocol)
{
	step_fails("open in %s", ns == HOST_NS ? "host" : "pod");
	return net.listener = open(".", O_RDONLY);
}

FAKE(int, bind, int fd, const struct sockaddr *at, socklen_t len)
{
	return 0;
}

FAKE(int, listen, int fd, int backlog)
{
	return step_fails("listen");
}

FAKE(ssize_t, sendto, int fd, const void *data, size_t len, int flags,
    const union sockaddr_ip *to, socklen_t to_len)
{
	const struct endpoint at = sockaddr_get(to);
	char text[ENDPOINT_STRLEN];

	return step_fails("send %s", endpoint_format(at, text)) ? -1
								: (ssize_t)len;
}

/* A daemon answers the sender; the second pod only receives. */
FAKE(int, poll, struct pollfd *wait, nfds_t n, int ms)
{
	return !step_fails("wait") &&
	    wait->fd == (net.peer != 0 ? net.sender : net.listener);
}

FAKE(ssize_t, recv, int fd, HEADER *answer, size_t len, int flags)
{
	*answer = (HEADER){.rcode = (unsigned)net.rcode};
	return step_fails("recv") ? 1 : (ssize_t)len;
}

FAKE(int, usleep, useconds_t us)
{
	return step_fails("pause");
}

FAKE(void, doctor_ping, struct doctor_pings *pings)
{
	step_fails("ping %s", name_of(pings->to));
	pings->answered = net.lossy || !is(net.silent, pings->to);
	pings->lost = is(net.silent, pings->to) ? 50 : 0;
	pings->error = net.rejects ? ECONNREFUSED : 0;
}

FAKE(void, doctor_probe, struct endpoint at, bool ports,
    struct doctor_probe *probe)
{
	probe->tried_ports = true;
	if (is(net.closed, at.addr))
		probe->tcp_error = net.rejects ? ECONNREFUSED : ETIMEDOUT;
}

FAKE(bool, doctor_is_resolved, struct netlink *netlink, struct ipaddr addr)
{
	return net.resolves;
}

FAKE(bool, doctor_diagnose, const struct doctor_failure *failure,
    struct doctor_check *check)
{
	return step_fails("diagnose");
}

FAKE(bool, selftest_report, struct selftest *running,
    const struct doctor_check *check)
{
	if (check->text[0] == '\0')
		return true;
	*doctor_add(&checks, check->name) = *check;
	running->problems += check->verdict == DOCTOR_PROBLEM;
	return check->verdict != DOCTOR_PROBLEM;
}

static void
begin(void)
{
	report_free(&test.report);
	test = (struct selftest){
	    .report.status = {"0.4.0", .name = SAMPLE_NAME(1)},
	    .name = "second"};
	for (uint32_t i = 0; i < 2; i++)
		test.pods[i] = (struct selftest_pod){
		    .addresses = {ipnet_from_ipv4(POD(1 + i), 12),
			ipnet_from_ipv4(POD(1 + i), 12)},
		    .naddresses = 1};
	net = (struct played){GATEWAY "/12", .remote_mac = 2};
	steps_begin(NULL, 0);
}

/* Checks the lines so far, each as its name and the verdict's first letter. */
static void
check_lines(const char *wanted)
{
	char lines[512] = "";

	for (size_t i = 0; i < checks.count; i++)
		snprintf(strchr(lines, '\0'), 16, "%s%s:%c", i > 0 ? " " : "",
		    checks.list[i].name, "opun"[checks.list[i].verdict]);
	CHECK_TEXT(wanted, lines);
}

static void
expect_local(const char *lines)
{
	checks.count = 0;
	ATF_CHECK_EQ(strcmp(lines, "neighbour:p") != 0,
	    selftest_local(&test, test.pods[0].naddresses - 1));
	check_lines(lines);
}

static void
expect_hosts(const char *lines)
{
	checks.count = test.problems = 0;
	selftest_hosts(&test, test.pods[0].naddresses - 1);
	check_lines(lines);
}

TEST(second_pod_must_answer_ping_tcp_and_udp)
{
	begin();
	expect_local("neighbour:o gateway:o");
	ATF_CHECK_EQ(1, occurrences(steps.list, "listen"));
	CHECK_HAS(steps.list, "route default;");
	CHECK_LACKS(steps.list, "diagnose");
	test.dns.port = 53;
	net.closed = SECOND;
	expect_local("neighbour:p");
	CHECK_HAS(checks.list[0].text, "TCP to port");
	net.silent = SECOND;
	expect_local("neighbour:p");
	CHECK_HAS(checks.list[0].text, "does not answer");

	for (int i = 0; i < 2; i++) {
		begin();
		steps_begin(i == 0 ? "send" : "wait", 0);
		expect_local("neighbour:p");
		CHECK_HAS(checks.list[0].text, "UDP to port");
		CHECK_TEXT("diagnose;", steps.later);
		steps_begin(steps.failing, 1);
		expect_local("neighbour:o gateway:o");
	}
}

TEST(doctor_accepts_tcp_in_place_of_pings)
{
	begin();
	net.silent = SECOND;
	expect_local("neighbour:p");
	test.checks = &checks;
	expect_local("neighbour:o gateway:o");
	net.lossy = true;
	expect_local("neighbour:p");

	/* For a gateway, ARP is enough. */
	net.lossy = false;
	net.silent = net.closed = GATEWAY;
	expect_local("neighbour:o gateway:p");
	net.resolves = true;
	expect_local("neighbour:o gateway:u");
	net.closed = NULL;
	expect_local("neighbour:o gateway:o");
	net.lossy = true;
	expect_local("neighbour:o gateway:p");
}

TEST(name_server_is_asked_from_where_pods_reach_it)
{
	static const char *const rows[][4] = {
	    {GATEWAY "/12", "0.0.0.0:53", "send " GATEWAY ":53", "first pod"},
	    {GATEWAY "/12", "192.0.2.1:53", "send 192.0.2.1:53", "first pod"},
	    {GATEWAY "/12", "127.0.0.1:53", "host;send 127.0.0.1", "this host"},
	    {"10.32.9.1/24", "0.0.0.0:53", "host;send 0.0.0.0", "this host"},
	    {"10.0.0.1/8", "0.0.0.0:53", "host;send 0.0.0.0", "this host"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin();
		net.bridge = rows[i][0];
		ATF_REQUIRE(endpoint_parse(rows[i][1], &test.dns));
		expect_local(i < 3 ? "neighbour:o gateway:o dns:o"
				   : "neighbour:o gateway:n dns:o");
		CHECK_HAS(steps.list, rows[i][2]);
		CHECK_HAS(checks.list[2].text, rows[i][3]);
		CHECK_HAS(checks.list[2].text, " resolves ");
		CHECK_TEXT("", checks.list[2].advice);
		CHECK_HAS_IF(i < 3, steps.list, "route default");
		steps_begin("recv", 0);
		expect_local(i < 3 ? "neighbour:o gateway:o dns:p"
				   : "neighbour:o gateway:n dns:p");
		CHECK_HAS(checks.list[2].advice, "listens there");
		CHECK_HAS_IF(i < 2, steps.list, "diagnose");
	}
	steps_begin("send 0.0.0.0", 0);
	expect_local("neighbour:o gateway:n dns:p");
	steps_begin(NULL, 0);
	net.rcode = SERVFAIL;
	expect_local("neighbour:o gateway:n dns:p");
	ATF_CHECK(occurrences(steps.list, "recv") > 1);

	/* One family is enough for names, and for the note about peers. */
	expect_hosts("overlay:o peer:n");
	net.peer = 0;
	test.pods[0].naddresses = 2;
	expect_local("neighbour:o gateway:n");
	expect_hosts("overlay:o");
}

/* host2 owns 10.32.1.0/24, and has a pod at REMOTE. */
static void
begin_mesh(enum ctl_path_kind kind)
{
	begin();
	ADD_ROW(CTL_PATH, ctl_path, SAMPLE_NAME(2), .kind = kind,
	    .nickname = "host2");
	ADD_ROW(CTL_RING_ENTRY, ctl_ring_entry, SAMPLE_NAME(1), POD(0), 256);
	ADD_ROW(CTL_RING_ENTRY, ctl_ring_entry, SAMPLE_NAME(2), POD(256), 256);
	net.remote = POD(257);
}

TEST(silent_daemon_is_a_problem_unless_it_may_be_older)
{
	static const struct {
		const char *lines, *version;
		enum ctl_path_kind kind;
	} rows[] = {{"overlay:o peer:u pods:o", "", CTL_PATH_DIRECT},
	    {"overlay:o peer:u pods:o", "0.3.0", CTL_PATH_DIRECT},
	    {"overlay:o peer:p", "0.4.0", CTL_PATH_DIRECT},
	    {"overlay:o peer:p", "0.5.0", CTL_PATH_DIRECT},
	    {"overlay:o peer:p", "", CTL_PATH_NONE},
	    {"overlay:o peer:p", "", CTL_PATH_BLOCKED}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		struct ctl_software software = {SAMPLE_NAME(2)};

		begin_mesh(rows[i].kind);
		strlcpy(software.version, rows[i].version, 16);
		ADD_ROW(CTL_SOFTWARE, ctl_software, SAMPLE_NAME(3), "0.6.0");
		sample_add(
		    &test.report, CTL_SOFTWARE, &software, sizeof(software));
		net.silent = "daemon2";
		expect_hosts(rows[i].lines);
		CHECK_HAS(checks.list[1].advice,
		    i < 2 ? "Weave Net" : "run weavectl doctor");
	}
	begin_mesh(CTL_PATH_DIRECT);
	expect_hosts("overlay:o peer:o pods:o");
	CHECK_TEXT("", checks.list[1].advice);
	ADD_ROW(CTL_NETPOL, ctl_netpol, CTL_NETPOL_ENFORCED);
	expect_hosts("overlay:o peer:o");
	net.silent = "daemon1";
	expect_hosts("overlay:p");

	net.silent = "daemon2";
	net.lossy = true;
	for (int i = 0; i < 20; i++)
		ADD_ROW(
		    CTL_PATH, ctl_path, SAMPLE_NAME(2), .kind = CTL_PATH_TCP);
	checks.count = test.problems = 0;
	selftest_hosts(&test, 0);
	ATF_CHECK(test.problems > 1 && test.problems < 20);
}

TEST(with_host_ranges_a_daemon_is_pinged_in_its_own_range)
{
	begin_mesh(CTL_PATH_DIRECT);
	ADD_ROW(CTL_RANGES, ctl_ranges, 2);
	ADD_ROW(CTL_RING_ENTRY, ctl_ring_entry, SAMPLE_NAME(2), POD(512), 256);
	ADD_ROW(CTL_PATH, ctl_path, SAMPLE_NAME(3), .kind = CTL_PATH_DIRECT);
	expect_hosts("overlay:o peer:o pods:o");
	CHECK_HAS(steps.list, "route " SECOND "/32;ping daemon1;");
	CHECK_HAS(steps.list, "route 10.32.1.128/32;ping daemon2;");
}

TEST(pod_of_another_host_counts_only_while_it_answers_arp)
{
	begin_mesh(CTL_PATH_DIRECT);
	net.silent = REMOTE;
	expect_hosts("overlay:o peer:o pods:u");
	CHECK_HAS(checks.list[2].text, "answers TCP, but no ping");
	net.closed = REMOTE;
	expect_hosts("overlay:o peer:o pods:p");
	CHECK_HAS(checks.list[2].advice, "run weavectl test on host2");
	net.rejects = true;
	expect_hosts("overlay:o peer:o pods:p");
	net.vanishes = true;
	expect_hosts("overlay:o peer:o");

	begin_mesh(CTL_PATH_DIRECT);
	net.vanishes = true;
	expect_hosts("overlay:o peer:o pods:o");
	CHECK_HAS(steps.list, "pause;ping " REMOTE);
	net.remote_mac = SAMPLE_NAME(2);
	expect_hosts("overlay:o peer:o");
	net.remote_mac = ctl_daemon_mac(SAMPLE_NAME(2));
	expect_hosts("overlay:o peer:o");
}

TEST(only_named_pods_of_that_host_in_our_subnet_are_candidates)
{
	static const struct ctl_name names[] = {
	    {"", "other", SAMPLE_NAME(3), POD(300), .primary = 1},
	    {"", "alias", SAMPLE_NAME(2), POD(301)},
	    {"", SELFTEST_NAME "1", SAMPLE_NAME(2), POD(302), .primary = 1},
	    {"", "far", SAMPLE_NAME(2), 0x0b000001, .primary = 1},
	    {"", "ours", SAMPLE_NAME(2), POD(2), .primary = 1}};

	begin_mesh(CTL_PATH_DIRECT);
	net.remote = 0;
	for (size_t i = 0; i < NROWS(names); i++)
		sample_add(&test.report, CTL_NAME, &names[i], sizeof(*names));
	expect_hosts("overlay:o peer:o");
	ADD_ROW(CTL_NAME, ctl_name, "", "db", SAMPLE_NAME(2), POD(303),
	    .primary = 1);
	expect_hosts("overlay:o peer:o pods:u");
	CHECK_HAS(checks.list[2].text, "such as 10.32.1.47, but none");

	/* The line stands if the only pod that answers ARP vanishes. */
	net.remote = POD(257);
	net.silent = REMOTE;
	net.vanishes = true;
	expect_hosts("overlay:o peer:o pods:u");
	CHECK_HAS(checks.list[2].text, "but none");

	for (int i = 0; i < 2; i++) {
		steps_begin(i == 0 ? "socket" : "send 10.32.1.", 0);
		expect_hosts("overlay:o peer:o");
		CHECK_LACKS(steps.list, "pause");
	}
}
