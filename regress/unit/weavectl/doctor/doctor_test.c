/*
 * Compares what "weavectl doctor" prints with regress/golden. The tests
 * make up the daemon's status and the results of the network probes.
 */
#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/golden.h"
#include "regress/lib/test.h"
#include "weavectl/doctor/doctor.h"

#define NAME1 UINT64_C(0x8a3e00000001)
#define NAME2 UINT64_C(0x8a3e00000002)
#define NAME3 UINT64_C(0x8a3e00000003)
#define NAME4 UINT64_C(0x8a3e00000004)

#define ADD(report, type, row) \
	ATF_REQUIRE(report_add((report), (type), &(row), sizeof(row)) == NULL)

static struct report report_of(const struct ctl_connection *);
static struct doctor find(const struct report *, const char *);
static void examine(const struct doctor *, const char *);
static struct ctl_connection established(void);
static struct ctl_connection failed(const char *);

/*
 * Makes a report with this host, a relaying peer and a relayed peer. If "row"
 * is not NULL, adds this connection.
 */
static struct report
report_of(const struct ctl_connection *row)
{
	const struct ctl_status status = {.protocol_min = 3,
	    .protocol_max = 3,
	    .peer_id = NAME1,
	    .port = 6783,
	    .encryption = 1,
	    .mtu = 1376,
	    .password_source = "/etc/weaved/password"};
	const struct ctl_peer self = {
	    .peer_id = NAME1, .nickname = "host1", .self = 1};
	const struct ctl_peer relay = {.peer_id = NAME2, .nickname = "host2"};
	const struct ctl_peer far = {.peer_id = NAME3, .nickname = "ho\033st3"};
	const struct ctl_peer_connection link = {.peer = NAME3,
	    .address = "192.168.77.13:6790",
	    .outbound = 1,
	    .established = 1};
	const struct ctl_target target = {"192.168.77.14:6783"};
	struct report report = {.now = 0};

	ADD(&report, CTL_STATUS, status);
	ADD(&report, CTL_PEER, self);
	ADD(&report, CTL_PEER, relay);
	ADD(&report, CTL_PEER_CONNECTION, link);
	ADD(&report, CTL_PEER, far);
	ADD(&report, CTL_TARGET, target);
	if (row != NULL)
		ADD(&report, CTL_CONNECTION, *row);
	return report;
}

static struct doctor
find(const struct report *report, const char *text)
{
	struct doctor doctor;

	ATF_REQUIRE_EQ(CAUSE_NONE, doctor_find(report, text, &doctor));
	return doctor;
}

static void
examine(const struct doctor *doctor, const char *name)
{
	struct doctor_checks checks;
	char file[64], *text;
	size_t len;
	FILE *out;

	doctor_examine(doctor, &checks);
	ATF_REQUIRE((out = open_memstream(&text, &len)) != NULL);
	doctor_text(&checks, out);
	fclose(out);
	snprintf(file, sizeof(file), "doctor-%s.txt", name);
	golden_check(file, text);
	free(text);
	ATF_REQUIRE((out = open_memstream(&text, &len)) != NULL);
	doctor_json(doctor, &checks, out);
	fclose(out);
	snprintf(file, sizeof(file), "doctor-%s.json", name);
	golden_check(file, text);
	free(text);
}

static struct ctl_connection
established(void)
{
	const struct ctl_connection row = {.state = CTL_ESTABLISHED,
	    .outbound = 1,
	    .encrypted = 1,
	    .has_peer = 1,
	    .address = "192.168.77.12:6783",
	    .peer = NAME2,
	    .nickname = "host2",
	    .overlay = "sleeve",
	    .mtu = 1414,
	    .version = 3,
	    .age = 3700,
	    .weaved = 1,
	    .has_key = 1,
	    .slot = CTL_SLOT_PRIMARY,
	    .packets_sent = 10,
	    .packets_received = 20,
	    .epoch = 30,
	    .key_age = 65,
	    .auth_age = 905,
	    .rekey_in = 55};

	return row;
}

static struct ctl_connection
failed(const char *cause)
{
	struct ctl_connection row = {.state = CTL_FAILED,
	    .outbound = 1,
	    .address = "192.168.77.14:6783",
	    .age = 125,
	    .retry_in = 40};

	snprintf(row.cause, sizeof(row.cause), "%s", cause);
	return row;
}

TEST(healthy_peer_has_no_problem)
{
	const struct ctl_connection row = established();
	struct report report = report_of(&row);
	struct doctor doctor = find(&report, "host2");

	doctor.probe.tried_icmp = true;
	doctor.probe.has_echo = true;
	doctor.probe.echo_us = 1234;
	doctor.probe.has_clock = true;
	doctor.probe.clock_offset = -3999;
	examine(&doctor, "well");
	report_free(&report);
}

/*
 * The peer is connected, but has every problem that a connected peer can have.
 * Each must be reported.
 */
TEST(every_problem_is_reported)
{
	struct ctl_connection row = established();
	struct report report;
	struct doctor doctor;

	row.mtu = 1214;
	row.key_age = 200;
	row.trusted = 1;
	row.slot = CTL_SLOT_SECONDARY;
	report = report_of(&row);
	doctor = find(&report, "192.168.77.12");
	doctor.probe.tried_icmp = true;
	doctor.probe.has_clock = true;
	doctor.probe.clock_offset = 3600000;
	examine(&doctor, "poorly");
	report_free(&report);
}

/*
 * The peer is an original Weave router. The connection to it was made two days
 * ago and still waits for UDP.
 */
TEST(pending_udp_is_reported)
{
	struct ctl_connection row = established();
	struct report report;
	struct doctor doctor;

	row.state = CTL_PENDING;
	row.version = 2;
	row.weaved = 0;
	row.rekey_in = CTL_NEVER;
	row.slot = CTL_SLOT_UNKNOWN;
	report = report_of(&row);
	doctor = find(&report, "8a:3e:00:00:00:02");
	doctor.probe.tried_icmp = true;
	examine(&doctor, "pending");
	report_free(&report);
}

TEST(refused_handshake_is_explained)
{
	const struct ctl_connection row =
	    failed("password mismatch (or another mesh name)");
	struct report report = report_of(&row);
	struct doctor doctor = find(&report, "192.168.77.14");

	doctor.probe.tried_ports = true;
	doctor.probe.has_header = true;
	sample_cause(&report, CAUSE_PASSWORD, row.cause);
	doctor.probe.version_min = 2;
	doctor.probe.version_max = 3;
	doctor.probe.path_mtu = 1500;
	examine(&doctor, "refused");
	report_free(&report);
}

TEST(unreachable_peer_is_explained)
{
	const struct ctl_connection row = failed("timeout");
	struct report report = report_of(&row);
	struct doctor doctor = find(&report, "192.168.77.14:6783");

	doctor.probe.tried_ports = true;
	doctor.probe.tcp_error = ETIMEDOUT;
	doctor.probe.udp_error = ECONNREFUSED;
	examine(&doctor, "unreachable");
	report_free(&report);
}

/* Returns a report in which the relay can read the third host's frames. */
static struct report
relayed_report(void)
{
	const struct ctl_path path = {.peer = NAME3,
	    .via = NAME2,
	    .kind = CTL_PATH_READABLE,
	    .cause = CAUSE_PATH_OLD,
	    .why = "the peer does not answer through the relay"};
	struct report report = report_of(NULL);

	ADD(&report, CTL_PATH, path);
	return report;
}

/*
 * The peer is not connected, nobody dials it, and its address is known from
 * gossip only.
 */
TEST(gossip_only_peer_is_explained)
{
	struct report report = relayed_report();
	struct doctor doctor = find(&report, "8a:3e:00:00:00:03");

	doctor.probe.tried_ports = true;
	doctor.probe.other_service = true;
	examine(&doctor, "relayed");
	report_free(&report);
}

/*
 * If the mesh has more hosts than connection-limit allows, it is no problem
 * that this host reaches a peer only through a relay.
 */
TEST(relay_at_limit_is_no_problem)
{
	const struct ctl_cause note = {.cause = CAUSE_RELAYED, .of = CTL_NOTE};
	struct report report = relayed_report();
	struct doctor doctor = find(&report, "8a:3e:00:00:00:03");

	ADD(&report, CTL_CAUSE, note);
	examine(&doctor, "crowded");
	report_free(&report);
}

/*
 * If an address has several failed connections, the latest cause is reported.
 */
TEST(latest_cause_is_reported)
{
	struct ctl_connection rows[] = {failed("closed by the peer"),
	    failed("password mismatch"), failed("connection limit reached")};
	struct report report = report_of(NULL);

	for (size_t i = 0; i < 3; i++) {
		rows[i].outbound = 0;
		snprintf(
		    rows[i].address, sizeof(rows[i].address), "192.168.77.15");
		rows[i].age = i == 1 ? 4 : 46;
		ADD(&report, CTL_CONNECTION, rows[i]);
	}
	ATF_CHECK_STREQ(
	    rows[1].cause, find(&report, "192.168.77.15").connection->cause);
	report_free(&report);
}

/*
 * The connection failed because no UDP heartbeat came, but now the peer's host
 * does not answer at all. So the report must not blame UDP.
 */
TEST(dead_host_is_not_blamed_on_udp)
{
	const struct ctl_connection row =
	    failed("timed out waiting for UDP heartbeat");
	struct report report = report_of(&row);
	struct doctor doctor = find(&report, "192.168.77.14");

	sample_cause(&report, CAUSE_OVERLAY, row.cause);
	doctor.probe.tried_icmp = true;
	doctor.probe.tried_ports = true;
	doctor.probe.tcp_error = ETIMEDOUT;
	examine(&doctor, "off");
	report_free(&report);
}

TEST(absent_host_is_evaluated_by_the_number_of_its_cause)
{
	const struct ctl_absent absent = {
	    NAME3 + 1, "192.168.77.20:6783", "any words"};
	const struct ctl_cause cause = {CAUSE_PASSWORD, CTL_ABSENT};
	struct report report = report_of(NULL);
	struct doctor_checks checks;
	struct doctor doctor;
	bool blames_password = false;

	ADD(&report, CTL_ABSENT, absent);
	ADD(&report, CTL_CAUSE, cause);
	doctor = find(&report, "192.168.77.20");
	doctor_examine(&doctor, &checks);
	for (size_t i = 0; i < checks.count; i++)
		if (strcmp(checks.list[i].name, "password") == 0)
			blames_password =
			    checks.list[i].verdict == DOCTOR_PROBLEM;
	ATF_CHECK(blames_password);
	report_free(&report);
}

/*
 * If two hosts have the same name, as after copying a machine, the advice says
 * how one of them gets a new name.
 */
TEST(duplicate_name_gets_advice)
{
	const struct ctl_connection row =
	    failed("peer names collision: the peer has our name");
	struct report report = report_of(&row);
	const struct doctor doctor = find(&report, "192.168.77.14");
	struct doctor_checks checks;

	sample_cause(&report, CAUSE_NAME_HELLO, row.cause);
	doctor_examine(&doctor, &checks);
	ATF_CHECK_STREQ("connection", checks.list[1].name);
	ATF_CHECK_STREQ(cause_format_advice(
			    CAUSE_NAME_TWICE, "", (char[CAUSE_TEXT_MAX]){0}),
	    checks.list[1].advice);
	report_free(&report);
}

/*
 * A host that went down is no longer in the topology. IPAM still knows its
 * nickname, and the failed connection still has its address.
 */
TEST(departed_host_is_found_by_nickname)
{
	const struct ctl_ipam_peer left = {
	    .peer = NAME4, .nickname = "host4", .addresses = 4096};
	struct ctl_connection row = failed("timeout");
	struct report report;
	struct doctor doctor;

	row.peer = NAME4;
	report = report_of(&row);
	ADD(&report, CTL_IPAM_PEER, left);
	ATF_CHECK_EQ(0xc0a84d0e,
	    ipaddr_ipv4(find(&report, "8a:3e:00:00:00:04").at.addr));
	doctor = find(&report, "host4");
	doctor.probe.tried_ports = true;
	doctor.probe.tcp_error = ETIMEDOUT;
	examine(&doctor, "gone");
	report_free(&report);
}

/*
 * Pods that Weave Net attached without its fast path have an MTU that no path
 * allows. That works, so it is no problem.
 */
TEST(huge_mtu_of_weave_net_is_ok)
{
	const struct ctl_connection row = established();
	struct report report = report_of(&row);
	struct doctor_checks checks;
	struct doctor doctor;

	report.status.mtu = 65535;
	doctor = find(&report, "host2");
	doctor_examine(&doctor, &checks);
	ATF_CHECK_STREQ("mtu", checks.list[7].name);
	ATF_CHECK_EQ(DOCTOR_OK, checks.list[7].verdict);
	ATF_CHECK(strstr(checks.list[7].text, "65535") != NULL);
	report_free(&report);
}

/* With IPv6 in pods, the daemon refuses an MTU below 1280. */
TEST(advised_mtu_is_1280_with_ipv6)
{
	const struct ip6map ip6map = {.prefix.family = AF_INET6};
	struct ctl_connection row = established();
	struct doctor_checks checks;
	struct report report;
	struct doctor doctor;

	row.mtu = 1174;
	report = report_of(&row);
	ADD(&report, CTL_IP6MAP, ip6map);
	doctor = find(&report, "host2");
	doctor_examine(&doctor, &checks);
	ATF_CHECK(strstr(checks.list[7].advice, "set mtu: 1280") != NULL);
	report.status.mtu = 1280;
	doctor_examine(&doctor, &checks);
	ATF_CHECK_EQ(DOCTOR_OK, checks.list[7].verdict);
	report_free(&report);
}

TEST(discovery_is_advised_only_if_off)
{
	const struct ctl_path path = {.peer = NAME3,
	    .via = NAME2,
	    .kind = CTL_PATH_SEALED,
	    .cause = CAUSE_PATH_OFF_HERE};
	struct report report = report_of(NULL);
	struct doctor_checks checks;
	struct doctor doctor;

	ADD(&report, CTL_PATH, path);
	doctor = find(&report, "8a:3e:00:00:00:03");
	for (uint8_t on = 0; on < 2; on++) {
		report.status.discovery = on;
		doctor_examine(&doctor, &checks);
		ATF_CHECK_EQ(DOCTOR_NOTE, checks.list[8].verdict);
		ATF_CHECK_EQ(
		    on, strstr(checks.list[8].advice, "set discovery") == NULL);
	}
	report_free(&report);
}

/*
 * A failed connection to an idle peer is no problem, even if the operator has
 * asked for it, unless it has failed for another reason than the network.
 */
TEST(unreachable_idle_peer_is_no_problem)
{
	const struct ctl_path path = {.peer = NAME3,
	    .via = NAME2,
	    .kind = CTL_PATH_READABLE,
	    .cause = CAUSE_PATH_UNUSED};

	for (int i = 0; i < 3; i++) {
		const struct ctl_cause why = {
		    .cause = i == 2 ? CAUSE_PASSWORD : CAUSE_DIAL,
		    .of = CTL_CONNECTION};
		struct ctl_connection row = failed("refused");
		struct doctor_checks checks;
		struct report report;
		struct doctor doctor;

		strlcpy(row.address, "192.168.77.13:6790", sizeof(row.address));
		row.targeted = i == 1;
		report = report_of(&row);
		ADD(&report, CTL_CAUSE, why);
		ADD(&report, CTL_PATH, path);
		doctor = find(&report, "8a:3e:00:00:00:03");
		doctor_examine(&doctor, &checks);
		ATF_CHECK_EQ_MSG(
		    i == 2, doctor_has_problem(&checks), "case %d", i);
		report_free(&report);
	}
}

/* An invalid port makes the whole address invalid. */
TEST(bad_port_invalidates_address)
{
	struct report report = report_of(NULL);

	ATF_CHECK_EQ(
	    0, ipaddr_ipv4(find(&report, "192.168.77.14:99999").at.addr));
	ATF_CHECK_EQ(7000, find(&report, "192.168.77.14:7000").at.port);
	report_free(&report);
}

/*
 * An argument is refused if it is neither a peer nor an address, if it is this
 * host itself, or if it is a nickname that two peers have.
 */
TEST(unknown_or_ambiguous_peer_is_refused)
{
	const struct ctl_peer other = {
	    .peer_id = NAME3 + 1, .nickname = "host2"};
	struct report report = report_of(NULL);
	struct doctor doctor = find(&report, "8a:3e:00:00:00:99");

	examine(&doctor, "nobody");
	ATF_CHECK_EQ(CAUSE_THIS_HOST, doctor_find(&report, "host1", &doctor));
	ADD(&report, CTL_PEER, other);
	ATF_CHECK_EQ(
	    CAUSE_SHARED_NICKNAME, doctor_find(&report, "host2", &doctor));
	report_free(&report);
}

/* Expects "part" in what doctor prints about the peer. */
static void
expect_text(const struct doctor *doctor, const char *part)
{
	struct doctor_checks checks;
	char *text;
	size_t len;
	FILE *out;

	doctor_examine(doctor, &checks);
	ATF_REQUIRE((out = open_memstream(&text, &len)) != NULL);
	doctor_text(&checks, out);
	fclose(out);
	ATF_CHECK_MSG(strstr(text, part) != NULL, "%s", text);
	free(text);
}

TEST(host_that_misses_most_owners_may_itself_be_cut_off)
{
	struct report report = report_of(NULL);
	struct doctor doctor;

	/* Three hosts are in the mesh, and the first owner is one of them. */
	for (uint64_t peer = NAME3; peer <= NAME4 + 2; peer++) {
		const struct ctl_ipam_peer owner = {
		    peer, "owner", 16, .reachable = peer == NAME3};

		ADD(&report, CTL_IPAM_PEER, owner);
		if (peer == NAME3)
			continue;
		doctor = find(&report, "8a:3e:00:00:00:04");
		expect_text(&doctor,
		    peer == NAME4 + 2 ? "or this host is cut off from it"
				      : "if it will never return");
	}
	report_free(&report);
}

TEST(direct_path_does_not_replace_the_connection_to_a_target)
{
	const struct ctl_path path = {.peer = NAME3, .kind = CTL_PATH_DIRECT};
	struct report report = report_of(NULL);
	struct doctor_checks checks;
	struct doctor doctor;

	ADD(&report, CTL_PATH, path);
	doctor = find(&report, "8a:3e:00:00:00:03");
	expect_text(&doctor, "none is needed");
	doctor.target = true;
	doctor_examine(&doctor, &checks);
	for (size_t i = 0; i < checks.count; i++)
		ATF_CHECK(
		    strstr(checks.list[i].text, "none is needed") == NULL);
	report_free(&report);
}
