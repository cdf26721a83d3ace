/* "weavectl pod attach" and "pod detach", with a played IPAM and kernel. */
#include <sys/file.h>
#include <sys/stat.h>

#include <fcntl.h>
#include <unistd.h>

#include "common/client/ctlip.h"
#include "common/podid.h"
#include "regress/lib/causes.h"
#include "regress/lib/fakes/faked_steps.h"
#include "weavectl/names.h"
#include "weavectl/pods.h"

#define POD(n) (0x0a200000u + (n))
#define ATTACH(...) run(pods_attach, (const char *[]){__VA_ARGS__, NULL})
#define DETACH(...) run(pods_detach, (const char *[]){__VA_ARGS__, NULL})

static struct {
	struct ctlip_status status;
	struct ctl_address assigned[8]; /* a free row has no id */
	struct pod_row inside, other; /* our pod's link, and another pod's */
	bool attached, by_weave_net, json;
	struct pod made; /* the last argument of pod_attach() */
	int host_lock;
} host;
static char error[CTLCLIENT_ERROR_MAX], id[CTL_IP_ID_MAX];

int __real_open(const char *, int, ...);

static const char *
text_of(const struct ipnet *net)
{
	static char text[IPNET_STRLEN];

	return ipnet_format(net, text);
}

static void
assign(const char *owner, uint32_t addr, uint8_t len)
{
	struct ctl_address *row = host.assigned;

	while (row->id[0] != '\0' && row->addr != addr)
		row++;
	*row = (struct ctl_address){.addr = addr, .len = len};
	strlcpy(row->id, owner, sizeof(row->id));
}

static unsigned
count_assigned(const char *owner)
{
	unsigned n = 0;

	for (size_t i = 0; i < NROWS(host.assigned); i++)
		n += strcmp(host.assigned[i].id, owner) == 0;
	return n;
}

/* The boot id and the host's namespace are files of the working directory. */
FAKE(int, open, const char *path, int flags, mode_t mode)
{
	if (strncmp(path, "/proc/", 6) != 0)
		return __real_open(path, flags, mode);
	if (strstr(path, "boot_id") != NULL)
		return __real_open("boot_id", flags);
	host.host_lock =
	    step_fails("open host") ? -1 : __real_open("boot_id", flags);
	return host.host_lock;
}

FAKE(int, flock, int fd, int how)
{
	ATF_REQUIRE(fd != -1);
	if (fd != host.host_lock)
		return step_fails("lock pod") ? -1 : 0;
	return step_fails(how & LOCK_EX ? "lock host" : "share host") ? -1 : 0;
}

FAKE(int, usleep, useconds_t us)
{
	return 0;
}

FAKE(int, pods_check_root, char *why)
{
	return step_result(step_fails("root"), why);
}

FAKE(long, docker_container_pid, const char *container)
{
	return step_fails("docker") || strcmp(container, "web") != 0 ? 0 : 42;
}

FAKE(int, pod_open_ns, const char *text, char *why)
{
	if (step_result(step_fails("open %s", text), why) == -1 ||
	    (strstr(text, "blue") == NULL && strcmp(text, "42") != 0))
		return -1;
	return __real_open("ns", O_RDONLY);
}

FAKE(bool, pod_is_own_ns, int ns)
{
	return step_fails("compare");
}

FAKE(uint32_t, pod_choose_mtu, const char *bridge, uint32_t mtu)
{
	return mtu;
}

FAKE(bool, pod_attached, const char *pod, int ns, const char *ifname)
{
	return host.attached;
}

FAKE(int, pod_adopt, const struct pod *pod, char *why)
{
	if (step_fails("adopt"))
		return step_result(true, why);
	host.attached |= host.by_weave_net;
	return host.by_weave_net;
}

FAKE(int, pod_list, const char *bridge,
    void (*found)(void *, const struct pod_row *), void *arg, char *why)
{
	if (step_fails("pods"))
		return step_result(true, why);
	found(arg, &host.other);
	if (host.attached)
		found(arg, &host.inside);
	return 0;
}

FAKE(int, pod_attach, const struct pod *pod, struct pod_links *links, char *why)
{
	host.made = *pod;
	return step_result(step_fails("attach %zu", pod->naddresses), why);
}

FAKE(int, pod_detach, const char *pod, int ns, const char *ifname, char *why)
{
	return step_result(step_fails("detach"), why);
}

FAKE(int, pod_change_address, const struct pod *pod,
    const struct ipnet *address, bool add, char *why)
{
	return step_result(
	    step_fails("%s %s", add ? "add" : "remove", text_of(address)), why);
}

FAKE(bool, acd_detect_conflict, const struct ctl_status *status, uint32_t addr,
    char *why, size_t size)
{
	return step_result(step_fails("arp"), why) == -1;
}

FAKE(int, ctlip_status, struct ctlclient *client, struct ctlip_status *status,
    char *why)
{
	*status = host.status;
	return step_result(step_fails("status"), why);
}

FAKE(int, ctlip_list, struct ctlclient *client,
    void (*found)(void *, const struct ctl_address *), void *arg, char *why)
{
	/* An answer can fail after its rows. */
	for (size_t i = 0; i < NROWS(host.assigned); i++)
		if (host.assigned[i].id[0] != '\0')
			found(arg, &host.assigned[i]);
	return step_result(step_fails("list"), why);
}

FAKE(int, ctlip_allocate, struct ctlclient *client, const char *owner,
    enum ctl_ip_port port, struct subnet subnet, struct ipnet *address,
    char *why)
{
	if (step_fails("allocate"))
		return step_result(true, why);
	*address = subnet.len == 0
	    ? ipnet_from_ipv4(POD(9), 12)
	    : ipnet_from_ipv4(subnet.addr + 9, subnet.len);
	assign(owner, ipnet_ipv4(address), address->len);
	return 0;
}

FAKE(int, ctlip_claim, struct ctlclient *client, const char *owner,
    enum ctl_ip_port port, const struct ipnet *address, bool running, char *why)
{
	if (step_fails("claim %s", text_of(address)))
		return step_result(true, why);
	assign(owner, ipnet_ipv4(address), address->len);
	return 0;
}

FAKE(int, ctlip_release, struct ctlclient *client, const char *owner,
    uint32_t addr, char *why)
{
	if (step_fails("release %s %u", strcmp(owner, id) == 0 ? "ours" : owner,
		addr & 0xff))
		return step_result(true, why);
	for (size_t i = 0; i < NROWS(host.assigned); i++)
		if (strcmp(host.assigned[i].id, owner) == 0 &&
		    (addr == 0 || addr == host.assigned[i].addr))
			host.assigned[i].id[0] = '\0';
	return 0;
}

FAKE(int, ctlip_set_open, struct ctlclient *client, uint32_t addr, bool open,
    char *why)
{
	return step_result(step_fails("unblock"), why);
}

FAKE(void, ctlip_report_attach, struct ctlclient *client,
    const struct ctlip_status *status, const char *why)
{
	strlcat(steps.list, why == NULL ? "worked;" : "failed;",
	    sizeof(steps.list));
}

FAKE(int, names_prepare, struct ctlclient *client, const char *name,
    struct ctl_name *request, char *why)
{
	return step_result(step_fails("prepare %s", name), why);
}

FAKE(int, names_query, struct ctlclient *client, uint32_t type,
    const struct ctl_name *request, struct report *report, char *why)
{
	return step_result(step_fails("name %u", request->addr & 0xff), why);
}

/* A host with IPAM, and the namespace "blue", which is not attached. */
static void
begin(void)
{
	struct stat st;

	atf_utils_create_file("boot_id", "0123456789");
	atf_utils_create_file("ns", "%s", "");
	ATF_REQUIRE_EQ(0, stat("ns", &st));
	snprintf(
	    id, sizeof(id), PODID_NETNS "%ju@01234567", (uintmax_t)st.st_ino);
	memset(&host, 0, sizeof(host));
	host.status.has_ipam = true;
	host.status.ipam.subnet_addr = POD(0);
	host.status.ipam.subnet_len = 12;
	strlcpy(host.inside.id, id, sizeof(host.inside.id));
	host.other = (struct pod_row){PODID_NETNS "other",
	    .addresses = {ipnet_from_ipv4(POD(2), 12)}, .naddresses = 1};
	assign(host.other.id, POD(2), 12);
	steps_begin(NULL, 0);
}

/* Gives the pod's link an address, which IPAM knows if it is IPv4. */
static void
configure(const char *text)
{
	struct ipnet *net = &host.inside.addresses[host.inside.naddresses++];

	ATF_REQUIRE(ipnet_parse(text, net));
	host.attached = true;
	if (net->family == AF_INET)
		assign(id, ipnet_ipv4(net), net->len);
}

static void
enable_ipv6(bool only)
{
	host.status.ip6map = (struct ip6map){POD(0), 12, only};
	ATF_REQUIRE(ipnet_parse("fd00:32::/64", &host.status.ip6map.prefix));
}

static int
run(command_local *command, const char **words)
{
	const int free_fd = dup(STDERR_FILENO);
	int result;

	close(free_fd);
	error[0] = '\0';
	host.host_lock = -1;
	capture_begin();
	result = capture_end(command(
	    NULL, (char *const *)(uintptr_t)words, host.json, stdout, error));
	ATF_CHECK(fcntl(free_fd, F_GETFD) == -1);
	ATF_CHECK(fcntl(free_fd + 1, F_GETFD) == -1);
	return result;
}

/* Checks that the failed step was the last, apart from releases. */
static void
check_stopped(int result)
{
	ATF_CHECK_EQ_MSG(-1, result, "%s", steps.list);
	CHECK_TEXT(steps.failed, error);
	CHECK_TEXT("", printed.out);
	ATF_CHECK_EQ_MSG(occurrences(steps.later, "release") +
		occurrences(steps.later, "failed"),
	    occurrences(steps.later, ";"), "%s", steps.list);
}

TEST(wrong_arguments_assign_nothing)
{
	struct {
		const char *error, *words[4];
	} rows[] = {{"NETNS is missing", {"--name", NULL, "blue"}},
	    {"NETNS is missing", {"--no-guard"}},
	    {"needs a prefix length", {"10.32.0.7", "blue"}},
	    {"not an address", {"nonsense", "blue"}},
	    {"not an address", {"10.32.0.7/12", "10.32.0.8/33", "blue"}},
	    {"not an address", {"10.32.0.7/0", "blue"}},
	    {"not an address", {"fd00::7", "blue"}},
	    {"not an address", {"fd00::7/64", "blue"}},
	    {"not an address", {"net:10.32.0.7/12", "blue"}}};

	for (size_t i = 0; i < NROWS(rows); i++) {
		begin();
		ATF_CHECK_EQ(-1, run(pods_attach, rows[i].words));
		CHECK_HAS(error, rows[i].error);
		ATF_CHECK_EQ(0, count_assigned(id));
	}
}

TEST(namespace_is_a_name_a_path_a_pid_or_a_container)
{
	begin();
	ATF_CHECK_EQ(0, ATTACH("/run/netns/blue"));
	CHECK_TEXT("blue", host.made.name);
	CHECK_LACKS(steps.list, "docker");
	ATF_CHECK_EQ(-1, ATTACH("43"));
	CHECK_LACKS(steps.list, "docker");
	ATF_CHECK_EQ(-1, ATTACH("red"));
	CHECK_LACKS(steps.list, "open 0");
	ATF_CHECK_EQ(0, ATTACH("web"));
	CHECK_TEXT("web", host.made.name);
	steps_begin("compare", 0);
	ATF_CHECK_EQ(-1, DETACH("blue"));
	CHECK_TEXT("blue is the namespace of the host", error);
}

TEST(pod_gets_the_addresses_and_options_that_were_asked_for)
{
	static const char *const modes[] = {"false", "0", "no", "true"};

	begin();
	unsetenv("HAIRPIN_MODE");
	ATF_CHECK_EQ(0,
	    ATTACH("--name", "db", "ip:10.32.0.7/12", "net:10.33.0.0/24",
		"10.32.0.7/12", "blue"));
	CHECK_TEXT("10.32.0.7/12 10.33.0.9/24\n", printed.out);
	CHECK_HAS(steps.list, "allocate;unblock;");
	CHECK_HAS(steps.list, "attach 2;worked;name 7;name 9;");
	ATF_CHECK(host.made.hairpin && host.made.nroutes == 1);
	ATF_CHECK(!host.made.exempt && host.made.guard == NULL);

	begin();
	enable_ipv6(true);
	host.json = host.status.guard = true;
	ATF_CHECK_EQ(0,
	    ATTACH("--without-dns", "--name", "db", "--no-guard",
		"fd00:32::a20:7/108", "net:default", "blue"));
	CHECK_HAS(printed.out, id);
	CHECK_HAS(
	    printed.out, "[\"fd00:32::a20:7/108\", \"fd00:32::a20:9/108\"]}");
	CHECK_LACKS(steps.list, "name");
	CHECK_LACKS(steps.list, "prepare");
	ATF_CHECK(host.made.exempt && host.made.guard != NULL);
	ATF_CHECK_EQ(0, host.made.nroutes);

	for (size_t i = 0; i < NROWS(modes); i++) {
		begin();
		setenv("HAIRPIN_MODE", modes[i], 1);
		ATF_CHECK_EQ(0, ATTACH("blue"));
		ATF_CHECK_EQ(i == 3, host.made.hairpin);
	}
}

TEST(host_without_ipam_needs_a_fixed_address)
{
	begin();
	host.status.has_ipam = false;
	ATF_CHECK_EQ(-1, ATTACH("blue"));
	CHECK_HAS(error, cause_words(CAUSE_IPAM_OFF));
	steps_begin(NULL, 0);
	ATF_CHECK_EQ(0, ATTACH("10.32.0.7/12", "blue"));
	CHECK_HAS(steps.list, "lock pod;adopt;pods;arp;attach 1;");
	configure("10.32.0.7/12");
	ATF_CHECK_EQ(0, DETACH("blue"));
	CHECK_TEXT("10.32.0.7/12\n", printed.out);
	CHECK_LACKS(steps.list, "list");
	CHECK_LACKS(steps.list, "release");
}

TEST(mac_is_derived_only_if_no_other_pod_has_it)
{
	for (unsigned i = 0; i < 3; i++) {
		const struct ipnet wanted = ipnet_from_ipv4(POD(9), 12);

		begin();
		host.status.has_ranges = i > 0;
		peername_put(
		    pod_derived_mac(&wanted) + (i < 2), host.other.inside.mac);
		ATF_CHECK_EQ(0, ATTACH("blue"));
		ATF_CHECK_EQ(i == 1, host.made.derive_mac);
	}
}

TEST(failed_step_of_attach_leaves_no_address)
{
	for (unsigned n = 1; n == 1 || failed_at(""); n++) {
		int result;

		begin();
		assign(id, POD(5), 12);
		steps_begin("", n);
		result = ATTACH(
		    "--name", "db", "10.32.0.7/12", "net:default", "blue");
		/* The sweep of dead namespaces and its lock are optional. */
		if (!failed_at("") ||
		    (strstr(steps.later, "share host") != NULL &&
			!failed_at("lock pod")) ||
		    failed_at("open host") || failed_at("share host")) {
			ATF_CHECK_EQ_MSG(0, result, "%s", steps.list);
			ATF_CHECK_EQ(2, count_assigned(id));
		} else if (failed_at("open blue") || failed_at("compare") ||
		    failed_at("lock pod")) {
			ATF_CHECK_EQ(-1, result);
			CHECK_LACKS(steps.later, "adopt");
		} else {
			check_stopped(result);
			ATF_CHECK(failed_at("name") ||
			    count_assigned(id) ==
				(strstr(steps.list, "ours 0") == NULL));
		}
		ATF_CHECK_EQ(1, count_assigned(host.other.id));
	}
}

TEST(inherited_addresses_are_released_even_without_a_sweep)
{
	static const char *const failing[] = {"list", "release", NULL};

	for (size_t i = 0; i < NROWS(failing); i++) {
		begin();
		assign(id, POD(5), 12);
		/* This makes the sweep take the namespace for attached. */
		strlcpy(host.other.id, id, sizeof(host.other.id));
		host.assigned[0].id[0] = 'x';
		steps_begin(failing[i], i == 0 ? 2 : 0);
		if (failing[i] != NULL)
			check_stopped(ATTACH("blue"));
		else
			ATF_CHECK_EQ(0, ATTACH("blue"));
	}
	CHECK_HAS(steps.list, "share host;list;release ours 0;adopt;");
}

TEST(dead_namespaces_are_swept_only_with_full_knowledge)
{
	static const char *const failing[] = {
	    "open host", "lock host", "list", "pods", NULL};

	for (size_t i = 0; i < NROWS(failing); i++) {
		begin();
		assign(PODID_NETNS "dead", POD(3), 12);
		assign(PODID_NETNS "dead", POD(4), 12);
		assign("printer", POD(5), 12);
		steps_begin(failing[i], 1);
		ATF_CHECK_EQ(0, ATTACH("blue"));
		ATF_CHECK_EQ(
		    failing[i] == NULL, occurrences(steps.list, "release"));
	}
	ATF_CHECK_EQ(0, count_assigned(PODID_NETNS "dead"));
}

TEST(locked_namespace_delays_attach_but_cannot_prevent_detach)
{
	begin();
	steps_begin("lock pod", 1);
	steps.error = EWOULDBLOCK;
	ATF_CHECK_EQ(0, ATTACH("blue"));
	steps_begin("lock pod", 0);
	steps.error = EWOULDBLOCK;
	ATF_CHECK_EQ(-1, ATTACH("blue"));
	CHECK_HAS(error, "another program has locked");
	ATF_CHECK_EQ(0, DETACH("blue"));
}

TEST(attached_pod_keeps_its_link_unless_that_is_broken)
{
	static const int errors[] = {ENODEV, E2BIG, EAGAIN};

	begin();
	enable_ipv6(false);
	configure("10.32.0.7/12");
	ATF_CHECK_EQ(0, ATTACH("10.32.0.7/12", "blue"));
	CHECK_HAS(steps.list, "add 10.32.0.7/12;add fd00:32::a20:7/108;");
	CHECK_LACKS(steps.list, "arp");
	CHECK_LACKS(steps.list, "attach");

	for (size_t i = 0; i < NROWS(errors); i++) {
		begin();
		configure("10.32.0.7/12");
		steps_begin("add 10.32.0.8", 0);
		steps.error = errors[i];
		ATF_CHECK_EQ(i == 0 ? 0 : -1,
		    ATTACH("10.32.0.7/12", "10.32.0.8/12", "blue"));
		CHECK_TEXT(i == 0 ? "list;attach 2;worked;" : "release ours 8;",
		    steps.later);
	}
}

TEST(only_a_fault_of_the_host_is_reported_to_the_daemon)
{
	static const int errors[] = {ENOMEM, EEXIST, EAGAIN};

	for (size_t i = 0; i < NROWS(errors); i++) {
		begin();
		steps_begin("attach", 0);
		steps.error = errors[i];
		check_stopped(ATTACH("blue"));
		CHECK_HAS_IF(i == 0, steps.later, "failed;");
	}
}

/* A pod that Weave Net has attached, with one address outside the mesh. */
static void
begin_foreign(void)
{
	begin();
	configure("10.32.0.7/12");
	configure("10.33.0.8/24");
	configure("10.64.0.6/24");
	configure("2001:db8::1/64");
	host.attached = false;
	host.by_weave_net = true;
}

TEST(detach_removes_only_the_given_addresses)
{
	begin_foreign();
	ATF_CHECK_EQ(0, DETACH("net:default", "10.32.0.7/12", "blue"));
	CHECK_TEXT("10.32.0.7/12 10.33.0.8/24\n", printed.out);
	CHECK_HAS(steps.list, "claim 10.64.0.6/24;pods;remove 10.32.0.7/12;");
	CHECK_HAS(steps.list, "remove 10.33.0.8/24;release ours 7;");
	ATF_CHECK_EQ(1, count_assigned(id));
	ATF_CHECK_EQ(0, DETACH("net:10.64.0.0/16", "blue"));
	CHECK_TEXT("10.64.0.6/24\n", printed.out);
	ATF_CHECK_EQ(-1, DETACH("10.32.0.2/12", "blue"));
	CHECK_HAS(error, cause_words(CAUSE_ADDRESS_NONE));
	ATF_CHECK_EQ(-1, DETACH("10.32.0.7/12", "nonsense", "blue"));
	CHECK_HAS(error, "not an address");
	CHECK_LACKS(steps.list, "detach");

	ATF_CHECK_EQ(0, DETACH("blue"));
	CHECK_HAS(printed.out, " 2001:db8::1/64\n");
	begin();
	ATF_CHECK_EQ(1, DETACH("blue"));
	CHECK_TEXT("", printed.out);
	CHECK_TEXT("blue had no address in the mesh", error);
}

TEST(address_is_released_only_after_it_has_left_the_pod)
{
	const char *rows[][3] = {
	    {"blue"}, {"10.32.0.7/12", "blue"}, {"net:10.0.0.0/8", "blue"}};

	for (size_t i = 0; i < NROWS(rows); i++)
		for (unsigned n = 1; n == 1 || failed_at(""); n++) {
			int result;

			begin_foreign();
			host.inside.naddresses = 2;
			steps_begin("", n);
			result = run(pods_detach, rows[i]);
			if (!failed_at("") || failed_at("lock") ||
			    failed_at("claim")) {
				ATF_CHECK_EQ(0, result);
				CHECK_HAS_IF(i != 1, steps.list, "detach");
				continue;
			}
			ATF_CHECK_EQ_MSG(-1, result, "%s", steps.list);
			CHECK_TEXT(
			    failed_at("open") ? "docker;" : "", steps.later);
			CHECK_HAS(error,
			    failed_at("compare") ? "the host" : steps.failed);
		}
}
