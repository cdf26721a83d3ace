/* Checks the privileges, files and memory of each process of a daemon. */
#include <sys/stat.h>

#include <glob.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "regress/lib/hosts/pair.h"
#include "regress/lib/hosts/process.h"
#include "regress/lib/test.h"

#define NO_CAPS "0000000000000000"
#define ONLY_NET_ADMIN "0000000000001000"
#define CANARY "canary-3b1f9a62-of-the-password"

static const char *const children[] = {"engine", "control", "resolver"};

static void process_require(pid_t, const char *, const char *);
static long process_number(pid_t, const char *);
static void process_has(pid_t, const char *);
static void process_is_confined(pid_t, const char *);
static void process_empty_root(pid_t);

static void
process_require(pid_t pid, const char *key, const char *want)
{
	char value[256];

	ATF_REQUIRE(process_status(pid, key, value, sizeof(value)));
	ATF_CHECK_STREQ_MSG(want, value, "%s of %d", key, (int)pid);
}

static long
process_number(pid_t pid, const char *key)
{
	char value[32];

	ATF_REQUIRE(process_status(pid, key, value, sizeof(value)));
	return strtol(value, NULL, 10);
}

/*
 * Requires that the process has exactly these capabilities and cannot gain
 * others.
 */
static void
process_has(pid_t pid, const char *caps)
{
	static const char *const sets[] = {"CapInh", "CapBnd", "CapAmb"};
	size_t i;

	process_require(pid, "CapPrm", caps);
	process_require(pid, "CapEff", caps);
	for (i = 0; i < sizeof(sets) / sizeof(sets[0]); i++)
		process_require(pid, sets[i], NO_CAPS);
}

static void
process_is_confined(pid_t pid, const char *caps)
{
	unsigned uid, euid, suid, fsuid;
	char value[256];

	ATF_REQUIRE(pid > 0);
	ATF_REQUIRE(process_status(pid, "Uid", value, sizeof(value)));
	ATF_REQUIRE_EQ(
	    4, sscanf(value, "%u %u %u %u", &uid, &euid, &suid, &fsuid));
	ATF_CHECK(uid != 0 && euid == uid && suid == uid && fsuid == uid);
	ATF_REQUIRE(process_status(pid, "Gid", value, sizeof(value)));
	ATF_CHECK(strncmp(value, "0\t", 2) != 0);
	process_require(pid, "Groups", "");
	process_has(pid, caps);
	process_require(pid, "NoNewPrivs", "1");
	process_require(pid, "Seccomp", "2");
	/* The first filter is inherited from the parent. */
	ATF_CHECK(process_number(pid, "Seccomp_filters") >
	    process_number(
		(pid_t)process_number(pid, "PPid"), "Seccomp_filters"));
	ATF_CHECK_MSG(process_file(pid, "environ", value, sizeof(value)) == 0,
	    "%d has an environment", (int)pid);
	ATF_CHECK_EQ(0, process_limit(pid, "Max processes"));
	ATF_CHECK_EQ(0, process_limit(pid, "Max file size"));
	ATF_CHECK(process_file(pid, "comm", value, sizeof(value)) > 0);
	ATF_CHECK_MSG(
	    strncmp(value, "exe", 3) != 0, "%d is called exe", (int)pid);
}

TEST(children_are_confined)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	char ours[256], others[256];
	const gid_t group = 4242;
	size_t i;

	/* A supplementary group, which the children must drop. */
	ATF_REQUIRE(setgroups(1, &group) == 0);
	pair_option_all(&pair);
	host_option_containers(pair.a);
	pair_start(&pair, PAIR_MTU);
	process_require(pair.a->pid, "Groups", "4242 ");
	for (i = 0; i < 3; i++)
		process_is_confined(host_process(pair.a, children[i]), NO_CAPS);
	process_is_confined(host_process(pair.a, "http"), NO_CAPS);
	process_is_confined(host_process(pair.a, "kube"), NO_CAPS);
	process_is_confined(host_process(pair.a, "dns"), NO_CAPS);
	process_is_confined(host_process(pair.a, "docker"), NO_CAPS);
	process_is_confined(host_process(pair.a, "health"), NO_CAPS);
	process_is_confined(host_process(pair.a, "netcfg"), ONLY_NET_ADMIN);
	/*
	 * netcfg must have its own uid. Otherwise the other children could
	 * signal or trace it, and so use its capability.
	 */
	process_status(
	    host_process(pair.a, "netcfg"), "Uid", ours, sizeof(ours));
	process_status(
	    host_process(pair.a, "engine"), "Uid", others, sizeof(others));
	ATF_CHECK(strcmp(ours, others) != 0);
}

/* Requires this many threads in the engine, each confined like the first. */
static void
engine_has_threads(struct host *host, size_t count)
{
	pid_t engine = host_process(host, "engine");
	char pattern[64], uid[256];
	glob_t tasks;

	snprintf(pattern, sizeof(pattern), "/proc/%d/task/*", (int)engine);
	ATF_REQUIRE(glob(pattern, 0, NULL, &tasks) == 0);
	ATF_CHECK_EQ(count, tasks.gl_pathc);
	ATF_REQUIRE(process_status(engine, "Uid", uid, sizeof(uid)));
	for (size_t i = 0; i < tasks.gl_pathc; i++) {
		pid_t thread = atoi(strrchr(tasks.gl_pathv[i], '/') + 1);

		process_is_confined(thread, NO_CAPS);
		process_require(thread, "Uid", uid);
		process_empty_root(thread);
	}
	globfree(&tasks);
}

TEST(lanes_are_confined)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	host_option(pair.a, "workers", "1");
	host_option(pair.b, "workers", "4");
	pair_start(&pair, PAIR_MTU);
	engine_has_threads(pair.a, 1);
	engine_has_threads(pair.b, 4);
	net_run(pair.a->ns,
	    "ip -d link show weave-tap | grep -v multi_queue | "
	    "grep -q 'tun type tap'");
	net_run(
	    pair.b->ns, "ip -d link show weave-tap | grep -q 'numqueues 4 '");
}

/*
 * Requires that the root directory of the process is empty and belongs to root.
 */
static void
process_empty_root(pid_t pid)
{
	char command[64], root[256];
	struct stat sb;

	ATF_REQUIRE(process_link(pid, "root", root, sizeof(root)));
	ATF_CHECK_MSG(
	    strcmp(root, "/") != 0, "%d has the root of all", (int)pid);
	snprintf(command, sizeof(command), "/proc/%d/root/.", (int)pid);
	ATF_REQUIRE(stat(command, &sb) == 0);
	ATF_CHECK_EQ(0, sb.st_uid);
	ATF_CHECK_EQ(0555, sb.st_mode & 07777);
	snprintf(command, sizeof(command),
	    "test -z \"$(ls -A /proc/%d/root/)\"", (int)pid);
	ATF_CHECK_EQ(0, system(command));
}

TEST(roots_are_empty)
{
	struct pair pair = pair_new(NET_ENCRYPTED);

	pair_start(&pair, PAIR_MTU);
	process_empty_root(host_process(pair.a, "engine"));
	process_empty_root(host_process(pair.a, "control"));
	process_empty_root(host_process(pair.a, "netcfg"));
}

TEST(parent_keeps_only_listed_capabilities)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	static char value[65536];
	unsigned long long bounding, effective;

	pair_start(&pair, PAIR_MTU);
	ATF_REQUIRE(
	    process_status(pair.a->pid, "CapEff", value, sizeof(value)));
	effective = strtoull(value, NULL, 16);
	ATF_REQUIRE(
	    process_status(pair.a->pid, "CapBnd", value, sizeof(value)));
	bounding = strtoull(value, NULL, 16);
	/*
	 * The parent may have only NET_ADMIN, SETUID, SETGID, SETPCAP,
	 * SYS_CHROOT and KILL.
	 */
	ATF_CHECK_EQ(0, effective & ~0x411e0ULL);
	ATF_CHECK_EQ(0, bounding & ~0x411e0ULL);
}

/* Only the parent has the password in memory. */
TEST(no_child_has_the_password)
{
	static const char *const all[] = {"engine", "control", "resolver",
	    "netcfg", "http", "kube", "dns", "docker", "health"};
	struct pair pair = pair_new(NET_ENCRYPTED);
	size_t found;
	pid_t pid;

	pair_option_all(&pair);
	host_option_containers(pair.a);
	snprintf(pair.a->password, sizeof(pair.a->password), CANARY);
	snprintf(pair.b->password, sizeof(pair.b->password), CANARY);
	pair_start(&pair, PAIR_MTU);
	/* Check that the search works: it must find the peer's nickname. */
	ATF_CHECK(
	    process_memory_has(host_process(pair.a, "engine"), "host2", 6) > 0);
	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
		ATF_REQUIRE((pid = host_process(pair.a, all[i])) > 0);
		found = process_memory_has(pid, CANARY, strlen(CANARY));
		ATF_CHECK_EQ_MSG(0, found, "%zu times in %s", found, all[i]);
	}
	ATF_CHECK(!host_log_has(pair.a, CANARY));
	net_check(pair.net);
}

TEST(engine_comes_back)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	pid_t old, pid;
	int i;

	pair_start(&pair, PAIR_MTU);
	for (i = 0; i < 3; i++) {
		old = host_process(pair.a, "engine");
		ATF_REQUIRE(old > 0 && kill(old, SIGKILL) == 0);
		NET_WAIT(
		    (pid = host_process(pair.a, "engine")) > 0 && pid != old);
		pair_require(&pair);
		process_has(pid, NO_CAPS);
		process_require(pid, "Seccomp", "2");
		/* The first filter is inherited from the parent. */
		ATF_CHECK(process_number(pid, "Seccomp_filters") >
		    process_number(
			(pid_t)process_number(pid, "PPid"), "Seccomp_filters"));
	}
	net_check(pair.net);
}

TEST(children_follow_the_parent)
{
	struct pair pair = pair_new(NET_ENCRYPTED);
	pid_t pids[PROCESS_CHILDREN_MAX];
	size_t i, n;

	pair_start(&pair, PAIR_MTU);
	n = process_children(pair.a->pid, pids);
	ATF_REQUIRE(n >= 4);
	/*
	 * Suspend the children, so that they cannot notice that the parent's
	 * end of their pipe is closed. The kernel must kill them even then.
	 */
	for (i = 0; i < n; i++)
		ATF_REQUIRE(kill(pids[i], SIGSTOP) == 0);
	host_kill(pair.a, SIGKILL);
	for (i = 0; i < n; i++)
		NET_WAIT(!process_alive(pids[i]));
}
