/*
 * When doctor makes temporary pods, and how a test with them begins and ends.
 * The played fork(2) runs the child to its end, and then the parent.
 */
#include <sys/mman.h>
#include <sys/wait.h>

#include <fcntl.h>
#include <jansson.h>
#include <setjmp.h>
#include <signal.h>
#include <unistd.h>

#include "common/ctl_policy.h"
#include "common/output/findings.h"
#include "regress/lib/fakes/status_rows.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/command.h"
#include "weavectl/doctor/selftest.h"

#define POD(n) (0x0a200000u + (n))
#define CHILD 4242

static struct played {
	struct ctl_status status;
	struct ctl_ipam ipam; /* no row if the subnet's length is 0 */
	struct ctl_ring_entry range;
	struct ip6map ip6map;
	uint32_t extra_row; /* CTL_NETPOL, CTL_RANGES, or 0 */
	uint32_t version;
	uint64_t bridge_mac;
	const char *settings;
	struct finding finding; /* none if its number is 0 */
	bool json;
	int signal; /* what sigwait(3) returns next */
	int child_status;
	bool in_child, reaped;
	struct report *child_report; /* which the child leaves to its exit */
} played;
static jmp_buf child_exit;
static struct call call;

int __real_open(const char *, int, ...);
void *__real_mmap(void *, size_t, int, int, int, off_t);

FAKE(int, open, const char *path, int flags, mode_t mode)
{
	if (strncmp(path, "/proc/", 6) != 0)
		return __real_open(path, flags, mode);
	return step_fails("open ns") ? -1 : 100;
}

FAKE(void *, mmap, void *at, size_t len, int prot, int flags, int fd,
    off_t offset)
{
	return fd == -1 && step_fails("mmap")
	    ? MAP_FAILED
	    : __real_mmap(at, len, prot, flags, fd, offset);
}

FAKE(int, unshare, int flags)
{
	return step_fails("unshare") ? -1 : 0;
}

FAKE(void, netlink_leave, int ns)
{
}

FAKE(struct netlink *, netlink_open, int ns)
{
	return step_fails("netlink") ? NULL : (struct netlink *)&played;
}

FAKE(void, netlink_close, struct netlink *netlink)
{
}

FAKE(int, netlink_get_link, struct netlink *netlink, const char *name,
    struct netlink_link *link)
{
	peername_put(played.bridge_mac, link->mac);
	return step_fails("bridge") ? -1 : 0;
}

FAKE(pid_t, fork, void)
{
	if (step_fails("fork"))
		return -1;
	return played.in_child ? 0 : CHILD;
}

FAKE(int, prctl, int option)
{
	return 0;
}

FAKE(void, _exit, int status)
{
	if (played.child_report != NULL)
		report_free(played.child_report);
	played.child_report = NULL;
	longjmp(child_exit, 1 + status);
}

FAKE(pid_t, waitpid, pid_t pid, int *status, int options)
{
	*status = played.child_status;
	return played.reaped ? pid : 0;
}

FAKE(int, sigwait, const sigset_t *set, int *signo)
{
	*signo = played.signal;
	played.reaped = played.signal == SIGCHLD;
	played.signal = SIGCHLD;
	return 0;
}

FAKE(int, kill, pid_t pid, int signo)
{
	ATF_CHECK_EQ(CHILD, pid);
	step_fails("kill");
	played.child_status = signo;
	return 0;
}

FAKE(unsigned, sleep, unsigned seconds)
{
	return step_fails("sleep");
}

FAKE(uint32_t, arc4random, void)
{
	return 0x07000008;
}

FAKE(uint32_t, arc4random_uniform, uint32_t limit)
{
	return 0;
}

static void
send_rows(ctlclient_row row, void *arg)
{
	static const union {
		struct ctl_netpol netpol;
		struct ctl_ranges ranges;
	} extra;
	const struct ctl_path path = {SAMPLE_NAME(2)};
	const struct ctl_connection connections[] = {
	    {.has_peer = 1, .address = "192.0.2.2:40000"},
	    {CTL_FAILED, .address = "192.0.2.3:6783"}};

	row(arg, CTL_STATUS, &played.status, sizeof(played.status));
	if (played.ipam.subnet_len != 0)
		row(arg, CTL_IPAM, &played.ipam, sizeof(played.ipam));
	row(arg, CTL_RING_ENTRY, &played.range, sizeof(played.range));
	row(arg, CTL_IP6MAP, &played.ip6map, sizeof(played.ip6map));
	row(arg, CTL_PATH, &path, sizeof(path));
	for (size_t i = 0; i < NROWS(connections); i++)
		row(arg, CTL_CONNECTION, &connections[i], sizeof(*connections));
	if (played.extra_row != 0)
		row(arg, played.extra_row, &extra, sizeof(extra));
}

FAKE(struct ctlclient *, ctlclient_open, const char *path, const char *software,
    int timeout_ms, char *error)
{
	return step_result(step_fails("connect"), error) == -1
	    ? NULL
	    : (struct ctlclient *)&played;
}

FAKE(int, ctlclient_query, struct ctlclient *client, uint32_t type,
    const void *data, size_t len, ctlclient_row row, void *arg, char *error)
{
	if (type != CTL_SHOW)
		return 0;
	if (step_fails("show"))
		return step_result(true, error);
	send_rows(row, arg);
	return 0;
}

FAKE(uint32_t, ctlclient_version, const struct ctlclient *client)
{
	ATF_REQUIRE(client != NULL);
	return played.version;
}

FAKE(void, ctlclient_close, struct ctlclient *client)
{
}

FAKE(json_t *, settings_json, struct call *asking)
{
	return settings_parse(played.settings);
}

FAKE(size_t, findings_list, const struct report *report, findings_take *take,
    void *arg)
{
	if (played.in_child && report->now != 0)
		played.child_report = (struct report *)(uintptr_t)report;
	if (played.finding.number != CAUSE_NONE)
		take(arg, &played.finding);
	return 0;
}

FAKE(int, pods_check_root, char *error)
{
	return step_result(step_fails("root"), error);
}

FAKE(int, pods_attach, struct ctlclient *client, char *const *arguments,
    bool json, FILE *out, char *error)
{
	char words[128] = "";

	for (; arguments[1] != NULL; arguments++) {
		strlcat(words, " ", sizeof(words));
		strlcat(words, *arguments, sizeof(words));
	}
	fputs("10.32.0.9/12 fd00::9/64\n", out);
	return step_result(step_fails("attach%s", words), error);
}

FAKE(int, pods_detach, struct ctlclient *client, char *const *arguments,
    bool json, FILE *out, char *error)
{
	return step_result(step_fails("detach"), error);
}

FAKE(bool, selftest_local, struct selftest *test, size_t addr_index)
{
	return selftest_report(test,
	    &(struct doctor_check){"neighbour",
		step_fails("local") ? DOCTOR_PROBLEM : DOCTOR_OK, "tried"});
}

FAKE(void, selftest_hosts, struct selftest *test, size_t addr_index)
{
	step_fails("hosts");
	selftest_report(test, &(struct doctor_check){"silent"});
}

FAKE(void, selftest_visit, struct selftest *test)
{
	step_fails("visit");
}

/* A host that is alone, and owns 10.32.0.0/24. */
static void
begin(void)
{
	played = (struct played){{.name = SAMPLE_NAME(1), .peers = 1},
	    {CTL_IPAM_READY, .subnet_addr = POD(0), .subnet_len = 12},
	    {SAMPLE_NAME(1), POD(0), 256, .free = 200}, .version = CTL_VERSION,
	    .bridge_mac = SAMPLE_NAME(1), .settings = "ipalloc-init: consensus",
	    .signal = SIGCHLD};
	steps_begin(NULL, 0);
}

/* Runs "weavectl test", as the child or the parent. */
static int
run_test(bool in_child)
{
	static int result;

	played.in_child = in_child;
	call = (struct call){.path = "socket", .json = played.json};
	capture_begin();
	switch (setjmp(child_exit)) {
	case 0:
		result = selftest_run(&call);
		break;
	case 1 + EXIT_DONE:
		result = EXIT_DONE;
		break;
	default:
		result = EXIT_FAILED;
	}
	return capture_end(result);
}

static void
visitor(void *arg, int host_ns, struct doctor_check *check)
{
}

/* Returns the lines that doctor gets as the parent, and NULL as the child. */
static const struct doctor_checks *
run_for_doctor(bool in_child, selftest_visitor *visit)
{
	static const struct doctor_checks *checks;
	static struct report report;

	report_free(&report);
	report = (struct report){0};
	send_rows(report_add, &report);
	played.in_child = in_child;
	call = (struct call){.path = "socket", .link = (void *)&played};
	checks = NULL;
	capture_begin();
	if (setjmp(child_exit) == 0)
		checks = selftest_for_doctor(&call, &report, visit, NULL);
	capture_end(0);
	return checks;
}

TEST(parent_fails_at_the_first_failed_step)
{
	for (unsigned n = 1; n == 1 || failed_at(""); n++) {
		int result;

		begin();
		steps_begin("", n);
		result = run_test(false);
		ATF_CHECK_EQ_MSG(
		    failed_at("") ? EXIT_FAILED : EXIT_DONE, result, "%u", n);
		ATF_CHECK_EQ(failed_at(""), occurrences(printed.err, "\n"));
		CHECK_TEXT("", steps.later);
	}
	CHECK_HAS(steps.list, "fork;connect;detach;detach;");
	begin();
	played.version = CTL_VERSION_SETTINGS - 1;
	ATF_CHECK_EQ(EXIT_FAILED, run_test(false));
	CHECK_HAS(printed.err, "too old");
}

TEST(signal_kills_the_child_and_the_pods_are_detached)
{
	begin();
	played.signal = SIGINT;
	ATF_CHECK_EQ(EXIT_FAILED, run_test(false));
	CHECK_HAS(steps.list, "fork;kill;connect;detach;detach;");
}

TEST(child_goes_on_only_while_that_makes_sense)
{
	static const char *const rows[][3] = {{"show", "", ""},
	    {"attach", "", "cannot attach a pod: attach"},
	    {"local", "", "problem  neighbour"},
	    {"detach", "hosts;hosts;", "ok       neighbour"}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin();
		steps_begin(rows[i][0], 1);
		ATF_CHECK_EQ(EXIT_FAILED, run_test(true));
		CHECK_TEXT(rows[i][1], steps.later);
		CHECK_HAS(printed.out, rows[i][2]);
	}
	begin();
	ATF_CHECK_EQ(EXIT_DONE, run_test(true));
	CHECK_HAS(steps.list,
	    "show;attach net:default;attach net:default;local;local;detach;");
	CHECK_HAS(printed.out, "the address 10.32.0.9/12 fd00::9/64\n");
	CHECK_LACKS(printed.out, "silent");

	for (int fails = 0; fails < 2; fails++) {
		json_t *root;

		begin();
		played.json = true;
		steps_begin(fails ? "local" : NULL, 0);
		run_test(true);
		root = json_loads(printed.out, 0, NULL);
		ATF_REQUIRE(root != NULL);
		CHECK_TEXT(fails ? "problem" : "ok",
		    json_string_value(json_object_get(root, "Result")));
		ATF_CHECK_EQ(fails ? 2 : 3,
		    json_array_size(json_object_get(root, "Checks")));
		json_decref(root);
	}
}

TEST(child_waits_a_while_for_connections_and_names_the_second_pod)
{
	static const enum ctl_connection_state states[] = {
	    CTL_CONNECTING, CTL_PENDING, CTL_FAILED};

	for (size_t i = 0; i < NROWS(states); i++) {
		begin();
		played.status.connections[states[i]] = 1;
		played.settings = i == 0 ? "dns: 0.0.0.0:53" : "dns: no";
		ATF_CHECK_EQ(EXIT_DONE, run_test(true));
		CHECK_HAS_IF(states[i] != CTL_FAILED, steps.list, "sleep");
		CHECK_HAS_IF(i == 0, steps.list,
		    "attach net:default;attach --name " SELFTEST_NAME);
	}
}

TEST(test_does_not_make_a_lone_host_the_owner_of_the_range)
{
	/* Each round after the second has one reason to use IPAM. */
	for (unsigned i = 0; i < 8; i++) {
		begin();
		played.ipam.subnet_len = i == 0 ? 0 : 12;
		played.ipam.state = CTL_IPAM_IDLE;
		played.status.peers += i == 2;
		played.status.targets = i == 3;
		played.extra_row = i == 4 ? CTL_RANGES : 0;
		played.ip6map.only = i == 5;
		if (i > 5)
			played.settings =
			    i == 6 ? "" : "ipalloc-init: observer";
		ATF_CHECK_EQ(EXIT_DONE, run_test(true));
		CHECK_HAS_IF(i < 2, steps.list,
		    "attach 198.19.7.9/30;attach 198.19.7.10/30;");
		CHECK_HAS_IF(i == 0, printed.out, "no ipalloc-range");
		CHECK_HAS_IF(i == 1, printed.out, "not joined a mesh");
	}
}

TEST(only_a_missing_host_fails_the_test)
{
	static const struct {
		bool missing;
		enum cause cause;
		struct ctl_connection row;
	} rows[] = {{true, CAUSE_OWNERS_GONE}, {true, CAUSE_PODS_UNREACHABLE},
	    {false, CAUSE_NOT_ESTABLISHED},
	    {false, CAUSE_PATH_LOSES, {.address = "192.0.2.3:6783"}},
	    {true, CAUSE_NOT_ESTABLISHED, {.address = "192.0.2.3:6783"}},
	    {true, CAUSE_NOT_ESTABLISHED, {.address = "name"}},
	    {false, CAUSE_NOT_ESTABLISHED, {.address = "192.0.2.2:6783"}},
	    {false, CAUSE_NOT_ESTABLISHED,
		{.address = "192.0.2.3:6783", .peer = SAMPLE_NAME(2)}},
	    {true, CAUSE_NOT_ESTABLISHED,
		{.address = "192.0.2.2:6783", .peer = SAMPLE_NAME(3)}}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin();
		played.finding = (struct finding){rows[i].cause, true, "host",
		    rows[i].row.address[0] != '\0' ? &rows[i].row : NULL,
		    "wrong", "mend it"};
		ATF_CHECK_EQ_MSG(rows[i].missing ? EXIT_FAILED : EXIT_DONE,
		    run_test(true), "%zu", i);
		CHECK_HAS(printed.out, rows[i].row.address);
		CHECK_HAS(printed.out, "wrong; mend it\n");
	}
	played.finding.advice = "weavectl test shows more";
	run_test(true);
	CHECK_HAS(printed.out, ": wrong\n");
	played.finding.warning = false;
	ATF_CHECK_EQ(EXIT_DONE, run_test(true));
	CHECK_LACKS(printed.out, "wrong");
}

static void
check_attempt(bool wanted)
{
	ATF_CHECK(run_for_doctor(false, NULL) == NULL);
	CHECK_HAS_IF(wanted, steps.list, "detach");
	begin();
}

TEST(doctor_makes_no_pods_if_they_could_do_harm)
{
	static const char *const failing[] = {
	    "netlink", "bridge", "mmap", "unshare"};
	static const struct ctl_ring_entry small[] = {
	    {SAMPLE_NAME(2), POD(0), 256, .free = 200},
	    {SAMPLE_NAME(1), POD(0), 256, .free = 31},
	    {SAMPLE_NAME(1), POD(0) - 240, 256, .free = 200}};
	static const struct ctl_connection row;

	begin();
	check_attempt(true);
	for (size_t i = 0; i < NROWS(failing); i++) {
		steps_begin(failing[i], 0);
		check_attempt(false);
	}
	for (size_t i = 0; i < NROWS(small); i++) {
		played.range = small[i];
		check_attempt(false);
	}
	played.bridge_mac = SAMPLE_NAME(2);
	check_attempt(false);
	played.ipam.subnet_len = 0;
	check_attempt(false);
	played.ipam.state = CTL_IPAM_WAITING;
	check_attempt(false);
	played.extra_row = CTL_NETPOL;
	check_attempt(false);
	played.version = CTL_VERSION_SETTINGS - 1;
	check_attempt(false);
	played.finding = (struct finding){CAUSE_NOT_ATTACHED, true};
	check_attempt(false);
	played.finding = (struct finding){CAUSE_NOT_ATTACHED, false};
	check_attempt(true);
	played.finding = (struct finding){CAUSE_PATH_LOSES, true};
	check_attempt(true);
	played.finding =
	    (struct finding){CAUSE_NOT_ESTABLISHED, true, .row = &row};
	check_attempt(true);
}

TEST(doctor_takes_high_addresses_and_learns_of_a_crash)
{
	const struct doctor_checks *checks;

	begin();
	steps_begin("local", 0);
	run_for_doctor(true, NULL);
	CHECK_HAS(steps.list, "attach 10.32.0.254/12;attach 10.32.0.255/12;");
	CHECK_TEXT("", steps.later);
	ATF_CHECK_EQ(1, occurrences(steps.list, "local"));
	CHECK_TEXT("", printed.out);
	steps_begin(NULL, 0);
	run_for_doctor(true, visitor);
	CHECK_HAS(steps.list, "attach --no-guard 10.32.0.255/12;visit;");
	steps_begin("attach", 2);
	run_for_doctor(true, visitor);
	CHECK_TEXT("", steps.later);

	played.child_status = SIGSEGV;
	checks = run_for_doctor(false, NULL);
	ATF_REQUIRE(checks != NULL && checks->count == 1);
	CHECK_HAS(checks->list[0].text, "did not finish");
}
