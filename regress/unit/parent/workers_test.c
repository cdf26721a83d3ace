/* How many lanes "workers: auto" gives, by affinity and control groups. */
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/quota.h"
#include "regress/lib/test.h"
#include "weaved/parent/process/workers.h"

#define TOP "/sys/fs/cgroup"

/*
 * How many cores the machine seems to have: -1 for an error, 0 for four times
 * as many as the real affinity allows.
 */
static int cores;

/* Replaces the C library's function, because the machine may have few cores. */
int
sched_getaffinity(pid_t pid, size_t size, cpu_set_t *set)
{
	int n = cores;

	memset(set, 0, size);
	if (n == 0 && syscall(SYS_sched_getaffinity, pid, size, set) > 0)
		n = 4 * CPU_COUNT_S(size, set);
	if (n <= 0 || (size_t)n > size * 8)
		return -1;
	memset(set, 0, size);
	for (int i = 0; i < n; i++)
		CPU_SET_S((size_t)i, size, set);
	return 0;
}

static unsigned
count(uint32_t workers)
{
	const struct conf conf = {.set.workers = workers};

	return workers_count(&conf);
}

/* Writes a file, and makes the directories above it. */
static void
put(const char *name, const char *text)
{
	char path[256];

	strlcpy(path, name, sizeof(path));
	for (char *at = path; (at = strchr(at + 1, '/')) != NULL; *at = '/') {
		*at = '\0';
		ATF_REQUIRE(mkdir(path, 0755) == 0 || errno == EEXIST);
	}
	atf_utils_create_file(path, "%s", text);
}

/* Gives the test an empty /proc and /sys, and 64 cores. */
static void
pretend(void)
{
	ATF_REQUIRE(unshare(CLONE_NEWNS) == 0);
	ATF_REQUIRE(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mount("none", "/proc", "tmpfs", 0, NULL) == 0);
	ATF_REQUIRE(mount("none", "/sys", "tmpfs", 0, NULL) == 0);
	cores = 64;
}

/* The sanitizers need the real /proc when the test ends. */
static void
stop_pretending(void)
{
	ATF_REQUIRE(umount("/proc") == 0);
}

TEST_WITH(auto_takes_half_the_cores_up_to_four, "require.user", "root")
{
	static const struct {
		int cores;
		unsigned lanes;
	} cases[] = {{-1, 1}, {1, 1}, {3, 1}, {4, 2}, {7, 3}, {8, 4}, {10, 4},
	    {8192, 4}};

	pretend();
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		cores = cases[i].cores;
		ATF_CHECK_EQ_MSG(cases[i].lanes, count(CONF_WORKERS_AUTO),
		    "%d cores", cores);
		ATF_CHECK_EQ(CTL_LANES_MAX, count(CTL_LANES_MAX));
	}
	stop_pretending();
}

TEST_WITH(workers_follow_cpu_affinity, "require.user", "root")
{
	cpu_set_t one;

	pretend();
	cores = 0;
	CPU_ZERO(&one);
	CPU_SET((size_t)sched_getcpu(), &one);
	ATF_REQUIRE(sched_setaffinity(0, sizeof(one), &one) == 0);
	ATF_CHECK_EQ(2, count(CONF_WORKERS_AUTO));
	stop_pretending();
}

TEST_WITH(cgroup_v2_quota_limits_workers, "require.user", "root")
{
	pretend();
	put("/proc/self/cgroup", "0::/a.slice/b:c/d\n");
	put(TOP "/a.slice/b:c/d/cpu.max", "max 100000\n");
	ATF_CHECK_EQ(4, count(CONF_WORKERS_AUTO));
	put(TOP "/a.slice/b:c/d/cpu.max", "300000 50000\n");
	ATF_CHECK_EQ(3, count(CONF_WORKERS_AUTO));
	put(TOP "/a.slice/cpu.max", "590000 100000\n");
	ATF_CHECK_EQ(2, count(CONF_WORKERS_AUTO));
	cores = 2;
	ATF_CHECK_EQ(1, count(CONF_WORKERS_AUTO));
	cores = 64;
	/* In a container, the own group is the root. */
	put("/proc/self/cgroup", "0::/\n");
	ATF_CHECK_EQ(4, count(CONF_WORKERS_AUTO));
	put(TOP "/cpu.max", "5000 100000\n");
	ATF_CHECK_EQ(1, count(CONF_WORKERS_AUTO));
	ATF_CHECK_EQ(3, count(3));
	stop_pretending();
}

TEST_WITH(cgroup_v1_quota_limits_workers, "require.user", "root")
{
	pretend();
	put("/proc/self/cgroup",
	    "3:cpuset:/other\n2:cpuacct,cpu:/docker/1\n1:name=systemd:/\n0::/\n");
	put(TOP "/cpu/other/cpu.cfs_period_us", "100000\n");
	put(TOP "/cpu/other/cpu.cfs_quota_us", "100000\n");
	put(TOP "/cpu/cpu.cfs_period_us", "100000\n");
	put(TOP "/cpu/cpu.cfs_quota_us", "-1\n");
	ATF_CHECK_EQ(4, count(CONF_WORKERS_AUTO));
	/* A container has its own group at the mount point. */
	put(TOP "/cpu/cpu.cfs_quota_us", "600000\n");
	ATF_CHECK_EQ(3, count(CONF_WORKERS_AUTO));
	put(TOP "/cpu/docker/1/cpu.cfs_period_us", "1000\n");
	put(TOP "/cpu/docker/1/cpu.cfs_quota_us", "4000\n");
	ATF_CHECK_EQ(2, count(CONF_WORKERS_AUTO));
	stop_pretending();
}

TEST_WITH(polling_needs_spare_cpu, "require.user", "root")
{
	pretend();
	put("/proc/self/cgroup", "0::/\n");
	ATF_CHECK(workers_may_poll(CTL_LANES_MAX));
	put(TOP "/cpu.max", "199000 100000\n");
	ATF_CHECK(!workers_may_poll(1));
	put(TOP "/cpu.max", "200000 100000\n");
	ATF_CHECK(workers_may_poll(1) && !workers_may_poll(2));
	cores = 1;
	ATF_CHECK(!workers_may_poll(1));
	stop_pretending();
}

/* What cannot be understood is no quota. */
TEST_WITH(unparsable_quota_is_ignored, "require.user", "root")
{
	static const char *const quotas[] = {"", "\n", "1000", "1000 0", "0 0",
	    "x y", "9999999999999999999999 1"};

	pretend();
	put("/proc/self/cgroup", "\nword\n1:cpu\n1:cpu:\n0::/");
	for (size_t i = 0; i < sizeof(quotas) / sizeof(quotas[0]); i++) {
		put(TOP "/cpu.max", quotas[i]);
		ATF_CHECK_MSG(count(CONF_WORKERS_AUTO) == 4, "%s", quotas[i]);
	}
	stop_pretending();
}

TEST_WITH_CLEANUP(workers_follow_cpu_quota, quota_remove)
{
	cores = 64;
	quota_enter(getpid());
	if (count(CONF_WORKERS_AUTO) != 4)
		atf_tc_skip("all tests run under a quota");
	quota_set(600);
	ATF_CHECK_EQ(3, count(CONF_WORKERS_AUTO));
	quota_set(399);
	ATF_CHECK_EQ(1, count(CONF_WORKERS_AUTO));
	quota_set(0);
	ATF_CHECK_EQ(4, count(CONF_WORKERS_AUTO));
}
