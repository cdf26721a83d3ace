/*
 * The daemon does not start if it cannot confine itself or its children. It
 * refuses an unsafe directory as their root. If it is started without standard
 * descriptors, it opens /dev/null in their place.
 */
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <errno.h>
#include <sched.h>
#include <seccomp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/files/landlock.h"
#include "regress/lib/hosts/net.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"
#include "weaved/parent/resources/descriptors.h"
#include "weaved/weaved.h"

#define DIRECTORY "/run/weaved"

static void parent_unconfined(const char *);
static void refused(const char *);

/* Filters a system call of this process and its children. */
static void
filter_call(int call, uint32_t action)
{
	scmp_filter_ctx ctx = seccomp_init(SCMP_ACT_ALLOW);

	ATF_REQUIRE(ctx != NULL);
	ATF_REQUIRE_EQ(0, seccomp_rule_add(ctx, action, call, 0));
	ATF_REQUIRE_EQ(0, seccomp_load(ctx));
	seccomp_release(ctx);
}

static void
fail_call(int call, uint32_t error)
{
	filter_call(call, SCMP_ACT_ERRNO(error));
}

static void
no_landlock(void)
{
	fail_call(SCMP_SYS(landlock_create_ruleset), ENOSYS);
}

/* The parent ends before any child starts, unless told to do its best. */
static void
parent_unconfined(const char *measure)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);
	int status;

	host_launch(host);
	NET_WAIT((status = host_ended(host)) != -1);
	ATF_CHECK_EQ(1, status);
	ATF_CHECK(host_log_has(host, "cannot confine this process"));
	ATF_CHECK(host_log_has(host, measure));
	ATF_CHECK(!host_log_has(host, "engine: "));
	host_option(host, "sandbox", "best-effort");
	host_start(host);
}

TEST(landlock_failure_in_parent_stops_start)
{
	if (landlock_version() == 0)
		atf_tc_skip("this kernel has no Landlock");
	fail_call(SCMP_SYS(landlock_restrict_self), EPERM);
	parent_unconfined("missing: landlock");
}

TEST(seccomp_failure_in_parent_stops_start)
{
	/* libseccomp takes this error for a sign that the call exists. */
	fail_call(SCMP_SYS(seccomp), EINVAL);
	parent_unconfined("missing: seccomp");
}

/* An operator's own unit can have such a filter. */
TEST(daemon_starts_if_short_time_slices_are_refused)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);

	fail_call(SCMP_SYS(sched_setattr), EPERM);
	host_start(host);
	ATF_CHECK(host_process(host, "engine") > 0);
}

/* That is what a unit's filter does without SystemCallErrorNumber. */
TEST(daemon_starts_if_asking_for_short_time_slices_is_fatal)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);

	filter_call(SCMP_SYS(sched_setattr), SCMP_ACT_KILL_PROCESS);
	host_start(host);
	ATF_CHECK(host_process(host, "engine") > 0);
}

TEST(strict_sandbox_needs_landlock)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);
	int status;

	host_option(host, "sandbox", "strict");
	no_landlock();
	host_launch(host);
	NET_WAIT((status = host_ended(host)) != -1);
	ATF_CHECK_EQ(1, status);
	ATF_CHECK(
	    host_log_has(host, "sandbox: these measures failed: landlock"));
	ATF_CHECK(host_log_has(host, "cannot start"));
}

TEST(daemon_starts_without_landlock)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);

	no_landlock();
	host_start(host);
	ATF_CHECK(host_log_has(host, "engine: sandbox: empty root"));
	ATF_CHECK(!host_log_has(host, "landlock"));
}

static void
refused(const char *path)
{
	char error[CONF_ERROR_MAX];

	ATF_CHECK_EQ(-1, descriptors_make_root(error));
	ATF_CHECK_MSG(strstr(error, path) != NULL &&
		strstr(error, "must belong to root") != NULL,
	    "%s", error);
}

TEST(root_of_children_is_checked)
{
	char error[CONF_ERROR_MAX];
	struct stat st;

	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount("", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mount("tmpfs", "/run", "tmpfs", 0, NULL) == 0);
	umask(077);
	ATF_REQUIRE_EQ(0, descriptors_make_root(error));
	ATF_REQUIRE(stat(DIRECTORY, &st) == 0);
	ATF_CHECK_EQ(0755, st.st_mode & 07777);
	ATF_REQUIRE(stat(EMPTY_ROOT, &st) == 0);
	ATF_CHECK_EQ(0555, st.st_mode & 07777);
	ATF_REQUIRE_EQ(0, descriptors_make_root(error));

	ATF_REQUIRE(chmod(EMPTY_ROOT, 0755) == 0);
	refused(EMPTY_ROOT);
	ATF_REQUIRE(rmdir(EMPTY_ROOT) == 0 && symlink("/tmp", EMPTY_ROOT) == 0);
	refused(EMPTY_ROOT);
	ATF_REQUIRE(unlink(EMPTY_ROOT) == 0 && chmod(DIRECTORY, 0777) == 0);
	refused(DIRECTORY);
	ATF_REQUIRE(chmod(DIRECTORY, 0755) == 0 && chown(DIRECTORY, 1, 0) == 0);
	refused(DIRECTORY);
}

TEST(closed_standard_descriptors_are_handled)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);
	char link[8], target[64];

	host->closed = true;
	host_start(host);
	for (int i = 0; i < 3; i++) {
		snprintf(link, sizeof(link), "fd/%d", i);
		ATF_REQUIRE(
		    process_link(host->pid, link, target, sizeof(target)));
		ATF_CHECK_STREQ("/dev/null", target);
	}
	for (int i = 0; i < 2; i++) {
		net_run(host->ns, "! %s -s %s/ctl status %s 2>error",
		    net_program("weavectl"), host->directory,
		    i == 0 ? ">&-" : ">/dev/full");
		net_run(host->ns,
		    "grep -qx 'weavectl: cannot write the output' error");
	}
}

/*
 * Replaces /dev for this test by one with a syslog socket, whose messages a
 * child of the test appends to the file "syslog".
 */
static void
own_syslog(void)
{
	const struct sockaddr_un at = {
	    .sun_family = AF_UNIX, .sun_path = "/dev/log"};
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	char line[4096];
	FILE *file;
	ssize_t n;

	test_require_real_root();
	ATF_REQUIRE(fd != -1 && unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mkdir("dev", 0755) == 0 &&
	    mount("none", "dev", "tmpfs", 0, NULL) == 0);
	ATF_REQUIRE(system("cp -a /dev/null /dev/zero /dev/random /dev/urandom "
			   "/dev/net dev") == 0);
	ATF_REQUIRE(mount("dev", "/dev", NULL, MS_MOVE, NULL) == 0);
	ATF_REQUIRE(bind(fd, (const struct sockaddr *)&at, sizeof(at)) == 0);
	ATF_REQUIRE((file = fopen("syslog", "w")) != NULL);
	if (net_fork() != 0)
		return;
	while ((n = recv(fd, line, sizeof(line), 0)) > 0) {
		fprintf(file, "%.*s\n", (int)n, line);
		fflush(file);
	}
	_exit(0);
}

static bool
syslog_has(struct host *host, const char *text)
{
	return net_try(host->ns, "grep -q '%s' syslog", text) == 0;
}

/* Without -d, syslog says why the daemon did not start. */
TEST(start_failure_goes_to_syslog)
{
	struct net *net = net_new(NET_ENCRYPTED);
	struct host *host = net_host(net);

	own_syslog();
	net_run(host->ns, "! %s -f /dev/null -o encryption=often 2>error",
	    net_program("weaved"));
	NET_WAIT(syslog_has(host, "encryption"));
	/*
	 * The device "weave" is not a bridge. Only a child process notices this
	 * error, after the parent has logged that the daemon is starting.
	 */
	net_run(host->ns,
	    "ip link add weave type veth peer name other && "
	    "! %s -f /dev/null -o state-directory=%s/state -o control-socket=%s/ctl "
	    "-o encryption=none 2>error",
	    net_program("weaved"), host->directory, host->directory);
	NET_WAIT(syslog_has(host, "starting"));
	NET_WAIT(syslog_has(host, "the device of this name is not a bridge"));
	net_run(host->ns,
	    "grep -q 'the device of this name is not a bridge' error");
}
