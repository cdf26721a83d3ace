/* The lanes run with short time slices, where the kernel has them. */
#include <sys/resource.h>
#include <sys/syscall.h>

#include <glob.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "regress/lib/hosts/net.h"
#include "regress/lib/test.h"

/* Returns sched_runtime of sched_getattr(2), which is 0 before Linux 6.12. */
static uint64_t
slice_of(long thread)
{
	struct {
		uint64_t before[3], runtime, after[2];
	} attr = {0};

	ATF_REQUIRE_EQ(
	    0, syscall(SYS_sched_getattr, thread, &attr, sizeof(attr), 0));
	return attr.runtime;
}

static pid_t
start_engine(const char *workers)
{
	struct host *host = net_host(net_new(NET_ENCRYPTED));

	host_option(host, "workers", "%s", workers);
	host_start(host);
	return host_process(host, "engine");
}

/* Checks whether each thread of the engine has a shorter slice than we have. */
static void
check_slices(const char *workers, bool shorter)
{
	char pattern[64];
	glob_t threads;

	if (slice_of(0) == 0)
		atf_tc_skip("this kernel has no time slices to choose");
	snprintf(
	    pattern, sizeof(pattern), "/proc/%d/task/*", start_engine(workers));
	ATF_REQUIRE_EQ(0, glob(pattern, 0, NULL, &threads));
	for (size_t i = 0; i < threads.gl_pathc; i++) {
		const char *id = strrchr(threads.gl_pathv[i], '/') + 1;

		ATF_CHECK_EQ(
		    shorter, slice_of(strtol(id, NULL, 10)) < slice_of(0));
	}
	globfree(&threads);
}

static void
keep_to_one_core(void)
{
	cpu_set_t cores;

	CPU_ZERO(&cores);
	CPU_SET((size_t)sched_getcpu(), &cores);
	ATF_REQUIRE_EQ(0, sched_setaffinity(0, sizeof(cores), &cores));
}

TEST(each_lane_has_a_shorter_slice_than_other_programs)
{
	check_slices("auto", true);
}

TEST(only_lane_of_a_host_with_one_core_has_a_short_slice)
{
	keep_to_one_core();
	check_slices("auto", true);
}

TEST(lanes_that_lack_cores_keep_the_usual_slice)
{
	keep_to_one_core();
	check_slices("2", false);
}

TEST(engine_keeps_the_nice_value_of_the_operator)
{
	const int niceness = nice(1);

	ATF_CHECK_EQ(
	    niceness, getpriority(PRIO_PROCESS, (id_t)start_engine("auto")));
}

TEST(engine_keeps_the_policy_of_the_operator)
{
	ATF_REQUIRE_EQ(
	    0, sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0}));
	ATF_CHECK_EQ(SCHED_BATCH, sched_getscheduler(start_engine("auto")));
}
