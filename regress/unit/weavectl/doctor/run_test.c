/* How "weavectl doctor TARGET" chooses and prints its lines; sends nothing. */
#include <netdb.h>

#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/call.h"
#include "weavectl/doctor/doctor.h"

#define ADD(type, name, ...) \
	sample_add(          \
	    &report, (type), &(struct name){__VA_ARGS__}, sizeof(struct name))
#define AT2 "192.0.2.2:6783"

static struct report report;
static struct doctor_probe probed;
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

FAKE(bool, doctor_trace, struct call *call, const struct report *rows,
    const char *text, struct doctor_checks *checks, struct endpoint *at)
{
	if (strcmp(text, "pod") != 0)
		return false;
	doctor_set_result(doctor_add(checks, "answer"), DOCTOR_OK, "traced");
	return true;
}

FAKE(void, doctor_trace_from, struct call *call, const struct report *rows,
    char *const *texts, struct doctor_checks *checks, struct endpoint *at)
{
	*doctor_add(checks, "") = (struct doctor_check){
	    "keys", DOCTOR_OK, "new, epoch 3, good", .heading = "client:"};
}

FAKE(void, doctor_group_policies, struct call *call, const struct report *rows,
    struct endpoint to, struct doctor_checks *checks)
{
	doctor_set_result(doctor_add(checks, "policy"), DOCTOR_PROBLEM, "no");
	doctor_set_result(doctor_add(checks, "dns"), DOCTOR_UNKNOWN, "maybe");
}

FAKE(void, doctor_probe, struct endpoint at, bool ports,
    struct doctor_probe *probe)
{
	*probe = probed;
}

FAKE(void, doctor_find_route, struct doctor *doctor)
{
}

FAKE(bool, doctor_range_is_free, const struct report *rows, char *error,
    size_t size)
{
	return true;
}

static void
begin(void)
{
	report_free(&report);
	report = (struct report){0};
	probed = (struct doctor_probe){0};
	ADD(CTL_STATUS, ctl_status, .name = SAMPLE_NAME(1), .port = 6783,
	    .tap = "tap", .encryption = 1, .mtu = 1376);
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(1), "host1", .self = 1);
	ADD(CTL_PEER, ctl_peer, SAMPLE_NAME(2), "host2");
}

static const char *
doctor(const char *first, const char *second)
{
	const char *arguments[] = {first, second, NULL};
	struct call call = {
	    .arguments = (char **)(uintptr_t)arguments, .json = json};

	capture_begin();
	capture_end(doctor_run(&call, &report));
	return printed.out;
}

TEST(only_a_terminal_gets_headings_and_colours)
{
	begin();
	CHECK_TEXT("ok       answer     traced\n", doctor("pod", NULL));
	CHECK_HAS(doctor("web", "db"), "new, epoch 3, good\nproblem  policy");
	CHECK_LACKS(printed.out, "client:");
	terminal = true;
	unsetenv("NO_COLOR");
	setenv("TERM", "xterm", 1);
	CHECK_HAS(doctor("web", "db"), "client:\n\033[32mok");
	CHECK_HAS(printed.out, "new, good\n\033[31mproblem");
	CHECK_HAS(printed.out, "\033[33munknown");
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
	const struct doctor_probe kept = probed;

	begin();
	probed = kept;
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
	probed.no_cap_net_raw = true;
	probed.overlay_route = ipnet_from_ipv4(0xc0000200, 24);
	examine((struct ctl_connection){CTL_FAILED}, CAUSE_DIAL, CTL_PATH_NONE);
	CHECK_HAS(printed.out, "needs CAP_NET_RAW");
	CHECK_HAS(printed.out, "through the overlay itself");
}

TEST(hosts_without_a_common_family_need_no_connection)
{
	static const char *const own[] = {"[2001:db8::3]:6783", "192.0.2.3:1"};

	for (size_t i = 0; i < NROWS(own); i++) {
		struct ctl_connection row = {
		    .has_peer = 1, .peer = SAMPLE_NAME(3)};

		begin();
		strlcpy(row.address, own[i], sizeof(row.address));
		sample_add(&report, CTL_CONNECTION, &row, sizeof(row));
		ADD(CTL_PEER_CONNECTION, ctl_peer_connection, SAMPLE_NAME(2),
		    .address = AT2);
		ADD(CTL_PATH, ctl_path, SAMPLE_NAME(2), SAMPLE_NAME(3),
		    .kind = CTL_PATH_READABLE);
		probed.tried_ports = true;
		probed.tcp_error = ENETUNREACH;
		doctor("host2", NULL);
		CHECK_HAS_IF(i == 0, printed.out, "no common address family;");
		CHECK_HAS_IF(i == 0, printed.out, "ok       path ");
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
