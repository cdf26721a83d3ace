/* What doctor says of a made-up status, on a host without an uplink. */
#include <netdb.h>

#include "common/net/pod.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/fakes/played_ipam.h"
#include "regress/lib/hosts/own_host.h"
#include "regress/lib/printed.h"
#include "weavectl/client/call.h"
#include "weavectl/doctor/doctor.h"
#include "weavectl/doctor/selftest.h"

#define ADD(type, name, ...) \
	sample_add(          \
	    &report, (type), &(struct name){__VA_ARGS__}, sizeof(struct name))
#define AT2 "192.0.2.2:6783"

static struct report report;
static bool terminal, json;

int __real_getaddrinfo(
    const char *, const char *, const struct addrinfo *, struct addrinfo **);

FAKE(int, isatty, int fd)
{
	return terminal;
}

/* The only name has both families, and prefers IPv6. */
FAKE(int, getaddrinfo, const char *name, const char *service,
    const struct addrinfo *hints, struct addrinfo **found)
{
	const struct addrinfo numeric = {
	    AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};

	if (strcmp(name, "both.test") != 0)
		return EAI_NONAME;
	return __real_getaddrinfo(
	    hints != NULL ? "192.0.2.7" : "2001:db8::7", NULL, &numeric, found);
}

static void
begin(void)
{
	report_free(&report);
	report = (struct report){0};
	own_host();
	new_ipam();
	ADD(CTL_STATUS, ctl_status, .peer_id = SAMPLE_NAME(1), .port = 6783,
	    .bridge = "weave", .tap = "tap", .encryption = 1, .mtu = 1376);
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(1), "host1", .self = 1);
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(2), "host2");
}

static const char *
doctor(const char *first, const char *second)
{
	const char *arguments[] = {first, second, NULL};
	struct call call = {.arguments = (char **)(uintptr_t)arguments,
	    .json = json,
	    .path = "socket",
	    .seconds = 10};

	capture_begin();
	capture_end(doctor_run(&call, &report));
	ctlclient_close(call.link);
	return printed.out;
}

TEST(unknown_peer_gets_one_line_on_a_terminal)
{
	static const char *const known[] = {
	    "host2", "gone", "target.test", "192.0.2.9", "both.test"};

	begin();
	ADD(CTL_IPAM_PEER, ctl_ipam_peer, SAMPLE_NAME(3), "gone");
	ADD(CTL_TARGET, ctl_target, "target.test");
	ATF_CHECK(occurrences(doctor("nobody", NULL), "\n") > 3);
	terminal = true;
	CHECK_LACKS(doctor("nobody", NULL), " clock ");
	for (size_t i = 0; i < NROWS(known); i++)
		CHECK_HAS(doctor(known[i], NULL), " clock ");
	CHECK_HAS(printed.out, "192.0.2.7");
	json = true;
	CHECK_HAS(doctor("nobody", NULL), "\"clock\"");
}

/* Examines host2, with this connection, its cause, and this path. */
static const char *
examine(struct ctl_connection row, enum cause cause, enum ctl_path_kind kind)
{

	begin();
	row.peer = SAMPLE_NAME(2);
	row.has_peer = row.state <= CTL_PENDING;
	row.outbound = row.targeted = 1;
	strlcpy(row.address, AT2, sizeof(row.address));
	sample_add(&report, CTL_CONNECTION, &row, sizeof(row));
	if (cause != CAUSE_NONE)
		ADD(CTL_CAUSE, ctl_cause, cause, CTL_CONNECTION, "why");
	ADD(CTL_PATH, ctl_path, SAMPLE_NAME(2), .kind = kind, .neighbour = 1);
	return doctor(AT2, NULL);
}

TEST(failure_of_udp_has_its_direction)
{
	static const struct {
		const char *text;
		enum cause cause;
		enum ctl_path_kind kind;
		uint64_t received;
	} rows[] = {{"so frames go by TCP", CAUSE_NONE, CTL_PATH_TCP},
	    {"no longer reach the peer", CAUSE_UDP_SENT},
	    {"go through a relay", CAUSE_NONE, CTL_PATH_SEALED},
	    {"no UDP packet from", CAUSE_UDP_RECEIVED, CTL_PATH_SEALED, 1},
	    {"do not reach it", CAUSE_NONE, CTL_PATH_NONE, 1},
	    {"no UDP packet from", CAUSE_NONE}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		examine((struct ctl_connection){CTL_PENDING, .age = 60,
			    .packets_received = rows[i].received},
		    rows[i].cause, rows[i].kind);
		CHECK_HAS(printed.out, rows[i].text);
	}
}

TEST(lines_promise_only_what_will_happen)
{
	static const uint32_t retries[] = {30, 0, CTL_NEVER};

	for (size_t i = 0; i < NROWS(retries); i++) {
		examine(
		    (struct ctl_connection){CTL_FAILED, .retry_in = retries[i]},
		    CAUSE_DIAL, CTL_PATH_NONE);
		CHECK_HAS_IF(i == 0, printed.out, "next try in");
		examine((struct ctl_connection){.has_key = 1,
			    .rekey_in = retries[i]},
		    CAUSE_NONE, CTL_PATH_DIRECT);
		CHECK_HAS_IF(i == 2, printed.out, "cannot renew them");
	}
}

TEST(hosts_without_a_common_family_need_no_connection)
{
	static const char *const ours[] = {"[2001:db8::3]:6783", "192.0.2.3:1"};

	for (size_t i = 0; i < NROWS(ours); i++) {
		struct ctl_connection row = {
		    .has_peer = 1, .peer = SAMPLE_NAME(3)};

		begin();
		strlcpy(row.address, ours[i], sizeof(row.address));
		sample_add(&report, CTL_CONNECTION, &row, sizeof(row));
		ADD(CTL_PEER_CONNECTION, ctl_peer_connection, SAMPLE_NAME(2),
		    .address = AT2);
		ADD(CTL_PATH, ctl_path, SAMPLE_NAME(2), SAMPLE_NAME(3),
		    .kind = CTL_PATH_READABLE);
		doctor("host2", NULL);
		CHECK_HAS_IF(i == 0, printed.out, "no common address family;");
		CHECK_HAS_IF(i == 0, printed.out, "ok       path ");
	}
}

TEST(advice_for_any_cause_of_a_path_is_filled_in)
{
	struct doctor_checks checks;
	struct doctor found;

	begin();
	ADD(CTL_PATH, ctl_path, SAMPLE_NAME(2), SAMPLE_NAME(3),
	    .kind = CTL_PATH_READABLE);
	for (uint32_t cause = 0; cause < CAUSE_MAX; cause++) {
		((struct ctl_path *)report.rows[CTL_PATH].data)->cause = cause;
		doctor_find(&report, "host2", &found);
		doctor_examine(&found, &checks);
		for (size_t i = 0; i < checks.count; i++)
			CHECK_LACKS(checks.list[i].advice, "%s");
	}
}

TEST(row_with_a_cause_is_better_than_a_newer_one_without)
{
	struct doctor found;

	begin();
	ADD(CTL_CONNECTION, ctl_connection, CTL_CONNECTING, 1, .address = AT2);
	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED, .address = AT2,
	    .age = 9, .cause = "why");
	ATF_REQUIRE_EQ(CAUSE_NONE, doctor_find(&report, AT2, &found));
	ATF_CHECK_EQ(CTL_FAILED, found.connection->state);
}

TEST(warnings_about_other_peers_are_no_problem_of_this_host)
{
	static const enum cause causes[] = {CAUSE_MTU_MIXED, CAUSE_PATH_LOSES,
	    CAUSE_PODS_UNREACHABLE, CAUSE_NO_PATH, CAUSE_OWNERS_GONE};

	for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++) {
		struct doctor_checks checks = {0};

		begin();
		sample_finding(&report, causes[i], true, "a warning", "");
		ATF_CHECK_EQ(1, doctor_host(&report, NULL, false));
		doctor_examine_host(&report, &checks);
		ATF_CHECK_EQ_MSG(
		    i == 0, doctor_has_problem(&checks), "row %zu", i);
	}
}

TEST(only_problems_of_the_temporary_pods_are_shown)
{
	struct doctor_checks tried = {{{"first", DOCTOR_OK, "works"}}, 1};

	begin();
	capture_begin();
	ATF_CHECK_EQ(0, capture_end(doctor_host(&report, &tried, false)));
	CHECK_LACKS(printed.out, "works");
	doctor_set_result(doctor_add(&tried, "next"), DOCTOR_PROBLEM, "fails");
	capture_begin();
	ATF_CHECK_EQ(1, capture_end(doctor_host(&report, &tried, false)));
	CHECK_HAS(printed.out, "fails");

	tried.count = 0;
	sample_finding(&report, CAUSE_MTU_MIXED, false, "a note", "");
	doctor_examine_host(&report, &tried);
	ATF_CHECK(tried.count == 1 && tried.list[0].verdict == DOCTOR_OK);
}

/* Attaches shop/web at 10.32.0.7. Returns its namespace. */
static int
begin_pod(void)
{
	struct pod pod = {"net/eth0/0123456789", "weave", "eth0", .mtu = 1376,
	    .addresses = {ipnet_from_ipv4(POD(7), 12)}, .naddresses = 1,
	    .namespace = "shop", .name = "web"};
	char error[POD_ERROR_MAX];
	struct pod_links links;

	begin();
	ADD(CTL_IPAM, ctl_ipam, .range_addr = POD(0), .range_len = 12,
	    .total = 1 << 20);
	SH("ip link add weave up type bridge && ip address add 10.32.0.1/12 dev weave");
	pod.ns = pod_namespace();
	ATF_REQUIRE_MSG(pod_attach(&pod, &links, error) == 0, "%s", error);
	AWAIT(SUCCEEDS("ping -qc1 -W1 10.32.0.7 >output"));
	return pod.ns;
}

TEST(only_a_terminal_gets_colours)
{
	begin();
	unsetenv("NO_COLOR");
	setenv("TERM", "xterm", 1);
	CHECK_LACKS(doctor("host2", NULL), "\033");
	terminal = true;
	CHECK_HAS(doctor("host2", NULL), "\033[32mok");
}

TEST(pod_is_found_by_its_names_and_keeps_port_and_protocol)
{
	static const char *const names[] = {
	    "WEB", "shop/web", "0123456789", "0123", "db", "fedc"};
	static const char *const others[] = {
	    "012", "0124:x", "web:53/x", "8a:3e:00:00:00:02"};

	begin_pod();
	ADD(CTL_NAME, ctl_name, "fedcba", "db." NAMES_DOMAIN, .addr = POD(7));
	for (size_t i = 0; i < NROWS(names); i++)
		CHECK_HAS(doctor(names[i], NULL), "10.32.0.7");
	for (size_t i = 0; i < NROWS(others); i++)
		CHECK_LACKS(doctor(others[i], NULL), "10.32.0.7");
	CHECK_HAS(doctor("web:53/UDP", NULL), "UDP port 53");
	CHECK_HAS(doctor("web:53/tcp", NULL), "TCP port 53");
	CHECK_HAS(doctor("nobody", "web"), "nobody is neither");
	CHECK_HAS(doctor("web", "nobody"), "nobody is neither");
}

TEST(only_a_duplicate_of_this_address_is_reported)
{
	begin_pod();
	sample_finding(
	    &report, CAUSE_ADDRESS_TWICE, true, "two pods use it", "");
	ADD(CTL_ABOUT, ctl_about, CAUSE_ADDRESS_TWICE, "10.32.0.77");
	CHECK_HAS(doctor("web", NULL), "ok       address");
	sample_finding(
	    &report, CAUSE_ADDRESS_TWICE, true, "two pods use it", "");
	ADD(CTL_ABOUT, ctl_about, CAUSE_ADDRESS_TWICE, "10.32.0.7");
	CHECK_HAS(doctor("web", NULL), "problem  address");
}

TEST(guarded_pod_needs_the_addresses_of_its_label)
{
	const int ns = begin_pod();

	ADD(CTL_GUARD_STATE, ctl_guard, 1, 1);
	CHECK_HAS(doctor("web", NULL), "its own addresses");
	ATF_REQUIRE(succeeds_in(ns, "ip address add 10.32.0.8/12 dev eth0"));
	CHECK_HAS(doctor("10.32.0.8", NULL), "was not given 10.32.0.8");
}

TEST(link_local_ipv6_does_not_cross_host_ranges)
{
	begin_pod();
	CHECK_HAS(doctor("ff02::fb", NULL), "link-local group");
	ADD(CTL_RANGES, ctl_ranges, 0);
	CHECK_HAS(doctor("ff02::fb", NULL), "stays on its host");
}

TEST(group_needs_a_listener_or_a_host_that_gets_all)
{
	begin_pod();
	CHECK_HAS(doctor("239.1.1.1", NULL), "no pod of any host");
	ADD(CTL_MULTICAST, ctl_multicast, SAMPLE_NAME(2),
	    .state = CTL_SNOOPING_ROUTER);
	CHECK_HAS(doctor("239.1.1.1", NULL), "get all multicast");
}

/* A namespace behind the bridge stands for the other node. */
TEST(scope_encrypts_only_what_is_in_force)
{
	const int ns = begin_pod();
	struct ctl_scope *scope;

	ATF_REQUIRE(succeeds_in(
	    ns, "ip link set lo up && ip address add 192.0.2.9 dev lo"));
	SH("ip route add 192.0.2.9 via 10.32.0.7 && echo 1 >/proc/sys/net/ipv4/ip_forward");
	ADD(CTL_SCOPE, ctl_scope, SCOPE_NODE_TO_NODE, SCOPE_POD_TO_NODE,
	    .exempt = {1, {22}});
	CHECK_HAS(doctor("192.0.2.9", NULL), "packets to 192.0.2.9 are not");
	scope = report.rows[CTL_SCOPE].data;
	scope->in_force = SCOPE_NODE_TO_NODE;
	CHECK_HAS(doctor("192.0.2.9", NULL), "packets to 192.0.2.9 take");
	CHECK_HAS(doctor("192.0.2.9:22", NULL), "encryption-exempt-ports");
	report.status.encryption = 0;
	CHECK_LACKS(doctor("192.0.2.9", NULL), "ok       encryption");
	report.status.encryption = 1;
	SH("ip route add 192.0.2.9 via 10.32.0.7 table %d", SCOPE_TABLE);
	ADD(CTL_RING_ENTRY, ctl_ring_entry, SAMPLE_NAME(2), POD(0), 256);
	ADD(CTL_IPAM_PEER, ctl_ipam_peer, SAMPLE_NAME(2), .reachable = 1);
	ADD(CTL_CONNECTION, ctl_connection, .peer = SAMPLE_NAME(2),
	    .trusted = 1);
	CHECK_HAS(doctor("192.0.2.9", NULL), "in trusted-subnets");
}

TEST(overlapping_route_is_worded_as_by_the_daemon)
{
	begin_pod();
	SH("ip link set lo up && ip route add 10.0.0.0/8 dev lo");
	CHECK_HAS(doctor("host2", NULL), "can have the same address");
}

TEST(dead_host_is_called_by_its_name)
{
	begin();
	ADD(CTL_IPAM_PEER, ctl_ipam_peer, SAMPLE_NAME(3), "host3");
	ADD(CTL_CONNECTION, ctl_connection, CTL_FAILED, 1,
	    .peer = SAMPLE_NAME(3), .address = AT2);
	CHECK_HAS(doctor(AT2, NULL), "host3 at " AT2);
	capture_begin();
	output_text(&report, OUTPUT_STATUS, stdout);
	capture_end(doctor_host(&report, NULL, false));
	CHECK_HAS(printed.out, "(host3 at " AT2);
	CHECK_HAS(printed.out, "(host3) at " AT2);
}

TEST(host_without_pods_need_not_be_a_gateway)
{
	begin();
	ADD(CTL_IPAM, ctl_ipam, .range_addr = POD(0), .total = 256);
	SH("ip link add weave up type bridge && ip link set lo up && ip address add 192.0.2.9 dev lo");
	CHECK_HAS(doctor("192.0.2.9", NULL), "unknown  route ");
	CHECK_LACKS(printed.out, "problem");
}

TEST(mistyped_host_gets_a_suggestion)
{
	begin();
	CHECK_HAS(doctor("hots2", NULL), "did you mean host2?");
	CHECK_LACKS(doctor("nobody", NULL), "did you mean");
}

static bool
makes_pods(void)
{
	struct call call = {.path = "socket"};
	bool made;

	ATF_REQUIRE(call_connect(&call, CTLCLIENT_TIMEOUT_MS) != NULL);
	made = selftest_for_doctor(&call, &report, NULL, NULL) != NULL;
	ctlclient_close(call.link);
	return made;
}

TEST(doctor_makes_no_pods_if_they_could_do_harm)
{
	/* Each round but the first has one obstacle. */
	for (int i = 0; i <= 5; i++) {
		begin();
		SH("ip link add weave up address 8a:3e:00:00:00:0%d type bridge",
		    i == 1 ? 2 : 1);
		ADD(CTL_IPAM, ctl_ipam,
		    i == 2 ? CTL_IPAM_WAITING : CTL_IPAM_READY,
		    .subnet_addr = POD(0), .subnet_len = 12);
		ADD(CTL_RING_ENTRY, ctl_ring_entry, SAMPLE_NAME(1), POD(0), 256,
		    .free = i == 3 ? 31 : 200);
		if (i == 4)
			ADD(CTL_NETPOL, ctl_netpol, CTL_NETPOL_ENFORCED);
		if (i == 5)
			sample_finding(
			    &report, CAUSE_NOT_ATTACHED, true, "no room", "");
		ATF_CHECK_EQ_MSG(i == 0, makes_pods(), "round %d", i);
	}
}
